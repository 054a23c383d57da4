/* Simulates a whole cluster in one process and in virtual time. The nodes run the code of raftd
 * (src/replica/), and the clients that of src/client/, on simulated disks, clocks and networks that often fail. One seed decides everything that happens, so each run can be repeated exactly.
 *
 *   plan.c      chooses the settings of a run from its seed
 *   world.c     virtual time, the queue of events, and the end of the run
 *   net.c       messages between nodes
 *   lines.h     links with a bandwidth, which lose packets
 *   faults.c    faults of nodes, disks and network
 *   operator.c  changes the members, and replaces nodes that have lost their disks
 *   admin.h     an administrator who tests whether status and doctor tell the truth
 *   moves.h     gives nodes new addresses
 *   rollbacks.h  puts nodes back into earlier states
 *   clones.h    starts a copy of a node
 *   witness.h   a voter without data
 *   slices.h    entries that take long to apply
 *   node.h      one node, and a list of its files
 *   host.h      a machine that runs the real client, and its connections
 *   programs.h  programs that write, lock and read keys, and the checks of their answers
 *   mount.h     clients with caches and leases
 *   workstation.h  processes that use files through the real core of a mount
 *   walkers.h   threads that use the names and attributes in the kernel's cache
 *   users.h     clients with limited rights, and an admin who changes these
 *   deployer.h  a client that deploys a tree again and again, and one that reads it
 *   mappers.h   clients that lock and map one file
 *   lockers.h   clients whose locks are compared with a model of Linux
 *   sharers.h   a reader with shared locks, beside writers
 *   holders.h   clients that hold a lock until a deadline
 *   editors.h   clients that change a tree with a history, and an admin who limits it
 *   jobs.h      the jobs and commands of changes
 *   watch_past.h  compares the history with copies of the tree
 *   certs.h     hosts that join and leave a cluster which manages its certificates
 *   watch.h     checks the invariants of Raft after every step
 *   main.c      the command line
 *   shrink.c    finds a smaller run that still fails */
#ifndef RFS_SIM_SIM_H
#define RFS_SIM_SIM_H

#include <setjmp.h>
#include <stdbool.h>
#include <stdint.h>
#include "../../src/base/buf.h"
#include "../../src/base/log.h"
#include "../../src/model/op.h"
#include "../../src/raft/raft.h"
#include "../../src/wire/codec.h"
#include "../support/linear.h"
#include "../support/rng.h"

#define SIM_NODES_MAX        7
#define SIM_CLIENTS_MAX      6
#define SIM_MOUNTS_MAX       8
#define SIM_WORKSTATIONS_MAX 3
#define SIM_WALKERS_MAX      2
#define SIM_EDITORS_MAX      3
#define SIM_JOBS_MAX         4 /* of one client */
#define SIM_SECRET_BYTES_MAX 17000
#define SIM_KEYS             3       /* files that the clients share */
#define SIM_NUMBERS          520     /* in a large write; too many for the file's inode record */
#define SIM_MOVES_SEED       1000000 /* from this seed on, nodes move in some runs */
#define SIM_ANY_KEY_SEED     2000100 /* from this seed on, mounts prefetch, and use any key */
#define SIM_WALKERS_SEED     3000000 /* from this seed on, the runs have walkers */
#define SIM_ROLLBACKS_SEED   4000000 /* from this seed on, nodes go back in time instead */
#define SIM_HISTORY_MAX      4096    /* operations on one key in a run */

struct client_conn;
struct sim;
struct sim_host;
struct sim_node;

/* ---- the plan ---- */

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
	SIM_FAULTS,
};

enum sim_history {
	SIM_HISTORY_NONE,
	SIM_HISTORY_NEW,      /* the leader turns the history on */
	SIM_HISTORY_BY_ADMIN, /* as after an upgrade */
};

/* The settings of one run, which follow from its seed. Each run has its own selection of faults and
 * its own rates (swarm testing: Groce et al., ISSTA 2012). Times that end in _us are in
 * microseconds. The array `names` in plan.c lists the fields in the same order. */
struct sim_plan {
	uint64_t nodes, founders; /* all nodes, and those with which the cluster starts */
	uint64_t clients, mounts;
	uint64_t workstations, walkers;
	uint64_t admin;   /* 1: see admin.h; no seed chooses this */
	uint64_t pool; /* enum sim_pool: the disks copy on write; no seed chooses this */
	uint64_t idle_disks; /* 1: nodes probe idle disks, and with `admin` these die; no seed chooses this */
	uint64_t deploys; /* 1: deployer.h replaces the other loads; no seed chooses this */
	uint64_t maps;    /* 1: the same for mappers.h */
	uint64_t locks;   /* 1: the same for lockers.h */
	uint64_t shares;  /* 1: the same for sharers.h */
	uint64_t holds;   /* 1: the same for holders.h */
	uint64_t locals;  /* so many of the mounts have read=local; no seed chooses this */
	uint64_t absence; /* 1: see certs_absence.c; no seed chooses this */
	uint64_t hog;     /* an enum hog_kind, or 0; no seed chooses this */
	uint64_t fleet;   /* 1: the hosts of certs.h also use fleet tokens; no seed chooses this */
	uint64_t witness; /* 1: see witness.h; no seed chooses this */
	uint64_t full_witness; /* 1: see witness_measure_disk(); no seed chooses this */
	uint64_t slices;       /* an enum sim_slices_mode; no seed chooses this */
	uint64_t links;        /* an enum sim_links_mode; no seed chooses this */
	uint64_t scripts;           /* a mask: those that the workstations run */
	uint64_t run_us;            /* time with faults and load */
	uint64_t client_timeout_ms; /* impatient requests have a timeout of up to this */
	uint64_t client_think_us;
	uint64_t delay_min_us, delay_max_us; /* how long a message takes */
	uint64_t disk_min_us, disk_max_us;   /* how long a write to the log takes */
	uint64_t job_us;     /* longest delay until a thread begins slow work, such as a flush */
	uint64_t session_ms; /* a session ends if its client sends no change for this time */
	/* settings of each node, as in struct replica_opts */
	uint64_t segment_bytes, uncommitted_bytes, chunk_bytes, flush_entries;
	uint64_t keep_entries; /* number of old log entries that a node keeps for slow followers */
	uint64_t lease_ms, lease_quiet_ms, lease_holds;
	/* average time between two errands (certs.h); 0: the cluster has no certificates */
	uint64_t errand_every_us;
	/* average time between two changes of rights (users.h); 0: the run has no users */
	uint64_t rights_every_us;
	uint64_t anonymous; /* 1: the other clients have no certificates, as without TLS */
	/* enum sim_history. Without history, plan_settle() clears the settings that need it. */
	uint64_t history;
	uint64_t editors;               /* they replace the other loads */
	uint64_t keep_s, history_bytes; /* the limits that the admin sets */
	uint64_t jobs;                  /* that share each client; 0: clients send none */
	uint64_t burst; /* further changes that an editor sends at once, so that jobs get long */
	uint64_t old_version; /* of nodes that start before upgrade_us; 0: the first one */
	uint64_t past_steps;  /* as in struct store_limits */

	/* What a field from `drop` to `fault_every_us` describes does not happen if the field is 0.
	 * Probabilities are in permille. */
	uint64_t drop, duplicate;
	uint64_t slow_message; /* probability that a message arrives up to 0.5 s late */
	uint64_t old_message;  /* probability that a message arrives up to 5 s late */
	/* probability that a write to a node's log takes up to 0.5 s longer, and that slow work in
	 * another thread begins up to 2 s later */
	uint64_t slow_disk;
	uint64_t damage;        /* probability that a snapshot chunk arrives with a flipped bit */
	uint64_t install_crash; /* probability that a node crashes while it installs a snapshot */
	uint64_t large;         /* probability that a write has SIM_NUMBERS numbers */
	uint64_t mount_fault;   /* probability that a mount has a fault after one of its steps */
	uint64_t host_fault; /* probability that a program has a fault after it began a request */
	uint64_t skip_time;  /* probability that hours or years pass instead of an errand */
	uint64_t lose_key;   /* probability that the authority's key is lost instead */
	uint64_t switch_off; /* probability that a host is off for seconds instead */
	uint64_t key_crash;  /* probability that a node ends before it saves the authority's key */
	/* Probabilities for each step of the admin (editors.h): */
	uint64_t long_pause; /* that seconds or days pass */
	uint64_t wrong_date; /* that the date of a node jumps by years */
	uint64_t modes;      /* that it may choose other modes than PAST_ON */
	uint64_t huge; /* probability that an editor's file grows to the limit of the history */
	uint64_t name_hashes;  /* names in directories have only this number of hashes; 0 or 2 */
	uint64_t secret_bytes; /* size of a file that is destroyed */
	uint64_t upgrade_us;   /* nodes that start before this time support only old_version */
	/* In turn for this time, all disks have only the reserve left, and enough space again. */
	uint64_t short_us;
	uint64_t
	        script_fault; /* probability that a system call of a script meets a signal; its other faults are in proportion */
	/* Average time until a mount moves to a new process. See also main.c. */
	uint64_t handover_us;
	/* 1: leaders use tentative entries; 2: and more changes meet cached copies. No seed chooses this. */
	uint64_t tentative;
	uint64_t spoil; /* permille of the faults that damage a store. No seed chooses this. */
	uint64_t check_step_bytes; /* of the check of a store; 0: 32768. No seed chooses this. */
	/* 1: mounts create files without names, and other mounts read them. No seed chooses this. */
	uint64_t nameless;
	uint64_t sorting; /* 1: even small directories are sorted, name by name. No seed chooses this. */
	uint64_t variant; /* another run with the same settings and faults. No seed chooses this. */
	uint64_t raise; /* 1: the cluster changes to a newer protocol version during the run */
	uint64_t first_version;  /* 1: the cluster stays at its first protocol version instead */
	uint64_t rollback, fork, forge; /* 1: see rollbacks.h; the first one that is set counts */
	uint64_t recover; /* 1: `raftctl recover` takes the place of the rollbacks of `fork` */
	uint64_t clone; /* 1: see clones.h; only without these three */
	uint64_t move_every_us;  /* average time between two moves of nodes (moves.h) */
	uint64_t fault_every_us; /* average time between two faults */

	uint64_t without; /* if bit i is set, the faults i, i + 64, i + 128, … are skipped */
	uint64_t weights[SIM_FAULTS];
};

/* plan.c */
void plan_draw(struct sim_plan *p, struct rng *r); /* r->s is the seed */
/* Resolve the settings that exclude each other, just before the run. */
void plan_settle(struct sim_plan *p);
uint64_t *plan_find(struct sim_plan *p, const char *name, size_t len); /* NULL: no such field */
uint32_t plan_version(const struct sim_plan *p); /* the newest one that the nodes support */
/* Change the fields that `text` names, such as "drop=0,clients=1,crash=0". Returns false if the
 * text or a resulting setting is not valid. */
bool plan_set(struct sim_plan *p, const char *text);
/* Print the fields of `p` that differ from those of `other`, in the format of plan_set(). If there
 * are any, `before` is printed first. */
void plan_print(const struct sim_plan *p, const struct sim_plan *other, const char *before);

/* ---- events ---- */

enum sim_event_kind {
	/* events for a node; dropped if the node has crashed since they were posted */
	SIM_WAKE,     /* a timer of the node is due */
	SIM_DISK,     /* the node's log is written to disk */
	SIM_POLL,     /* the node is notified that its log was written */
	SIM_JOB,      /* a thread does slow work of the node */
	SIM_JOB_DONE, /* the node is notified that slow work has finished */
	/* events for a node; dropped if the node is down when they happen */
	SIM_MESSAGE,
	SIM_FROM_HOST,
	SIM_CERTS_TO_NODE,
	/* events for a node; they also happen if the node is down */
	SIM_RESTART,
	SIM_RESUME,  /* after a pause */
	SIM_ROOM,    /* its disk is not full any more */
	SIM_ON_HOST, /* host_after() */
	/* events for the whole simulation */
	SIM_CERTS_TO_HOST,
	SIM_CERTS_TIMER,
	SIM_FAULT,
	SIM_HEAL, /* the network */
	SIM_OPERATE,
	SIM_MOVES,
	SIM_ROLLBACKS,
	SIM_CLONES,
	SIM_CALL, /* sim_after() */
};

/* A message between two nodes. `wire` has its type, and a pointer to its contents in the union. */
struct sim_message {
	raft_id from;
	unsigned from_at; /* in sim.nodes; a clone has its own place */
	uint64_t incarnation; /* the sender's */
	uint64_t connection;  /* its number; later connections have higher ones */
	struct wire_message wire;
	union {
		struct raft_msg raft;
		struct wire_snapshot snapshot;
		struct wire_snapshot_ack ack;
		struct wire_room room;
	};
};

struct sim_call {
	struct sim_host *host;
	void (*run)(void *ctx);
	void *ctx;
};

struct sim_event {
	enum sim_event_kind kind;
	unsigned who; /* node */
	/* In an event that the end of a process cancels: the `life` of its node or host. Events with an
	 * old number are ignored. */
	uint64_t number;
	union {
		struct sim_message *message; /* owned */
		struct client_conn *conn;
		struct sim_job *job;
		struct sim_call call;
	};
	void *bytes; /* to which the message points; freed with the event */
};

struct sim_slot { /* in the queue */
	uint64_t at_us, order;
	struct sim_event *event;
};

/* ---- keys ---- */

struct sim_key {
	uint64_t ino; /* 0: it does not exist yet */
	struct linear_op ops[SIM_HISTORY_MAX];
	size_t n;
};

/* Whether a change was made or refused. */
struct sim_fate {
	raft_index made_at;       /* 0: no log entry has made it */
	uint64_t made_us, result; /* when the first node made it, and fs_result.value */
	int refused;              /* the error that says that it is never made, or 0 */
};

/* ---- the world ---- */

/* Counters of events in a run. `total_names` in main.c has their names, in the same order. */
struct sim_totals {
	uint64_t steps, syscalls, stale, elections, transfers, changes, committed, answered,
	        crashes, wiped, refused, cuts, snapshots, former, expired, waits, full, cached,
	        kernel_cached, local_locks, not_made, forwarded;
	uint64_t joined, turned_away, revoked, renewed, authorities;
	uint64_t rules, allowed, forbidden, events;
	uint64_t points, samples, dropped, points_read, not_kept, restored, scrubs;
	uint64_t versions_kept, versions_left_out, versions_defended;
	uint64_t moves;
	uint64_t decisions, voided, spoiled, repairs;
	uint64_t rollbacks, thawed, noticed, forged, diverged, splits, overwritten;
	uint64_t clones, clones_accepted;
	uint64_t verdicts, tried_failures, advised, rebuilds, recoveries;
	uint64_t deployments;
	uint64_t undone, undos_refused, undo_gaps;
	uint64_t returns; /* of voters that a majority needs */
	uint64_t sliced;  /* entries in the middle of which a turn has ended */
	uint64_t poor_lines, pieces, transferred, named_links;
	uint64_t starts_without_room, shrunk_disks;
};

struct sim {
	uint64_t seed;
	struct sim_plan plan, given; /* after and before plan_settle() */
	struct sim *present; /* the run that this one repeats (sim_replay()), or NULL */
	struct rng rng;
	uint64_t now_us, order;
	uint64_t
	        skipped_us; /* time that has passed beside `now_us`, in pauses and jumps of clocks */
	struct sim_slot *heap;
	size_t n_heap, cap_heap;
	struct sim_node *nodes;
	struct sim_slices *slices;
	struct sim_lines *lines; /* NULL: messages take the same time whatever their size */
	struct sim_host *hosts; /* a list */
	struct sim_program *programs;
	uint64_t key_dir; /* inode; 0: it does not exist yet */
	struct sim_key *keys;
	struct sim_fate *fates; /* by the number that the change writes */
	size_t n_fates, cap_fates;
	struct sim_mount *mounts;
	struct sim_admin *admin;     /* NULL: the administrator has not begun */
	struct sim_certs *certs;     /* NULL: the cluster does not manage certificates */
	struct sim_users *users;     /* NULL: the run has none */
	struct sim_editors *editors; /* NULL: the run has no history, or has users */
	struct past_watch *past;     /* NULL: the run has no history */
	struct sim_moves *moves;     /* NULL: no node moves in this run */
	struct sim_rollbacks *rollbacks; /* NULL: no node goes back in this run */
	struct sim_clones *clones; /* NULL: the run has no clone */
	struct {
		struct rng rng;
		uint32_t n_commands;
	} jobs;
	struct workstations *workstations;
	struct sim_walker *walkers;
	struct sim_deployer *deployer;
	struct sim_mapper *mappers;
	struct sim_lockers *lockers;
	struct sim_sharers *sharers;
	struct sim_holder *holders;
	struct files_watch *files;
	struct store *newest; /* a reference store with every entry that any node has applied */
	bool blocked[SIM_NODES_MAX][SIM_NODES_MAX];
	bool calm;     /* the faults are over */
	bool is_forked; /* the history may have forked, so watch.h checks nothing any more */
	uint64_t last_hang_ends_us; /* a write that hangs when the faults are over may take until then */
	bool was_server_full; /* the disk of a node with data has been full */
	bool expires;  /* an operator has ended sessions */
	bool operated; /* the queue has a SIM_OPERATE event, which changes the members */
	uint64_t n_faults, n_connections, next_value;
	struct sim_watch *watch;
	bool verbose;
	sigjmp_buf failed;
	/* How the run has failed: the format string of the error message. Two runs fail in the same
	 * way if this pointer is the same. */
	const char *failure;
	char message[512];
	struct sim_totals totals;
};

static inline uint64_t sim_true_us(const struct sim *s)
{
	return s->now_us + s->skipped_us;
}

/* world.c */
struct sim *sim_new(uint64_t seed);
/* Run the simulation. Returns false if an invariant did not hold, if the nodes did not agree in
 * time after the last fault, or if the code crashed. Then do not call sim_free(), because the run
 * ended in the middle of a function. */
bool sim_run(struct sim *s);
void sim_free(struct sim *s);
/* Repeat the run `s` up to the moment `until_us`. Free the result with sim_abandon(). */
struct sim *sim_replay(struct sim *s, uint64_t until_us);
void sim_run_until(struct sim *s, uint64_t until_us);
void sim_abandon(struct sim *s);
struct sim_event *sim_post(struct sim *s, uint64_t after_us, enum sim_event_kind kind,
                           unsigned who);
void sim_after(struct sim *s, uint64_t us, void (*run)(void *ctx), void *ctx);
void sim_event_free(struct sim_event *e);
/* End the run as failed, with this message. */
void sim_fail(struct sim *s, const char *fmt, ...)
        __attribute__((format(printf, 2, 3), __noreturn__));
void sim_trace(const struct sim *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Returns true with a probability of `permille` / 1000, and always false after the faults have
 * ended. */
bool sim_chance(struct sim *s, uint64_t permille);
/* net.c */
void net_send(struct sim *s, const struct sim_node *from, raft_id to, const struct wire_message *m);
/* Let a copy of `m` arrive after `us`. */
void net_post(const struct sim_node *from, raft_id to, const struct wire_message *m, uint64_t us);
/* Later messages of `from` to sim.nodes[to] use a new connection, which begins with a hello. */
void net_reconnect(struct sim_node *from, unsigned to);
/* Choose how many copies of a message arrive: 0 (it is lost), 1 or 2. */
unsigned net_copies(struct sim *s);
uint64_t net_delay(struct sim *s);

/* faults.c */
extern const struct sim_fault_kind {
	const char *name;
	unsigned odds;   /* of 1,000 runs, about so many can have this kind of fault */
	unsigned weight; /* highest weight; faults are chosen in proportion to it */
	void (*happen)(struct sim *s, struct sim_node *v, struct rng *r);
} sim_fault_kinds[SIM_FAULTS];

void propose_at_leaders(struct sim *s, const struct fs_op *op); /* as an operator does */
void faults_next(struct sim *s);
void faults_end(struct sim *s);

/* operator.c */
void operator_shuffle(struct sim *s, struct rng *r); /* change to random members */
void operator_start(struct sim *s);
void operator_work(struct sim *s);
/* Whether the simulator may delete or damage the disk of node `v` now. A majority of the voters
 * must keep its data, and all other members must have been connected to `v`: only then can they
 * notice the loss. */
bool operator_may_lose(struct sim *s, const struct sim_node *v);
/* Whether `v` is a voter, and all voters agree on the configuration. */
bool operator_is_settled(const struct sim *s, const struct sim_node *v);
/* Whether node `v`, which has lost its disk, may start with a cluster file that names it as a
 * founder. */
bool operator_trusts_file(const struct sim *s, const struct sim_node *v);
/* Called when a node learns that the configuration `conf` in log entry `index` is committed. */
void operator_committed(struct sim *s, raft_index index, const struct raft_conf *conf);

/* shrink.c */
/* Change `plan` into a smaller one with which the seed still fails in the same way. Returns false
 * if the seed does not fail with `plan`. */
bool shrink(uint64_t seed, struct sim_plan *plan);

#endif
