/* Keeps the latest changes of files in memory, and sends them to clients that watch for changes. */
#include "events.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/fifo.h"
#include "../../base/mem.h"
#include "../../base/sparse.h"
#include "../../model/key_table.h"

#define EVENTS_MAX       65536u
#define EVENTS_BYTES_MAX (16u << 20)
#define FRAME_EVENTS_MAX 2048u /* maximum number of events in one message */
#define FRAME_BYTES_MAX  262144u
#define UNSENT_BYTES_MAX (1u << 20) /* a client gets no new events while this much is unsent */
#define HEARTBEAT_MS     900u       /* without events, a watch gets an empty message this often */
#define WATCHES_MAX      64u        /* maximum number of watches of one client */
/* A node visits at most this many watches in a millisecond. With many watches, each message then has
 * the events of several turns, and the node has time left for other clients. */
#define WATCHES_PER_MS 16u

/* A change, encoded, because a node keeps many of them. */
struct event {
	struct event *prev, *next;
	raft_index index;
	uint16_t len;
	bool is_silent;
	uint8_t bytes[]; /* its other numbers (base/sparse.h), then its path and its old path */
};
static_assert(2 * FS_PATH_BYTES_MAX < UINT16_MAX / 2, "the length of an event fits into `len`");

enum event_number {
	EVENT_KIND,
	EVENT_INO,
	EVENT_PARENT,
	EVENT_SESSION,
	EVENT_MODE,
	EVENT_PATH_LEN,
	EVENT_SUB,
	EVENT_VERSION, /* XOR the index */
	EVENT_OLD_PARENT,
	EVENT_OWNER,
	EVENT_AUTHOR,
	EVENT_AUTHOR_UID,
	EVENT_ZONE,
	EVENT_PROGRAM,
	EVENT_USER,
	EVENT_NUMBERS,
};

struct watch {
	struct replica_client *client;
	uint64_t id;           /* chosen by the client */
	raft_index next_index; /* this and next_sub: position of the next event to send */
	uint32_t next_sub;
	bool with_silent;
	uint64_t sent_ms; /* when the last message was sent to the client; 0: none yet */
	struct watch *prev, *next;
	uint32_t prefix_len;
	char prefix[];
};

struct events {
	struct core *core;
	struct fifo memory;
	struct buf encoded; /* the event that is being added */
	struct event *first;
	size_t n, bytes;
	raft_index start; /* the events of all log entries from this index on are in memory */
	raft_index index; /* index of the log entry that made the last change */
	uint32_t sub;     /* the number that the next new event of the log entry `index` will get */
	struct watch *watches;
	uint64_t resume_ms; /* events_send() does nothing before this time */
	bool is_postponed;  /* it was called before */
};

struct events *events_new(struct core *core)
{
	struct events *ev = mem_zalloc(sizeof(*ev));

	ev->core = core;
	return ev;
}

/* ---- the latest events ---- */

static void encode_event(struct buf *b, const struct store_change *c, uint32_t sub)
{
	const uint64_t v[EVENT_NUMBERS] = {
	        [EVENT_KIND] = c->kind,
	        [EVENT_INO] = c->ino,
	        [EVENT_PARENT] = c->parent,
	        [EVENT_SESSION] = c->session,
	        [EVENT_MODE] = c->mode,
	        [EVENT_PATH_LEN] = c->path.len,
	        [EVENT_SUB] = sub,
	        [EVENT_VERSION] = c->version ^ c->index,
	        [EVENT_OLD_PARENT] = c->old_parent,
	        [EVENT_OWNER] = c->owner,
	        [EVENT_AUTHOR] = c->author,
	        [EVENT_AUTHOR_UID] = c->author_uid,
	        [EVENT_ZONE] = c->zone,
	        [EVENT_PROGRAM] = c->program,
	        [EVENT_USER] = c->user,
	};

	buf_clear(b);
	sparse_put(b, v, EVENT_NUMBERS);
	buf_put(b, c->path.p, c->path.len);
	buf_put(b, c->old_path.p, c->old_path.len);
}

/* The paths of the result point into `e`. */
static struct wire_event decode_event(const struct events *ev, const struct event *e)
{
	struct reader r = reader_of(e->bytes, e->len);
	uint64_t v[EVENT_NUMBERS];
	const char *path;

	sparse_get(&r, v, EVENT_NUMBERS);
	path = (const char *)r.p;
	(void)reader_bytes(&r, v[EVENT_PATH_LEN]);
	return (struct wire_event){
	        .index = e->index,
	        .sub = (uint32_t)v[EVENT_SUB],
	        .kind = (uint32_t)v[EVENT_KIND],
	        .ino = v[EVENT_INO],
	        .version = v[EVENT_VERSION] ^ e->index,
	        .parent = v[EVENT_PARENT],
	        .owner = v[EVENT_OWNER],
	        .old_parent = v[EVENT_OLD_PARENT],
	        .session = v[EVENT_SESSION],
	        .mode = (uint32_t)v[EVENT_MODE],
	        .path = {path, (uint32_t)v[EVENT_PATH_LEN]},
	        .old_path = {(const char *)r.p, (uint32_t)reader_left(&r)},
	        .author = store_author_name(core_store(ev->core), v[EVENT_AUTHOR]),
	        .program = store_author_name(core_store(ev->core), v[EVENT_PROGRAM]),
	        .user = store_author_name(core_store(ev->core), v[EVENT_USER]),
	        .has_uid = v[EVENT_AUTHOR_UID] != 0,
	        .uid = v[EVENT_AUTHOR_UID] != 0 ? (uint32_t)(v[EVENT_AUTHOR_UID] - 1) : 0,
	};
}

static size_t event_bytes(const struct event *e)
{
	return sizeof(*e) + e->len;
}

static void drop_oldest(struct events *ev)
{
	struct event *e = ev->first;

	rfs_check(ev->n > 0 && ev->bytes >= event_bytes(e));
	if (e->index >= ev->start)
		ev->start = e->index + 1;
	DL_DELETE(ev->first, e);
	ev->n--;
	ev->bytes -= event_bytes(e);
	fifo_free_oldest(&ev->memory);
}

void events_add(struct events *ev, const struct store_change *c)
{
	struct event *e;

	if (c->index != ev->index)
		ev->sub = 0;
	ev->index = c->index;
	encode_event(&ev->encoded, c, ev->sub++);
	e = fifo_alloc(&ev->memory, offsetof(struct event, bytes) + ev->encoded.len);
	e->index = c->index;
	e->is_silent = c->is_silent;
	e->len = (uint16_t)ev->encoded.len;
	memcpy(e->bytes, ev->encoded.data, e->len);
	while (ev->n == EVENTS_MAX || (ev->n > 0 && ev->bytes + event_bytes(e) > EVENTS_BYTES_MAX))
		drop_oldest(ev);
	DL_APPEND(ev->first, e);
	ev->n++;
	ev->bytes += event_bytes(e);
}

/* Returns the event before `e`, or the last event if `e` is NULL. Returns NULL if there is none. */
static const struct event *event_before(const struct events *ev, const struct event *e)
{
	const struct event *first = ev->first;

	if (e == NULL)
		return first != NULL ? first->prev : NULL;
	return e != first ? e->prev : NULL;
}

static bool is_at_or_after(const struct events *ev, const struct event *e, raft_index index,
                           uint32_t sub)
{
	return e->index > index || (e->index == index && decode_event(ev, e).sub >= sub);
}

/* The first event at or after a position (index and number within the entry), or NULL. Most watches
 * wait for the newest events, so the search begins at the end. */
static const struct event *find_event(const struct events *ev, raft_index index, uint32_t sub)
{
	const struct event *found = NULL, *e;

	while ((e = event_before(ev, found)) != NULL && is_at_or_after(ev, e, index, sub))
		found = e;
	return found;
}

void events_begin(struct events *ev)
{
	while (ev->n > 0)
		drop_oldest(ev);
	ev->start = core_applied(ev->core) + 1;
	ev->index = 0;
}

static void end_watch(struct events *ev, struct watch *w)
{
	DL_DELETE(ev->watches, w);
	client_unref(w->client);
	free(w);
}

void events_client_lost(struct events *ev, const struct replica_client *c)
{
	struct watch *w, *next;

	DL_FOREACH_SAFE (ev->watches, w, next)
		if (w->client == c)
			end_watch(ev, w);
}

void events_free(struct events *ev)
{
	while (ev->watches != NULL)
		end_watch(ev, ev->watches);
	while (ev->n > 0)
		drop_oldest(ev);
	rfs_check(ev->first == NULL && ev->bytes == 0);
	buf_free(&ev->encoded);
	free(ev);
}

/* ---- sending ---- */

/* Whether a watch of the paths that begin with `prefix` includes `path`. It also includes the
 * directories above the prefix, and the keys in the table that begin with it. An empty path is
 * unknown, and therefore included. */
static bool includes_path(struct fs_str path, struct fs_str prefix)
{
	struct fs_str name;

	if (path.len == 0 || fs_str_has_prefix(path, prefix) ||
	    (key_table_has_path(path, &name) && key_table_begins_with(name, prefix)))
		return true;
	return prefix.len > path.len && prefix.p[path.len] == '/' &&
	       fs_str_has_prefix(prefix, path);
}

static bool is_wanted(const struct wire_event *e, const struct watch *w)
{
	const struct fs_str prefix = {w->prefix, w->prefix_len};

	return prefix.len == 0 || includes_path(e->path, prefix) ||
	       (e->old_path.len > 0 && includes_path(e->old_path, prefix));
}

static bool sees_path(const struct access_view *view, struct fs_str path)
{
	return path.len == 0 || access_level_of_path(view, path) >= ACCESS_STAT;
}

/* The path alone does not decide, because a closed directory may have been renamed or removed since. */
static bool was_in_closed_zone(const struct event *e, const struct access_view *view)
{
	struct reader r = reader_of(e->bytes, e->len);
	uint64_t v[EVENT_NUMBERS];

	if (view == NULL)
		return false;
	sparse_get(&r, v, EVENT_NUMBERS);
	return v[EVENT_ZONE] != 0 && v[EVENT_PATH_LEN] > 0 &&
	       access_closed_zone_has_left(
	               view, v[EVENT_ZONE] - 1,
	               (struct fs_str){(const char *)r.p, (uint32_t)v[EVENT_PATH_LEN]});
}

static bool is_visible(const struct events *ev, const struct wire_event *e,
                       const struct access_view *view)
{
	if (e->path.len == 0 &&
	    store_level_of_inode(core_store(ev->core), view, e->ino) < ACCESS_STAT)
		return false;
	return sees_path(view, e->path) && sees_path(view, e->old_path);
}

/* Like the attribute FS_XATTR_AUTHOR, the author is only for clients that may read the file. */
static void hide_author_if_closed(const struct events *ev, struct wire_event *e,
                                  const struct access_view *view)
{
	if (view == NULL || (e->path.len > 0 ? access_level_of_path(view, e->path)
	                                     : store_level_of_inode(core_store(ev->core), view,
	                                                            e->ino)) >= ACCESS_READ)
		return;
	e->author = e->program = e->user = (struct fs_str){0};
	e->has_uid = false;
	e->uid = 0;
}

static size_t names_bytes(const struct wire_event *e)
{
	return (size_t)e->author.len + e->program.len + e->user.len;
}

static bool must_wait(const struct replica_client *c, bool was_current)
{
	return !was_current && client_caller(c).is_limited;
}

static void send_events(struct events *ev, struct replica_client *c, struct wire_events *m)
{
	m->has_leader = core_status(ev->core).leader != 0;
	m->applied = core_applied(ev->core);
	seen_check_get_news(&c->seen, &m->state);
	client_send(c, &(struct wire_message){.type = FRAME_EVENTS, .events = m});
}

static void send_lost(struct events *ev, struct watch *w)
{
	struct wire_events m = {.id = w->id,
	                        .next_index = ev->start,
	                        .lost_from = w->next_index,
	                        .lost_to = ev->start - 1};

	rfs_check(w->next_index < ev->start);
	send_events(ev, w->client, &m);
	end_watch(ev, w);
}

static bool is_heartbeat_due(const struct events *ev, const struct watch *w)
{
	return w->sent_ms == 0 || core_now_ms(ev->core) - w->sent_ms >= HEARTBEAT_MS;
}

static void send_to_watch(struct events *ev, struct watch *w, struct wire_events *m)
{
	m->next_index = w->next_index;
	m->next_sub = w->next_sub;
	w->sent_ms = core_now_ms(ev->core);
	send_events(ev, w->client, m);
}

/* Send new events to one client. Returns true if there are more than fit into one message. */
static bool send_new(struct events *ev, struct watch *w, bool waits)
{
	const struct access_view *view = client_view(w->client);
	struct wire_event events[FRAME_EVENTS_MAX];
	struct wire_events m = {.id = w->id, .events = events};
	const struct event *e = find_event(ev, w->next_index, w->next_sub);

	for (size_t bytes = 0;
	     !waits && e != NULL && m.n < FRAME_EVENTS_MAX && bytes < FRAME_BYTES_MAX;
	     e = e->next) {
		events[m.n] = decode_event(ev, e);
		if ((e->is_silent && !w->with_silent) || !is_wanted(&events[m.n], w) ||
		    !is_visible(ev, &events[m.n], view) || was_in_closed_zone(e, view))
			continue;
		hide_author_if_closed(ev, &events[m.n], view);
		bytes += event_bytes(e) + names_bytes(&events[m.n]);
		m.n++;
	}
	if (e != NULL) {
		w->next_index = e->index;
		w->next_sub = decode_event(ev, e).sub;
	} else if (w->next_index <= core_applied(ev->core)) {
		w->next_index = core_applied(ev->core) + 1;
		w->next_sub = 0;
	}
	if (m.n == 0 && !is_heartbeat_due(ev, w))
		return false;
	send_to_watch(ev, w, &m);
	return e != NULL && !waits;
}

bool events_send(struct events *ev, bool was_current)
{
	struct watch *w, *next;
	uint64_t visited = 0;
	bool more = false;

	ev->is_postponed = core_now_ms(ev->core) < ev->resume_ms;
	if (ev->is_postponed)
		return false;
	DL_FOREACH_SAFE (ev->watches, w, next) {
		visited++;
		if (w->next_index < ev->start)
			send_lost(ev, w);
		else if (client_unsent_bytes(w->client) < UNSENT_BYTES_MAX)
			more = send_new(ev, w, must_wait(w->client, was_current)) || more;
	}
	ev->resume_ms = more ? 0 : core_now_ms(ev->core) + visited / WATCHES_PER_MS;
	return more;
}

void events_send_heartbeats(struct events *ev)
{
	struct watch *w;

	DL_FOREACH (ev->watches, w)
		if (is_heartbeat_due(ev, w) && client_unsent_bytes(w->client) < UNSENT_BYTES_MAX)
			send_to_watch(ev, w, &(struct wire_events){.id = w->id});
}

uint64_t events_wake_ms(const struct events *ev)
{
	if (ev->is_postponed)
		return ev->resume_ms;
	return ev->watches == NULL ? UINT64_MAX : core_now_ms(ev->core) + HEARTBEAT_MS;
}

/* ---- requests ---- */

static void send_latest(struct events *ev, struct replica_client *c, const struct wire_watch *q,
                        bool waits)
{
	const struct access_view *view = client_view(c);
	struct wire_event events[FRAME_EVENTS_MAX]; /* filled from the end */
	struct wire_events m = {.id = q->id,
	                        .events = events + FRAME_EVENTS_MAX,
	                        .next_index = core_applied(ev->core) + 1};
	size_t most = q->recent < FRAME_EVENTS_MAX ? q->recent : FRAME_EVENTS_MAX, bytes = 0;
	const struct event *e = NULL;

	while (!waits && m.n < most && bytes < FRAME_BYTES_MAX &&
	       (e = event_before(ev, e)) != NULL) {
		const struct wire_event decoded = decode_event(ev, e);

		if (e->is_silent || !is_visible(ev, &decoded, view) || was_in_closed_zone(e, view))
			continue;
		bytes += event_bytes(e) + names_bytes(&decoded);
		*--m.events = decoded;
		hide_author_if_closed(ev, m.events, view);
		m.n++;
	}
	send_events(ev, c, &m);
}

static struct watch *find_watch(struct events *ev, const struct replica_client *c, uint64_t id,
                                size_t *of_client)
{
	struct watch *w, *found = NULL;

	*of_client = 0;
	DL_FOREACH (ev->watches, w) {
		*of_client += w->client == c;
		if (w->client == c && w->id == id)
			found = w;
	}
	return found;
}

static void begin_watch(struct events *ev, struct replica_client *c, const struct wire_watch *q)
{
	struct watch *w = mem_zalloc(sizeof(*w) + q->prefix.len);

	w->client = c;
	client_ref(c);
	w->id = q->id;
	w->next_index = q->from_index != 0 ? q->from_index : core_applied(ev->core) + 1;
	w->next_sub = q->from_index != 0 ? q->from_sub : 0;
	w->with_silent = q->with_silent;
	w->prefix_len = q->prefix.len;
	if (q->prefix.len > 0)
		memcpy(w->prefix, q->prefix.p, q->prefix.len);
	DL_APPEND(ev->watches, w);
}

int events_handle(struct events *ev, struct replica_client *c, const struct wire_watch *q,
                  bool was_current, struct rfs_err *err)
{
	size_t of_client;
	struct watch *w = find_watch(ev, c, q->id, &of_client);

	if (q->recent != 0) {
		send_latest(ev, c, q, must_wait(c, was_current));
	} else if (q->stop) {
		if (w != NULL)
			end_watch(ev, w);
	} else if (w != NULL || of_client >= WATCHES_MAX) {
		return rfs_err_set(err, RFS_EPROTO,
		                   w != NULL ? "watch %llu has begun already"
		                             : "watch %llu: the client has too many watches",
		                   ull(q->id));
	} else {
		begin_watch(ev, c, q);
	}
	return 0;
}
