/* The history keeps the state of all files at certain log indexes, its *points*. A *step* is the interval between two
 * consecutive points. */
#ifndef RFS_HISTORY_READING_STEP_H
#define RFS_HISTORY_READING_STEP_H

#include "../../model/past.h"
#include "../../model/past_source.h"

struct history_step {
	/* The times of the first and the last change between the two points. */
	int64_t first_ns, last_ns;
	bool is_exact; /* exactly one change lies between the two points */
};

/* Returns the log index at which the command that made `c` first changed the name. If the history does not know that,
 * returns the index of the command's last change of the name. */
static inline uint64_t history_change_first_index(const struct past_change *c)
{
	return c->first_index != 0 && !c->is_sampled ? c->first_index : c->stamp.index;
}

#endif
