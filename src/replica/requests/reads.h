/* Linearizable reads (Raft thesis, 6.4). All reads of a turn share one read round (raft/read.c).
 * They are answered when the round is confirmed and the state machine has applied the read index.
 *
 * A client may also ask for a local read, which is answered at once from this node's own state.
 * That state may be old, but it must have been current at some time. A node that has never caught
 * up with the cluster therefore rejects local reads: it is new, is being added, or has lost its
 * data. To remember this over a restart without a quorum, the log stores the commit index. */
#ifndef RFS_REPLICA_READS_H
#define RFS_REPLICA_READS_H

#include "../leases/grants.h"
#include "long_reads.h"
#include "sessions.h"

struct reads;

struct reads_moment {
	uint64_t mono_ns, date_ns;
};

/* raft_opts.seed must differ at each start. */
struct reads *reads_new(struct core *core, struct grants *grants, struct sessions *sessions,
                        struct long_reads *long_reads, struct tentative *tentative);
void reads_free(struct reads *rd); /* after reads_fail_all() */

/* Answer a linearizable read after the next read round, or a local read at once. The caller must
 * have called client_begin_request(). */
void reads_add(struct reads *rd, struct replica_client *c, const struct wire_request *r);
void reads_answer_local(struct reads *rd, struct replica_client *c, const struct wire_request *r);

/* Start a read round for this turn's reads: the leader asks a quorum whether it still leads.
 * Renewals of valid cache leases wait a moment for others, at most until reads_wake_ms(). */
void reads_start_round(struct reads *rd);
uint64_t reads_wake_ms(const struct reads *rd);
/* Start a read round in this turn even without reads, and return its number. Numbers grow. */
uint64_t reads_request_round(struct reads *rd);
/* The latest round that is confirmed, and whose read index is applied; 0: none. */
uint64_t reads_passed_round(const struct reads *rd);
/* The latest round in which a quorum has confirmed that this node leads, even before its first commit; 0: none. */
uint64_t reads_confirmed_round(const struct reads *rd);
/* When the round of reads_passed_round() began. This node has all changes on its disk that were acknowledged before. Zeros: no round. */
struct reads_moment reads_last_current(const struct reads *rd);
/* A read round has ended: reject its reads if it has failed, or let reads_answer_ready() answer. */
void reads_on_ready(struct reads *rd, const struct raft_read_ready *ready);
/* Answer the reads whose round is confirmed and whose read index has been applied. */
void reads_answer_ready(struct reads *rd);
/* Whether the request only renews a cache lease or a lease of etcd's API, or asks how long a session has
 * left. Such a read needs no record. */
bool reads_is_renewal(const struct wire_request *r);
/* While entries cannot be applied at once: answer the renewals whose round is confirmed. Before the leader's first
 * commit, answer only those with FS_F_HELD. */
void reads_answer_renewals(struct reads *rd);

/* At the start: allow local reads once the entry `commit`, which reads_save_commit() stored before
 * the restart, is applied. 0: none was stored. */
void reads_set_saved_commit(struct reads *rd, raft_index commit);
/* Store the index of the last applied entry in the log, so that local reads work after a restart.
 * Without `now`, wait until the log is idle, for at most a second. Call this in every turn. Returns
 * the latest time for the next call. */
uint64_t reads_save_commit(struct reads *rd, bool now);
bool reads_was_current(const struct reads *rd); /* whether local reads are allowed */
/* If local reads are not allowed yet, check with a read round whether this node has caught up. A standby
 * always does that, to know how far it is behind. */
void reads_probe(struct reads *rd);
/* The state machine will be replaced: refuse local reads until the new one has caught up. */
void reads_catch_up_again(struct reads *rd);

void reads_fail_all(struct reads *rd, int code);

#endif
