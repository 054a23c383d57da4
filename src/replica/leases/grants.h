/* Decides what the leader grants to a mount in the reply to a request: a longer lease, and objects
 * for its cache. Each function fills in `reply->grant`, and the caller must send the reply at once.
 * `report` is the one in the request. */
#ifndef RFS_REPLICA_GRANTS_H
#define RFS_REPLICA_GRANTS_H

#include "gate.h"
#include "readers.h"

struct grants;

struct grants *grants_new(struct core *core, struct leases *leases, struct readers *readers,
                          struct gate *gate);
void grants_free(struct grants *gr);

/* For a read whose result was just taken from the state machine. FS_OP_RENEW must have waited for
 * a read round that began after its arrival. */
void grants_for_read(struct grants *gr, struct replica_client *c, const struct wire_lease *report,
                     const struct fs_op *op, struct wire_reply *reply);
/* For a change that was just applied: grant the new attributes of the inodes in its footprint, or
 * the lock that it has released. */
void grants_for_change(struct grants *gr, struct replica_client *c, const struct wire_lease *report,
                       const struct fs_op *op, const struct footprint *f, struct wire_reply *reply);

/* Whether a read must wait for revocations (range_rights.h). If so, ask again in each turn. */
bool grants_delay_read(struct grants *gr, const struct fs_op *op);

/* Whether a read needs no read round. That is so if the mount had a valid lease when it sent the
 * request, because no other leader could propose a change before then; and if no entry that this
 * leader has yet to apply concerns the result. Ask first with `res` NULL, then with the result. */
bool grants_cover_read(const struct grants *gr, const struct replica_client *c,
                       const struct wire_request *q, const struct fs_result *res);

#endif
