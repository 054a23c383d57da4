/* Reads one version of a directory from the cluster. The temporary files of editors are no part of a version, and
 * neither are git's directories, devices, fifos and sockets. */
#ifndef RFS_SYNC_TREE_H
#define RFS_SYNC_TREE_H

#include "calls.h"
#include "version.h"

#define SYNC_GIT            ".git"
#define SYNC_TREE_BYTES_MAX (1ull << 30)
#define SYNC_PIECE_BYTES    (128u << 10)

struct sync_file {
	char *path; /* relative to the directory; "" for the directory itself */
	struct fs_attr attr;
};

struct sync_tree {
	struct sync_version version;
	struct sync_order order; /* only after sync_tree_scan() */
	int64_t changed_ns;      /* the date of the last change */
	uint64_t at;             /* fs_op.at for reading the files */
	struct sync_file *files; /* each directory comes before its files */
	size_t n, cap;
	bool has_git; /* a directory SYNC_GIT was omitted */
};

/* List the present version of the directory `key`, which has no slash at either end. `t` is zero or an earlier result,
 * and is zero after an error. Errors: -EAGAIN: the directory keeps changing; -ENOENT; -ENOTDIR; -EACCES, also if only a
 * part is closed; -E2BIG; and those of the cluster. */
int sync_tree_scan(const struct sync_cluster *c, const char *key, struct sync_tree *t,
                   struct rfs_err *err);
/* The same, but for a directory that keeps changing, accept a listing that may mix several states. That is enough to show
 * a rollout or to give an order. Never load its files. */
int sync_tree_scan_roughly(const struct sync_cluster *c, const char *key, struct sync_tree *t,
                           struct rfs_err *err);
/* List an earlier version from the history. RFS_ENOTKEPT: the cluster no longer has it. */
int sync_tree_find(const struct sync_cluster *c, const char *key, const struct sync_version *v,
                   struct sync_tree *t, struct rfs_err *err);
void sync_tree_free(struct sync_tree *t);
bool sync_ignores_name(struct fs_str name);

/* Gets a part of a file, the target of a link, or no data for a directory. Returns 0, or sets `err`. */
typedef int sync_piece_fn(void *ctx, const struct sync_file *f, uint64_t offset, struct fs_str data,
                          struct rfs_err *err);
/* Pass all files to `take` in order, each in at least one piece. Errors: -EAGAIN: a file has changed since
 * sync_tree_scan(); RFS_ENOTKEPT; and those of `take` and of the cluster. */
int sync_tree_read(const struct sync_cluster *c, const struct sync_tree *t, sync_piece_fn *take,
                   void *ctx, struct rfs_err *err);

/* Returns 1 if `raftctl destroy` has removed the file that had the relative `path` in the version `v`, otherwise 0 or
 * an error for which sync_is_outage() is true. */
int sync_tree_is_destroyed(const struct sync_cluster *c, const char *key,
                           const struct sync_version *v, const char *path);

/* Read the order of the directory with the inode `ino`. It is zero if there is none. Errors: those of the cluster. */
int sync_tree_get_order(const struct sync_cluster *c, uint64_t ino, struct sync_order *order);
/* Give an order for the version that sync_tree_scan() has just listed. Errors: those of the cluster. */
int sync_tree_give_order(const struct sync_cluster *c, const struct sync_tree *t,
                         enum sync_order_kind kind);

#endif
