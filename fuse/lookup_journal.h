/* Keeps the latest lookups in memory that outlives a crash of raftfs.
 *
 * When a descriptor of /dev/fuse is closed, the kernel fails the requests that were read from it. It then
 * drops the names of the failed lookups, and unmounts what is mounted below them. So the service keeps
 * that *old device*, and the next raftfs answers the lookups before it closes it. */
#ifndef RFS_FUSE_LOOKUP_JOURNAL_H
#define RFS_FUSE_LOOKUP_JOURNAL_H

#include <sys/uio.h>
#include "core/mount_state.h"

struct lookup_journal {
	struct journal_slot *slots; /* NULL: there is no journal */
	int fd;                     /* of their memory */
	unsigned next;
	unsigned n_old; /* unanswered lookups of a dead process; 0: `old_device` is not open */
	int old_device;
};

/* Start the journal of `m`, unless it exists. Returns its descriptor, which it keeps, or -errno. */
int lookup_journal_start(struct lookup_journal *j, const struct mount *m);
void lookup_journal_free(struct lookup_journal *j);

/* Read a request like read(2), and keep it if it is a lookup. */
ssize_t lookup_journal_read(struct lookup_journal *j, const struct mount *m, int device,
                            void *request, size_t size);
/* Write a reply like writev(2), to the old device if the request has come from there. */
ssize_t lookup_journal_write(struct lookup_journal *j, int device, const struct iovec *iov,
                             int count);

/* After a crash: start the unanswered lookups of the dead process again. Takes both descriptors. */
void lookup_journal_resume(struct lookup_journal *j, struct mount *m, struct fuse_session *session,
                           int old_journal, int old_device);

#endif
