/* Connects the cache lease protocol (lease.h) to the client's session, requests and clock. */
#ifndef RFS_CLIENT_CACHING_H
#define RFS_CLIENT_CACHING_H

#include "session.h"

struct caching {
	struct client_core *core;
	struct requests *requests;
	const struct leader *leader;
	const struct session *session;
	struct client_lease *lease; /* NULL: no cache */
	bool renewing;              /* an FS_OP_RENEW has no answer yet */
};

/* client_answer_cached() */
bool caching_answer(struct caching *ca, const struct fs_op *op, struct fs_result *res);
/* Add the cache lease's part to a request for node `l`. `protocol_version`: the cluster's. */
void caching_prepare(struct caching *ca, const struct client_req *r, const struct link *l,
                     uint32_t protocol_version, struct wire_request *q);
/* `r`: the reply's request; NULL: it has already ended. */
void caching_take_reply(struct caching *ca, const struct client_req *r,
                        const struct wire_reply *reply);
void caching_take_revoke(struct caching *ca, const struct wire_revoke *m);
/* Handle the result `err` of the request that enters a local lock of file `ino` into the log. */
void caching_claim_ended(struct caching *ca, uint64_t ino, int err);
void caching_work(struct caching *ca);
uint64_t caching_due(const struct caching *ca);

#endif
