/* Lets a procedure report its progress to the user, and ask for confirmation. raftctl implements
 * this with the terminal, and the simulator with its trace. A procedure with more to show has callbacks of its own.
 *
 * With a NULL dialog, messages are dropped and the user agrees. */
#ifndef RFS_BASE_DIALOG_H
#define RFS_BASE_DIALOG_H

#include <stdarg.h>
#include "failure.h"

enum dialog_kind {
	DIALOG_PROGRESS, /* a line that says what was done */
	DIALOG_WARNING,
	DIALOG_CONFIRM, /* says what is about to be done; the user may decline */
};

struct dialog {
	/* Show a message, which has no final newline. Returns false if the user declines. */
	bool (*show)(void *ctx, enum dialog_kind kind, const char *fmt, va_list ap)
	        __attribute__((format(printf, 3, 0)));
	void *ctx;
};

void dialog_report(const struct dialog *d, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));
void dialog_warn(const struct dialog *d, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));
/* Error: -ECANCELED if the user declines, or cannot be asked. */
[[nodiscard]] int dialog_confirm(const struct dialog *d, struct failure *f, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));

#endif
