/* The first steps of `raftctl sync`: lock the local directory DIR, and load its state from disk. These functions do not
 * need a connection to the cluster. */
#ifndef RFS_SYNC_HOST_CLAIM_H
#define RFS_SYNC_HOST_CLAIM_H

#include "machine.h"

/* Lock the state file of the local directory DIR, and load the file into m->state, m->view and m->stored. Asks for
 * confirmation if sync would replace the user's own files.
 * Errors: RFS_ECONFIG; -EBUSY: another sync manages DIR; -EALREADY (only with --prepare): another sync has already
 * prepared DIR; -errno. */
[[nodiscard]] int claim_dir(struct machine *m, struct rfs_err *err);
/* Verify the versions that sync has stored on this host, and repair or discard damaged ones. Then fill the local
 * directory DIR with the last version that passed its test on this host. */
[[nodiscard]] int claim_restore_dir(struct machine *m, struct rfs_err *err);
/* Undo claim_dir(). Call this even if claim_dir() failed. */
void claim_release_dir(struct machine *m);

#endif
