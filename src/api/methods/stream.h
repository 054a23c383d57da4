/* The requests, watches and messages of one stream (streams.h).
 *
 * With gRPC, the client sends requests at any time, and each watch ends alone. With JSON, all
 * requests are in the body, and the answer ends when a watch is compacted. */
#ifndef RFS_API_STREAM_H
#define RFS_API_STREAM_H

#include "barrier.h"
#include "../exchange/exchange.h"
#include "watch.h"

/* What all streams of a node share. */
struct stream_context {
	struct api *api;
	struct barrier barrier;
	size_t watches_bytes; /* with the requests that wait */
	raft_index applied;   /* at the last streams_work() */
	bool is_cut_off;      /* the node has known no leader for some seconds */
	uint64_t now_ms;      /* at the beginning of this streams_work() */
	uint64_t end_ns;      /* its time limit */
};

struct stream;

struct stream *stream_new(struct stream_context *ctx, struct exchange *x);
void stream_free(struct stream *s); /* does not use the exchange */
/* Take all requests of a JSON body. An error in the body ends the stream. */
void stream_add_body(struct stream *s, struct body *b);

/* Call this after the store has applied entries. Returns whether the stream has work now. */
bool stream_examine(struct stream *s, const struct watch_changes *changes);
/* Whether the stream has work because time has passed, or because the barrier has advanced. */
bool stream_is_due(const struct stream *s);

enum stream_state {
	STREAM_IDLE, /* until one of the two functions above, or the exchange, reports work */
	STREAM_OUT_OF_TIME,  /* serve it again in the next turn */
	STREAM_OUT_OF_MEMORY /* its next message is large, and must wait for others to be sent */
};
enum stream_state stream_serve(struct stream *s);

#endif
