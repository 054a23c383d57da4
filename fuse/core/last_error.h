/* The text of .raft/last_error: the last request of this mount that the cluster refused or did not answer. */
#ifndef RFS_FUSE_LAST_ERROR_H
#define RFS_FUSE_LAST_ERROR_H

#include "../../src/base/buf.h"
#include "../../src/client/client.h"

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
};

/* Whether `code` says that the cluster has failed: .raft/last_error reports such requests. */
bool last_error_is_for(int code);

/* Replace the contents of `b` by one line about the failed request, without a line feed. */
void last_error_format(struct buf *b, const struct failed_request *f, const struct client_info *c);

#endif
