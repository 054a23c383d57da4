/* Messages that change the kernel's pages and inodes. `fd` is /dev/fuse. The void functions can fail
 * only if the kernel has forgotten the inode, and then it has no pages of it anyway. */
#ifndef RFS_FUSE_PAGE_CACHE_H
#define RFS_FUSE_PAGE_CACHE_H

#include <stdint.h>
#include "../src/base/buf.h"

/* Remove the inode's cached pages in this range. The length 0 means up to the end. Do not call this in the event loop's
 * thread, because the kernel may need replies from the mount before this returns. */
void page_cache_remove(int fd, uint64_t ino, uint64_t offset, uint64_t len);

/* Make the file at least `size` bytes long, even while the kernel waits for one of its pages. A
 * shorter file needs no message: the kernel learns that from a short reply to a READ. */
void page_cache_grow(int fd, uint64_t ino, uint64_t size);

/* Make the kernel ask for the inode's attributes again, but keep its pages. Returns false if the kernel does not have
 * the inode. */
bool page_cache_expire_attributes(int fd, uint64_t ino);

/* Ask the kernel to drop the inodes `inos` (an array of uint64_t) from its cache, with their names, unless processes
 * use them. Returns false if the kernel is older than Linux 6.18.
 *
 * This never waits for other requests. Invalidating the names would also work with older kernels, but is unsafe. That
 * call waits for the directory's lock, and never returns if raftfs is killed meanwhile. It can also hit a newer file of
 * the same name, and detach what is mounted there. */
bool page_cache_prune(int fd, const struct buf *inos);

#endif
