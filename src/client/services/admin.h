/* client_admin(): administrative requests, such as "add a member". A request is sent again until a node that can
 * execute it has answered. This is safe, because almost every request names the desired state, so a repetition
 * changes nothing. See src/replica/members/members.h. */
#ifndef RFS_CLIENT_ADMIN_H
#define RFS_CLIENT_ADMIN_H

#include "../nodes/leader.h"

struct admins {
	struct client_core *core;
	struct links *links;
	struct leader *leader;
	struct admin_wait *list;
};

/* Implements client_admin(). Unless `roster` is NULL, it gets the encoded list that the answer carries, such as the
 * roster of certificates. */
void admin_start(struct admins *as, const struct config_node *node, const struct wire_admin *what,
                 uint64_t timeout_ms, struct buf *roster, client_admin_cb cb, void *ctx);
void admin_take_reply(struct admins *as, struct link *l, const struct wire_admin_reply *reply);
void admin_link_lost(struct admins *as, const struct link *l);
void admin_work(struct admins *as);
uint64_t admin_due(const struct admins *as);
void admin_end_all(struct admins *as, int code);
void admin_free_all(struct admins *as); /* frees the requests without calling their callbacks */

#endif
