/* Gets the file locks of the cluster, and finds the keys of the locked files. */
#ifndef RFS_CLUSTER_LOCK_LIST_H
#define RFS_CLUSTER_LOCK_LIST_H

#include "cluster.h"

/* The locks of the cluster. Initialize `cluster`, and leave the rest zero. */
struct lock_list {
	struct cluster *cluster;
	struct named_lock {
		struct fs_lock lock;
		/* A path of the locked file, or NULL if none was found. */
		char *key;
		/* Who requested the lock, encoded. lock_list_who() decodes it. */
		struct buf who;
	} *at; /* sorted by inode */
	size_t n, cap, nameless;
};

/* Get the locks of `session`, or all locks if it is 0. Errors: those of cluster_wait(). */
[[nodiscard]] int lock_list_get(struct lock_list *all, uint64_t session);
void lock_list_send_ahead(struct cluster *c); /* prefetches the first page for lock_list_get() */
/* Returns one of the locks on the inode `ino`, or NULL if it has none. */
struct named_lock *lock_list_find(const struct lock_list *all, uint64_t ino);
/* Walk the tree at and below `prefix`, and set `key` in the locks of the files there. Errors: those of
 * cluster_wait(). */
[[nodiscard]] int lock_list_find_keys(struct lock_list *all, const char *prefix);
/* Returns who requested the lock. The strings of the result point into `l`. */
struct past_stamp lock_list_who(const struct named_lock *l);
void lock_list_free(struct lock_list *all);

#endif
