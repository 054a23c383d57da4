/* Asks the user for confirmation before a command does something that is not obvious from its arguments.
 *
 * A script can have a terminal too, and an existing script would hang on a new question. So a question that is added to
 * a released command must use one of the *_if_typed() functions. The other functions are for questions that a command
 * has asked since its first release. */
#ifndef RFS_RAFTCTL_CORE_CONFIRM_H
#define RFS_RAFTCTL_CORE_CONFIRM_H

#include "ctl.h"

/* The option --force, for commands such as `undo` that ask before they remove files or lose file contents. */
#define CTL_OPTION_FORCE                                                                           \
	OPTION_FLAG(OPT_FORCE, "do not ask before removing files or losing their contents")

/* Print `question` and " [y/N] " on standard error. Returns whether the answer is y or yes. */
bool ctl_user_agrees(struct ctl *ctl, const char *question);
/* Like ctl_user_agrees(), but waits indefinitely only if the command was typed interactively (typed.h). If a script
 * sends no answer within a few seconds, the result is `otherwise`. Standard input must be a terminal. */
bool ctl_agrees_if_typed(struct ctl *ctl, bool otherwise, const char *question);
/* Whether the terminal's input already contains a "no". Does not ask or wait. */
bool ctl_script_has_refused(struct ctl *ctl);

/* Ask the question of ctl_confirm() or ctl_confirm_if_typed(), after the caller has printed its own notice. */
bool ctl_may_continue(struct ctl *ctl, enum dialog_kind question);
/* Print on standard error what the command is about to do. If standard input and standard error are terminals, also ask
 * whether to continue, unless --yes was given.
 * Returns CTL_DONE to continue. If the user declines, prints "nothing was changed" and returns CTL_NO. */
int ctl_confirm(struct ctl *ctl, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Like ctl_confirm(), but continues if the command runs from a script that does not answer. */
int ctl_confirm_if_typed(struct ctl *ctl, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

#endif
