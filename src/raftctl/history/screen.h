/* Helpers for the terminal on standard error, where `raftctl undo` shows its menu. */
#ifndef RFS_RAFTCTL_HISTORY_SCREEN_H
#define RFS_RAFTCTL_HISTORY_SCREEN_H

#include <stddef.h>

/* screen_height() returns the terminal's number of rows. screen_rows_of() returns how many rows a line of `line_len`
 * characters occupies. A terminal of unknown size is treated as infinitely large. */
size_t screen_height(void);
size_t screen_rows_of(size_t line_len);

/* If standard error is redirected, screen_begin() points it to /dev/tty until screen_end(). It is safe to call either
 * function more than once. */
void screen_begin(void);
void screen_end(void);

#endif
