#include "rules.h"

#include "../base/minmax.h"

static bool takes_turns(const struct sync_host *h)
{
	return h->report.turns > 0;
}

static bool can_test(const struct sync_host *h)
{
	return takes_turns(h) && sync_host_is_up(h) && h->report.problem[0] == '\0';
}

/* Such a host has just started, or will repair its report in a moment. It may be testing, or may have failed. */
static bool is_unknown(const struct sync_host *h)
{
	return sync_host_is_up(h) && !h->is_valid;
}

bool sync_is_forgiven(const struct sync_order *order, uint64_t id, uint64_t index)
{
	return order->id == id && order->index > index;
}

const char *sync_host_failure(const struct sync_host *h, const struct sync_order *order,
                              uint64_t id)
{
	const struct sync_report *r = &h->report;
	const struct sync_failure *f = sync_report_failure(r, id);

	if (f != NULL && !sync_is_forgiven(order, id, f->index))
		return f->message;
	if (id != 0 && r->testing.id == id && !sync_host_is_testing(h) &&
	    !sync_is_forgiven(order, id, r->test_index))
		return SYNC_LOST_IN_TEST;
	return NULL;
}

/* The directory can return to an earlier version, if a new file is removed again. An old order does not apply then. */
bool sync_is_urgent(const struct sync_board *b, const struct sync_order *order, uint64_t id)
{
	if (order->kind != SYNC_URGENT || order->id != id)
		return false;
	for (size_t i = 0; i < b->n; i++)
		if (b->hosts[i]->report.settled.id != id &&
		    b->hosts[i]->report.settled.seen > order->index)
			return false;
	return true;
}

static size_t count_settled(const struct sync_board *b, uint64_t id)
{
	size_t n = 0;

	for (size_t i = 0; i < b->n; i++)
		n += takes_turns(b->hosts[i]) && b->hosts[i]->report.settled.id == id;
	return n;
}

bool sync_others_reject(const struct sync_board *b, const struct sync_order *order, uint64_t id,
                        const struct sync_host *h)
{
	size_t failures = 0;

	for (size_t i = 0; i < b->n; i++)
		failures += b->hosts[i] != h && takes_turns(b->hosts[i]) &&
		            sync_host_failure(b->hosts[i], order, id) != NULL;
	return failures > 0 && failures >= count_settled(b, id) && !sync_is_urgent(b, order, id);
}

bool sync_is_rejected(const struct sync_board *b, const struct sync_order *order, uint64_t id)
{
	return sync_others_reject(b, order, id, NULL);
}

bool sync_has_passed(const struct sync_board *b, uint64_t id)
{
	for (size_t i = 0; i < b->n; i++)
		if (takes_turns(b->hosts[i]) && b->hosts[i]->report.good.id == id)
			return true;
	return count_settled(b, id) > 0;
}

/* `h` may be NULL. */
static bool may_load(const struct sync_board *b, const struct sync_order *order, uint64_t id,
                     const struct sync_host *h)
{
	return (h == NULL || sync_host_failure(h, order, id) == NULL) &&
	       !sync_is_rejected(b, order, id);
}

static void prefer_newer(const struct sync_board *b, const struct sync_order *order,
                         const struct sync_host *h, const struct sync_version *v,
                         struct sync_version *best)
{
	if (v->id != 0 && v->seen > best->seen &&
	    (v->id == best->id || may_load(b, order, v->id, h)))
		*best = *v;
}

static struct sync_version find_newest_passed(const struct sync_board *b,
                                              const struct sync_order *order,
                                              const struct sync_host *h)
{
	struct sync_version best = h != NULL ? h->report.settled : (struct sync_version){0};

	for (size_t i = 0; i < b->n; i++) {
		if (!takes_turns(b->hosts[i]))
			continue;
		prefer_newer(b, order, h, &b->hosts[i]->report.settled, &best);
		prefer_newer(b, order, h, &b->hosts[i]->report.good, &best);
	}
	return best;
}

struct sync_version sync_newest_passed(const struct sync_board *b, const struct sync_order *order)
{
	return find_newest_passed(b, order, NULL);
}

struct sync_version sync_target(const struct sync_board *b, const struct sync_tree *head,
                                const struct sync_host *h)
{
	const uint64_t id = head->version.id;

	if (!takes_turns(h) || h->report.settled.id == id || may_load(b, &head->order, id, h))
		return head->version;
	return find_newest_passed(b, &head->order, h);
}

bool sync_may_settle(const struct sync_board *b, const struct sync_order *order, uint64_t id)
{
	if (sync_is_rejected(b, order, id))
		return false;
	if (sync_is_urgent(b, order, id) || count_settled(b, id) > 0)
		return true;
	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *h = b->hosts[i];

		if (is_unknown(h) || (can_test(h) && h->report.good.id != id))
			return false;
	}
	return true;
}

bool sync_others_can_test(const struct sync_board *b, const struct sync_host *h)
{
	for (size_t i = 0; i < b->n; i++)
		if (b->hosts[i] != h && can_test(b->hosts[i]))
			return true;
	return false;
}

static bool has_failed_lately(const struct sync_host *h)
{
	const struct sync_report *r = &h->report;

	return r->n_failures > 0 && r->failures[r->n_failures - 1].index > r->good.seen;
}

bool sync_must_yield(const struct sync_board *b, const struct sync_order *order, uint64_t id,
                     const struct sync_host *h)
{
	if (has_failed_lately(h) || sync_has_passed(b, id))
		return false;
	for (size_t i = 0; i < b->n; i++)
		if (can_test(b->hosts[i]) && has_failed_lately(b->hosts[i]) &&
		    sync_host_failure(b->hosts[i], order, id) == NULL)
			return true;
	return false;
}

/* If the hosts disagree about the number of turns, the lowest number among those that test applies. */
bool sync_has_free_turn(const struct sync_board *b, const struct sync_host *h)
{
	uint64_t taken = 0, turns = h->report.turns;

	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *other = b->hosts[i];

		if (is_unknown(other))
			return false;
		if (other != h && takes_turns(other) && sync_host_is_testing(other)) {
			taken++;
			turns = min_u64(turns, other->report.turns);
		}
	}
	return taken < turns;
}

static bool is_later(const struct sync_version *v, const struct sync_version *than)
{
	return v->id != than->id && v->seen > than->seen;
}

bool sync_has_later_version(const struct sync_board *b, const struct sync_version *v)
{
	for (size_t i = 0; i < b->n; i++) {
		const struct sync_report *r = &b->hosts[i]->report;

		if (is_later(&r->good, v) || is_later(&r->settled, v) || is_later(&r->testing, v))
			return true;
		for (size_t k = 0; k < r->n_failures; k++)
			if (r->failures[k].id != v->id && r->failures[k].index > v->seen)
				return true;
	}
	return false;
}

bool sync_head_is_stale(const struct sync_board *b, const struct sync_tree *head)
{
	return sync_has_later_version(b, &head->version);
}
