/* Reads one inode from the cluster, for the saved copy: its attributes, its extended attributes and
 * its content. A fetch uses only ordinary reads, which every role allows. Without a quorum it
 * waits. */
#ifndef RFS_FUSE_AVAILABLE_FETCH_H
#define RFS_FUSE_AVAILABLE_FETCH_H

#include "copy.h"
#include "../../src/client/client.h"

/* The room in the copy. All fetches of an update share it. */
struct fetch_budget {
	uint64_t bytes, bytes_max; /* `bytes`: size of the copy after the update */
	bool exceeded;             /* an inode or its content did not fit */
};

struct fetch;

/* Called once, later, when the fetch of `f->ino` has ended. The callback takes `n`. If only the
 * content does not fit, `n` has the flag COPY_NO_CONTENT. `n` is NULL if `code` is not 0:
 *   -ENOSPC  the inode does not fit
 *   -ESTALE  the inode does not exist any more
 *   -EACCES  the host may not read the inode any more
 *   -EAGAIN  the inode has changed between two reads
 *   other errors of the reads */
typedef void (*fetch_cb)(struct fetch *f, int code, struct copy_inode *n);

struct fetch {
	/* The caller sets these members, and clears the others: */
	struct client *client;
	struct fetch_budget *budget;
	uint64_t ino;
	uint32_t flags;     /* for the inode: see copy_rights_flags() */
	uint64_t old_bytes; /* size of the version that is in the copy; 0: there is none */
	const struct copy_inode *old; /* that version, or NULL; only the changed pages are fetched */
	bool trusts_version; /* an equal version proves equal content */
	/* Not 0: the copy has a listing of this size, so fetch only a patch with these groups. */
	uint64_t listing_bytes;
	const uint64_t *groups; /* borrowed; the fetch advances these two members */
	size_t n_groups;
	fetch_cb done;
	void *ctx;

	struct client_req *req; /* NULL: the fetch is not running */
	enum fs_op_kind kind;   /* of `req` */
	uint64_t index;         /* log index of the latest answer */
	struct copy_inode *inode;
	uint64_t reserved_bytes;
	struct buf summary;     /* for `req` */
	struct buf xattr_names; /* names of the attributes not read yet; each ends with a NUL */
};

/* Borrows `f` until `done` is called or fetch_cancel() returns. */
void fetch_start(struct fetch *f);
/* End the fetch, if it is running, without calling `done`. */
void fetch_cancel(struct fetch *f);

#endif
