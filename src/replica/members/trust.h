/* What every node does in a cluster that manages its own certificates: it uses the newest roster
 * (src/roster/roster.h), passes it on, keeps the authority's key, and renews certificates.
 *
 * A node learns a new roster from its state machine, or directly from another node. The second way
 * is needed because a node that was down may not know the leader's key yet. It then rejects the
 * leader, and cannot receive the log. A voter can send it even to a node that does not know the voter
 * (src/tls/voter_proof.h, src/roster/introductions.h). */
#ifndef RFS_REPLICA_TRUST_H
#define RFS_REPLICA_TRUST_H

#include "../clients/client.h"

struct trust;

/* The shell of `core` must have a keyring. */
struct trust *trust_new(struct core *core);
void trust_free(struct trust *t); /* `t` may be NULL */

/* At the end of each turn: use a newly applied roster, and renew this node's certificate. */
void trust_work(struct trust *t);
/* Call this for each applied command. After a new roster, the node signs nothing until trust_follow_store(). */
void trust_note_applied(struct trust *t, const struct fs_op *op);
bool trust_is_behind_store(const struct trust *t); /* `t` may be NULL */
/* Use the roster in the state machine. Do not call this in the middle of an entry. */
void trust_follow_store(struct trust *t);

/* The date for certificates, tokens and deadlines (src/roster/known_date.h). */
int64_t trust_date_s(struct trust *t);

/* ---- rosters; each is borrowed until the next event ---- */

/* The roster in the state machine at the last trust_follow_store(), and its hash. */
const struct roster *trust_applied(const struct trust *t);
uint64_t trust_applied_hash(const struct trust *t);
/* The roster by which this node accepts connections. It may be newer than the applied one. */
const struct roster *trust_in_use(const struct trust *t);
/* Whether that roster still has a voter that is no member any more. `t` may be NULL. */
bool trust_lists_former_voter(const struct trust *t);
bool trust_is_applied_old(const struct trust *t);

/* ---- the authority ---- */

bool trust_can_sign(const struct trust *t); /* whether this node has the authority's key */
/* Create an authority for a roster that this node will propose, and return its certificate. This
 * node uses the key if that roster is applied next. Errors: those of create_authority(). */
[[nodiscard]] int trust_prepare_authority(struct trust *t, char cert[ROSTER_PEM_BYTES],
                                          struct rfs_err *err);
/* Let the previous authority sign the new one in `next`, if this node has its key. */
void trust_extend_chain(const struct trust *t, struct roster *next);
/* Record in `next` which certificates the services have reported since the last call. */
void trust_note_service_certs(struct trust *t, struct roster *next);

/* ---- ephemeral hosts ---- */

/* Remove the hosts from `next` that this leader has missed for too long (src/roster/absences.h). */
void trust_remove_absent_hosts(const struct trust *t, struct roster *next);

/* ---- messages ---- */

/* Send the roster to node `id`, to which this node has just connected. */
void trust_greet_node(struct trust *t, raft_id id);
/* Handle the roster that node `from` has sent. `from` is 0 for a report about a split. Error: RFS_ECORRUPT. */
[[nodiscard]] int trust_receive_roster(struct trust *t, raft_id from, const struct wire_roster *m,
                                       struct rfs_err *err);
/* Answer a client that asks for a newer roster or a new certificate. */
void trust_answer_renewal(struct trust *t, struct replica_client *c, const struct wire_renewal *m);
/* Append a FRAME_ROSTER with a new certificate for the host `h` to `out`. `from`: the host's address. */
void trust_put_welcome(struct trust *t, const struct roster_host *h, const char *from,
                       struct buf *out);

#endif
