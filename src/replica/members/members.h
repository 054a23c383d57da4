/* Membership changes. The leader carries out the requests of `raftctl member` and `raftctl
 * transfer`. It also makes a learner a voter when it has caught up, unless it is to remain a
 * learner. Each node also detects its own removal.
 *
 * Each request names the desired result, so a client that got no answer can safely repeat it. It
 * then succeeds, but the removal of a node that is no member any more fails with ENOENT. Exception:
 * a repeated `raftctl transfer` without ID may transfer the leadership once more. */
#ifndef RFS_REPLICA_MEMBERS_H
#define RFS_REPLICA_MEMBERS_H

#include "../clients/client.h"
#include "incarnations.h"

struct members;

struct members *members_new(struct core *core, struct incarnations *incarnations);
void members_free(struct members *ms); /* after members_fail_all() with RFS_ESHUTDOWN */

/* A copy of an administrative request can arrive long after the client has got its answer on another connection. So the
 * leader executes a request only if it carries the current *nonce*, which changes with the term and whenever a request
 * takes effect or gets its final answer. Only a client that is still waiting fetches the new one.
 *
 * Returns whether to handle `ask`. Otherwise the client has been sent the nonce. */
bool members_check_nonce(struct members *ms, struct replica_client *c, const struct wire_admin *ask);
void members_renew_nonce(struct members *ms); /* not needed after members_reply(), or a change of the members */

/* Change the configuration to `conf`. Errors: those of RAFT_EV_CHANGE. */
[[nodiscard]] int members_change(struct members *ms, const struct raft_conf *conf);
/* In each turn of a leader: make one learner a voter, if it is to become one and has caught up. */
void members_promote(struct members *ms);
/* The leader cannot withdraw a joint configuration, and commits nothing more without a majority of its new voters. So
 * before it removes a voter or promotes a learner, it appends an empty entry, the *probe*, which such a majority must
 * store. Call this in each turn in which the members may change. */
void members_check_probes(struct members *ms);
/* Returns the configuration that the `i`th probe is for, and the probe's index; NULL: there are fewer probes. */
const struct raft_conf *members_get_probe(const struct members *ms, size_t i, raft_index *index);
/* Handle a request of `raftctl member` or `transfer`. Call client_begin_request() before. */
void members_handle(struct members *ms, struct replica_client *c, const struct wire_admin *ask);
/* Let this leader propose the configuration `next`. When that is committed, end the request with the text `fmt`. */
void members_propose(struct members *ms, struct replica_client *c, const struct wire_admin *ask,
                     const struct raft_conf *next, const char *fmt, ...)
        __attribute__((format(printf, 5, 6)));
/* End a request with the answer `code` and a text. */
void members_reply(struct members *ms, struct replica_client *c, uint64_t request, int code,
                   const char *fmt, ...) __attribute__((format(printf, 5, 6)));
/* Answer the clients that wait for a leadership transfer. */
void members_transfer_failed(struct members *ms, const char *why);
void members_leader_elected(struct members *ms, raft_id leader);
/* End all waiting requests. After RFS_ENOTLEADER, a transfer still waits for the election. */
void members_fail_all(struct members *ms, int code);

/* After a change of the members, even before it is committed: connect to the new members. */
void members_conf_changed(struct members *ms);
/* The configuration of log entry `index` is committed: answer the clients that wait for it. Returns
 * false if it is joint, because the membership change is then not complete. */
bool members_conf_committed(struct members *ms, raft_index index);

/* Another node has reported that this node was removed (RAFT_NOTE_REMOVED). */
void members_note_removed(struct members *ms);
void members_set_revoked(struct members *ms, bool revoked); /* see replica_set_revoked() */
void members_set_fenced(struct members *ms, bool fenced);   /* see splits/fencing.h */
bool members_is_revoked(const struct members *ms);
/* Whether this node is no member any more. It then rejects local reads. */
bool members_is_removed(const struct members *ms);

#endif
