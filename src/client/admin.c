/* client_admin(): administrative requests, such as "add a member". A request is sent again until a
 * node that can execute it has answered. This is safe, because almost every request names the state
 * to reach: see src/replica/members.h. */
#include <stdio.h>
#include <stdlib.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "client_priv.h"

static void admin_free(struct admin_wait *w)
{
	DL_DELETE(w->client->admins, w);
	w->magic = 0;
	free(w);
}

static void admin_finish(struct admin_wait *w, int code, const char *text)
{
	client_admin_cb cb = w->cb;
	void *ctx = w->ctx;
	char sentence[WIRE_TEXT_MAX];

	(void)snprintf(sentence, sizeof(sentence), "%s", text);
	admin_free(w);
	cb(ctx, code, sentence);
}

static struct admin_wait *admin_find(struct client *c, uint64_t id)
{
	struct admin_wait *w;

	DL_FOREACH (c->admins, w) {
		if (w->what.id == id)
			return w;
	}
	return NULL;
}

static void retry_later(struct admin_wait *w, const char *why)
{
	w->sent_to = NULL;
	w->again_ms = client_now(w->client) + CLIENT_ADMIN_AGAIN_MS;
	if (why[0] != '\0')
		(void)snprintf(w->why, sizeof(w->why), "%s", why);
	client_schedule(w->client);
}

/* ---- answers ---- */

void admin_take_reply(struct link *l, const struct wire_admin_reply *reply)
{
	struct admin_wait *w = admin_find(l->client, reply->id);

	if (w == NULL || w->sent_to != l)
		return;
	if (reply->code == RFS_ENOTLEADER || reply->code == RFS_ESHUTDOWN) {
		retry_later(w, reply->text);
		route_refused(l, reply->leader_id, reply->leader_address);
	} else if (reply->code == RFS_EBUSYLIMIT) {
		retry_later(w, reply->text);
	} else {
		if (w->roster != NULL)
			buf_put(w->roster, reply->roster, reply->roster_len);
		admin_finish(w, reply->code, reply->text);
	}
}

void admin_link_lost(struct link *l)
{
	struct admin_wait *w;

	DL_FOREACH (l->client->admins, w) {
		if (w->sent_to == l)
			retry_later(w, "");
	}
}

/* ---- requests ---- */

void client_admin(struct client *c, const struct config_node *node, const struct wire_admin *what,
                  uint64_t timeout_ms, client_admin_cb cb, void *ctx)
{
	struct admin_wait *w = mem_zalloc(sizeof(*w));

	RFS_MAGIC_CHECK(c, CLIENT_MAGIC);
	rfs_check(c->closing == CLOSE_NOT);
	RFS_MAGIC_SET(w, CLIENT_ADMIN_MAGIC);
	w->client = c;
	w->what = *what;
	w->what.id = ++c->last_id;
	w->cb = cb;
	w->ctx = ctx;
	w->deadline_ms = client_now(c) +
	                 (timeout_ms < CLIENT_TIMEOUT_MS_MAX ? timeout_ms : CLIENT_TIMEOUT_MS_MAX);
	w->of_leader = node == NULL;
	if (node != NULL)
		w->node = link_of_node(c, node);
	DL_APPEND(c->admins, w);
	client_schedule(c);
}

void client_admin_roster(struct client *c, const struct wire_admin *what, uint64_t timeout_ms,
                         struct buf *roster, client_admin_cb cb, void *ctx)
{
	client_admin(c, NULL, what, timeout_ms, cb, ctx);
	admin_find(c, c->last_id)->roster = roster;
}

/* ---- the turn ---- */

static void send_if_possible(struct admin_wait *w)
{
	struct link *l = w->of_leader ? w->client->target : w->node;

	if (w->sent_to != NULL || w->again_ms > client_now(w->client) || l == NULL || !l->up)
		return;
	wire_put(link_out(l), FRAME_ADMIN, &w->what);
	w->sent_to = l;
	w->sent = true;
}

void admin_work(struct client *c)
{
	struct admin_wait *w;

	DL_FOREACH (c->admins, w) {
		if (w->deadline_ms > client_now(c)) {
			send_if_possible(w);
			continue;
		}
		client_schedule(c); /* the callback may add or end requests: continue next turn */
		admin_finish(w, w->sent ? RFS_EUNKNOWN : RFS_ENOQUORUM,
		             w->why[0] != '\0' ? w->why : c->conn_error);
		return;
	}
}

void admin_end_all(struct client *c, int code)
{
	const char *text = code == RFS_ESHUTDOWN ? rfs_strerror(code) : c->refusal;
	struct admin_wait *w;

	while ((w = c->admins) != NULL)
		admin_finish(w, code, text);
}

uint64_t admin_due(const struct client *c)
{
	uint64_t due = CLIENT_NEVER;
	const struct admin_wait *w;

	DL_FOREACH (c->admins, w) {
		due = client_earlier(due, w->deadline_ms);
		if (w->sent_to == NULL && w->again_ms > client_now(c))
			due = client_earlier(due, w->again_ms);
	}
	return due;
}
