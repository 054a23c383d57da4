/* Answers read requests: with the latest committed data or, on request, with this node's
 * own data.
 *
 * Known fault: After a leader change, reads can wait for a large write. A majority must first have that write. Locks
 * that are already held are not affected. */
#include "reads.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../model/delta.h"

/* Storing the commit index syncs the disk, which delays new entries. So the index is stored when
 * the log has been idle for SAVE_IDLE_MS, and otherwise only after SAVE_BUSY_MS. It is stored at
 * most once in SAVE_EVERY_MS, except for a burst of SAVE_BURST times. */
#define SAVE_IDLE_MS  5u
#define SAVE_BUSY_MS  1000u
#define SAVE_EVERY_MS 250u
#define SAVE_BURST    20u
/* A client's reads wait while more bytes than this are not sent to the client yet. */
#define UNSENT_BYTES_MAX (8u << 20)
/* The renewals of valid cache leases share one read round in this part of a lease period. */
#define RENEWALS_PART 50u

struct read {
	struct replica_client *client;
	uint64_t request, arrived_ns;
	struct fs_caller caller;
	struct fs_op *op;
	struct wire_lease report;
	struct buf summary;
	struct read *next;
};

/* The reads that wait for the same read round. */
struct batch {
	uint64_t ctx; /* number of the round */
	bool ready;   /* the round is confirmed: answer the reads when `index` is applied */
	bool may_wait; /* it has only renewals of valid cache leases */
	raft_index index;
	struct reads_moment started;
	struct read *reads; /* in the order of arrival, in which clients need the answers */
	struct read *last;  /* valid until the round starts */
	struct batch *prev, *next;
};

struct reads {
	struct core *core;
	struct grants *grants;
	struct sessions *sessions;
	struct long_reads *long_reads;
	struct tentative *tentative;
	struct batch *next_batch; /* the reads of this turn; NULL: none */
	struct batch *started;    /* rounds that have been started */
	uint64_t last_ctx, passed_ctx;
	uint64_t renewals_ms;       /* the earliest start of a round that may wait */
	struct reads_moment passed; /* when the round `passed_ctx` began */
	/* Whether local reads are allowed: this node has once caught up with the cluster. */
	bool was_current;
	raft_index saved_commit; /* stored in the log; 0: none */
	raft_index last_applied;
	uint64_t applied_ms; /* when `last_applied` was applied */
	uint64_t unsaved_ms; /* when the first entry after `saved_commit` was applied */
	uint64_t burst_ms;   /* from this time on, a whole burst is allowed again */
};

struct reads *reads_new(struct core *core, struct grants *grants, struct sessions *sessions,
                        struct long_reads *long_reads, struct tentative *tentative)
{
	struct reads *rd = mem_zalloc(sizeof(*rd));

	rd->core = core;
	rd->grants = grants;
	rd->sessions = sessions;
	rd->long_reads = long_reads;
	rd->tentative = tentative;
	/* The leader's answer to a batch from before a restart may still arrive. It has an old read
	 * index, so it must not match a new batch. */
	rd->last_ctx = core_opts(core)->raft.seed >> 1;
	return rd;
}

void reads_free(struct reads *rd)
{
	rfs_check(rd->next_batch == NULL && rd->started == NULL);
	free(rd);
}

static void free_read(struct read *r)
{
	buf_free(&r->summary);
	free(r->op);
	free(r);
}

static void drop_batch(struct reads *rd, struct batch *b)
{
	DL_DELETE(rd->started, b);
	free(b);
}

static void fail_batch(struct reads *rd, struct batch *b, int code)
{
	struct read *r, *next;

	LL_FOREACH_SAFE(b->reads, r, next)
	{
		client_refuse(r->client, r->request, code);
		free_read(r);
	}
	drop_batch(rd, b);
}

static struct batch *next_batch(struct reads *rd, bool may_wait)
{
	if (rd->next_batch == NULL) {
		rd->next_batch = mem_zalloc(sizeof(*rd->next_batch));
		rd->next_batch->may_wait = true;
	}
	rd->next_batch->may_wait &= may_wait;
	return rd->next_batch;
}

/* Like store_read_as(), but also set fs_attr.limit. */
static int read_for_client(struct reads *rd, const struct replica_client *c,
                           struct fs_caller caller, const struct fs_op *op, struct fs_result *res,
                           struct rfs_err *err)
{
	struct store *s = core_store(rd->core);
	int rc = store_read_as(s, caller, op, res, err);
	enum access_level level;

	if (rc != 0 || !res->has_attr || !caller.is_limited || op->at != 0)
		return rc;
	level = store_level_of_inode(s, store_view_of(s, caller), res->attr.ino);
	if (level == ACCESS_WRITE)
		level = client_has_right(c, FS_RIGHT_CHANGE) ? ACCESS_NONE : ACCESS_READ;
	res->attr.limit = level;
	return 0;
}

/* Answer a read at once if the client's lease makes a read round unnecessary. */
static bool answer_under_lease(struct reads *rd, struct replica_client *c,
                               const struct wire_request *r)
{
	struct wire_reply reply = {.id = r->id};

	if (!grants_cover_read(rd->grants, c, r, NULL) ||
	    client_unsent_bytes(c) > UNSENT_BYTES_MAX ||
	    read_for_client(rd, c, r->origin.caller, &r->op, &reply.result, NULL) != 0 ||
	    reply.result.err == -EACCES || !grants_cover_read(rd->grants, c, r, &reply.result))
		return false;
	histogram_add(&core_counts(rd->core)->read, 0);
	grants_for_read(rd->grants, c, &r->lease, &r->op, &reply);
	client_reply_with(c, &reply);
	return true;
}

void reads_add(struct reads *rd, struct replica_client *c, const struct wire_request *r)
{
	struct batch *b;
	struct read *read;

	rfs_check(!r->local && c->unanswered > 0);
	core_counts(rd->core)->reads += r->op.kind != FS_OP_RENEW;
	if (r->summary_len == 0 && answer_under_lease(rd, c, r))
		return;
	b = next_batch(rd, r->op.kind == FS_OP_RENEW && r->lease.is_valid);
	read = mem_alloc(sizeof(*read));
	*read = (struct read){.client = c,
	                      .request = r->id,
	                      .report = r->lease,
	                      .caller = r->origin.caller,
	                      .arrived_ns = core_now_ns(rd->core),
	                      .op = fs_op_dup(&r->op)};
	if (r->op.kind == FS_OP_READ && r->summary_len <= DELTA_SUMMARY_BYTES_MAX)
		buf_put(&read->summary, r->summary, r->summary_len);
	LL_APPEND_ELEM(b->reads, b->last, read);
	b->last = read;
}

void reads_start_round(struct reads *rd)
{
	struct batch *b = rd->next_batch;

	if (b == NULL || (b->may_wait && core_now_ms(rd->core) < rd->renewals_ms))
		return;
	rd->renewals_ms = core_now_ms(rd->core) + core_opts(rd->core)->lease_ms / RENEWALS_PART;
	rd->next_batch = NULL;
	rfs_check(b->ctx == 0 && !b->ready);
	b->ctx = ++rd->last_ctx;
	b->started = (struct reads_moment){core_now_ns(rd->core), core_date_ns(rd->core)};
	DL_APPEND(rd->started, b);
	(void)core_step(rd->core, (struct raft_event){.kind = RAFT_EV_READ, .read_ctx = b->ctx});
}

uint64_t reads_wake_ms(const struct reads *rd)
{
	return rd->next_batch != NULL && rd->next_batch->may_wait ? rd->renewals_ms : UINT64_MAX;
}

uint64_t reads_request_round(struct reads *rd)
{
	(void)next_batch(rd, false);
	return rd->last_ctx + 1;
}

uint64_t reads_passed_round(const struct reads *rd)
{
	return rd->passed_ctx;
}

uint64_t reads_confirmed_round(const struct reads *rd)
{
	return raft_confirmed_read(core_raft(rd->core));
}

struct reads_moment reads_last_current(const struct reads *rd)
{
	return rd->passed;
}

void reads_on_ready(struct reads *rd, const struct raft_read_ready *ready)
{
	struct batch *b;

	DL_FOREACH (rd->started, b)
		if (b->ctx == ready->ctx)
			break;
	if (b == NULL)
		return;
	b->ready = true;
	b->index = ready->index;
	if (ready->failed)
		fail_batch(rd, b, RFS_ENOTLEADER);
	else if (core_leads(rd->core))
		tentative_note_round(rd->tentative, core_now_ns(rd->core) - b->started.mono_ns);
}

/* ---- answering ---- */

static void reply_with_delta(const struct read *r, struct wire_reply *reply)
{
	struct fs_result *res = &reply->result;
	SCOPED(buf_free) struct buf delta = {0};

	if (delta_from_summary(delta_bytes_of(&r->summary),
	                       (struct delta_bytes){res->data, res->data_len}, &delta)) {
		res->value = res->data_len;
		res->data = delta.data;
		res->data_len = (uint32_t)delta.len;
	}
	client_reply_with(r->client, reply);
}

static bool answer_read(struct reads *rd, struct read *r)
{
	struct wire_reply reply = {.id = r->request};
	struct rfs_err err = {0};

	if (client_is_connected(r->client)) {
		if (read_for_client(rd, r->client, r->caller, r->op, &reply.result, &err) != 0) {
			core_fail_store(rd->core, &err);
			return false;
		}
		if (long_reads_take(rd->long_reads, r->client, r->request, r->caller, r->op,
		                    &reply.result))
			return true;
		if (reply.result.err == -EACCES)
			client_note_refused(r->client, r->op->kind);
		sessions_finish_read(rd->sessions, r->op, &reply.result);
		grants_for_read(rd->grants, r->client, &r->report, r->op, &reply);
	}
	if (r->op->kind != FS_OP_RENEW)
		histogram_add(&core_counts(rd->core)->read,
		              (core_now_ns(rd->core) - r->arrived_ns) / 1000);
	if (r->summary.len > 0)
		reply_with_delta(r, &reply);
	else
		client_reply_with(r->client, &reply);
	return true;
}

/* Answer the reads of a read round. Those of clients that receive too slowly wait, and so do those
 * that need revocations. Returns false if the state machine has failed. */
static bool answer_batch(struct reads *rd, struct batch *b)
{
	struct read **at = &b->reads;

	rfs_check(b->ready);
	while (*at != NULL) {
		struct read *r = *at;

		if (client_unsent_bytes(r->client) > UNSENT_BYTES_MAX || grants_delay_read(rd->grants, r->op)) {
			at = &r->next;
			continue;
		}
		if (!answer_read(rd, r))
			return false;
		*at = r->next;
		free_read(r);
	}
	return true;
}

void reads_answer_ready(struct reads *rd)
{
	struct batch *b, *next;

	rfs_check(core_damage(rd->core) == NULL && !core_is_diverged(rd->core));
	if (rd->saved_commit != 0 && core_applied(rd->core) >= rd->saved_commit)
		rd->was_current = true; /* the node had caught up before its restart */
	DL_FOREACH_SAFE (rd->started, b, next) {
		if (!b->ready || b->index > core_applied(rd->core))
			continue;
		if (!answer_batch(rd, b))
			return;
		rd->was_current = true;
		if (b->ctx > rd->passed_ctx) {
			rd->passed_ctx = b->ctx;
			rd->passed = b->started;
		}
		if (b->reads == NULL)
			drop_batch(rd, b);
	}
}

/* ---- renewals that do not wait for the state machine ---- */

bool reads_is_renewal(const struct wire_request *r)
{
	return !r->local && !r->caches_local && ((r->op.kind == FS_OP_RENEW && r->lease.session != 0) ||
	                     (fs_op_has(r->op.kind, FS_RETURNS_TIME_LEFT) && (r->op.flags & FS_F_NAMES) == 0));
}

/* The leader has revoked from all mounts what its own entries touch, so a cache lease does not depend on
 * whether they are applied. Its result has no index, because it says nothing about the state. Returns false if
 * `r` has to wait. */
static bool answer_renewal(struct reads *rd, const struct read *r)
{
	struct wire_reply reply = {.id = r->request};
	struct buf data = {0};

	if (!client_is_connected(r->client))
		return false;
	if (r->op->kind == FS_OP_RENEW && r->report.session != 0 && core_is_up_to_date(rd->core))
		grants_for_read(rd->grants, r->client, &r->report, r->op, &reply);
	else if (!fs_op_has(r->op->kind, FS_RETURNS_TIME_LEFT) ||
	         !sessions_answer_early(rd->sessions, r->caller, r->op, &data, &reply.result))
		return false;
	client_reply_with(r->client, &reply);
	buf_free(&data);
	return true;
}

void reads_answer_renewals(struct reads *rd)
{
	if (!core_leads(rd->core))
		return;
	for (struct batch *b = rd->started; b != NULL; b = b->next) {
		const bool is_confirmed = b->ready || b->ctx <= reads_confirmed_round(rd);

		for (struct read **at = &b->reads; is_confirmed && *at != NULL;) {
			struct read *r = *at;
			const bool needs_commit = !b->ready && !fs_op_is_held_renewal(r->op);

			if (needs_commit || !answer_renewal(rd, r)) {
				at = &r->next;
				continue;
			}
			*at = r->next;
			free_read(r);
		}
	}
}

/* ---- local reads ---- */

void reads_answer_local(struct reads *rd, struct replica_client *c, const struct wire_request *r)
{
	struct wire_reply reply = {.id = r->id};
	struct fs_result *res = &reply.result;
	struct rfs_err err = {0};

	rfs_check(r->local && c->unanswered > 0);
	if (!rd->was_current) {
		client_refuse(c, r->id, RFS_ENOTLEADER);
	} else if (core_applied(rd->core) < r->min_index) {
		client_refuse(c, r->id, RFS_EBUSYLIMIT);
	} else if (read_for_client(rd, c, r->origin.caller, &r->op, res, &err) != 0) {
		client_refuse(c, r->id, RFS_ESHUTDOWN);
		core_fail_store(rd->core, &err);
	} else if (!long_reads_take(rd->long_reads, c, r->id, r->origin.caller, &r->op, res)) {
		if (res->err == -EACCES)
			client_note_refused(c, r->op.kind);
		core_counts(rd->core)->local_reads++;
		res->index = core_applied(rd->core);
		if (r->caches_local)
			client_grant_local_read(c, r->origin.caller, &r->op, &reply);
		client_reply_with(c, &reply);
	}
}

/* ---- the stored commit index ---- */

void reads_set_saved_commit(struct reads *rd, raft_index commit)
{
	rfs_check(rd->saved_commit == 0 && !rd->was_current);
	rd->saved_commit = commit;
}

static uint64_t save_due_ms(const struct reads *rd)
{
	const uint64_t ahead_ms = (uint64_t)SAVE_BURST * SAVE_EVERY_MS;
	uint64_t due_ms = rd->unsaved_ms + SAVE_BUSY_MS;

	if (core_status(rd->core).last.index == rd->last_applied &&
	    rd->applied_ms + SAVE_IDLE_MS < due_ms)
		due_ms = rd->applied_ms + SAVE_IDLE_MS;
	return due_ms + ahead_ms < rd->burst_ms ? rd->burst_ms - ahead_ms : due_ms;
}

uint64_t reads_save_commit(struct reads *rd, bool now)
{
	raft_index applied = core_applied(rd->core);
	uint64_t now_ms = core_now_ms(rd->core), due_ms;

	if (!rd->was_current || applied <= rd->saved_commit)
		return UINT64_MAX;
	if (rd->last_applied <= rd->saved_commit)
		rd->unsaved_ms = now_ms;
	if (rd->last_applied != applied)
		rd->applied_ms = now_ms;
	rd->last_applied = applied;
	due_ms = now ? now_ms : save_due_ms(rd);
	if (now_ms < due_ms)
		return due_ms;
	wal_set_commit(core_wal(rd->core), applied);
	rd->saved_commit = applied;
	rd->burst_ms = (rd->burst_ms > now_ms ? rd->burst_ms : now_ms) + SAVE_EVERY_MS;
	return UINT64_MAX;
}

bool reads_was_current(const struct reads *rd)
{
	return rd->was_current;
}

void reads_probe(struct reads *rd)
{
	const bool is_standby = raft_conf_is_standby(core_conf(rd->core), core_id(rd->core));

	if ((!rd->was_current || is_standby) && rd->started == NULL && !core_is_witness(rd->core))
		(void)next_batch(rd, false);
}

void reads_fail_all(struct reads *rd, int code)
{
	rfs_check(code != 0);
	if (rd->next_batch != NULL)
		DL_APPEND(rd->started, rd->next_batch);
	rd->next_batch = NULL;
	while (rd->started != NULL)
		fail_batch(rd, rd->started, code);
}

void reads_catch_up_again(struct reads *rd)
{
	rd->was_current = false;
}
