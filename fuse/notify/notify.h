/* `-o notify`: processes that watch this mount with inotify or fanotify are notified of changes by
 * other mounts.
 *
 * The kernel notifies watchers of system calls on its own host, and a file system cannot add
 * notifications. So a child process, the notifier, repeats each change with system calls. The mount
 * replies as if the calls had worked, but changes nothing, because the file already exists or has
 * already been removed. The kernel then notifies the watchers, with the right names, cookies and
 * order.
 *
 * nodes ---- client_watch() ---> mount --- socket ---> notifier --- calls ---> kernel ---> watchers
 *                                  ^                                             |
 *                                  +---------- the calls, as FUSE requests ------+
 *
 * Before each change the notifier checks whether a process watches it (proc/watched.c). Then it reads an
 * extended attribute of the mount's root, by which the mount learns which calls to expect. This
 * also proves that the calls will reach this mount, and no other file system. If the notifier asks
 * for another change, the mount refuses it (EPERM), so the notifier cannot change the cluster.
 *
 * IN_CLOSE_WRITE follows when the writer has closed the file (closes.h). For this event the notifier
 * opens the file for writing, and execve(2) fails with ETXTBSY if it meets such a file. So the mount
 * holds execve(2) back for this moment, and postpones the event while the file runs as a program.
 *
 * Watchers see the changes of other sessions in order, usually within NOTIFIER_SCAN_MS after the
 * mount has learned of them. They do not see:
 *   - changes in directories renamed since, or whose removal has not reached the mount yet;
 *   - changes that the nodes had deleted before the mount could connect to them again, or that
 *     arrived while the notifier's queue was full (both are logged);
 *   - changes that the nodes report without a path (logged too);
 *   - whether the contents or the attributes of a file changed: both are IN_MODIFY and
 *     IN_CLOSE_WRITE.
 *
 * Files: notify.c the queue of changes and the child process; notifier.c runs in that
 * process; calls.c answers its calls; closes.c waits for writers. Thread: the loop's. */
#ifndef RFS_FUSE_NOTIFY_NOTIFY_H
#define RFS_FUSE_NOTIFY_NOTIFY_H

#include "notifier.h"
#include "../linux_mount.h"

/* So many changes can wait to be reported to inotify. Further ones are not reported, but logged. */
#define NOTIFY_QUEUE_MAX 16384u

/* After mounting: start the process that repeats other mounts' changes for inotify. If it ends,
 * raftfs starts it again in a second. */
struct notify *notify_start(struct mount *m);
/* Stop the notifier. `stopped` is called once, later, and must free `n`. */
void notify_stop(struct notify *n, void (*stopped)(struct mount *m));

/* Whether `pid` is the notifier, whose calls change nothing. `n` may be NULL. */
bool notify_is_notifier(const struct notify *n, pid_t pid);

/* In calls.c: replace those operations of the file system that the notifier calls. The new
 * operations pass the calls of all other processes to the old ones. */
void notify_wrap_operations(struct fuse_lowlevel_ops *ops);

/* Report no changes while reads are stale: a program would read the old data again, and would never
 * learn of the new data. notify_resume() reports the changes since the pause. If programs have read
 * an older state meanwhile, it also reports the changes after that state's `read_index` (0:
 * none). */
void notify_pause(struct notify *n);
void notify_resume(struct notify *n, uint64_t read_index);

/* End the notifier, and move notify_counts.last_index back before the first change that it has not
 * confirmed. Set mount.notify_closes. See mount_prepare_save() and mount_continue(). */
void notify_suspend(struct notify *n, void (*done)(void *ctx, bool ok), void *ctx);
void notify_continue(struct notify *n);

/* ---- for calls.c ---- */

/* A change of another mount that the notifier must repeat. `text`: its path, then the old path. */
struct change {
	struct notify_message message;
	uint64_t index; /* of its log entry; 0 for NOTIFY_CLOSE */
	struct change *prev, *next;
	char text[];
};

/* The change of another mount that the notifier process is about to repeat with system calls. */
struct expected_change {
	uint64_t serial; /* 0: none */
	struct notify_message change;
	const struct change *queued; /* its place in the queue */
	/* The notifier process has made the system call that creates, removes or renames the
	 * file. The mount refuses another one. */
	bool done;
	bool was_refused; /* by the kernel, so the notifier has announced the change again */
};

/* The change that the notifier is repeating; NULL: another process has sent `req`. */
struct expected_change *notify_expected(fuse_req_t req);
/* Expect the notifier process to repeat change `serial` now, and reply to its getxattr(2) `req`:
 * "1", ENODATA if that change is unknown, or ETXTBSY if it must wait for the end of a program. */
void notify_expect(struct notify *n, fuse_req_t req, uint64_t serial, size_t size);
/* Take an open request if it belongs to an execve(2) that must wait for the notifier. */
bool notify_hold_open(struct notify *n, fuse_req_t req, fuse_ino_t ino, int flags);

#endif
