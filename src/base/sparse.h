/* A compact encoding for a fixed list of numbers, most of which are 0 or small.
 *
 * It begins with a mask, in which bit i is set if number i is not 0. Then these numbers follow. The
 * mask and the numbers are varints, as in protobuf. So numbers that are usually 0 belong at the end
 * of the list, where they cost nothing. */
#ifndef RFS_BASE_SPARSE_H
#define RFS_BASE_SPARSE_H

#include "buf.h"

#define SPARSE_NUMBERS_MAX 63u

void sparse_put(struct buf *b, const uint64_t *numbers, unsigned n);
/* Sets r->bad if the data ends too early, or has more than `n` numbers. */
void sparse_get(struct reader *r, uint64_t *numbers, unsigned n);

#endif
