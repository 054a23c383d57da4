/* Stores a long string of bytes as several records, each of which fits into one chunk of a Raft snapshot. The second
 * number of each record's key is the offset of its part. The store keeps a copy of the whole string in memory. */
#ifndef RFS_STORE_RECORDS_PARTS_H
#define RFS_STORE_RECORDS_PARTS_H

#include "state.h"

#define STORE_PART_BYTES 65536u

/* Replace the string that is stored in the records of this `kind` by the `len` bytes at `p`. Also update `copy`, the
 * string's copy in memory. `p` must not point into `copy`. */
void store_parts_put(struct store *s, enum record_kind kind, struct buf *copy, const void *p,
                     size_t len);
/* Append the current record of the walk `w` to `copy`. Returns false if that record is not the next part of the
 * string. */
bool store_parts_load(struct buf *copy, const struct store_walk *w);
/* Whether the current record of the walk `w` equals the corresponding part of the in-memory string `copy`. */
bool store_parts_match(const struct buf *copy, const struct store_walk *w);

#endif
