/* An answer. It consists of text, and of lists of keys that are inserted into this text only while
 * the answer is sent. So a large result is never in memory a second time, and its conversion does
 * not block the loop. Initialize text.format, and the rest with zeros. */
#ifndef RFS_API_ANSWER_H
#define RFS_API_ANSWER_H

#include "emit.h"

#define ANSWER_UNKNOWN_BYTES UINT64_MAX

/* Where the deferred values of a result (struct etcd_key) come from. */
struct answer_values {
	/* Append `len` bytes of a value to `out`. false: the value is no longer available. */
	bool (*get)(void *ctx, uint64_t ino, uint64_t offset, uint64_t len, struct buf *out);
	void *ctx;
};

struct answer {
	struct emitter text;
	struct answer_values values; /* only for a result that has deferred values */
	bool is_broken;              /* answer_read() has ended early, because a value is missing */

	/* private */
	struct key_list *lists; /* lists of keys that are not fully converted yet */
	uint64_t lists_bytes;   /* the size of all lists in protobuf */
	size_t text_done;       /* bytes of `text` that are already copied to `piece` */
	struct emitter piece;   /* bytes that wait for answer_read() */
	struct buf fetched;     /* the current part of a deferred value */
};

/* Append the fields that describe the `result` of the request `steps`, without the header. Borrows
 * both until answer_free(). Returns false if the result is incomplete. */
bool answer_add_result(struct answer *a, struct reader steps, struct reader result,
                       uint64_t revision);

/* Whether `text` is the whole answer. */
bool answer_is_whole(const struct answer *a);
/* The size of the answer, before the first answer_read(). For a long answer in JSON, it is
 * ANSWER_UNKNOWN_BYTES. */
uint64_t answer_size(struct answer *a);
/* Copy the next bytes of the answer to `out`, and return their number; 0 at the end. */
size_t answer_read(struct answer *a, char *out, size_t bytes_max);
/* Free the memory. The answer is then empty, and keeps its format. */
void answer_free(struct answer *a);

#endif
