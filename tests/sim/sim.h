/* Simulates a whole cluster in one process and in virtual time. The nodes run the code of raftd
 * (src/replica/), on simulated disks, clocks and networks that often fail. Clients write, append,
 * lock and read. One seed decides everything that happens, so each run can be repeated exactly.
 *
 *   plan.c      chooses the settings of a run from its seed
 *   world.c     virtual time, the queue of events, and the end of the run
 *   net.c       messages between nodes
 *   faults.c    faults of nodes, disks and network
 *   operator.c  changes the members, and replaces nodes that have lost their disks
 *   node.h      one node, and a list of its files
 *   client.c    the clients
 *   mount.h     clients with caches and leases
 *   history.c   records the requests and answers of the clients, and checks them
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

#define SIM_NODES_MAX   7
#define SIM_CLIENTS_MAX 6
#define SIM_MOUNTS_MAX  8
#define SIM_KEYS        3    /* files that the clients share */
#define SIM_NUMBERS     520  /* in a large write; too many for the file's inode record */
#define SIM_HISTORY_MAX 4096 /* operations on one key in a run */

struct sim;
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
	SIM_FAULTS,
};

/* The settings of one run, which follow from its seed. Each run has its own selection of faults and
 * its own rates (swarm testing: Groce et al., ISSTA 2012). Times that end in _us are in
 * microseconds. The array `names` in plan.c lists the fields in the same order. */
struct sim_plan {
	uint64_t nodes, founders; /* all nodes, and those with which the cluster starts */
	uint64_t clients, mounts;
	uint64_t run_us; /* time with faults and load */
	uint64_t client_retry_us, client_think_us;
	uint64_t delay_min_us, delay_max_us; /* how long a message takes */
	uint64_t disk_min_us, disk_max_us;   /* how long a write to the log takes */
	uint64_t job_us;     /* longest delay until a thread begins slow work, such as a flush */
	uint64_t session_ms; /* a session ends if its client sends no change for this time */
	/* settings of each node, as in struct replica_opts */
	uint64_t segment_bytes, uncommitted_bytes, chunk_bytes, flush_entries;
	uint64_t keep_entries; /* number of old log entries that a node keeps for slow followers */
	uint64_t lease_ms, lease_quiet_ms, lease_holds;

	/* What a field from `drop` to `fault_every_us` describes does not happen if the field is 0.
	 * All except the last two are probabilities in permille. */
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
	uint64_t raise; /* 1: the cluster changes to a newer protocol version during the run */
	uint64_t first_version;  /* 1: the cluster stays at its first protocol version instead */
	uint64_t fault_every_us; /* average time between two faults */

	uint64_t without; /* if bit i is set, the faults i, i + 64, i + 128, … are skipped */
	uint64_t weights[SIM_FAULTS];
};

/* plan.c */
void plan_draw(struct sim_plan *p, struct rng *r);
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
	SIM_REQUEST, /* from a client */
	SIM_FROM_MOUNT,
	/* events for a node; they also happen if the node is down */
	SIM_RESTART,
	SIM_RESUME, /* after a pause */
	SIM_ROOM,   /* its disk is not full any more */
	/* events for a client */
	SIM_REPLY,
	SIM_TIMER,
	/* events for a mount */
	SIM_TO_MOUNT,
	SIM_MOUNT_TIMER,
	/* events for the whole simulation */
	SIM_FAULT,
	SIM_HEAL, /* the network */
	SIM_OPERATE,
};

/* A message between two nodes. `wire` has its type, and a pointer to its contents in the union. */
struct sim_message {
	raft_id from;
	uint64_t incarnation; /* the sender's */
	struct wire_message wire;
	union {
		struct raft_msg raft;
		struct wire_snapshot snapshot;
		struct wire_snapshot_ack ack;
		struct wire_room room;
	};
};

struct sim_event {
	enum sim_event_kind kind;
	unsigned who; /* node or client */
	/* In an event that a crash of the node cancels: how many times the node had started. In a
	 * client's timer event: the number of the timer. Events with an old number are ignored. */
	uint64_t number;
	union { /* owned */
		struct sim_message *message;
		struct wire_request *request;
		struct wire_reply *reply;
		struct wire_message wire; /* from or to a mount */
		struct sim_job *job;      /* borrowed */
	};
	void *bytes;     /* to which the message, request or reply points; freed with the event */
	unsigned client; /* the client that sent the request */
};

struct sim_slot { /* in the queue */
	uint64_t at_us, order;
	struct sim_event *event;
};

/* ---- clients ---- */

enum sim_client_phase { CLIENT_OPENING, CLIENT_RESOLVING, CLIENT_WORKING, CLIENT_DONE };

struct sim_client {
	unsigned at;
	enum sim_client_phase phase;
	uint64_t session, seq;
	unsigned node;     /* the node to which the client sends its next request */
	uint64_t timer;    /* only its newest timer counts */
	uint64_t heard_us; /* when it sent the latest change that a leader has answered */

	/* the request to which the client has no answer yet */
	bool busy;
	struct fs_op op;
	uint64_t request_id;
	uint64_t refused_id;   /* its latest request that was refused because of a full disk */
	raft_term leader_term; /* of the newest leader that has received one of its requests */
	uint64_t asked_us;
	raft_index committed; /* the last committed log entry when the request was first sent */
	unsigned key;
	char name[16];
	uint8_t bytes[SIM_NUMBERS * 8];
	bool recorded;  /* the answer will be recorded in the key's history … */
	size_t history; /* … at this index */

	uint64_t inos[SIM_KEYS];
	struct { /* version and hash of the key's data when the client last read or wrote it */
		uint64_t version; /* 0: nothing */
		uint64_t hash;
	} known[SIM_KEYS];
	/* number of elections in this run when the client began to wait for its lock; after another
	 * election, the new leader does not know that the client waits */
	uint64_t elections;
	uint64_t token;      /* of its lock; 0: none */
	unsigned locked_key; /* the key that the client asked to lock last */
	bool may_hold; /* it may hold a lock, and will release it with its next lock operation */
};

struct sim_key {
	struct linear_op ops[SIM_HISTORY_MAX];
	size_t n;
};

/* ---- the world ---- */

/* Counters of events in a run. `total_names` in main.c has their names, in the same order. */
struct sim_totals {
	uint64_t steps, elections, transfers, changes, committed, answered, crashes, wiped, refused,
	        cuts, snapshots, former, expired, waits, full, cached, local_locks;
};

struct sim {
	uint64_t seed;
	struct sim_plan plan;
	struct rng rng;
	uint64_t now_us, order;
	struct sim_slot *heap;
	size_t n_heap, cap_heap;
	struct sim_node *nodes;
	struct sim_client clients[SIM_CLIENTS_MAX];
	struct sim_key *keys;
	struct sim_mount *mounts;
	struct store *newest; /* a reference store with every entry that any node has applied */
	bool blocked[SIM_NODES_MAX][SIM_NODES_MAX];
	bool calm;     /* the faults are over */
	bool expires;  /* an operator has ended sessions */
	bool operated; /* the queue has a SIM_OPERATE event, which changes the members */
	uint64_t n_faults, next_value;
	struct sim_watch *watch;
	bool verbose;
	sigjmp_buf failed;
	/* How the run has failed: the format string of the error message. Two runs fail in the same
	 * way if this pointer is the same. */
	const char *failure;
	char message[512];
	struct sim_totals totals;
};

/* world.c */
struct sim *sim_new(uint64_t seed);
/* Run the simulation. Returns false if an invariant did not hold, if the nodes did not agree in
 * time after the last fault, or if the code crashed. Then do not call sim_free(), because the run
 * ended in the middle of a function. */
bool sim_run(struct sim *s);
void sim_free(struct sim *s);
struct sim_event *sim_post(struct sim *s, uint64_t after_us, enum sim_event_kind kind,
                           unsigned who);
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
/* Whether node `v`, which has lost its disk, may start with a cluster file that names it as a
 * founder. */
bool operator_trusts_file(const struct sim *s, const struct sim_node *v);
/* Called when a node learns that the configuration `conf` in log entry `index` is committed. */
void operator_committed(struct sim *s, raft_index index, const struct raft_conf *conf);

/* history.c */
/* Add a request of a client to the history of its key. A write request writes the number `value`,
 * followed by `more` numbers that linear_number() derives from it. */
void history_asked(struct sim *s, struct sim_client *c, enum linear_kind kind, uint64_t value,
                   uint64_t more);
void history_answered(struct sim *s, struct sim_client *c, const struct fs_result *r);
/* remove the client's last request from the history, because it was certainly not executed */
void history_forget(struct sim *s, struct sim_client *c);
/* Add an answered read of a mount, if it has read the contents of a key. */
void history_add_read(struct sim *s, const struct fs_op *op, uint64_t called_us,
                      const struct fs_result *r);
void history_judge(struct sim *s);

/* client.c */
void client_take(struct sim *s, const struct sim_event *e);
bool clients_done(const struct sim *s);
/* Send a node's reply to a client, through the simulated network, which can lose it. */
void client_reply(struct sim *s, struct sim_client *c, const struct wire_reply *reply);

/* shrink.c */
/* Change `plan` into a smaller one with which the seed still fails in the same way. Returns false
 * if the seed does not fail with `plan`. */
bool shrink(uint64_t seed, struct sim_plan *plan);

#endif
