/* Counts the events that really happened in the simulator's runs, so that the test fails if the runs exercised too
 * little. */
#ifndef RFS_SIM_COVERAGE_H
#define RFS_SIM_COVERAGE_H

#include "excuses.h"
#include "plan.h"

struct sim;

/* Counters of events in a run. coverage.c has their names, and their minimums. */
struct sim_totals {
	uint64_t steps, syscalls, stale, elections, transfers, changes, committed, answered,
	        crashes, wiped, refused, cuts, snapshots, former, expired, waits, full, cached,
	        kernel_cached, local_locks, not_made, forwarded;
	uint64_t not_sent;
	uint64_t joined, turned_away, revoked, renewed, authorities;
	uint64_t rules, allowed, forbidden, events;
	uint64_t points, samples, dropped, points_read, not_kept, large_read, restored, scrubs;
	uint64_t versions_kept, versions_left_out, versions_defended;
	uint64_t moves, old_states;
	uint64_t decisions, voided, spoiled, repairs;
	uint64_t rollbacks, thawed, noticed, forged, diverged, splits, overwritten;
	uint64_t clones, recovered_clones, clones_accepted;
	uint64_t ages, switchovers, takeovers, preferred;
	uint64_t verdicts, tried_failures, advised, rebuilds, recoveries;
	uint64_t carried, saved, merges, conflicts, rejoins, closed, split_brains, comebacks,
	        side_answers, followed;
	uint64_t deployments;
	uint64_t sync_turns, sync_returns, sync_crashes, sync_from_history;
	uint64_t sync_broken, sync_late_failures, sync_starts, sync_cuts, sync_clones,
	        sync_deletions, sync_repairs, sync_lags;
	uint64_t undone, undos_refused, undo_gaps;
	uint64_t undos_locked_out, undos_under_lock, undo_rivals, undos_overlapping,
	        undos_after_vanishing;
	uint64_t returns; /* restarts of a long-absent voter that is needed for a majority */
	uint64_t sliced;  /* log entries that took more than one turn of the event loop to apply */
	uint64_t poor_lines, pieces, transferred, named_links;
	uint64_t starts_without_room, shrunk_disks;
	uint64_t stale_answers, copies_loaded;
	uint64_t as_init, local_cached, handovers, api_calls, copies_checked;
	uint64_t api_events, api_locks, api_expired, api_not_made, api_mid_entry;
	uint64_t covers, claimed_ranges;
	uint64_t locks_inherited, locks_contested, failed_calls, waited_calls, refused_updates;
	uint64_t lost_batch_locks, fenced_calls, changes_after_resume, locked_appends,
	        refused_directory_locks;
	uint64_t excused_timeouts, doubted_timeouts; /* 0 or 1 */
};

#define SIM_TOTALS (sizeof(struct sim_totals) / sizeof(uint64_t))

/* The counters summed over many runs. Several processes can add to them concurrently. */
struct coverage {
	_Atomic uint64_t runs, totals[SIM_TOTALS];
	/* For each fault, a mask of the workloads that were running when it happened, and succeeded afterwards. See
	 * sim.met. */
	_Atomic unsigned met[PLAN_FIELDS];
	_Atomic uint64_t excuse_uses[EXCUSES_MAX], excuse_runs[EXCUSES_MAX];
};

void coverage_add(struct coverage *c, const struct sim *s);
/* Returns the value of the counter `name` in the run `s`, or 0 if no counter has that name. */
uint64_t coverage_count(const struct sim *s, const char *name);
void coverage_print(const struct coverage *c);
/* Print the combinations of workload and fault that never occurred together, and each measure of coverage that is below
 * its minimum. Returns the number of measures below their minimum. The minimums assume that all settings of the runs
 * were chosen randomly from their seeds. */
unsigned coverage_judge(const struct coverage *c);

#endif
