/* sync keeps its own data for a local directory DIR in a *state directory*, on the same mount as DIR. The location of
 * the state directory determines how sync treats DIR (NAME is the last component of DIR's path):
 *
 *   .NAME.raftctl-sync           next to DIR: sync owns all of DIR, and may swap it for a new directory
 *   .NAME.raftctl-sync-in-place  next to DIR: DIR is *shared* with other programs, and is updated in place
 *   .raftctl-sync                inside DIR, if no other location is possible: DIR is shared too
 *
 * A service such as Traefik loads nothing if DIR contains an unreadable directory. So sync lets other users list a
 * state directory that is inside DIR. They may list one next to DIR only if they may enter DIR.
 *
 * The state directory usually contains only the file `state` (pack.h), which only its owner can read. That does not
 * disturb such a service, because an unreadable file makes the service fail only if the file is directly in DIR. */
#ifndef RFS_SYNC_DIRECTORY_STATE_H
#define RFS_SYNC_DIRECTORY_STATE_H

#include <limits.h>
#include <stdint.h>
#include <sys/types.h>
#include "../../base/dialog.h"

#define STATE_NAME ".raftctl-sync"
/* The temporary name of a file that sync is writing into the local directory. */
#define STATE_TEMPORARY STATE_NAME "-new~"
#define STATE_FILE      "state"
#define STATE_OLD_FILE  "lock"     /* the state file's name in release 1.1.0 (migrate.h) */
#define STATE_SPARE     "spare"    /* the tree that is swapped with the local directory */
#define STATE_ORIGINAL  "original" /* the user's replaced files (aside.h) */
#define STATE_NEW       "new"      /* a temporary file or directory */

struct state_dir {
	/* The path of the synced directory in the cluster. state_log() prefixes each message with it. The caller sets
	 * this member and the next. */
	const char *key;
	const struct dialog *log; /* gets those messages */
	char dir[PATH_MAX];       /* the local directory, without symbolic links */
	char path[PATH_MAX + 32]; /* the path of the state directory */
	/* The topmost directory in the path `dir` that state_open() had to create, or "". */
	char made[PATH_MAX];
	bool is_new; /* state_open() created the state directory */
	bool is_shared, is_inside;
	int fd, file_fd, dir_fd;
};

/* Find or create the state directory. Also creates `dir` and its parents. Errors: RFS_ECONFIG, -errno. */
[[nodiscard]] int state_open(struct state_dir *s, const char *dir, bool wants_in_place,
                             struct rfs_err *err);
void state_close(struct state_dir *s);
/* Reopen s->dir_fd, and recreate the directory s->dir if it is missing. Returns -EXDEV if something was mounted on
 * s->dir. */
[[nodiscard]] int state_reopen_dir(struct state_dir *s);
/* Switch the local directory DIR to in-place updates. This function moves the state directory next to DIR, as
 * .NAME.raftctl-sync-in-place, where NAME is the last component of DIR's path. If the state directory is inside DIR and
 * cannot be moved, that is not an error: a state directory inside DIR also selects in-place updates. */
[[nodiscard]] int state_share(struct state_dir *s);
/* Copy the open file `from` to a new file, and rename the copy over the state file. If another user owned the old state
 * file and still has it open, that descriptor gives no access to the new file. After this call, the caller must reopen
 * and lock the state file. */
[[nodiscard]] int state_replace_file(const struct state_dir *s, int from);
/* Remove the directories that state_open() created, unless they contain files of the user. */
void state_remove_new(const struct state_dir *s);

bool state_has_other_owner(const struct state_dir *s);
[[nodiscard]] int state_refuse_other_owner(const struct state_dir *s, struct rfs_err *err);

/* Whether s->dir and s->path still lead to the open state. A removal, a mount or an unmount ends that. */
bool state_is_at_path(const struct state_dir *s);

/* Whether a name in the local directory is reserved for sync's bookkeeping or for the file system (lost+found). */
bool state_is_reserved(const char *name);
/* Create an empty directory with mode 0700 in the state directory. Returns a descriptor, or -errno. */
[[nodiscard]] int state_make_dir(const struct state_dir *s, const char *name);

/* The locks with which sync processes coordinate. Each is an fcntl(2) lock on one byte of the state file, and the enum
 * value is that byte's offset. Child processes do not inherit these locks. */
enum state_lock {
	STATE_AGENT,  /* held by a running sync, except with --prepare */
	STATE_WRITER, /* held by the sync that may change the local directory */
	STATE_RESCUE, /* held by the process that rolls back if sync is killed (rescue.h) */
	/* A process takes this shared lock once it has filled the local directory with the files that a starting
	 * service should read. */
	STATE_READY,
};

/* Returns 0, -EAGAIN if another process holds the lock, or another -errno. */
[[nodiscard]] int state_lock(const struct state_dir *s, enum state_lock lock);
/* Whether another process holds `lock`. */
bool state_is_locked(const struct state_dir *s, enum state_lock lock);

/* If `rc` is not 0, set `err` to "cannot VERB DIR: REASON". Returns `rc`. */
[[nodiscard]] int state_explain(const struct state_dir *s, int rc, const char *verb,
                                struct rfs_err *err);
void state_log(const struct state_dir *s, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

#endif
