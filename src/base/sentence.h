/* Formats the sentences around an offered command, which users paste into a shell along with that command.
 *
 * The text of the format stays as it is. So does each inserted string, unless it is awkward: a shell could run a program,
 * redirect output or join lines because of it. An awkward string is escaped as by shell_put_explanation().
 *
 * A string is a name if it begins the sentence, or follows a blank or a slash. A string after ": " or in any other place
 * is a phrase, such as a reason. A phrase may have ordinary punctuation without being awkward. Thread: any. */
#ifndef RFS_BASE_SENTENCE_H
#define RFS_BASE_SENTENCE_H

#include <stdarg.h>
#include <stdbool.h>
#include "shell_line.h"

/* Returns the sentence, which the caller frees. Print it with text_print(). `ap` stays usable. */
char *sentence_vformat(const char *fmt, va_list ap) __attribute__((format(printf, 1, 0)));

/* Whether an inserted string is awkward, if only absolute paths count as names. This is for texts that have phrases
 * in all places. `ap` stays usable. */
bool sentence_has_awkward_part(const char *fmt, va_list ap) __attribute__((format(printf, 1, 0)));

/* Returns `name` as a sentence shows it. */
struct shell_line sentence_name(const char *name);
/* The same at the beginning of a line. Blanks are escaped too, so that the name "rm x" is no command. */
struct shell_line sentence_first_name(const char *name);

#endif
