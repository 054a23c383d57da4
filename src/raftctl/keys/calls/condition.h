/* Reads the options --if-version and --create, and prints the result of a change with such a condition. */
#ifndef RFS_RAFTCTL_KEYS_CONDITION_H
#define RFS_RAFTCTL_KEYS_CONDITION_H

#include "../../core/ctl.h"

/* Parse the options --if-version and --create. Returns an exit code. */
[[nodiscard]] int ctl_condition_take(struct ctl *ctl, const char *key, struct cluster_condition *c);
/* Print the result of a change of `key`: why it failed, or with --json its log index. Returns an
 * exit code. */
[[nodiscard]] int ctl_finish_change(struct ctl *ctl, const char *key, int code,
                                    const struct fs_result *result,
                                    const struct cluster_condition *only_if);

#endif
