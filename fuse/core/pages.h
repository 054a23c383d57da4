/* mmap(2), sendfile(2) and splice(2) use the kernel's pages even with direct I/O, and the kernel
 * never asks whether a page is still current. So the mount removes the pages of a file that changes:
 *   - It holds the file's inode as an object of its cache lease. When the leader revokes it, the mount
 *     removes the pages first, and then confirms. So no change is acknowledged before that.
 *   - It also asks for the file's version again and again, less often the longer it stays the same.
 *     That costs nothing while the mount has the object, and covers the times when it has not.
 *   - Before a change of rights, the leader revokes all objects. The mount then removes all pages,
 *     and gives the kernel no new ones until the change is applied.
 *   - No lease covers a file of the past. The mount removes its pages when a read fails.
 * The kernel cuts a page at the size that it knows, so the mount also tells it when a file grows. */
#ifndef RFS_FUSE_PAGES_H
#define RFS_FUSE_PAGES_H

#include "pages_state.h"

/* The longest time for which pages can be old without a cache lease. */
#define PAGES_CHECK_MS_MAX 500u

void pages_start(struct mount *m);
void pages_check(struct mount *m); /* MOUNT_TIMER_PAGES is due */
/* The client has dropped an object; see client_on_drop(). */
void pages_note_dropped(struct mount *m, uint64_t object, bool is_revoked);
/* The shell has finished mount_kernel.remove_pages(). */
void pages_note_removed(struct mount *m);

/* Make the kernel believe that the file has at least `size` bytes. */
void pages_tell_size(struct mount *m, struct inode *i, uint64_t size);
/* Before the reply to a GETATTR: the kernel ignores its size if pages are removed meanwhile, so tell
 * it of growth directly. Returns false while old pages remain: they end in zeros. */
bool pages_try_growing(struct mount *m, struct inode *i, const struct fs_attr *attr);
/* The flags for a READ of pages. */
uint32_t pages_read_flags(const struct mount *m);
/* Whether the result of a READ of pages is about to become old, so that a new READ is better. */
bool pages_expect_change(struct mount *m, const struct inode *i);
/* An empty file was opened for reading. The kernel will ask for no page until it learns of more. */
void pages_note_empty(struct mount *m, struct inode *i);
/* The file is opened with O_TRUNC, so the kernel drops its size and its pages. Removing them again
 * would do harm: that makes the kernel ignore the size in the reply to a concurrent READ. */
void pages_note_truncated(struct inode *i);
/* The kernel is about to get `size` bytes at `offset` as pages, with the data of `res`. */
void pages_note_read(struct mount *m, struct inode *i, uint64_t offset, size_t size,
                     const struct fs_result *res);
/* The kernel may have filled pages without a READ, in a write(2) without direct I/O. */
void pages_note_unknown(struct mount *m, struct inode *i);
/* Pages were written back, and `res` is the result of a WRITE with FS_F_MAPPED. */
void pages_note_written(const struct mount *m, struct inode *i, const struct fs_result *res);
/* Before pages_start(): the kernel has pages from the previous process of the mount. */
void pages_restore(struct mount *m, struct inode *i, const struct pages *saved);
/* The inode has no open file any more. */
void pages_end(struct mount *m, struct inode *i);

#endif
