/* How far a request has got. Only the files of this folder include this header.
 *
 *                  ┌──> WAITING ──┐
 *     start ──> READY <───────────┤          any state ──> ENDED
 *                  └──> SENT ─────┘
 *
 * These functions neither send nor end requests. */
#ifndef RFS_FUSE_PROGRESS_H
#define RFS_FUSE_PROGRESS_H

#include "../state/mount_state.h"

#define PROGRESS_MAGIC          0x72657121u
#define PROGRESS_CHECK_EVERY_MS 25u
#define PROGRESS_NO_DEADLINE    UINT64_MAX

enum request_state {
	REQUEST_READY,   /* the mount decides what happens next; this never outlasts an event */
	REQUEST_WAITING, /* request.waits_for says why */
	REQUEST_SENT,    /* request.source has yet to answer */
	REQUEST_ENDED,
};

struct progress {
	struct request request;
	uint32_t magic;
	enum request_state state;
	struct client_req *sent; /* in REQUEST_SENT */
	struct fs_op *op;        /* a copy of the operation, if it may have to be sent later */
	uint64_t deadline_ms;
	uint64_t check_at_ms; /* when checks.c looks at the request next; 0: never */
	bool needs_name;      /* the change has FS_F_NAMED */
	bool has_its_place;   /* outage.c has decided where it waits */
	bool is_second_call;  /* its system call follows a timeout; see timeouts.h */
};

static inline struct progress *progress_of(const struct request *r)
{
	struct progress *p = (struct progress *)r;

	RFS_MAGIC_CHECK(p, PROGRESS_MAGIC);
	return p;
}

static inline bool progress_is_blocking_lock(const struct request *r)
{
	return r->args.op.kind == FS_OP_LOCK && (r->args.op.flags & FS_F_LOCK_WAIT) != 0;
}

static inline bool progress_has_sent_change(const struct request *r)
{
	return r->is_change && progress_of(r)->state == REQUEST_SENT;
}

/* Whether `r` has no deadline even with -o timeout=. */
bool progress_never_times_out(const struct request *r);
/* Whether the kernel reports no signals to the caller of this request, so that raftfs must read them in /proc. */
bool progress_has_no_signals(const struct request *r);

/* `op` borrows from the kernel's message, so sending it later needs a copy. The first copy stays. */
void progress_keep_op(struct request *r, const struct fs_op *op);
/* The inode of subdir= has become known. Put it into the copies that have the placeholder. */
void progress_update_root(struct mount *m);

/* The transitions. progress_wait() keeps a copy of `op`. */
void progress_wait(struct request *r, const struct fs_op *op, enum request_wait reason);
void progress_note_sent(struct request *r, struct client_req *sent);
void progress_note_ready(struct request *r);
void progress_note_end(struct request *r);

/* Let MOUNT_TIMER_REQUESTS expire soon. */
void progress_start_timer(struct mount *m);
/* Call this for each new request. It arranges for a check when the caller gets a signal. */
void progress_watch_signals(struct request *r);

#endif
