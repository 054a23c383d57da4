/* Formats the sentences that are printed around a suggested command. Users often paste these sentences into a shell
 * along with the command, so the sentences must be harmless there.
 *
 * The format string is copied unchanged. So is each %s argument, unless it is *awkward*, which means that it could make
 * a shell run a program, redirect output or join lines. An awkward argument is escaped with shell_put_explanation().
 *
 * An argument is treated as a *name* if it begins the sentence, follows a slash, or follows a space that is not part of
 * ": ". Any other argument is treated as a *phrase*, such as the reason for an error. Ordinary punctuation, such as '
 * and !, makes a name awkward, but not a phrase.
 *
 * Any thread may call these functions. */
#ifndef RFS_BASE_SENTENCE_H
#define RFS_BASE_SENTENCE_H

#include <stdarg.h>
#include "shell_line.h"

/* Like vasprintf(), but escapes each %s argument that would be dangerous in a shell. Print the result with
 * text_print(), and then free it. `ap` is not consumed. */
char *sentence_vformat(const char *fmt, va_list ap) __attribute__((format(printf, 1, 0)));

/* Whether any %s argument would be dangerous if the user pasted the formatted text into a shell. The characters
 * "$`<>|&" are dangerous in every argument. Punctuation that is normal in prose, such as ' and !, counts as dangerous
 * only in an argument that is an absolute path. `ap` is not consumed. */
bool sentence_has_awkward_part(const char *fmt, va_list ap) __attribute__((format(printf, 1, 0)));

/* Returns `name` for use in a sentence, escaped if it contains dangerous shell metacharacters. */
struct shell_line sentence_name(const char *name);
/* Like sentence_name(), for a name at the beginning of a line. Spaces are escaped too, so that a name such as "rm x"
 * does not run as a command when it is pasted. */
struct shell_line sentence_first_name(const char *name);

#endif
