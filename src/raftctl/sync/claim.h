/* Takes charge of DIR before the agent starts. None of this needs the cluster. */
#ifndef RFS_RAFTCTL_SYNC_CLAIM_H
#define RFS_RAFTCTL_SYNC_CLAIM_H

#include "machine.h"

/* Open and lock m->state and m->view, ask before files of the user are replaced, and load m->stored. Errors: RFS_ECONFIG; -EBUSY;
 * -EALREADY: only for --prepare, another sync has made DIR ready; -errno. */
int claim_dir(struct machine *m, struct rfs_err *err);
/* Repair or forget damaged copies, and let DIR show the good one. */
int claim_restore_dir(struct machine *m, struct rfs_err *err);
/* Also after an error. */
void claim_release_dir(struct machine *m);

#endif
