/* The *state directory* of a synced directory DIR is in the same mount as DIR. Its place says how sync treats DIR:
 *
 *   .NAME.raftctl-sync           beside DIR: all of DIR belongs to sync, which may exchange it
 *   .NAME.raftctl-sync-in-place  beside DIR: DIR is *shared* with other programs, and is never exchanged
 *   .raftctl-sync                in DIR, if there is no other place: the same
 *
 * It usually has only the file `state` (pack.h), which only its owner can read. The directory is open to others, because
 * a service such as Traefik loads nothing if it meets a closed directory, or a closed file at the top of DIR. */
#ifndef RFS_RAFTCTL_SYNC_STATE_H
#define RFS_RAFTCTL_SYNC_STATE_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>
#include "../../../base/err.h"

#define STATE_NAME      ".raftctl-sync"
#define STATE_TEMPORARY STATE_NAME "-new~" /* a file in DIR, until its rename */
#define STATE_FILE      "state"
#define STATE_OLD_FILE  "lock"     /* its name until migrate.h has finished */
#define STATE_SPARE     "spare"    /* the tree that is being exchanged with DIR */
#define STATE_ORIGINAL  "original" /* see aside.h */
#define STATE_NEW       "new"      /* anything unfinished */

struct state_dir {
	const char *key;          /* for the log; the caller sets it */
	char dir[PATH_MAX];       /* DIR, without symbolic links */
	char path[PATH_MAX + 32]; /* of the state directory */
	/* The highest directory on the way to DIR that state_open() has created, or "". */
	char made[PATH_MAX];
	bool is_new; /* state_open() has created the state directory */
	bool is_shared, is_inside;
	int fd, file_fd, dir_fd;
};

/* Find or create the state directory. Also creates `dir` and its parents. Errors: RFS_ECONFIG, -errno. */
int state_open(struct state_dir *s, const char *dir, bool wants_in_place, struct rfs_err *err);
void state_close(struct state_dir *s);
/* Update s->dir_fd, and create DIR if it is missing. -EXDEV: something was mounted on it. */
int state_reopen_dir(struct state_dir *s);
/* Make DIR shared, and move the state directory out of it if that is possible. */
int state_share(struct state_dir *s);
/* Replace the state file by a copy of `from`, which no other user has open. The caller must then open and lock it. */
int state_replace_file(const struct state_dir *s, int from);
/* Remove the directories that state_open() has created, unless they have files of the user. */
void state_remove_new(const struct state_dir *s);

bool state_has_other_owner(const struct state_dir *s);
int state_refuse_other_owner(const struct state_dir *s, struct rfs_err *err);

enum state_fate {
	STATE_IS_THERE,
	STATE_WAS_REMOVED,
	STATE_WAS_UNMOUNTED,
	STATE_IS_COVERED, /* by a new mount */
};
enum state_fate state_find_fate(const struct state_dir *s);

/* Whether an entry of DIR belongs to sync or to the file system. */
bool state_is_reserved(const char *name);
/* Make a private and empty directory in the state directory. Returns a descriptor, or -errno. */
int state_make_dir(const struct state_dir *s, const char *name);

/* The bytes of the state file. Locks of fcntl(2) are not inherited by child processes. */
enum state_lock {
	STATE_AGENT,  /* a sync without --prepare runs */
	STATE_WRITER, /* this sync changes the directory */
	STATE_RESCUE, /* a rescuer (rescue.h) may change it */
	STATE_READY,  /* shared: DIR shows what a starting service should read */
};

/* Returns 0, -EAGAIN if another process has the lock, or another -errno. */
int state_lock(const struct state_dir *s, enum state_lock lock);
bool state_is_locked(const struct state_dir *s, enum state_lock lock); /* by another process */

/* Unless `rc` is 0, set `err` to "cannot VERB DIR: why". Returns `rc`. */
int state_explain(const struct state_dir *s, int rc, const char *verb, struct rfs_err *err);
void state_log(const struct state_dir *s, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

#endif
