/* Counts the memory of connections, and evicts the least recently active ones. */
#include "budget.h"

#include <sys/param.h>
#include <utlist.h>
#include "../../base/clock.h"

#define ROOM_BYTES (32u << 20)
#define STALLED_MS 1000u

void budget_set(struct budget *b, struct budget_share *s, size_t bytes)
{
	if (s->bytes > 0)
		DL_DELETE(b->shares, s);
	b->bytes -= s->bytes;
	s->bytes =
	        bytes > (b->is_strict ? BUDGET_STRICT_FREE_BYTES : BUDGET_FREE_BYTES) ? bytes : 0;
	b->bytes += s->bytes;
	if (s->bytes > 0) {
		s->progress_ms = clock_mono_ms();
		DL_APPEND(b->shares, s);
	}
}

void budget_grow(struct budget *b, struct budget_share *s, size_t bytes)
{
	if (s->bytes == 0) {
		budget_set(b, s, bytes);
		return;
	}
	b->bytes += bytes - s->bytes;
	s->bytes = bytes;
}

static bool evict_shares(struct budget *b, size_t bytes_max, uint64_t idle_ms)
{
	while (b->bytes > bytes_max) {
		struct budget_share *s = b->shares;

		while (s != NULL && s->evict == NULL)
			s = s->next;
		if (s == NULL || clock_mono_ms() - s->progress_ms < idle_ms)
			return false;
		budget_set(b, s, 0);
		s->evict(s->ctx);
	}
	return true;
}

/* The largest share is not counted, so that one slow client never makes others wait. */
bool budget_make_room(struct budget *b)
{
	const struct budget_share *s;
	size_t largest = 0;

	DL_FOREACH (b->shares, s)
		largest = MAX(largest, s->bytes);
	return evict_shares(b, ROOM_BYTES + largest, STALLED_MS);
}

void budget_enforce(struct budget *b, size_t bytes_max)
{
	(void)evict_shares(b, bytes_max, 0);
}
