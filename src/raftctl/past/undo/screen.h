/* The terminal on standard error, on which a person sees a question. */
#ifndef RFS_RAFTCTL_PAST_SCREEN_H
#define RFS_RAFTCTL_PAST_SCREEN_H

#include <stddef.h>

/* A terminal of unknown size counts as endless. */
size_t screen_height(void);
size_t screen_rows_of(size_t line_len);

/* If standard error is redirected, point it to /dev/tty until screen_end(). Both calls may be repeated. */
void screen_begin(void);
void screen_end(void);

#endif
