#include "status_screen.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../model/shown.h"
#include "../core/layout.h"
#include "host_table.h"

/* More lines would push the verdict off the screen. */
#define CLIENT_ROWS_MAX 12u
#define MOUNT_NOTES_MAX 3u

/* The mounts of one host, which are adjacent in the list. */
struct host_mounts {
	const struct wire_mount *at;
	size_t n;
};

struct host_rows {
	const struct status_screen *screen;
	const struct terminal *t;
	struct wire_mount *mounts; /* sorted by the names under which their hosts are shown */
	struct host_mounts *hosts; /* `n` becomes 0 when the host has a row */
	size_t n_hosts;
	struct buf cells;
};

/* ---- the verdict ---- */

static void put_headline(struct buf *out, const struct terminal *t, const struct verdict *v)
{
	struct rfs_err refusal = {0};

	if (survey_refused(v->survey, &refusal)) { /* the cluster may well be healthy */
		terminal_put(out, t, TONE_WARNING, "Unknown:");
		buf_printf(out, " no node accepts the connection from this host");
		return;
	}
	if (!v->tolerance.takes_writes || view_nodes_differ(v->survey))
		terminal_put(out, t, TONE_BAD, "Critical:");
	else if (v->needs_doctor || !v->tolerance.is_healthy)
		terminal_put(out, t, TONE_WARNING, "Degraded:");
	else if (json_array_size(v->warnings) > 0)
		terminal_put(out, t, TONE_WARNING, "Working, with warnings:");
	else
		terminal_put(out, t, TONE_GOOD, "Healthy:");
	buf_printf(out, " ");
	tolerance_describe(&v->tolerance, out);
}

static void put_verdict(struct buf *out, const struct terminal *t, const struct verdict *v)
{
	struct buf line = {0};

	put_headline(&line, t, v);
	layout_put_lines(out, t, &line);
	for (size_t i = 0; i < json_array_size(v->warnings); i++) {
		terminal_put(&line, t, TONE_WARNING, "warning:");
		buf_printf(&line, " %s", json_string_value(json_array_get(v->warnings, i)));
		layout_put_lines(out, t, &line);
	}
	if (v->needs_doctor && v->survey->answered) {
		buf_printf(&line,
		           "To find the cause and a fix, run on the affected host: raftctl doctor");
		layout_put_lines(out, t, &line);
	}
}

/* ---- the cells of a host ---- */

static void put_name(struct buf *out, const char *name)
{
	text_put_escaped(out, name, strlen(name));
	buf_printf(out, "%s", name[0] == '\0' ? "-" : "");
}

static const char *host_of_mount(const struct wire_mount *m)
{
	return m->host[0] != '\0' ? m->host : m->hostname;
}

static const char *host_of_node(const struct survey_node *n)
{
	const char *name = survey_name_of(n->survey, n->at.id);

	return name[0] != '\0' ? name : survey_node_address(n);
}

static const char *role_of_node(const struct survey_node *n, const struct wire_member *m,
                                raft_id leader)
{
	if (wire_member_is_standby(m))
		return "standby";
	if (m != NULL && (m->learner || m->is_witness))
		return wire_member_kind(m);
	if (n->reachable)
		return n->status.role;
	if (m == NULL)
		return "-";
	return m->id == leader ? "leader" : "voter";
}

static void put_node_state(struct host_rows *r, const struct survey_node *n,
                           const struct wire_member *m)
{
	const enum node_health health = view_health_of(n->survey, n->at.id);
	enum tone tone = TONE_BAD;

	if (m == NULL && health == NODE_CUT_OFF) {
		terminal_put(&r->cells, r->t, TONE_WARNING, "not a member");
		return;
	}
	if (health == NODE_WORKS)
		tone = TONE_GOOD;
	else if (health == NODE_CATCHING_UP || health == NODE_ROLLED_BACK)
		tone = TONE_WARNING;
	terminal_put(&r->cells, r->t, tone, "%s", node_health_name(health));
}

static enum tone tone_of_mount(const struct wire_mount *m)
{
	if (m->state == WIRE_MOUNT_OK)
		return TONE_GOOD;
	return m->state == WIRE_MOUNT_LOST || m->state == WIRE_MOUNT_NO_LEADER ? TONE_BAD
	                                                                       : TONE_WARNING;
}

static const struct wire_mount *find_worst_mount(struct host_mounts mounts)
{
	const struct wire_mount *worst = mounts.at;

	for (const struct wire_mount *m = mounts.at; m < mounts.at + mounts.n; m++)
		if (worst->state == WIRE_MOUNT_OK || tone_of_mount(m) == TONE_BAD)
			worst = m;
	return worst;
}

/* Append "ok", or for several mounts "3 ok" or "1/3 lost". */
static void put_mount_state(struct host_rows *r, struct host_mounts mounts)
{
	const struct wire_mount *worst;
	size_t alike = 0;

	if (mounts.n == 0) {
		buf_printf(&r->cells, "-");
		return;
	}
	worst = find_worst_mount(mounts);
	for (size_t i = 0; i < mounts.n; i++)
		alike += mounts.at[i].state == worst->state;
	if (alike < mounts.n)
		buf_printf(&r->cells, "%zu/", alike);
	if (mounts.n > 1)
		buf_printf(&r->cells, "%zu ", mounts.n);
	terminal_put(&r->cells, r->t, tone_of_mount(worst), "%s", mount_state_name(worst));
}

static void put_standby_lag(struct buf *out, struct standby_age age)
{
	if (!age.is_known && age.ms < STANDBYS_LATE_MS) {
		buf_printf(out, "-");
		return;
	}
	buf_printf(out, "%s", age.is_known ? "" : ">");
	host_table_put_duration(out, age.ms);
}

static void put_lag(struct host_rows *r, const struct survey_node *n, const struct wire_member *m)
{
	const struct survey_node *leader =
	        survey_answer_of(n->survey, r->screen->verdict->tolerance.leader);

	if (wire_member_is_standby(m))
		put_standby_lag(&r->cells, standbys_age_of(n->survey, m->id));
	else if (m == NULL || leader == NULL || !n->reachable || n->status.is_diverged)
		buf_printf(&r->cells, "-");
	else if (leader->status.commit > n->status.applied)
		buf_printf(&r->cells, "%llu", ull(leader->status.commit - n->status.applied));
	else
		buf_printf(&r->cells, "0");
}

static void put_free_space(struct host_rows *r, const struct survey_node *n)
{
	if (!n->reachable || n->status.is_withheld)
		buf_printf(&r->cells, "-");
	else
		terminal_put(&r->cells, r->t,
		             status_disk_is_full(&n->status) ? TONE_BAD : TONE_PLAIN, "%s",
		             shown_size(n->status.disk_free).text);
}

/* ---- the table of hosts ---- */

static int compare_hosts(const void *a, const void *b)
{
	return strcmp(host_of_mount(a), host_of_mount(b));
}

/* A mount's `host` is the name of its certificate. Replace it by the host name if the certificate names no single host: if
 * several hosts use it, or if the cluster has no roster. */
static void name_hosts(struct wire_mount *mounts, size_t n, bool has_roster)
{
	for (size_t first = 0, end; first < n; first = end) {
		bool is_host = has_roster;

		for (end = first; end < n && strcmp(mounts[end].host, mounts[first].host) == 0;
		     end++)
			is_host &= strcmp(mounts[end].hostname, mounts[first].hostname) == 0;
		for (size_t i = first; i < end && !is_host; i++)
			if (mounts[i].hostname[0] != '\0')
				memcpy(mounts[i].host, mounts[i].hostname, sizeof(mounts[i].host));
	}
	qsort(mounts, n, sizeof(*mounts), compare_hosts);
}

static void group_mounts(struct host_rows *r, const struct mount_list *mounts)
{
	const struct wire_status *st = survey_membership(r->screen->survey);

	r->mounts = mem_calloc(mounts->n + 1, sizeof(*r->mounts));
	r->hosts = mem_calloc(mounts->n + 1, sizeof(*r->hosts));
	for (size_t i = 0; i < mounts->n; i++)
		r->mounts[i] = mounts->at[i];
	name_hosts(r->mounts, mounts->n, st == NULL || st->members[0].name[0] != '\0');
	for (size_t i = 0; i < mounts->n; i++) {
		if (i == 0 || compare_hosts(&r->mounts[i], &r->mounts[i - 1]) != 0)
			r->hosts[r->n_hosts++].at = &r->mounts[i];
		r->hosts[r->n_hosts - 1].n++;
	}
}

/* If a host runs several nodes, only the first one gets its mounts. */
static struct host_mounts take_mounts(struct host_rows *r, const char *host)
{
	for (struct host_mounts *h = r->hosts; h < r->hosts + r->n_hosts; h++) {
		const struct host_mounts taken = *h;

		if (strcmp(host_of_mount(h->at), host) == 0) {
			h->n = 0;
			return taken;
		}
	}
	return (struct host_mounts){0};
}

static void put_node_row(struct host_rows *r, const struct survey_node *n)
{
	const struct wire_member *m = survey_member_of(view_members(n->survey), n->at.id);

	put_name(&r->cells, host_of_node(n));
	buf_printf(&r->cells, "\t%s\t", n->at.id != 0 ? shell_number(n->at.id).text : "-");
	put_name(&r->cells, role_of_node(n, m, r->screen->verdict->tolerance.leader));
	buf_printf(&r->cells, "\t");
	put_node_state(r, n, m);
	buf_printf(&r->cells, "\t");
	put_mount_state(r, take_mounts(r, host_of_node(n)));
	buf_printf(&r->cells, "\t");
	put_lag(r, n, m);
	buf_printf(&r->cells, "\t");
	put_free_space(r, n);
	buf_printf(&r->cells, "\n");
}

/* Append at most *rows_left rows for hosts without a node: those whose mounts are all ok if `is_ok`, and otherwise the
 * others. Returns how many did not fit. */
static size_t put_client_rows(struct host_rows *r, bool is_ok, size_t *rows_left)
{
	size_t omitted = 0;

	for (const struct host_mounts *h = r->hosts; h < r->hosts + r->n_hosts; h++) {
		if (h->n == 0 || (find_worst_mount(*h)->state == WIRE_MOUNT_OK) != is_ok)
			continue;
		if (*rows_left == 0) {
			omitted++;
			continue;
		}
		(*rows_left)--;
		put_name(&r->cells, host_of_mount(h->at));
		buf_printf(&r->cells, "\t-\tclient\t-\t");
		put_mount_state(r, *h);
		buf_printf(&r->cells, "\t-\t-\n");
	}
	return omitted;
}

static void put_hosts(struct buf *out, const struct status_screen *sc)
{
	static const struct column columns[] = {
	        {"HOST", COLUMN_NAME, false},   {"NODE", COLUMN_NUMBER, false},
	        {"ROLE", COLUMN_WORD, false},   {"STATE", COLUMN_WORD, false},
	        {"MOUNT", COLUMN_WORD, false},  {"LAG", COLUMN_NUMBER, false},
	        {"FREE", COLUMN_NUMBER, false}, {0}};
	struct host_rows r = {.screen = sc, .t = sc->terminal};
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t n = survey_sort_nodes(sc->survey, nodes);
	size_t rows_left = sc->shows_all_mounts ? SIZE_MAX : CLIENT_ROWS_MAX, not_ok, ok;
	struct buf line = {0};

	group_mounts(&r, sc->mounts);
	for (size_t i = 0; i < n; i++)
		put_node_row(&r, nodes[i]);
	not_ok = put_client_rows(&r, false, &rows_left);
	ok = put_client_rows(&r, true, &rows_left);
	layout_put_table(out, r.t, columns, r.cells.len > 0 ? (const char *)r.cells.data : "");
	if (not_ok + ok > 0) {
		buf_printf(&line, "and %s, %zu of them ok; --mounts lists all",
		           text_count(not_ok + ok, "more host", "more hosts").text, ok);
		layout_put_lines(out, r.t, &line);
	}
	buf_free(&r.cells);
	free(r.hosts);
	free(r.mounts);
}

/* ---- further tables, on request ---- */

static const struct survey_node *find_node_on(const struct survey *s, const char *host)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && !n->hidden && strcmp(host_of_node(n), host) == 0)
			return n;
	return NULL;
}

static void put_mounts(struct buf *out, const struct status_screen *sc)
{
	static const struct column columns[] = {{"HOST", COLUMN_NAME, false},
	                                        {"MOUNT POINT", COLUMN_NAME, false},
	                                        {"VERSION", COLUMN_NAME, false},
	                                        {"STATE", COLUMN_TEXT, false},
	                                        {0}};
	struct buf cells = {0}, state = {0};

	for (size_t i = 0; i < sc->mounts->n; i++) {
		const struct wire_mount *m = &sc->mounts->at[i];

		host_table_put_owner(&cells, sc->mounts, i);
		put_name(&cells, host_of_mount(m));
		buf_printf(&cells, "\t");
		put_name(&cells, m->mount_point);
		buf_printf(&cells, "\t");
		put_name(&cells, m->version);
		buf_printf(&cells, "\t");
		host_table_put_state(&state, m, find_node_on(sc->survey, m->host));
		terminal_put_raw(&cells, sc->terminal, tone_of_mount(m), state.data, state.len);
		buf_printf(&cells, "\n");
		buf_free(&state);
	}
	buf_printf(out, "\n");
	layout_put_table(out, sc->terminal, columns, (const char *)cells.data);
	buf_free(&cells);
}

static void put_raft(struct buf *out, const struct status_screen *sc)
{
	static const struct column columns[] = {{"NODE", COLUMN_NUMBER, false},
	                                        {"TERM", COLUMN_NUMBER, false},
	                                        {"LAST", COLUMN_NUMBER, false},
	                                        {"COMMIT", COLUMN_NUMBER, false},
	                                        {"APPLIED", COLUMN_NUMBER, false},
	                                        {"DIGEST", COLUMN_WORD, false},
	                                        {"PROTOCOL", COLUMN_WORD, false},
	                                        {"ADDRESS", COLUMN_NAME, true},
	                                        {0}};
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t n = survey_sort_nodes(sc->survey, nodes);
	SCOPED(buf_free) struct buf cells = {0};

	for (size_t i = 0; i < n; i++) {
		ctl_put_node_cells(&cells, nodes[i], "id\tterm\tlast\tcommit\tapplied\tdigest\t");
		host_table_put_protocol(&cells, nodes[i]);
		buf_printf(&cells, "\t");
		put_name(&cells, survey_node_address(nodes[i]));
		buf_printf(&cells, "\n");
	}
	buf_printf(out, "\n");
	layout_put_table(out, sc->terminal, columns, (const char *)cells.data);
}

/* ---- notes ---- */

static void explain_silent_nodes(struct buf *out, const struct survey *s)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t n = survey_sort_nodes(s, nodes);

	for (size_t i = 0; i < n; i++) {
		if (nodes[i]->reachable)
			continue;
		if (nodes[i]->at.id != 0)
			buf_printf(out, "node %llu at ", ull(nodes[i]->at.id));
		put_name(out, survey_node_address(nodes[i]));
		buf_printf(out, ": ");
		text_put_printable(out, host_table_reason_of(nodes[i]),
		                   strlen(host_table_reason_of(nodes[i])));
		buf_printf(out, "\n");
	}
}

static void explain_faulty_mounts(struct buf *out, const struct status_screen *sc)
{
	size_t count = 0;

	for (size_t i = 0; i < sc->mounts->n; i++) {
		const struct wire_mount *m = &sc->mounts->at[i];

		if (m->state == WIRE_MOUNT_OK || count++ >= MOUNT_NOTES_MAX)
			continue;
		buf_printf(out, "mount %s", m->mount_point[0] != '\0' ? "" : "on ");
		text_put_escaped(out, m->mount_point, strlen(m->mount_point));
		buf_printf(out, "%s", m->mount_point[0] != '\0' ? " on " : "");
		host_table_put_owner(out, sc->mounts, i);
		put_name(out, host_of_mount(m));
		buf_printf(out, ": ");
		host_table_put_state(out, m, find_node_on(sc->survey, m->host));
		buf_printf(out, "\n");
	}
	if (count > MOUNT_NOTES_MAX)
		buf_printf(out, "%s not ok; --mounts lists all\n",
		           text_count(count - MOUNT_NOTES_MAX, "more mount is", "more mounts are")
		                   .text);
}

/* Append `lines`, if there are any, after an empty line. Frees `lines`. */
static void put_paragraph(struct buf *out, const struct terminal *t, struct buf *lines)
{
	buf_printf(out, "%s", lines->len > 0 ? "\n" : "");
	layout_put_lines(out, t, lines);
}

void status_screen_put(const struct status_screen *sc, struct buf *out)
{
	struct buf notes = {0};

	put_verdict(out, sc->terminal, sc->verdict);
	buf_printf(out, "\n");
	put_hosts(out, sc);
	if (sc->shows_all_mounts && sc->mounts->n > 0)
		put_mounts(out, sc);
	if (sc->shows_raft && sc->survey->answered)
		put_raft(out, sc);
	explain_silent_nodes(&notes, sc->survey);
	/* Without a quorum every mount is faulty, and these notes would only bury the cause. */
	if (!sc->shows_all_mounts && sc->verdict->tolerance.has_quorum)
		explain_faulty_mounts(&notes, sc);
	put_paragraph(out, sc->terminal, &notes);
	buf_printf(&notes, "%s", sc->notes);
	put_paragraph(out, sc->terminal, &notes);
}
