/* What a node must know about the past (model/past.h) to report it, and to choose the points to drop.
 * Thread: the store's owner. */
#ifndef RFS_STORE_PAST_H
#define RFS_STORE_PAST_H

#include "../model/past.h"
#include "store.h"

struct past_status store_past_status(const struct store *s);
/* Whether there has been no FS_OP_PAST_SET, no file or directory but the root, and no restore. */
bool store_is_unused(const struct store *s);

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

#endif
