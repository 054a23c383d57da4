/* Reads many files as they were at one moment, while other clients change them.
 *
 * A file whose version is not newer than the moment is read from the present tree. So this needs no history unless a file
 * changes meanwhile. Such a file is read again, from the history point of the moment. */
#ifndef RFS_CLUSTER_MOMENT_H
#define RFS_CLUSTER_MOMENT_H

#include "cluster.h"

struct moment {
	uint64_t index; /* 0: the tree cannot change, because it is a backup or in the past */
	uint64_t point; /* the history point with the tree at `index`; 0: there is none */
};

/* Choose the moment: now. Send no read of a file before this has returned. Errors: those of cluster_wait(). */
[[nodiscard]] int moment_begin(struct cluster *c, struct moment *m);

/* Reads one file or one listing. It may be called a second time, and must then discard its first result. */
typedef int moment_read_fn(void *ctx);
/* Returns the result of `read` for the moment, or -EAGAIN if the file has changed and the history lacks its old state. */
[[nodiscard]] int moment_read(struct cluster *c, const struct moment *m, moment_read_fn *read,
                              void *ctx);

#endif
