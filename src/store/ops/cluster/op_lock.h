/* The operations that acquire, release and inspect locks. */
#ifndef RFS_STORE_OPS_OP_LOCK_H
#define RFS_STORE_OPS_OP_LOCK_H

#include "../common/op_fn.h"

store_op_fn store_op_lock_reserve, store_op_lock, store_op_unlock, store_op_lock_map,
        store_op_lock_cancel, store_op_lock_break, store_op_lock_test, store_op_lock_await,
        store_op_lock_list;

/* Whether a command that depends on a lock (FS_F_FENCED) may still be executed. Its session must still hold the lock
 * whose fencing token the command carries. A command without a token must come from the session op->lock_session. */
bool store_lock_stands(struct store *s, const struct fs_op *op);
/* The same for a READ, which names its session in op->lock_session. The lock of a suspended session counts too, because
 * no other session has got a conflicting lock yet. */
bool store_lock_protects_read(struct store *s, const struct fs_op *op);

/* Append the locks of a session to s->out, as struct fs_lock. */
void store_put_locks_of_session(struct store *s, uint64_t session);

#endif
