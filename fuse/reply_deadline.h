/* Keeps the kernel from caching a reply that is written too late, when the cache lease may have ended.
 *
 * A process can be stopped between reading its clock and write(2), and the kernel counts a timeout
 * only from the write. But Linux delivers a pending signal before it lets a thread continue. So a timer
 * sends a signal at the deadline, and its handler sets the timeouts of the unwritten reply to 0.
 *
 * The state is global, because a signal handler gets no context pointer. Call these functions only in the event loop's
 * thread. */
#ifndef RFS_FUSE_REPLY_DEADLINE_H
#define RFS_FUSE_REPLY_DEADLINE_H

#include <stdint.h>
#include <sys/uio.h>

/* Set a deadline for the next reply, on the clock of clock_mono_ms(). If the reply is written later, it lets the kernel
 * cache nothing. Returns false if the timer cannot be set. */
bool reply_deadline_set(uint64_t deadline_ms);

/* Call these two before and after writing each reply. `body` is the part of the reply after the header. The first
 * function returns whether the reply has a deadline. If so, write it directly from `body`, because the signal handler
 * cannot change a copy. */
bool reply_deadline_begin(const struct iovec *body);
void reply_deadline_end(void);

#endif
