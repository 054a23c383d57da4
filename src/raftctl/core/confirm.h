/* Asks the user for confirmation before a command does something that is not obvious from its arguments.
 *
 * There is one kind of question. A person at a terminal is asked, and only an explicit yes continues. A script is never
 * asked, even if it has a terminal, and must give --yes. So a new question breaks existing scripts. If a script may
 * safely continue, print a warning instead of asking. */
#ifndef RFS_RAFTCTL_CORE_CONFIRM_H
#define RFS_RAFTCTL_CORE_CONFIRM_H

#include "ctl.h"

/* The option --force, for commands such as `undo` that ask before they remove files or lose file contents. */
#define CTL_OPTION_FORCE                                                                           \
	OPTION_FLAG(OPT_FORCE, "do not ask before removing files or losing their contents")

/* Whether a person has typed the command (typed.h), sees its standard error, and can answer on its standard input. */
bool ctl_can_ask(const struct ctl *ctl);
/* Returns true if the command has --yes. Otherwise prints `question` and " [y/N] " on standard error, and returns
 * whether the answer is y or yes. In a script, it reads nothing, says that --yes is missing, and returns false. */
bool ctl_user_agrees(struct ctl *ctl, const char *question);
/* Print on standard error what the command is about to do, and call ctl_user_agrees(). Returns CTL_DONE to continue.
 * Otherwise prints "nothing was changed" and returns CTL_NO. */
[[nodiscard]] int ctl_confirm(struct ctl *ctl, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

#endif
