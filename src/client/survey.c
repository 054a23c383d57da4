/* Ask all nodes for their status. The answers show who the members and the leader are. */
#include "survey.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "../base/mem.h"
#include "client_priv.h"

static const struct net_handler node_handler;

/* ---- asking ---- */

static bool is_at(const struct survey_node *n, const struct config_node *at)
{
	return n->at.port == at->port && strcmp(n->at.host, at->host) == 0;
}

static void ask_node(struct survey *s, const struct config_node *at)
{
	struct survey_node *n = &s->nodes[s->n];
	struct client *c = s->client;
	struct link *l = link_find(c, at->id, at->host, at->port);

	if (s->n == SURVEY_NODES_MAX)
		return;
	s->n++;
	s->pending++;
	n->survey = s;
	n->at = *at;
	n->asked_date_ms = clock_real_ns() / 1000000u;
	config_format_endpoint(at->host, at->port, n->address, sizeof(n->address));
	if (l != NULL && l->up) {
		n->link = l;
		wire_put(link_out(l), FRAME_STATUS_REQUEST, &s->id);
		return;
	}
	n->conn = net_dial(c->loop, &c->identity, &c->limits, at->host, at->port, at->id,
	                   &node_handler, n);
	c->n_conns++;
}

static bool is_asked(const struct survey *s, const struct config_node *at)
{
	for (size_t i = 0; i < s->n; i++)
		if (is_at(&s->nodes[i], at) ||
		    (s->nodes[i].reachable && s->nodes[i].at.id == at->id))
			return true;
	return false;
}

/* Ask the members that the status `st` lists. If a member has another address than the caller has
 * given, ask there too: the caller's address may come from an old cluster file. */
static void ask_members(struct survey *s, const struct wire_status *st)
{
	for (size_t i = 0; i < st->n_members; i++) {
		struct config_node at = {.id = st->members[i].id};

		if (config_parse_endpoint(st->members[i].address, at.host, &at.port) == 0 &&
		    !is_asked(s, &at))
			ask_node(s, &at);
	}
}

/* ---- members ---- */

static const struct wire_member *member_of(const struct wire_status *st, raft_id id)
{
	for (size_t i = 0; st != NULL && i < st->n_members; i++)
		if (st->members[i].id == id)
			return &st->members[i];
	return NULL;
}

/* Whether status `a` contains a newer list of members than status `b`. A committed list is
 * preferred, because an uncommitted one may still be removed from the log. */
static bool is_newer(const struct wire_status *a, const struct wire_status *b)
{
	bool a_committed = a->conf_index <= a->commit, b_committed = b->conf_index <= b->commit;

	return a_committed != b_committed ? a_committed : a->conf_index > b->conf_index;
}

const struct wire_status *survey_membership(const struct survey *s)
{
	const struct wire_status *newest = NULL;

	for (size_t i = 0; i < s->n; i++) {
		const struct survey_node *n = &s->nodes[i];

		if (n->reachable && n->status.n_members > 0 &&
		    (newest == NULL || is_newer(&n->status, newest)))
			newest = &n->status;
	}
	return newest;
}

/* If the survey contains a node at several addresses, only the one with the highest rank is shown:
 * 2 if the node has answered at this address, 1 if the list of members contains it, otherwise 0. */
static int rank_of(const struct survey_node *n, const struct wire_member *m)
{
	return n->reachable ? 2 : m != NULL && strcmp(m->address, n->address) == 0;
}

static void choose_shown(struct survey *s)
{
	const struct wire_status *membership = survey_membership(s);

	for (size_t i = 0; i < s->n; i++) {
		struct survey_node *n = &s->nodes[i];
		const struct wire_member *m = member_of(membership, n->at.id);
		int rank = rank_of(n, m);

		n->hidden = !n->reachable && n->at.id != 0 && membership != NULL && m == NULL;
		for (size_t k = 0; k < s->n && n->at.id != 0; k++) {
			int other = k != i && s->nodes[k].at.id == n->at.id
			                    ? rank_of(&s->nodes[k], m)
			                    : -1;

			n->hidden |= other > rank || (other == rank && k < i);
		}
	}
}

/* ---- answers ---- */

/* Record that a node has answered or failed. After the last one, the loop calls `done`. */
static void finish_node(struct survey_node *n)
{
	struct survey *s = n->survey;

	n->done = true;
	n->link = NULL;
	if (n->conn != NULL)
		net_conn_close(n->conn);
	s->pending--;
	choose_shown(s);
	client_schedule(s->client);
}

static void fail_node(struct survey_node *n, const struct rfs_err *err)
{
	if (n->done)
		return;
	n->err = *err;
	finish_node(n);
}

static void take_status(struct survey_node *n, const struct wire_status *st)
{
	struct survey *s = n->survey;

	n->status = *st;
	n->at.id = st->node_id;
	n->reachable = true;
	n->answered_date_ms = clock_real_ns() / 1000000u;
	if (!s->answered)
		s->deadline_ms =
		        client_earlier(s->deadline_ms, client_now(s->client) + s->grace_ms);
	s->answered = true;
	ask_members(s, st);
	finish_node(n);
}

void survey_take_status(struct link *l, const struct wire_status *st)
{
	struct survey *s;

	DL_FOREACH (l->client->surveys, s) {
		for (size_t i = 0; i < s->n; i++)
			if (s->nodes[i].link == l && s->id == st->id)
				take_status(&s->nodes[i], st);
	}
}

void survey_link_lost(struct link *l, const struct rfs_err *why)
{
	struct survey *s;

	DL_FOREACH (l->client->surveys, s) {
		for (size_t i = 0; i < s->n; i++)
			if (s->nodes[i].link == l)
				fail_node(&s->nodes[i], why);
	}
}

/* ---- connections that were opened for a survey ---- */

static void node_on_ready(struct net_conn *conn)
{
	const struct survey_node *n = net_conn_ctx(conn);

	wire_put(net_conn_out(conn), FRAME_STATUS_REQUEST, &n->survey->id);
	net_conn_flush(conn);
}

static void node_on_frame(struct net_conn *conn, const struct frame *f)
{
	struct survey_node *n = net_conn_ctx(conn);
	struct wire_status *st = NULL;
	struct rfs_err err = {0};

	if (f->type != FRAME_STATUS)
		(void)rfs_err_set(&err, RFS_EPROTO,
		                  "received a frame of type %u instead of a status", f->type);
	else if ((st = wire_get(f, &err)) != NULL)
		take_status(n, st);
	if (err.code != 0) {
		(void)rfs_err_prefix(&err, "%s", net_conn_peer(conn)->name);
		fail_node(n, &err);
	}
	free(st);
}

static void free_if_ended(struct survey *s)
{
	for (size_t i = 0; i < s->n; i++)
		if (s->nodes[i].conn != NULL)
			return;
	if (s->ended)
		free(s);
}

static void node_on_close(struct net_conn *conn, const struct rfs_err *err)
{
	struct survey_node *n = net_conn_ctx(conn);
	struct client *c = n->survey->client;

	n->conn = NULL;
	fail_node(n, err);
	free_if_ended(n->survey);
	client_conn_gone(c);
}

static const struct net_handler node_handler = {
        .on_ready = node_on_ready,
        .on_frame = node_on_frame,
        .on_close = node_on_close,
};

/* ---- start and end ---- */

struct survey *survey_start(struct client *c, const struct config_node *nodes, size_t n,
                            uint64_t timeout_ms, uint64_t grace_ms, void (*done)(void *ctx),
                            void *ctx)
{
	struct survey *s = mem_zalloc(sizeof(*s));

	RFS_MAGIC_CHECK(c, CLIENT_MAGIC);
	rfs_check(c->closing == CLOSE_NOT);
	s->client = c;
	s->id = ++c->last_id;
	s->began_ms = client_now(c);
	s->timeout_ms = timeout_ms;
	s->deadline_ms = s->began_ms + timeout_ms;
	s->grace_ms = grace_ms;
	s->done = done;
	s->ctx = ctx;
	DL_APPEND(c->surveys, s);
	for (size_t i = 0; i < n; i++)
		ask_node(s, &nodes[i]);
	client_schedule(c);
	return s;
}

void survey_end(struct survey *s)
{
	DL_DELETE(s->client->surveys, s);
	s->ended = true;
	for (size_t i = 0; i < s->n; i++) {
		s->nodes[i].done = true;
		if (s->nodes[i].conn != NULL)
			net_conn_close(s->nodes[i].conn);
	}
	free_if_ended(s);
}

void survey_end_all(struct client *c)
{
	while (c->surveys != NULL)
		survey_end(c->surveys);
}

/* ---- the turn ---- */

static void fail_silent_nodes(struct survey *s)
{
	for (size_t i = 0; i < s->n; i++) {
		struct rfs_err err = {0};

		(void)rfs_err_set(&err, -ETIMEDOUT, "%s: no answer within %llu ms",
		                  s->nodes[i].address,
		                  (unsigned long long)(s->deadline_ms - s->began_ms));
		fail_node(&s->nodes[i], &err);
	}
}

/* While no node has answered, the time for looking up host names does not count. */
static void extend_for_lookups(struct survey *s)
{
	for (size_t i = 0; i < s->n && !s->answered; i++) {
		const struct net_conn *conn = s->nodes[i].conn;
		uint64_t ms = s->timeout_ms + (conn != NULL ? net_conn_lookup_ms(conn) : 0);

		ms = client_earlier(ms, s->timeout_ms_max);
		if (s->began_ms + ms > s->deadline_ms)
			s->deadline_ms = s->began_ms + ms;
	}
}

void survey_work(struct client *c)
{
	struct survey *s;

	DL_FOREACH (c->surveys, s) {
		void (*done)(void *ctx) = s->done;

		extend_for_lookups(s);
		if (s->pending > 0 && s->deadline_ms <= client_now(c))
			fail_silent_nodes(s);
		if (s->pending > 0 || done == NULL)
			continue;
		s->done = NULL;
		client_schedule(c); /* `done` may free other surveys: continue in the next turn */
		done(s->ctx);
		return;
	}
}

uint64_t survey_due(const struct client *c)
{
	uint64_t due = CLIENT_NEVER;
	const struct survey *s;

	DL_FOREACH (c->surveys, s) {
		if (s->pending > 0)
			due = client_earlier(due, s->deadline_ms);
	}
	return due;
}

/* ---- results ---- */

const struct survey_node *survey_answer_of(const struct survey *s, raft_id id)
{
	for (size_t i = 0; i < s->n; i++)
		if (s->nodes[i].at.id == id && s->nodes[i].reachable)
			return &s->nodes[i];
	return NULL;
}

int64_t survey_clock_offset_ms(const struct survey_node *n)
{
	uint64_t date_ms = n->status.date_ms;

	/* The node has read its clock at some moment between the request and the answer. */
	if (date_ms == 0 || date_ms > INT64_MAX)
		return 0;
	if (date_ms < n->asked_date_ms)
		return -(int64_t)(n->asked_date_ms - date_ms);
	return date_ms > n->answered_date_ms ? (int64_t)(date_ms - n->answered_date_ms) : 0;
}

bool survey_refused(const struct survey *s, struct rfs_err *err)
{
	bool refused = false;

	for (size_t i = 0; i < s->n; i++) {
		const struct survey_node *n = &s->nodes[i];

		if (n->reachable)
			return false;
		if (n->err.code == RFS_EIDENTITY || n->err.code == RFS_EVERSION) {
			refused = true;
			*err = n->err;
		}
	}
	return refused;
}

/* Whether the node is a voter. While the members are unknown, every node counts as a voter. */
static bool has_vote(const struct survey_node *n, const struct wire_status *membership)
{
	const struct wire_member *m = member_of(membership, n->at.id);

	return !n->hidden && (membership == NULL || (m != NULL && !m->learner));
}

static size_t count_voters(const struct survey *s, const struct wire_status *membership)
{
	size_t count = 0;

	if (membership == NULL)
		return s->n;
	for (size_t i = 0; i < membership->n_members; i++)
		count += !membership->members[i].learner;
	return count;
}

void survey_get_leader(const struct survey *s, struct survey_leader *leader)
{
	const struct wire_status *membership = survey_membership(s);
	size_t agree = 0;

	*leader = (struct survey_leader){0};
	for (size_t i = 0; i < s->n; i++) {
		const struct wire_status *st = &s->nodes[i].status;

		if (!s->nodes[i].reachable || s->nodes[i].hidden || st->leader_id == 0 ||
		    st->term < leader->term)
			continue;
		if (st->term > leader->term)
			*leader = (struct survey_leader){.id = st->leader_id, .term = st->term};
		if (st->node_id == st->leader_id)
			leader->claims = true;
		if (leader->address[0] == '\0' || st->node_id == st->leader_id)
			memcpy(leader->address, st->leader_address, sizeof(leader->address));
	}
	for (size_t i = 0; i < s->n; i++) {
		const struct survey_node *n = &s->nodes[i];

		agree += n->reachable && has_vote(n, membership) &&
		         n->status.term == leader->term && n->status.leader_id == leader->id;
	}
	leader->confirmed = leader->id != 0 && agree > count_voters(s, membership) / 2;
	leader->known = leader->confirmed || leader->claims;
}
