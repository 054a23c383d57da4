/* Remembers which sessions have lost locks to LOCK_BREAK, and checks the fences of their changes (model/fence.h). */
#ifndef RFS_STORE_BREAKS_H
#define RFS_STORE_BREAKS_H

#include "lock_table.h"

/* Call this before the current entry breaks the locks of `f`. */
void store_breaks_note(struct store *s, const struct lock_file *f);

/* Returns 0, -EINVAL, or RFS_ELOCKLOST with its data in s->out. */
[[nodiscard]] int store_breaks_check_fence(struct store *s, const struct fs_op *op,
                                           struct fs_result *res);

#endif
