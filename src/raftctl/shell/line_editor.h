/* Reads lines from a terminal, with history and completion. */
#ifndef RFS_RAFTCTL_SHELL_LINE_EDITOR_H
#define RFS_RAFTCTL_SHELL_LINE_EDITOR_H

#include "shell.h"

struct edit;

struct edit *edit_new(struct shell *sh);
/* Read a line. Returns it without the newline, borrowed until the next call; "" after Ctrl-C; NULL
 * at the end of input. */
const char *edit_line(struct edit *e);
void edit_free(struct edit *e); /* also saves the history */

#endif
