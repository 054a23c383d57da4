/* Sends administrative requests, and repeats them. */
#include "admin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../wire/last_copy.h"

#define CLIENT_ADMIN_AGAIN_MS 40u /* time until an administrative request is repeated */

/* A call of client_admin(). */
struct admin_wait {
	struct admins *admins;
	struct wire_admin what;
	bool of_leader;       /* send the request to the leader, not to `node` */
	bool sent;            /* at least once */
	struct link *node;    /* unless of_leader */
	struct link *sent_to; /* the node that must answer; NULL: send the request at again_ms */
	uint64_t again_ms, deadline_ms, timeout_ms;
	char why[WIRE_TEXT_MAX]; /* why the last attempt failed */
	struct buf *roster;      /* gets the roster in the answer; may be NULL */
	client_admin_cb cb;
	void *ctx;
	struct admin_wait *prev, *next;
};

static void admin_free(struct admin_wait *w)
{
	DL_DELETE(w->admins->list, w);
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

static void retry_later(struct admin_wait *w, const char *why)
{
	w->sent_to = NULL;
	w->again_ms = client_now(w->admins->core) + CLIENT_ADMIN_AGAIN_MS;
	if (why[0] != '\0')
		(void)snprintf(w->why, sizeof(w->why), "%s", why);
	client_schedule(w->admins->core);
}

/* ---- answers ---- */

static bool shows_progress(const struct admin_wait *w, const char *text)
{
	return strncmp(text, LAST_COPY_IS_CHECKED, strlen(LAST_COPY_IS_CHECKED)) == 0 && strcmp(text, w->why) != 0;
}

void admin_take_reply(struct admins *as, struct link *l, const struct wire_admin_reply *reply)
{
	struct admin_wait *w;

	DL_SEARCH_SCALAR(as->list, w, what.id, reply->id);
	if (w == NULL || w->sent_to != l)
		return;
	if (reply->code == RFS_ENOTLEADER || reply->code == RFS_ESHUTDOWN) {
		retry_later(w, reply->text);
		leader_refused(as->leader, l, reply->leader_id, reply->leader_address);
	} else if (reply->code == RFS_EBUSYLIMIT) {
		if (shows_progress(w, reply->text))
			w->deadline_ms = client_now(as->core) + w->timeout_ms;
		retry_later(w, reply->text);
		if (reply->nonce.term != 0) {
			w->what.nonce = reply->nonce;
			w->again_ms = 0;
		}
	} else {
		if (w->roster != NULL)
			buf_put(w->roster, reply->roster, reply->roster_len);
		admin_finish(w, reply->code, reply->text);
	}
}

void admin_link_lost(struct admins *as, const struct link *l)
{
	struct admin_wait *w;

	DL_FOREACH (as->list, w) {
		if (w->sent_to == l)
			retry_later(w, "");
	}
}

/* ---- requests ---- */

void admin_start(struct admins *as, const struct config_node *node, const struct wire_admin *what,
                 uint64_t timeout_ms, struct buf *roster, client_admin_cb cb, void *ctx)
{
	struct admin_wait *w = mem_zalloc(sizeof(*w));

	rfs_check(as->core->closing == CLOSE_NOT);
	w->admins = as;
	w->roster = roster;
	w->what = *what;
	w->what.id = ++as->core->last_id;
	w->what.uses_nonce = true;
	w->cb = cb;
	w->ctx = ctx;
	w->timeout_ms = min_u64(timeout_ms, CLIENT_TIMEOUT_MS_MAX);
	w->deadline_ms = client_now(as->core) + w->timeout_ms;
	w->of_leader = node == NULL;
	if (node != NULL) {
		w->node = link_of_node(as->links, node);
		links_dial_others(as->links);
	}
	DL_APPEND(as->list, w);
	client_schedule(as->core);
}

/* ---- the turn ---- */

static void send_if_possible(struct admin_wait *w)
{
	struct link *l = w->of_leader ? w->admins->leader->target : w->node;

	if (w->sent_to != NULL || w->again_ms > client_now(w->admins->core) || l == NULL || !l->up)
		return;
	link_send(l, FRAME_ADMIN, &w->what);
	w->sent_to = l;
	w->sent = true;
}

void admin_work(struct admins *as)
{
	struct admin_wait *w;

	DL_FOREACH (as->list, w) {
		if (w->of_leader)
			w->deadline_ms = max_u64(w->deadline_ms,
			                         leader_restart_ms(as->leader) + w->timeout_ms);
		if (w->deadline_ms > client_now(as->core)) {
			send_if_possible(w);
			continue;
		}
		/* The callback may add or end requests, so continue in the next turn. */
		client_schedule(as->core);
		admin_finish(w, w->sent ? RFS_EUNKNOWN : RFS_ENOQUORUM,
		             w->why[0] != '\0' ? w->why : as->links->conn_error);
		return;
	}
}

void admin_end_all(struct admins *as, int code)
{
	const char *text = code == RFS_ESHUTDOWN ? rfs_strerror(code) : as->links->refusal;
	struct admin_wait *w;

	while ((w = as->list) != NULL)
		admin_finish(w, code, text);
}

void admin_free_all(struct admins *as)
{
	while (as->list != NULL)
		admin_free(as->list);
}

uint64_t admin_due(const struct admins *as)
{
	uint64_t due = CLIENT_NEVER;
	const struct admin_wait *w;

	DL_FOREACH (as->list, w) {
		due = min_u64(due, w->deadline_ms);
		if (w->sent_to == NULL && w->again_ms > client_now(as->core))
			due = min_u64(due, w->again_ms);
	}
	return due;
}
