/* A ring of digests, in which a log index selects the slot. */
#include "digests.h"

void digests_clear(struct digests *d)
{
	d->first = d->next = 0;
}

void digests_record(struct digests *d, const struct store *store)
{
	struct store_digest now;

	store_get_digest(store, &now);
	if (now.pos.index > d->next) /* a restart or a Raft snapshot has skipped entries */
		d->first = now.pos.index;
	d->next = now.pos.index + 1;
	d->values[now.pos.index % DIGESTS_MAX] = now.value;
}

bool digests_find(const struct digests *d, raft_index index, uint64_t *value)
{
	if (index < d->first || index >= d->next || d->next - index > DIGESTS_MAX)
		return false;
	*value = d->values[index % DIGESTS_MAX];
	return true;
}
