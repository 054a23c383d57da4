/* The data of the web page, as JSON. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/clock.h"
#include "../base/mem.h"
#include "../client/backup_status.h"
#include "../metrics/events.h"
#include "../status/verdict.h"
#include "web.h"

/* ---- this node ---- */

static json_t *integer(uint64_t v)
{
	return json_integer((json_int_t)v);
}

static void set(json_t *o, const char *name, uint64_t v)
{
	(void)json_object_set_new(o, name, integer(v));
}

static void set_bytes(json_t *o, const char *name, const void *text, size_t n)
{
	json_t *v = json_stringn(text, n);

	(void)json_object_set_new(o, name, v != NULL ? v : json_string("?"));
}

static void set_text(json_t *o, const char *name, const char *text)
{
	set_bytes(o, name, text, strlen(text));
}

static struct fact_output output_to(json_t *o, enum fact_target target)
{
	return (struct fact_output){target, .object = o, .set_text = set_bytes};
}

/* Whether a node other than `id` has its page at `address`, as when each host uses 127.0.0.1:9001. */
static bool is_page_of_other(const struct config *cfg, raft_id id, const char *address)
{
	char other[CONFIG_PAGE_ADDRESS_BYTES];

	for (size_t i = 0; i < cfg->n_nodes; i++) {
		config_page_address(&cfg->nodes[i], other);
		if (cfg->nodes[i].id != id && strcmp(other, address) == 0)
			return true;
	}
	return false;
}

static json_t *member(const struct node *n, const struct wire_member *m)
{
	const struct config_node *at =
	        m->id == n->id ? &n->self : config_node_by_id(&n->config, m->id);
	char metrics[CONFIG_PAGE_ADDRESS_BYTES] = "";
	json_t *o = json_object();

	if (at != NULL)
		config_page_address(at, metrics);
	if (m->id != n->id && is_page_of_other(&n->config, m->id, metrics))
		metrics[0] = '\0'; /* a browser would reach the wrong node there */
	set(o, "id", m->id);
	set_text(o, "address", m->address);
	set_text(o, "metrics", metrics);
	(void)json_object_set_new(o, "learner", json_boolean(m->learner));
	(void)json_object_set_new(o, "only_old", json_boolean(m->only_old));
	(void)json_object_set_new(o, "only_new", json_boolean(m->only_new));
	(void)json_object_set_new(o, "up", json_boolean(m->up));
	(void)json_object_set_new(o, "snapshot", json_boolean(m->snapshot));
	set(o, "match", m->match);
	return o;
}

static json_t *members(const struct node *n, const struct wire_status *st)
{
	json_t *list = json_array();

	for (size_t i = 0; i < st->n_members; i++)
		(void)json_array_append_new(list, member(n, &st->members[i]));
	return list;
}

/* A sample: second, writes, reads, bytes, and latencies in µs (p50 and p99; of syncs only p99). */
static json_t *sample(const struct history_sample *s)
{
	const uint64_t values[] = {s->at_s,        s->writes,        s->reads,
	                           s->bytes,       s->commit_p50_us, s->commit_p99_us,
	                           s->read_p50_us, s->read_p99_us,   s->sync_p99_us};
	json_t *row = json_array();

	for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++)
		(void)json_array_append_new(row, integer(values[i]));
	return row;
}

static void add_sample(void *ctx, const struct history_sample *s)
{
	(void)json_array_append_new(ctx, sample(s));
}

static void add_event(void *ctx, const struct event *e)
{
	static const char *const levels[] = {"error", "warn", "info", "debug"};
	json_t *o = json_object();

	set(o, "id", e->id);
	set(o, "at_ms", e->at_ms);
	set(o, "times", e->times);
	set_text(o, "level", levels[e->level]);
	set_text(o, "text", e->text);
	(void)json_array_append_new(ctx, o);
}

/* ---- all nodes ---- */

static struct history_totals totals_of(const struct wire_status *st)
{
	struct history_totals t = {.reads = st->reads};

	for (size_t i = 0; i < st->n_commit_classes; i++) {
		t.commit.count += st->commit_classes[i];
		if (i < HISTOGRAM_CLASSES)
			t.commit.in_class[i] = st->commit_classes[i];
	}
	t.writes = t.commit.count;
	return t;
}

/* The load of a node between two of its answers; null if it has restarted meanwhile. */
static json_t *sample_between(const struct survey_node *before, const struct survey_node *now)
{
	const struct history_totals was = totals_of(&before->status), is = totals_of(&now->status);
	struct history_sample s;

	if (now->status.uptime_ms <= before->status.uptime_ms || is.reads < was.reads ||
	    is.writes < was.writes)
		return json_null();
	s = history_between(&was, &is, now->asked_date_ms / 1000,
	                    now->status.uptime_ms - before->status.uptime_ms);
	return sample(&s);
}

static const char *role_of(const struct wire_member *m, const struct survey_node *answer,
                           raft_id leader)
{
	if (m->learner)
		return "learner";
	if (answer != NULL)
		return answer->status.role;
	return m->id == leader ? "leader" : "follower";
}

static json_t *surveyed_node(const struct overview *v, const struct wire_member *m, raft_id leader)
{
	const struct survey_node *answer = survey_answer_of(v->latest, m->id);
	const struct survey_node *before =
	        v->before != NULL ? survey_answer_of(v->before, m->id) : NULL;
	enum node_health health = view_health_of(v->latest, m->id);
	json_t *o = json_pack("{s:b}", "reachable", answer != NULL);
	const struct fact_output out = output_to(o, FACTS_FOR_OVERVIEW);

	set(o, "id", m->id);
	set_text(o, "address", m->address);
	facts_of_member(&out, v->latest, m->id);
	if (answer != NULL || (health != NODE_DOWN && health != NODE_UNREACHABLE))
		set_text(o, "role", role_of(m, answer, leader));
	set(o, "match", m->match);
	if (answer == NULL)
		return o;
	facts_of_node(&out, &answer->status);
	if (before != NULL)
		(void)json_object_set_new(o, "sample", sample_between(before, answer));
	return o;
}

/* The page gets neither the path of a backup nor the text of an error. */
static json_t *backups(const struct survey *s)
{
	const struct survey_node *newest = backup_status_newest(s);
	json_t *o, *failing = json_array(), *findings = json_array();
	bool is_enabled = false;
	SCOPED(buf_free) struct buf why = {0};

	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable || n->hidden)
			continue;
		is_enabled |= n->status.backup.enabled_s != 0;
		for (enum backup_finding what = 0; what < BACKUP_FINDINGS; what++) {
			if (!backup_status_finds(&n->status, what, &why))
				continue;
			(void)json_array_append_new(
			        findings, json_pack("{s:o, s:s}", "node", integer(n->at.id), "text",
			                            backup_finding_summary(what)));
			if (what == BACKUP_FAILS)
				(void)json_array_append_new(failing, integer(n->at.id));
		}
	}
	o = json_pack("{s:b, s:b, s:o, s:o}", "enabled", is_enabled, "recent",
	              backup_status_is_recent(s), "failing", failing, "findings", findings);
	if (newest != NULL) {
		const struct fact_output out = output_to(o, FACTS_FOR_OVERVIEW);

		facts_of_last_backup(&out, &newest->status);
	}
	return o;
}

static json_t *overview_json(const struct overview *v)
{
	const struct wire_status *st = view_members(v->latest);
	json_t *o = json_object(), *nodes = json_array();
	const struct fact_output overview = output_to(o, FACTS_FOR_OVERVIEW);
	const struct fact_output page = output_to(o, FACTS_FOR_PAGE);
	struct survey_leader leader;
	struct verdict verdict;

	verdict_begin(&verdict, v->latest);
	survey_get_leader(v->latest, &leader);
	leader.id = verdict.tolerance.leader;
	set(o, "leader", leader.id);
	set(o, "term", leader.term);
	verdict_put_facts(&verdict, &overview);
	verdict_end(&verdict);
	(void)json_object_set_new(o, "backups", backups(v->latest));
	if (leader.claims) /* only the leader counts leases; `st` is its status */
		facts_of_caches(&page, &st->leases);
	for (size_t i = 0; st != NULL && i < st->n_members; i++)
		(void)json_array_append_new(nodes, surveyed_node(v, &st->members[i], leader.id));
	(void)json_object_set_new(o, "nodes", nodes);
	return o;
}

void report_status(struct node_web *w, uint64_t since_s, uint64_t events_after_ms, struct buf *out)
{
	struct node *n = w->node;
	struct wire_status *st = mem_zalloc(sizeof(*st));
	json_t *o = json_object(), *history = json_array(), *events = json_array();
	const struct fact_output page = output_to(o, FACTS_FOR_PAGE);
	char *text;

	set_text(o, "cluster", n->config.name);
	set(o, "now_ms", clock_real_ns() / 1000000u);
	set(o, "id", n->id);
	set_text(o, "address", n->address);
	report_own_facts(n, &page, st);
	(void)json_object_set_new(o, "members", members(n, st));
	if (overview_want(&w->overview, n))
		(void)json_object_set_new(o, "overview", overview_json(&w->overview));
	if (!st->is_witness)
		(void)json_object_set_new(o, "rollouts", rollouts_to_json(w->rollouts));
	history_each(&w->history, since_s, add_sample, history);
	(void)json_object_set_new(o, "history", history);
	events_each(events_after_ms, add_event, events);
	(void)json_object_set_new(o, "events", events);
	text = json_dumps(o, JSON_COMPACT);
	if (text != NULL)
		buf_printf(out, "%s\n", text);
	free(text);
	free(st);
	json_decref(o);
}
