/* Reads the options that name a point in the history, such as --at (cluster/points.h). The functions that return an
 * exit code have printed the error. */
#ifndef RFS_RAFTCTL_KEYS_POINT_H
#define RFS_RAFTCTL_KEYS_POINT_H

#include "../../../cluster/points.h"
#include "../../core/ctl.h"
#include "../../core/output.h"

/* The entry for --at in a command's table of options. */
#define CTL_OPTION_AT                                                                              \
	OPTION_OF(OPERAND_POINT, OPT_AT, "POINT",                                                  \
	          "read as of POINT: 1207, 2h-ago, 2026-12-24T18:00 or a snapshot")

/* Parse `text`, the value of the option named `option`, as a time, a log index or a snapshot. Prints a notice if the
 * time lies in the future. Returns an exit code. */
[[nodiscard]] int ctl_parse_when(const struct ctl *ctl, enum option_id option, const char *text,
                                 struct when *w);
/* Remember which key the command works on, so that ctl_find_point() can look for that key's versions. `key` has no
 * leading slash. ctl_take_key() calls this. */
void ctl_set_point_key(const char *key, bool is_prefix);
/* ctl_parse_when() and cluster_find_point(), for the key from ctl_set_point_key(). Returns an exit code. */
[[nodiscard]] int ctl_find_point(struct ctl *ctl, enum option_id option, const char *text,
                                 uint64_t *point);
/* Set ctl->cluster->at from the option --at, if it is given. Returns an exit code. */
[[nodiscard]] int ctl_take_at(struct ctl *ctl);

/* These two print the failure of cluster_explain_point() or cluster_need_history(), and return an exit code. */
[[nodiscard]] int ctl_point_failed(struct ctl *ctl, const char *text, int code);
[[nodiscard]] int ctl_need_history(struct ctl *ctl, struct past_status *st);

#endif
