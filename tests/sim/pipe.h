/* A simulated TCP connection between two lines, with the real pacer at each end. It does what the kernel and src/net/
 * do for real programs. End 0 has dialled. */
#ifndef RFS_SIM_PIPE_H
#define RFS_SIM_PIPE_H

#include "../../src/wire/link/pacer.h"
#include "lines.h"

struct pipe;

/* No function of this header calls these directly. */
struct pipe_handler {
	/* What the machines do with a packet now. 0: it arrives. -ETIMEDOUT: it is lost. Another error ends the pipe. */
	int (*check)(void *ctx);
	void (*on_ready)(void *ctx);
	void (*on_frame)(void *ctx, unsigned from_end, const struct frame *f);
	void (*on_end)(void *ctx, int code);
};

/* The pipe's memory lasts until the end of the run. */
struct pipe *pipe_dial(struct sim *s, unsigned from_line, unsigned to_line,
                       const struct pipe_handler *handler, void *ctx);
/* End the pipe, unless it has ended. on_end follows. */
void pipe_end(struct pipe *p, int code);
void pipes_free(struct pipe *first);

bool pipe_is_ready(const struct pipe *p);
void pipe_send(struct pipe *p, unsigned from_end, enum frame_type type, const void *message);
void pipe_probe(struct pipe *p, enum link_probe kind); /* from end 0 */
void pipe_report_progress(struct pipe *p);             /* from end 1 */
uint64_t pipe_moved_bytes(const struct pipe *p);       /* at end 1 */
size_t pipe_incomplete_bytes(const struct pipe *p);    /* at end 1 */
struct backlog *pipe_backlog(struct pipe *p, unsigned end);
struct link_facts pipe_facts(const struct pipe *p); /* at end 0 */

#endif
