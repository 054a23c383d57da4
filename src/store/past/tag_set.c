#include "tag_set.h"

#include <stdlib.h>
#include "../../base/mem.h"

#define SLOTS_MIN 8u

static void grow_slots(struct tag_set *set)
{
	const struct tag_set old = *set;

	set->cap = old.cap > 0 ? 2 * old.cap : SLOTS_MIN;
	set->slots = mem_calloc(set->cap, sizeof(*set->slots));
	for (uint32_t i = 0; i < old.cap; i++)
		if (old.slots[i] != 0)
			*tag_set_slot(set, old.slots[i]) = old.slots[i];
	free(old.slots);
}

bool tag_set_add(struct tag_set *set, uint64_t tag)
{
	if (tag_set_has(set, tag))
		return false;
	if (set->n >= set->cap / 4 * 3)
		grow_slots(set);
	*tag_set_slot(set, tag) = tag;
	set->bits |= tag_bits(tag);
	set->n++;
	return true;
}

void tag_set_free(struct tag_set *set)
{
	free(set->slots);
	*set = (struct tag_set){0};
}
