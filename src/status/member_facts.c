/* Derives status values (fact.h) about one node, such as its health, from the status replies of all nodes. */
#include <stdio.h>
#include <string.h>
#include "../base/log.h"
#include "../base/text.h"
#include "../client/health/standbys.h"
#include "../client/health/warnings.h"
#include "catch_up.h"
#include "facts.h"

void status_put_node(struct buf *out, const struct survey *s, raft_id id)
{
	const char *name = survey_name_of(s, id);

	buf_printf(out, "node %llu", ull(id));
	if (name[0] == '\0')
		return;
	buf_printf(out, " (");
	text_put_escaped(out, name, strlen(name));
	buf_printf(out, ")");
}

const char *status_find_clone(const struct survey *s, raft_id id)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_member *m = survey_member_of(&n->status, id);

		if (m != NULL && m->clone_at[0] != '\0')
			return m->clone_at;
	}
	return NULL;
}

void facts_of_site(const struct fact_output *out, const struct survey *s, raft_id id)
{
	const struct wire_member *m = survey_member_of(view_members(s), id);
	const struct standby_age age = standbys_age_of(s, id);
	SCOPED(buf_free) struct buf words = {0};

	standbys_put_age(age, &words);
	const struct fact facts[] = {
	        {fact_flag(wire_member_is_standby(m)), .ctl = "standby"},
	        {fact_text((const char *)words.data), .overview = "standby",
	         .is_absent = !wire_member_is_standby(m)},
	        {fact_duration(age.ms), .ctl = "behind_seconds", .is_null = !age.is_known,
	         .metric = "raftfs_standby_behind_seconds",
	         .help = "Replication lag: the standby has all changes that are older than this "
	                 "many seconds. If the standby has not reported its lag, the value is how "
	                 "long this node has waited for that report."},
	        {fact_flag(age.is_estimate), .ctl = "behind_is_estimate"},
	        {fact_flag(m != NULL && m->is_preferred), .ctl = "preferred"},
	};

	FACTS_PUT(out, facts);
}

void facts_put_standby_metrics(struct buf *text, const struct survey *s)
{
	const struct wire_status *st = view_members(s);
	char labels[40];

	facts_of_site(&(struct fact_output){FACTS_FOR_METRICS, text, .is_heading = true}, s, 0);
	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		const struct wire_member *m = &st->members[i];

		(void)snprintf(labels, sizeof(labels), "standby=\"%llu\"", ull(m->id));
		if (wire_member_is_standby(m))
			facts_of_site(
			        &(struct fact_output){FACTS_FOR_METRICS, text, .labels = labels}, s,
			        m->id);
	}
}

void facts_of_member(const struct fact_output *out, const struct survey *s, raft_id id)
{
	const bool is_member = survey_member_of(view_members(s), id) != NULL;
	const char *name = survey_name_of(s, id), *warning = warnings_of_node(s, id);
	const enum node_health health = view_health_of(s, id);
	const struct catch_up c = catch_up_of(s, id);
	const struct fact facts[] = {
	        {fact_text(name), .ctl = "name", .is_null = name[0] == '\0', .overview = "name"},
	        {fact_text(node_health_name(health)), .ctl = "health",
	         .is_null = !is_member && health == NODE_CUT_OFF, .overview = "health"},
	        {fact_text(warning), .overview = "warning", .is_absent = warning == NULL},
	        {.ctl = "catching_up", .is_null = true},
	};
	const struct fact progress[] = {
	        {fact_text(c.is_snapshot ? "bytes" : "entries"), .ctl = "catching_up.unit"},
	        {fact_number(c.done), .ctl = "catching_up.done"},
	        {fact_number(c.total), .ctl = "catching_up.total"},
	};

	FACTS_PUT(out, facts);
	if (is_member && health == NODE_CATCHING_UP)
		FACTS_PUT(out, progress);
	facts_of_site(out, s, id);
}
