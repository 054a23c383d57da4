/* A simulated node: the code of a real node (src/replica/replica.h) on a simulated machine. The
 * files below simulate only the machine.
 *
 *   node.c      passes events to the node, and does what the node requests
 *   boot.c      starts and crashes nodes, and lets them lose their disks
 *   disk.c      the time for writing the log, and full disks
 *   place.c     stores the state machine, and what a crash leaves of it */
#ifndef RFS_SIM_NODE_H
#define RFS_SIM_NODE_H

#include "../../src/replica/replica.h"
#include "../support/memfs.h"
#include "sim.h"

#define NODE_DIR           "/node"
#define NODE_ADDRESS_BYTES 16
#define NODE_JOBS_MAX      16 /* pieces of slow work at a time */

/* How the process of a node ends. */
enum node_end {
	END_KILL,      /* kill -9: data that was not synced can still be read */
	END_POWER,     /* power failure: a random part of the data that was not synced is lost */
	END_POWER_ALL, /* power failure: all data that was not synced is lost */
};

/* The clock of a node. It runs at `rate` permille of the speed of the simulation's clock. */
struct sim_clock {
	uint64_t at_us, since_us;
	unsigned rate;
	int64_t date_us; /* error of the date, µs */
	bool has_wrong_date;
};

struct watch_entry; /* watch.h */

/* What the checks of the invariants remember about a node. */
struct sim_seen {
	raft_term term, spoken_term, led_term;
	raft_term sound_term; /* its term when it was last not diverged */
	raft_id vote; /* in `term` */
	raft_index commit, applied, led_last;
	const struct watch_entry *written; /* the last log entry that the disk has written */
	const struct watch_entry *durable; /* the last log entry that the node considers durable */
	const struct watch_entry *lost;    /* the last durable log entry on a lost disk */
	/* `durable` before the last snapshot, until the node has begun the new log after that snapshot */
	const struct watch_entry *before_snapshot;
	uint64_t led_bytes;                /* uncommitted bytes after its last step as a leader */
	uint64_t rise_by_us;               /* see old_state_check_rise(); 0: no deadline */
	raft_index flushed;                /* index up to which the state machine is on disk */
	/* the node has begun to install a snapshot since its last start; after a crash, its state
	 * can also be that of the snapshot */
	bool switching;
	bool is_store_new; /* the node has opened its store since its past was checked */
};

struct sim_job {
	struct replica_job *job; /* NULL: a free place */
	bool worked;             /* the work is finished, but the node is not notified yet */
};

struct sim_node {
	struct sim *sim;
	raft_id id;
	unsigned at; /* index in sim.nodes: id - 1 */
	uint16_t port;
	char address[NODE_ADDRESS_BYTES];
	bool up, paused;
	uint64_t life;                  /* how many times it has started */
	uint64_t first_read, last_read; /* its numbers of read batches since it last started */
	uint64_t read_life;             /* `life` at the time of `last_read` */
	/* The node's configuration before and after its last call of raft_step(). */
	struct raft_conf conf_before, conf_now;
	bool conf_changed;

	/* on disk */
	struct memfs *disk;
	struct sim_place *place;
	uint64_t incarnation;
	uint64_t met[SIM_NODES_MAX]; /* incarnations of the nodes that it knew when it stopped */
	enum node_end end;           /* how the node stopped last */
	uint64_t rot; /* chooses a bit on the disk that flips before the next start; 0: none */
	bool rotten;  /* a bit on the disk has flipped since the last start */
	/* For pool_check_turn(): how long the node has run with a full disk, and with room since then. */
	struct {
		uint64_t turn_us, full_us, room_us;
	} freeing;
	bool spoiled; /* its store differs from what was written to it, and is not replaced yet */
	bool broken;  /* the last start failed because of a damaged disk: it needs a new one */
	bool lost;    /* the node has lost its disk, and is not a member of the cluster again yet */
	bool lost_before; /* the node has lost its disk at least once */
	bool joins;       /* it starts without a list of members, and waits until it is added */
	bool absent;      /* it does not start, because its host has no certificate (certs.h) */
	bool full;
	bool has_started; /* with this disk */
	bool had_entries; /* in its log, when it last stopped */
	bool is_clone; /* see clones.h; watch.h does not check it */
	bool is_old; /* its program is the last release, which supports only FS_VERSION_MIN */
	uint64_t boot_id; /* this and last_current: see struct replica_opts */
	struct clock_moment last_current;
	struct wire_recovery recovery; /* where its log ended when it was recovered */
	char yield_to[NODE_ADDRESS_BYTES]; /* see struct replica_opts */

	/* valid while the node runs */
	struct replica *replica;
	const struct raft *raft; /* the fields raft, wal and store point to parts of `replica` */
	struct wal *wal;
	struct store *store;
	uint64_t connected[SIM_NODES_MAX]; /* incarnations from which it accepts messages */
	/* The numbers of its connections to other nodes, and of the latest ones from them. */
	uint64_t dialed[SIM_NODES_MAX], greeted[SIM_NODES_MAX];
	struct sim_job jobs[NODE_JOBS_MAX];
	enum raft_role role;
	uint32_t inflight_max; /* bytes */
	raft_id snapshot_from; /* id of the node that sent the last snapshot chunk to this node */
	struct sim_clock clock;
	/* time of the last timer event (SIM_WAKE) that wake_in_time() has queued; it queues another
	 * one only if this one is over or too late */
	uint64_t wake_at_us;
	struct {
		raft_index index;
		uint64_t until_us;
	} slow_entry; /* see slices.h */
	bool disk_busy;         /* a SIM_DISK event is in the queue */
	uint64_t disk_since_us; /* when the current write to the log began; 0: none */
	uint64_t hung_until;    /* the disk hangs until this time, µs */
	bool dying; /* the power fails in the next write to the log or snapshot installation */
	/* since the node's last start, the simulator has chosen a system call on its disk that
	 * fails; so the node may report errors */
	bool disk_faulty;
	bool disk_dead; /* see disk_break() */
	bool failed;             /* the node has reported a fatal error, so its process must end */
	struct sim_event **held; /* events that arrived while the node was paused */
	size_t n_held, cap_held;

	struct sim_seen seen;
};

/* node.c */
extern const struct replica_shell node_shell;            /* without its ctx */
void node_take(struct sim_node *v, struct sim_event *e); /* frees the event */
/* Call functions that change the state of a running node (src/replica/replica.h) only between
 * node_begin_turn() and node_end_turn(). */
void node_begin_turn(struct sim_node *v);
void node_end_turn(struct sim_node *v);
/* Post an event for a node. If the node crashes before the event's time, the event is dropped. */
struct sim_event *node_post(struct sim_node *v, uint64_t after_us, enum sim_event_kind kind);
void node_resume(struct sim_node *v);
uint64_t node_now_us(const struct sim_node *v);  /* the time on the node's own clock, µs */
uint64_t node_date_us(const struct sim_node *v); /* the date on the node's own clock, µs */
void node_set_clock(struct sim_node *v, uint64_t jump_us, unsigned rate);
void node_work(struct sim_node *v, struct sim_job *job);
void node_end_job(struct sim_node *v, struct sim_job *job);
bool node_is_watched(const struct sim_node *v); /* by the checks of watch.h */
bool node_has_reference(const struct sim_node *v); /* sim.newest follows its side */
bool node_has_sound_data(const struct sim_node *v); /* its disk is neither lost nor damaged */
/* Whether a fault keeps the node from working, or from reporting to the other nodes. */
bool node_is_held_up(const struct sim_node *v);
bool node_takes_part(const struct sim_node *v); /* it is up and not paused */
bool node_leads(const struct sim_node *v);      /* up, not paused, and believes to be the leader */
/* What the node's machine does with a packet for the process `life`: see pipe_handler.check. */
int node_take_packet(const struct sim_node *v, uint64_t life);
void node_propose(struct sim_node *v, const struct fs_op *op);

/* boot.c */
const char *node_address(const struct sim_node *v); /* that of host_node() */
void node_set_port(struct sim_node *v, uint16_t port);
uint32_t node_version(const struct sim_node *v); /* the newest protocol version that it supports */
void node_init(struct sim_node *v, struct sim *s, unsigned at);
/* does nothing if the node is absent, or if the last start failed because of a damaged disk */
void node_start(struct sim_node *v);
void node_crash(struct sim_node *v, enum node_end end);
/* Let a tool work on the data of a stopped node. If `change` returns true, the node forgets its lineage. */
typedef bool node_change_fn(struct sim_node *v, struct store *store, struct wal *wal,
                            const struct wal_recovered *log, void *ctx);
bool node_change_data(struct sim_node *v, node_change_fn *change, void *ctx);
void node_power_on(struct sim_node *v); /* only its disk */
void node_wipe(struct sim_node *v);
void node_free(struct sim_node *v);

/* disk.c */
/* Let the disk write, after a random time, what the node has added to its log. */
void disk_start(struct sim_node *v);
void disk_work(struct sim_node *v);
/* Until the node starts again, all system calls on its disk fail, or only the syncs. */
void disk_break(struct sim_node *v, bool only_syncs);
void disk_fill(struct sim_node *v, uint64_t room);
void disk_empty(struct sim_node *v);
/* Call this when the disk of `v` refuses a write, or reports that it has no room. */
void disk_note_shortage(struct sim_node *v);
/* Whether a leader may believe that the disk of a server is full. */
bool disk_may_seem_full(const struct sim *s);
void disk_prolong_shortage(struct sim *s); /* call this after each turn */

/* place.c */
struct sim_place *place_new(void);
void place_free(struct sim_place *p);
/* With `full`, all flushes that a running node requests for its state machine fail with ENOSPC,
 * until a call without `full`. */
void place_fill(struct sim_place *p, bool full);
int place_open(struct sim_place *p, const struct store_opts *opts, struct store **store,
               struct rfs_err *err);
/* Open a store with a copy of what is on the disk. */
int place_open_copy(struct sim_place *p, uint32_t version, struct store **store, struct rfs_err *err);
/* Files and trees in the simulator are small. Let the store delete them in steps, like large
 * ones. */
void place_set_limits(struct store *store);
/* In a run with users, also let a few keys make a long read or a large removal. In one with history,
 * read and drop points in small steps. */
void place_set_key_limits(struct store *store, const struct sim_plan *p);
raft_index place_written(struct sim_place *p); /* the last entry that is in the database itself */
bool place_contains(struct sim_place *p, const char *text); /* in a value of the database itself */
/* Damage the database. A running node gets a stray record, because it would give wrong answers without
 * one of its own. Returns false if nothing was flushed yet. */
bool place_spoil(struct sim_place *p, bool is_running, struct rng *r);
void place_crash(struct sim_place *p, struct store *store); /* `store` is NULL if none is open */
int place_import(struct sim_place *p, const struct store_opts *opts, struct store_import **im,
                 struct rfs_err *err);
/* replace the state machine `store` by the one that was received as a snapshot */
void place_switch(struct sim_place *p, struct store *store);

#endif
