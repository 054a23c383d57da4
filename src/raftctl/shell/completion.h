/* Completes the last word of a command line, for the shell of raftctl and for bash. The usage line
 * and the options of a command say what belongs where. */
#ifndef RFS_RAFTCTL_SHELL_COMPLETION_H
#define RFS_RAFTCTL_SHELL_COMPLETION_H

#include "../core/ctl.h"
#include "../core/shell_words.h"

/* The names that can complete a word. */
struct completion {
	const char
	        *typed; /* the end of the word; each name begins with it. Borrowed from the word */
	char **names;   /* sorted, unique and printable; those of directories end with a slash */
	size_t n, cap;
	bool is_file; /* the word names a local file; there are no names */
};

/* Complete the last of `n` words; the first word is the command or an option. Changes nothing in the
 * cluster, and gives up quickly and silently if the cluster does not answer. In a shell, it uses the
 * shell's connection unless the words name another cluster. */
void completion_find(struct completion *c, struct ctl *ctl, char *const *words, size_t n);
void completion_free(struct completion *c);

#endif
