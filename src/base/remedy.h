/* A remedy is a command at the end of an error's message. A log shows both on one line, while raftctl gives the command
 * a line of its own. Each thread remembers its latest remedy, so that no name in a message can pass for one. */
#ifndef RFS_BASE_REMEDY_H
#define RFS_BASE_REMEDY_H

#include "err.h"
#include "shell_line.h"

#define REMEDY_SEPARATOR ": "

/* Returns the separator and `command`, for the end of a message. Valid until the thread's next call. */
const char *remedy_text(struct shell_line command);
/* Returns the place of the separator in err->msg, or NULL unless the message ends with the thread's latest remedy. */
const char *remedy_find(const struct rfs_err *err);

#endif
