/* Data structures that all parts of a mount use: struct mount and struct request. Inodes are
 * described in inodes.h, open files in handle.h, and locks in locks.h. */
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
#include "seen_files.h"
#include "../shell.h"
#include "stale_bases.h"
#include "view.h"
#include "../../../src/model/acl.h"
#include "../../../src/base/buf.h"
#include "../../../src/base/check.h"
#include "../../../src/client/client.h"

struct file;
struct kernel_message;
struct request;

/* ---- requests ---- */

enum request_kind {
	REQUEST_ORDINARY,
	/* A request for the attributes or the access control list of the root directory. While the
	 * client has no connection to a leader, the mount answers from memory. */
	REQUEST_ROOT,
	/* fsync(2). It sends nothing, and ends when all earlier changes of the inode have ended. */
	REQUEST_FSYNC,
	/* The caller waits in close(2). The kernel reports no signals there, not even SIGKILL. */
	REQUEST_CLOSE,
	/* The kernel writes back pages of a shared mapping. It reports no signals meanwhile. */
	REQUEST_WRITE_BACK,
	/* The kernel reads pages for its cache. This waits while mount_pages.all_revoked_ms is set. */
	REQUEST_PAGES,
	/* The mount itself truncates `file`, because other requests wait for this. */
	REQUEST_TRUNCATION,
	/* Like an ordinary request, but .raft/last_error does not report its failure. */
	REQUEST_QUIET,
	/* A read for an optimistic lock. Only such a LOCK_TEST accepts a stale answer. */
	REQUEST_OPTIMISTIC,
};

/* Begins to answer `req`, which asks for the LOCK or UNLOCK `op` through `f`. */
typedef void (*lock_starter)(fuse_req_t req, struct file *f, const struct fs_op *op);

/* What the requests of optimistic_grant() pass on to each other. */
struct lock_attempt {
	uint32_t flags, pid;  /* of the LOCK */
	uint64_t first_index; /* of the first LOCK_TEST */
	uint64_t free_index;  /* the latest log index without a conflicting lock */
	lock_starter restart; /* begins the LOCK again when the mount need not grant it itself */
};

/* Called once when request `r` has succeeded. The function must reply to request_take(r). `res` is
 * borrowed during the call, and `r` is freed after it. */
typedef void (*request_done)(struct request *r, const struct fs_result *res);

struct request_args {
	enum request_kind kind;
	/* The operation to send. FS_OP_NONE: only wait for other requests. Names and data are
	 * borrowed during request_start(). */
	struct fs_op op;
	request_done done;   /* sends the reply after success; NULL: reply without data */
	bool handles_errors; /* `done` is also called if the request has failed */
	bool has_default;    /* `done` can reply without a result: short timeout if no quorum */
	bool default_needs_owner; /* has_default counts only for the mount's owner and root */
	bool moves_directory;     /* a rename that may concern a directory; see kernel_cache.c */
	bool skips_cache;         /* the answer must come from a node */
	bool needs_leader;        /* the answer must be current, even with read=local */
	bool awaits_quorum;       /* it has no stale answer, and waits like a change (outage.h) */
	bool is_repeated_open;    /* the kernel repeats this open(2) after ESTALE */
	struct file *file;        /* the open file that the request uses; NULL: none */
	uint64_t ino;             /* the inode that the request reads, changes or syncs; or 0 */
	uint64_t lock_owner; /* kernel's id of the process whose locks protect the change; or 0 */
	uid_t uid;           /* the user behind a request of the mount itself that has no `file` */
	uint64_t timeout_ms; /* 0: that of -o timeout= */
	bool is_bulk;        /* see client_allow_passing() */
	uint64_t locks_seq;  /* of a read(2): mount->locks_seq when the request began */
	uint64_t pause_ms;   /* not 0: the request only lets this time pass */
	uint64_t past_base;  /* with op.at: see past_inodes.h */
	struct fs_str name;  /* for request.name, if `op` has none; borrowed like those in `op` */
	struct lock_attempt lock;
	/* Only for `done`: */
	void *ctx;
	unsigned tries;
	uint64_t until_ms; /* when to stop trying */
	uint64_t size, offset;
	request_done on_confirmed; /* see read_confirm_lock() */
	int read_step;   /* enum read_step */
	int open_flags;  /* or the mask of access(2) */
	int close_errno; /* REQUEST_CLOSE: the errno with which close(2) ends */
};

#define REQUEST_MAGIC 0x72657121u

#define REQUEST_INTERRUPT_GRACE_MS 100u /* see checks.h */
#define REQUEST_CHECK_EVERY_MS     25u

struct request {
	uint32_t magic;
	struct mount *mount;
	fuse_req_t req;        /* the kernel's request; NULL: answered, or sent by the mount */
	uint64_t unique;       /* the id of `req`; see messages.h */
	bool own;              /* sent by the mount itself, without a caller */
	bool is_change;        /* it changes the cluster's state */
	bool truncates;        /* the request also truncates args.file (truncation.h) */
	bool needs_truncation; /* it carries that truncation, or waits for it */
	bool has_failed_with_truncation; /* the truncation that it waited for has failed */
	struct request_args args;        /* pointers in args.op are valid only in request_start() */
	/* Directory and name of the entry that the request concerns; otherwise 0 and "". */
	uint64_t parent;
	char name[FS_NAME_BYTES_MAX + 1];
	char *new_name;           /* of a rename with read=available; otherwise NULL */
	struct fs_op *waiting_op; /* copy of the operation, if it may have to be sent later */
	struct client_req *sent;  /* NULL: not sent, or answered */
	bool is_stale;            /* a read that this host answers, because there is no quorum */
	bool is_lost;             /* it began before the cluster went back; see lost_inodes.h */
	bool is_cached;           /* the client's cache has just answered it */
	bool needs_name;          /* the change has FS_F_NAMED */
	bool has_awaited_quorum;  /* it has been in mount.outage_waiters */
	bool has_lost_lock;       /* while it waited, its caller has lost a lock */
	bool is_repetition; /* the kernel has already repeated its call (stale_paths.h) */
	bool has_stale_path;      /* that repetition has timed out on its path, so this change must not wait */
	bool begins_change;       /* it is a step of a path, and has waited there (stale_paths.h) */
	struct inode *inode;
	struct request **waits_in;  /* the queue where the request waits; NULL: none */
	struct request **listed_in; /* the list in `inode` that contains the request; NULL: none */
	/* Whether the change was sent with the token of a lock, and which lock that is. */
	bool has_token, token_of_bytes;
	bool had_token; /* in any attempt; it has none once an UNLOCK waits for it */
	uint64_t token_owner;
	uint64_t token_lender; /* truncation: `unique` of the change whose lock it uses; or 0 */
	uint64_t unlocked_at;  /* LOCK: log index of a later UNLOCK by the same owner; 0: none */
	uint64_t began_ms, deadline_ms;
	uint64_t check_at_ms;    /* time of the next check_request(); 0: never */
	bool interrupted;        /* a signal has reached the caller */
	bool is_second_call;     /* its system call follows a timeout; see timeouts.h */
	bool failure_is_ignored; /* the system call continues if the request fails */
	pid_t caller;            /* the thread that waits for the reply; 0: none, or unknown */
	uid_t uid;               /* see requester_uid(); a change has found it */
	struct command_ref command;
	bool extends_command;                  /* see commands_note_end() */
	struct request *prev, *next;           /* in mount->requests */
	struct request *wait_prev, *wait_next; /* in *waits_in */
	struct request *list_prev, *list_next; /* in *listed_in */
};

/* Whether the request sends nothing, and only waits for others. */
static inline bool request_is_barrier(const struct request *r)
{
	return r->args.op.kind == FS_OP_NONE;
}

/* An unanswered request on its way to the next process of the mount; see resume.h. */
struct saved_request {
	struct request r;            /* only the members that resume.c lists */
	const uint8_t *message, *op; /* the kernel's message, or else the encoded operation */
	uint32_t message_len, op_len;
	uint32_t op_kind, close_errno;
	uint64_t handle;  /* of the open file that a request of the mount itself uses; or 0 */
	uint64_t left_ms; /* until the deadline */
	uint64_t waited_ms;
	uint64_t write_offset;
	uint64_t change; /* client_change_number(); 0: the request has sent no change */
};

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

/* The inode that a thread looked up last: if the thread opens it, its existence is not checked. */
#define MOUNT_LOOKUPS 256u
struct last_lookup {
	pid_t pid;
	uint64_t ino;
	uint64_t at_ms;
	struct fs_attr attr;
	bool is_removed; /* this mount has removed the inode since; see owned.h */
	bool is_stale;   /* the lookup was answered without a quorum */
};

/* The file that a thread's open(2) has found at the leader, before the kernel repeats the call. */
#define MOUNT_FOUND_FILES 32u
#define REPEATED_OPEN_MS  1000u /* the kernel repeats an open(2) within this time after ESTALE */
struct found_file {
	pid_t pid;
	uint64_t name; /* object_of_name(); 0: only the repeated open(2) itself is left */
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
	uint64_t hold_until_ms; /* the client confirms no revocation before then; 0: it does */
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

/* See lost_inodes.h. */
struct lost_inodes {
	bool has_root;      /* the inode of the mounted directory must be looked up again */
	bool has_names;     /* so may the names of some directories */
	unsigned n_lookups; /* of these names, without an answer */
	struct client_req *root_lookup; /* NULL: none is unanswered */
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

	struct inode_table inodes;
	struct file *plain_files; /* open directories, and open files of .raft/ */
	struct file *by_handle;   /* all open files */
	uint64_t last_handle;
	struct open_directories directories;
	struct request *requests; /* requests that have not ended */
	struct kernel_messages messages;
	const struct saved_request *resumed; /* the request that is being started again, or NULL */

	/* Last known attributes and access control list of the root directory; see ops_meta.c. */
	struct fs_attr root;
	bool root_known;
	uint8_t root_acl[ACL_BYTES_MAX];
	uint32_t root_acl_len; /* length of the root's access control list; 0: it has none */
	bool root_acl_known;

	bool has_byte_locks; /* a process has used fcntl(2) locks since the mount began */

	bool kernel_drops_names;      /* see fuse/proc/submounts.h */
	bool kernel_refuses_mappings; /* shared ones, of files that are open for direct I/O */

	struct last_timeout timeouts[MOUNT_TIMEOUTS]; /* by pid */
	struct last_lookup lookups[MOUNT_LOOKUPS];    /* by pid */
	struct found_file found[MOUNT_FOUND_FILES];   /* by pid */
	struct repeated_calls repeated_calls;
	uint64_t queued_calls_end_ms; /* see locks_may_have_queued_under_lost_lock() */
	bool source_is_silent; /* the last stale read has got no answer from its source */
	struct last_lock lockers[MOUNT_LOCKERS];      /* by pid */
	uint64_t locks_seq;                           /* counts the locks that were granted */
	uint64_t reading_bytes;                       /* that open files keep; see reading.h */
	struct mount_pages pages;
	struct kernel_cache kernel_cache;
	struct past_walks walks;
	struct commands commands;

	struct usage *usage; /* NULL: nobody runs `raftctl top` */
	uint64_t n_sent[FS_OP_KINDS_END]; /* number of sent requests, by enum fs_op_kind */

	struct buf last_error; /* for .raft/last_error; empty: none */
	uid_t last_error_uid;  /* other users than this one get last_error_nameless */
	struct buf last_error_nameless;
	uint64_t last_error_ns, last_error_logged_ms;

	uint64_t n_lost_locks; /* see lost_locks.h */
	struct buf lost_lock_lines;
	struct lock_probe *lock_probes; /* unanswered; see lock_probes.h */

	struct request *outage_waiters; /* requests that wait for a quorum, or for the session */
	uint64_t stuck_index;           /* see outage_note_end() */

	/* -o read=available; see available/available.h. */
	bool stale;
	time_t stale_since_s;
	struct request *root_waiters; /* requests that wait until the inode of subdir= is known */
	uint64_t first_stale_index;   /* log index of the first stale answer; 0: none */
	struct seen_files seen;
	struct stale_bases stale_bases;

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
