/* Runs that have once failed, or that reach a rare situation. Each has its whole plan, so it does not change with the odds in settings.c. */
#ifndef RFS_SIM_KEPT_H
#define RFS_SIM_KEPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* If a change of the code has moved a plan away from its situation, so many of the next seeds may reach it instead. */
#define KEPT_SEEDS 100u

struct sim;

extern const struct kept_plan {
	const char *name;
	uint64_t seed;
	const char *settings; /* as `simulator --shrink` prints them */
	/* What the run must reach: the name of a counter (coverage.c), or patterns of fnmatch(3) with ';' between them.
	 * These must match within lines of `--verbose`, in their order. */
	const char *situation;
} kept_plans[];
extern const size_t n_kept_plans;

/* situations.c */
void kept_await(struct sim *s, const struct kept_plan *kept); /* call this before the run */
void kept_take_line(const char *line);
bool kept_has_reached(void); /* call this after the run */

#endif
