/* Write many files with one operation. */
#ifndef RFS_STORE_OPS_OP_FILES_H
#define RFS_STORE_OPS_OP_FILES_H

#include "../../../model/file_step.h"
#include "../common/op_fn.h"

store_op_fn store_op_import, store_op_stage;

/* Initialize `n` as a new inode for the directory `dir`, with the contents, mode and owner of the PUT step `t`.
 * With `inherits`, `n` gets the default access control list of `dir`. The caller saves `n`. */
void store_step_init_inode(struct store *s, const struct file_step *t,
                           const struct store_inode *dir, bool inherits, struct store_inode *n);
void store_step_set_rights(struct store *s, const struct file_step *t, struct store_inode *n);
/* Read the inode of a staged file: a file without a name that the command's session uploaded with STAGE. Returns
 * RFS_EPRECONDITION if `ino` is not such a file. */
[[nodiscard]] int store_load_staged(struct store *s, uint64_t ino, struct store_inode *n);
/* Append the contents of the uploaded (staged) file `ino` to `plan`. Returns -E2BIG if it has more than
 * DEPLOY_PLAN_BYTES_MAX bytes. */
[[nodiscard]] int store_read_staged_plan(struct store *s, uint64_t ino, struct buf *plan);

#endif
