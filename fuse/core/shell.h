/* The interface through which the core of a mount (core.h), which does no I/O, uses its machine. An implementation is
 * called a *shell*. raftfs has one with libuv, /dev/fuse and /proc (fuse/shell.c), and the simulator has one with a
 * model of the kernel. */
#ifndef RFS_FUSE_CORE_SHELL_H
#define RFS_FUSE_CORE_SHELL_H

#include <stdint.h>
#include <sys/types.h>
#include "../../src/base/buf.h"
#include "../../src/client/client.h"
#include "../../src/model/source.h"

struct available;
struct fuse_req;
struct mount;

enum mount_timer {
	MOUNT_TIMER_REQUESTS,     /* checks whether a signal or a timeout must end a request */
	MOUNT_TIMER_PAGES,        /* polls files whose pages the kernel has cached */
	MOUNT_TIMER_IN_USE,       /* reports which removed files are still in use */
	MOUNT_TIMER_KERNEL_CACHE, /* waits for names in the kernel's cache to expire */
	MOUNT_TIMER_WRITING,      /* reports which files are open for writing */
	MOUNT_TIMER_LOCKS,        /* finds and reports lost locks */
	MOUNT_TIMER_DIRECTORIES,  /* takes and releases the cluster's locks of directories */
	MOUNT_TIMER_TRUNCATIONS,  /* sends the truncations that no write has taken along */
};
#define MOUNT_TIMERS 8u

enum process_answer { PROCESS_NO, PROCESS_YES, PROCESS_UNKNOWN };

enum caller_signals {
	CALLER_CONTINUES, /* the process handles or ignores its pending signals, so it needs the reply */
	/* A pending signal will end the process, or a person has typed Ctrl-C at its terminal. */
	CALLER_STOPS,
	CALLER_KILLED,  /* a signal kills the process, so it never sees the reply */
	CALLER_UNKNOWN, /* the process has exited, or /proc does not show it */
};

/* What a system call does with the path that it names. */
enum call_kind {
	CALL_UNKNOWN,
	/* It locks a directory to create, remove or rename a name. The kernel may not repeat it after ESTALE from the
	 * lookup of that name. */
	CALL_LOCKS_DIRECTORY,
	CALL_WALKS, /* the kernel repeats it after ESTALE from any lookup */
};

enum available_route {
	AVAILABLE_CLUSTER, /* send the operation to the cluster, as usual */
	/* Read from this host's own node or its copy of the files, which may be stale (mount_available.read). */
	AVAILABLE_SOURCE,
	AVAILABLE_REFUSE, /* the operation needs a quorum: fail it with RFS_ENOQUORUM */
	/* Queue the operation until the inode of the mounted directory is known. */
	AVAILABLE_WAIT,
};

struct requester {
	uid_t uid;
	gid_t gid;
};

struct thread_label {
	/* Identifies the thread's process session, such as a terminal or a service. It is never 0. */
	uint64_t job;
	/* The name of the thread's program, unless the thread has renamed itself. */
	char name[SOURCE_PROGRAM_BYTES];
};

enum flock_answer {
	FLOCK_NO_DESCRIPTOR, /* the thread does not have the inode open, or that is unknown */
	FLOCK_NOT_EXCLUSIVE, /* none of its descriptors of the inode has an exclusive lock */
	FLOCK_EXCLUSIVE,
};

struct flock_search {
	int fd; /* the descriptor that had the lock last, or -1; a search that finds the lock sets it */
	pid_t locker;    /* the process that has called flock(2); 0 if that is unknown */
	unsigned n_read; /* each search adds its cost, in descriptors that it has read */
};

/* Questions about the processes that use the mount. A thread's id is 0 if it belongs to another PID
 * namespace. */
struct mount_processes {
	/* Whether thread `tid` has the inode open with the same access mode and O_APPEND bit as in `flags`. */
	enum process_answer (*has_descriptor)(const struct mount *m, pid_t tid, uint64_t ino,
	                                      int flags);
	/* Whether it has a shared mapping of the inode. This is slow. This pointer may be NULL. */
	bool (*has_mapping)(const struct mount *m, pid_t tid, uint64_t ino);
	/* Whether thread `tid` has a descriptor of the inode with an exclusive flock(2) lock that only the kernel knows.
	 * This pointer may be NULL. */
	enum flock_answer (*find_flock)(const struct mount *m, pid_t tid, uint64_t ino,
	                                struct flock_search *s);
	/* Whether `tid` is a thread of the same process as `other`, or of one of its descendants. */
	enum process_answer (*descends_from)(const struct mount *m, pid_t tid, pid_t other);
	/* Get the process of `tid`, and the parent of that process. Returns false if /proc hides the thread. */
	bool (*get_ids)(const struct mount *m, pid_t tid, pid_t *process, pid_t *parent);
	/* Returns the parent of `process`. For an orphan, it returns an ancestor from before, if one is known. This pointer
	 * may be NULL. */
	pid_t (*find_origin)(const struct mount *m, pid_t process);
	/* Returns the id of the newest thread on this host, or 0 if it is unknown. Ids grow until they wrap around. */
	pid_t (*newest)(const struct mount *m);
	/* Whether thread `tid` has certainly woken up and processed the mount's latest reply to it. Set *cpu_ns to 0
	 * before the first call for a reply. The function keeps the thread's CPU time there between the calls. */
	bool (*has_handled_reply)(const struct mount *m, pid_t tid, uint64_t *cpu_ns);

	/* Whether the host is shutting down. The answer may come only with a later call. This pointer may be NULL. */
	bool (*is_host_stopping)(void);

	/* Call the following functions only for a thread that is waiting for a reply of the mount. */
	enum caller_signals (*signals)(const struct mount *m, pid_t tid);
	/* Whether the thread is in exit(2). */
	bool (*is_exiting)(const struct mount *m, pid_t tid);
	/* Whether the thread reads the inode at an explicit offset, as with pread(2) or io_uring,
	 * instead of at the position of its descriptor. */
	enum process_answer (*reads_at_offset)(const struct mount *m, pid_t tid, uint64_t ino);
	/* Whether the thread is in open_by_handle_at(2). */
	bool (*opens_by_handle)(const struct mount *m, pid_t tid);
	/* Returns the length that the thread passed to copy_file_range(2), or 0 if it is unknown. */
	uint64_t (*copy_length)(const struct mount *m, pid_t tid);
	/* If the thread is in pwritev2(2) on the inode, which it has opened with these flags, returns the flags of that call.
	 * Otherwise returns 0. This pointer may be NULL. */
	unsigned (*write_flags)(const struct mount *m, pid_t tid, uint64_t ino, int flags);
	/* Get the user and group with which the thread accesses files (fsuid and fsgid). If they are unknown, *who does
	 * not change. */
	void (*find_user)(const struct mount *m, pid_t tid, struct requester *who);
	/* The next three pointers may be NULL. The mount then behaves as if they returned false or CALL_UNKNOWN. */

	enum call_kind (*call_kind)(const struct mount *m, pid_t tid);
	/* Whether the thread is in access(2) with W_OK. */
	bool (*tests_writing)(const struct mount *m, pid_t tid);
	/* Append the thread's supplementary groups as an array of uint32_t. Returns false if they are unknown. */
	bool (*get_groups)(const struct mount *m, pid_t tid, struct buf *gids);

	/* Get the name and the process session of a thread. The mount uses them to group changes for `raftctl log`.
	 * Returns false if /proc hides the thread. get_label may be NULL. All threads then count as hidden, and
	 * get_name and is_worker are never called. */
	bool (*get_label)(const struct mount *m, pid_t tid, struct thread_label *label);
	/* Get only the thread's name. This is cheaper than get_label(). */
	bool (*get_name)(const struct mount *m, pid_t tid, char name[SOURCE_PROGRAM_BYTES]);
	/* Whether the process is a forked worker: it has only one thread, has not called execve(2) since fork(2), and
	 * is not a command shell. Call this only while the process waits for a reply, and not during close(2). */
	bool (*is_worker)(const struct mount *m, pid_t pid);
	/* Returns the login name of `uid`, or "" if it has none. This pointer may be NULL. */
	const char *(*user_name)(const struct mount *m, uid_t uid);
};

/* What the core needs from the kernel. */
struct mount_kernel {
	/* Write the reply to `req`: a positive errno, or else `body`. It must get the kernel's id of the request from
	 * messages_end(). Returns 0 or -errno. Only state/send_reply.c calls this. */
	int (*write_reply)(struct mount *m, struct fuse_req *req, int errnum, const void *body,
	                   size_t len);
	/* Reply that the WRITE with the id `unique` has written `size` bytes, but keep its request. */
	void (*acknowledge_write)(struct mount *m, uint64_t unique, size_t size);
	/* Returns the time on the clock by which the kernel expires cached names and attributes. This clock may stop
	 * while other clocks keep running. */
	uint64_t (*now_ms)(const struct mount *m);
	/* Announce that the next reply lets the kernel cache something. That reply is then written immediately. If the
	 * write happens after `deadline_ms` (on the clock mount_shell.now_ms), the reply's cache timeouts are first set
	 * to 0. Returns false if that is not supported; the reply must then allow no caching. */
	bool (*set_reply_deadline)(struct mount *m, uint64_t deadline_ms);
	/* Make the kernel ask for the attributes again, and ignore those of earlier replies. This never blocks. Returns
	 * false if the kernel does not have the inode. */
	bool (*expire_attributes)(struct mount *m, uint64_t ino);
	/* Start removing the cached pages that m->pages.removing names, and call pages_note_removed() when that is
	 * done. The kernel may need replies from the mount in the meantime. */
	void (*remove_pages)(struct mount *m);
	/* Make the kernel believe that a file is at least `size` bytes long. */
	void (*grow_file)(struct mount *m, uint64_t ino, uint64_t size);
	/* Drop the inodes `inos` (an array of uint64_t) from the kernel's cache, unless processes use them. Returns
	 * false if this kernel does not support that. */
	bool (*prune)(struct mount *m, const struct buf *inos);
	/* Whether something is mounted at or below `name` in the directory `parent`. Called only if
	 * mount.kernel_drops_names is set. */
	bool (*has_submounts)(struct mount *m, uint64_t parent, const char *name);
};

/* Answers reads from local data, which may be stale, while there is no quorum. These functions are called only with
 * -o read=available. available/available.h describes each of them. */
struct mount_available {
	enum available_route (*route)(const struct available *a, const struct fs_op *op);
	struct client_req *(*read)(struct available *a, const struct fs_op *op, uint64_t timeout_ms,
	                           struct fs_result *res, client_cb cb, void *ctx);
	void (*note_answer)(struct available *a);
	void (*note_stale_answer)(struct available *a);
	void (*set_root)(struct available *a, uint64_t ino);
	void (*note_lack_of_root)(struct available *a, int code);
	void (*put_status)(const struct available *a, struct buf *b);
};

/* None of these functions calls back into the mount's core before it returns. */
struct mount_shell {
	uint64_t (*now_ms)(const struct mount *m); /* Returns the time on a monotonic clock. */
	/* Returns the wall-clock time since the epoch. */
	uint64_t (*date_ns)(const struct mount *m);
	/* Call mount_on_timer() once, after `after_ms` milliseconds. If the timer is already set, this reschedules
	 * it. */
	void (*set_timer)(struct mount *m, enum mount_timer timer, uint64_t after_ms);

	const struct mount_processes *processes;
	struct mount_kernel kernel;
	struct mount_available available;
};

#endif
