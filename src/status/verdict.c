/* Collects the warnings about a cluster, and says how many failures it survives. */
#include "verdict.h"

#include <stdio.h>
#include <string.h>
#include "../base/text.h"
#include "../client/health/splits.h"
#include "../client/health/poor_links.h"
#include "catch_up.h"
#include "facts.h"

void verdict_add_warning(struct verdict *v, struct buf *text, bool is_fault)
{
	SCOPED(buf_free) struct buf safe = {0};

	text_put_printable(&safe, text->data, text->len);
	(void)json_array_append_new(v->warnings, json_stringn((const char *)safe.data, safe.len));
	v->needs_doctor |= is_fault;
	buf_free(text);
}

/* Add the latest warning to v->problems. `node` is the node that it concerns, or 0. */
static void classify_warning(struct verdict *v, const char *kind, raft_id node)
{
	json_t *text = json_array_get(v->warnings, json_array_size(v->warnings) - 1);

	(void)json_array_append_new(v->problems, json_pack("{s:s, s:I, s:O}", "kind", kind, "node",
	                                                   (json_int_t)node, "text", text));
}

static void add_fault(struct verdict *v, const char *kind, raft_id node, struct buf *text)
{
	verdict_add_warning(v, text, true);
	classify_warning(v, kind, node);
}

static void judge_member(struct verdict *v, const struct survey *s, const struct wire_member *m)
{
	const char *fault = warnings_of_node(s, m->id);
	const bool catches_up = view_health_of(s, m->id) == NODE_CATCHING_UP;
	const struct catch_up progress = catch_up_of(s, m->id);
	char how_far[CATCH_UP_TEXT_BYTES];
	struct buf text = {0};

	if (fault == NULL)
		return;
	status_put_node(&text, s, m->id);
	if (m->learner)
		buf_printf(&text, ", a %s,", wire_member_is_standby(m) ? "standby" : "learner");
	buf_printf(&text, " %s", fault);
	if (catches_up)
		buf_printf(&text, ": %s", catch_up_describe(&progress, how_far));
	/* It is normal for a new node to catch up as a learner, so that does not count as a fault. */
	verdict_add_warning(v, &text, !(catches_up && m->learner));
}

static void judge_disk(struct verdict *v, const struct survey *s, const struct survey_node *n)
{
	struct buf text = {0};

	if (status_keeps_damaged_store(&n->status)) {
		status_put_node(&text, s, n->at.id);
		buf_printf(&text, " has replaced its damaged store");
		add_fault(v, "replaced store", n->at.id, &text);
	}
	if (n->status.is_disk_slow && !n->status.disk_hangs) {
		status_put_node(&text, s, n->at.id);
		buf_printf(&text, " %s: an fsync takes %.1f ms",
		           n->status.lacks_cpu ? "gets too little processor time"
		                               : "has a slow disk",
		           (double)n->status.sync_us / 1000);
		add_fault(v, n->status.lacks_cpu ? "lacks cpu" : "slow disk", n->at.id, &text);
	}
}

static void judge_clone(struct verdict *v, const struct survey *s, raft_id id)
{
	const char *at = status_find_clone(s, id);
	struct buf text = {0};

	if (at == NULL)
		return;
	buf_printf(&text, "a clone of ");
	status_put_node(&text, s, id);
	buf_printf(&text, " is running on ");
	text_put_escaped(&text, at, strlen(at));
	add_fault(v, "clone", id, &text);
}

/* Warn about nodes that are running, but are not members of the cluster. That can happen if a node joins, and most
 * other machines are then restored from disk images that predate the join. The forgotten node's data may even conflict
 * with the cluster's data. */
static void judge_former_members(struct verdict *v, const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		struct buf text = {0};

		if (n->hidden || survey_member_of(view_members(s), n->at.id) != NULL)
			continue;
		if (view_health_of(s, n->at.id) == NODE_DIVERGED) {
			judge_member(v, s, &(struct wire_member){.id = n->at.id});
			classify_warning(v, "diverged", n->at.id);
		} else if (n->reachable && v->tolerance.has_quorum) {
			status_put_node(&text, s, n->at.id);
			buf_printf(&text, " is running, but is not a member of the cluster");
			add_fault(v, "not a member", n->at.id, &text);
		}
	}
}

static void judge_links(struct verdict *v, const struct survey *s)
{
	struct buf text = {0};
	struct view view;

	view_init(&view, s);
	for (struct poor_link l = {0}; poor_links_next(&view, &l);) {
		poor_link_describe(&l, &text);
		verdict_add_warning(v, &text, l.report.is_present);
		classify_warning(v, l.report.is_present ? "degraded link" : "recovered link", 0);
	}
}

static void judge_quota(struct verdict *v, const struct survey *s)
{
	const struct wire_status *st = view_members(s);
	struct buf text = {0};

	if (st == NULL || !st->is_at_quota)
		return;
	buf_printf(&text, "the cluster has reached its quota, so files cannot be added or grow");
	add_fault(v, "quota", 0, &text);
}

bool verdict_has_two_voters(const struct survey *s)
{
	const struct wire_status *st = view_members(s);
	unsigned voters = 0;

	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		const struct wire_member *m = &st->members[i];

		voters += m->learner ? m->promote : !m->only_old;
	}
	return voters == 2;
}

static void judge_nodes(struct verdict *v, const struct survey *s)
{
	const struct wire_status *st = view_members(s);

	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		const struct survey_node *n = survey_answer_of(s, st->members[i].id);

		judge_member(v, s, &st->members[i]);
		if (n != NULL)
			judge_disk(v, s, n);
		judge_clone(v, s, st->members[i].id);
	}
	judge_former_members(v, s);
}

/* Returns the kind of the warning of splits_put_warning(). */
static const char *kind_of_split(const struct survey *s)
{
	const struct wire_split_status *split = splits_of_survey(s);

	if (splits_find_copy(s) != NULL)
		return "split brain";
	for (size_t i = 0; i < split->n_items; i++)
		if (split->items[i].serves)
			return "split brain";
	return splits_find_stopped(s) != NULL ? "moved" : "open split";
}

void verdict_begin(struct verdict *v, const struct survey *s)
{
	struct buf text = {0};

	*v = (struct verdict){.survey = s,
	                      .tolerance = tolerance_of_survey(s),
	                      .warnings = json_array(),
	                      .problems = json_array()};
	v->needs_doctor = !v->tolerance.takes_writes;
	judge_nodes(v, s);
	v->n_node_warnings = json_array_size(v->warnings);
	judge_quota(v, s);
	judge_links(v, s);
	for (const struct cluster_warning *w = warnings_of_cluster; w->put != NULL; w++)
		if (w->put(s, &text))
			add_fault(v, w->kind, 0, &text);
	if (splits_put_warning(s, &text))
		add_fault(v, kind_of_split(s), 0, &text);
	if (splits_warn_of_awaited(s, &text))
		add_fault(v, "left out", 0, &text);
	if (verdict_has_two_voters(s)) {
		(void)json_array_append_new(v->warnings, json_string(warnings_of_two_voters(s, 0)));
		classify_warning(v, "two voters", 0);
	}
}

void verdict_end(struct verdict *v)
{
	json_decref(v->warnings);
	json_decref(v->problems);
}

/* ---- as text ---- */

void verdict_put_text(const struct verdict *v, struct buf *out)
{
	for (size_t i = 0; i < json_array_size(v->warnings); i++)
		buf_printf(out, "warning: %s\n", json_string_value(json_array_get(v->warnings, i)));
	if (v->needs_doctor)
		buf_printf(
		        out,
		        "to find the cause and a fix, run on the affected host: raftctl doctor\n");
	tolerance_describe(&v->tolerance, out);
	buf_printf(out, "\n");
}

void verdict_print(const struct verdict *v)
{
	SCOPED(buf_free) struct buf text = {0};

	verdict_put_text(v, &text);
	(void)fwrite(text.data, 1, text.len, stdout);
}

/* ---- as status values (fact.h), for JSON and the metrics ---- */

static json_t *list_poor_links(const struct fact_output *out, const struct survey *s)
{
	struct fact_output item = *out;
	json_t *list = json_array();
	struct view view;

	view_init(&view, s);
	for (struct poor_link l = {0}; poor_links_next(&view, &l);) {
		item.object = json_object();
		facts_of_link(&item, &l.report);
		(void)json_object_set_new(
		        item.object, "nodes",
		        json_pack("[I, I]", (json_int_t)l.a->id, (json_int_t)l.b->id));
		(void)json_array_append_new(list, item.object);
	}
	return list;
}

/* Returns the warnings about the cluster as a whole, for the web page. Warnings about a single node are omitted,
 * because the page receives them as part of that node's status. */
static json_t *list_cluster_warnings(const struct verdict *v)
{
	json_t *list = json_array();

	for (size_t i = v->n_node_warnings; i < json_array_size(v->warnings); i++)
		(void)json_array_append(list, json_array_get(v->warnings, i));
	return list;
}

static const char *level_of_verdict(const struct verdict *v)
{
	if (!v->tolerance.takes_writes || view_nodes_differ(v->survey))
		return "bad";
	return v->tolerance.failures == 0 || !v->tolerance.is_healthy ? "warn" : "good";
}

static void put_counts(const struct fact_output *out, const struct tolerance *t)
{
	const struct fact facts[] = {
	        {fact_number(t->failures), .ctl = "survives_failures", .is_null = !t->takes_writes,
	         .metric = "raftfs_survives_failures",
	         .help = "How many more voter failures the cluster can survive."},
	        {fact_flag(t->takes_writes), .ctl = "takes_writes", .metric = "raftfs_takes_writes",
	         .help = "1 while the cluster accepts writes."},
	        {fact_number(t->voters), .ctl = "voters", .metric = "raftfs_voters",
	         .help = "Number of voters in the cluster."},
	        {fact_number(t->working), .ctl = "working_voters",
	         .metric = "raftfs_working_voters", .help = "Number of voters that are working."},
	};

	/* If this node reaches too few other nodes (is_partial), omit the metrics above. The node would count too few
	 * working voters, and would trigger a false alert about the whole cluster. */
	if (!t->is_partial || out->target != FACTS_FOR_METRICS)
		FACTS_PUT(out, facts);
}

void verdict_put_facts(const struct verdict *v, const struct fact_output *out)
{
	const struct tolerance *t = &v->tolerance;
	json_t *links = out->target == FACTS_FOR_CTL ? list_poor_links(out, v->survey) : NULL;
	json_t *of_cluster = list_cluster_warnings(v);
	SCOPED(buf_free) struct buf sentence = {0};

	tolerance_describe(t, &sentence);
	const struct fact facts[] = {
	        {fact_text((const char *)sentence.data), .ctl = "verdict", .overview = "verdict"},
	        {fact_text(level_of_verdict(v)), .overview = "level"},
	        {fact_list(v->warnings), .ctl = "warnings"},
	        {fact_list(of_cluster), .overview = "warnings"},
	        {fact_list(v->problems), .overview = "problems"},
	        {fact_flag(t->is_partial), .ctl = "partial_view", .overview = "partial_view",
	         .metric = "raftfs_partial_view",
	         .help = "1 while this node has contact with too few other nodes to assess the "
	                 "whole cluster."},
	        {fact_flag(t->reaches_leader), .ctl = "reaches_leader"},
	        {fact_list(links), .ctl = "poor_links"},
	};

	put_counts(out, t);
	FACTS_PUT(out, facts);
	json_decref(of_cluster);
	json_decref(links);
}
