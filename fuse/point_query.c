/* Implements point_query.h. */
#include "point_query.h"

#include "../src/base/log.h"
#include "../src/model/etcd.h"
#include "core/past_choice.h"

static void send_step(struct point_query *q, struct fs_op op, client_cb cb)
{
	q->req = client_submit(q->client, &op, q->timeout_ms, cb, q);
}

static void fail_query(struct point_query *q, int code, struct rfs_err *why)
{
	q->req = NULL;
	why->code = code;
	q->done(q->ctx, NULL, why);
}

static void on_history_status(void *ctx, const struct fs_result *res)
{
	struct rfs_err why = {0};

	past_choice_explain(res, &why);
	fail_query(ctx, why.code, &why);
}

static void on_search_result(void *ctx, const struct fs_result *res)
{
	struct point_query *q = ctx;
	struct rfs_err why = {0};
	const int rc = exact_search_take(&q->search, res);

	q->req = NULL;
	if (rc == 1)
		send_step(q, q->search.op, on_search_result);
	else if (rc != 0 || q->search.at == 0)
		fail_query(q, rc != 0 ? rc : exact_search_explain(&q->search, &why), &why);
	else
		q->done(q->ctx, &(struct past_point){.stamp.index = q->search.at}, &why);
}

static void start_search(struct point_query *q)
{
	q->search = q->subdir != NULL
	                    ? exact_search_key(&q->when, etcd_path_of(fs_str_of(q->subdir)), false)
	                    : exact_search_each(&q->when);
	if (q->subdir == NULL && q->when.by == PAST_BY_INDEX)
		q->done(q->ctx, &(struct past_point){.stamp.index = EXACT_BETWEEN | q->when.value},
		        &(struct rfs_err){0});
	else
		send_step(q, q->search.op, on_search_result);
}

static void on_point_result(void *ctx, const struct fs_result *res)
{
	struct point_query *q = ctx;
	struct rfs_err why = {0};
	struct past_point found;
	const int rc =
	        past_choice_take(&q->when, client_protocol_version(q->client), res, &found, &why);

	q->req = NULL;
	if (rc == 0 && when_is_ahead(&q->when, &found))
		log_warn("the time of -o at= lies in the future, so the mount shows the newest "
		         "point");
	if (res->err == RFS_ENOTKEPT)
		send_step(q, (struct fs_op){.kind = FS_OP_PAST_LIST}, on_history_status);
	else if (rc == 1)
		start_search(q);
	else if (rc != 0)
		fail_query(q, rc, &why);
	else
		q->done(q->ctx, &found, &why);
}

/* Every reply names the cluster's protocol version. */
static void on_first_reply(void *ctx, const struct fs_result *res)
{
	struct point_query *q = ctx;
	struct rfs_err why = {0};
	int rc = res->err;

	if (rc == 0)
		rc = past_choice_check_version(client_protocol_version(q->client), &why);
	if (rc == 0)
		send_step(q, when_find_op(&q->when), on_point_result);
	else
		fail_query(q, rc, &why);
}

void point_query_start(struct point_query *q)
{
	send_step(q, (struct fs_op){.kind = FS_OP_STATFS}, on_first_reply);
}

void point_query_cancel(struct point_query *q)
{
	if (q->req != NULL)
		client_cancel(q->req);
	q->req = NULL;
}
