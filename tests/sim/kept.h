/* Runs that have once failed, or that reach a rare situation. Each has its whole plan, so it does not change with the odds in settings.c. */
#ifndef RFS_SIM_KEPT_H
#define RFS_SIM_KEPT_H

#include <stddef.h>
#include <stdint.h>

extern const struct kept_plan {
	const char *name;
	uint64_t seed;
	const char *settings; /* as `simulator --shrink` prints them */
	const char *counter;  /* NULL, or the name of one (coverage.c) that the run must raise */
} kept_plans[];
extern const size_t n_kept_plans;

#endif
