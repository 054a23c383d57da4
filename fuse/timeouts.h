/* Lets a system call that consists of several requests wait for -o timeout= only once. */
#ifndef RFS_FUSE_TIMEOUTS_H
#define RFS_FUSE_TIMEOUTS_H

#include "mount_state.h"

/* A program's write(2) can cause several requests, one after the other: the kernel asks for
 * capabilities before it truncates, the C library asks for attributes, and Python writes again
 * before it closes. If each request waited for the full time of -o timeout=, the program would wait
 * several times as long. So after a request has timed out, requests of the same thread for the same
 * inode or name have only REQUEST_RETRY_TIMEOUT_MS each, during the next REQUEST_RETRY_PERIOD_MS.
 * Later requests have the full time again, or a program that repeats a write in a loop would never
 * pause.
 *
 * If the lookup of a cached name fails, the kernel drops the name and looks it up once more, with a
 * lock on the directory. That second lookup fails at once. */
#define REQUEST_RETRY_TIMEOUT_MS 100u
#define REQUEST_RETRY_PERIOD_MS  500u

/* Called for a new request that has a deadline. */
void timeouts_shorten_deadline(struct request *r);
/* Called when request `r` ends with `code`. */
void timeouts_note_end(const struct request *r, int code);

#endif
