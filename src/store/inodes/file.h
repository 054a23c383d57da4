/* Reads and writes the content of regular files. If a function changes the inode in memory, the caller must save the
 * inode. */
#ifndef RFS_STORE_INODES_FILE_H
#define RFS_STORE_INODES_FILE_H

#include "../records/state.h"

void store_file_resize(struct store *s, struct store_inode *n, uint64_t size);
void store_file_write(struct store *s, struct store_inode *n, uint64_t offset, const void *data,
                      size_t len);
/* Read up to `len` bytes of a file from `offset` on, and append them to `out`. */
void store_file_read(struct store *s, const struct store_inode *n, uint64_t offset, uint64_t len,
                     struct buf *out);
/* Append `len` bytes of one chunk, from the offset `at` on, to `out`. A stored chunk omits the zeros at its
 * end, and this function supplies them. */
void store_chunk_read(struct engine_bytes chunk, size_t at, size_t len, struct buf *out);
/* Call this before a file grows to `size` bytes. It deletes the old chunks that an earlier truncation left in the new
 * range, and saves the inode. Returns RFS_EBUSYLIMIT if some chunks remain, because there are too many for one log
 * entry. */
[[nodiscard]] int store_file_make_way(struct store *s, struct store_inode *n, uint64_t size);
/* Delete all chunks of a file that is being removed. If there are many, they are queued, and later commands delete
 * them. */
void store_file_clear(struct store *s, struct store_inode *n);
/* Fill `len` bytes of a file with zeros, from `offset` on. The range must be within the file.
 * Chunks that are completely in the range are deleted, but only as many as one command may delete.
 * Returns the offset up to which the range is filled. */
uint64_t store_file_zero(struct store *s, struct store_inode *n, uint64_t offset, uint64_t len);
/* Find the first hole of a file (if `hole` is set) or its first data, at or after `offset`, which must be within the
 * file. The end of the file counts as a hole. Returns -ENXIO if there is no more data. */
[[nodiscard]] int store_file_seek(struct store *s, const struct store_inode *n, uint64_t offset,
                                  bool hole, uint64_t *found);
/* Replace the content of `n` with that of the large file `from`, without copying it. The caller frees `from`. */
void store_file_take_content(struct store *s, struct store_inode *n, struct store_inode *from);

#endif
