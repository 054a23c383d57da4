/* The threads that have got ESTALE lately. The kernel then repeats the system call, but only once, so such a thread must
 * not get that error again just to wait elsewhere (requests/outage.h). The mount cannot tell when the call has ended. An
 * entry that stays too long only lets the thread wait where it is. */
#ifndef RFS_FUSE_REPEATED_CALLS_H
#define RFS_FUSE_REPEATED_CALLS_H

#include <sys/types.h>
#include "../../../src/base/buf.h"
#include "../../../src/base/hash.h"

/* An entry is dropped when for this long its thread has got no ESTALE, and no call has waited. The thread may be queued
 * in the kernel behind any waiting call. */
#define REPEATED_CALLS_KEPT_MS 5000u

struct repeated_call {
	pid_t tid;
	uint64_t began_ms;
	bool awaits_step; /* the thread's next request is the first step of its path, and must wait there */
	UT_hash_handle hh;
};

/* All zeros is an empty table. */
struct repeated_calls {
	struct repeated_call *by_tid; /* the oldest first */
	uint64_t last_wait_ms;        /* when a call was last seen to wait for a quorum; 0: never */
};

/* Returns the thread's entry, which begins now. */
struct repeated_call *repeated_calls_add(struct repeated_calls *t, pid_t tid, uint64_t now_ms);
struct repeated_call *repeated_calls_find(const struct repeated_calls *t,
                                          pid_t tid); /* NULL: none */
void repeated_calls_remove(struct repeated_calls *t, pid_t tid);
/* Call this regularly for each request that waits for a quorum. The time since it began does not age any entry, even if
 * the host was suspended meanwhile. */
void repeated_calls_note_wait(struct repeated_calls *t, uint64_t began_ms, uint64_t now_ms);

/* For a handover. `awaits_step` travels with the thread's request. */
void repeated_calls_save(const struct repeated_calls *t, struct buf *out);
void repeated_calls_load(struct repeated_calls *t, struct reader *in, uint64_t now_ms);
void repeated_calls_clear(struct repeated_calls *t);

#endif
