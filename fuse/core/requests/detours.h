/* Decides what happens to a request that cannot go to the cluster now (docs/internals/mount-design.md). Without a quorum, a
 * read goes to this host's own data, a patient request waits (outage.h), and any other request fails. These functions
 * only decide. request.c sends and ends the requests. */
#ifndef RFS_FUSE_DETOURS_H
#define RFS_FUSE_DETOURS_H

#include "../state/mount_state.h"

enum detour {
	DETOUR_NONE,   /* send the request to the cluster, or end it with the result that it has */
	DETOUR_SOURCE, /* answer the read from this host's own data */
	DETOUR_AWAIT_ROOT,   /* wait until the inode of subdir= is known */
	DETOUR_AWAIT_QUORUM, /* wait in mount.outage_waiters */
	DETOUR_CHECK_BASE, /* the same, and ask for the version of detours_find_target() (stale_bases.h) */
	DETOUR_SEND_AGAIN,    /* the request has had no effect */
	DETOUR_NO_QUORUM,     /* fail with RFS_ENOQUORUM */
	DETOUR_FILE_IS_STALE, /* fail with ESTALE; the reason has been reported */
	DETOUR_WALK_AGAIN,    /* let the kernel repeat the system call; see stale_paths.h */
};

/* Call this before `op` of `r` is sent. A barrier has no `op` to send, but can still have to wait. */
enum detour detours_choose(struct request *r, const struct fs_op *op);
/* Call this with the result of the operation `sent`. For DETOUR_SEND_AGAIN, r->waiting_op is ready. */
enum detour detours_judge_result(struct request *r, const struct fs_op *sent,
                                 const struct fs_result *res);

/* How long the stale read `r` may wait for its source. r->waiting_op must be ready. */
uint64_t detours_source_timeout_ms(const struct request *r);

/* Where `r` belongs now. AVAILABLE_REFUSE does not apply to a patient request that has time left. */
enum available_route detours_route(const struct request *r);
/* Whether `r` fails at once, because the mount has no quorum. */
bool detours_refuse(struct request *r);
/* Whether the mount has no quorum, or does not know yet which locks have survived its session. */
bool detours_is_outage(const struct mount *m);

/* Add the flags that a change needs in case it has to wait on its way to the nodes. */
void detours_add_flags(const struct request *r, struct fs_op *op);
/* Returns the kernel's number of the file that the change `r` would alter or replace; 0: none. */
uint64_t detours_find_target(const struct request *r, const struct fs_op *op);
/* Whether open(2) with O_TRUNC must fail, because the file has changed since a stale read. `r` has read `attr`. */
bool detours_refuse_truncation(const struct request *r, const struct fs_attr *attr);
/* `res` has the current attributes of the file `ino`, for which DETOUR_CHECK_BASE has asked. */
void detours_note_base(struct mount *m, uint64_t ino, const struct fs_result *res);

#endif
