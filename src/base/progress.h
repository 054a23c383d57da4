/* Show the progress of a long operation on standard error, if that is a terminal. A NULL progress shows nothing. */
#ifndef RFS_BASE_PROGRESS_H
#define RFS_BASE_PROGRESS_H

#include <stdint.h>

struct progress {
	const char *what;     /* such as "backup"; borrowed */
	uint64_t done, total; /* total 0: unknown */
	bool bytes;           /* whether `done` and `total` count bytes; if not, they count steps */
	bool shown, terminal;
	uint64_t began_ms, said_ms;
};

/* Show the progress of an operation. Borrows its name, `what`, until progress_end(). */
void progress_begin(struct progress *p, const char *what, uint64_t total, bool bytes);
/* Set how much of the operation is done. This can be called often, because it only updates the line
 * a few times per second. */
void progress_set(struct progress *p, uint64_t done);
/* Remove the progress line. Returns the duration of the operation in milliseconds. */
uint64_t progress_end(struct progress *p);

/* Format bytes as "1.5 MiB". */
void progress_format_bytes(uint64_t bytes, char *out, unsigned size);

#endif
