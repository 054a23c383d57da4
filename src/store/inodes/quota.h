/* Quotas: limits for the whole cluster (number 0) and for directory trees. `id` is the number of a
 * quota. */
#ifndef RFS_STORE_INODES_QUOTA_H
#define RFS_STORE_INODES_QUOTA_H

#include "../records/state.h"

/* An in-memory copy of all quotas (the Q records). Call store_quota_save() after changing one. */
struct store_quotas {
	struct record_quota at[STORE_QUOTAS_MAX + 1];
	/* The highest quota number that has been in use. The rest of `at` is unused. */
	uint32_t id_max;
};

/* Add to the numbers of inodes and bytes in use, in the whole cluster and in quota `id`. */
void store_quota_count(struct store *s, uint32_t id, int64_t inodes, int64_t bytes);
/* Check whether the quotas allow this many more inodes and bytes. Returns -ENOSPC if they exceed the quota of the
 * cluster, and -EDQUOT if they exceed quota `id`. A change that adds nothing is always allowed. */
[[nodiscard]] int store_quota_check(const struct store *s, uint32_t id, uint64_t inodes,
                                    uint64_t bytes);
/* Like store_quota_check(), but ignore the quota of the whole cluster. */
[[nodiscard]] int store_quota_check_tree(const struct store *s, uint32_t id, uint64_t inodes,
                                         uint64_t bytes);
/* Check whether the inode `n` may be linked or renamed into the directory `to`. Returns -EXDEV if `to` has a different
 * quota, otherwise 0. As an exception, the top directory of a quota may move into a directory without a quota. */
[[nodiscard]] int store_quota_check_move(const struct store *s, const struct store_inode *n,
                                         const struct store_inode *to);
/* If the removed inode `n` is the top directory of a quota, remove the limits of the quota. */
void store_quota_root_gone(struct store *s, const struct store_inode *n);
bool store_quota_exists(const struct store *s, uint32_t id);

void store_quota_save(struct store *s, uint32_t id);
store_record_fn store_quota_load;

#endif
