/* Why a procedure that a user has started, such as an undo or a join, has failed.
 *
 * A struct rfs_err has a fixed size, and is too small for a message with a whole key or with a command to paste. A
 * struct failure has no limit. It starts as all zero, and must be freed once it is set.
 *
 * Each function that sets a failure replaces the previous one, accepts NULL for `f`, and returns the code. */
#ifndef RFS_BASE_FAILURE_H
#define RFS_BASE_FAILURE_H

#include <stdarg.h>
#include "err.h"
#include "shell_line.h"

struct failure {
	int code;
	char *text; /* names in it are escaped for a terminal; it may have several lines */
	/* The same for a place from which the user may paste it into a shell (sentence.h). */
	char *safe_text;
	/* A command that the user can paste, or NULL. `text` leads up to it. */
	struct shell_line *remedy;
	/* The remedy is a raftctl command that still needs the options with which the user chose the cluster. */
	bool remedy_needs_cluster;
};

int failure_set(struct failure *f, int code, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
[[nodiscard]] int failure_vset(struct failure *f, int code, const char *fmt, va_list ap)
        __attribute__((format(printf, 3, 0)));
/* Take the code, the message and the remedy of `err`. */
[[nodiscard]] int failure_take(struct failure *f, const struct rfs_err *err);

/* Set a failure with a remedy, which is the text of a struct shell_line. The one line of `fmt` is escaped for a shell,
 * so avoid semicolons, parentheses and apostrophes in it. */
int failure_offer(struct failure *f, int code, const char *remedy, const char *fmt, ...)
        __attribute__((format(printf, 4, 5)));
[[nodiscard]] int failure_voffer(struct failure *f, int code, const char *remedy, const char *fmt,
                                 va_list ap) __attribute__((format(printf, 4, 0)));
/* The same, and set remedy_needs_cluster. */
int failure_offer_on_cluster(struct failure *f, int code, struct shell_line remedy, const char *fmt,
                             ...) __attribute__((format(printf, 4, 5)));

void failure_free(struct failure *f); /* leaves `f` all zero */

#endif
