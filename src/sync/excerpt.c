#include "excerpt.h"

#include "turns.h"

/* The file .shortlist names one host for each of the NEWEST_VERSIONS newest versions that hosts are running. With three
 * versions, a host can detect that it is two versions behind (sync_is_outrun()), and can find the version to roll back
 * to if the newest one is rejected. */
#define NEWEST_VERSIONS 3u

static bool is_needed(const struct sync_host *h, const struct sync_version *settled)
{
	const struct sync_report *r = &h->report;

	if (!h->is_valid)
		return h->is_needed;
	for (size_t i = 0; sync_host_takes_turns(h) && i < r->n_failures; i++)
		if (r->failures[i].id != settled->id && r->failures[i].index > settled->seen)
			return true;
	return sync_host_uses_turn(h);
}

static void add_newest_versions(struct sync_shortlist *l, const struct sync_board *b)
{
	uint64_t ids[NEWEST_VERSIONS] = {0};

	for (size_t k = 0; k < NEWEST_VERSIONS; k++) {
		const struct sync_host *best = NULL;

		for (size_t i = 0; i < b->n; i++) {
			const struct sync_host *h = b->hosts[i];
			bool is_new = sync_host_takes_turns(h);

			for (size_t j = 0; j <= k; j++)
				is_new &= h->report.good.id != ids[j];
			if (is_new &&
			    (best == NULL || h->report.good.seen > best->report.good.seen))
				best = h;
		}
		if (best == NULL)
			return;
		ids[k] = best->report.good.id;
		(void)sync_shortlist_add(l, best->name, false);
	}
}

static void add_examples(struct sync_shortlist *l, const struct sync_board *b)
{
	bool has_healthy_host = false, has_settled_host = false;

	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *h = b->hosts[i];
		const struct sync_report *r = &h->report;
		const bool has_last_good =
		        r->settled.id == b->last_good.id && r->settled.seen == b->last_good.seen;

		if (!sync_host_takes_turns(h))
			continue;
		if (r->n_failures > 0 || r->testing.id != 0 || r->suspect != 0 ||
		    (!has_healthy_host && sync_host_can_test(b, h)) ||
		    (!has_settled_host && has_last_good))
			(void)sync_shortlist_add(l, h->name, false);
		has_settled_host |= has_last_good;
		has_healthy_host |= sync_host_can_test(b, h);
	}
	add_newest_versions(l, b);
}

struct sync_shortlist sync_choose_shortlist(const struct sync_board *b, size_t few_hosts)
{
	struct sync_shortlist l = {.running = b->is_excerpt ? b->shortlist.running : 0,
	                           .id = b->shortlist.id,
	                           .begun = b->shortlist.begun};

	for (size_t i = 0; !b->is_excerpt && b->n > few_hosts && i < b->n; i++)
		l.running += sync_host_is_up(b->hosts[i]) && sync_host_takes_turns(b->hosts[i]);
	for (size_t i = 0; i < b->n; i++)
		if (is_needed(b->hosts[i], &b->last_good))
			(void)sync_shortlist_add(&l, b->hosts[i]->name, true);
	if (l.running > 0)
		add_examples(&l, b);
	return l;
}
