/* The *state directory* of a synced directory DIR. Only its owner can enter it. It is .NAME.raftctl-sync beside DIR, or
 * .raftctl-sync in DIR if DIR is changed in place (links.h). It contains:
 *
 *   lock      see enum state_lock             copy-N    a copy (src/sync/shell.h); only sync reads it
 *   report    the stored report               sum-N     a note with its disk_digest()
 *   key       a note with a hash of KEY       spare     the tree that DIR shows next, or has just shown
 *   made      a note: see view.c              original  what was in DIR before, until a version has passed
 *   top       a note: see copies.c            new       an unfinished tree
 *
 * A *note* is a symbolic link whose target is two numbers. It is replaced in one step, and needs no free block. */
#ifndef RFS_RAFTCTL_SYNC_STATE_H
#define RFS_RAFTCTL_SYNC_STATE_H

#include <limits.h>
#include <sys/types.h>
#include "../../base/err.h"
#include "../../sync/report.h"

#define STATE_NAME     ".raftctl-sync"
#define STATE_SPARE    "spare"
#define STATE_ORIGINAL "original"
#define STATE_NEW      "new"

struct state_dir {
	char dir[PATH_MAX];       /* DIR, without symbolic links */
	char path[PATH_MAX + 32]; /* of the state directory */
	char made
	        [PATH_MAX]; /* the highest directory on the way to DIR that state_open() has created, or "" */
	bool is_new; /* state_open() has created the state directory */
	bool is_in_place;
	bool is_forced; /* a new version may move a file of the user aside; the caller sets this */
	int fd, lock_fd;
};

/* Find or create the state directory. Also creates `dir` and its parents. Errors: RFS_ECONFIG, -errno. */
int state_open(struct state_dir *s, const char *dir, bool wants_in_place, struct rfs_err *err);
void state_close(struct state_dir *s);
/* Remove the state directory if it has nothing but the lock. */
void state_remove_unused(const struct state_dir *s);
/* Remove the directories that state_open() has created, unless they have files of the user. */
void state_remove_new(const struct state_dir *s);
bool state_is_removed(const struct state_dir *s);

/* Whether an entry of DIR belongs to sync or to the file system. */
bool state_is_reserved(const char *name);

/* The bytes of the file `lock`. Locks of fcntl(2) are not inherited by child processes. */
enum state_lock {
	STATE_AGENT,  /* a sync without --prepare runs */
	STATE_WRITER, /* this sync changes the directory */
	STATE_RESCUE, /* a rescuer (rescue.h) may change it */
	STATE_READY,  /* shared: DIR shows what a starting service should read */
};

/* Returns 0, -EAGAIN if another process has the lock, or another -errno. */
int state_lock(const struct state_dir *s, enum state_lock lock);
bool state_is_locked(const struct state_dir *s, enum state_lock lock); /* by another process */

struct state_note {
	uint64_t first, second;
};

/* A missing note is zero. */
struct state_note state_get_note(const struct state_dir *s, const char *name);
int state_set_note(const struct state_dir *s, const char *name, struct state_note note);

/* Returns false, and clears `r`, if the report is missing or damaged. */
bool state_load_report(const struct state_dir *s, struct sync_report *r);
int state_save_report(const struct state_dir *s, struct fs_str text);

/* Unless `rc` is 0, set `err` to "cannot VERB DIR: why". Returns `rc`. */
int state_explain(const struct state_dir *s, int rc, const char *verb, struct rfs_err *err);

#endif
