/* The data of the web page, as JSON. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include "../base/clock.h"
#include "../base/mem.h"
#include "../client/backup_status.h"
#include "../client/health/poor_links.h"
#include "../client/health/standbys.h"
#include "../client/health/warnings.h"
#include "../metrics/events.h"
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

static void set_text(json_t *o, const char *name, const char *text)
{
	json_t *v = json_string(text);

	(void)json_object_set_new(o, name, v != NULL ? v : json_string("?"));
}

static json_t *member(const struct node *n, const struct wire_member *m)
{
	const struct config_node *at =
	        m->id == n->id ? &n->self : config_node_by_id(&n->config, m->id);
	char metrics[CONFIG_PAGE_ADDRESS_BYTES] = "";
	json_t *o = json_object();

	if (at != NULL)
		config_page_address(at, metrics);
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

static void put_position(const struct node *n, const struct wire_status *st, json_t *o)
{
	set_text(o, "role", st->role);
	(void)json_object_set_new(o, "ready", json_boolean(node_is_ready(n)));
	set(o, "term", st->term);
	set(o, "leader", st->leader_id);
	set(o, "first", st->log_first);
	set(o, "last", st->last);
	set(o, "commit", st->commit);
	set(o, "applied", st->applied);
}

static void put_leases(const struct wire_status *st, json_t *o)
{
	set(o, "leased_objects", st->leases.objects);
	set(o, "cache_hits", st->leases.hits);
	set(o, "cache_misses", st->leases.misses);
	set(o, "revocations", st->leases.revocations);
	set(o, "revocation_wait_us_max", st->leases.wait_us_max);
}

static void put_size(struct node *n, const struct wire_status *st, json_t *o)
{
	uint64_t disk_bytes = 0, free_bytes = 0;
	const struct store_counts counts = outline_totals(replica_outline(n->replica)).counts;

	(void)node_disk_room(n, &disk_bytes, &free_bytes);
	set(o, "log_bytes", st->log_bytes);
	set(o, "disk_free", free_bytes);
	set(o, "disk_size", disk_bytes);
	set(o, "inodes", counts.inodes);
	set(o, "bytes", counts.bytes);
	set(o, "sessions", counts.sessions);
	set(o, "clients", st->clients);
	put_leases(st, o);
	set(o, "uptime_ms", st->uptime_ms);
}

/* The member "history" has the samples of the plots. */
static void put_past(const struct past_status *h, json_t *o)
{
	set_text(o, "past_mode", past_mode_name(h->mode));
	set(o, "past_bytes", h->bytes);
	set(o, "past_bytes_max", h->bytes_max);
	set(o, "past_oldest_ms", (uint64_t)h->oldest_ns / 1000000u);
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

static void set_standby(json_t *o, struct standby_age age)
{
	struct buf text = {0};

	standbys_put_age(age, &text);
	set_text(o, "standby", (const char *)text.data);
	buf_free(&text);
}

static json_t *surveyed_node(const struct overview *v, const struct wire_member *m, raft_id leader)
{
	const struct survey_node *answer = survey_answer_of(v->latest, m->id);
	const struct survey_node *before =
	        v->before != NULL ? survey_answer_of(v->before, m->id) : NULL;
	enum node_health health = view_health_of(v->latest, m->id);
	json_t *o = json_pack("{s:b}", "reachable", answer != NULL);

	set(o, "id", m->id);
	set_text(o, "name", survey_name_of(v->latest, m->id));
	set_text(o, "address", m->address);
	set_text(o, "health", node_health_name(health));
	if (warnings_of_node(v->latest, m->id) != NULL)
		set_text(o, "warning", warnings_of_node(v->latest, m->id));
	if (answer != NULL || (health != NODE_DOWN && health != NODE_UNREACHABLE))
		set_text(o, "role", role_of(m, answer, leader));
	set(o, "match", m->match);
	if (wire_member_is_standby(m))
		set_standby(o, standbys_age_of(v->latest, m->id));
	if (answer == NULL)
		return o;
	set(o, "last", answer->status.last);
	set(o, "commit", answer->status.commit);
	set(o, "applied", answer->status.applied);
	set(o, "disk_free", answer->status.disk_free);
	if (before != NULL)
		(void)json_object_set_new(o, "sample", sample_between(before, answer));
	return o;
}

static void put_verdict(const struct survey *s, json_t *o)
{
	const struct tolerance t = tolerance_of_survey(s);
	json_t *warnings = json_array();
	struct view view;
	struct buf text = {0};

	tolerance_describe(&t, &text);
	set_text(o, "verdict", (const char *)text.data);
	set_text(o, "level",
	         !t.takes_writes || view_nodes_differ(s) ? "bad"
	         : t.failures == 0 || !t.is_healthy ? "warn"
	                                                   : "good");
	if (t.voters == 2 && !t.joint)
		(void)json_array_append_new(warnings, json_string(warnings_of_two_voters(s, 0)));
	for (warning_fn *const *put = warnings_of_cluster; *put != NULL; put++) {
		buf_clear(&text);
		if ((*put)(s, &text))
			(void)json_array_append_new(warnings, json_string((const char *)text.data));
	}
	view_init(&view, s);
	for (struct poor_link l = {0}; poor_links_next(&view, &l);) {
		buf_clear(&text);
		poor_link_describe(&l, &text);
		(void)json_array_append_new(warnings, json_string((const char *)text.data));
	}
	(void)json_object_set_new(o, "partial_view", json_boolean(t.is_partial));
	(void)json_object_set_new(o, "warnings", warnings);
	buf_free(&text);
}

/* The page gets neither the path of a backup nor the text of an error. */
static json_t *backups(const struct survey *s)
{
	const struct survey_node *newest = backup_status_newest(s);
	json_t *o, *failing = json_array(), *findings = json_array();
	bool is_enabled = false;
	struct buf why = {0};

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
	buf_free(&why);
	o = json_pack("{s:b, s:b, s:o, s:o}", "enabled", is_enabled, "recent",
	              backup_status_is_recent(s), "failing", failing, "findings", findings);
	if (newest != NULL) {
		set(o, "node", newest->at.id);
		set(o, "age_seconds",
		    backup_status_age_s(&newest->status, newest->status.backup.good_s));
	}
	return o;
}

static json_t *overview_json(const struct overview *v)
{
	const struct wire_status *st = view_members(v->latest);
	json_t *o = json_object(), *nodes = json_array();
	struct survey_leader leader;

	survey_get_leader(v->latest, &leader);
	leader.id = tolerance_of_survey(v->latest).leader;
	set(o, "leader", leader.id);
	set(o, "term", leader.term);
	put_verdict(v->latest, o);
	(void)json_object_set_new(o, "backups", backups(v->latest));
	if (leader.claims) /* only the leader counts leases; `st` is its status */
		put_leases(st, o);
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
	char *text;

	node_set_time(n);
	replica_get_status(n->replica, st);
	set_text(o, "cluster", n->config.name);
	set_text(o, "version", RAFTFS_VERSION);
	set(o, "now_ms", clock_real_ns() / 1000000u);
	set(o, "id", n->id);
	set_text(o, "address", n->address);
	put_position(n, st, o);
	put_size(n, st, o);
	put_past(&st->history, o);
	(void)json_object_set_new(o, "members", members(n, st));
	if (overview_want(&w->overview, n))
		(void)json_object_set_new(o, "overview", overview_json(&w->overview));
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
