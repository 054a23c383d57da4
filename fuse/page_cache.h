/* Messages that change the kernel's pages of a file. `fd` is /dev/fuse. They have no result: they
 * fail only if the kernel has forgotten the inode, and so has no pages of it. */
#ifndef RFS_FUSE_PAGE_CACHE_H
#define RFS_FUSE_PAGE_CACHE_H

#include <stdbool.h>
#include <stdint.h>

/* Remove all pages. Not for the event loop: the kernel may need replies before this returns. */
void page_cache_remove(int fd, uint64_t ino);

/* Make the file at least `size` bytes long, even while the kernel waits for one of its pages. A
 * shorter file needs no message: the kernel learns that from a short reply to a READ. */
void page_cache_grow(int fd, uint64_t ino, uint64_t size);

/* Expire only the attributes; see mount_kernel.expire_attributes(). */
bool page_cache_expire_attributes(int fd, uint64_t ino);

#endif
