/* Asks the cluster which point the text of -o at= means. */
#ifndef RFS_FUSE_POINT_QUERY_H
#define RFS_FUSE_POINT_QUERY_H

#include "../src/client/client.h"
#include "../src/model/exact.h"

struct point_query {
	/* The caller sets these members, and clears the others: */
	struct client *client;
	uint64_t timeout_ms;
	struct when when;
	/* Called once, later, with the point, whose index is the value for fs_op.at, or with NULL and the reason. Both are borrowed during the
	 * call. If the client has failed, as with RFS_ENOQUORUM, the reason has no message. */
	void (*done)(void *ctx, const struct past_point *point, const struct rfs_err *why);
	void *ctx;
	const char *
	        subdir; /* must be exact as a whole; NULL: each file is exact or fails on its own */

	struct exact_search search;
	struct client_req *req; /* NULL: the query is not running */
};

/* Start the query. Borrows `q` until `done` or point_query_cancel(). */
void point_query_start(struct point_query *q);
/* End the query, if it is running, without calling `done`. */
void point_query_cancel(struct point_query *q);

#endif
