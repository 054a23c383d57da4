/* The checks before a deployment (model/deploy.h). */
#ifndef RFS_STORE_OPS_DEPLOY_CHECK_H
#define RFS_STORE_OPS_DEPLOY_CHECK_H

#include "../../../model/deploy.h"
#include "../common/op_fn.h"

/* Read the next step of a deployment's plan, if that step is at this directory depth. Otherwise return false,
 * and leave `plan` unchanged. */
bool store_plan_next(struct reader *plan, uint64_t depth, struct file_step *t);
/* Check a deployment before it changes anything. Returns 0 if the directory of `op` is unchanged since the client read
 * it (it has the expected fingerprint), and every step of `plan` will succeed. Otherwise returns the error with which
 * the operation fails. */
[[nodiscard]] int store_deploy_check(struct store *s, const struct fs_op *op, struct reader plan,
                                     struct fs_result *res);
/* Whether the file that the step creates is an etcd key with a leading slash, without one, or both (model/etcd.h).
 * `of_dir` is the default of its directory. */
enum etcd_spelling store_plan_spelling(const struct store *s, const struct file_step *t,
                                       enum etcd_spelling of_dir);

#endif
