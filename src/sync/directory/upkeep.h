/* Maintains the *copies*, the versions that sync stores on this host (copies.h). This module keeps them usable for a
 * rollback, and erases the files that `raftctl destroy` has destroyed. Errors: those of view.h. */
#ifndef RFS_SYNC_DIRECTORY_UPKEEP_H
#define RFS_SYNC_DIRECTORY_UPKEEP_H

#include "view.h"

/* Call this before the local directory changes from the stored version `shown` to the stored version `next`. It
 * verifies the stored files, and checks for free disk space. It also reserves enough space to roll back on a full
 * disk. */
[[nodiscard]] int upkeep_prepare_change(struct view *v, uint64_t shown, uint64_t next);
/* Repair the stored version `copy`: read each of its damaged files again from the local directory. If that fails, mark
 * the copy as no longer usable (COPY_RETIRED), and return false. */
bool upkeep_heal(struct view *v, uint64_t copy);
/* Call this when sync no longer knows which version the local directory contains. This function saves the files that
 * sync has put into that directory as copy number 0 (copies.h). It marks all other copies as no longer needed
 * (COPY_RETIRED). */
[[nodiscard]] int upkeep_adopt_dir(struct view *v);
/* Remove files from the stored version `copy`: those for which `is_destroyed` returns true. If the local directory
 * contains that version, remove the files there too. */
[[nodiscard]] int upkeep_erase_files(struct view *v, uint64_t copy,
                                     bool (*is_destroyed)(void *arg, const char *path), void *arg);

#endif
