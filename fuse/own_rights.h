/* Asks the cluster which rights (src/model/access.h) the certificate of a client has. */
#ifndef RFS_FUSE_OWN_RIGHTS_H
#define RFS_FUSE_OWN_RIGHTS_H

#include "../src/client/client.h"
#include "../src/model/access_view.h"

struct own_rights {
	/* Both NULL: no rule limits the client, because of its role or the protocol version. */
	const struct access_table *table;
	const struct access_view *view;
	uint64_t index; /* the rights are those at this log index */
};

/* Whether the client may read the directory `path`, or any directory below it. */
bool rights_allow_reading_in(const struct own_rights *rights, struct fs_str path);

struct rights_query {
	/* The caller sets these members, and clears the others: */
	struct client *client;
	uint64_t timeout_ms;
	/* Called once, later. `rights` is borrowed during the call; NULL: the query has failed. */
	void (*done)(void *ctx, const struct own_rights *rights);
	void *ctx;

	struct client_req *req; /* NULL: the query is not running */
};

/* Whether rules can limit the client: it uses TLS, and is neither an admin nor a node. */
bool rights_can_limit(const struct client *c);

/* Start the query, or start it again. Borrows `q` until `done` or rights_query_cancel(). */
void rights_query_start(struct rights_query *q);
/* End the query, if it is running, without calling `done`. */
void rights_query_cancel(struct rights_query *q);

#endif
