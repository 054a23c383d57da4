/* Files in memory (memfd_create(2)), which carry bytes from one process to another. */
#ifndef RFS_FUSE_MEMORY_FILE_H
#define RFS_FUSE_MEMORY_FILE_H

#include "../src/base/buf.h"

/* Returns the descriptor of a read-only file in memory with these bytes, or -errno. */
[[nodiscard]] int memory_file_write(const struct buf *bytes);

struct memory_map {
	void *p; /* read-only; NULL: nothing is mapped */
	size_t len;
};

/* Map a file that memory_file_write() has created. Returns 0, -EINVAL if `fd` is another kind of file, or -errno. */
[[nodiscard]] int memory_file_map(int fd, struct memory_map *map);
void memory_file_unmap(struct memory_map *map);

#endif
