/* Visits the files of a directory tree, depth first. It does not recurse and does not look files up by path, because a
 * tree can be too deep for the stack, and its paths too long. */
#ifndef RFS_CLUSTER_TREE_WALK_H
#define RFS_CLUSTER_TREE_WALK_H

#include "cluster.h"
#include "dirs.h"

/* A directory whose files are being visited. */
struct tree_level {
	uint64_t ino;
	void *data; /* for the caller's own use */
	struct dir_list dir;
	size_t next, path_len;
};

/* The state of a walk through a directory tree. Set `path`, and leave the rest zero. The walk has ended when `depth` is
 * 0 again. */
struct tree_walk {
	struct buf *path; /* the path of the current file, ended by a NUL */
	struct tree_level *levels;
	size_t depth, cap;
};

/* Descend into the current file, which must be a directory. The caller fills the `dir` of the returned level with the
 * directory's files. */
struct tree_level *tree_walk_enter(struct tree_walk *w, uint64_t ino, void *data);
/* Like tree_walk_enter(), but also lists the directory's files from the cluster. A directory that was removed meanwhile
 * is treated as empty. Errors: those of cluster_wait(). */
[[nodiscard]] int tree_walk_list(struct tree_walk *w, struct cluster *c, uint64_t ino, void *data);
/* Go to the next file of the directory that was entered last. The result is valid until that directory is left. Returns
 * NULL at its end: w->path then names the directory again, and the caller must call tree_walk_leave(). */
const struct dir_entry *tree_walk_next(struct tree_walk *w);
/* Returns the inode of the directory that was entered last. */
uint64_t tree_walk_parent(const struct tree_walk *w);
/* Leave the directory that was entered last, and return its `data`. Leaving the top directory frees all memory of the
 * walk. */
void *tree_walk_leave(struct tree_walk *w);

/* Add all files below the directory with inode `top` and path `key` to `all`, each directory before its files. Each
 * entry is named by its full path. Errors: those of cluster_wait(). */
[[nodiscard]] int tree_walk_collect(struct cluster *c, const char *key, uint64_t top,
                                    struct dir_list *all);

#endif
