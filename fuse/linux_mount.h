/* The state of a mount in the program raftfs: its core, which does no I/O, and all that connects the core to libuv,
 * /dev/fuse and /proc. */
#ifndef RFS_FUSE_LINUX_MOUNT_H
#define RFS_FUSE_LINUX_MOUNT_H

#include <uv.h>
#include "core/state/mount_state.h"

struct linux_mount;
struct notify;
struct probe;

/* What the mount has agreed on with the kernel's FUSE; see fuse_protocol.h. */
struct fuse_protocol {
	bool acl; /* -o acl: the kernel checks access control lists, and sends the umask */
	/* Before INIT, whether the mount wants to allow idmapped mounts. After INIT, whether they are allowed
	 * (core/open_files/requester.h). */
	bool idmap;
	/* The feature flags in the kernel's INIT request, with flags2 in the upper 32 bits. */
	uint64_t offered;
	uint64_t init[32]; /* a copy of the kernel's INIT request */
	uint32_t init_len; /* length of `init` in bytes; 0 until INIT has arrived */
	unsigned pages;    /* the largest request that the kernel allows, in pages */
};

/* The state for reading requests from /dev/fuse and writing replies to it (device.h). */
struct fuse_device {
	uv_poll_t readable;
	void (*on_ended)(struct linux_mount *m);
	void *request; /* the buffer into which each request is read */
	uint64_t turn_end_ns;
	uint32_t last_tid; /* the thread of the latest request */

	/* The mount is reading a batch of requests. It collects their replies, and writes them later. */
	bool is_reading;
	struct buf collected; /* replies that are not written yet, each with its header */
	unsigned n_collected;

	/* This handle is active while the mount busy-polls /dev/fuse, so that the event loop does not sleep. */
	uv_idle_t polling;
	uint64_t poll_until_ns; /* when busy polling ends; 0 if the mount is not polling */
	/* How many periods of busy polling in a row have found no request. */
	uint64_t poll_failures;
	unsigned polls_skipped;
};

/* The file systems that are mounted inside this mount; see submounts.h. */
struct submounts {
	/* The paths of their mountpoints, relative to this mount's root. Each ends with a NUL. */
	struct buf paths;
	uint64_t scanned_ms;
	/* This mount's device number as "MAJOR:MINOR", or empty if it is not known yet. */
	char device[24];
};

/* The latest lookups, in memory that outlives a crash of raftfs (crash_journal.h). */
struct crash_journal {
	struct journal_slot *slots; /* NULL: there is no journal */
	int fd;                     /* the memory file that holds `slots` */
	unsigned next;
	/* The number of lookups that a crashed raftfs has left unanswered. Its descriptor of /dev/fuse, `old_device`,
	 * stays open until this is 0. */
	unsigned n_old;
	int old_device;
};

struct linux_mount {
	struct mount core; /* must be first, because linux_mount_of() casts the pointer */
	uv_loop_t *loop;
	int mount_id; /* the mount's id in /proc/self/mountinfo; -1: unknown */
	/* Called when the mount was unmounted or aborted from outside. */
	void (*on_ended)(void *ctx);
	void *ctx;

	struct fuse_session *session;
	struct fuse_protocol protocol;
	struct fuse_device device;
	bool session_ended; /* The kernel has ended the FUSE connection. */

	uv_timer_t timers[MOUNT_TIMERS];
	uv_work_t pages_work;
	/* The callback of shell_close(). It is kept here if the close must wait until pages have been removed. */
	uv_close_cb pages_closed;
	struct submounts submounts;
	struct crash_journal journal;
	uv_timer_t status_timer;    /* see status_name.h */
	struct probe *status_probe; /* NULL: none is running */
	struct notify *notify;      /* NULL without -o notify */

	/* The unanswered requests of the previous process. mount_adopt() loads them, and mount_serve() starts them. */
	struct reader saved_requests;

	uv_timer_t stop_timer;
	uv_work_t unmount_work;
	bool unmounting;
	/* The mount is stopping, and has answered all requests. It reads no more requests, and is about to close. */
	bool is_drained;
	/* Counts the open libuv handles, plus 1 while -o notify is running. The mount is freed when this reaches 0. */
	unsigned n_handles;
	void (*stopped)(void *ctx);
	void *stopped_ctx;
};

/* Returns the struct linux_mount that contains `core`. `core` is a struct mount, or the `data` of one of the mount's
 * libuv handles. */
static inline struct linux_mount *linux_mount_of(const void *core)
{
	return (struct linux_mount *)mount_of_session((void *)core);
}

#endif
