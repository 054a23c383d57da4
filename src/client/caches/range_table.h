/* The fcntl(2) locks that a mount has granted on one file, with the rules of Linux. kept_ranges.h decides when the mount
 * may grant them. All operations are LOCK, UNLOCK or LOCK_TEST of bytes. A zeroed table is empty. */
#ifndef RFS_CLIENT_RANGE_TABLE_H
#define RFS_CLIENT_RANGE_TABLE_H

#include "../../model/command.h"

/* The locks of one lock owner. It has at least one. */
struct range_owner {
	uint64_t id;
	uint32_t pid;
	struct store_origin origin;
	uint64_t since_ms;            /* when it got its first lock */
	struct buf shared, exclusive; /* see lock_ranges.h */
	struct range_owner *prev, *next;
};

struct range_table {
	struct range_owner *owners; /* the oldest first */
};

void range_table_clear(struct range_table *t);
struct range_owner *range_table_find(const struct range_table *t, uint64_t owner); /* or NULL */
size_t range_table_count(const struct range_table *t);                             /* of ranges */

bool range_table_has_exclusive(const struct range_table *t);
/* Find a lock of another owner that conflicts with `op`. Sets only the owner, pid, range and flags of *found. */
bool range_table_find_conflict(const struct range_table *t, const struct fs_op *op,
                               struct fs_lock *found);
/* Grant `op`, which must have no conflict. */
struct range_owner *range_table_lock(struct range_table *t, const struct fs_op *op,
                                     uint64_t now_ms);
/* Returns how many ranges the owner still has. */
size_t range_table_unlock(struct range_table *t, const struct fs_op *op);

/* Call `each` with a LOCK for each range. It is a copy of `like` with the range, its mode and its owner. */
typedef void (*range_table_fn)(void *ctx, const struct fs_op *lock,
                               const struct store_origin *origin);
void range_table_each(const struct range_table *t, const struct fs_op *like, range_table_fn each,
                      void *ctx);

#endif
