/* Uploads data that is too large for one operation. The data goes in pieces into an unnamed file, a *staged* file. A
 * later operation then refers to that file. */
#ifndef RFS_CLUSTER_STAGING_H
#define RFS_CLUSTER_STAGING_H

#include "../model/file_step.h"
#include "cluster.h"

/* The size of each piece in which cluster_stage() uploads a file. The store keeps files in chunks of 16 KiB. This size is a
 * multiple of 16 KiB, so that no chunk is written twice. */
#define STAGING_PIECE_BYTES (FS_WRITE_BYTES_MAX - (16u << 10))
#define STAGING_NAME_BYTES  32u /* enough for a temporary name */

/* Upload put.data, which may have any length, into a new unnamed file. The caller needs write access to the path that
 * `put` names. *ino receives the new file's inode number as soon as the file exists, even if a later part of the upload
 * fails. Errors: those of cluster_wait(). */
[[nodiscard]] int cluster_stage(struct cluster *c, struct file_step put, uint64_t *ino);
/* Free the unnamed file `ino` that cluster_stage() created, unless `ino` is 0. The nodes free such a file anyway when
 * raftctl's session ends. So this function only acts with cluster.keeps_session. */
void cluster_unstage(struct cluster *c, uint64_t ino);

/* Create a file or hard link under a temporary name, and rename it into place. `create` is a MKNOD or LINK operation.
 * In `rename`, the caller sets only the flags, the version, and the new directory and name. `result` receives the
 * result of the rename. Errors: those of cluster_wait().
 *
 * An unlink of the temporary name is sent together with `create` and `rename`. So the temporary name is not left
 * behind, even if raftctl is killed. */
[[nodiscard]] int cluster_create_and_rename(struct cluster *c, struct fs_op create,
                                            struct fs_op rename, struct fs_result *result);
/* `op` is a MKNOD or LINK operation. Returns a copy of `op`, changed so that it creates `name` in the directory
 * `dir`. */
struct fs_op staging_with_name(struct fs_op op, uint64_t dir, struct fs_str name);

#endif
