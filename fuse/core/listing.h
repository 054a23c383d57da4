/* Builds the reply to a READDIR request, in the kernel's format. */
#ifndef RFS_FUSE_LISTING_H
#define RFS_FUSE_LISTING_H

#include "fuse_api.h"
#include "../../src/model/op.h"

/* The offsets after "." and "..". */
#define COOKIE_DOT    1
#define COOKIE_DOTDOT 2

struct listing {
	fuse_req_t req;
	char *out;
	size_t size, used;
	uint64_t past_base;  /* see past_inodes.h */
	struct buf *cookies; /* see listing_cookie(); NULL: the offsets are the cookies */
};

/* Add those of "." and ".." that come after `offset`, or one entry. False: there is no room. */
bool listing_add_dots(struct listing *l, uint64_t ino, uint64_t offset);
bool listing_add_dirent(struct listing *l, const struct fs_dirent *d);

/* With -o compat32, an open directory keeps the cookies of its listing, and the kernel gets their
 * positions as offsets. Replace *offset by its cookie. False: the listing had no such offset. */
bool listing_cookie(struct buf *cookies, uint64_t *offset);

/* Reply with the entries of directory `ino` after `offset`. `entries` is a list of struct fs_dirent. */
void listing_reply(fuse_req_t req, uint64_t ino, const struct buf *entries, size_t size,
                   uint64_t offset);

#endif
