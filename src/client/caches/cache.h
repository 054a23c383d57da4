/* A mount's cache of read results, with one entry per object (model/object.h). When the cache is
 * full, it evicts the least recently used object.
 *
 * The cache does not know whether its contents are still valid. lease.h decides that. */
#ifndef RFS_CLIENT_CACHE_H
#define RFS_CLIENT_CACHE_H

#include "../../model/object.h"
#include "contents.h"

/* The result of such a large read displaces other parts of its file, if the file has filled its share of the cache. */
#define CACHE_LARGE_READ_BYTES (256u << 10)

struct cache;

struct cache *cache_new(uint64_t bytes_max);
void cache_free(struct cache *c);

void cache_add_inode(struct cache *c, const struct object_inode *n);
/* Remember the result of a read, of a change of names, or of an UNLOCK whose lock stays with the
 * mount. For reads other than LOOKUP, cache_add_inode() must come first. */
void cache_add_result(struct cache *c, const struct fs_op *op, const struct fs_result *res);
void cache_add_entry(struct cache *c, const struct object_entry *e);
/* `listings`: see object_listing_put(). cache_add_inode() must come first. */
void cache_add_listings(struct cache *c, struct reader listings);
/* `xattrs`: a list of struct object_xattrs. cache_add_inode() must come first. */
void cache_add_xattrs(struct cache *c, struct reader xattrs);
/* Forget an object, or OBJECT_ALL. */
void cache_drop(struct cache *c, uint64_t object);

/* Contents that answer no read, until cache_add_inode() adds their file with this version (own_changes.h). They count
 * as a part of the cache, so they can be evicted, and OBJECT_ALL drops them. */
struct aside {
	uint64_t version;
	struct contents contents;
};

/* Set the contents of `ino` aside, if it is a cached regular file. */
void cache_set_aside(struct cache *c, uint64_t ino);
/* Remove what is set aside for `ino`, and give it to the caller. Returns false if there is nothing. */
bool cache_take_aside(struct cache *c, uint64_t ino, struct aside *out);
/* Takes `aside`. Nothing else may be set aside for `ino`. */
void cache_put_aside(struct cache *c, uint64_t ino, struct aside aside);

/* Answer a read. res->data is borrowed until the next READ or change of the cache. Returns false for
 * a miss. */
bool cache_answer(struct cache *c, const struct fs_op *op, struct fs_result *res);
/* NULL: the inode is not cached. The result is borrowed until the cache changes. */
const struct object_inode *cache_find_inode(struct cache *c, uint64_t ino);
bool cache_has_all_names(struct cache *c, uint64_t dir); /* each with the number of its inode */
bool cache_has_listing(struct cache *c, uint64_t dir);
/* client_room_to_read_ahead() */
uint64_t cache_room_to_read_ahead(struct cache *c, const struct fs_op *read);
/* The inode that has this name; 0: the name is absent or not cached. */
uint64_t cache_find_name(struct cache *c, uint64_t dir, struct fs_str name);
/* client_find_name() */
bool cache_find_entry(struct cache *c, uint64_t object, struct fs_attr *attr);
/* If the mount has `right`, the object of a lock, returns the log index of the UNLOCK that has brought it.
 * Otherwise returns 0. */
uint64_t cache_find_right(struct cache *c, uint64_t right);

uint64_t cache_objects(const struct cache *c);
uint64_t cache_bytes(const struct cache *c);

#endif
