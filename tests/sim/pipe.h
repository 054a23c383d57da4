/* A *pipe* is a simulated TCP connection between two lines (lines.h), with the real pacer at each end. It replaces the
 * kernel and src/net/. End 0 is the end that opened the connection, and end 1 accepted it. */
#ifndef RFS_SIM_PIPE_H
#define RFS_SIM_PIPE_H

#include "../../src/wire/link/pacer.h"
#include "lines.h"

struct pipe;

/* These callbacks run in later events, never from within a function of this header. */
struct pipe_handler {
	/* Decides what happens to a packet that reaches its destination now. Returns 0 to deliver the packet,
	 * -ETIMEDOUT to drop it, or another error to close the pipe. */
	int (*check)(void *ctx);
	void (*on_ready)(void *ctx);
	void (*on_frame)(void *ctx, unsigned from_end, const struct frame *f);
	void (*on_end)(void *ctx, int code);
};

/* Open a pipe. The returned pointer stays valid until the end of the run, even after the pipe is closed.
 *
 * The buffers of a pipe have no limit, as behind a proxy. A forwarded connection crosses only the client's line. Pipes
 * do not model TCP's slow start; tests/unit/test_link_window.c does. */
struct pipe *pipe_dial(struct sim *s, unsigned from_line, unsigned to_line,
                       const struct pipe_handler *handler, void *ctx);
/* Close the pipe, unless it is already closed. on_end is called with `code` in a later event. */
void pipe_end(struct pipe *p, int code);
void pipes_free(struct pipe *first);

bool pipe_is_ready(const struct pipe *p);
/* Whether the pipe still waits for a packet that was sent over a poor line. All later packets wait behind it. This can
 * last for seconds after the line is mended, because of the line's queue, or the backoff of the retransmissions. */
bool pipe_is_hindered(const struct pipe *p);
void pipe_send(struct pipe *p, unsigned from_end, enum frame_type type, const void *message);
void pipe_probe(struct pipe *p, enum link_probe kind); /* sends a probe from end 0 */
void pipe_report_progress(struct pipe *p);             /* sends a progress report from end 1 */
uint64_t pipe_moved_bytes(const struct pipe *p);       /* as counted by the pacer of end 1 */
/* How much of an incomplete frame end 1 has received. */
size_t pipe_incomplete_bytes(const struct pipe *p);
struct backlog *pipe_backlog(struct pipe *p, unsigned end);
struct link_facts pipe_facts(const struct pipe *p); /* the link statistics as end 0 sees them */

#endif
