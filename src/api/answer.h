/* The JSON of an answer. It consists of text, and of lists of keys that are inserted into this text
 * only while the answer is sent. So a large result is never in memory as JSON, and its conversion
 * does not block the loop. Initialize the struct with zeros. */
#ifndef RFS_API_ANSWER_H
#define RFS_API_ANSWER_H

#include "../model/etcd.h"

struct answer {
	struct buf text; /* append to it with emit.h */

	/* private */
	struct key_list *lists; /* lists of keys not yet fully converted to JSON */
	size_t text_done;       /* bytes of `text` that are already copied to `piece` */
	struct fs_str value;    /* the part of a key's value that is not converted yet */
	struct buf piece;       /* JSON that waits for answer_read() */
};

/* Append the fields that describe the `result` of the request `steps`, without the header. Borrows
 * `result` until answer_free(). Returns false if the result is incomplete. */
bool answer_add_result(struct answer *a, struct reader steps, struct reader result,
                       uint64_t revision);

/* Get the length of a short answer, before the first answer_read(). false: the answer is long. */
bool answer_get_length(struct answer *a, uint64_t *bytes);
/* Copy the next bytes of the answer to `out`, and return their number; 0 at the end. */
size_t answer_read(struct answer *a, char *out, size_t bytes_max);
/* Free the memory. The answer is then empty. */
void answer_free(struct answer *a);

#endif
