/* Sends operations to the cluster, and waits for their results. */
#include "cluster.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include "../base/check.h"
#include "../base/minmax.h"
#include "../client/batch.h"
#include "../model/op_codec.h"
#include "../model/op_table.h"
#include "../roster/roster.h"
#include "ahead.h"

#define TURN_MS       1000u
#define LIMIT_TURN_MS 20u /* how often to check cluster.limit */

/* ---- a cluster without a machine ---- */

static thread_local uint64_t skipped_ms;

static uint64_t read_skipped_time(void *)
{
	return skipped_ms;
}

static void skip_wait(void *, uint64_t ms)
{
	skipped_ms += ms;
}

static bool is_never_interrupted(void *)
{
	return false;
}

struct cluster cluster_of_answers(cluster_answer_fn *answer, void *ctx)
{
	static const struct cluster_shell timeless = {read_skipped_time, skip_wait,
	                                              .is_interrupted = is_never_interrupted};

	return (struct cluster){.shell = &timeless, .answer = answer, .answer_ctx = ctx};
}

void cluster_drop_replies(struct cluster *c)
{
	cluster_drop_ahead(c);
	cluster_call_end(&c->latest);
}

/* ---- operations ---- */

static struct fs_op with_point(const struct cluster *c, const struct fs_op *op)
{
	struct fs_op sent = *op;

	if (sent.at == 0 && fs_op_has(op->kind, FS_READS_PAST))
		sent.at = c->at;
	return sent;
}

static bool has_limit_expired(const struct cluster *c)
{
	const struct cluster_limit *l = c->limit;

	if (cluster_is_interrupted(c) && !l->ignores_interruption)
		return true;
	return cluster_now_ms(c) >= min_u64(l->answered_ms + l->idle_ms, l->end_ms);
}

void cluster_send(struct cluster *c, struct cluster_call *call, const struct fs_op *op)
{
	const struct fs_op sent = with_point(c, op);
	const bool is_change = fs_op_is_write(op->kind);

	*call = (struct cluster_call){0};
	if (c->shell->on_send != NULL)
		c->shell->on_send(c->shell_ctx, op);
	if (c->answer != NULL) {
		struct fs_result result;

		c->answer(c->answer_ctx, &sent, &result);
		cluster_call_finish(call, &result);
		return;
	}
	rfs_check(c->client != NULL);
	rfs_check(c->limit == NULL || !is_change);
	if (c->limit != NULL && has_limit_expired(c))
		return;
	(void)cluster_now_ms(c); /* the timeout starts now */
	if (is_change)
		cluster_drop_ahead(c);
	if (ahead_take(&c->ahead, &sent, c->timeout_ms, call))
		return;
	call->req = client_submit(c->client, &sent, c->timeout_ms, cluster_call_finish, call);
	client_add_to_batch(call->req);
	if (is_change && c->shell->on_change != NULL)
		c->shell->on_change(c->shell_ctx, call->req);
}

void cluster_note_refusal(struct cluster *c, const struct fs_result *r)
{
	struct access_refusal why;

	if (r->err != -EACCES)
		return;

	c->refusal = (struct cluster_refusal){0};
	if (!access_refusal_get(r->data, r->data_len, &why))
		return;
	c->refusal.needed = why.needed;
	c->refusal.step = r->value;
	if (why.ino == 0)
		(void)snprintf(c->refusal.key, sizeof(c->refusal.key), "%.*s", (int)why.path.len,
		               why.path.p);
}

static void give_up_call(struct cluster_call *call, int code)
{
	cluster_call_end(call);
	cluster_call_finish(call, &(struct fs_result){.err = code});
}

static void wait_within_limit(struct cluster *c, struct cluster_call *call)
{
	while (!call->done && !has_limit_expired(c))
		cluster_turn(c, LIMIT_TURN_MS);
	if (call->done)
		c->limit->answered_ms = cluster_now_ms(c);
	else
		give_up_call(call, RFS_ENOQUORUM);
}

int cluster_wait(struct cluster *c, struct cluster_call *call)
{
	if (c->limit != NULL)
		wait_within_limit(c, call);
	if (!call->done) { /* the caller may have been blocked since cluster_send(), as by a pager */
		(void)cluster_now_ms(c);
		client_restart_batch(c->client);
	}
	while (!call->done) {
		cluster_turn(c, TURN_MS);
		if (!call->done && cluster_is_interrupted(c))
			give_up_call(call, -EINTR);
	}
	if (c->shell->on_reply != NULL)
		c->shell->on_reply(c->shell_ctx, &call->result);
	cluster_note_refusal(c, &call->result);
	if (call->result.err == 0 && call->result.has_attr)
		c->newest_version = max_u64(c->newest_version, call->result.attr.version);
	return call->result.err;
}

int cluster_do(struct cluster *c, struct cluster_call *call, const struct fs_op *op)
{
	cluster_send(c, call, op);
	return cluster_wait(c, call);
}

int cluster_ask(struct cluster *c, const struct fs_op *op, struct fs_result *result)
{
	struct cluster_call call = {0};
	const int rc = cluster_do(c, &call, op);

	cluster_call_end(&c->latest); /* not earlier, because `op` may point into it */
	c->latest = call;
	if (result != NULL)
		*result = call.result;
	return rc;
}

int cluster_ask_data(struct cluster *c, const struct fs_op *op, struct reader *data)
{
	struct fs_result result;
	const int rc = cluster_ask(c, op, &result);

	*data = reader_of(result.data, rc == 0 ? result.data_len : 0);
	return rc;
}

int cluster_change(struct cluster *c, struct fs_op op, const struct cluster_condition *only_if,
                   struct fs_result *result)
{
	if (only_if != NULL && only_if->is_set) {
		op.flags |= FS_F_IF_VERSION;
		op.version = only_if->version;
	}
	return cluster_ask(c, &op, result);
}

bool cluster_is_unanswered(int code)
{
	return code == RFS_ENOQUORUM || code == RFS_ENOTLEADER || code == RFS_EUNKNOWN ||
	       code == RFS_ESESSION || code == RFS_ESHUTDOWN || code == RFS_EBUSYLIMIT;
}

bool cluster_is_refused(int code)
{
	return code == RFS_EIDENTITY || code == RFS_EVERSION || code == -EACCES || code == -EPERM;
}

/* ---- reading ahead, and pages ---- */

void cluster_send_ahead(struct cluster *c, const struct fs_op *op)
{
	const struct fs_op sent = with_point(c, op);

	if (c->answer == NULL)
		ahead_send(&c->ahead, c->client, &sent);
}

const struct cluster_call *cluster_peek_ahead(const struct cluster *c, const struct fs_op *op)
{
	const struct fs_op sent = with_point(c, op);

	return ahead_peek(c->ahead, &sent);
}

void cluster_drop_ahead(struct cluster *c)
{
	ahead_drop(&c->ahead);
}

bool cluster_next_page(struct cluster *c, struct cluster_pages *p)
{
	const bool was_last = p->call.result.value == 1;

	cluster_call_end(&p->call);
	if (p->rc == 0 && p->page.bad)
		p->rc = RFS_EPROTO;
	if (p->rc != 0 || was_last)
		return false;
	p->rc = cluster_do(c, &p->call, &p->op);
	p->page = reader_of(p->call.data.data, p->rc == 0 ? p->call.data.len : 0);
	p->op.past.cursor = past_cursor_get(&p->page);
	return true;
}

/* ---- time ---- */

uint64_t cluster_now_ms(const struct cluster *c)
{
	return c->shell->now_ms(c->shell_ctx);
}

bool cluster_is_interrupted(const struct cluster *c)
{
	return c->shell->is_interrupted(c->shell_ctx);
}

void cluster_turn(struct cluster *c, uint64_t ms)
{
	c->shell->wait(c->shell_ctx, ms);
}

bool cluster_await_event(struct cluster *c, uint64_t poll_ms, uint64_t deadline_ms)
{
	if (cluster_is_interrupted(c) || cluster_now_ms(c) >= deadline_ms)
		return false;
	cluster_turn(c, poll_ms);
	return true;
}

bool cluster_pause(struct cluster *c, uint64_t pause_ms, uint64_t deadline_ms)
{
	uint64_t now_ms = cluster_now_ms(c);
	const uint64_t end_ms = now_ms + pause_ms;

	if (cluster_is_interrupted(c) || now_ms >= deadline_ms)
		return false;
	while (now_ms < end_ms && cluster_await_event(c, end_ms - now_ms, end_ms))
		now_ms = cluster_now_ms(c);
	return true;
}

/* ---- the caller's certificate ---- */

const struct cert_name *cluster_certificate(const struct cluster *c)
{
	return c->shell->certificate != NULL ? c->shell->certificate(c->shell_ctx) : NULL;
}

const struct roster *cluster_own_roster(const struct cluster *c)
{
	return c->shell->roster != NULL ? c->shell->roster(c->shell_ctx) : NULL;
}

bool cluster_is_limited(const struct cluster *c)
{
	const struct cert_name *name = cluster_certificate(c);

	return name != NULL && name->role < CERT_ADMIN;
}

bool cluster_is_witness(const struct cluster *c)
{
	const struct cert_name *name = cluster_certificate(c);

	return name != NULL && name->is_witness;
}

const char *cluster_cert_name(const struct cluster *c)
{
	static char node[32];
	const struct cert_name *name = cluster_certificate(c);
	const struct roster *roster = cluster_own_roster(c);
	const struct roster_host *h = NULL;

	rfs_check(name != NULL);
	if (name->role != CERT_NODE)
		return name->name;
	if (roster != NULL)
		h = roster_find_node(roster, name->node_id);
	if (h != NULL)
		return h->name;
	(void)snprintf(node, sizeof(node), "node/%" PRIu64, name->node_id);
	return node;
}
