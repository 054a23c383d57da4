/* A growable byte buffer, and a reader that never reads beyond the end of its data. The buf_put
 * functions write integers in little-endian order. */
#ifndef RFS_BASE_BUF_H
#define RFS_BASE_BUF_H

#include <stddef.h>
#include <stdint.h>
#include "mem.h"

/* A buffer of zeros is empty. */
struct buf {
	uint8_t *data;
	size_t len, cap;
};

void buf_free(struct buf *b);
void buf_clear(struct buf *b); /* empties the buffer, but keeps its memory */
/* Make room for n bytes after the contents of the buffer, and return a pointer to this room. */
static inline uint8_t *buf_reserve(struct buf *b, size_t n);
void buf_put(struct buf *b, const void *p, size_t n);
static inline void buf_put_u8(struct buf *b, uint8_t v);
static inline void buf_put_u16(struct buf *b, uint16_t v);
static inline void buf_put_u32(struct buf *b, uint32_t v);
static inline void buf_put_u64(struct buf *b, uint64_t v);
/* Seven bits in each byte, the lowest first, as in protobuf. */
static inline void buf_put_varint(struct buf *b, uint64_t v);
void buf_printf(struct buf *b, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Append the contents of `from`, and empty it. If `b` is empty, the two swap their memory. */
void buf_move(struct buf *b, struct buf *from);
void buf_consume(struct buf *b, size_t n); /* removes the first n bytes */

/* Write and read integers in memory, in little-endian (le) or big-endian (be) order. Keys of the
 * store are big-endian, so that they sort by number. */
static inline void put_le16(void *p, uint16_t v);
static inline void put_le32(void *p, uint32_t v);
static inline void put_le64(void *p, uint64_t v);
static inline void put_be32(void *p, uint32_t v);
static inline void put_be64(void *p, uint64_t v);
static inline uint16_t get_le16(const void *p);
static inline uint32_t get_le32(const void *p);
static inline uint64_t get_le64(const void *p);
static inline uint32_t get_be32(const void *p);
static inline uint64_t get_be64(const void *p);

/* Reads integers and bytes from memory that it does not own. A read beyond the end sets `bad`. From
 * then on all reads return 0 or NULL, so a caller can do all reads first and check `bad` once. */
struct reader {
	const uint8_t *p, *end;
	bool bad;
};

struct reader reader_of(const void *p, size_t n);
static inline uint8_t reader_u8(struct reader *r);
static inline uint16_t reader_u16(struct reader *r);
static inline uint32_t reader_u32(struct reader *r);
static inline uint64_t reader_u64(struct reader *r);
static inline uint64_t reader_varint(struct reader *r);
/* Returns a pointer into the source. */
static inline const uint8_t *reader_bytes(struct reader *r, size_t n);
static inline size_t reader_left(const struct reader *r);

#include "buf_inline.h"

#endif
