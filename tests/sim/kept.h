/* *Kept plans* are regression runs: they once failed, or they reach a rare situation. Each plan describes its
 * situation, and fails if no run reaches it.
 *
 * A situation is a list of steps, separated by ';'. The run must pass the steps in this order. For example:
 *
 *   node $a: moves {$a is spoiled};{$a runs, not $a is spoiled}
 *
 * A step has one of these forms:
 *
 *   PATTERN              this fnmatch(3) pattern matches part of a line of sim_trace(), as `--verbose` prints it
 *   {CONDITION, ...}     all of these conditions hold at some moment between two events
 *   PATTERN {CONDITION}  the conditions hold when the matching line is traced
 *   COUNTER              only as the last step: the run has incremented this counter of coverage.c
 *
 * A condition is a fact (facts.h), optionally preceded by "not". Two other conditions test the time since the previous
 * step: "soon" means at most 300 ms, and "a session later" means more than the session timeout.
 *
 * A variable has the same value in all steps. $a to $e are different nodes, and $M and $N are any numbers. In a fact,
 * $_ is any node, so "not $_ leads" says that there is no leader.
 *
 * A plan with the setting `disaster` also sets admin_seed, so that every seed gives the same disaster events. If you
 * change how disaster.c chooses its events, search for a new value with `--plan NAME --set admin_seed --search 5000`.
 * `--verbose` prints the value. */
#ifndef RFS_SIM_KEPT_H
#define RFS_SIM_KEPT_H

#include <stddef.h>
#include <stdint.h>

/* After a code change, a plan's own seed may no longer reach its situation. The plan still passes if one of the next
 * KEPT_SEEDS seeds reaches it. */
#define KEPT_SEEDS 500u

struct sim;

extern const struct kept_plan {
	const char *name;
	uint64_t seed;
	const char *settings; /* as `simulator --shrink` prints them */
	const char *situation;
} kept_plans[];
extern const size_t n_kept_plans;

/* situations.c */
void kept_await(struct sim *s, const struct kept_plan *kept); /* call this before the run */
void kept_take_line(const char *line);
void kept_take_state(void);  /* call this before each event */
bool kept_has_reached(void); /* call this after the run */

#endif
