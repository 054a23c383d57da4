/* The threads whose system call the kernel is repeating, because the mount has answered ESTALE during an outage
 * (requests/stale_paths.h). The kernel does that only once, so the mount must recognize the repetition. */
#ifndef RFS_FUSE_REPEATED_CALLS_H
#define RFS_FUSE_REPEATED_CALLS_H

#include <sys/types.h>
#include "../../../src/base/buf.h"
#include "../../../src/base/hash.h"

/* A repetition can end without a change, and then leaves its entry behind. Beyond this number, the oldest one goes. */
#define REPEATED_CALLS_MAX 65536u

struct repeated_call {
	pid_t tid;
	uint64_t began_ms;
	uint64_t timed_out_ms; /* when it stopped waiting at a step of its path; 0: it has not */
	UT_hash_handle hh;
};

/* All zeros is an empty table. */
struct repeated_calls {
	struct repeated_call *by_tid;
};

void repeated_calls_add(struct repeated_calls *t, pid_t tid, uint64_t now_ms);
const struct repeated_call *repeated_calls_find(const struct repeated_calls *t,
                                                pid_t tid); /* NULL: none */
void repeated_calls_note_timeout(struct repeated_calls *t, pid_t tid, uint64_t now_ms);
/* Remove the thread's entry. Returns false if it had none. */
bool repeated_calls_take(struct repeated_calls *t, pid_t tid);

/* For a handover. A repetition that has already begun is not in the table; its request has `is_repetition`. */
void repeated_calls_save(const struct repeated_calls *t, struct buf *out);
void repeated_calls_load(struct repeated_calls *t, struct reader *in, uint64_t now_ms);
void repeated_calls_clear(struct repeated_calls *t);

#endif
