/* Decides when the leader replicates a change that still waits for mounts, and finds out whether such a tentative entry
 * may be applied. */
#include "tentative.h"

#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"

/* Each time that a quorum confirms the leadership for reads (a *round*), the leader measures the round trip. It uses
 * the shortest of the last ROUNDS to 2 * ROUNDS measurements, because a busy machine inflates most of them. It proposes
 * no tentative entry before it has ROUNDS_MIN measurements. */
#define ROUNDS     64u
#define ROUNDS_MIN 8u
/* No later entry can be applied while a tentative entry is undecided. So the leader declares it void after two round
 * trips plus GRACE_MS. It then proposes no tentative entry for PAUSE_LEASES times the length of a cache lease. */
#define GRACE_MS     5u
#define PAUSE_LEASES 2u

struct tentative {
	struct core *core;
	struct leases *leases;

	/* The number of measured round trips, and the shortest one in each of the last two series of ROUNDS
	 * measurements. */
	uint64_t rounds, shortest_ns[2];
	uint64_t paused_until_ms;
	/* This leader's decisions (valid or void) about tentative entries, encoded, until tentative_propose() puts them
	 * into the log. */
	struct buf decisions;

	raft_index recovered; /* this node had applied the entries up to here before it restarted */
	/* From `ended_ms` on, no mount can use a cache lease of a term before `term`. */
	raft_term term;
	uint64_t ended_ms;
};

struct tentative *tentative_new(struct core *core, struct leases *leases)
{
	struct tentative *t = mem_zalloc(sizeof(*t));

	t->core = core;
	t->leases = leases;
	return t;
}

void tentative_free(struct tentative *t)
{
	rfs_check(t->decisions.data == NULL);
	free(t);
}

/* ---- the leader ---- */

void tentative_note_round(struct tentative *t, uint64_t took_ns)
{
	uint64_t *shortest_ns = &t->shortest_ns[t->rounds / ROUNDS % 2];

	rfs_check(core_leads(t->core));
	if (t->rounds++ % ROUNDS == 0 || took_ns < *shortest_ns)
		*shortest_ns = took_ns;
}

uint64_t tentative_offer_ms(const struct tentative *t)
{
	const uint64_t round_ns = t->rounds > ROUNDS ? min_u64(t->shortest_ns[0], t->shortest_ns[1])
	                                             : t->shortest_ns[0];
	const uint64_t now = core_now_ms(t->core);

	if (t->rounds < ROUNDS_MIN || round_ns < core_opts(t->core)->far_us * 1000ull ||
	    now < t->paused_until_ms)
		return 0;
	return now + 2 * round_ns / 1000000 + GRACE_MS;
}

void tentative_decide(struct tentative *t, raft_index index, enum decision fate)
{
	rfs_check(index > 0 && fate != DECISION_OPEN);
	decision_put(&t->decisions, index, fate);
	if (fate == DECISION_VOID)
		t->paused_until_ms = core_now_ms(t->core) +
		                     (uint64_t)PAUSE_LEASES * core_opts(t->core)->lease_ms;
}

void tentative_propose(struct tentative *t)
{
	const size_t n = t->decisions.len / DECISION_BYTES;
	struct raft_entry *entries;

	if (n == 0)
		return;
	rfs_check(t->decisions.len % DECISION_BYTES == 0);
	entries = mem_calloc(n, sizeof(*entries));
	for (size_t i = 0; i < n; i++)
		entries[i] = (struct raft_entry){.kind = RAFT_ENTRY_DECISION,
		                                 .len = DECISION_BYTES,
		                                 .data = t->decisions.data + i * DECISION_BYTES};
	if (core_step(t->core,
	              (struct raft_event){.kind = RAFT_EV_PROPOSE, .propose = {entries, n}}) == 0)
		buf_clear(&t->decisions);
	free(entries);
}

void tentative_clear(struct tentative *t)
{
	buf_free(&t->decisions);
}

/* ---- applying ---- */

void tentative_set_recovered(struct tentative *t, raft_index index)
{
	t->recovered = index;
}

/* Whether all cache leases that the leader of `term` has granted have ended. Call this only after an entry of a later
 * term is committed.
 *
 * Mounts have requested those leases before the later term began, and a lease runs from the time of its request. So
 * they all end within leases_hold_ms() after the first call. */
static bool have_leases_ended(struct tentative *t, raft_term term)
{
	struct raft_entry last;

	if (t->term <= term && wal_entry_at(core_wal(t->core), core_may_apply(t->core), &last)) {
		t->term = last.pos.term;
		t->ended_ms = core_now_ms(t->core) + leases_hold_ms(t->leases);
	}
	return core_now_ms(t->core) >= t->ended_ms ||
	       (core_leads(t->core) && leases_of_others_given_up(t->leases));
}

int tentative_judge_next(struct tentative *t, enum decision *fate, struct rfs_err *err)
{
	struct wal *wal = core_wal(t->core);
	struct raft_entry e;
	raft_index at;
	bool is_final;
	int rc;

	*fate = DECISION_VALID;
	if (!wal_entry_at(wal, core_applied(t->core) + 1, &e) || e.kind != RAFT_ENTRY_TENTATIVE)
		return 0;
	rfs_check(e.pos.index <= core_may_apply(t->core));
	rc = decision_find(wal, e.pos, fate, &at, err);
	if (rc != 0)
		return rc;
	/* A decision that is not committed can be lost when the leader changes. The tentative entry then counts as
	 * valid, because the old leader may have applied it. So a node may apply the entry as soon as its log has the
	 * decision "valid". But it may skip the entry only once the decision "void" is committed. */
	is_final = at <= core_may_apply(t->core);
	if (e.pos.index <= t->recovered)
		*fate = *fate == DECISION_VOID ? DECISION_VOID : DECISION_VALID;
	else if (*fate == DECISION_VOID && !is_final)
		*fate = DECISION_OPEN;
	else if (*fate == DECISION_OPEN && is_final && have_leases_ended(t, e.pos.term))
		*fate = DECISION_VALID;
	return 0;
}

uint64_t tentative_wake_ms(const struct tentative *t)
{
	return t->ended_ms > core_now_ms(t->core) ? t->ended_ms : UINT64_MAX;
}
