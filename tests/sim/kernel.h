/* The Linux of a simulated host, as far as a mount notices it: processes, descriptors, signals, and the FUSE requests
 * that system calls become. The requests pass through libfuse into the real mount code (fuse/core/), which uses the
 * host's client.
 *
 *   kernel.c    the libfuse session, the mount's callbacks, timers and signals
 *   syscalls.c  processes and their system calls
 *   paths.h     the system calls that take a path
 *
 * Each process has one thread, runs as root, and is visible in /proc. The kernel has no page cache, and never sends
 * FUSE_FORGET. It grants each flock(2) of a directory at once, so only one process of a host may ask for it.
 *
 * For all loads, the kernel checks that a call never waits where it must not:
 *   - A fatal signal ends each wait.
 *   - A stale mount lets nothing wait but a blocking request for a lock.
 *   - With default_permissions, a call that begins in an outage does not wait under the lock of a directory. */
#ifndef RFS_SIM_KERNEL_H
#define RFS_SIM_KERNEL_H

#include "dcache.h"
#include "host.h"
#include "paths.h"
#include "../../fuse/core/core.h"

#define KERNEL_PROCESSES_MAX 12
#define KERNEL_SAVED_MAX_MIB 1u
#define PROCESS_FDS          3
#define SYSCALL_BYTES_MAX    64 /* the most that one read(2) or write(2) transfers */

/* An open file description: open(2) creates it, and dup(2) and fork(2) share it. */
struct open_file {
	uint64_t id; /* identifies the open file, and serves as the lock owner for flock(2) */
	uint64_t ino, fh;
	int flags;
	pid_t opener;
	bool needs_flush; /* each close(2) sends FUSE_FLUSH to the mount */
	pid_t locker;     /* the process that has locked this directory with flock(2); 0: none */
	unsigned n_descriptors;
};

enum syscall_kind {
	SYSCALL_OPEN,     /* open `name` with the O_* `flags` as descriptor `fd` */
	SYSCALL_TRUNCATE, /* truncate `name` to size 0 */
	SYSCALL_READ,     /* read `size` bytes at `offset` into `bytes` */
	SYSCALL_WRITE,    /* write the first `size` of `bytes` at `offset` */
	SYSCALL_FSYNC,
	/* flock(2) with `flags` F_RDLCK, F_WRLCK or F_UNLCK; blocks if `waits` is set. */
	SYSCALL_FLOCK,
	/* Like SYSCALL_FLOCK, but an fcntl(2) lock of the first bytes; with `has_range`, of `size` bytes at `offset`. */
	SYSCALL_SETLK,
	/* setxattr(2) of user.raft.owner, so that the file is removed when it is closed. */
	SYSCALL_SET_OWNER,
	SYSCALL_CLOSE,
	SYSCALL_RENAME, /* rename `old_name` to `name`, in the same directory */
	SYSCALL_GETLK,  /* like SYSCALL_SETLK; returns the type of a conflicting lock, or F_UNLCK */
	SYSCALL_MKDIR,
	SYSCALL_RMDIR,
	SYSCALL_UNLINK,
};

struct syscall {
	enum syscall_kind kind;
	unsigned fd;
	int flags;
	bool waits, has_range;
	bool has_truncating_file; /* `fd` was opened with O_TRUNC */
	const char *name, *old_name;
	uint32_t offset, size;
	uint8_t bytes[SYSCALL_BYTES_MAX];
	int result; /* a number of bytes, 0, or -errno */
};

struct process;
typedef void (*process_step)(struct process *p);
/* Handles the reply to a FUSE request; `err` is 0 or -errno. The mount's code calls this function, so the
 * function must not send another request. */
typedef void (*process_on_reply)(struct process *p, int err, const void *body, size_t len);

struct process {
	struct kernel *kernel;
	pid_t pid, parent; /* pid 0: this entry of the table is free */
	uint64_t job;      /* the id of its session in the sense of setsid(2) */
	struct open_file *fds[PROCESS_FDS];
	/* Whether the signals received so far let the process continue, stop it, or kill it. */
	enum caller_signals signal;
	bool was_interrupted; /* any signal has arrived during the latest system call */
	bool is_exiting;
	bool handles_all_signals; /* no signal ends it */

	struct syscall call;    /* the latest system call */
	process_step on_return; /* called when that system call has its result */
	bool is_in_call;
	/* These describe the moment at which the call began. */
	uint64_t called_us, called_host_us, timeout_ms;
	uint64_t
	        cut_until_us; /* until then, the mount has no answer, not even in its cache; 0: it has */
	struct path_walk walk;
	struct open_file *closing; /* the file that a running close(2) is closing, or NULL */

	uint64_t unique; /* the id of the process's unanswered FUSE request; 0: none */
	/* A reply has arrived, but the process has not handled it yet; used only with a dcache. */
	bool has_reply;
	/* The request `unique` must have its reply by this time on the host's clock; 0: it may wait. */
	uint64_t reply_due_us;
	process_on_reply on_reply;
	process_step next; /* the function that kernel_schedule() has scheduled */
	void *ctx;
};

struct kernel {
	/* Must be the first member, because the mount's callbacks cast its address to a pointer to the whole struct. */
	struct mount mount;
	struct mount_options options;
	struct sim_host *host;
	/* Both are NULL without read=available. */
	const struct available_shell *available_shell;
	struct available *available;
	struct dcache *dcache;        /* NULL: the kernel caches no names and attributes */
	struct fuse_session *session; /* NULL: nothing is mounted */
	/* When each timer of the mount expires, on the host's clock. */
	uint64_t timers_us[MOUNT_TIMERS];
	struct process processes[KERNEL_PROCESSES_MAX];
	/* Discard all replies. This is set while the mount's old process is freed after a handover to a new one. */
	bool drops_replies;
	bool is_linux_6_12; /* otherwise it is 6.1 */
	struct known_dentries dentries;
	struct
	{ /* the only file whose size the kernel remembers, to choose the offset of an append */
		uint64_t ino, size;
	} appended;
	pid_t newest_pid;
	uint64_t last_id; /* the last id that was given to a FUSE request or an open file */
};

/* ---- kernel.c ---- */

/* Returns the options of a mount that can write. Most are the default, which waits for ever; the others have
 * timeout=`timeout_ms`. */
struct mount_options kernel_draw_options(const struct sim_host *h, uint64_t timeout_ms);
/* Returns the options ro,read=available with a saved copy, or ro,read=local. `subdir` may be NULL. */
struct mount_options kernel_draw_read_only(const struct sim_host *h, enum read_mode read,
                                           char *subdir);
/* Start the host's client, and mount the directory with the inode `root`. The client's callbacks get `k`. */
void kernel_mount_dir(struct kernel *k, struct sim_host *host, const struct client_opts *client,
                      const struct mount_options *options, uint64_t root, struct dcache *dcache);
/* The same with read=available. Borrows `machine` and the strings of `options`. */
void kernel_mount_available(struct kernel *k, struct sim_host *host,
                            const struct client_opts *client, const struct mount_options *options,
                            const struct available_shell *machine);
/* Move the mount and its client to a new process. */
void kernel_hand_over(struct kernel *k);
/* Simulate that the host dies with all its processes. Call this before its client is freed. */
void kernel_halt(struct kernel *k);

/* For load_kind.find_work: whether a system call from before the end of the faults has not returned. */
bool kernel_has_old_call(const struct kernel *k);

void kernel_enter(struct process *p); /* the process begins the system call p->call */
struct process *kernel_find(const struct kernel *k, pid_t pid); /* NULL if the process has ended */
/* Let the process continue with the function `next` after `after_us` microseconds. */
void kernel_schedule(struct process *p, uint64_t after_us, process_step next);
/* Send a random signal in `after_us`, if the process then waits for a reply. */
void kernel_signal(struct process *p, uint64_t after_us);

struct kernel_request {
	uint32_t opcode;
	uint64_t ino;
	/* The body of the FUSE request. `head` is its fixed part, such as struct fuse_write_in, and `tail` has the
	 * names or data that follow. */
	const void *head, *tail;
	size_t head_len, tail_len;
};
void kernel_send(struct process *p, const struct kernel_request *r, process_on_reply on_reply);

/* ---- syscalls.c ---- */

/* Create a process. It inherits the descriptors of `parent`, which may be NULL. */
struct process *process_fork(struct kernel *k, const struct process *parent);
/* The owner of the fcntl(2) locks of a process. It never equals the id of an open file, which owns flock(2) locks. */
uint64_t process_lock_owner(const struct process *p);
void process_dup(struct process *p, unsigned from, unsigned to);
void process_end(struct process *p); /* the process must have closed all its descriptors */

/* Whether the call changes a file, or opens one for writing. */
bool syscall_changes(const struct syscall *call);
bool syscall_locks(const struct syscall *call); /* whether it takes or releases a lock */
/* Execute p->call. `on_return` is called once, as soon as the result is known. That call may come from the
 * mount's code, so `on_return` must use kernel_schedule() to start the next system call. */
void syscall_start(struct process *p, process_step on_return);

/* For paths.c. */
void syscall_send(struct process *p, uint32_t opcode, uint64_t ino, const void *in, size_t len,
                  process_on_reply on_reply);
void syscall_continue(struct process *p, process_step next); /* when the process runs again */
void syscall_end(struct process *p, int result);

#endif
