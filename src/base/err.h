/* Error codes and error messages.
 *
 * A function that can fail returns 0 or a negative code: an errno value such as -ENOSPC, or one of
 * the codes below, which begin at -1000. The function that detects an error also writes the
 * message, which names the file, key or peer. Callers pass it on, perhaps with a prefix. */
#ifndef RFS_BASE_ERR_H
#define RFS_BASE_ERR_H

enum rfs_code {
	RFS_ECORRUPT = -1000, /* data from disk or network has a wrong checksum or format */
	RFS_EPROTO = -1001,   /* a peer violated the protocol */
	/* The peer is in another cluster, is not the expected node, has lost its data, or has a
	 * certificate or a user that is not accepted. */
	RFS_EIDENTITY = -1002,
	RFS_EVERSION = -1003,   /* unsupported version of a protocol or file format */
	RFS_ENOTLEADER = -1004, /* rejected: this node is not the leader */
	RFS_ENOQUORUM = -1005,  /* no quorum answered in time; the request had no effect */
	RFS_EUNKNOWN = -1006,   /* no answer in time; the request may have had an effect */
	/* The client's session has ended. Its unanswered requests may have had an effect. */
	RFS_ESESSION = -1007,
	RFS_ECONFIG = -1008,       /* the configuration is not valid */
	RFS_EBUSYLIMIT = -1009,    /* a limit is reached; try again later */
	RFS_ESHUTDOWN = -1010,     /* the node or the client library is shutting down */
	RFS_EWAITING = -1011,      /* another owner has the lock: the request waits for it */
	RFS_EPRECONDITION = -1012, /* a condition of the request is not met */
	RFS_ENOTKEPT = -1013,      /* the history does not have this time, directory or content */
	RFS_EDESTROYED = -1014,    /* the past value was destroyed */
	RFS_ELOCKLOST = -1015,     /* not executed: the session may have lost a lock (model/fence.h) */
};

/* An error code and its message. `msg` is "" while `code` is 0. */
struct rfs_err {
	int code;
	/* With RFS_EIDENTITY: the other end is not the dialled node, or has no certificate that this program trusts. */
	bool is_stranger;
	char msg[512];
	/* With RFS_ECORRUPT from a node that stops: an enum repair_failure. */
	unsigned char repair_failure;
	/* The offset in `msg` of a command that the user can paste to correct the error; 0: there is none. */
	unsigned short remedy_at;
};

/* Set the code and the message of `e`, which may be NULL, and return `code`. A message that is too
 * long is cut and ends with "...". */
int rfs_err_set(struct rfs_err *e, int code, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));

#define RFS_REMEDY_SEPARATOR ": "

/* Append RFS_REMEDY_SEPARATOR and a remedy, the text of a struct shell_line, to the message that was just set. A log shows both
 * on one line, while raftctl prints the command on a line of its own. `e` may be NULL. */
void rfs_err_add_remedy(struct rfs_err *e, const char *command);

/* Add a prefix and ": " at the beginning of an error message, and keep its remedy. Returns e->code. */
[[nodiscard]] int rfs_err_prefix(struct rfs_err *e, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));

/* A short text for a negative error code; a static string. Thread: any. */
const char *rfs_strerror(int code);

#endif
