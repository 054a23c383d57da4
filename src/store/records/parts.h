/* A long string of bytes, divided into records that fit into a snapshot chunk. The second number of
 * each key is the offset of the part. The store keeps a copy of the whole string in memory. */
#ifndef RFS_STORE_RECORDS_PARTS_H
#define RFS_STORE_RECORDS_PARTS_H

#include "state.h"

#define STORE_PART_BYTES 65536u

/* Replace the records of this kind, and their `copy`, by `len` bytes that are not in `copy`. */
void store_parts_put(struct store *s, enum record_kind kind, struct buf *copy, const void *p,
                     size_t len);
/* Append the current record to `copy`. Returns false if it is not the next part. */
bool store_parts_load(struct buf *copy, const struct store_walk *w);
/* Whether `copy` contains the current record. */
bool store_parts_match(const struct buf *copy, const struct store_walk *w);

#endif
