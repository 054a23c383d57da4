/* Decides when the mount shares the processor of a program (shared_cpu.h).
 *
 * That pays only during a streak: one thread sends many requests in quick succession, the mount answers
 * each at once, and no other thread sends any. Moving costs time, and on a busy processor it delays
 * requests. So after each attempt the mount pauses, and each short attempt doubles the pause. */
#ifndef RFS_FUSE_STREAK_H
#define RFS_FUSE_STREAK_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define STREAK_REQUESTS_MIN 16u     /* before an attempt */
#define STREAK_GAP_NS       300000u /* a longer time between two requests ends a streak */
#define STREAK_SHORT        128u    /* an attempt with fewer requests is short */
#define STREAK_PAUSE_MIN_NS 500000u
#define STREAK_PAUSE_MAX_NS 128000000u

/* Begins as all zeros. */
struct streak {
	pid_t tid;
	uint64_t requests;
	uint64_t last_ns;   /* the time of the latest request */
	uint64_t shared_at; /* the value of `requests` when the attempt began; 0: no attempt */
	uint64_t pause_ns, pause_end_ns;
};

/* Count a request of thread `tid`. 0 stands for the kernel itself, and for threads that the mount
 * cannot see. */
void streak_note_request(struct streak *s, pid_t tid, uint64_t now_ns);

/* Begin an attempt to share the processor. False: not now. */
bool streak_begin_sharing(struct streak *s);

static inline bool streak_is_sharing(const struct streak *s)
{
	return s->shared_at != 0;
}

/* End the streak and its attempt, if there is one. */
void streak_end(struct streak *s);

#endif
