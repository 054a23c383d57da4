/* Reads one version of a directory from the cluster. A version excludes the temporary files of editors, .git
 * directories, devices, fifos and sockets. */
#ifndef RFS_SYNC_TREE_H
#define RFS_SYNC_TREE_H

#include "../cluster/cluster.h"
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
	struct sync_order order; /* set only by sync_tree_scan() and sync_tree_scan_roughly() */
	int64_t changed_ns;      /* the timestamp of the last change */
	/* The earlier state in the cluster's history from which to read the files (fs_op.at); 0: the current state. */
	uint64_t at;
	struct sync_file *files; /* each directory comes before its files */
	size_t n, cap;
	bool has_git; /* a .git directory was omitted */
};

/* Whether the error `code` only means that the cluster was unavailable. */
bool sync_is_outage(int code);

/* List the current version of the directory `key` into `t`. `key` has no slash at either end. `t` must be zeroed or
 * hold an earlier result, and is zeroed after an error.
 * Errors: -EAGAIN: the directory keeps changing; -EACCES: the directory or any part of it is unreadable; -E2BIG: it is
 * too large or too deep; -ENOENT; -ENOTDIR; errors from the cluster. */
[[nodiscard]] int sync_tree_scan(struct cluster *c, const char *key, struct sync_tree *t,
                                 struct rfs_err *err);
/* Like sync_tree_scan(), but if the directory keeps changing, accept a listing that may mix several states. That is
 * good enough to show a rollout's status, or for `rollout retry` and `rollout urgent`. Never load the files of such a
 * listing. */
[[nodiscard]] int sync_tree_scan_roughly(struct cluster *c, const char *key, struct sync_tree *t,
                                         struct rfs_err *err);
/* List the earlier version `v` from the history. Returns RFS_ENOTKEPT if the cluster no longer has it. */
[[nodiscard]] int sync_tree_find(struct cluster *c, const char *key, const struct sync_version *v,
                                 struct sync_tree *t, struct rfs_err *err);
void sync_tree_free(struct sync_tree *t);
bool sync_ignores_name(struct fs_str name);

/* A callback that receives a piece of a file's contents, the target of a symbolic link, or empty data for a directory.
 * Returns 0, or sets `err`. */
typedef int sync_piece_fn(void *ctx, const struct sync_file *f, uint64_t offset, struct fs_str data,
                          struct rfs_err *err);
/* Read all files of `t` in order, and call `take` at least once for each.
 * Errors: -EAGAIN: a file changed after sync_tree_scan(); RFS_ENOTKEPT: the cluster's history no longer has this
 * version; errors from `take` and from the cluster. */
[[nodiscard]] int sync_tree_read(struct cluster *c, const struct sync_tree *t, sync_piece_fn *take,
                                 void *ctx, struct rfs_err *err);

/* `path` is the path of a file in version `v`, relative to the synced directory `key`. Returns 1 if `raftctl destroy`
 * has removed that file, and otherwise 0. If the cluster is unavailable, returns an error for which sync_is_outage() is
 * true. */
[[nodiscard]] int sync_tree_is_destroyed(struct cluster *c, const char *key,
                                         const struct sync_version *v, const char *path);

/* Read the last request of `raftctl rollout retry` or `urgent`, which is stored in an extended attribute of the
 * directory `ino`. *order is zeroed if there is none. Errors: those from the cluster. */
[[nodiscard]] int sync_tree_get_order(struct cluster *c, uint64_t ino, struct sync_order *order);
/* Store a request of `raftctl rollout retry` or `urgent` in an extended attribute of the synced directory. The request
 * applies to the version in `t`, which sync_tree_scan() has just listed. Errors: those from the cluster. */
[[nodiscard]] int sync_tree_give_order(struct cluster *c, const struct sync_tree *t,
                                       enum sync_order_kind kind);

#endif
