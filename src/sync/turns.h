/* Decides when a host may load a version in a rolling update, based on the status reports of all hosts (report.h). Only
 * a limited number of hosts may do so at a time. Each needs an *update slot*, which the code calls a turn.
 * docs/internals/sync.md explains the rules. */
#ifndef RFS_SYNC_TURNS_H
#define RFS_SYNC_TURNS_H

#include "rules.h"

/* Whether the host holds an update slot. A host that is testing or broken keeps its slot even while it is down. The
 * exception is a report that release 1.1.0 wrote (keeps_turn == 0): its host holds a slot only while it is up and testing.
 * Without this exception, a stale status report from such a host could block a rollout. */
static inline bool sync_host_uses_turn(const struct sync_host *h)
{
	if (h->report.keeps_turn == 0)
		return sync_host_takes_turns(h) && sync_host_is_testing(h);
	return h->report.testing.id != 0 || h->report.health == SYNC_BROKEN;
}

/* Why a host may not test a version yet, and which other host it is waiting for. */
struct sync_obstacle {
	enum sync_obstacle_kind {
		SYNC_WAITS_FOR_NOBODY,
		SYNC_WAITS_FOR_TEST,
		SYNC_WAITS_FOR_CANARY,
		SYNC_WAITS_FOR_FIRST, /* `host` should test the version first */
		SYNC_WAITS_FOR_REPORT,
		SYNC_WAITS_FOR_LOST, /* `host` went down during its test */
		SYNC_WAITS_FOR_BROKEN,
	} kind;
	const struct sync_host *host;
};

/* Whether the obstacle `o` is caused by a host that is broken or down. Such an obstacle remains until that host
 * recovers, or an administrator intervenes. */
static inline bool sync_obstacle_lasts(const struct sync_obstacle *o)
{
	return o->kind == SYNC_WAITS_FOR_BROKEN || (o->host != NULL && !sync_host_is_up(o->host));
}

/* Whether host `h` needs no slot for the version `id`. An urgent order covers only the first attempt to load it. */
bool sync_skips_turn(const struct sync_board *b, const struct sync_order *order, uint64_t id,
                     const struct sync_host *h);
/* Returns what currently prevents host `h` from testing the version `id`. */
struct sync_obstacle sync_find_obstacle(const struct sync_board *b, const struct sync_order *order,
                                        uint64_t id, const struct sync_host *h);
/* Whether sync_host_can_test() is true for any host other than `h`. */
bool sync_others_can_test(const struct sync_board *b, const struct sync_host *h);
bool sync_is_anybody_testing(const struct sync_board *b);

#endif
