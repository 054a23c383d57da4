/* A set of tags (tags.h). A tag is a well-mixed number other than 0. Initialize the set with zeros. */
#ifndef RFS_STORE_PAST_TAG_SET_H
#define RFS_STORE_PAST_TAG_SET_H

#include <stdbool.h>
#include <stdint.h>

struct tag_set {
	/* A Bloom filter. A search passes thousands of small sets, and need not read the slots of most. */
	uint64_t bits;
	uint64_t *slots; /* a hash table; 0: the slot is free */
	uint32_t n, cap;
};

bool tag_set_add(struct tag_set *set, uint64_t tag); /* false: the set has the tag already */
void tag_set_free(struct tag_set *set);              /* leaves an empty set */

static inline uint64_t tag_bits(uint64_t tag)
{
	return 1ull << (tag >> 58) | 1ull << (tag >> 52 & 63) | 1ull << (tag >> 46 & 63);
}

/* Returns the slot that has `tag`, or else the free slot for it. The set must have slots. */
static inline uint64_t *tag_set_slot(const struct tag_set *set, uint64_t tag)
{
	uint64_t i = tag & (set->cap - 1);

	while (set->slots[i] != 0 && set->slots[i] != tag)
		i = (i + 1) & (set->cap - 1);
	return &set->slots[i];
}

static inline bool tag_set_has(const struct tag_set *set, uint64_t tag)
{
	return (tag_bits(tag) & ~set->bits) == 0 && *tag_set_slot(set, tag) != 0;
}

#endif
