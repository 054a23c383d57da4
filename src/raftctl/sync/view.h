/* Lets DIR show a copy. The copy is cloned to the spare (state.h), which is then exchanged with DIR in one step.
 * The old tree becomes the spare, so going back needs no free space.
 *
 * Nothing records which copy DIR shows: its digest says so. Thus one rule repairs DIR after a crash and after an edit.
 *
 * Rejected: DIR as a symbolic link, because that changes the meaning of "..". Also rejected: a bind mount for a trial,
 * because a service with private mounts would not see it, and would pass its test with the old files.
 *
 * Errors: -errno. */
#ifndef RFS_RAFTCTL_SYNC_VIEW_H
#define RFS_RAFTCTL_SYNC_VIEW_H

#include "state.h"

/* Whether DIR shows a tree that sync has made. */
bool view_is_own(const struct state_dir *s);
bool view_is_empty(const struct state_dir *s);
/* Whether DIR has files of the user. */
bool view_is_foreign(const struct state_dir *s);
uint64_t view_digest(const struct state_dir *s);
bool view_shows(const struct state_dir *s, uint64_t copy);
/* Treat the tree in DIR as one that sync has made. */
int view_claim(const struct state_dir *s);

/* Make the spare equal to a copy. */
int view_build(const struct state_dir *s, uint64_t copy);
int view_show(const struct state_dir *s, uint64_t copy);
/* Give the user's files a lasting name, after a version has passed. Returns that path, which the caller frees, or NULL. */
char *view_set_original_aside(const struct state_dir *s);

/* Restore a damaged copy from DIR or from the spare. Returns whether the copy is intact. */
bool view_repair_copy(const struct state_dir *s, uint64_t copy);
/* Make DIR copy 0, if sync has made it but no longer knows its version. */
int view_adopt(const struct state_dir *s);
/* See sync_shell.erase_files. If `is_shown`, the files also leave DIR. */
int view_erase_files(const struct state_dir *s, uint64_t copy, bool is_shown,
                     bool (*is_destroyed)(void *arg, const char *path), void *arg);

#endif
