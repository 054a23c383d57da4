/* Decides which requests wait for a pending truncation (truncation.h), and when the mount sends that alone.
 *
 * Reads of the file wait, and so do all changes and unlocks that begin later on this mount. Normally the first write
 * follows in microseconds, and they continue after it. The truncation goes alone in these cases:
 *
 *   at once                a waiting request comes from the program that is to write, or changes the same contents;
 *                          or no descriptor seems to be left
 *   after about 20 ms      a change or an unlock waits, and the opener sleeps or computes
 *   after 0.4 s            always
 *
 * /proc decides only the moment. A wrong guess delays a call, or shows the empty file as a local disk does.
 *
 * These functions only decide. request.c sends the requests. */
#ifndef RFS_FUSE_TRUNCATION_ORDER_H
#define RFS_FUSE_TRUNCATION_ORDER_H

#include "../open_files/handle.h"

#define TRUNCATION_DELAY_MS 400u

/* Set the timer for the pending truncations. Call this when there may be a new one. */
void truncation_order_watch(struct mount *m);

/* Whether `r` must wait in mount.truncations.waiters. Then *send_now is the open file whose truncation has to be sent
 * now, or NULL. */
bool truncation_order_holds_back(const struct request *r, struct file **send_now);
/* Whether the waiting request `r` must fail too if the truncation of `f` fails. */
bool truncation_order_shares_failure(const struct request *r, const struct file *f);

/* Thread `tid` closes a descriptor of `f`. Returns whether the truncation must be sent now. The kernel does not say which
 * close(2) is the last one. If the mount misses that, the truncation follows a moment later. */
bool truncation_order_note_close(const struct mount *m, struct file *f, pid_t tid);

/* Call this when MOUNT_TIMER_TRUNCATIONS expires. Then send the truncation of each file that
 * truncation_order_take_due() returns, until it returns NULL. */
void truncation_order_check(struct mount *m);
struct file *truncation_order_take_due(struct mount *m);

#endif
