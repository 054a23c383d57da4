/* Collects the state of all nodes again and again, for the live display of 'raftctl monitor'. */
#include "monitor.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>
#include <time.h>
#include "../../base/clock.h"
#include "../../base/time_zone.h"
#include "../../metrics/histogram.h"
#include "../core/layout.h"
#include "../core/output.h"

#define PERIOD_MS 500u  /* how often to ask all nodes for their status */
#define ANSWER_MS 1000u /* timeout for the answer of a node */
#define GRACE_MS  300u  /* how long to wait for other nodes after the first answer */

/* ---- events ---- */

void monitor_add_event(struct monitor *m, const char *fmt, ...)
{
	time_t now = time(NULL);
	struct tm tm;
	size_t n;
	va_list ap;

	memmove(m->events[1], m->events[0], sizeof(m->events) - sizeof(m->events[0]));
	n = strftime(m->events[0], MONITOR_EVENT_BYTES, "%H:%M:%S", localtime_r(&now, &tm));
	n += (size_t)snprintf(m->events[0] + n, MONITOR_EVENT_BYTES - n, "%s ", time_zone_suffix());
	va_start(ap, fmt);
	(void)vsnprintf(m->events[0] + n, MONITOR_EVENT_BYTES - n, fmt, ap);
	va_end(ap);
}

/* Find the previous status of the node `n`. Returns NULL if there is none. */
static const struct survey_node *find_before(const struct monitor *m, const struct survey_node *n)
{
	for (size_t i = 0; m->before != NULL && i < m->before->n; i++) {
		const struct survey_node *was = &m->before->nodes[i];

		if (!was->hidden &&
		    (n->at.id != 0 && was->at.id != 0 ? was->at.id == n->at.id
		                                      : config_same_address(&was->at, &n->at)))
			return was;
	}
	return NULL;
}

static void report_nodes(struct monitor *m)
{
	for (size_t i = 0; i < m->n && m->before != NULL; i++) {
		const struct survey_node *n = m->nodes[i], *was = find_before(m, n);

		if (n->reachable != (was != NULL && was->reachable))
			monitor_add_event(m, "node %" PRIu64 " at %s %s", n->at.id,
			                  survey_node_address(n),
			                  n->reachable ? "answers" : "does not answer");
		if (!n->reachable || was == NULL)
			continue;
		if (n->status.is_diverged && !was->status.is_diverged)
			monitor_add_event(m, "node %" PRIu64 " has diverged", n->at.id);
		if (n->status.rollbacks > was->status.rollbacks)
			monitor_add_event(m, "node %" PRIu64 " has gone back in time", n->at.id);
	}
}

static void update_leader(struct monitor *m)
{
	struct survey_leader leader;
	raft_id id;

	survey_get_leader(m->now, &leader);
	id = tolerance_of_survey(m->now).leader;
	if (id != 0 && (id != m->leader || leader.term != m->term))
		monitor_add_event(m, "node %" PRIu64 " leads in term %" PRIu64 "%s", id,
		                  leader.term, id == m->leader ? " again" : "");
	else if (id == 0 && m->leader != 0)
		monitor_add_event(m,
		                  "no leader: an election is under way, or too few nodes are up");
	m->leader = id;
	m->term = leader.term > m->term ? leader.term : m->term;
}

static void update_members(struct monitor *m)
{
	const struct wire_status *was = &m->membership, *now = survey_membership(m->now);

	if (now == NULL || now->conf_index < was->conf_index)
		return;
	for (size_t i = 0; i < now->n_members && was->n_members > 0; i++) {
		const struct wire_member *member = &now->members[i];
		const struct wire_member *old = survey_member_of(was, member->id);
		const char *kind = wire_member_kind(member);

		if (old == NULL)
			monitor_add_event(m, "node %" PRIu64 " at %s was added as a %s", member->id,
			                  member->address, kind);
		else if (old->learner != member->learner)
			monitor_add_event(m, "node %" PRIu64 " became a %s", member->id, kind);
	}
	for (size_t i = 0; i < was->n_members; i++)
		if (survey_member_of(now, was->members[i].id) == NULL)
			monitor_add_event(m, "node %" PRIu64 " was removed", was->members[i].id);
	m->membership = *now;
}

/* ---- rates ---- */

/* How much a node's counter has grown; 0 if it is lower than before, because the node restarted. */
static uint64_t growth(uint64_t now, uint64_t before)
{
	return now > before ? now - before : 0;
}

static void add_value(double values[MONITOR_SAMPLES], double latest)
{
	memmove(values + 1, values, (MONITOR_SAMPLES - 1) * sizeof(*values));
	values[0] = latest;
}

static void add_sample(struct monitor *m, raft_index commit_before, double seconds)
{
	struct histogram changes = {0};
	uint64_t reads = 0;

	for (size_t i = 0; i < m->n; i++) {
		const struct survey_node *was = find_before(m, m->nodes[i]);
		const struct wire_status *st = &m->nodes[i]->status;

		if (!m->nodes[i]->reachable || was == NULL || !was->reachable)
			continue;
		reads += growth(st->reads, was->status.reads);
		for (size_t k = 0; k < st->n_commit_classes; k++) {
			uint64_t n = growth(st->commit_classes[k], was->status.commit_classes[k]);

			changes.count += n;
			if (k < HISTOGRAM_CLASSES)
				changes.in_class[k] += n;
		}
	}
	add_value(m->writes, (double)growth(m->commit, commit_before) / seconds);
	add_value(m->reads, (double)reads / seconds);
	add_value(m->p50_us, (double)histogram_quantile_us(&changes, 0.5));
	add_value(m->p99_us, (double)histogram_quantile_us(&changes, 0.99));
}

/* ---- asking the nodes ---- */

static void finish_survey(struct monitor *m)
{
	raft_index commit_before = m->commit;
	uint64_t before_ms = m->now_ms;

	if (m->before != NULL)
		survey_end(m->before);
	m->before = m->now;
	m->now = m->asked;
	m->asked = NULL;
	m->now_ms = m->asked_ms; /* a slow node delays the end, but not the other answers */
	m->n = survey_sort_nodes(m->now, m->nodes);
	m->up = 0;
	for (size_t i = 0; i < m->n; i++) {
		const struct wire_status *st = &m->nodes[i]->status;

		if (!m->nodes[i]->reachable)
			continue;
		m->up++;
		m->commit = st->commit > m->commit ? st->commit : m->commit;
		memcpy(m->cluster, st->cluster, sizeof(m->cluster));
	}
	report_nodes(m);
	update_leader(m);
	update_members(m);
	if (m->before != NULL && m->now_ms > before_ms)
		add_sample(m, commit_before, (double)(m->now_ms - before_ms) / 1000);
}

bool monitor_work(struct monitor *m)
{
	uint64_t now = clock_mono_ms();

	if (m->asked != NULL && m->asked->pending == 0) {
		finish_survey(m);
		return true;
	}
	if (m->asked == NULL && now - m->asked_ms >= PERIOD_MS) {
		m->asked_ms = now;
		m->asked = survey_start(m->ctl->cluster->client, m->ctl->cluster->nodes,
		                        m->ctl->cluster->n_nodes, ANSWER_MS, GRACE_MS, NULL, NULL);
	}
	return false;
}

/* ---- formatting ---- */

static void put_bytes(struct buf *out, uint64_t bytes)
{
	double v = (double)bytes;
	const char *unit = "BKMGTP";

	for (; v >= 1000 && unit[1] != '\0'; unit++)
		v /= 1024;
	buf_printf(out, *unit != 'B' && v < 10 ? "%.1f%c" : "%.0f%c", v, *unit);
}

void monitor_time(double us, char *out, size_t size)
{
	if (us <= 0)
		(void)snprintf(out, size, "-");
	else if (us < 1000)
		(void)snprintf(out, size, "%.0fus", us);
	else if (us < 1000000)
		(void)snprintf(out, size, us < 10000 ? "%.1fms" : "%.0fms", us / 1000);
	else
		(void)snprintf(out, size, "%.1fs", us / 1000000);
}

static void put_silence(const struct monitor *m, const struct survey_node *n, struct buf *cells)
{
	const bool is_down = view_health_of(m->now, n->at.id) == NODE_DOWN;

	buf_printf(cells, "%s: ", node_health_name(is_down ? NODE_DOWN : NODE_UNREACHABLE));
	text_put_printable(cells, n->err.msg, strlen(n->err.msg));
	buf_printf(cells, "\n");
}

/* Append the cells from "role" to "conn". */
static void put_progress(const struct monitor *m, const struct survey_node *n, struct buf *cells)
{
	const struct wire_status *st = &n->status;

	ctl_put_node_cells(cells, n, "role\tterm\tlast\tcommit\tapplied\t");
	buf_printf(cells, "%" PRIu64 "\t", growth(m->commit, st->applied));
	put_bytes(cells, st->log_bytes + st->store_bytes);
	buf_printf(cells, "\t%" PRIu64 "\t", st->clients);
}

/* Append the cells from "sessions" to "version". */
static void put_details(const struct wire_status *st, struct buf *cells)
{
	buf_printf(cells, "%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "s\t", st->sessions, st->inodes,
	           st->uptime_ms / 1000);
	text_put_printable(cells, st->version, strlen(st->version));
}

static void put_table_for_script(const struct monitor *m, struct buf *out)
{
	SCOPED(buf_free) struct buf cells = {0};

	buf_printf(&cells, "id\taddress\trole\tterm\tlast\tcommit\tapplied\tlag\tdisk\tconn\t"
	                   "sessions\tinodes\tuptime\tversion\thost\n");
	for (size_t i = 0; i < m->n; i++) {
		const struct survey_node *n = m->nodes[i];
		const char *name = survey_name_of(m->now, n->at.id);

		buf_printf(&cells, "%" PRIu64 "\t%s\t", n->at.id, survey_node_address(n));
		if (!n->reachable) {
			put_silence(m, n, &cells);
			continue;
		}
		put_progress(m, n, &cells);
		put_details(&n->status, &cells);
		buf_printf(&cells, "\t");
		text_put_escaped(&cells, name, strlen(name));
		buf_printf(&cells, "%s\n", name[0] == '\0' ? "-" : "");
	}
	ctl_put_table(out, (const char *)cells.data);
}

static void put_table_for_person(const struct monitor *m, const struct terminal *t, struct buf *out)
{
	static const struct column columns[] = {
	        {"id", COLUMN_WORD, false},       {"host", COLUMN_NAME, false},
	        {"role", COLUMN_WORD, false},     {"term", COLUMN_NUMBER, false},
	        {"last", COLUMN_NUMBER, true},    {"commit", COLUMN_NUMBER, false},
	        {"applied", COLUMN_NUMBER, true}, {"lag", COLUMN_NUMBER, false},
	        {"disk", COLUMN_NUMBER, true},    {"conn", COLUMN_NUMBER, true},
	        {"address", COLUMN_NAME, true},   {"sessions", COLUMN_NUMBER, true},
	        {"inodes", COLUMN_NUMBER, true},  {"uptime", COLUMN_NUMBER, true},
	        {"version", COLUMN_WORD, true},   {0}};
	SCOPED(buf_free) struct buf cells = {0};

	for (size_t i = 0; i < m->n; i++) {
		const struct survey_node *n = m->nodes[i];
		const char *name = survey_name_of(m->now, n->at.id),
		           *address = survey_node_address(n);

		if (name[0] == '\0')
			name = address;
		buf_printf(&cells, "%" PRIu64 "\t", n->at.id);
		text_put_escaped(&cells, name, strlen(name));
		buf_printf(&cells, "\t");
		if (!n->reachable) {
			put_silence(m, n, &cells);
			continue;
		}
		put_progress(m, n, &cells);
		text_put_escaped(&cells, address, strlen(address));
		buf_printf(&cells, "\t");
		put_details(&n->status, &cells);
		buf_printf(&cells, "\n");
	}
	layout_put_table(out, t, columns, cells.len > 0 ? (const char *)cells.data : "");
}

void monitor_put_table(const struct monitor *m, const struct terminal *t, struct buf *out)
{
	if (t->is_for_person)
		put_table_for_person(m, t, out);
	else
		put_table_for_script(m, out);
}

void monitor_put_verdict(const struct monitor *m, struct buf *out)
{
	struct verdict v;

	if (m->now == NULL)
		return;
	verdict_begin(&v, m->now);
	verdict_put_text(&v, out);
	verdict_end(&v);
}

void monitor_print_json(const struct monitor *m)
{
	json_t *nodes = json_array(), *all;
	struct fact_output out;
	struct verdict v;

	for (size_t i = 0; i < m->n; i++) {
		const struct survey_node *n = m->nodes[i];
		const struct wire_status *st = &n->status;
		uint64_t disk_bytes = st->log_bytes + st->store_bytes;
		json_t *o = ctl_node_json(n);

		if (n->reachable)
			(void)json_object_update_new(
			        o, json_pack("{s:I, s:I, s:I}", "lag",
			                     (json_int_t)growth(m->commit, st->applied),
			                     "disk_bytes", (json_int_t)disk_bytes, "clients",
			                     (json_int_t)st->clients));
		(void)json_array_append_new(nodes, o);
	}
	all = json_pack("{s:s, s:o, s:I, s:o, s:f, s:f, s:I, s:I}", "cluster", m->cluster, "leader",
	                ctl_json_id(m->leader), "term", (json_int_t)m->term, "nodes", nodes,
	                "writes_per_second", m->writes[0], "reads_per_second", m->reads[0],
	                "change_p50_us", (json_int_t)m->p50_us[0], "change_p99_us",
	                (json_int_t)m->p99_us[0]);
	verdict_begin(&v, m->now);
	out = ctl_fact_output(all);
	verdict_put_facts(&v, &out);
	verdict_end(&v);
	ctl_json_print(all);
}
