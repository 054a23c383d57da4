/* A mount. It reads the kernel's file system requests from /dev/fuse, and sends requests to the
 * cluster through a client.
 *
 * fuse/core/ decides, without I/O (core/core.h). The other files are its shell. Both form layers: a
 * file includes only headers of lower layers (`make lint` finds circles).
 *
 * The shell:
 *
 *   start/             the program raftfs: starts a node, the client and the mount
 *   mount.c            mounts and unmounts
 *   saved_mount.c      describes the mount for the next process; memory_file.c carries that
 *   shell.c            gives the core its clocks and timers, and passes on its questions
 *   status_name.c      keeps the name .raft/status in the kernel's cache, with probe.c
 *   read_only.c        refuses changes where the kernel's flag ro is not enough
 *   notify/            `-o notify`: inotify and fanotify report changes by other mounts
 *   available/         `-o read=available`: answers reads while there is no quorum
 *   own_rights.c       asks the cluster for the rights of this host
 *   fuse_protocol.c    answers INIT, and converts the requests that libfuse does not know
 *   device.c           reads requests from /dev/fuse, and writes replies
 *   reply_deadline.c   takes the timeouts out of a reply that is written too late
 *   page_cache.c       sends the messages that change the kernel's pages and inodes
 *   crash_journal.c    keeps lookups and the position of -o notify for the process after a crash
 *   proc/              asks /proc about other processes; see proc/files.h
 *   linux_mount.h      the state of the shell
 *
 * Only start/ and mount.c use the rest: options.c (the command line), option_list.c (the mount
 * options), option_changes.c, mount_helper.c (mount.raftfs), kernel_mount.c, mountpoint.c, daemon.c and
 * embedded.c.
 *
 * The core has folders by topic. Each uses only those after it:
 *
 *   core.c             starts and ends the core, and lists its operations for libfuse
 *   shell.h            what the core needs from its shell
 *
 * handover/: passes the core to another process
 *   saved_core.c       saves and loads the core, as the records of records.c; resume.c moves the
 *                      unanswered requests, and messages.c keeps them as the kernel has sent them
 *
 * ops/: the operations of the file system
 *   ops_*.c            the operations of the file system: ops_meta.c lookups and attributes,
 *                      ops_name.c creating, removing and renaming, ops_data.c files, ops_read.c,
 *                      ops_range.c, ops_dir.c listings, ops_xattr.c, ops_lock.c
 *   lock_data.c        updates the kernel's pages and sizes when a lock passes between hosts
 *   optimistic_grant.c grants the shared locks that the cluster cannot grant
 *   directory_mirrors.c  takes the cluster's lock of a directory that a program has locked
 *   session_end.c      finds out which locks have survived the session
 *
 * dot_raft/: the directory .raft, with the past
 *   virtual.c          the files in .raft/; virtual_text.c writes their contents
 *   past_dir.c         .raft/history; past_choice.c finds the point that a user means
 *   keys_dir.c         .raft/keys
 *   event_list.c       the text of .raft/events for one user
 *
 * caches/: what the kernel caches
 *   write_back.c       writes the changed bytes of mapped pages; clean_pages.c finds them
 *   kernel_cache.c     decides which names and attributes the kernel may keep for a moment
 *   busy_names.c       finds the names for which that is worth it
 *   kept_names.c       checks such a name before a file is opened or changed
 *   pages.c            keeps the kernel's pages current
 *   entries.c          replies to lookups; listing.c replies with directory entries
 *   going_back.c       resets the core when the cluster has gone back
 *
 * requests/: the life of a request to the cluster
 *   checks.c           ends requests after a signal or a timeout
 *   reroute.c          moves the requests when an outage begins or ends
 *   request.c          starts, sends and ends requests; progress.c has their states and queues
 *   top_directory.c    answers for the top directory in an outage; top_query.c asks for it afterwards
 *   stale_reads.c      keeps a stale read from returning an older state than the mount has seen
 *   outage.c           decides where a call waits through an outage; waiting_calls.c names those calls
 *   acknowledged.c     lets requests wait for a write-back that has got its reply early
 *   failures.c         reports failed requests
 *   usage.c            counts requests for `raftctl top`
 *   timeouts.c         the deadlines of -o timeout=
 *
 * locks/: locks, and what waits for them
 *   truncation.c       decides when a request must wait for the truncation of open(O_TRUNC)
 *   optimistic_locks.c decides what the holder of an optimistic lock reads
 *   locks.c            remembers the locks of local processes, and decides when a request must wait
 *                      for others; lost_locks.c reports the lost ones
 *   fencing.c          decides which requests come from the holder of a lost lock
 *   local_ranges.c     the mount's part in the fcntl(2) locks that its client grants
 *   directory_locks.c  finds the locks of directories, which the kernel does not report
 *   lock_probes.c      finds the locks that an administrator has broken
 *
 * open_files/: open files, and the processes that use them
 *   requester.c        the user behind a request
 *   in_use.c           reports to the leader which removed files are still in use
 *   writing.c          reports to the leader which files are open for writing
 *   past_inodes.c      converts requests for files of the past; past_walks.c keeps a time's point
 *   reading.c          decides which version of a file a read(2) gets
 *   owned.c            decides when a request must wait for the removal of an owned file
 *   handle.c           open files
 *
 * state/: the tables of the mount
 *   local_user.c       what a mode or an access control list allows a user
 *   lost_inodes.c      separates the inodes of a lost state from the present ones
 *   mount_state.h      struct mount; request_state.h has struct request
 *   removed_files.c    decides which removed files are in use
 *   kernel_inodes.c    the inodes that the kernel holds, and answers for removed directories
 *   open_directories.c the directories that programs have open
 *   inodes.c           open inodes, and the latest names
 *   reply.c            errors and attributes in the kernel's form
 *   send_reply.c       encodes the replies to the kernel
 *   view.c             subtrees as roots, and other owners and modes
 *   last_error.c       the text of .raft/last_error
 *   mount_options.h    the mount options
 *
 * All functions must be called in the event loop's thread. */
#ifndef RFS_FUSE_MOUNT_H
#define RFS_FUSE_MOUNT_H

#include <stdint.h>
#include <uv.h>
#include "options.h"
#include "saved_mount.h"
#include "../src/base/err.h"
#include "../src/client/client.h"

struct available;
struct mount;

/* What to mount, and where. All pointers are borrowed until the mount has stopped. */
struct mount_settings {
	const struct mount_options *options;
	const char *mountpoint; /* absolute */
	const char *cluster;    /* the cluster's name */
	/* inode of the mounted directory: FS_ROOT_INO, or that of subdir= if it is known */
	uint64_t root;
	uint64_t at;                 /* the point of -o at=; 0: none, or not known yet */
	struct available *available; /* for -o read=available; otherwise NULL */
	/* Called when somebody has unmounted or aborted the mount. mount_stop() must follow. */
	void (*on_ended)(void *ctx);
	void *ctx;
};

/* Mount, and answer requests from then on. `c` must outlive the mount. 0 or -errno. */
[[nodiscard]] int mount_start(struct mount **out, uv_loop_t *loop, struct client *c,
                              const struct mount_settings *s, struct rfs_err *err);

/* Call this when the result of available_state() has changed. */
void mount_update_available(struct mount *m);

/* For a mount that has started before the point of -o at= was known. `at` is 0 if there is no such point. */
void mount_set_point(struct mount *m, uint64_t at);

/* Unmount. Unanswered requests have 2 seconds to end. Calls `stopped` after `m` was freed. */
void mount_stop(struct mount *m, void (*stopped)(void *ctx), void *ctx);

/* ---- moving the mount to another process (docs/internals/mount-design.md) ---- */

/* End the notifier of -o notify, because the next process would take its calls for real changes.
 * `done` is called once, perhaps at once, unless mount_stop() comes first. mount_continue() undoes
 * this, and must follow if `ok` is false. */
void mount_prepare_save(struct mount *m, void (*done)(void *ctx, bool ok), void *ctx);
void mount_continue(struct mount *m);

/* Write the whole state into the empty buffer `state` (saved_mount.h). This changes nothing. But once
 * another process serves with that state, this process must exit without running its loop again. */
void mount_save(const struct mount *m, struct buf *state);
/* The same without files, locks and session. False: the kernel has not begun the session yet. */
bool mount_save_connection(const struct mount *m, struct buf *state);
[[nodiscard]] int mount_device(const struct mount *m); /* the descriptor of /dev/fuse */

/* Like mount_start(), but continue a saved mount, and take its `device`. Neither the kernel nor the
 * cluster notices that before mount_serve(), which must follow in the same event unless the process
 * exits. Borrows the bytes of `saved` until then. After an error, `c` and `device` are unchanged. */
[[nodiscard]] int mount_adopt(struct mount **out, uv_loop_t *loop, struct client *c,
                              const struct mount_settings *s, int device,
                              const struct saved_mount *saved, struct rfs_err *err);
void mount_serve(struct mount *m);

#endif
