/* Shared memory that outlives a crash of raftfs. It holds the latest lookups, and the log index up to which -o notify
 * has raised events.
 *
 * When a descriptor of /dev/fuse is closed, the kernel fails the requests that were read from it. It then drops the
 * names of the failed lookups, and unmounts what is mounted below them. To prevent that, systemd or the guardian
 * process (start/guardian.h) keeps the crashed process's descriptor open: the *old device*. The next raftfs answers the
 * lookups in the journal, and only then closes the old device. */
#ifndef RFS_FUSE_CRASH_JOURNAL_H
#define RFS_FUSE_CRASH_JOURNAL_H

#include <sys/uio.h>
#include "linux_mount.h"

/* Create the journal of `m`, unless it exists. Returns its descriptor, which the caller must not close,
 * or -errno. */
[[nodiscard]] int crash_journal_start(const struct mount *m);
void crash_journal_free(struct crash_journal *j);

/* Read a request from `device` like read(2). If it is a lookup, it also stays in the journal. */
ssize_t crash_journal_read(struct crash_journal *j, const struct mount *m, int device,
                           void *request, size_t size);
/* Write a reply like writev(2). If the crashed process had read the request, the reply goes to that process's
 * descriptor of /dev/fuse instead of `device`. */
ssize_t crash_journal_write(struct crash_journal *j, int device, const struct iovec *iov,
                            int count);

/* Record that -o notify has raised the events of all log entries up to `index`. */
void crash_journal_note_notified(struct crash_journal *j, uint64_t index);
/* After a crash, returns the index that the dead process last passed to crash_journal_note_notified(), or 0 if there is
 * none. */
uint64_t crash_journal_notified(int old_journal);

/* After a crash: restart the lookups that the dead process has left unanswered. This takes ownership of `old_journal`
 * and `old_device`. */
void crash_journal_resume(struct mount *m, int old_journal, int old_device);

#endif
