/* Keeps the user's files that a version displaces. They wait in STATE_ORIGINAL under their own paths, and return if the
 * version is rolled back. If the state directory is in DIR, tar(1) packs them, so that no service can load them.
 * Each function can be repeated after a crash. Errors: -errno. */
#ifndef RFS_RAFTCTL_SYNC_ASIDE_H
#define RFS_RAFTCTL_SYNC_ASIDE_H

#include "manifest.h"
#include "state.h"

bool aside_exists(const struct state_dir *s);
/* The next two functions must come between these. aside_open() returns a descriptor of STATE_ORIGINAL. */
int aside_open(const struct state_dir *s);
int aside_close(const struct state_dir *s, int original);

/* Keep an entry of DIR. A file also stays in DIR, until the caller replaces it. -EEXIST: that path is kept already. */
int aside_add(const struct state_dir *s, int original, const struct entry *e);
/* Move the files back whose names `shown` does not use. */
int aside_restore(const struct state_dir *s, int original, const struct manifest *shown);

/* Give the files a lasting name, and log it. */
int aside_keep_for_good(const struct state_dir *s);
/* The same for the directory `name` in the directory `at`. */
int aside_keep_dir(const struct state_dir *s, int at, const char *name);

#endif
