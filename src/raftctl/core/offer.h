/* Suggests a command that the user can paste: prints an explanation, and then the command on a line of its own.
 *
 * In these functions, `command` is the text of a struct shell_line, and `fmt` formats the one-line explanation. The
 * functions append a colon to the explanation. They also escape it, so that it is harmless if the user pastes it into a
 * shell too. Avoid semicolons, parentheses and apostrophes in `fmt`, because they would be printed with backslashes. */
#ifndef RFS_RAFTCTL_CORE_OFFER_H
#define RFS_RAFTCTL_CORE_OFFER_H

#include "../../base/shell_line.h"
#include "terminal.h"

/* Print the message `fmt` as ctl_error() does, and then the suggested `command` on its own line. Returns `status`. */
int ctl_offer(const struct ctl *ctl, enum ctl_exit status, const char *command, const char *fmt,
              ...) __attribute__((format(printf, 4, 5)));
/* The same for a raftctl command that still needs the options of ctl_on_same_cluster(). */
int ctl_offer_on_cluster(const struct ctl *ctl, enum ctl_exit status, struct shell_line command,
                         const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* Print the message `fmt` to `f` without a prefix, and then the suggested `command` on its own line. The user may paste
 * both lines into a shell, so `fmt` must begin with a fixed word that is not a command, such as "To". */
void offer_print(FILE *f, const char *command, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* The same, but for a person the message is wrapped, and the command is highlighted. */
void offer_show(FILE *f, const struct terminal *t, const char *command, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));

#endif
