/* Reads pages of changes, and adds the dates of their points for the grouping. */
#include "changes.h"

#include "../keys/call.h"

#define POINTS_PAGE 128u

static int read_pages(struct ctl *ctl, const struct past_query *q, uint32_t flags,
                      past_change_cb *cb, void *ctx)
{
	struct fs_op op = {FS_OP_PAST_CHANGES, flags,
	                   .past = {.path = fs_str_of(q->key), .from = q->from, .to = q->to}};
	bool has_ended = false;
	int rc = 0;

	while (rc == 0 && !has_ended) {
		struct ctl_call call = {0};
		struct past_change c;
		struct reader r;

		rc = ctl_do(ctl, &call, &op);
		r = reader_of(call.data.data, call.data.len);
		op.past.cursor = past_cursor_get(&r);
		while (rc == 0 && past_change_next(&r, &c))
			rc = cb(&c, ctx);
		rc = rc == 0 && r.bad ? RFS_EPROTO : rc;
		has_ended = call.result.value == 1;
		ctl_call_end(&call);
	}
	return rc;
}

int past_read_changes(struct ctl *ctl, const struct past_query *q, past_change_cb *cb, void *ctx)
{
	return read_pages(ctl, q, 0, cb, ctx);
}

/* ---- groups ---- */

struct group_reader {
	struct ctl *ctl;
	struct past_grouper *grouper;
	struct past_point points[POINTS_PAGE]; /* the newest first; without their strings */
	size_t n_points;
};

/* Read the points up to `newest`. */
static int load_points(struct group_reader *g, uint64_t newest)
{
	const struct fs_op op = {
	        FS_OP_PAST_LIST,
	        .past = {.to = newest == PAST_NOW ? 0 : newest + 1, .count = POINTS_PAGE}};
	struct ctl_call call = {0};
	int rc = ctl_do(g->ctl, &call, &op);
	struct reader r = reader_of(call.data.data, call.data.len);
	struct past_status status;

	g->n_points = 0;
	if (rc == 0 && !past_status_next(&r, &status))
		rc = RFS_EPROTO;
	while (rc == 0 && g->n_points < POINTS_PAGE && past_point_next(&r, &g->points[g->n_points]))
		g->n_points++;
	ctl_call_end(&call);
	return rc;
}

static bool find_step(const struct group_reader *g, const struct past_change *c,
                      struct past_step *step)
{
	for (size_t i = 1; i < g->n_points; i++) {
		const struct past_point *from = &g->points[i], *to = from - 1;

		if (from->stamp.index == c->from) {
			*step = (struct past_step){from->until_ns, to->stamp.date_ns,
			                           from->until_index == to->stamp.index};
			return true;
		}
	}
	return false;
}

static int add_change(const struct past_change *c, void *ctx)
{
	struct group_reader *g = ctx;
	/* This is for a point that has been dropped meanwhile. */
	struct past_step step = {c->stamp.date_ns, c->stamp.date_ns, false};

	if (!find_step(g, c, &step)) {
		const int rc = load_points(g, c->to);

		if (rc != 0)
			return rc;
		(void)find_step(g, c, &step);
	}
	return past_grouper_add(g->grouper, c, &step);
}

int past_read_groups(struct ctl *ctl, const struct past_query *q, past_group_cb *cb, void *ctx)
{
	struct group_reader g = {ctl, .grouper = past_grouper_new(q->key, q->has_scratch, cb, ctx)};
	int rc = q->from < q->to ? read_pages(ctl, q, FS_F_EACH, add_change, &g) : 0;

	if (rc == 0)
		rc = past_grouper_flush(g.grouper);
	past_grouper_free(g.grouper);
	return rc;
}
