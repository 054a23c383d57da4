/* Encodes and decodes lists of numbers without their zeros. */
#include "sparse.h"

#include "check.h"

void sparse_put(struct buf *b, const uint64_t *numbers, unsigned n)
{
	uint64_t mask = 0;

	rfs_check(n <= SPARSE_NUMBERS_MAX);
	for (unsigned i = 0; i < n; i++)
		mask |= (uint64_t)(numbers[i] != 0) << i;
	buf_put_varint(b, mask);
	for (; mask != 0; mask &= mask - 1)
		buf_put_varint(b, numbers[__builtin_ctzll(mask)]);
}

void sparse_get(struct reader *r, uint64_t *numbers, unsigned n)
{
	uint64_t mask = reader_varint(r);

	rfs_check(n <= SPARSE_NUMBERS_MAX);
	memset(numbers, 0, n * sizeof(*numbers));
	r->bad |= mask >> n != 0;
	for (; mask != 0 && !r->bad; mask &= mask - 1)
		numbers[__builtin_ctzll(mask)] = reader_varint(r);
}
