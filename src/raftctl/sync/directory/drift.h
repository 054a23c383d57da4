/* Notices that somebody else has changed sync's files in DIR. What the user's reload command changes is intended. */
#ifndef RFS_RAFTCTL_SYNC_DRIFT_H
#define RFS_RAFTCTL_SYNC_DRIFT_H

#include "view.h"

/* Returns 0 if DIR still has the files of the copy. Otherwise `err` names one that differs. */
int drift_check(struct view *v, uint64_t copy, struct rfs_err *err);
/* The same, but a file that a new version would remove counts too. */
bool drift_is_absent(struct view *v, uint64_t copy);
/* Call this after each reload. If that has emptied DIR, the files are restored. -ECANCELED: it has removed DIR, so the
 * service has started without them. */
int drift_note_reload(struct view *v, uint64_t copy, struct rfs_err *err);
/* After a start: returns whether DIR is exactly as a reload that changed it has left it. It then stays so. */
bool drift_recall_reload(struct view *v, uint64_t copy);

#endif
