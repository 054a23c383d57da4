/* The leader's rules for the rights to grant fcntl(2) locks (docs/internals/leases.md, "Kept byte-range locks"). The rights
 * are objects, so gate.h revokes them before a conflicting lock request. */
#ifndef RFS_REPLICA_RANGE_RIGHTS_H
#define RFS_REPLICA_RANGE_RIGHTS_H

#include "gate.h"

/* Whether the lease `l` may get the right that the UNLOCK `op` asks for. `res` is the result of `op`. */
bool range_rights_may_grant(struct core *core, const struct leases *ls, const struct gate *g,
                            const struct lease *l, const struct fs_op *op,
                            const struct fs_result *res);

/* Whether the state machine shows the locks that the read `op` asks about. If not, this function revokes the rights under
 * which mounts have granted them. */
bool range_rights_allow_read(struct core *core, struct leases *ls, struct gate *g,
                             const struct fs_op *op);

#endif
