/* The text of .raft/last_error: the last request of this mount that the cluster refused or did not answer. */
#ifndef RFS_FUSE_LAST_ERROR_H
#define RFS_FUSE_LAST_ERROR_H

#include "../../../src/base/buf.h"
#include "../../../src/client/client.h"

struct failed_request {
	const char *op;   /* "write" */
	const char *name; /* of the file; NULL or "": unknown */
	uint64_t ino;     /* 0: none */
	pid_t pid;        /* the process that made the request; 0: the mount itself */
	bool is_change;
	int code;            /* RFS_…, or -EACCES */
	const char *right;   /* that the mount lacks; NULL: none */
	struct fs_str where; /* the path for which it lacks this right; empty: not shown */
	uint64_t timeout_ms;
	uint64_t point;     /* that the request has read; 0: the present */
	const char *reason; /* replaces the description of `code`; NULL: none */
};

/* Whether `code` says that the cluster has failed: .raft/last_error reports such requests. */
bool last_error_is_for(int code);

/* Whether `code`, in the result of a read of the past, says that the history lacks what was read. */
bool last_error_is_for_past(int code);

/* Replace the contents of `b` by one line about the failed request, without a line feed. */
void last_error_format(struct buf *b, const struct failed_request *f, const struct client_info *c);

#endif
