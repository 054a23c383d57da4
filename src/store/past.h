/* What a node must know about the past (model/past.h) to report it, and to choose the points to drop.
 * Thread: the store's owner. */
#ifndef RFS_STORE_PAST_H
#define RFS_STORE_PAST_H

#include "../model/past.h"
#include "store.h"

struct past_status store_past_status(const struct store *s);
/* Whether there has been no FS_OP_PAST_SET, no file or directory but the root, and no restore. */
bool store_is_unused(const struct store *s);

/* Whether the leader must give no more points, because dropping them has fallen behind. */
bool store_has_too_many_points(const struct store *s);

#define STORE_POINT_BYTES                                                                          \
	64u /* what a point counts in the size of the history, without its images */

struct store_point {
	uint64_t index;
	enum past_point_kind kind;
	uint64_t steady_ns;       /* of its last change: see store_steady_ns() */
	uint64_t until_steady_ns; /* of the first later change; 0: none */
	uint64_t bytes;
	bool has_name, is_dropped;
};
/* Get point number `i`, from the oldest on. Returns false if there are fewer. */
bool store_get_point(const struct store *s, size_t i, struct store_point *p);
/* The same for the first point after the log entry `index`. */
bool store_get_point_after(const struct store *s, uint64_t index, struct store_point *p);

/* An image, as its point lists it. */
struct store_listed {
	struct past_cursor at;
	uint64_t owner, bytes;
	uint64_t date_ns;  /* of the first change after its point */
	bool has_contents; /* a PAST_DROP may be able to remove them */
	bool is_chunk; /* those of a removed file may be listed under a later point than its name */
};
typedef bool store_listed_fn(void *ctx, const struct store_listed *image); /* false: stop */
/* Call `each` for the images of the point next->point from *next on, and move *next behind them. Returns
 * true at the end of the list, or if there is no such point. */
bool store_list_point(struct store *s, struct past_cursor *next, store_listed_fn *each, void *ctx);

#endif
