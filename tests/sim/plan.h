/* The *plan* of a run: how the cluster is set up, which loads (workloads) run on it, and which faults are injected.
 *
 * Each setting is chosen at random from the seed, independently of all others. So a single run has few loads and
 * faults, but most pairs of them occur together in some run (swarm testing: Groce et al., ISSTA 2012).
 *
 *   settings.c    the name and the probability of each setting
 *   exceptions.c  the settings that need each other, and the combinations that the checks cannot handle
 *   plan.c        generates, parses and prints plans */
#ifndef RFS_SIM_PLAN_H
#define RFS_SIM_PLAN_H

#include <stddef.h>
#include <stdint.h>
#include "../../src/base/err.h"

#define SIM_NODES_MAX        7
#define SIM_CLIENTS_MAX      6
#define SIM_MOUNTS_MAX       8
#define SIM_WORKSTATIONS_MAX 3
#define SIM_WALKERS_MAX      2
#define SIM_EDITORS_MAX      3
#define SIM_JOBS_MAX         4 /* per client */
#define SIM_SECRET_BYTES_MAX 17000

/* The faults that faults.c injects one at a time. sim_plan.weights says how often each is chosen. */
enum sim_fault {
	FAULT_CRASH,
	FAULT_CRASH_ALL,
	FAULT_DISK_CRASH, /* a node loses power while it writes its log */
	FAULT_PARTITION,
	FAULT_ONE_WAY,
	FAULT_BRIDGE, /* two groups of nodes are separated, but one node can reach both */
	FAULT_LINK,   /* some connections of a node break */
	FAULT_PAUSE,
	FAULT_TRANSFER,
	FAULT_CHANGE, /* the members of the cluster change */
	FAULT_CLOCK_JUMP,
	FAULT_CLOCK_DRIFT,
	FAULT_EIO,
	FAULT_FSYNC,
	FAULT_SHORT_WRITE,
	FAULT_FULL,
	FAULT_HANG,
	FAULT_ROT,    /* a bit in a node's files flips while the node is down */
	FAULT_WIPE,   /* a node loses its disk, and starts again under the same id */
	FAULT_EXPIRE, /* an operator ends a client's session */
	FAULT_BREAK,  /* an operator releases a client's lock by force */
	FAULT_QUOTA,  /* an operator limits the size of the keys, or removes that limit */
	FAULT_SPOIL,  /* a node's store loses or gains a record */
	FAULT_HOST,   /* a random client freezes, or is cut off */
	SIM_FAULTS,
};

enum sim_history {
	SIM_HISTORY_NONE,
	SIM_HISTORY_NEW,      /* the leader turns the history on */
	SIM_HISTORY_BY_ADMIN, /* an admin turns the history on, as after an upgrade */
};

#define CLONE_IS_RECOVERED 2

/* A feature, a load or a fault is off if its field is 0. Probabilities are in permille. */
struct sim_plan {
	/* ---- the cluster ---- */
	/* The number of all nodes, and of those that are voters when the loads begin. */
	uint64_t nodes, founders;
	uint64_t certs;     /* the cluster manages its own certificates (certs.h) */
	uint64_t anonymous; /* clients have no certificates, as without TLS */
	uint64_t history;   /* an enum sim_history */
	uint64_t witness;   /* see witness.h */
	uint64_t tentative; /* leaders use tentative entries */
	/* Nodes probe their idle disks; with `admin`, an idle disk also fails. */
	uint64_t idle_disks;
	uint64_t raise;  /* the cluster upgrades to a future protocol version */
	uint64_t pinned; /* the cluster stays at the protocol version of the last release */
	/* The nodes start with data of this protocol version, and one of them never starts (old_state.h). */
	uint64_t old_state, missing_founder;
	uint64_t sorting; /* even small directories get a sorted index, built one name per step */
	uint64_t name_hashes; /* names hash to only this many values, which forces collisions */

	/* ---- the loads (loads.h) ---- */
	/* The number of clients of each kind. */
	uint64_t clients, mounts, workstations, walkers, editors;
	uint64_t deploys, maps, locks, shares, ranges, holds, api, copies, updates, batches, admin;
	uint64_t sync_turns; /* how many hosts of `raftctl sync` may test at once */
	/* The probability that a change comes with a local edit on a sync host. */
	uint64_t sync_edits;
	/* Average time between two changes of the access rules (users.h). */
	uint64_t rights_every_us;
	/* Average time between two raftctl commands such as join (certs.h). */
	uint64_t errand_every_us;
	uint64_t secret_bytes; /* the size of the file that `raftctl destroy` erases (secrets.h) */

	/* ---- variations of the loads ---- */
	uint64_t transfers; /* large files must cross degraded links in time (transfers.c) */
	/* Entries take seconds to apply, and nothing may time out (slices.h). */
	uint64_t slow_entries;
	uint64_t locals;      /* the number of mounts that use read=local */
	uint64_t nameless;    /* mounts create files without names, and other mounts read them */
	uint64_t prefetch;    /* mounts read whole directories ahead */
	uint64_t tree_walks;  /* mounts walk a changing tree, and list in parts */
	uint64_t own_changes; /* mounts write to cached files, and chmod them */
	/* From this many clients on, followers serve background reads (src/client/nodes/crowd.h). */
	uint64_t crowd;
	uint64_t any_key; /* mounts also write etcd keys that are not valid paths */
	uint64_t fleet;   /* hosts also join with fleet tokens */
	uint64_t hog;     /* an enum hog_kind: the editors flood the history */
	uint64_t jobs;    /* the number of jobs (terminals or scripts) that share each client */
	/* The number of extra changes that an editor sends without waiting for a reply. */
	uint64_t burst;
	/* Probability that the admin picks a random history mode instead of PAST_ON. */
	uint64_t modes;
	/* Probability that an editor's file grows to the largest size that the history keeps. */
	uint64_t huge;
	/* Probability that an editor changes a part of a file that only snapshots keep. Snapshots are then frequent. */
	uint64_t snapshots;
	uint64_t large; /* probability that a client makes a large write, of SIM_NUMBERS numbers */
	uint64_t scripts; /* the seed that selects which scripts the workstations run */

	/* ---- faults with a probability ---- */
	uint64_t drop, duplicate;
	uint64_t slow_message;  /* a message arrives up to 0.5 s late */
	uint64_t old_message;   /* a message arrives up to 5 s late */
	uint64_t slow_disk;     /* a write takes up to 0.5 s longer, and a job up to 2 s */
	uint64_t damage;        /* a snapshot chunk arrives with a flipped bit */
	uint64_t install_crash; /* a node crashes while it installs a snapshot */
	uint64_t mount_fault;   /* a mount has a fault after one of its steps */
	uint64_t host_fault;    /* a program has a fault after it starts a request */
	/* A signal interrupts a system call; also scales the other faults of workstations. */
	uint64_t script_fault;
	uint64_t lose_decision; /* a leader is replaced while a tentative entry waits */
	uint64_t long_pause;    /* all machines pause for seconds or days */
	uint64_t wrong_date;    /* the system time of a node jumps by days or years */
	uint64_t skip_time;     /* the system time of all nodes jumps forward by hours or years */
	uint64_t lose_key;      /* the private key of the certificate authority is lost */
	uint64_t key_crash;  /* a node exits before it saves the key of the certificate authority */
	uint64_t switch_off; /* a node's host is switched off for a few seconds */

	/* ---- faults with their own schedule ---- */
	/* Until this time, the nodes run the last release, which supports only FS_VERSION_MIN. */
	uint64_t upgrade_us;
	uint64_t short_us; /* all disks alternate between free space and none, each for this time */
	uint64_t handover_us;   /* average time until a mount is handed over to a new process */
	uint64_t move_every_us; /* average time between two changes of a node's address (moves.h) */
	uint64_t rollback, fork, forge, recover; /* see rollbacks.h */
	uint64_t clone;                          /* 1, or CLONE_IS_RECOVERED; see clones.h */
	uint64_t standbys, takeover;             /* see sites.h */
	uint64_t disaster;                       /* see disaster.h */
	uint64_t absence;                        /* see certs_absence.c */
	uint64_t full_witness;                   /* see witness.h */
	uint64_t pool, shrinks;                  /* see pool.h */
	uint64_t slices; /* the number of records in one slice of an entry (slices.h) */
	uint64_t links;  /* see lines.h */

	/* ---- faults that are chosen in proportion to their weights ---- */
	uint64_t weights[SIM_FAULTS];
	uint64_t fault_every_us; /* average time between two of these faults */
	uint64_t without;        /* if bit i is set, the faults i, i + 64, i + 128, … are skipped */

	/* ---- sizes and times ---- */
	uint64_t run_us; /* the length of the phase in which faults are injected */
	/* The upper limit for requests that use a short, random timeout. */
	uint64_t client_timeout_ms;
	uint64_t client_think_us;
	uint64_t delay_min_us, delay_max_us; /* how long a message takes */
	uint64_t disk_min_us, disk_max_us;   /* how long a write to the log takes */
	uint64_t job_us;     /* longest delay until a thread begins slow work, such as a flush */
	uint64_t session_ms; /* a session ends if its client sends no change for this time */
	/* as in struct replica_opts */
	uint64_t segment_bytes, uncommitted_bytes, chunk_bytes, flush_entries, keep_entries;
	uint64_t lease_ms, lease_quiet_ms, lease_holds, check_step_bytes;
	uint64_t keep_s, history_bytes; /* the limits that the admin sets for the history */
	uint64_t past_steps;            /* as in struct store_limits */
	uint64_t untuned; /* plan.c does not tune the sizes and times to the loads and faults */
	/* If not 0, seeds the events of a disaster and the administrator's choices. */
	uint64_t admin_seed;
	/* In a disaster, the clients only create files and append to them. Kept plans need their exact timing. */
	uint64_t only_appends;
	/* Varies the random numbers, for another run with the same settings and faults. */
	uint64_t variant;
};

#define PLAN_FIELDS     (sizeof(struct sim_plan) / sizeof(uint64_t))
#define PLAN_TEXT_BYTES (PLAN_FIELDS * 48)
/* The number of a field, such as PLAN_FIELD(drop). */
#define PLAN_FIELD(name) (offsetof(struct sim_plan, name) / sizeof(uint64_t))

static inline uint64_t plan_get(const struct sim_plan *p, size_t field)
{
	return ((const uint64_t *)p)[field];
}

static inline void plan_put(struct sim_plan *p, size_t field, uint64_t value)
{
	((uint64_t *)p)[field] = value;
}

/* ---- settings.c ---- */

enum setting_kind { SETTING_OTHER, SETTING_LOAD, SETTING_FAULT };

/* How each setting gets its random value: from the range `chosen` in `odds` out of 1,000 runs, and from the range
 * `usual` in the other runs. */
extern const struct setting {
	const char *name;
	enum setting_kind kind;
	unsigned odds;
	struct setting_range {
		uint64_t least, most;
	} chosen, usual;
} sim_settings[PLAN_FIELDS];

size_t setting_find(const char *name, size_t len); /* PLAN_FIELDS: no setting has that name */
/* Whether `name` is the group "loads" or "faults", and `field` belongs to that group. */
bool setting_is_in_group(size_t field, const char *name, size_t len);

/* ---- exceptions.c ---- */

/* Make the plan consistent. Turns on each setting that another setting of `p` needs. If two settings exclude each
 * other, turns the more common one off. Never changes a field that is marked in `is_given`. Errors: -EINVAL if the
 * marked fields contradict each other. */
int exceptions_apply(struct sim_plan *p, const bool is_given[PLAN_FIELDS], struct rfs_err *err);
/* Returns the reason why the fields `a` and `b` must not be combined, or NULL if they may be. */
const char *exceptions_find(size_t a, size_t b);

/* ---- plan.c ---- */

/* Generate the plan of `seed`, and apply the comma-separated changes in `text`:
 *
 *   NAME=VALUE         sets a field
 *   NAME               turns a field on, with a random value
 *   loads=0, faults=0  turns off all loads or faults that `text` does not name
 *   plain              sets all other fields to the maximum of their `usual` range, so that none depends on the seed
 *
 * Errors: -EINVAL. */
int plan_make(struct sim_plan *p, uint64_t seed, const char *text, struct rfs_err *err);
/* Describe `p` as a text from which plan_make() recreates the same plan with any seed. */
void plan_describe(const struct sim_plan *p, char text[PLAN_TEXT_BYTES]);
/* The newest protocol version that the nodes support. */
uint32_t plan_version(const struct sim_plan *p);

#endif
