/* Prints a command that the user may paste, on a line of its own after its explanation.
 *
 * `command` is the text of a struct shell_line. The explanation is one line, and gets a colon at its end. It is
 * harmless in a shell, whatever names it contains. Write it without semicolons, parentheses and apostrophes, because
 * shell_put_explanation() escapes them. */
#ifndef RFS_RAFTCTL_CORE_OFFER_H
#define RFS_RAFTCTL_CORE_OFFER_H

#include "../../base/shell_line.h"
#include "ctl.h"

/* Print the explanation as ctl_error() does, and then the command. Returns `status`. */
int ctl_offer(const struct ctl *ctl, enum ctl_exit status, const char *command, const char *fmt,
              ...) __attribute__((format(printf, 4, 5)));
/* Print the explanation without a prefix, and then the command. The first word of `fmt` must be literal, and no
 * command, such as "To". */
void offer_print(FILE *f, const char *command, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));

/* Returns `command`, a command of raftctl, with the options by which the user has chosen the cluster and the
 * certificate. Without them, it could change another cluster. */
struct shell_line ctl_on_same_cluster(const struct ctl *ctl, struct shell_line command);

#endif
