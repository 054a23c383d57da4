/* A non-blocking socket with a queue of bytes to send. Unlike a stream of libuv, it only reports
 * that it is ready, so its owner decides when to spend time on it. */
#ifndef RFS_API_CHANNEL_H
#define RFS_API_CHANNEL_H

#include <uv.h>
#include "../../base/buf.h"

struct channel;

/* Takes the socket. `on_ready` is called in each turn of the loop while the channel can receive,
 * or can send queued bytes. */
struct channel *channel_open(uv_loop_t *loop, int fd, void (*on_ready)(void *ctx), void *ctx);
void channel_close(struct channel *ch); /* `ch` may be NULL */
/* Say whether the owner wants to receive. Call this again after the queue has changed. */
void channel_poll(struct channel *ch, bool receives);

/* Append the bytes that have arrived, at most 64 KiB, to `in`. false: the input has ended. */
bool channel_receive(struct channel *ch, struct buf *in);

/* Move the contents of `bytes` to the queue, and free `bytes`. */
void channel_queue(struct channel *ch, struct buf *bytes);
/* Send `n` bytes after the queued ones, and queue what the socket does not accept. Returns the same
 * as channel_flush(). */
ssize_t channel_send(struct channel *ch, const void *p, size_t n);
void channel_drop_queue(struct channel *ch);
/* The memory that the queue uses; 0 if everything was sent. */
size_t channel_queued(const struct channel *ch);
/* Send queued bytes. Returns their number, or -errno; an error empties the queue. */
ssize_t channel_flush(struct channel *ch);
/* Shut down sending, so that the peer reads end-of-file. The send queue must be empty. */
void channel_shut_down(struct channel *ch);

#endif
