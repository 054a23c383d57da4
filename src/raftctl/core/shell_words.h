/* Splits a line of raftctl's shell or of a transaction into words. */
#ifndef RFS_RAFTCTL_CORE_SHELL_WORDS_H
#define RFS_RAFTCTL_CORE_SHELL_WORDS_H

#include "../../base/err.h"
#include "args.h"

#define SHELL_WORDS_MAX (CTL_OPERANDS_MAX + CTL_OPTIONS_MAX * 2)

struct words {
	char *bytes;
	char *at[SHELL_WORDS_MAX + 1]; /* ends with NULL */
	size_t n;
};

/* Split a line into words at blanks. Quotes and comments work as in the POSIX shell, but nothing is expanded.
 *
 * Within double quotes, \n, \t, \r and \xNN are escape sequences. They are an error if the quoted text looks like a
 * Windows path, because the user may not have meant them. That is the case if the text begins like C:\temp, or if it
 * also has a backslash that starts no escape sequence.
 *
 * Error: -EINVAL. After an error, or if the line has no words, nothing needs to be freed. */
[[nodiscard]] int words_split(struct words *w, const char *line, struct rfs_err *err);
void words_free(struct words *w);

/* Check that `n` bytes of a script or a transaction are neither UTF-16 nor binary. Error: -EINVAL. */
[[nodiscard]] int words_check_encoding(const char *text, size_t n, struct rfs_err *err);
/* Remove the LF or CRLF at the end of `line`, and return the text after its byte order mark, if it has one. Any line
 * can have a byte order mark, because files can be concatenated. */
char *words_trim_line(char *line);

#endif
