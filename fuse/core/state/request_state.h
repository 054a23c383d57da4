/* The operation and the caller of a request. The folder requests/ alone knows how far a request has got
 * (requests/progress.h). */
#ifndef RFS_FUSE_REQUEST_STATE_H
#define RFS_FUSE_REQUEST_STATE_H

#include "command_state.h"
#include "fuse_api.h"
#include "../../../src/model/op.h"
#include "../../../src/model/result.h"

enum read_step : int;
struct file;
struct request;

enum request_kind {
	REQUEST_ORDINARY,
	/* A read that must not wait through an outage, because `df`, .raft/ and the mount point depend on it. It then
	 * ends with RFS_ENOQUORUM, and its `done` replies from memory (requests/top_directory.h). */
	REQUEST_REMEMBERED,
	/* fsync(2). It sends nothing, and ends when all earlier changes of the inode have ended. */
	REQUEST_FSYNC,
	/* The caller waits in close(2). The kernel reports no signals there, not even SIGKILL. */
	REQUEST_CLOSE,
	/* The kernel writes back `size` bytes of a shared mapping at `offset`. It reports no signals meanwhile. */
	REQUEST_WRITE_BACK,
	/* The kernel reads pages for its cache. This waits while mount_pages.all_revoked_ms is set. */
	REQUEST_PAGES,
	/* The mount sends the truncation of `file` alone; see truncation_order.h. */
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
	request_done done;    /* sends the reply after success; NULL: reply without data */
	bool handles_errors;  /* `done` is also called if the request has failed */
	bool moves_directory; /* a rename that may concern a directory; see kernel_cache.c */
	/* The kernel has found the inode in this directory without a LOOKUP; 0: it has not. */
	uint64_t found_in;
	bool skips_cache;      /* the answer must come from a node */
	bool is_acknowledged;  /* see requests/acknowledged.h */
	bool awaits_pages;     /* wait until the pages that a lock needs are written and removed */
	bool follows_grant;    /* its LOCK has succeeded; see ops/lock_data.h */
	bool needs_truncation; /* wait for the pending truncations of `ino` */
	struct file *file;     /* the open file that the request uses; NULL: none */
	uint64_t ino;          /* the inode that the request reads, changes or syncs; or 0 */
	uint64_t lock_owner;   /* the kernel's id of the calling process; or 0 */
	uid_t uid;           /* the user behind a request of the mount itself that has no `file` */
	uint64_t timeout_ms; /* 0: the mount options decide */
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
	enum read_step read_step;
	int open_flags;  /* or the mask of access(2) */
	int close_errno; /* REQUEST_CLOSE: the errno with which close(2) ends */
};

/* Why a request is not sent yet. requests/progress.c has the queue of each reason. */
enum request_wait {
	WAIT_NONE,
	WAIT_TOP_DIRECTORY,  /* for its inode number or its mode (requests/top_directory.h) */
	WAIT_SESSION,        /* until the mount knows which locks have survived an outage */
	WAIT_WRITE_BACK,     /* see requests/acknowledged.h, and request_args.awaits_pages */
	WAIT_DIRECTORY_LOCK, /* see directory_locks.h */
	WAIT_INODE,      /* for other requests of the inode (locks.h, owned.h), or for pages.h */
	WAIT_TRUNCATION, /* see truncation_order.h */
	WAIT_CHANGES,    /* fsync(2) waits for the earlier changes of its inode */
	WAIT_PAUSE,      /* see request_args.pause_ms */
};

/* The source of a request's answer. */
enum request_source {
	SOURCE_CLUSTER,
	SOURCE_CACHE, /* the client's cache, which is current */
	SOURCE_STALE, /* with read=available: the node or the saved copy on this host */
};

/* The loss that occurred while a request was unanswered. */
enum request_loss {
	LOSS_NONE,
	LOSS_OF_STATE,      /* the cluster has gone back; see lost_inodes.h */
	LOSS_OF_TRUNCATION, /* the truncation that it waited for has failed */
};

struct request {
	struct mount *mount;
	fuse_req_t req;           /* the kernel's request; NULL: answered, or sent by the mount */
	uint64_t unique;          /* the id of `req`; see messages.h */
	struct request_args args; /* pointers in args.op are valid only in request_start() */
	/* Directory and name of the entry that the request concerns; otherwise 0 and "". */
	uint64_t parent;
	char name[FS_NAME_BYTES_MAX + 1];
	struct inode *inode;
	pid_t caller; /* the thread that waits for the reply; 0: none, or unknown */
	uid_t uid;    /* see requester_uid(); a change has found it */
	uint64_t began_ms;
	bool own;         /* sent by the mount itself, without a caller */
	bool is_change;   /* it changes the cluster's state */
	bool interrupted; /* a signal has reached the caller */
	bool truncates;   /* it is inode->truncation */

	enum request_wait waits_for;
	enum request_source source;
	enum request_loss loss;
	uint64_t unlocked_at; /* LOCK: log index of a later UNLOCK by the same owner; 0: none */
	struct command_ref command;
	bool extends_command; /* see commands_note_end() */

	struct request **listed_in;  /* the list in `inode` that contains it; NULL: none */
	struct request *prev, *next; /* in mount->requests */
	struct request *wait_prev, *wait_next; /* in the queue of `waits_for` */
	struct request *list_prev, *list_next; /* in *listed_in */
};

/* Whether the request sends nothing, and only waits for others. */
static inline bool request_is_barrier(const struct request *r)
{
	return r->args.op.kind == FS_OP_NONE;
}

static inline bool request_is_stale(const struct request *r)
{
	return r->source == SOURCE_STALE;
}

/* An unanswered request on its way to the next process of the mount; see resume.h. */
struct saved_request {
	const uint8_t *message, *op; /* the kernel's message, or else the encoded operation */
	uint32_t message_len, op_len;
	uint32_t op_kind, close_errno;
	uint64_t handle;  /* of the open file that a request of the mount itself uses; or 0 */
	uint64_t left_ms; /* until the deadline */
	uint64_t waited_ms;
	uint64_t write_offset;
	uint64_t change; /* client_change_number(); 0: the request has sent no change */
	uid_t uid;
	bool interrupted;
	bool truncates;
	uint64_t unlocked_at;
	struct command_ref command;
	bool extends_command;
	bool needs_name;
	bool is_acknowledged;
	bool follows_grant;
	bool is_repetition; /* see repeated_call.awaits_step */
};

#endif
