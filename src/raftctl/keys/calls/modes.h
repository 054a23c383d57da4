/* The umask, and the options --mode and --owner of the commands that store values. */
#ifndef RFS_RAFTCTL_KEYS_MODES_H
#define RFS_RAFTCTL_KEYS_MODES_H

#include "../../../cluster/local/value.h"
#include "../../core/ctl.h"

/* clang-format off */
#define CTL_MODES_OPTIONS                                                                          \
	OPTION_TEXT(OPT_MODE, "OCTAL", "set these permissions, even if the key exists"),                        \
	OPTION_TEXT(OPT_OWNER, "USER[:GROUP]", "set this user and group, even if the key exists")
/* clang-format on */

/* Get the uid or gid of `name` on this host. If there is no such name, parse `name` as a number. Returns false if both
 * fail. */
bool ctl_find_user(const char *name, uint32_t *uid);
bool ctl_find_group(const char *name, uint32_t *gid);

/* Fill `m` from the umask and the options --mode and --owner. Returns 0, or an exit code after printing an error. */
[[nodiscard]] int ctl_modes_take(const struct ctl *ctl, struct cluster_modes *m);

#endif
