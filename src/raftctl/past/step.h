/* The time between two neighbouring points of the history. */
#ifndef RFS_RAFTCTL_PAST_STEP_H
#define RFS_RAFTCTL_PAST_STEP_H

#include "../../model/past.h"

/* The changes of one command are at most so far apart. An open file belongs to its command for 60 s. */
#define PAST_COMMAND_GAP_NS 62000000000ll

struct past_step {
	int64_t first_ns, last_ns; /* the dates of the first and the last change */
	bool is_exact;             /* there is only one change between the points */
};

/* Where the command of c->stamp has begun to change the name, as far as the history knows. */
static inline uint64_t past_change_first_index(const struct past_change *c)
{
	return c->first_index != 0 && !c->is_sampled ? c->first_index : c->stamp.index;
}

#endif
