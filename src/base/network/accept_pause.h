/* Stops polling a listening socket while accept(2) fails for lack of descriptors or memory. The socket stays readable
 * during that time, so an event loop that kept polling it would spin. New connections wait in the kernel.
 * Thread: the loop's thread. */
#ifndef RFS_BASE_ACCEPT_PAUSE_H
#define RFS_BASE_ACCEPT_PAUSE_H

#include <uv.h>

#define ACCEPT_PAUSE_MS 100

/* Code that closes the handle `poll` must also close `timer`. The timer does not keep the event loop alive. */
struct accept_pause {
	/* Must be the first member, because the timer's callback casts it to this struct. timer.data is left to the
	 * caller. */
	uv_timer_t timer;
	uv_poll_t *poll;
	uv_poll_cb on_readable;
};

/* Whether the error `code` (-errno) of accept(2) means a shortage of descriptors or memory. The connection then stays
 * in the kernel's backlog. */
bool accept_must_pause(int code);

/* Prepare `p` to pause the initialized handle `poll`, which is borrowed until p->timer is closed. */
void accept_pause_init(struct accept_pause *p, uv_poll_t *poll, uv_poll_cb on_readable);
/* Stop polling, and poll again after ACCEPT_PAUSE_MS. */
void accept_pause_start(struct accept_pause *p);

#endif
