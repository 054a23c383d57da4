/* Formats the hosts of the cluster with their nodes and mounts. */
#include "host_table.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/log.h"
#include "../../base/mem.h"
#include "../../wire/link/fault_text.h"
#include "../../wire/link/quality.h"
#include "../core/output.h"

#define NODE_ROWS_MAX  3u  /* the most mounts that are shown for one node */
#define OTHER_ROWS_MAX 12u /* the most mounts that are shown after the nodes' rows */

struct table {
	const struct survey *survey;
	const struct mount_list *mounts;
	/* For each entry of `mounts`, whether the table already has a row for it. */
	bool *is_shown;
	struct buf cells;
};

static void put_cell(struct buf *cells, const char *text)
{
	text_put_escaped(cells, text, strlen(text));
	buf_printf(cells, "%s\t", text[0] == '\0' ? "-" : "");
}

void host_table_put_duration(struct buf *out, uint64_t ms)
{
	const uint64_t s = ms / 1000;

	if (s < 120)
		buf_printf(out, "%llu s", ull(s));
	else if (s < 7200)
		buf_printf(out, "%llu min", ull(s / 60));
	else
		buf_printf(out, "%llu h", ull(s / 3600));
}

void host_table_put_state(struct buf *out, const struct wire_mount *m,
                          const struct survey_node *node)
{
	const char *fallback =
	        m->fallback == WIRE_FALLBACK_COPY ? "its saved copy" : "its host's node";

	buf_printf(out, "%s", mount_state_name(m));
	switch ((enum wire_mount_state)m->state) {
	case WIRE_MOUNT_OK: return;
	case WIRE_MOUNT_STALE:
		if (m->fallback != WIRE_FALLBACK_COPY && survey_serves_no_data(node))
			buf_printf(out, ": reads fail, because %s serves no data", fallback);
		else
			buf_printf(out, ": reads come from %s", fallback);
		return;
	case WIRE_MOUNT_NO_LEADER: buf_printf(out, ": calls wait or fail"); return;
	case WIRE_MOUNT_UNMOUNTED:
	case WIRE_MOUNT_LOST:
		buf_printf(out, ": last seen ");
		host_table_put_duration(out, m->silent_ms);
		buf_printf(out, " ago");
		if (m->state == WIRE_MOUNT_LOST && m->fallback != WIRE_FALLBACK_NONE)
			buf_printf(out, "; either dead, or serving stale reads from %s", fallback);
		return;
	case WIRE_MOUNT_UNKNOWN:
		buf_printf(out, ": no report for at least ");
		host_table_put_duration(out, m->silent_ms);
		return;
	}
}

static bool is_same_place(const struct wire_mount *a, const struct wire_mount *b)
{
	return strcmp(a->host, b->host) == 0 && strcmp(a->mount_point, b->mount_point) == 0;
}

void host_table_put_owner(struct buf *out, const struct mount_list *mounts, size_t i)
{
	const struct wire_mount *m = &mounts->at[i];

	if ((i > 0 && is_same_place(m, m - 1)) || (i + 1 < mounts->n && is_same_place(m, m + 1))) {
		text_put_escaped(out, m->hostname, strlen(m->hostname));
		buf_printf(out, " as ");
	}
}

const char *host_table_reason_of(const struct survey_node *n)
{
	const char *text = n->err.msg, *address = survey_node_address(n);
	size_t len = strlen(address);

	return strncmp(text, address, len) == 0 && strncmp(text + len, ": ", 2) == 0
	               ? text + len + 2
	               : text;
}

void host_table_put_protocol(struct buf *out, const struct survey_node *n)
{
	const struct wire_status *st = &n->status;

	if (!n->reachable)
		buf_printf(out, "-");
	else if (st->protocol_version == st->protocol_version_max)
		buf_printf(out, "%u", st->protocol_version);
	else
		buf_printf(out, "%u of %u", st->protocol_version, st->protocol_version_max);
}

/* Append the row for mount `i`. `node` is the id of the node on the same host, or 0 if there is none. */
static void put_mount_row(struct table *t, size_t i, raft_id node)
{
	const struct wire_mount *m = &t->mounts->at[i];

	t->is_shown[i] = true;
	host_table_put_owner(&t->cells, t->mounts, i);
	put_cell(&t->cells, m->host);
	if (node != 0)
		buf_printf(&t->cells, "%llu\t", ull(node));
	else
		put_cell(&t->cells, "");
	put_cell(&t->cells, m->mount_point);
	put_cell(&t->cells, m->version);
	host_table_put_state(&t->cells, m, node != 0 ? survey_answer_of(t->survey, node) : NULL);
	buf_printf(&t->cells, "\n");
}

static void put_node_rows(struct table *t, raft_id id, const char *name, size_t rows_max)
{
	size_t rows = 0;

	for (size_t i = 0; i < t->mounts->n && rows < rows_max; i++) {
		if (!t->is_shown[i] && strcmp(t->mounts->at[i].host, name) == 0) {
			put_mount_row(t, i, id);
			rows++;
		}
	}
	if (rows == 0 && name[0] != '\0') {
		put_cell(&t->cells, name);
		buf_printf(&t->cells, "%llu\t-\t-\t-\n", ull(id));
	}
}

/* Append rows for mounts that are not in the table yet: the healthy ones if `is_ok`, otherwise the others. Adds at most
 * *rows_left rows, and returns the number of mounts that did not fit. */
static size_t put_other_rows(struct table *t, bool is_ok, size_t *rows_left)
{
	size_t omitted = 0;

	for (size_t i = 0; i < t->mounts->n; i++) {
		if (t->is_shown[i] || (t->mounts->at[i].state == WIRE_MOUNT_OK) != is_ok)
			continue;
		if (*rows_left == 0) {
			omitted++;
			continue;
		}
		put_mount_row(t, i, 0);
		(*rows_left)--;
	}
	return omitted;
}

void host_table_put(const struct survey *s, const struct mount_list *mounts, bool shows_all,
                    struct buf *out)
{
	struct table t = {.survey = s,
	                  .mounts = mounts,
	                  .is_shown = mem_zalloc((mounts->n + 1) * sizeof(bool))};
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	size_t n = survey_sort_nodes(s, nodes), rows_left = shows_all ? SIZE_MAX : OTHER_ROWS_MAX;
	size_t header_len, not_ok, ok;

	buf_printf(&t.cells, "host\tnode\tmount\tversion\tstate of the mount\n");
	header_len = t.cells.len;
	for (size_t i = 0; i < n; i++)
		put_node_rows(&t, nodes[i]->at.id, survey_name_of(s, nodes[i]->at.id),
		              shows_all ? SIZE_MAX : NODE_ROWS_MAX);
	not_ok = put_other_rows(&t, false, &rows_left);
	ok = put_other_rows(&t, true, &rows_left);
	if (t.cells.len > header_len)
		ctl_put_table(out, (const char *)t.cells.data);
	if (not_ok + ok > 0)
		buf_printf(out,
		           "and %zu more mount%s, %zu of them ok; 'raftctl status --mounts' lists "
		           "them all\n",
		           not_ok + ok, not_ok + ok == 1 ? "" : "s", ok);
	buf_free(&t.cells);
	free(t.is_shown);
}

/* Warn about degraded links between mounts and nodes. Only the worst link is named, because a network problem at one
 * node affects every mount. */
static void judge_mount_links(const struct mount_list *mounts, struct verdict *v)
{
	const struct wire_mount *worst = NULL;
	struct buf text = {0};
	size_t count = 0;

	for (const struct wire_mount *m = mounts->at; m < mounts->at + mounts->n; m++) {
		if (!mount_has_poor_link(m))
			continue;
		if (count++ == 0 || quality_is_worse(&m->link, &worst->link))
			worst = m;
	}
	if (worst == NULL)
		return;
	buf_printf(&text, "the link between the mount of ");
	text_put_escaped(&text, worst->host, strlen(worst->host));
	buf_printf(&text, " and node %llu ", (unsigned long long)worst->link.id);
	fault_text_put(&worst->link, &text);
	if (count > 1)
		buf_printf(&text, "; %zu mounts in total report a degraded link", count);
	verdict_add_warning(v, &text, worst->link.is_present);
}

static void warn_of_lost_locks(const struct wire_mount *m, struct verdict *v)
{
	const char *host = m->host[0] != '\0' ? m->host : m->hostname;
	struct buf text = {0};

	buf_printf(&text, "on ");
	text_put_escaped(&text, host, strlen(host));
	buf_printf(&text, ", ");
	text_put_printable(&text, m->lost_locks.first, strlen(m->lost_locks.first));
	buf_printf(&text, ", and still has the file open; restart the program");
	if (m->lost_locks.n > 1)
		buf_printf(&text, ". That mount has %u such locks: run 'raftctl doctor' there",
		           m->lost_locks.n);
	verdict_add_warning(v, &text, false);
}

static void judge_lost_locks(const struct mount_list *mounts, struct verdict *v)
{
	struct buf text = {0};
	size_t count = 0;

	for (const struct wire_mount *m = mounts->at; m < mounts->at + mounts->n; m++)
		if (mount_is_running(m) && m->lost_locks.n > 0 && count++ < OTHER_ROWS_MAX)
			warn_of_lost_locks(m, v);
	if (count <= OTHER_ROWS_MAX)
		return;
	buf_printf(&text, "%zu mounts in total have lost locks; 'raftctl status --json' lists them",
	           count);
	verdict_add_warning(v, &text, false);
}

void host_table_judge_mounts(const struct survey *s, const struct mount_list *mounts,
                             struct verdict *v)
{
	struct buf text = {0};
	size_t faulty = 0;
	const bool all_report = !mount_list_may_miss_reports(s);

	if (mount_list_is_unread(mounts)) {
		buf_printf(&text, MOUNT_LIST_UNREAD);
		verdict_add_warning(v, &text, true);
		return;
	}
	if (mounts->n > 0) {
		judge_mount_links(mounts, v);
		judge_lost_locks(mounts, v);
	}
	for (size_t i = 0; i < mounts->n; i++)
		faulty += mounts->at[i].state != WIRE_MOUNT_OK &&
		          (mounts->at[i].state != WIRE_MOUNT_UNKNOWN || all_report);
	if (faulty == 0)
		return;
	buf_printf(&text, "%zu of %zu mounts %s not ok", faulty, mounts->n,
	           faulty == 1 ? "is" : "are");
	verdict_add_warning(v, &text, true);
}
