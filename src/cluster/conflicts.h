/* Remembers that a merge has left conflicts, so that doctor can report them on any host. Each note is an extended
 * attribute of the root directory. Errors: those of cluster_wait(). */
#ifndef RFS_CLUSTER_CONFLICTS_H
#define RFS_CLUSTER_CONFLICTS_H

#include <limits.h>
#include "cluster.h"

struct conflict_note {
	uint64_t count;
	uint64_t common;       /* the merge's --after */
	char backup[PATH_MAX]; /* on the host that ran the merge */
};

/* Replace the note for the backups of the epoch `epoch`. If note->count is 0, remove it. */
[[nodiscard]] int conflicts_write(struct cluster *c, uint64_t epoch,
                                  const struct conflict_note *note);
/* Read one of the notes. note->count stays 0 if there is none. */
[[nodiscard]] int conflicts_read(struct cluster *c, struct conflict_note *note);
[[nodiscard]] int conflicts_remove_all(struct cluster *c);

#endif
