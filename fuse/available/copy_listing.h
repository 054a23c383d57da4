/* The entries of a directory in the local copy of the files, from which a mount answers reads during an outage. They
 * are sorted by their cookies (READDIR offsets), and split into pages, so that changing one name is cheap in a
 * directory of any size.
 *
 * Entries are encoded with fs_dirent_put(). The entries whose names have the same hash, fs_name_cookie(), form a
 * *group*, and that hash is the group's number. Nearly all groups have one entry or none. */
#ifndef RFS_FUSE_AVAILABLE_COPY_LISTING_H
#define RFS_FUSE_AVAILABLE_COPY_LISTING_H

#include "../../src/model/op.h"

/* The entries of one directory. A zeroed struct is an empty listing. */
struct copy_listing {
	uint64_t bytes; /* size of all encoded entries */
	struct copy_listing_page *pages;
	size_t n_pages, cap_pages;
	/* The names in sorted order, or NULL until copy_listing_find() first needs them. */
	struct copy_listing_name *by_name;
	size_t n_names;
};

/* A position in a listing. Valid until the listing changes. */
struct copy_listing_cursor {
	const struct copy_listing *listing;
	size_t next_page;
	/* The unread entries of the current page, which is the one before `next_page`. */
	struct reader rest;
	uint64_t after;
};

static inline uint64_t copy_listing_group_of(uint64_t cookie)
{
	return cookie - cookie % FS_COOKIE_ORDINALS;
}

/* Fill the empty listing `l` with a copy of `entries`, which must be sorted by their cookies (READDIR offsets). */
void copy_listing_fill(struct copy_listing *l, struct reader entries);
/* Replace the entries whose names have the hash `group` by a copy of `entries`, and append the old ones to
 * `removed`. */
void copy_listing_replace(struct copy_listing *l, uint64_t group, struct reader entries,
                          struct buf *removed);
void copy_listing_free(struct copy_listing *l);

/* Iterate over the entries whose cookies (READDIR offsets) are above `after`. copy_listing_next() returns false at the
 * end. */
struct copy_listing_cursor copy_listing_seek(const struct copy_listing *l, uint64_t after);
bool copy_listing_next(struct copy_listing_cursor *at, struct fs_dirent *d);

/* Returns the inode that has this name, or 0. This may build `by_name`, but another thread can safely iterate over the
 * listing meanwhile. */
uint64_t copy_listing_find(struct copy_listing *l, struct fs_str name);

#endif
