/* Reads the files of a backup without a cluster, from a temporary store (scratch.h). */
#ifndef RFS_DATADIR_BACKUP_VIEW_H
#define RFS_DATADIR_BACKUP_VIEW_H

#include "../model/op.h"
#include "backup_file.h"

struct backup_view;
struct store;

/* Read the whole backup `f`, and check that its files form a tree with valid names. `path` names the backup in error
 * messages. With `is_secret`, the temporary store is kept in memory, unless $TMPDIR is set. Errors: those of
 * backup_import(). */
[[nodiscard]] int backup_view_open(struct backup_view **out, FILE *f, const char *path,
                                   bool is_secret, struct rfs_err *err);
/* Execute a read operation on the backup, without checking access rules. res->data is valid until the next call.
 * Returns 0, or an error of the temporary store. */
[[nodiscard]] int backup_view_read(struct backup_view *v, const struct fs_op *op,
                                   struct fs_result *res, struct rfs_err *err);
struct store *backup_view_store(const struct backup_view *v);
void backup_view_close(struct backup_view *v); /* `v` may be NULL */

#endif
