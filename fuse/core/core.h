/* The core of a mount turns the kernel's requests into operations for the cluster, and decides on the replies. It has
 * no event loop, clock or system call of its own, so the simulator runs it too. It is connected to three things:
 *
 *   the kernel    requests pass through messages.h to libfuse, which decodes them and calls `mount_operations`. The
 *                 core encodes the replies (state/send_reply.h), and its shell writes them.
 *   the cluster   through a struct client
 *   the machine   through a struct mount_shell: time, timers, and questions about processes
 *
 * fuse/mount.h lists the source files. */
#ifndef RFS_FUSE_CORE_CORE_H
#define RFS_FUSE_CORE_CORE_H

#include "state/mount_state.h"

/* The arguments of mount_init(). The pointers are borrowed until mount_free(). */
struct mount_setup {
	const struct mount_shell *shell;
	struct client *client;
	const struct mount_options *options;
	/* These names appear in log messages and in .raft/status. */
	const char *mountpoint, *cluster;
	uint64_t root; /* inode of the mounted directory; 0: the core must resolve subdir= */
	/* The history point that the mount shows (-o at=), or 0 for the current files. */
	uint64_t at;
	uint64_t id; /* a random number that identifies this mount */
	pid_t pid;   /* The process, user and group of raftfs itself. */
	uid_t uid;
	gid_t gid;
	/* Whether this kernel drops a cached name if its lookup fails, and unmounts what is mounted below that name.
	 * Older kernels do (fuse/proc/submounts.h). */
	bool kernel_drops_names;
	/* The resolution of the kernel's clock, mount_kernel.now_ms(). If it is 0, the mount lets the kernel cache no
	 * names or attributes. */
	uint64_t tick_ms;
};

/* The handlers of the kernel's requests. Pass them to fuse_session_new(), with the mount as `userdata`. */
extern const struct fuse_lowlevel_ops mount_operations;

void mount_init(struct mount *m, const struct mount_setup *s);
/* Start the mount's periodic work. The caller must be ready for calls of mount_shell.set_timer(). */
void mount_begin(struct mount *m);

/* Call this when a timer that the core has set with mount_shell.set_timer() expires. */
void mount_on_timer(struct mount *m, enum mount_timer timer);

/* Fail all unanswered requests with ENOTCONN, and stop using the client. No timer may fire after this. */
void mount_close(struct mount *m);
/* Free all that `m` owns, but not `m` itself. If mount_begin() was called, mount_close() must come first. */
void mount_free(struct mount *m);

#endif
