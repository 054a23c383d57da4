/* Builds the reply to a READDIR or READDIRPLUS request, in the kernel's format. */
#ifndef RFS_FUSE_LISTING_H
#define RFS_FUSE_LISTING_H

#include "../state/fuse_api.h"
#include "../../../src/base/buf.h"
#include "../../../src/model/op.h"

/* The directory offsets at which a listing continues after "." and after "..". */
#define COOKIE_DOT    1
#define COOKIE_DOTDOT 2

struct listing {
	fuse_req_t req;
	char *out;
	size_t size, used;
	bool is_plus; /* the request is a READDIRPLUS */
	/* The request, if its entries may have attributes and timeouts (kernel_cache.h); otherwise NULL. */
	const struct request *timed;
	struct buf timed_entries; /* these entries: a list of struct fs_dirent */
	/* The value that is added to the inode numbers in a directory below .raft/history (past_inodes.h). It is 0 for
	 * a directory outside the history. */
	uint64_t past_base;
	/* With -o compat32, collects the cluster's 64-bit offsets (cookies), and the kernel gets indexes into this
	 * array. If it is NULL, the kernel gets the cookies themselves. */
	struct buf *cookies;
};

/* Begin a reply of at most `size` bytes. */
struct listing listing_begin(fuse_req_t req, bool is_plus, size_t size);
/* Send it as the reply for the directory `ino`. */
void listing_send(struct listing *l, uint64_t ino);
void listing_free(struct listing *l);

/* The first function adds "." and "..", unless `offset` is past them. The second adds the entry `d`.
 * Both return false if the reply is full. */
bool listing_add_dots(struct listing *l, uint64_t ino, uint64_t offset);
bool listing_add_dirent(struct listing *l, const struct fs_dirent *d);

/* With -o compat32, the kernel gets small numbers as directory offsets. They are indexes into the array `cookies`,
 * which has the cluster's 64-bit offsets. Replace such an index in *offset by the cluster's offset. Returns false if
 * the array has no such index. */
bool listing_cookie(struct buf *cookies, uint64_t *offset);

/* Reply with the entries of directory `ino` after `offset`. `entries` is a list of struct fs_dirent. */
void listing_reply(fuse_req_t req, bool is_plus, uint64_t ino, const struct buf *entries,
                   size_t size, uint64_t offset);

#endif
