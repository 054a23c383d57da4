/* Keeps the key ranges that are known to have no records (the gaps) in a sorted array. */
#include "gaps.h"

#include <stdlib.h>
#include <string.h>

#define GAPS_MAX 4096u

struct gap {
	uint8_t from[ENGINE_KEY_MAX], end[ENGINE_KEY_MAX];
	uint8_t from_len, end_len;
	bool after;
};

static struct engine_bytes end_of(const struct gap *g)
{
	return (struct engine_bytes){g->end, g->end_len};
}

/* The number of known empty key ranges (gaps) that end at or below `key`. */
static size_t count_ended(const struct gaps *all, struct engine_bytes key)
{
	size_t low = 0, high = all->n;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (engine_bytes_cmp(end_of(&all->at[middle]), key) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

void gaps_add(struct gaps *all, struct engine_bytes from, bool after, struct engine_bytes end)
{
	struct gap added = {
	        .from_len = (uint8_t)from.len, .end_len = (uint8_t)end.len, .after = after};
	size_t i;

	if (end.len == 0)
		return;
	if (all->n == GAPS_MAX)
		all->n = 0;
	memcpy(added.from, from.p, from.len);
	memcpy(added.end, end.p, end.len);
	i = count_ended(all, end);
	if (i > 0 && engine_bytes_cmp(end_of(&all->at[i - 1]), end) == 0) {
		all->at[i - 1] = added;
		return;
	}
	all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(added));
	memmove(all->at + i + 1, all->at + i, (all->n++ - i) * sizeof(added));
	all->at[i] = added;
}

struct engine_bytes gaps_find_end(const struct gaps *all, struct engine_bytes from, bool after)
{
	const size_t i = count_ended(all, from);
	const struct gap *g;
	int order;

	if (i == all->n)
		return (struct engine_bytes){0};
	g = &all->at[i];
	order = engine_bytes_cmp(from, (struct engine_bytes){g->from, g->from_len});
	return order > 0 || (order == 0 && after >= g->after) ? end_of(g)
	                                                      : (struct engine_bytes){0};
}

void gaps_clear(struct gaps *all)
{
	free(all->at);
	*all = (struct gaps){0};
}
