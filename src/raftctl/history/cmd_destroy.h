/* The part of 'raftctl destroy' that is shared with 'raftctl history forget'. */
#ifndef RFS_RAFTCTL_HISTORY_CMD_DESTROY_H
#define RFS_RAFTCTL_HISTORY_CMD_DESTROY_H

#include "../core/ctl.h"

/* The options that 'raftctl destroy' and 'raftctl history' share. A command that uses them must also offer --yes. */
#define CTL_OPTIONS_DESTROY                                                                        \
	OPTION_FLAG(OPT_RECURSIVE, "for a directory, include everything that was ever in it"),     \
	        OPTION_FLAG(OPT_R, "the same as --recursive"),                                     \
	        OPTION_FLAG(OPT_FORCE, "scrub the disks even if KEY is not found"),                \
	        OPTION_TIME(OPT_WAIT, "SECONDS", 0, 7 * OPTION_DAY_MS,                             \
	                    "how long to wait for the nodes to scrub (default: 600)")

/* Destroy the old values of the key given in the command's operand number `operand`. With `deletes_key`, also delete
 * the key and its current value. Returns an exit code. */
[[nodiscard]] int ctl_destroy(struct ctl *ctl, size_t operand, bool deletes_key);

#endif
