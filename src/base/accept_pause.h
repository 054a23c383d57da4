/* Pauses a listening socket while accept(2) lacks descriptors or memory. The socket stays readable
 * during that time, so a loop that went on polling it would spin. New connections wait in the kernel.
 * Thread: the loop's thread. */
#ifndef RFS_BASE_ACCEPT_PAUSE_H
#define RFS_BASE_ACCEPT_PAUSE_H

#include <stdbool.h>
#include <uv.h>

#define ACCEPT_PAUSE_MS 100

/* An owner that closes `poll` must close `timer` too. The timer does not keep the loop alive. */
struct accept_pause {
	uv_timer_t timer; /* must be first; its `data` is free for the owner */
	uv_poll_t *poll;
	uv_poll_cb on_readable;
};

/* Whether accept(2) has failed with -errno `code`, and has left the connection waiting. */
bool accept_must_pause(int code);

/* Borrows: `poll`, which must be initialized, until the timer is closed. */
void accept_pause_init(struct accept_pause *p, uv_poll_t *poll, uv_poll_cb on_readable);
/* Stop polling, and poll again after ACCEPT_PAUSE_MS. */
void accept_pause_start(struct accept_pause *p);

#endif
