/* How a request waits: in a queue of the mount or of its inode, and with regular checks (checks.h). These functions
 * neither send nor end requests. */
#ifndef RFS_FUSE_WAITING_H
#define RFS_FUSE_WAITING_H

#include "../state/mount_state.h"

static inline bool waiting_is_for_lock(const struct request *r)
{
	return r->args.op.kind == FS_OP_LOCK && (r->args.op.flags & FS_F_LOCK_WAIT) != 0;
}

bool waiting_has_no_deadline(const struct request *r);
/* Whether the kernel reports no signals to the caller of this request, so that raftfs must read them in /proc. */
bool waiting_has_no_signals(const struct request *r);

/* `op` borrows from the kernel's message, so sending it later needs a copy. The first copy stays, in r->waiting_op. */
void waiting_keep_op(struct request *r, const struct fs_op *op);
/* Let `r`, which is not sent, wait in `queue`. This keeps a copy of `op`. */
void waiting_enter_queue(struct request *r, const struct fs_op *op, struct request **queue);
void waiting_leave_queue(struct request *r);

/* Let MOUNT_TIMER_REQUESTS expire soon. */
void waiting_start_timer(struct mount *m);
/* Check `r` for signals and timeouts in `ms`, and regularly from then on. */
void waiting_schedule_check(struct request *r, uint64_t ms);
/* Call this for each new request. It arranges for a check when the caller gets a signal. */
void waiting_watch_signals(struct request *r);

#endif
