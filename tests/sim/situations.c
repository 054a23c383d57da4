/* Checks that a kept plan reaches its situation. */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include "kept.h"
#include "sim.h"

static struct sim *watched;

void kept_await(struct sim *s, const struct kept_plan *kept)
{
	watched = s;
	s->situation = kept->situation;
}

void kept_take_line(const char *line)
{
	const char *next = watched->situation;
	const size_t len = strcspn(next, ";");
	char pattern[256];

	(void)snprintf(pattern, sizeof(pattern), "*%.*s*", (int)len, next);
	if (fnmatch(pattern, line, 0) == 0)
		watched->situation = next[len] != '\0' ? next + len + 1 : NULL;
}

bool kept_has_reached(void)
{
	return watched->situation == NULL || coverage_count(watched, watched->situation) > 0;
}
