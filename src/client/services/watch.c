/* client_watch(): events about changes of files.
 *
 * One node at a time sends the events of a watch. Each request for events has a new id, so the
 * client ignores late replies to earlier requests. next_index and next_sub are the position after
 * the last reported event, where the next node must continue. */
#include "watch.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/text.h"

#define WATCH_MAGIC 0x77617463u

/* A watch changes to another node if its node has sent nothing for SILENT_MS (a node sends a
 * message about once a second), or has had no leader for LEADERLESS_MS. The watch does not use this
 * node again for AVOID_MS, if there is another one. */
#define SILENT_MS     2500u
#define LEADERLESS_MS 2000u
#define AVOID_MS      3000u
/* If a node has already deleted the next events of a watch, the client tries for this time to find
 * another node that still has them. */
#define LOST_MS 1500u

struct client_watch {
	uint32_t magic;
	struct client_watches *all;
	client_watch_cb cb;
	void *ctx;
	uint64_t next_index;
	uint32_t next_sub;
	uint32_t recent;      /* client_watch_opts.recent */
	uint64_t deadline_ms; /* only if `recent` is not 0 */
	bool with_silent, is_background;

	uint64_t id;       /* id of the request to `link` */
	struct link *link; /* the node that sends the events; NULL: none */
	uint64_t heard_ms; /* time of its last message */
	bool is_at_follower; /* `link` was the follower for background work (crowd.h) */
	uint64_t led_ms;   /* time when the node last said that it knows a leader */
	/* Nodes that the watch must not use before avoid_until_ms, as bits (1 << link.slot). */
	uint32_t avoid;
	uint64_t avoid_until_ms;

	/* Nodes that have already deleted the watch's next event (bits 1 << link.slot), the time
	 * when the first of them said so, and the oldest event that one of them still has. */
	uint32_t refused;
	uint64_t refused_since_ms, earliest;

	bool ended; /* the next turn frees the watch */
	struct client_watch *prev, *next;
	uint32_t prefix_len;
	char prefix[];
};

static bool can_send_events(const struct link *l, uint32_t not_these)
{
	return l != NULL && l->up && l->usable && !l->refuses_reads &&
	       (not_these & 1u << l->slot) == 0;
}

/* Select the node that sends the events: the chosen node (client_choose()), or else the follower for
 * background work, or else the leader, or else any node. `not_these`: nodes that must not be used; one
 * bit (1 << link.slot) each. */
static struct link *choose_link(const struct client_watch *w, uint32_t not_these)
{
	const struct client_watches *all = w->all;

	if (can_send_events(all->chosen->link, not_these))
		return all->chosen->link;
	if (w->is_background && can_send_events(all->crowd->follower, not_these))
		return all->crowd->follower;
	if (can_send_events(all->leader->target, not_these))
		return all->leader->target;
	for (size_t i = 0; i < all->links->n; i++)
		if (can_send_events(all->links->nodes[i], not_these))
			return all->links->nodes[i];
	return NULL;
}

struct client_watch *watch_start(struct client_watches *all, const struct client_watch_opts *opts,
                                 client_watch_cb cb, void *ctx)
{
	struct client_watch *w = mem_zalloc(sizeof(*w) + opts->prefix.len);

	RFS_MAGIC_SET(w, WATCH_MAGIC);
	w->all = all;
	w->cb = cb;
	w->ctx = ctx;
	w->next_index = opts->from_index;
	w->next_sub = (uint32_t)opts->from_sub;
	w->recent = opts->recent;
	w->with_silent = opts->with_silent;
	w->is_background = opts->is_background;
	w->deadline_ms =
	        opts->recent != 0 ? client_now(all->core) + opts->timeout_ms : CLIENT_NEVER;
	w->prefix_len = opts->prefix.len;
	if (opts->prefix.len > 0)
		memcpy(w->prefix, opts->prefix.p, opts->prefix.len);
	DL_APPEND(all->list, w);
	client_schedule(all->core);
	return w;
}

static void stop_node(struct client_watch *w)
{
	struct wire_watch q = {.id = w->id, .stop = true};

	if (w->link != NULL && w->link->up)
		link_send(w->link, FRAME_WATCH, &q);
	w->link = NULL;
	client_schedule(w->all->core);
}

void client_watch_end(struct client_watch *w)
{
	RFS_MAGIC_CHECK(w, WATCH_MAGIC);
	stop_node(w);
	w->ended = true;
}

/* ---- choosing a node ---- */

static void request_events(struct client_watch *w, struct link *l)
{
	struct client_watches *all = w->all;
	struct wire_watch q = {.id = ++all->core->last_id,
	                       .from_index = w->next_index,
	                       .from_sub = w->next_sub,
	                       .recent = w->recent,
	                       .with_silent = w->with_silent,
	                       .prefix = {w->prefix, w->prefix_len}};

	w->id = q.id;
	w->link = l;
	w->is_at_follower = w->is_background && l == all->crowd->follower;
	w->heard_ms = w->led_ms = client_now(all->core);
	link_send(l, FRAME_WATCH, &q);
}

/* No reachable node has the next events any more. Report this to `cb`, and continue after them. */
static void skip_lost_events(struct client_watch *w)
{
	struct wire_events ev = {
	        .next_index = w->earliest, .lost_from = w->next_index, .lost_to = w->earliest - 1};

	w->next_index = w->earliest;
	w->next_sub = 0;
	w->refused = 0;
	client_schedule(w->all->core);
	w->cb(w->ctx, &ev);
}

/* Whether a node that has not answered yet might still have the events that others have deleted. */
static bool may_find_lost_events(const struct client_watch *w)
{
	if (client_now(w->all->core) - w->refused_since_ms >= LOST_MS)
		return false;
	for (size_t i = 0; i < w->all->links->n; i++)
		if ((w->refused & 1u << w->all->links->nodes[i]->slot) == 0)
			return true;
	return false;
}

static void start_at_some_node(struct client_watch *w)
{
	struct client_watches *all = w->all;
	struct link *l;

	if (w->avoid_until_ms <= client_now(all->core))
		w->avoid = 0;
	l = choose_link(w, w->refused | w->avoid);
	/* Use a failed node if no other one can send events, but not instead of skipping lost ones. */
	if (l == NULL && w->avoid != 0 && (w->refused == 0 || may_find_lost_events(w)))
		l = choose_link(w, w->refused);
	if (l != NULL)
		request_events(w, l);
	else if (w->refused != 0 && !may_find_lost_events(w))
		skip_lost_events(w);
}

static uint64_t leave_node_at(const struct client_watch *w)
{
	return min_u64(link_limit_at(w->link, w->heard_ms, SILENT_MS),
	               link_limit_at(w->link, w->led_ms, LEADERLESS_MS));
}

static void leave_failed_node(struct client_watch *w)
{
	uint64_t now = client_now(w->all->core);

	if (w->link != NULL && (w->link->refuses_reads || now >= leave_node_at(w))) {
		w->avoid |= 1u << w->link->slot;
		w->avoid_until_ms = now + AVOID_MS;
		crowd_leave(w->all->crowd, w->link);
		stop_node(w);
	}
}

/* A background watch moves when the client has chosen or left a follower. A watch that has no position yet stays. */
static void follow_crowd(struct client_watch *w)
{
	const struct link *follower = w->all->crowd->follower;

	if (w->link == NULL || !w->is_background || w->next_index == 0)
		return;
	if (w->link == follower)
		w->is_at_follower = true;
	else if (w->is_at_follower || (follower != NULL && choose_link(w, w->refused | w->avoid) == follower))
		stop_node(w);
}

bool watch_has_background(const struct client_watches *all)
{
	const struct client_watch *w;

	DL_SEARCH_SCALAR(all->list, w, is_background, true);
	return w != NULL;
}

void watch_work(struct client_watches *all)
{
	struct client_watch *w, *next;

	DL_FOREACH_SAFE (all->list, w, next) {
		if (w->ended) {
			DL_DELETE(all->list, w);
			w->magic = 0;
			free(w);
		} else if (w->deadline_ms <= client_now(all->core)) {
			w->cb(w->ctx, NULL);
		} else {
			leave_failed_node(w);
			follow_crowd(w);
			if (w->link == NULL)
				start_at_some_node(w);
		}
	}
}

uint64_t watch_due(const struct client_watches *all)
{
	uint64_t due = CLIENT_NEVER;
	const struct client_watch *w;

	DL_FOREACH (all->list, w) {
		due = min_u64(due, w->deadline_ms);
		if (w->link != NULL)
			due = min_u64(due, leave_node_at(w));
		else if (w->refused != 0)
			due = min_u64(due, w->refused_since_ms + LOST_MS);
	}
	return due;
}

/* ---- received messages ---- */

/* Handle a node's answer that it has already deleted the events that the watch needs next. */
static void handle_lost_events(struct client_watch *w, const struct wire_events *ev)
{
	if (w->refused == 0) {
		w->refused_since_ms = client_now(w->all->core);
		w->earliest = ev->next_index;
	}
	if (ev->next_index < w->earliest)
		w->earliest = ev->next_index;
	w->refused |= 1u << w->link->slot;
	w->link = NULL; /* the node has ended the watch itself */
	client_schedule(w->all->core);
}

void watch_take_events(struct client_watches *all, struct link *l, const struct wire_events *ev)
{
	struct client_watch *w;

	DL_FOREACH (all->list, w) {
		if (w->id == ev->id && w->link == l)
			break;
	}
	if (w == NULL)
		return;
	w->heard_ms = client_now(all->core);
	crowd_note_applied(all->crowd, l, ev->applied);
	if (ev->has_leader)
		w->led_ms = w->heard_ms;
	if (ev->lost_to != 0) {
		handle_lost_events(w, ev);
		return;
	}
	/* A node without a leader, such as a removed one, may never get the next event. */
	if (ev->has_leader || ev->next_index != w->next_index)
		w->refused = 0;
	w->next_index = ev->next_index;
	w->next_sub = ev->next_sub;
	w->cb(w->ctx, ev);
}

void watch_link_lost(struct client_watches *all, const struct link *l)
{
	struct client_watch *w;

	DL_FOREACH (all->list, w) {
		if (w->link == l)
			w->link = NULL;
	}
	client_schedule(all->core);
}

void watch_go_back(struct client_watches *all, uint64_t index)
{
	const struct wire_events ev = {
	        .next_index = index + 1, .lost_from = 1, .lost_to = index, .went_back = true};
	struct client_watch *w;

	DL_FOREACH (all->list, w) {
		if (w->ended || w->recent != 0 || w->next_index == 0)
			continue;
		w->next_index = ev.next_index;
		w->next_sub = w->refused = 0;
		w->cb(w->ctx, &ev);
	}
}

void watch_end_all(struct client_watches *all)
{
	struct client_watch *w;

	DL_FOREACH (all->list, w)
		client_watch_end(w);
}

/* ---- events as text ---- */

const char *client_event_kind(const struct wire_event *e)
{
	switch ((enum store_change_kind)e->kind) {
	case STORE_CHANGE_CREATE: return "create";
	case STORE_CHANGE_MODIFY: return "modify";
	case STORE_CHANGE_REMOVE: return "remove";
	case STORE_CHANGE_RENAME: return "rename";
	case STORE_CHANGE_RIGHTS: return "rights";
	case STORE_CHANGE_SCRUB: return "scrub";
	}
	/* a newer node may send kinds of changes that this program does not know */
	return "change";
}

void client_put_event(struct buf *b, const struct wire_event *e)
{
	buf_printf(b, "%" PRIu64 " %s ", e->index, client_event_kind(e));
	if (e->old_path.len > 0) {
		text_put_escaped(b, e->old_path.p, e->old_path.len);
		buf_printf(b, " -> ");
	}
	if (e->path.len > 0)
		text_put_escaped(b, e->path.p, e->path.len);
	else
		buf_printf(b, "(inode %" PRIu64 ")", e->ino);
	buf_printf(b, " v%" PRIu64, e->version);
	if (e->owner != 0)
		buf_printf(b, " owner=%" PRIu64, e->owner);
	buf_put_u8(b, '\n');
}
