/* Compares logs in the tree of all entries (watch.h). This needs no running cluster, so a unit test links this file. */
#include "watch.h"

bool watch_contains(const struct watch_entry *end, const struct watch_entry *e)
{
	while (end != NULL && end->pos.index > e->pos.index)
		end = end->before;
	return end == e;
}

const struct watch_entry *watch_find_lost(const struct sim_seen *seen)
{
	/* An empty log needs its own case, because the log of a later epoch does not begin with entry 0. */
	const bool is_empty = seen->durable == NULL || seen->durable->pos.index == 0;

	if (seen->lost != NULL && (is_empty || watch_contains(seen->lost, seen->durable)))
		return seen->lost;
	return seen->durable;
}
