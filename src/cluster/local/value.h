/* Reads and stores the value of a key, however large it is. */
#ifndef RFS_CLUSTER_LOCAL_VALUE_H
#define RFS_CLUSTER_LOCAL_VALUE_H

#include <stdio.h>
#include "connection.h"

/* One version of the value of a key. Large values are in a temporary file without a name. */
struct cluster_value {
	struct fs_attr attr;
	struct buf data; /* the whole value, unless `file` is set */
	FILE *file;
};

/* Read the value of a key. Errors: those that a client_cb can get, -EISDIR, and -EAGAIN if the value kept changing
 * during the read. `err` is set only for local errors, such as a full disk. */
[[nodiscard]] int cluster_value_get(struct cluster *c, const char *key, struct cluster_value *v,
                                    struct rfs_err *err);
/* Like cluster_value_get(), for the file `name` in the directory with the inode `dir`. This works even if the whole path
 * would be too long for a key. */
[[nodiscard]] int cluster_value_get_at(struct cluster *c, uint64_t dir, const char *name,
                                       struct cluster_value *v, struct rfs_err *err);
/* Like cluster_value_get(), but continues from the reply to an FS_OP_GET that the caller has sent in `get`. Takes ownership
 * of get->data. */
[[nodiscard]] int cluster_value_finish(struct cluster *c, struct cluster_call *get,
                                       struct cluster_value *v, struct rfs_err *err);
/* Whether the error of a read means that the file or its directory was removed or replaced meanwhile. */
bool cluster_is_gone(const struct cluster *c, int rc);
/* Load the whole value into memory. */
[[nodiscard]] int cluster_value_load(struct cluster_value *v, struct rfs_err *err);
/* Write a value to a file. *write_errno is set if that file has refused it. */
[[nodiscard]] int cluster_value_write(const struct cluster_value *v, FILE *to, int *write_errno,
                                      struct rfs_err *err);
void cluster_value_free(struct cluster_value *v);

/* The permissions and owner that FS_OP_PUT and FS_OP_TXN give to files. If the struct is all zero, the defaults
 * apply. */
struct cluster_modes {
	uint32_t new_file; /* fs_op.put.mode */
	struct fs_modes more;
};

/* Where and how a value is stored. */
struct cluster_put {
	const char *key;
	const struct cluster_condition *only_if; /* NULL: store it unconditionally */
	struct cluster_modes modes;
};

/* Returns the operation that stores `n` bytes under `key`, on behalf of the user who runs raftctl. */
struct fs_op cluster_put_op(const char *key, const struct cluster_modes *modes, const void *p,
                            size_t n);
/* Store everything that can be read from `fd` as the value of a key, atomically. `err` is set only for local errors. */
int cluster_value_store_fd(struct cluster *c, const struct cluster_put *put, int fd,
                           struct fs_result *result, struct rfs_err *err);
/* Append the rest of `fd` to the cluster's file `ino`, whose current size is `at`. This takes several operations, and
 * skips holes. `err` is set only for local errors. */
int cluster_value_write_fd(struct cluster *c, uint64_t ino, uint64_t at, int fd,
                           struct rfs_err *err);

/* Create a file without a name in $TMPDIR or /tmp. On failure, returns NULL and sets errno. */
FILE *value_temporary_file(void);
/* Put `n` bytes into an anonymous in-memory file. Returns a descriptor positioned at offset 0, or -errno. */
[[nodiscard]] int value_memory_file(const void *p, size_t n);

#endif
