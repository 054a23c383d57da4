/* A hash set of tags, the numbers that summarize what changed after a history point (tags.h). A tag must not be 0, and
 * must already be a hash value. A zeroed struct is an empty set. */
#ifndef RFS_STORE_PAST_TAG_SET_H
#define RFS_STORE_PAST_TAG_SET_H

#include <stdint.h>

struct tag_set {
	/* A Bloom filter of the tags in `slots`. A search of the history checks thousands of these sets, and the filter
	 * rules out most of them without reading `slots`. */
	uint64_t bits;
	uint64_t *slots; /* a hash table; 0: the slot is free */
	uint32_t n, cap;
};

/* Returns false if the tag was already in the set. */
bool tag_set_add(struct tag_set *set, uint64_t tag);
void tag_set_free(struct tag_set *set); /* the set is then empty, and can be reused */

static inline uint64_t tag_bits(uint64_t tag)
{
	return 1ull << (tag >> 58) | 1ull << (tag >> 52 & 63) | 1ull << (tag >> 46 & 63);
}

/* Returns the slot that contains `tag`, or else the free slot where it would be inserted. set->cap must not be 0. */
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
