/* Simulates a Raft cluster in one process, to test src/raft/. The test controls everything: each
 * message stays in the network until the test delivers or drops it, and time passes only when the
 * test moves the clock. Without `auto_persist`, each write stays pending until the test completes
 * it. So the same calls always give the same result.
 *
 * After every step, cores_check.c checks Raft's safety properties. `failure` describes the first
 * violation. */
#ifndef RFS_TESTS_CORES_H
#define RFS_TESTS_CORES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include "../../src/raft/raft.h"

#define CORES_MAX       9
#define CORES_READS_MAX 256
#define CORES_SNAPSHOT  31u /* m.kind of a cores_msg that is a snapshot */

struct core_log {
	struct raft_pos base;
	/* the log entries after position `base`; this struct does not own their data */
	struct raft_entry *e;
	size_t n, cap;
};

/* A write that is not on disk yet: the hard state (term and vote), or log entries. */
struct core_write {
	bool state; /* hard state */
	uint64_t epoch;
	raft_term term;
	raft_id vote;
	struct raft_entry *e; /* replaces the log from e[0] on */
	size_t n;
};

struct core_read {
	uint64_t ctx;
	/* the highest index that any node had committed when the read was requested */
	raft_index min;
};

struct core {
	raft_id id;
	struct raft_opts opts;
	struct raft *r; /* NULL: down */
	struct raft_out out;
	uint64_t deadline_ms;
	bool want_flush;
	bool joining; /* boots with an empty configuration */
	/* the node's writes stay pending until the test completes them, even with `auto_persist` */
	bool slow;

	struct core_log log, disk;
	raft_term disk_term;
	raft_id disk_vote;
	raft_index commit; /* may be applied up to here */
	/* the node's state machine on disk contains the log entries up to this index */
	raft_index applied;
	/* The last configuration up to the index `applied`. The node stores it with its state
	 * machine. */
	struct raft_conf applied_conf;
	raft_index applied_conf_index;
	bool has_applied_conf;
	/* the log position up to which the state machine on disk is complete, after cores_apply()
	 * or a snapshot */
	struct raft_pos installed;
	struct raft_conf conf_before; /* the node's configuration before the current step */
	/* the committed entries up to this index were compared with those of other nodes */
	raft_index checked;
	struct core_write *writes;
	size_t n_writes, cap_writes;
	struct core_read reads[CORES_READS_MAX];
	size_t n_reads;
};

struct cores_msg {
	struct raft_msg m; /* m.entries is a copy, or NULL */
	/* this is a snapshot of the state after log position m.pos, not a Raft message */
	bool snapshot;
	struct raft_conf conf;
	raft_index conf_index;
};

struct cores_ballot {
	raft_term term;
	raft_id voter, candidate;
};

struct cores {
	struct core node[CORES_MAX]; /* node[id - 1] */
	unsigned n;
	/* the configuration with which each node starts, except those that join later; by default
	 * all nodes are voters */
	struct raft_conf conf;
	uint64_t now_ms;
	/* after each step of a node, complete all its writes to disk (auto_persist), and send all
	 * messages that it has collected (auto_flush) */
	bool auto_persist, auto_flush;
	/* cut[a - 1][b - 1]: new messages from node a to node b are lost */
	bool cut[CORES_MAX][CORES_MAX];

	struct cores_msg *net; /* oldest first */
	size_t n_net, cap_net;

	void (*trace)(void *ctx, const char *line);
	void *trace_ctx;
	uint32_t hidden; /* messages of a kind are not traced if the bit 1 << kind is set */

	void **texts; /* memory for the configurations in log entries; freed with the cluster */
	size_t n_texts, cap_texts;

	/* Used by the checks. */
	/* The committed entries, beginning with index 1. Term 0: the entry is unknown, because it
	 * was not in the log of the first node that reported it as committed. */
	struct raft_entry *committed;
	size_t n_committed, cap_committed;
	struct cores_ballot *leaders; /* `candidate` is the leader of `term` */
	size_t n_leaders, cap_leaders;
	struct cores_ballot *ballots;
	size_t n_ballots, cap_ballots;
	/* how often a node has received a message that violates the protocol */
	uint64_t n_protocol;
	uint64_t n_reads_done, n_reads_failed;
	char failure[256];
};

/* Create a cluster of `n` nodes, which are all down at first. All use the options `opts`, but each
 * has its own id and its own random seed. */
void cores_init(struct cores *c, unsigned n, const struct raft_opts *opts);
void cores_free(struct cores *c);
struct core *cores_node(struct cores *c, raft_id id); /* NULL: no such node */

/* Set the contents of a node's disk. The node must be down. */
void cores_set_disk(struct cores *c, raft_id id, raft_term term, raft_id vote, struct raft_pos base,
                    const raft_term *terms, size_t n, raft_index applied);
void cores_boot(struct cores *c, raft_id id);
/* crash a node; it loses all writes that are not on disk */
void cores_crash(struct cores *c, raft_id id);

void cores_step(struct cores *c, raft_id id, struct raft_event ev); /* no effect if it is down */
/* Pass an event to a node, and end the node's turn. Returns 0, or the error with which the node has
 * refused the event, or -ENOTCONN if it is down. */
int cores_command(struct cores *c, raft_id id, struct raft_event ev);
/* Let a node apply all committed entries, and write its state machine to disk. */
void cores_apply(struct cores *c, raft_id id);
/* Delete the entries of a node's log up to `index`, but only those that are committed and on its
 * disk. Its state machine then contains them. */
void cores_cut(struct cores *c, raft_id id, raft_index index);
void cores_tick(struct cores *c, raft_id id);
int cores_propose(struct cores *c, raft_id id, const char *const *texts, size_t n);
void cores_read(struct cores *c, raft_id id, uint64_t ctx);
/* Complete the oldest pending writes to a node's disk: with `state` up to `n` of the hard state,
 * and with `log` up to `n` of the log. */
void cores_persist(struct cores *c, raft_id id, bool state, bool log, size_t n);

void cores_deliver(struct cores *c, size_t i); /* the message net[i] */
void cores_drop(struct cores *c, size_t i);
void cores_duplicate(struct cores *c, size_t i);           /* the copy becomes the newest message */
void cores_put(struct cores *c, const struct raft_msg *m); /* entries are copied */
void cores_stabilize(struct cores *c);                     /* deliver until the network is empty */

void cores_tracef(struct cores *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void cores_fail(struct cores *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* cores_trace.c */
const char *raft_msg_name(enum raft_msg_kind kind);
void cores_msg_text(const struct raft_msg *m, char *text, size_t size);
void cores_trace_notice(struct cores *c, const struct core *k, const struct raft_notice *n);
void cores_trace_log(struct cores *c, const struct core *k);
void cores_trace_conf(struct cores *c, const struct core *k);
void cores_trace_status(struct cores *c, const struct core *k);

/* cores_check.c */
const struct raft_entry *core_log_at(const struct core_log *log,
                                     raft_index index); /* NULL: outside */
raft_term core_log_term(const struct core_log *log, raft_index index);
raft_index core_log_last(const struct core_log *log);
void cores_check_msg(struct cores *c, const struct core *from, const struct raft_msg *m);
void cores_check_step(struct cores *c, struct core *k);
void cores_check_boot(struct cores *c, const struct core *k);
void cores_check_logs(struct cores *c); /* all pairs */

#endif
