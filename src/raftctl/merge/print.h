/* The output of `raftctl merge`. */
#ifndef RFS_RAFTCTL_MERGE_PRINT_H
#define RFS_RAFTCTL_MERGE_PRINT_H

#include "../plan/plan.h"
#include "merge.h"

struct merge_counts {
	size_t copied, removed, restricted;
};

/* List the changes and conflicts, as text or JSON. A rename appears as a copy and a removal. */
struct merge_counts merge_print(const struct merge *m, const struct plan *plan);
/* Print the commands for the protections that the user must repeat. */
void merge_print_offers(const struct merge *m, const struct ctl *ctl);

#endif
