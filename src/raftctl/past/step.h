/* The time between two neighbouring points of the history. */
#ifndef RFS_RAFTCTL_PAST_STEP_H
#define RFS_RAFTCTL_PAST_STEP_H

#include <stdbool.h>
#include <stdint.h>

struct past_step {
	int64_t first_ns, last_ns; /* the dates of the first and the last change */
	bool is_exact;             /* there is only one change between the points */
};

#endif
