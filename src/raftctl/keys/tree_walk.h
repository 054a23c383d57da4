/* Visits the files of a directory tree, depth first. It uses neither recursion nor paths, because
 * a tree can be deeper than a stack and than the longest path allow. */
#ifndef RFS_RAFTCTL_KEYS_TREE_WALK_H
#define RFS_RAFTCTL_KEYS_TREE_WALK_H

#include "../core/ctl.h"
#include "list_dir.h"

/* A directory whose files are being visited. */
struct tree_level {
	uint64_t ino;
	void *data; /* belongs to the caller */
	struct ctl_dir dir;
	size_t next, path_len;
};

/* Initialize `path`, and the rest with zeros. The walk has ended when `depth` is 0 again. */
struct tree_walk {
	struct buf *path; /* of the current file; a NUL follows it */
	struct tree_level *levels;
	size_t depth, cap;
};

/* Make the current file, a directory, the next level. The caller fills in the result's `dir`. */
struct tree_level *tree_walk_enter(struct tree_walk *w, uint64_t ino, void *data);
/* tree_walk_enter() for a directory of the cluster, whose files this function lists. A directory
 * that was removed meanwhile is empty. Errors: as ctl_wait(). */
int tree_walk_list(struct tree_walk *w, struct ctl *ctl, uint64_t ino, void *data);
/* Go to the next file of the deepest level; it is valid until that level is left. NULL: there is
 * none, and the directory is the current file again; then call tree_walk_leave(). */
const struct ctl_entry *tree_walk_next(struct tree_walk *w);
uint64_t tree_walk_parent(const struct tree_walk *w); /* the inode of the deepest level */
/* Leave the deepest level, and return its `data`. Leaving the last level frees all memory. */
void *tree_walk_leave(struct tree_walk *w);

#endif
