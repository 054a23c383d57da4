/* See coverage.h. */
#include "coverage.h"

#include <stdio.h>
#include "loads.h"

#define RUNS_FOR_MINIMUMS 200u
#define RUNS_FOR_PAIRS    2000u
#define PAIRS_PERCENT     90u

#define COUNTER(field, name, least)                                                                \
	[offsetof(struct sim_totals, field) / sizeof(uint64_t)] = {name, least}

/* A minimum is far below the average, because a few runs make most events of each kind. */
static const struct counter {
	const char *name;
	uint64_t least; /* in 10,000 runs */
} counters[SIM_TOTALS] = {
        COUNTER(steps, "steps", 0),
        COUNTER(syscalls, "system calls", 0),
        COUNTER(stale, "system calls that failed with ESTALE", 0),
        COUNTER(elections, "elections", 0),
        COUNTER(transfers, "leadership transfers", 0),
        COUNTER(changes, "changes of members", 0),
        COUNTER(committed, "entries committed", 0),
        COUNTER(answered, "answers checked", 0),
        COUNTER(crashes, "crashes", 0),
        COUNTER(wiped, "disks lost", 0),
        COUNTER(refused, "nodes that refused a damaged disk", 0),
        COUNTER(cuts, "deletions of old log entries", 0),
        COUNTER(snapshots, "snapshots installed", 0),
        COUNTER(former, "snapshots from former leaders", 0),
        COUNTER(expired, "sessions expired", 0),
        COUNTER(waits, "lock requests that had to wait", 0),
        COUNTER(full, "full disks", 0),
        COUNTER(cached, "cached reads", 0),
        COUNTER(kernel_cached, "calls answered by the kernel", 0),
        COUNTER(local_locks, "locks taken without a commit", 0),
        COUNTER(not_made, "refused changes checked", 0),
        COUNTER(forwarded, "forwarded connections", 0),
        COUNTER(joined, "hosts joined", 0),
        COUNTER(turned_away, "joins refused", 0),
        COUNTER(revoked, "hosts removed", 0),
        COUNTER(renewed, "certificates renewed", 0),
        COUNTER(authorities, "authorities replaced", 0),
        COUNTER(rules, "changes of rights", 0),
        COUNTER(allowed, "operations allowed", 0),
        COUNTER(forbidden, "operations forbidden", 0),
        COUNTER(events, "events checked", 0),
        COUNTER(points, "points", 0),
        COUNTER(samples, "samples", 0),
        COUNTER(dropped, "points dropped", 0),
        COUNTER(points_read, "points read", 0),
        COUNTER(not_kept, "contents not kept", 0),
        COUNTER(restored, "files restored", 0),
        COUNTER(scrubs, "scrubbed disks searched", 0),
        COUNTER(versions_kept, "versions kept", 0),
        COUNTER(versions_left_out, "versions left out", 0),
        COUNTER(versions_defended, "versions found beside a hog", 0),
        COUNTER(moves, "moves of nodes", 0),
        COUNTER(decisions, "decisions applied", 0),
        COUNTER(voided, "void entries applied", 0),
        COUNTER(spoiled, "spoiled stores", 0),
        COUNTER(repairs, "repaired stores", 0),
        COUNTER(rollbacks, "nodes rolled back", 0),
        COUNTER(thawed, "with their memory", 0),
        COUNTER(noticed, "rollbacks noticed", 0),
        COUNTER(forged, "forged states", 0),
        COUNTER(diverged, "diverged nodes", 0),
        COUNTER(splits, "clusters without an agreeing majority", 0),
        COUNTER(overwritten, "states lost without a report", 0),
        COUNTER(clones, "clones", 0),
        COUNTER(clones_accepted, "connections accepted from clones", 0),
        COUNTER(verdicts, "verdicts checked", 0),
        COUNTER(tried_failures, "failures that a verdict has allowed", 0),
        COUNTER(advised, "problems that doctor has found", 0),
        COUNTER(rebuilds, "advised rebuilds", 0),
        COUNTER(recoveries, "advised recoveries", 0),
        COUNTER(deployments, "deployments", 0),
        COUNTER(undone, "undos done", 0),
        COUNTER(undos_refused, "undos refused", 0),
        COUNTER(undo_gaps, "of these for a missing version", 0),
        COUNTER(returns, "returns of absent voters", 0),
        COUNTER(sliced, "entries that spanned turns", 0),
        COUNTER(poor_lines, "poor lines", 0),
        COUNTER(pieces, "pieces of frames", 0),
        COUNTER(transferred, "transfers over poor lines", 0),
        COUNTER(named_links, "poor links named", 0),
        COUNTER(starts_without_room, "starts without room", 0),
        COUNTER(shrunk_disks, "shrunk disks measured", 0),
        COUNTER(as_init, "runs with certificates, history and saved copies", 0),
        COUNTER(local_cached, "cached reads with read=local", 0),
        COUNTER(handovers, "handovers of mounts", 0),
        COUNTER(api_calls, "calls of etcd's API checked", 0),
        COUNTER(api_events, "events of etcd's watches checked", 0),
        COUNTER(api_locks, "etcd's locks and elections won", 0),
        COUNTER(api_expired, "etcd's leases expired", 0),
        COUNTER(api_not_made, "changes that etcd's API refused", 0),
        COUNTER(api_mid_entry, "calls of etcd's API that met a paused entry", 0),
        COUNTER(copies_checked, "saved copies checked", 0),
        COUNTER(stale_answers, "reads that a saved copy answered in an outage", 0),
        COUNTER(copies_loaded, "saved copies loaded", 0),
};

void coverage_add(struct coverage *c, const struct sim *s)
{
	unsigned working = 0;

	c->runs++;
	for (size_t i = 0; i < SIM_TOTALS; i++)
		c->totals[i] += ((const uint64_t *)&s->totals)[i];
	for (unsigned i = 0; i < SIM_LOADS; i++)
		working |= s->loads[i].has_worked ? 1U << i : 0;
	for (size_t i = 0; i < PLAN_FIELDS; i++)
		c->met[i] |= s->met[i] & working;
}

void coverage_print(const struct coverage *c)
{
	for (size_t i = 0; i < SIM_TOTALS; i++)
		(void)printf("%llu %s%s", ull(c->totals[i]), counters[i].name,
		             i + 1 < SIM_TOTALS ? ", " : "\n");
}

static unsigned judge_counters(const struct coverage *c)
{
	unsigned n_failed = 0;

	for (size_t i = 0; i < SIM_TOTALS; i++) {
		const uint64_t least = counters[i].least * c->runs / 10000;

		if (c->totals[i] >= least)
			continue;
		(void)printf("coverage FAILED: %llu %s, but %llu runs must have %llu\n",
		             ull(c->totals[i]), counters[i].name, ull(c->runs), ull(least));
		n_failed++;
	}
	return n_failed;
}

struct pairs {
	unsigned all, met, excepted;
};

static void count_pairs(const struct coverage *c, unsigned load, struct pairs *n)
{
	const size_t field = load_kinds[load]->setting;
	bool has_line = false;

	for (size_t fault = 0; fault < PLAN_FIELDS; fault++) {
		if (sim_settings[fault].kind != SETTING_FAULT)
			continue;
		n->all++;
		if ((c->met[fault] >> load & 1) != 0) {
			n->met++;
		} else if (exceptions_find(field, fault) != NULL) {
			n->excepted++;
		} else {
			if (!has_line)
				(void)printf("pairs: %s has not met", sim_settings[field].name);
			(void)printf(" %s", sim_settings[fault].name);
			has_line = true;
		}
	}
	if (has_line)
		(void)printf("\n");
}

static unsigned judge_pairs(const struct coverage *c)
{
	struct pairs n = {0};

	for (unsigned load = 0; load < SIM_LOADS; load++)
		if (sim_settings[load_kinds[load]->setting].kind == SETTING_LOAD)
			count_pairs(c, load, &n);
	(void)printf("pairs: %u of %u pairs of load and fault have met; %u others are exceptions\n",
	             n.met, n.all, n.excepted);
	if (c->runs < RUNS_FOR_PAIRS || 100 * n.met >= PAIRS_PERCENT * n.all)
		return 0;
	(void)printf("coverage FAILED: fewer than %u %% of the pairs have met\n", PAIRS_PERCENT);
	return 1;
}

unsigned coverage_judge(const struct coverage *c)
{
	return c->runs < RUNS_FOR_MINIMUMS ? 0 : judge_pairs(c) + judge_counters(c);
}
