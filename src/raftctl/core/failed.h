/* Prints why an operation has failed. Each function prints the failure of its namesake in cluster/explain.h,
 * and returns the exit code. */
#ifndef RFS_RAFTCTL_CORE_FAILED_H
#define RFS_RAFTCTL_CORE_FAILED_H

#include "../../cluster/explain.h"
#include "../../cluster/own_rights.h"
#include "ctl.h"

[[nodiscard]] int ctl_failed(struct ctl *ctl, const char *key, int code, bool is_change);
[[nodiscard]] int ctl_past_failed(struct ctl *ctl, const char *key, int code, bool is_change);
[[nodiscard]] int ctl_refuse_role(const struct ctl *ctl, const char *what, enum cert_role needed);
[[nodiscard]] int ctl_refuse_right(const struct ctl *ctl, const char *what,
                                   enum access_level needed, const char *key);
/* Like own_rights_get_for_prefix(), in the name of the running command. */
[[nodiscard]] int ctl_get_rights(struct ctl *ctl, struct own_rights *r, const char *prefix);

#endif
