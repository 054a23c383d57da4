/* Asks the cluster which point the text of -o at= means. */
#ifndef RFS_FUSE_POINT_QUERY_H
#define RFS_FUSE_POINT_QUERY_H

#include "../src/client/client.h"
#include "../src/model/when.h"

struct point_query {
	/* The caller sets these members, and clears the others: */
	struct client *client;
	uint64_t timeout_ms;
	struct when when;
	/* Called once, later, with the point, or with NULL and the reason. Both are borrowed during the
	 * call. If the client has failed, as with RFS_ENOQUORUM, the reason has no message. */
	void (*done)(void *ctx, const struct past_point *point, const struct rfs_err *why);
	void *ctx;

	struct client_req *req; /* NULL: the query is not running */
};

/* Start the query. Borrows `q` until `done` or point_query_cancel(). */
void point_query_start(struct point_query *q);
/* End the query, if it is running, without calling `done`. */
void point_query_cancel(struct point_query *q);

#endif
