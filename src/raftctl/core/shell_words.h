/* Splits a line of the shell, or of a transaction, into words. */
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

/* Split a line of the shell into words at blanks. '…' is literal. A backslash makes the next
 * character literal, except that "\n", "\t", "\r" and "\xNN" within "…" are special characters. A
 * word that starts with # starts a comment. Error: -EINVAL. After an error, or if the line has no
 * words, nothing needs to be freed. */
int words_split(struct words *w, const char *line, struct rfs_err *err);
void words_free(struct words *w);

#endif
