#include "turns.h"

#include <string.h>
#include "../base/minmax.h"

bool sync_others_can_test(const struct sync_board *b, const struct sync_host *h)
{
	for (size_t i = 0; i < b->n; i++)
		if (b->hosts[i] != h && sync_host_can_test(b, b->hosts[i]))
			return true;
	return false;
}

bool sync_is_anybody_testing(const struct sync_board *b)
{
	for (size_t i = 0; i < b->n; i++)
		if (sync_host_takes_turns(b->hosts[i]) && sync_host_is_testing(b->hosts[i]))
			return true;
	return false;
}

/* ---- the first test of a version ---- */

static bool is_hurt(const struct sync_host *h)
{
	const struct sync_report *r = &h->report;

	return r->health == SYNC_BROKEN || r->suspect != 0 ||
	       (r->n_failures > 0 && r->failures[r->n_failures - 1].index > r->good.seen);
}

/* Whether host `other` should test a new version before host `h`. There are two rules:
 * 1. A host on which a version recently failed goes first.
 * 2. A host with an older version goes first, so that no host starves while the synced directory keeps changing.
 * Large fleets (shortlist.running > 0) skip rule 2: their hosts poll at random times, so each one gets its chance. */
static bool goes_before(const struct sync_board *b, const struct sync_host *other,
                        const struct sync_host *h)
{
	const struct sync_report *r = &other->report;
	const bool seeks_cure = sync_host_uses_turn(other) && r->health == SYNC_BROKEN &&
	                        sync_host_is_up(other) && r->problem[0] == '\0';

	if (is_hurt(h) || !(sync_host_can_test(b, other) || seeks_cure))
		return false;
	return is_hurt(other) ||
	       (b->shortlist.running == 0 && r->testing.id == 0 &&
	        r->good.id != h->report.good.id && r->good.seen < h->report.good.seen);
}

static struct sync_obstacle find_first_host(const struct sync_board *b,
                                            const struct sync_order *order, uint64_t id,
                                            const struct sync_host *h)
{
	struct sync_obstacle o = {0};

	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *other = b->hosts[i];

		if (other == h || !sync_host_takes_turns(other))
			continue;
		if (sync_host_is_testing(other) &&
		    (other->report.canary_ms > 0 || h->report.canary_ms > 0) &&
		    !sync_has_passed(b, other->report.testing.id))
			return (struct sync_obstacle){SYNC_WAITS_FOR_CANARY, other};
		if (goes_before(b, other, h) && sync_host_failure(other, order, id) == NULL)
			o = (struct sync_obstacle){SYNC_WAITS_FOR_FIRST, other};
	}
	return o;
}

/* ---- the number of update slots ---- */

/* A host needs an update slot to test a version, and --at-a-time sets the number of slots. If all slots are taken,
 * returns a host that holds one. If `h` and the slot holders have different values of --at-a-time, the lowest
 * applies. */
static struct sync_obstacle find_turn_user(const struct sync_board *b, const struct sync_host *h,
                                           bool is_rollback)
{
	uint64_t taken = 0, turns = h->report.turns;
	struct sync_obstacle o = {0};

	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *other = b->hosts[i];

		if (sync_host_is_unknown(other))
			return (struct sync_obstacle){SYNC_WAITS_FOR_REPORT, other};
		/* A host that wants to roll back ignores the slots held by broken or down hosts. Otherwise a bad
		 * version that broke enough hosts would block the rollback on all the others. */
		if (other == h || !sync_host_uses_turn(other) ||
		    (is_rollback && !sync_host_is_testing(other)))
			continue;
		taken++;
		turns = min_u64(turns, other->report.turns);
		if (sync_host_is_testing(other))
			o = (struct sync_obstacle){SYNC_WAITS_FOR_TEST, other};
		else if (o.host == NULL)
			o = (struct sync_obstacle){other->report.testing.id != 0
			                                   ? SYNC_WAITS_FOR_LOST
			                                   : SYNC_WAITS_FOR_BROKEN,
			                           other};
	}
	if (taken < turns)
		return (struct sync_obstacle){0};
	return o;
}

/* A broken host has its slot. But a failing backend can leave more hosts broken than there are slots, and they must not
 * all risk a version that has passed nowhere. So `h` counts the running tests, and the broken hosts with lower names. */
static struct sync_obstacle find_rival(const struct sync_board *b, const struct sync_host *h)
{
	uint64_t taken = 0;

	for (size_t i = 0; i < b->n; i++) {
		const struct sync_host *other = b->hosts[i];
		const bool is_testing = sync_host_is_testing(other);
		const bool is_ahead =
		        other->report.health == SYNC_BROKEN && strcmp(other->name, h->name) < 0;

		if (other == h || !sync_host_uses_turn(other) || !(is_testing || is_ahead))
			continue;
		if (++taken == h->report.turns)
			return (struct sync_obstacle){
			        is_testing ? SYNC_WAITS_FOR_TEST : SYNC_WAITS_FOR_BROKEN, other};
	}
	return (struct sync_obstacle){0};
}

bool sync_skips_turn(const struct sync_board *b, const struct sync_order *order, uint64_t id,
                     const struct sync_host *h)
{
	return sync_is_urgent(b, order, id) && h->report.good.id != id &&
	       sync_host_failure(h, order, id) == NULL;
}

struct sync_obstacle sync_find_obstacle(const struct sync_board *b, const struct sync_order *order,
                                        uint64_t id, const struct sync_host *h)
{
	struct sync_obstacle o = {0};

	if (!sync_host_takes_turns(h) || sync_skips_turn(b, order, id, h))
		return o;
	if (h->report.health == SYNC_BROKEN)
		return sync_has_passed(b, id) ? o : find_rival(b, h);
	if (!sync_has_passed(b, id))
		o = find_first_host(b, order, id, h);
	if (o.kind != SYNC_WAITS_FOR_CANARY) {
		const struct sync_obstacle user = find_turn_user(
		        b, h, id == h->report.settled.id && sync_must_roll_back(b, order, h));

		o = user.host != NULL ? user : o;
	}
	return o;
}
