/* Collects the warnings about a cluster, and says how many failures it survives. */
#include "verdict.h"

#include <string.h>
#include "../../base/text.h"
#include "../../client/health/poor_links.h"
#include "catch_up.h"
#include "json_text.h"
#include "output.h"

void verdict_add_warning(struct verdict *v, struct buf *text, bool is_fault)
{
	(void)json_array_append_new(v->warnings, ctl_json_message(text->data, text->len));
	v->needs_doctor |= is_fault;
	buf_free(text);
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
	ctl_put_node(&text, s, m->id);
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

	if (ctl_keeps_damaged_store(&n->status)) {
		ctl_put_node(&text, s, n->at.id);
		buf_printf(&text, " has replaced its damaged store");
		verdict_add_warning(v, &text, true);
	}
	if (n->status.is_disk_slow && !n->status.disk_hangs) {
		ctl_put_node(&text, s, n->at.id);
		buf_printf(&text, " %s: a sync takes %.1f ms",
		           n->status.lacks_cpu ? "gets too little processor time"
		                               : "has a slow disk",
		           (double)n->status.sync_us / 1000);
		verdict_add_warning(v, &text, true);
	}
}

static void judge_clone(struct verdict *v, const struct survey *s, raft_id id)
{
	const char *at = ctl_find_clone(s, id);
	struct buf text = {0};

	if (at == NULL)
		return;
	buf_printf(&text, "a clone of ");
	ctl_put_node(&text, s, id);
	buf_printf(&text, " runs on ");
	text_put_escaped(&text, at, strlen(at));
	verdict_add_warning(v, &text, true);
}

/* Warn of nodes that are not members, and whose data conflicts with the cluster's. For example, a node joins, and then
 * most other machines are restored from disk images that were made before the join. */
static void judge_former_members(struct verdict *v, const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (!n->hidden && view_health_of(s, n->at.id) == NODE_DIVERGED &&
		    survey_member_of(view_members(s), n->at.id) == NULL)
			judge_member(v, s, &(struct wire_member){.id = n->at.id});
}

json_t *verdict_link_json(const struct wire_link *report)
{
	return json_pack("{s:s, s:b, s:b, s:I}", "cause", wire_link_fault_name(report->fault),
	                 "present", report->is_present, "unreliable", report->is_unreliable,
	                 "last_seen_s", (json_int_t)report->age_s);
}

static void judge_links(struct verdict *v, const struct survey *s)
{
	struct buf text = {0};
	struct view view;

	view_init(&view, s);
	v->poor_links = json_array();
	for (struct poor_link l = {0}; poor_links_next(&view, &l);) {
		json_t *o = verdict_link_json(&l.report);

		(void)json_object_set_new(
		        o, "nodes", json_pack("[I, I]", (json_int_t)l.a->id, (json_int_t)l.b->id));
		(void)json_array_append_new(v->poor_links, o);
		poor_link_describe(&l, &text);
		verdict_add_warning(v, &text, l.report.is_present);
	}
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

void verdict_begin(struct verdict *v, const struct survey *s)
{
	const struct wire_status *st = view_members(s);
	struct buf text = {0};

	*v = (struct verdict){.tolerance = tolerance_of_survey(s), .warnings = json_array()};
	v->needs_doctor = !v->tolerance.takes_writes;
	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		const struct survey_node *n = survey_answer_of(s, st->members[i].id);

		judge_member(v, s, &st->members[i]);
		if (n != NULL)
			judge_disk(v, s, n);
		judge_clone(v, s, st->members[i].id);
	}
	judge_former_members(v, s);
	judge_links(v, s);
	for (warning_fn *const *put = warnings_of_cluster; *put != NULL; put++)
		if ((*put)(s, &text))
			verdict_add_warning(v, &text, true);
	if (verdict_has_two_voters(s))
		(void)json_array_append_new(v->warnings, json_string(warnings_of_two_voters(s, 0)));
}

void verdict_end(struct verdict *v)
{
	json_decref(v->warnings);
	json_decref(v->poor_links);
}

void verdict_put_text(const struct verdict *v, struct buf *out)
{
	for (size_t i = 0; i < json_array_size(v->warnings); i++)
		buf_printf(out, "warning: %s\n", json_string_value(json_array_get(v->warnings, i)));
	if (v->needs_doctor)
		buf_printf(out, "to find the cause and what to do, type on the host concerned: "
		                "raftctl doctor\n");
	tolerance_describe(&v->tolerance, out);
	buf_printf(out, "\n");
}

void verdict_print(const struct verdict *v)
{
	struct buf text = {0};

	verdict_put_text(v, &text);
	ctl_print_buf(&text);
}

void verdict_put_json(const struct verdict *v, json_t *object)
{
	const struct tolerance *t = &v->tolerance;
	struct buf text = {0};

	tolerance_describe(t, &text);
	(void)json_object_update_new(
	        object, json_pack("{s:o, s:b, s:i, s:i, s:s, s:O}", "survives_failures",
	                          t->takes_writes ? json_integer(t->failures) : json_null(),
	                          "takes_writes", t->takes_writes, "voters", (int)t->voters,
	                          "working_voters", (int)t->working, "verdict",
	                          (const char *)text.data, "warnings", v->warnings));
	(void)json_object_update_new(object, json_pack("{s:b, s:b}", "partial_view", t->is_partial,
	                                               "reaches_leader", t->reaches_leader));
	(void)json_object_set(object, "poor_links", v->poor_links);
	buf_free(&text);
}
