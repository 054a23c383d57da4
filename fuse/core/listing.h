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
	uint64_t past_base; /* see past_inodes.h */
};

/* Add those of "." and ".." that come after `offset`, or one entry. False: there is no room. */
bool listing_add_dots(struct listing *l, uint64_t ino, uint64_t offset);
bool listing_add_dirent(struct listing *l, const struct fs_dirent *d);

/* Reply with the entries of directory `ino` after `offset`. `entries` is a list of struct fs_dirent. */
void listing_reply(fuse_req_t req, uint64_t ino, const struct buf *entries, size_t size,
                   uint64_t offset);

#endif
