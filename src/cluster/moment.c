#include "moment.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include "../base/clock.h"
#include "../model/past.h"
#include "pipeline.h"

static int take_point(void *moment, struct cluster_call *call)
{
	if (call->result.err == 0)
		*(struct moment *)moment = (struct moment){call->result.index, call->result.value};
	return 0;
}

static int take_result(void *, struct cluster_call *call)
{
	return call->result.err;
}

/* After a change of a busy file, the history would not keep the present tree. A snapshot makes it a point, which stays
 * after the snapshot is deleted. Both requests go out together, so that no snapshot remains if this process is killed. */
static void make_point(struct cluster *c, struct moment *m)
{
	struct pipeline p = {.cluster = c};
	struct fs_op op = {.kind = FS_OP_PAST_NAME};
	char name[32];

	(void)snprintf(name, sizeof(name), "reading-%016" PRIx64, clock_random_u64());
	op.past.name = fs_str_of(name);
	(void)pipeline_send(&p, &op, take_point, m);
	op.kind = FS_OP_PAST_UNNAME;
	(void)pipeline_send(&p, &op, take_result, NULL);
	if (pipeline_drain(&p) == -ENOENT) /* a change of the leader can reorder the two */
		(void)cluster_ask(c, &op, NULL);
}

int moment_begin(struct cluster *c, struct moment *m)
{
	const struct fs_op find = {FS_OP_PAST_FIND,
	                           .past = {.from = PAST_NOW, .by = PAST_BY_INDEX}};
	struct past_point newest = {0};
	struct fs_result res;
	struct reader r;
	int rc;

	*m = (struct moment){0};
	if (c->at != 0 || c->answer != NULL)
		return 0;
	rc = cluster_ask(c, &find, &res);
	if (rc != 0 && rc != RFS_ENOTKEPT)
		return rc;
	r = reader_of(res.data, rc == 0 ? res.data_len : 0);
	(void)past_point_next(&r, &newest);
	*m = (struct moment){res.index, newest.stamp.index};
	if (newest.kind == PAST_PENDING && !cluster_is_limited(c))
		make_point(c, m);
	return 0;
}

int moment_read(struct cluster *c, const struct moment *m, moment_read_fn *read, void *ctx)
{
	int rc;

	c->newest_version = 0;
	rc = read(ctx);
	if (m->index == 0 ||
	    (c->newest_version <= m->index && rc != -ENOENT && rc != -ESTALE && rc != -EAGAIN))
		return rc;
	if (m->point == 0)
		return c->newest_version > m->index || rc != -ENOENT ? -EAGAIN : rc;
	c->at = m->point;
	rc = read(ctx);
	c->at = 0;
	return rc == -ESTALE || rc == RFS_ENOTKEPT || rc == RFS_EDESTROYED ? -EAGAIN : rc;
}
