/* struct mount, which all parts of a mount use. Requests are described in request_state.h, inodes in inodes.h, open
 * files in handle.h, and locks in locks.h. */
#ifndef RFS_FUSE_MOUNT_STATE_H
#define RFS_FUSE_MOUNT_STATE_H

#include <time.h>
#include "command_state.h"
#include "fuse_api.h"
#include "inodes.h"
#include "kernel_inodes.h"
#include "mount_options.h"
#include "open_directories.h"
#include "past_walks.h"
#include "removed_files.h"
#include "repeated_calls.h"
#include "request_state.h"
#include "seen_files.h"
#include "../shell.h"
#include "view.h"
#include "../../../src/model/acl.h"
#include "../../../src/base/buf.h"
#include "../../../src/base/check.h"
#include "../../../src/client/client.h"

struct kernel_message;

/* The kernel's requests as it has sent them; see messages.h. */
struct kernel_messages {
	struct kernel_message *unanswered, *by_req; /* two tables of the same messages */
	uint64_t current; /* the id of the request that libfuse is processing, until its reply */
	uint32_t opcode;  /* of that request */
	fuse_req_t current_req; /* of that request; NULL until its operation calls mount_of() */
	/* The latest result of request_take(), which a further request may continue. */
	fuse_req_t taken_req;
	uint64_t taken_unique;
	/* The result of requester_of() for the current message; tid 0: there is none yet. */
	pid_t requester_tid;
	struct requester requester;
};

/* ---- the mount ---- */

#define MOUNT_MAGIC 0x6d6e7421u

/* The last request of a thread that timed out; see timeouts.h. */
#define MOUNT_TIMEOUTS 64u
struct last_timeout {
	pid_t pid;
	uint64_t target; /* the inode, or a hash of the name */
	uint64_t at_ms;
	bool call_continues, was_second_call;
};

/* The last wait of a thread that Ctrl-C has ended; see checks.h. */
#define MOUNT_INTERRUPTS 16u
struct last_interrupt {
	pid_t pid;
	uint64_t at_ms;
};

/* The inode that a thread looked up last: if the thread opens it, its existence is not checked. */
#define MOUNT_LOOKUPS 256u
struct last_lookup {
	pid_t pid;
	uint64_t ino;
	uint64_t at_ms;
	struct fs_attr attr;
	bool is_removed; /* this mount has removed the inode since; see owned.h */
	bool is_used;    /* the thread has opened the inode since */
};

/* The file that a thread's open(2) has found, before the kernel repeats the call. */
#define MOUNT_FOUND_FILES 32u
#define REPEATED_OPEN_MS  1000u /* the kernel repeats an open(2) within this time after ESTALE */
struct found_file {
	pid_t pid;
	uint64_t name; /* object_of_name() */
	uint64_t ino, at_ms;
};

/* The reports of removed files that are in use; see in_use.h. */
struct in_use {
	uint64_t id, seen; /* see fs_op.linger */
	struct removed_files files;
	bool is_pruned;          /* the kernel was able to drop the unused ones among them */
	struct client_req *sent; /* NULL: no request is unanswered */
	bool has_listed;         /* the last report has listed a file */
};

/* The reports of files that are open for writing; see writing.h. */
struct writing {
	uint64_t index; /* the latest log index that is known to be committed */
	uint64_t sent_ms;
	struct client_req *sent; /* NULL: no report is unanswered */
	bool has_files;          /* the latest report lists a file */
	bool has_news;           /* the latest report is outdated */
};

/* The last lock that a thread has taken; see reading.h. */
#define MOUNT_LOCKERS 256u
struct last_lock {
	pid_t pid;
	uint64_t seq;
};

/* The files of which the kernel has pages; see pages.h. */
struct mount_pages {
	struct pages *all;
	uint64_t removing;      /* the inode whose pages the shell removes now; 0: none */
	uint64_t removing_offset, removing_len; /* which of them; the length 0 means up to the end */
	uint64_t hold_until_ms; /* the client confirms no revocation before then; 0: it does */
	unsigned n_awaited;      /* files with pages.is_awaited */
	struct buf stat_path;    /* after the removal, the shell calls stat(2) for this path; empty: none */
	unsigned n_acknowledged; /* write-backs; see requests/acknowledged.h */
	struct request *waiters; /* see WAIT_WRITE_BACK */
	struct clean_copies *clean_copies; /* NULL while `all` is empty */
	/* When the leader revoked all objects; 0: the change that needed this has been applied. */
	uint64_t all_revoked_ms;
	struct client_req *probe; /* the request that finds this out; NULL: none is unanswered */
	uint64_t probe_at_ms;
};

/* What the kernel may have cached; see kernel_cache.h. */
#define KERNEL_CACHE_THREADS 256u
struct timed_reply {
	pid_t tid;            /* 0: the slot is free */
	bool is_dropped;      /* the client's confirmation waits until the reply has expired */
	uint64_t inode, name; /* the objects that have a timeout, or 0 */
	struct buf listed;    /* those of a listing, 8 bytes each */
	uint64_t at_ms;
	uint64_t cpu_ns; /* for mount_processes.has_handled_reply() */
};
struct kernel_cache {
	struct timed_reply replies[KERNEL_CACHE_THREADS]; /* by tid */
	struct timed_object *objects;                     /* in the order of their expiry */
	uint64_t moved_until_ms; /* until then, the kernel may still have to rename a directory */
	/* On the kernel's clock: */
	uint64_t tick_ms;       /* 0: the kernel may cache nothing */
	uint64_t until_ms;      /* when the last of `objects` expires */
	uint64_t hold_until_ms; /* the client confirms no revocation before then; 0: it does */
};

/* See busy_names.h. Both tables are indexed by the object of a name. A collision only costs requests. */
#define ABSENT_NAMES  256u
#define RESTING_NAMES 1024u
struct busy_names {
	struct recent_lookups absent[ABSENT_NAMES];
	uint64_t rests_until_ms[RESTING_NAMES];
	struct recent_lookups walk; /* of different files */
};

/* See locks/truncation.h. */
struct truncations {
	struct file *pending;    /* the oldest first */
	struct request *waiters; /* see WAIT_TRUNCATION */
	uint64_t check_at_ms;    /* while MOUNT_TIMER_TRUNCATIONS is set */
};

/* See lost_inodes.h. */
struct lost_inodes {
	bool has_root;      /* the inode of the mounted directory must be looked up again */
	bool has_names;     /* so may the names of some directories */
	unsigned n_lookups; /* of these names, without an answer */
	struct client_req *root_lookup; /* NULL: none is unanswered */
};

/* Values of mount.at that are not points. Requests wait with the first, and fail with the second. */
#define MOUNT_AT_UNKNOWN (UINT64_MAX - 1) /* UINT64_MAX is PAST_NOW */
#define MOUNT_AT_MISSING (UINT64_MAX - 2)

/* What the mount remembers about its top directory; see requests/top_directory.h. */
struct top_directory {
	enum top_state {
		TOP_CURRENT,
		TOP_UNCHECKED, /* the kernel has checked a permission against a remembered mode */
		TOP_UNKNOWN,   /* no quorum has resolved subdir=, so view.root is only a stand-in */
	} state;
	struct fs_attr attr;
	bool has_attr;
	uint8_t acl[ACL_BYTES_MAX];
	uint32_t acl_len; /* of the access control list; 0: there is none */
	struct fs_statfs space;
	struct client_req *query, *space_query; /* NULL: none is unanswered */
	bool has_changed;         /* the query has found other permissions than the kernel has got */
	uint64_t changed_ms;      /* when a query that found this last ended */
	struct request *waiters;
};

/* Counters of -o notify since the mount began, as .raft/status shows them. */
struct notify_counts {
	uint64_t reported;   /* changes that were reported to watching processes */
	uint64_t waiting;    /* changes in the notifier's queue, and closes that may be due */
	uint64_t dropped;    /* changes not reported because the notifier's queue was full */
	uint64_t last_index; /* the nodes have sent this mount all changes up to this log index */
};

struct mount {
	uint32_t magic;
	const struct mount_shell *shell;
	struct client *client;
	const struct mount_options *options;
	struct view view;
	uint64_t at; /* the point of -o at=; 0: the mount shows the present */
	const char *mountpoint;
	const char *cluster;
	time_t started_s;
	pid_t pid; /* of raftfs itself, and its user and group */
	uid_t uid;
	gid_t gid;
	bool timer_is_set[MOUNT_TIMERS];

	struct kernel_inodes kernel_inodes;
	struct lost_inodes lost;
	struct in_use in_use;
	struct writing writing;
	struct truncations truncations;

	struct inode_table inodes;
	struct file *plain_files; /* open directories, and open files of .raft/ */
	struct file *by_handle;   /* all open files */
	uint64_t last_handle;
	struct open_directories directories;
	struct request *requests; /* requests that have not ended */
	struct kernel_messages messages;
	const struct saved_request *resumed; /* the request that is being started again, or NULL */

	struct top_directory top;

	bool has_byte_locks; /* a process has used fcntl(2) locks since the mount began */

	bool kernel_drops_names;      /* see fuse/proc/submounts.h */
	bool kernel_refuses_mappings; /* shared ones, of files that are open for direct I/O */

	struct last_timeout timeouts[MOUNT_TIMEOUTS]; /* by pid */
	struct last_interrupt interrupts[MOUNT_INTERRUPTS]; /* by pid */
	struct last_lookup lookups[MOUNT_LOOKUPS];    /* by pid */
	struct found_file found[MOUNT_FOUND_FILES];   /* by pid */
	struct repeated_calls repeated_calls;
	bool source_is_silent; /* the last stale read has got no answer from its source */
	struct last_lock lockers[MOUNT_LOCKERS];      /* by pid */
	uint64_t locks_seq;                           /* counts the locks that were granted */
	uint64_t reading_bytes;                       /* that open files keep; see reading.h */
	struct mount_pages pages;
	struct kernel_cache kernel_cache;
	struct busy_names busy_names;
	struct past_walks walks;
	struct commands commands;

	struct usage *usage; /* NULL: nobody runs `raftctl top` */
	uint64_t n_sent[FS_OP_KINDS_END]; /* number of sent requests, by enum fs_op_kind */

	struct buf last_error; /* for .raft/last_error; empty: none */
	uid_t last_error_uid;  /* other users than this one get last_error_nameless */
	struct buf last_error_nameless;
	uint64_t last_error_ns, last_error_logged_ms;

	struct held_lock *lost_locks; /* that their programs have not released; see fencing.h */
	uint64_t last_break_index;    /* of the last LOCK_BREAK that this mount knows; or 0 */
	uint64_t n_lost_locks;        /* since the mount began; see lost_locks.h */
	struct buf lost_lock_lines;
	struct lock_probe *lock_probes; /* unanswered; see lock_probes.h */

	struct request *session_waiters; /* see WAIT_SESSION */

	/* -o read=available; see available/available.h. */
	struct available *available; /* NULL without that option */
	bool stale;
	time_t stale_since_s;
	uint64_t first_stale_index;   /* log index of the first stale answer; 0: none */
	struct seen_files seen;

	struct notify_counts notify_counts;
	struct fs_str notify_closes; /* during a handover: see closes_save() in notify/closes.h */

	struct waiting_open *waiting_opens; /* of files in .raft/; see virtual.c */

	/* While the mount stops: called after each request that has ended. Otherwise NULL. */
	void (*on_request_ended)(struct mount *m);
	bool closing; /* mount_close() was called */
};

static inline struct mount *mount_of_session(void *userdata)
{
	struct mount *m = userdata;

	RFS_MAGIC_CHECK(m, MOUNT_MAGIC);
	return m;
}

/* libfuse does not reveal the kernel's id of `req`, so this function links the two. An operation has no other way to
 * reach its mount. So the first call for each message of the kernel has the `req` of that message. */
static inline struct mount *mount_of(fuse_req_t req)
{
	struct mount *m = mount_of_session(fuse_req_userdata(req));

	if (m->messages.current != 0 && m->messages.current_req == NULL)
		m->messages.current_req = req;
	return m;
}

static inline uint64_t mount_now_ms(const struct mount *m)
{
	return m->shell->now_ms(m);
}

static inline void mount_set_timer(struct mount *m, enum mount_timer timer, uint64_t after_ms)
{
	m->timer_is_set[timer] = true;
	m->shell->set_timer(m, timer, after_ms);
}

/* Called when a hold_until_ms has changed. */
static inline void mount_update_confirmations(struct mount *m)
{
	client_hold_confirmations(m->client, m->pages.hold_until_ms != 0 ||
	                                             m->kernel_cache.hold_until_ms != 0);
}

/* Whether a request with `awaits_pages` has to wait. */
static inline bool mount_has_unwritten_pages(const struct mount *m)
{
	return m->pages.n_awaited > 0 || m->pages.n_acknowledged > 0;
}

static inline bool mount_is_stopping(const struct mount *m)
{
	return m->on_request_ended != NULL;
}

/* Whether `uid` is root or the user of raftfs. These users can read the mount's certificate. */
static inline bool mount_is_run_by(const struct mount *m, uid_t uid)
{
	return uid == 0 || uid == m->uid;
}

static inline bool mount_reads_available(const struct mount *m)
{
	return m->options->read == READ_AVAILABLE;
}

/* Whether attributes from the cluster say that the mount's rights for the inode are below `level`. */
static inline bool ops_lacks_level(const struct fs_attr *attr, enum access_level level)
{
	return attr->limit != 0 && attr->limit < level;
}

#endif
