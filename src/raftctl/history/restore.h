/* What the commands `undo` and `revert` share: their options, and the output of the stages in history/undo/undo.h. */
#ifndef RFS_RAFTCTL_HISTORY_RESTORE_H
#define RFS_RAFTCTL_HISTORY_RESTORE_H

#include "../../history/history.h"
#include "../core/confirm.h"
#include "review.h"

/* clang-format off */
#define UNDO_OPTIONS                                                                               \
	OPTION_FLAG(OPT_DRY_RUN, "only show what would change"),                                          \
	OPTION_FLAG(OPT_TOUCH, "set the mtime of the restored files to the current time"),                \
	CTL_OPTION_YES,                                                                            \
	OPTION_FLAG(OPT_FORCE, "override locks, and allow permanent data loss or a non-atomic restore"), \
	OPTION_FLAG(OPT_SKIP_MISSING, "skip files whose old contents are not in the history")
/* clang-format on */

struct restoring {
	struct ctl *ctl;
	struct undo u;
	struct progress progress;
	/* The command sets the rest before restoring_run(). */
	struct shell_line again; /* the command that continues after an interruption */
	/* For --json: the restored point, and the host, user and program of the undone command, or NULL. */
	uint64_t point;
	const char *who;
	/* An optional replacement for plan_confirm(), called after the warnings and the planned changes were printed on
	 * standard error. It returns CTL_DONE to proceed. */
	int (*ask)(struct restoring *r);
	/* The terminal rows that `ask` needs. The list of planned changes is shortened to leave these rows free. */
	size_t ask_rows;
};

/* Initialize `r`, and return undo_begin() with the options in UNDO_OPTIONS. */
[[nodiscard]] int restoring_begin(struct restoring *r, struct ctl *ctl);
/* Print r->u.failure and its consequences, if it is set. Returns an exit code. */
[[nodiscard]] int restoring_report(struct restoring *r);
/* Once the trees are read: plan, confirm and send the steps, and print the result. Returns an exit code. */
[[nodiscard]] int restoring_run(struct restoring *r);

#endif
