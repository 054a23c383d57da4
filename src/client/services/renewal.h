/* On a host without a node, the client keeps the host's certificate and its copy of the roster of certificates up to
 * date (src/tls/managed.h). It asks all nodes regularly, and a node answers only if it has something newer. */
#ifndef RFS_CLIENT_RENEWAL_H
#define RFS_CLIENT_RENEWAL_H

#include "../links/link.h"

struct renewal {
	struct client_core *core;
	struct links *links;
	uint64_t at_ms; /* when to ask the nodes for a new roster or certificate */
};

void renewal_ask(const struct renewal *rn, struct link *l);
void renewal_take_roster(const struct renewal *rn, const struct wire_roster *m,
                         struct rfs_err *err);
void renewal_work(struct renewal *rn);
uint64_t renewal_due(const struct renewal *rn);

#endif
