/* Keeps the kernel's page cache current. mmap(2), sendfile(2) and splice(2) use that cache even with direct I/O, and
 * the kernel never asks whether a page is still current. So the mount removes the pages of a file that changes:
 *   - The mount's cache lease covers the file. Before a change, the leader revokes the lease for that file. The mount
 *     first removes the pages, and then confirms the revocation. The leader acknowledges the change only after that.
 *   - The mount also polls the file's version, less often the longer it stays the same. While the lease covers the
 *     file, the mount's cache answers these polls. Without the lease, the polls detect the changes.
 *   - If a poll or a write-back gets no answer, as in an outage, the mount removes the file's pages, so that the next
 *     access waits. For that, it must acknowledge the write-backs of changed pages early (requests/acknowledged.h).
 *   - Before a change of the access rules, the leader revokes the lease for all files. The mount then removes all
 *     pages, and gives the kernel no new ones until the change is applied.
 *   - No lease covers an old version of a file in the history. The mount removes its pages when a read fails.
 * The kernel shows no data beyond the file size that it knows. So the mount also notifies the kernel when a file
 * grows. */
#ifndef RFS_FUSE_PAGES_H
#define RFS_FUSE_PAGES_H

#include "../open_files/pages_state.h"

/* The longest pause between two polls of a file's version. Without a cache lease, the kernel's pages can be outdated
 * for this long. */
#define PAGES_CHECK_MS_MAX 500u

void pages_start(struct mount *m);
/* Poll the files that are due, and remove outdated pages. Call this when MOUNT_TIMER_PAGES expires. */
void pages_check(struct mount *m);
/* Call this when the client has dropped an inode or a name from its cache (client_on_drop()). `is_revoked` means that
 * the leader demanded the drop. Another host's change then waits until this mount confirms the revocation. */
void pages_note_dropped(struct mount *m, uint64_t object, bool is_revoked);
/* Call this when the page removal that mount_kernel.remove_pages() started has finished. */
void pages_note_removed(struct mount *m);

/* Make the kernel believe that the file has at least `size` bytes. */
void pages_tell_size(struct mount *m, struct inode *i, uint64_t size);
/* Call this before the reply to a GETATTR. If the file has grown, this sends the new size to the kernel in a separate
 * message. The kernel would ignore the size in the reply if pages are removed meanwhile.
 *
 * Returns false, and sends nothing, while the kernel still has outdated pages of the file. The last page is padded with
 * zeros, and a larger size would expose these zeros as data. */
bool pages_try_growing(struct mount *m, struct inode *i, const struct fs_attr *attr);
/* Whether the leader has just revoked this mount's cache lease for the inode, so that a change is about to follow.
 * Pages that were just read would be outdated immediately, so the caller should read them again. */
bool pages_expect_change(struct mount *m, const struct inode *i);
/* Call this when an empty file is opened for reading. The mount then polls its size, because the kernel
 * asks for no page until it learns that the file has grown. */
void pages_note_empty(struct mount *m, struct inode *i);
/* Call this when the file is opened with O_TRUNC. The kernel then sets the size to 0 and drops the pages automatically.
 * The mount must not remove them a second time, because the kernel would then ignore the size in the reply to a
 * concurrent READ. */
void pages_note_truncated(struct inode *i);
/* Call this before the reply that fills `size` bytes of the kernel's page cache at `offset` with the data of `res`. */
void pages_note_read(struct mount *m, struct inode *i, uint64_t offset, size_t size,
                     const struct fs_result *res);
/* Call this if the kernel may have pages of an unknown version. A write(2) without direct I/O fills
 * pages without a READ. */
void pages_note_unknown(struct mount *m, struct inode *i);
/* Call this before a change that the kernel also makes in its own pages. With `len` 0, it concerns the page that
 * `offset` divides, if any. `i` may be NULL. */
void pages_note_edited(struct inode *i, uint64_t offset, size_t len);
/* Call this when a write-back has failed, so that the kernel's pages differ from the file. */
void pages_note_refused(struct mount *m, struct pages *p);
/* Call this when the kernel has written pages back. `res` is the result of the WRITE with FS_F_MAPPED. */
void pages_note_written(const struct mount *m, struct inode *i, const struct fs_result *res);
/* Write back and remove the pages. A request with `awaits_pages` waits for that. */
void pages_remove_for_lock(struct mount *m, struct pages *p);
/* Do that if the pages are older than `attr`, and let the kernel learn that the file has shrunk. If it has
 * grown, call pages_tell_size() after the wait. */
void pages_update_for_lock(struct mount *m, struct inode *i, const struct fs_attr *attr);
/* After a handover: record the pages that the kernel got from the previous raftfs process. Call this
 * before pages_start(). */
void pages_restore(struct mount *m, struct inode *i, const struct pages *saved);
/* Free the state of the inode's pages. Call this when the inode has no open file any more. */
void pages_end(struct mount *m, struct inode *i);

#endif
