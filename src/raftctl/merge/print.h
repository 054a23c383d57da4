/* The output of `raftctl merge`. */
#ifndef RFS_RAFTCTL_MERGE_PRINT_H
#define RFS_RAFTCTL_MERGE_PRINT_H

#include "../../merge/merge.h"
#include "../core/ctl.h"

struct merge_counts {
	size_t copied, removed, restricted;
};

/* Print the changes and conflicts, as text or JSON. A rename is shown as a copy and a removal. */
struct merge_counts merge_print(const struct ctl *ctl, const struct merge *m,
                                const struct plan *plan);
/* After the split, the backup's side may have run `raftctl destroy`, `raftctl history forget` or `raftctl cert revoke`.
 * Print each such command that the merge does not repeat, so that the user can run it on the cluster. */
void merge_print_offers(const struct merge *m, const struct ctl *ctl);

#endif
