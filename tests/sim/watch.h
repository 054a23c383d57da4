/* Checks the invariants of a simulated cluster after every step of every node: those of the Raft
 * paper (figure 3), and the guarantees for clients.
 *
 * A takeover or recovery begins an epoch. The checks of logs, leaders and states hold within each epoch.
 *
 *   watch_log.c    logs, and committed entries
 *   watch_lead.c   terms, votes, leaders, and messages between nodes
 *   watch_state.c  state machines, snapshots, and answers to clients
 *   watch_lock.c   locks */
#ifndef RFS_SIM_WATCH_H
#define RFS_SIM_WATCH_H

#include "node.h"
#include "../../src/base/hash.h"

/* A log entry that some node has appended. Raft guarantees that two entries with the same index and
 * term have the same predecessor ("Log Matching"). So all logs together form a tree, and each log
 * is the path from the root to its last entry. */
struct watch_entry {
	struct raft_pos pos;
	/* the entry before this one; NULL at index 0, where every log begins */
	const struct watch_entry *before;
	/* The root of its tree: index 0, or the state with which a takeover or recovery begins. */
	struct watch_entry *root;
	const struct watch_entry *last_committed; /* only in a root */
	uint32_t crc;
	uint64_t appended_us; /* by its leader: see sim_true_us() */
	raft_index conf;      /* index of the last configuration that is at or before this entry */
	/* the term in which the entry was first committed, by any node; 0: it is not committed */
	raft_term committed_in;
	/* digest of the state machine after this entry; 0: no node has applied the entry */
	uint64_t digest;
	bool may_lack_room; /* disk_may_seem_full() when it was appended */
	bool changes_key; /* the entry has changed the contents of one of the keys */
	uint64_t expired_session; /* the session that the entry ends; 0: none */
	unsigned broken_files; /* bit i: the entry breaks the locks of the scripts' shared file i */
	UT_hash_handle hh;
};

struct watch_term {
	raft_term term;
	UT_hash_handle hh;
	const struct watch_entry *led[SIM_NODES_MAX]; /* the root of the epoch that each node has led */
	struct watch_vote {
		uint64_t incarnation; /* of the voter */
		raft_id candidate;
		/* the candidate for which the voter had voted in this term before it lost its
		 * disk */
		raft_id candidate_before;
	} votes[SIM_NODES_MAX];
};

/* maximum number of requests that wait for one lock, with those that their clients have given up */
#define WATCH_WAITS_MAX 256

struct watch_lock {
	uint64_t session, token; /* session 0: nobody holds the lock */
	/* the requests that wait for the lock, the next one first */
	struct watch_wait {
		uint64_t session, seq;
	} waiting[WATCH_WAITS_MAX];
	unsigned n_waiting;
};

struct watch_reply;

struct sim_watch {
	struct watch_entry *entries;    /* by position */
	struct watch_entry **committed; /* of the first epoch, by index */
	raft_index n_committed;         /* the last one */
	size_t cap_committed;
	size_t entry_bytes_max; /* of all entries so far */
	struct watch_term *terms; /* by term */
	struct watch_reply *replies;
	struct watch_lock locks[SIM_KEYS];
	/* index of the last log entry whose effect on the locks is included in `locks` */
	raft_index locks_upto;
};

struct sim_watch *watch_new(void);
void watch_free(struct sim_watch *w);

/* ---- called by the nodes ---- */

/* Check the data that a node has recovered at its start. Call this before the node does anything
 * else. */
void watch_started(struct sim_node *v);
/* The node has gone back in time, and its `seen` is from another simulation. `now` is the replaced one. */
void watch_restored(struct sim_node *v, const struct sim_seen *now);
/* A takeover or recovery has rewritten the data of the stopped node. */
void watch_recovered(struct sim_node *v, struct store *store, struct wal *wal);
/* Names the side of the node: an index at the start of its epoch, or 0 for the first one. */
raft_index watch_epoch_of(const struct sim_node *v);
void watch_append(struct sim_node *v, const struct raft_entry *e);
/* Add an entry that was written before the run (old_state.h). The entry `before` must be known. */
struct watch_entry *watch_add_old_entry(struct sim *s, const struct raft_entry *e, struct raft_pos before, bool is_committed);
/* Remember that the node's disk has written the log up to `pos`. */
void watch_written(struct sim_node *v, struct raft_pos pos);
void watch_step(struct sim_node *v, const struct raft_status *st);
void watch_message(struct sim_node *v, const struct raft_msg *m);
void watch_installed(struct sim_node *v); /* a snapshot */
void watch_applied(struct sim_node *v);
void watch_command(struct sim *s, raft_index index, const struct store_cmd *cmd,
                   const struct fs_result *r);
void watch_end(struct sim *s);
void watch_verify_store(const struct sim_node *v);

/* ---- between them ---- */

/* The entry at `index` of a node's log. `index` can also be that of the entry just before the
 * log. */
struct watch_entry *watch_entry_at(const struct sim_node *v, raft_index index);
struct watch_entry *watch_find_committed(const struct sim_watch *w, struct raft_pos pos); /* or NULL */
/* The entry that a message of `v` names. */
struct watch_entry *watch_entry_of(const struct sim_node *v, struct raft_pos pos);
/* Whether a log contains the entry `e`. `end` is the last entry of the log. */
bool watch_contains(const struct watch_entry *end, const struct watch_entry *e);
/* Returns the new value of seen->lost when the node loses its disk. An earlier loss may have taken more entries. */
const struct watch_entry *watch_find_lost(const struct sim_seen *seen);
bool watch_is_durable(const struct sim_node *v, const struct watch_entry *e);
/* Whether has() is true for a quorum: a majority of the voters, and in a joint configuration also a
 * majority of the old voters. */
bool watch_quorum(const struct raft_conf *c, bool (*has)(const void *ctx, raft_id id),
                  const void *ctx);
void watch_log_started(struct sim_node *v, const struct raft_status *st);
void watch_log_step(struct sim_node *v, const struct raft_status *st);
void watch_lead_started(struct sim_node *v, const struct raft_status *st);
void watch_lead_restored(struct sim_node *v);
void watch_locks(struct sim *s, raft_index index, const struct store_cmd *cmd,
                 const struct fs_result *r);

#endif
