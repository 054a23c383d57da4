/* Sums the event counters of many runs, and checks them against their minimums. See coverage.h. */
#include "coverage.h"

#include <stdio.h>
#include <string.h>
#include "loads.h"

#define RUNS_FOR_MINIMUMS 500u
#define RUNS_FOR_PAIRS    2000u
#define PAIRS_PERCENT     90u

#define COUNTER(field, name, least)                                                                \
	[offsetof(struct sim_totals, field) / sizeof(uint64_t)] = {name, least}

/* The name and the required minimum of each counter. Each minimum is far below the average, because a few runs produce
 * most events of each kind, so the sums vary widely. */
static const struct counter {
	const char *name;
	uint64_t least; /* the minimum count per 10,000 runs */
} counters[SIM_TOTALS] = {
        COUNTER(steps, "steps", 10000000),
        COUNTER(syscalls, "system calls", 90000),
        COUNTER(stale, "system calls that failed with ESTALE", 70),
        COUNTER(elections, "elections", 8000),
        COUNTER(transfers, "leadership transfers", 700),
        COUNTER(changes, "changes of members", 10000),
        COUNTER(committed, "entries committed", 600000),
        COUNTER(answered, "answers checked", 100000),
        COUNTER(crashes, "crashes", 7000),
        COUNTER(wiped, "disks lost", 100),
        COUNTER(refused, "nodes that refused a damaged disk", 8),
        COUNTER(cuts, "deletions of old log entries", 40000),
        COUNTER(snapshots, "snapshots installed", 1000),
        COUNTER(former, "snapshots from former leaders", 50),
        COUNTER(expired, "sessions expired", 6000),
        COUNTER(waits, "lock requests that had to wait", 20000),
        COUNTER(full, "full disks", 600),
        COUNTER(cached, "cached reads", 100000),
        COUNTER(kernel_cached, "calls answered by the kernel", 100000),
        COUNTER(local_locks, "locks taken without a commit", 200),
        COUNTER(not_sent, "changes that altered nothing, and were not sent", 500),
        COUNTER(not_made, "refused changes checked", 5000),
        COUNTER(forwarded, "forwarded connections", 5000),
        COUNTER(joined, "hosts joined", 6000),
        COUNTER(turned_away, "joins refused", 300),
        COUNTER(revoked, "hosts removed", 500),
        COUNTER(renewed, "certificates renewed", 1000),
        COUNTER(authorities, "authorities replaced", 200),
        COUNTER(rules, "changes of rights", 700),
        COUNTER(allowed, "operations allowed", 100000),
        COUNTER(forbidden, "operations forbidden", 30000),
        COUNTER(events, "events checked", 100000),
        COUNTER(points, "points", 100000),
        /* Too rare for a minimum. */
        COUNTER(samples, "samples", 0),
        COUNTER(dropped, "points dropped", 70000),
        COUNTER(points_read, "points read", 90000),
        COUNTER(not_kept, "contents not kept", 20000),
        COUNTER(large_read, "large files read from snapshots", 100),
        COUNTER(restored, "files restored", 1000),
        COUNTER(scrubs, "scrubbed disks searched", 200),
        COUNTER(versions_kept, "versions kept", 200000),
        COUNTER(versions_left_out, "versions left out", 200),
        COUNTER(versions_defended, "versions found beside a hog", 9000),
        COUNTER(moves, "moves of nodes", 200),
        COUNTER(old_states, "starts from an old protocol version", 80),
        COUNTER(decisions, "decisions applied", 9000),
        COUNTER(voided, "void entries applied", 1000),
        COUNTER(spoiled, "spoiled stores", 10),
        COUNTER(repairs, "repaired stores", 10),
        COUNTER(rollbacks, "nodes rolled back", 100),
        COUNTER(thawed, "with their memory", 60),
        COUNTER(noticed, "rollbacks noticed", 30),
        COUNTER(forged, "forged states", 10),
        COUNTER(diverged, "diverged nodes", 10),
        COUNTER(splits, "clusters without an agreeing majority", 4),
        COUNTER(overwritten, "states lost without a report", 30),
        COUNTER(clones, "clones", 20),
        COUNTER(recovered_clones, "recovered clones that reach their cluster", 30),
        /* A few runs have nearly all of these, so a kept plan checks them instead. */
        COUNTER(clones_accepted, "connections accepted from clones", 0),
        COUNTER(ages, "ages of standbys checked", 2000),
        COUNTER(switchovers, "switchovers", 200),
        COUNTER(takeovers, "takeovers", 10),
        COUNTER(preferred, "preferred leaders that stayed", 40),
        COUNTER(verdicts, "verdicts checked", 400),
        COUNTER(tried_failures, "failures that a verdict has allowed", 20),
        COUNTER(advised, "problems that doctor has found", 100),
        COUNTER(rebuilds, "advised rebuilds", 4),
        COUNTER(recoveries, "advised recoveries", 4),
        COUNTER(carried, "reports that clients have carried", 1000),
        COUNTER(saved, "backups of left-out changes", 60),
        COUNTER(merges, "merges", 20),
        COUNTER(conflicts, "conflicts of merges", 10),
        COUNTER(rejoins, "advised rejoins", 20),
        COUNTER(closed, "splits closed for lost nodes", 5),
        COUNTER(split_brains, "split brains that both sides report", 1),
        COUNTER(comebacks, "stopped sides that continue", 3),
        COUNTER(side_answers, "answers checked during disasters", 2000),
        COUNTER(followed, "clients that change sides", 40),
        COUNTER(deployments, "deployments", 800),
        COUNTER(sync_turns, "turns of syncing hosts", 1000),
        COUNTER(sync_returns, "returns to the last good version", 200),
        COUNTER(sync_crashes, "crashes in a test", 60),
        COUNTER(sync_broken, "services that stay broken after a rollback", 5),
        COUNTER(sync_late_failures, "versions that fail after their test", 2),
        COUNTER(sync_starts, "services that sync starts again", 5),
        COUNTER(sync_cuts, "versions that cut their host off", 5),
        COUNTER(sync_clones, "clones of syncing hosts", 3),
        COUNTER(sync_deletions, "deletions of reports", 5),
        COUNTER(sync_repairs, "local edits that sync reverts", 3),
        /* Too rare for a minimum; a kept plan checks them instead. */
        COUNTER(sync_lags, "syncing hosts that lack a module", 0),
        COUNTER(sync_from_history, "versions synced from the history", 19),
        COUNTER(undone, "undos done", 300),
        COUNTER(undos_refused, "undos refused", 600),
        COUNTER(undo_gaps, "of these for a missing version", 70),
        COUNTER(undos_locked_out, "undos refused for a lock", 20),
        COUNTER(undos_under_lock, "undos under the caller's lock", 20),
        COUNTER(undo_rivals, "locks refused during an undo", 40),
        COUNTER(undos_overlapping, "undos of overlapping commands", 20),
        COUNTER(undos_after_vanishing, "undos after files have vanished", 20),
        COUNTER(returns, "returns of absent voters", 30),
        COUNTER(sliced, "entries that spanned turns", 20000),
        COUNTER(poor_lines, "poor lines", 400),
        COUNTER(pieces, "pieces of frames", 8000),
        COUNTER(transferred, "transfers over poor lines", 30),
        COUNTER(named_links, "poor links named", 4),
        COUNTER(starts_without_room, "starts without room", 60),
        COUNTER(shrunk_disks, "shrunk disks measured", 10000),
        COUNTER(as_init, "runs with certificates, history and saved copies", 5000),
        COUNTER(local_cached, "cached reads with read=local", 100000),
        COUNTER(handovers, "handovers of mounts", 10000),
        COUNTER(api_calls, "calls of etcd's API checked", 20000),
        COUNTER(api_events, "events of etcd's watches checked", 10000),
        COUNTER(api_locks, "etcd's locks and elections won", 500),
        COUNTER(api_expired, "etcd's leases expired", 100),
        COUNTER(api_not_made, "changes that etcd's API refused", 200),
        COUNTER(api_mid_entry, "calls of etcd's API that met a paused entry", 500),
        COUNTER(copies_checked, "saved copies checked", 30000),
        COUNTER(stale_answers, "reads that a saved copy answered in an outage", 10000),
        COUNTER(copies_loaded, "saved copies loaded", 5000),
        COUNTER(covers, "covers of byte ranges", 50),
        COUNTER(claimed_ranges, "byte ranges claimed", 100),
        COUNTER(locks_inherited, "locks that survived a suspension", 20),
        COUNTER(locks_contested, "suspended locks that were lost", 20),
        COUNTER(failed_calls, "calls that failed in an outage", 10000),
        COUNTER(waited_calls, "calls that waited through an outage", 2000),
        COUNTER(refused_updates, "updates that failed with ESTALE", 20),
        COUNTER(lost_batch_locks, "locks that batches lost", 400),
        COUNTER(fenced_calls, "calls that a lost lock fenced", 1000),
        COUNTER(changes_after_resume, "changes under an inherited lock", 100),
        COUNTER(locked_appends, "positions checked after an append", 500),
        COUNTER(refused_directory_locks, "calls refused for the lock of a directory", 20),
        COUNTER(excused_timeouts, "runs with an excuse for a timeout", 0),
        COUNTER(doubted_timeouts, "of these not only for a short one", 0),
};

void coverage_add(struct coverage *c, const struct sim *s)
{
	c->runs++;
	for (size_t i = 0; i < SIM_TOTALS; i++)
		c->totals[i] += ((const uint64_t *)&s->totals)[i];
	for (size_t i = 0; i < n_excuses; i++) {
		c->excuse_uses[i] += excuses[i]->n_uses;
		c->excuse_runs[i] += excuses[i]->n_uses > 0;
	}
	for (size_t i = 0; i < PLAN_FIELDS; i++)
		c->met[i] |= s->met[i];
}

uint64_t coverage_count(const struct sim *s, const char *name)
{
	for (size_t i = 0; i < SIM_TOTALS; i++)
		if (strcmp(counters[i].name, name) == 0)
			return ((const uint64_t *)&s->totals)[i];
	return 0;
}

void coverage_print(const struct coverage *c)
{
	for (size_t i = 0; i < SIM_TOTALS; i++)
		(void)printf("%llu %s%s", ull(c->totals[i]), counters[i].name,
		             i + 1 < SIM_TOTALS ? ", " : "\n");
	for (size_t i = 0; i < n_excuses; i++)
		if (c->excuse_runs[i] > 0 || c->runs >= RUNS_FOR_MINIMUMS)
			(void)printf("%s %-36s %-11s %10llu uses in %llu runs\n",
			             excuses[i]->is_lifted ? "lifted" : "excuse", excuses[i]->name,
			             excuse_kind_name(excuses[i]->kind), ull(c->excuse_uses[i]),
			             ull(c->excuse_runs[i]));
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
