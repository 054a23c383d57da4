/* Simulates a whole cluster in one process and in virtual time. The nodes run the code of raftd
 * (src/replica/), and the clients run the code of src/client/. Their disks, clocks and networks are simulated, and
 * often fail. One seed decides everything that happens, so each run can be repeated exactly.
 *
 *   plan.h         the settings of a run, which its seed draws
 *   world.c        virtual time, and the queue of events
 *   run.c          the phases of a run, and its end
 *   node.h         one node, and a list of its files
 *   connections.h  the connections between nodes; net.c carries their messages
 *   host.h         a machine that runs the real client, and its connections
 *   certs.h        a cluster that manages its certificates
 *   witness.h      a voter without data
 *   old_state.h    the data of a cluster that has stopped at an old protocol version
 *   loads.h        what the clients do, and a list of the loads
 *
 *   faults.c       faults of nodes, disks and network
 *   calendar.c     long pauses, wrong dates, and upgrades
 *   operator.c     changes the members, and replaces nodes that have lost their disks
 *   lines.h        links with a bandwidth, which lose packets
 *   pool.h         disks that copy on write
 *   moves.h        gives nodes new addresses
 *   rollbacks.h    puts nodes back into earlier states
 *   clones.h       starts a copy of a node
 *   sites.h        standbys, switchovers and takeovers
 *   splits.h       the reports and backups of a split
 *   disaster.h     both sides of a split go on, until doctor's advice reunites them
 *   slices.h       entries that take long to apply
 *
 *   watch.h        checks the invariants of Raft after every step
 *   reference.c    a store with every applied entry, with which the loads compare their results
 *   watch_sessions.h  checks which locks survive the suspension of a session
 *   availability.h    checks that a call fails only without a majority; majority.h models the nodes
 *   watch_past.h   compares the history with copies of the tree
 *
 *   main.c         the command line
 *   coverage.h     fails if the runs have tested too little
 *   excuses.h      all that the runs avoid or excuse
 *   kept.h         runs that have once failed
 *   shrink.c       finds a smaller run that still fails */
#ifndef RFS_SIM_SIM_H
#define RFS_SIM_SIM_H

#include <setjmp.h>
#include <stdint.h>
#include "../../src/base/buf.h"
#include "../../src/base/log.h"
#include "../../src/model/op.h"
#include "../../src/raft/raft.h"
#include "../../src/wire/codec.h"
#include "../support/linear.h"
#include "../support/rng.h"
#include "coverage.h"
#include "excuses.h"
#include "plan.h"

#define SIM_DISK_BYTES       (64u << 20)
#define SIM_SMALL_DISK_BYTES (2u << 20) /* in a pool, and beside a full witness */
#define SIM_KEYS             3       /* files that the clients share */
#define SIM_NUMBERS          520     /* in a large write; too many for the file's inode record */
#define SIM_HISTORY_MAX      4096    /* operations on one key in a run */

struct client_conn;
struct sim;
struct sim_host;
struct sim_node;
struct store_cmd;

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

struct sim {
	uint64_t seed;
	struct sim_plan plan;
	struct sim *present; /* the run that this one repeats (sim_replay()), or NULL */
	struct rng rng;
	uint64_t now_us, order;
	/* The time of the faults. Both are UINT64_MAX while the cluster is being set up. */
	uint64_t began_us, ends_us;
	uint64_t
	        skipped_us; /* time that has passed beside `now_us`, in pauses and jumps of clocks */
	struct sim_slot *heap;
	size_t n_heap, cap_heap;
	struct sim_node *nodes;
	struct sim_connections *connections;
	struct sim_load *loads;
	unsigned running_loads; /* a mask */
	/* For each fault, the loads that ran when it happened, and those of them that had a checked success afterwards. */
	unsigned struck[PLAN_FIELDS], met[PLAN_FIELDS];
	unsigned struck_loads; /* since their last success */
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
	struct sim_editors *editors; /* NULL: the run has none */
	struct sim_secret *secret;
	struct past_watch *past;     /* NULL: the run has no history */
	struct sim_moves *moves;     /* NULL: no node moves in this run */
	struct sim_rollbacks *rollbacks; /* NULL: no node goes back in this run */
	struct sim_clones *clones; /* NULL: the run has no clone */
	struct disaster *disaster; /* NULL: none has begun */
	struct sim_sites *sites;   /* NULL: the run has no standbys */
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
	struct sim_rangers *rangers;
	struct sim_holder *holders;
	struct sim_syncers *syncers;
	struct sim_api *api;
	struct sim_copies *copies;
	struct sim_updaters *updaters;
	struct sim_batches *batches;
	struct files_watch *files;
	struct store *newest; /* a reference store with every entry that any node has applied */
	bool blocked[SIM_NODES_MAX][SIM_NODES_MAX];
	bool calm;     /* the faults are over */
	bool is_forked; /* the nodes may have different histories */
	bool is_unwatched; /* even within an epoch, so watch.h checks nothing any more */
	bool lacks_reference; /* clients may see other entries than those of `newest` */
	unsigned n_splits; /* by takeovers and recoveries */
	struct sim_backup *backups; /* a list */
	uint64_t last_hang_ends_us; /* a write that hangs when the faults are over may take until then */
	uint64_t seems_full_until_us; /* see disk_may_seem_full() */
	bool operated; /* the queue has a SIM_OPERATE event, which changes the members */
	uint64_t n_faults, n_connections, next_value;
	struct sim_watch *watch;
	struct sessions_watch *sessions;
	struct majority *majority;
	struct availability *availability;
	bool verbose;
	const char *situation; /* the part that a kept plan has not reached yet (kept.h), or NULL */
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

/* run.c */
struct sim *sim_new(uint64_t seed, const struct sim_plan *plan);
/* Run the simulation. Returns false if an invariant did not hold, if the nodes did not agree in
 * time after the last fault, or if the code crashed. Then do not call sim_free(), because the run
 * ended in the middle of a function. */
bool sim_run(struct sim *s);
void sim_free(struct sim *s);
/* Repeat the run `s` up to the moment `until_us`, and stop its loads. */
struct sim *sim_replay(struct sim *s, uint64_t until_us);
void sim_start_nodes(struct sim *s);

/* world.c */
void sim_step(struct sim *s); /* handle the next event */
void sim_run_until(struct sim *s, uint64_t until_us);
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
/* The time in which working nodes notice that a fault has ended, and report that to each other. */
uint64_t sim_news_us(const struct sim *s);
bool sim_has_faults(const struct sim *s); /* whether a fault may begin now */
/* Call this when a fault really happens. `setting` is its field in s->plan. */
void sim_note_fault(struct sim *s, const uint64_t *setting);
/* Whether the fault happens now whose probability is the field `setting` of s->plan. */
bool sim_strikes(struct sim *s, const uint64_t *setting);

/* reference.c */
void reference_start(struct sim *s);
/* Call this when any server has applied an entry. */
void reference_apply(struct sim *s, const struct raft_entry *e, const struct store_cmd *cmd);

/* calendar.c */
void calendar_start(struct sim *s);
/* Let time pass on all machines, as if nothing had happened meanwhile. */
void calendar_pass_time(struct sim *s, uint64_t us);
int64_t calendar_right_date_us(const struct sim_node *v); /* without the fault `wrong_date` */
bool calendar_has_old_release(const struct sim *s); /* for a node that starts now */

/* net.c */
void net_send(struct sim *s, const struct sim_node *from, raft_id to, const struct wire_message *m);
/* Let a copy of `m` arrive after `us`. */
void net_post(const struct sim_node *from, raft_id to, const struct wire_message *m, uint64_t us);
/* Choose how many copies of a message arrive: 0 (it is lost), 1 or 2. */
unsigned net_copies(struct sim *s);
uint64_t net_delay(struct sim *s);

/* faults.c */
/* Cause this fault, at node `v` if it needs one. Does nothing if that is not possible now. */
void faults_cause(struct sim *s, enum sim_fault fault, struct sim_node *v, struct rng *r);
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
