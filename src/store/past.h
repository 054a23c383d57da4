/* What a node must know about the history of the files (model/past.h), to report on it and to choose what to discard. A
 * *point* of the history is the state of all files after one log entry. Call these functions on the thread that owns
 * the store. */
#ifndef RFS_STORE_PAST_H
#define RFS_STORE_PAST_H

#include "../model/past.h"
#include "store.h"

struct past_status store_past_status(const struct store *s);
/* Whether the store is still new: the history was never configured (FS_OP_PAST_SET), no file or directory but
 * the root was ever created, and no backup was restored. */
bool store_is_unused(const struct store *s);
/* See FS_CLUSTER_EMPTY. */
uint64_t store_cluster_id(const struct store *s);

/* Whether the leader must stop adding points to the history, because old points are not dropped fast enough. */
bool store_has_too_many_points(const struct store *s);

/* Each history point adds this many bytes to the size of the history, besides the old values that it keeps. */
#define STORE_POINT_BYTES 64u

struct store_point {
	uint64_t index;
	enum past_point_kind kind;
	/* The time of the last change that the history point contains, on the cluster's steady clock. */
	uint64_t steady_ns;
	/* The time of the first change after the history point, on the same clock; 0 if there is none yet. */
	uint64_t until_steady_ns;
	uint64_t bytes;
	bool has_name, is_dropped;
};
/* Get the history point at position `i`, where 0 is the oldest one. Returns false if there are fewer points. */
bool store_get_point(const struct store *s, size_t i, struct store_point *p);
/* Get the first history point after the log entry `index`. Returns false if there is none. */
bool store_get_point_after(const struct store *s, uint64_t index, struct store_point *p);

/* Describes one before-image: the old value of a record, which the history keeps for one of its points. */
struct store_listed {
	struct past_cursor at;
	uint64_t owner, bytes;
	/* The timestamp of the first change after the history point for which this old value is kept. */
	uint64_t date_ns;
	/* The old value may include file contents, which a PAST_DROP entry can discard to free space. */
	bool has_contents;
	/* The old value is a file chunk. The chunks of a removed file are freed late, so they may be listed under a
	 * later history point than the file's name. */
	bool is_chunk;
};
/* The callback of store_list_point(). Returns false to stop the listing. */
typedef bool store_listed_fn(void *ctx, const struct store_listed *image);
/* Call `each` for the before-images (saved old values) of the history point next->point. Begins at the cursor *next,
 * and advances it past each visited image. Returns true at the end of the list, or if there is no such point. */
bool store_list_point(struct store *s, struct past_cursor *next, store_listed_fn *each, void *ctx);

#endif
