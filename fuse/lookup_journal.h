/* Lists the latest lookups in memory that outlives a crash of raftfs.
 *
 * When a descriptor of /dev/fuse is closed, the kernel fails the requests that were read from it. Older
 * kernels then drop the names of the failed lookups, and unmount what is mounted below them
 * (submounts.h). So the service keeps the descriptor, and the next raftfs first ends the listed lookups
 * with EINTR, which keeps their names. */
#ifndef RFS_FUSE_LOOKUP_JOURNAL_H
#define RFS_FUSE_LOOKUP_JOURNAL_H

#include <sys/types.h>
#include "core/mount_state.h"

struct lookup_journal {
	struct journal_memory *memory; /* NULL: there is no journal */
	int fd;                        /* of the memory */
	unsigned next;
};

/* Start the journal of `m`, unless it exists. Returns its descriptor, which it keeps, or -errno. */
int lookup_journal_start(struct lookup_journal *j, const struct mount *m);
void lookup_journal_free(struct lookup_journal *j);

/* Read a request like read(2), and list it if it is a lookup. */
ssize_t lookup_journal_read(struct lookup_journal *j, const struct mount *m, int device,
                            void *request, size_t size);

/* After a crash: end the lookups that the dead process has read from `device`. */
void lookup_journal_interrupt(int journal, int device);

#endif
