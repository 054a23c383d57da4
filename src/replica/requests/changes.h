/* The changes that a leader proposes. It proposes all changes of a turn together, and answers each
 * client when the entry with its change has been applied. A change may first have to wait until
 * mounts have dropped their cached copies (gate.h); it can be replicated meanwhile (tentative.h). */
#ifndef RFS_REPLICA_CHANGES_H
#define RFS_REPLICA_CHANGES_H

#include "../leases/grants.h"
#include "../leases/tentative.h"

struct changes;

struct changes *changes_new(struct core *core, struct gate *gate, struct grants *grants,
                            struct tentative *tentative);
void changes_free(struct changes *ch); /* after changes_fail_all() */

/* Add a client's change to the next proposal. The caller must have called client_begin_request().
 * Errors: -EFBIG: the change does not fit into an entry; RFS_EBUSYLIMIT: too many wait. */
[[nodiscard]] int changes_add(struct changes *ch, struct replica_client *c,
                              const struct wire_request *r);
/* Add a change that no client has requested, but the leader itself makes, to the next proposal. */
void changes_add_own(struct changes *ch, const struct fs_op *op);
/* Whether such a change has a new roster, and is neither applied nor given up yet. */
bool changes_have_roster(const struct changes *ch);
/* Whether the leader's own FS_OP_SESSION_EXPIRE was refused since the last call, for example because the log had too much
 * uncommitted data. */
bool changes_take_refused_session_end(struct changes *ch);
/* Give a session that has no owner to the certificate that uses it. */
void changes_add_session_owner(struct changes *ch, uint64_t session, struct fs_caller owner);
void changes_add_version(struct changes *ch, uint32_t version);
/* Set store_origin.lacks_room for the next commands. */
void changes_set_lacks_room(struct changes *ch, bool lacks_room);

/* Propose all added changes that need not wait. If that fails, reject the requests of the
 * clients. */
void changes_propose(struct changes *ch);
/* When to call changes_propose() again, because it has waited for more changes (batching.h), or because
 * a tentative entry becomes void. */
uint64_t changes_wake_ms(const struct changes *ch);

/* Call this when entry `pos` with the operation `op` has been applied, and its result is in
 * `reply`. If a client waits for that, completes `reply`, and returns true and the client to send
 * it to. */
bool changes_take_request(struct changes *ch, struct raft_pos pos, const struct fs_op *op,
                          struct replica_client **c, struct wire_reply *reply);
/* Send the error `code` to all clients whose proposed changes are not applied yet, and
 * RFS_ENOTLEADER to those whose changes were never proposed. */
void changes_fail_all(struct changes *ch, int code);

/* The time in milliseconds when a client last sent a change; 0: never. */
uint64_t changes_last_ms(const struct changes *ch);
uint64_t changes_proposed(const struct changes *ch); /* how many are not applied yet */

#endif
