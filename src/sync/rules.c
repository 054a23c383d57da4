#include "rules.h"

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
	if (id != 0 && r->testing.id == id && r->good.id != id && !sync_host_is_testing(h) &&
	    !sync_is_forgiven(order, id, r->test_index))
		return SYNC_LOST_IN_TEST;
	return NULL;
}

/* Whether a request of `raftctl rollout urgent` (`order`) applies to the version `id`. The request expires once any
 * host has accepted a later version as final. Without this expiry, the request would apply again whenever the directory
 * returned to version `id`, for example after a file was added and then removed. */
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

bool sync_is_settled(const struct sync_board *b, uint64_t id)
{
	for (size_t i = 0; i < b->n; i++)
		if (sync_host_takes_turns(b->hosts[i]) && b->hosts[i]->report.settled.id == id)
			return true;
	return false;
}

bool sync_others_reject(const struct sync_board *b, const struct sync_order *order, uint64_t id,
                        const struct sync_host *h)
{
	for (size_t i = 0; i < b->n; i++)
		if (b->hosts[i] != h && sync_host_takes_turns(b->hosts[i]) &&
		    sync_host_failure(b->hosts[i], order, id) != NULL)
			return !sync_is_settled(b, id) && !sync_is_urgent(b, order, id);
	return false;
}

bool sync_is_rejected(const struct sync_board *b, const struct sync_order *order, uint64_t id)
{
	return sync_others_reject(b, order, id, NULL);
}

bool sync_has_passed(const struct sync_board *b, uint64_t id)
{
	for (size_t i = 0; i < b->n; i++)
		if (sync_host_takes_turns(b->hosts[i]) && b->hosts[i]->report.good.id == id)
			return true;
	return sync_is_settled(b, id);
}

/* Whether host `h` may load the version `id`: the version is not rejected, and has not failed on `h`. If `h` is NULL,
 * check only that the version is not rejected. */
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
		if (!sync_host_takes_turns(b->hosts[i]))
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

bool sync_must_roll_back(const struct sync_board *b, const struct sync_order *order,
                         const struct sync_host *h)
{
	const struct sync_report *r = &h->report;

	return r->settled_copy != 0 && r->good.id != r->settled.id &&
	       sync_host_failure(h, order, r->settled.id) == NULL &&
	       sync_is_rejected(b, order, r->good.id);
}

struct sync_version sync_target(const struct sync_board *b, const struct sync_tree *head,
                                const struct sync_host *h)
{
	const uint64_t id = head->version.id;

	if (!sync_host_takes_turns(h) || h->report.settled.id == id)
		return head->version;
	/* If the host runs a rejected version, and the current version has not passed on any host yet, the host rolls
	 * back before it tests the current version. */
	if (may_load(b, &head->order, id, h) &&
	    (sync_has_passed(b, id) || !sync_must_roll_back(b, &head->order, h)))
		return head->version;
	return find_newest_passed(b, &head->order, h);
}

bool sync_may_settle(const struct sync_board *b, const struct sync_order *order, uint64_t id)
{
	if (sync_is_rejected(b, order, id))
		return false;
	if (sync_is_urgent(b, order, id) || sync_is_settled(b, id))
		return true;
	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *h = b->hosts[i];

		if (sync_host_is_unknown(h) ||
		    (sync_host_can_test(b, h) && h->report.good.id != id))
			return false;
	}
	return !b->is_excerpt;
}

static bool is_later(const struct sync_version *v, const struct sync_version *than)
{
	return v->id != than->id && v->seen > than->seen;
}

bool sync_is_outrun(const struct sync_board *b, const struct sync_host *h)
{
	uint64_t first = 0;

	for (size_t i = 0; i < b->n; i++) {
		const struct sync_version *v = &b->hosts[i]->report.good;

		if (!sync_host_takes_turns(b->hosts[i]) || !is_later(v, &h->report.good))
			continue;
		if (first != 0 && first != v->id)
			return true;
		first = v->id;
	}
	return false;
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
