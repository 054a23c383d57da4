/* Asks the cluster what the access rules (src/model/access.h) allow the certificate of a client to do. */
#ifndef RFS_FUSE_OWN_RIGHTS_H
#define RFS_FUSE_OWN_RIGHTS_H

#include "../src/client/client.h"
#include "../src/model/access_view.h"

struct own_rights {
	/* The cluster's access rules, and this client's rights under them. */
	const struct access_table *table;
	const struct access_view *view;
	uint64_t index; /* the log index at which the rules were read */
};

/* Whether the client may read the directory `path`, or any directory below it. */
bool rights_allow_reading_in(const struct own_rights *rights, struct fs_str path);

struct rights_query {
	/* The caller sets the next four members, and zeroes `req`. */
	struct client *client;
	uint64_t timeout_ms;
	/* Called once when the query has ended, never from rights_query_start(). `rights` is valid only during the
	 * call, and is NULL if the query has failed. */
	void (*done)(void *ctx, const struct own_rights *rights);
	void *ctx;

	struct client_req *req; /* NULL: the query is not running */
};

/* Whether access rules can limit the client. They can if it uses TLS, and its certificate is not that of an admin or a
 * node. */
bool rights_can_limit(const struct client *c);

/* Start the query, or start it again. Only for a client that rights_can_limit(). Borrows `q` until `done` or
 * rights_query_cancel(). */
void rights_query_start(struct rights_query *q);
/* End the query, if it is running, without calling `done`. */
void rights_query_cancel(struct rights_query *q);

/* Keeps the host's copy of its access rules current. `raftctl doctor` reads that copy when the cluster refuses the host. */
struct rights_follower {
	struct rights_query query;
	struct client_watch *watch; /* NULL: it is not following */
	bool has_asked;
};

/* Does nothing unless the client has such a copy. Borrows `f`, which must be all zeros, until rights_follower_stop(). */
void rights_follower_start(struct rights_follower *f, struct client *c);
void rights_follower_stop(struct rights_follower *f);

#endif
