/* Sends a change of a key, optionally with a condition on the key's version, and prints the result. */
#ifndef RFS_RAFTCTL_KEYS_CONDITION_H
#define RFS_RAFTCTL_KEYS_CONDITION_H

#include "../../core/ctl.h"

/* The condition --if-version N. Version 0, or --create, means that the key must not exist. */
struct ctl_condition {
	bool is_set;
	uint64_t version;
};

/* Parse the options --if-version and --create. Returns an exit code. */
int ctl_condition_take(struct ctl *ctl, const char *key, struct ctl_condition *c);
/* Send the change `op` to the cluster, and wait for it. If `only_if` is not NULL, the change is made only if that
 * condition holds. Returns result->err. `result` may be NULL. */
int ctl_change(struct ctl *ctl, struct fs_op op, const struct ctl_condition *only_if,
               struct fs_result *result);
/* Print the result of a change of `key`: why it failed, or with --json its log index. Returns an
 * exit code. */
int ctl_finish_change(struct ctl *ctl, const char *key, int code, const struct fs_result *result,
                      const struct ctl_condition *only_if);

#endif
