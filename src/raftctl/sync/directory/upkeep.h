/* Keeps the copies fit for a rollback, and free of destroyed files. Errors: those of view.h. */
#ifndef RFS_RAFTCTL_SYNC_UPKEEP_H
#define RFS_RAFTCTL_SYNC_UPKEEP_H

#include "view.h"

/* Make sure that DIR can change from one copy to the next, and back even on a full disk. */
int upkeep_prepare_change(struct view *v, uint64_t shown, uint64_t next);
/* Restore the damaged files of a copy from DIR. Returns false, and retires the copy, if it is not whole then. */
bool upkeep_heal(struct view *v, uint64_t copy);
/* Make sync's files in DIR the only copy, with the number 0, because their version is no longer known. */
int upkeep_adopt_dir(struct view *v);
/* See sync_shell.erase_files. The files also leave DIR, if that shows the copy. */
int upkeep_erase_files(struct view *v, uint64_t copy,
                       bool (*is_destroyed)(void *arg, const char *path), void *arg);
/* Remove sync's files and its state, which a new mount has hidden. `raftctl destroy` would not reach them there. */
int upkeep_erase_hidden(struct view *v);

#endif
