/* Asks all nodes for their status, and interprets the answers. */
#include "nodes.h"

#include <errno.h>
#include <stdlib.h>
#include "../base/minmax.h"
#include "../base/text.h"
#include "../client/health/tolerance.h"
#include "../roster/roster.h"
#include "../status/facts.h"

#define GRACE_MS 500u
#define AGAIN_MS 100u

struct survey *cluster_survey_start(struct cluster *c, uint64_t timeout_ms, uint64_t grace_ms)
{
	struct survey *s;

	(void)cluster_now_ms(c); /* the timeout starts now */
	s = survey_start(c->client, c->nodes, c->n_nodes, timeout_ms, grace_ms, NULL, NULL);
	s->timeout_ms_max = c->timeout_ms;
	return s;
}

struct survey *cluster_survey(struct cluster *c, uint64_t timeout_ms, uint64_t grace_ms)
{
	struct survey *s = cluster_survey_start(c, timeout_ms, grace_ms);

	while (s->pending > 0 && cluster_await_event(c, timeout_ms, CLUSTER_NO_DEADLINE))
		continue;
	for (size_t i = 0; i < s->n; i++)
		if (!s->nodes[i].done)
			(void)rfs_err_set(&s->nodes[i].err, -EINTR, "interrupted");
	return s;
}

void cluster_surveys_end(struct cluster *c)
{
	survey_end_all(c->client);
}

int cluster_check_refusal(struct cluster *c, refusal_fn *refusal, raft_id id, uint64_t patience_ms,
                          struct rfs_err *err)
{
	const uint64_t deadline_ms = cluster_now_ms(c) + patience_ms;

	for (;;) {
		struct survey *s = cluster_survey(c, c->timeout_ms, GRACE_MS);
		struct rfs_err why = {0};
		bool may_clear;

		if (cluster_is_interrupted(c))
			(void)rfs_err_set(&why, -EINTR, "interrupted");
		else if (!survey_refused(s, &why))
			(void)refusal(s, id, &why);
		survey_end(s);
		if (why.code == 0)
			return 0;
		may_clear = why.code == RFS_ENOQUORUM || why.code == -EAGAIN;
		if (!may_clear || cluster_now_ms(c) >= deadline_ms)
			return rfs_err_set(err, why.code, "%s", why.msg);
		(void)cluster_pause(c, AGAIN_MS, CLUSTER_NO_DEADLINE);
	}
}

const char *survey_node_address(const struct survey_node *n)
{
	return n->reachable && n->status.address[0] != '\0' ? n->status.address : n->address;
}

bool survey_serves_no_data(const struct survey_node *n)
{
	return n != NULL && (n->status.is_diverged || n->status.is_damaged);
}

const struct wire_status *survey_newest_status(const struct survey *s)
{
	const struct wire_status *newest = NULL;

	for (size_t i = 0; i < s->n; i++)
		if (s->nodes[i].reachable && !s->nodes[i].status.is_diverged &&
		    !s->nodes[i].status.is_witness &&
		    (newest == NULL || s->nodes[i].status.applied > newest->applied))
			newest = &s->nodes[i].status;
	return newest;
}

bool survey_has_newer_log(const struct survey_node *n, struct raft_pos last)
{
	const struct wire_status *st = &n->status;

	return n->reachable && !n->hidden &&
	       (st->last_term != last.term ? st->last_term > last.term : st->last > last.index);
}

bool survey_is_restricted(const struct survey *s)
{
	const struct wire_status *newest = survey_newest_status(s);

	return newest != NULL && newest->is_restricted;
}

static int by_id(const void *a, const void *b)
{
	return compare_u64((*(const struct survey_node *const *)a)->at.id,
	                   (*(const struct survey_node *const *)b)->at.id);
}

size_t survey_sort_nodes(const struct survey *s, const struct survey_node *nodes[SURVEY_NODES_MAX])
{
	size_t n = 0;

	for (size_t i = 0; i < s->n; i++)
		if (!s->nodes[i].hidden)
			nodes[n++] = &s->nodes[i];
	qsort(nodes, n, sizeof(*nodes), by_id);
	return n;
}

/* ---- the names of nodes ---- */

void survey_put_nodes(struct buf *out, const struct survey *s, const raft_id *ids, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		buf_printf(out, "%s", i > 0 ? ", " : "");
		status_put_node(out, s, ids[i]);
	}
}

static void add_to_list(struct buf *list, const struct survey *s, raft_id id)
{
	buf_printf(list, "%s", list->len > 0 ? ", " : "");
	status_put_node(list, s, id);
}

int survey_find_node(const struct survey *s, const char *text, raft_id *id, struct rfs_err *err)
{
	const struct wire_status *st = view_members(s);
	SCOPED(buf_free) struct buf all = {0}, found = {0};
	unsigned n_found = 0;
	uint64_t number;
	int rc = 0;

	if (survey_refused(s, err))
		return err->code;
	if (st == NULL || st->n_members == 0)
		return rfs_err_set(err, RFS_ENOQUORUM,
		                   "cannot find node %s, because no node responds", text);
	for (const struct wire_member *m = st->members; m < st->members + st->n_members; m++) {
		add_to_list(&all, s, m->id);
		if (!roster_text_names_node(text, m->id, survey_name_of(s, m->id), m->address))
			continue;
		add_to_list(&found, s, m->id);
		n_found++;
		*id = m->id;
	}
	if (n_found == 0)
		rc = rfs_err_set(err, text_to_number(text, &number) ? -ENOENT : RFS_ECONFIG,
		                 "expected the id, host name or address of a member, not %s. The "
		                 "members are %s",
		                 text, (const char *)all.data);
	else if (n_found > 1)
		rc = rfs_err_set(err, RFS_ECONFIG, "%s names several nodes: %s. Use the id", text,
		                 (const char *)found.data);
	return rc;
}
