/* Reads the history's changes from the cluster, page by page. history_read_groups() groups the changes by the user
 * command that made them. The grouping depends on the pauses between changes, so that function also fetches the times
 * of the history points before and after each change. */
#include "changes.h"

#include "../../model/past_gaps.h"
#include "sync_traces.h"

static bool is_hidden(struct cluster *cluster, const struct history_query *q, uint32_t flags,
                      const struct past_change *c)
{
	if (q->hides_reports && q->key[0] == '\0' && history_is_report(c->path))
		return true;
	return flags == FS_F_EACH && S_ISDIR(c->after.mode) && c->before.ino == c->after.ino &&
	       fs_str_cmp(c->stamp.program, FS_STR("raftctl")) == 0 &&
	       history_is_order(cluster, c->after.ino, c->from, c->to);
}

/* Build the FS_OP_PAST_CHANGES operation for `q`. The operation points into the buffer `room`, which the caller
 * frees. */
static struct fs_op changes_op(const struct history_query *q, uint32_t flags, struct buf *room)
{
	struct fs_op op = {FS_OP_PAST_CHANGES, flags,
	                   .past = {.path = fs_str_of(q->key), .from = q->from, .to = q->to}};

	if (q->off_paths != NULL)
		past_gaps_put(&op, room);
	else
		past_source_put(&op, q->source, room);
	return op;
}

static void add_off_path(struct text_list *paths, struct fs_str path)
{
	for (size_t i = 0; i < paths->n; i++)
		if (fs_str_cmp(fs_str_of(paths->at[i]), path) == 0)
			return;
	text_list_add(paths, "%.*s", (int)path.len, path.p);
}

static void send_changes_ahead(struct cluster *cluster, const struct history_query *q,
                               uint32_t flags)
{
	SCOPED(buf_free) struct buf room = {0};
	const struct fs_op op = changes_op(q, flags, &room);

	cluster_send_ahead(cluster, &op);
}

/* Call `cb` for each change that matches `q`. The changes arrive in pages. If `is_last` is not NULL, `cb` can read
 * *is_last to learn whether the current page is the last one. */
static int read_pages(struct cluster *cluster, const struct history_query *q, uint32_t flags,
                      bool *is_last, history_change_cb *cb, void *ctx)
{
	SCOPED(buf_free) struct buf source = {0};
	struct cluster_pages p = {.op = changes_op(q, flags, &source)};
	struct past_change c;

	while (cluster_next_page(cluster, &p)) {
		if (q->preview != NULL)
			q->preview(p.page, q->preview_ctx);
		if (is_last != NULL)
			*is_last = p.call.result.value == 1;
		while (p.rc == 0 && past_change_next(&p.page, &c)) {
			if (q->off_paths != NULL && (c.before.ino | c.after.ino) == 0)
				add_off_path(q->off_paths, c.path);
			else if (!is_hidden(cluster, q, flags, &c))
				p.rc = cb(&c, ctx);
		}
		if (q->n_pages != NULL)
			++*q->n_pages;
	}
	return p.rc;
}

int history_read_changes(struct cluster *cluster, const struct history_query *q,
                         history_change_cb *cb, void *ctx)
{
	return read_pages(cluster, q, 0, NULL, cb, ctx);
}

int history_read_steps(struct cluster *cluster, const struct history_query *q,
                       history_change_cb *cb, void *ctx)
{
	return q->from < q->to ? read_pages(cluster, q, FS_F_EACH, NULL, cb, ctx) : 0;
}

void history_read_steps_ahead(struct cluster *cluster, const struct history_query *q)
{
	if (q->from < q->to)
		send_changes_ahead(cluster, q, FS_F_EACH);
}

int history_read_covered(struct cluster *cluster, const struct history_query *q,
                         history_change_cb *cb, void *ctx)
{
	return read_pages(cluster, q, FS_F_EACH | FS_F_NAMES, NULL, cb, ctx);
}

void history_read_covered_ahead(struct cluster *cluster, const struct history_query *q)
{
	send_changes_ahead(cluster, q, FS_F_EACH | FS_F_NAMES);
}

/* ---- points in the history ---- */

static int list_points(struct cluster *cluster, const struct fs_op *op, struct history_points *out)
{
	struct fs_result result = {0};
	int rc = cluster_ask(cluster, op, &result);
	struct reader r = reader_of(result.data, rc == 0 ? result.data_len : 0);

	out->listed = (enum past_listed)result.value;
	out->n = 0;
	if (rc == 0 && !past_status_next(&r, &(struct past_status){0}))
		rc = RFS_EPROTO;
	while (rc == 0 && out->n < HISTORY_POINTS_PAGE && past_point_next(&r, &out->at[out->n]))
		out->n++;
	return rc;
}

static struct fs_op points_op(struct past_source source, uint64_t newest, struct buf *room)
{
	struct fs_op op = {FS_OP_PAST_LIST, .past = {.to = newest == PAST_NOW ? 0 : newest + 1,
	                                             .count = HISTORY_POINTS_PAGE}};

	past_source_put(&op, source, room);
	return op;
}

void history_read_points_ahead(struct cluster *cluster, struct past_source source, uint64_t newest)
{
	SCOPED(buf_free) struct buf room = {0};
	const struct fs_op op = points_op(source, newest, &room);

	cluster_send_ahead(cluster, &op);
}

int history_read_points_of(struct cluster *cluster, struct past_source source, uint64_t newest,
                           struct history_points *out)
{
	SCOPED(buf_free) struct buf room = {0};
	const struct fs_op op = points_op(source, newest, &room);

	return list_points(cluster, &op, out);
}

int history_read_points(struct cluster *cluster, uint64_t newest, struct history_points *out)
{
	return history_read_points_of(cluster, (struct past_source){0}, newest, out);
}

int history_read_snapshots(struct cluster *cluster, struct history_points *out)
{
	static_assert(PAST_NAMES_MAX <= HISTORY_POINTS_PAGE, "all snapshots fit into a page");
	return list_points(cluster, &(struct fs_op){FS_OP_PAST_LIST, .flags = FS_F_NAMES}, out);
}

struct history_step history_step_of(const struct past_point *from, const struct past_point *to)
{
	return (struct history_step){from->until_ns, to->stamp.date_ns,
	                             from->until_index == to->stamp.index};
}

/* has_no_earlier_change() sends at most this many requests per call of history_read_groups(). Each request asks the
 * nodes whether a user's command made any changes before those read so far. If it made none, history_read_groups() can
 * report the command without reading older history. These requests save time only if the caller wants just a few
 * commands. */
#define PROBES_MAX 64u

struct group_reader {
	struct cluster *cluster;
	const struct history_query *query;
	struct history_grouper *grouper;
	unsigned n_probes;
	size_t n_points;
	uint64_t last_point;
	bool has_last_page;
	bool is_cut; /* reading stopped at query->points_max */
	struct history_points points;
};

static bool find_step(const struct group_reader *g, const struct past_change *c,
                      struct history_step *step)
{
	for (size_t i = 1; i < g->points.n; i++) {
		if (g->points.at[i].stamp.index == c->from) {
			*step = history_step_of(&g->points.at[i], &g->points.at[i - 1]);
			return true;
		}
	}
	return false;
}

static int add_change(const struct past_change *c, void *ctx)
{
	struct group_reader *g = ctx;
	/* Start with the time of `c` itself, as a fallback. find_step() below overwrites `step` with the times from the
	 * history points before and after `c`. It fails if the history has just dropped the point before `c`. */
	struct history_step step = {c->stamp.date_ns, c->stamp.date_ns, false};

	g->n_points += c->from != g->last_point;
	g->last_point = c->from;
	g->is_cut = g->query->points_max != 0 && g->n_points > g->query->points_max;
	if (g->is_cut)
		return 1;
	if (!find_step(g, c, &step)) {
		const int rc = history_read_points(g->cluster, c->to, &g->points);

		if (rc != 0)
			return rc;
		(void)find_step(g, c, &step);
	}
	return history_grouper_add(g->grouper, c, &step);
}

/* Returns true if the user's command identified by `stamp` certainly made no change at or before the history point
 * `index`. Sends at most one request, and returns false if the reply leaves any doubt. */
static bool has_no_earlier_change(const struct past_stamp *stamp, uint64_t index, void *ctx)
{
	struct group_reader *g = ctx;
	struct fs_op op = {
	        FS_OP_PAST_CHANGES, FS_F_EACH,
	        .past = {.path = fs_str_of(g->query->key), .from = g->query->from, .to = index}};
	SCOPED(buf_free) struct buf source = {0};
	struct fs_result result;
	int rc;

	/* If the last page of changes has already arrived, processing the rest of that page is cheaper than another
	 * request. */
	if (g->n_probes == PROBES_MAX || g->has_last_page)
		return false;
	g->n_probes++;
	past_source_put(&op, (struct past_source){stamp->job, stamp->command}, &source);
	rc = cluster_ask(g->cluster, &op, &result);
	if (rc != 0)
		g->n_probes = PROBES_MAX;
	return rc == 0 && result.value == 1 && result.data_len == PAST_CURSOR_BYTES;
}

void history_read_groups_ahead(struct cluster *cluster, const struct history_query *q)
{
	if (q->from >= q->to)
		return;
	send_changes_ahead(cluster, q, FS_F_EACH);
	history_read_points_ahead(cluster, (struct past_source){0}, q->to);
}

int history_read_groups(struct cluster *cluster, const struct history_query *q,
                        history_group_cb *cb, void *ctx)
{
	struct group_reader g = {
	        cluster, q,
	        .grouper = history_grouper_new(q->key, q->has_scratch, q->choice, cb, ctx)};
	int rc = 0;

	history_grouper_set_probe(g.grouper, has_no_earlier_change, &g);
	history_read_groups_ahead(cluster, q);
	if (q->from < q->to && (rc = history_read_points(cluster, q->to, &g.points)) == 0)
		rc = read_pages(cluster, q, FS_F_EACH, &g.has_last_page, add_change, &g);
	if (rc == 0 || g.is_cut)
		rc = history_grouper_flush(g.grouper);
	history_grouper_free(g.grouper);
	return rc;
}
