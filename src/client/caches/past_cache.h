/* A mount's cache of the history. The points that programs have used last each have an ordinary cache, and prefetch as
 * usual. All of it belongs to object_of_past(). Like cache.h, it does not know whether it is still valid. */
#ifndef RFS_CLIENT_PAST_CACHE_H
#define RFS_CLIENT_PAST_CACHE_H

#include "cache.h"
#include "prefetch.h"

#define PAST_CACHE_POINTS 2u /* enough to compare two of them */

/* The newest is first in both arrays. A zeroed struct with `bytes_max` is empty. */
struct past_cache {
	uint64_t bytes_max;
	struct cached_point {
		uint64_t at; /* fs_op.at; 0: the slot is free */
		struct cache *cache;
		struct prefetch *prefetch;
	} points[PAST_CACHE_POINTS];
	struct found_point {
		struct fs_op *find; /* NULL: the slot is free */
		struct buf result;
	} found[PAST_CACHE_POINTS];
};

/* Returns the cache of a point. A new one replaces the least recently used. */
const struct cached_point *past_cache_use(struct past_cache *p, uint64_t at);

/* Remember and return the result of a PAST_FIND. res->data is borrowed until the cache changes. */
void past_cache_add_found(struct past_cache *p, const struct fs_op *find,
                          const struct fs_result *res);
bool past_cache_find(const struct past_cache *p, const struct fs_op *find, struct fs_result *res);

void past_cache_clear(struct past_cache *p);

#endif
