/* Runs that have once failed, or that reach a rare situation. Each plan states its situation, and fails if no run reaches it.
 *
 * A situation is a list of steps with ';' between them, which the run must pass in their order:
 *
 *   node $a: moves {$a is spoiled};{$a runs, not $a is spoiled}
 *
 *   PATTERN               of fnmatch(3); it matches within a line of sim_trace(), as `--verbose` prints them
 *   {CONDITION, ...}      all of these hold between two events
 *   PATTERN {CONDITION}   they hold when that line is traced
 *   COUNTER               only as the last step: the run has raised this counter of coverage.c
 *
 * A condition is a fact (facts.h), perhaps after "not". Two more measure the time since the previous step: "soon" is
 * at most 300 ms, and "a session later" is more than the timeout of a session.
 *
 * A variable has the same value in all steps. $a to $e are different nodes, and $M and $N are any numbers. In a fact,
 * $_ is any node, so "not $_ leads" says that there is no leader.
 *
 * A plan with a disaster sets admin_seed, so that each seed has the same events. If disaster.c draws them differently,
 * search for a new value with `--plan NAME --set admin_seed --search 5000`; `--verbose` prints it. */
#ifndef RFS_SIM_KEPT_H
#define RFS_SIM_KEPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* If a change of the code has moved a plan away from its situation, so many of the next seeds may reach it instead. */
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
