/* Answers reads of many keys in a background job. */
#include "long_reads.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../store/watch_backlog.h"

/* A client's long reads wait while its send queue holds more bytes than this. */
#define UNSENT_BYTES_MAX (8u << 20)
/* An open reader keeps old data in memory and on disk. So it is closed when its client has read no
 * value for some time, or is too slow. */
#define READER_IDLE_MS 600000u
#define READER_OPEN_MS 3600000u

struct long_read {
	struct replica_client *client;
	uint64_t request;
	struct fs_caller caller;
	struct fs_op *op;
	struct store *reader;
	uint64_t answered_ms, used_ms;
	bool is_released; /* the client needs no further value */
	struct long_read *prev, *next;
};

struct long_reads {
	struct replica_job job;
	struct core *core;
	struct long_read *waiting, *running;
	struct long_read *answered; /* their readers are open for deferred values */

	/* While the background job runs, no other thread uses `running` and the fields below. */
	struct fs_result result;
	struct rfs_err err;
};

struct long_reads *long_reads_new(struct core *core)
{
	struct long_reads *lr = mem_zalloc(sizeof(*lr));

	lr->core = core;
	return lr;
}

void long_reads_free(struct long_reads *lr)
{
	rfs_check(lr->waiting == NULL && lr->running == NULL && lr->answered == NULL);
	free(lr);
}

/* ---- deferred values ---- */

static void close_reader(struct long_reads *lr, struct long_read *r)
{
	rfs_check(r->reader != NULL && r != lr->running);
	DL_DELETE(lr->answered, r);
	store_reader_close(r->reader);
	core_release_store(lr->core);
	client_unref(r->client);
	free(r->op);
	free(r);
}

static struct long_read *find_answered(const struct long_reads *lr, const struct replica_client *c,
                                       uint64_t request)
{
	struct long_read *r = lr->answered;

	while (r != NULL && (r->client != c || r->request != request || r->is_released))
		r = r->next;
	return r;
}

bool long_reads_get_value(struct long_reads *lr, const struct replica_client *c, uint64_t request,
                          uint64_t ino, uint64_t offset, uint64_t len, struct buf *out)
{
	struct long_read *r = find_answered(lr, c, request);
	struct rfs_err err = {0};

	if (r == NULL || core_damage(lr->core) != NULL)
		return false;
	r->used_ms = core_now_ms(lr->core);
	if (store_reader_get_value(r->reader, ino, offset, len, out, &err) == 0)
		return true;
	core_fail_store(lr->core, &err);
	return false;
}

void long_reads_release_values(struct long_reads *lr, const struct replica_client *c,
                               uint64_t request)
{
	struct long_read *r = find_answered(lr, c, request);

	if (r != NULL)
		r->is_released = true;
}

void long_reads_close_readers(struct long_reads *lr)
{
	while (lr->answered != NULL)
		close_reader(lr, lr->answered);
}

static void close_unused_readers(struct long_reads *lr)
{
	const uint64_t now_ms = core_now_ms(lr->core);
	struct long_read *r, *next;

	DL_FOREACH_SAFE (lr->answered, r, next)
		if (r->is_released || !client_is_connected(r->client) ||
		    now_ms - r->used_ms > READER_IDLE_MS ||
		    now_ms - r->answered_ms > READER_OPEN_MS)
			close_reader(lr, r);
}

/* ---- the job ---- */

static void read_work(struct replica_job *job)
{
	struct long_reads *lr = (struct long_reads *)job;
	const struct long_read *r = lr->running;

	if (store_read_as(r->reader, r->caller, r->op, &lr->result, &lr->err) != 0)
		lr->result = (struct fs_result){.err = RFS_ESHUTDOWN};
}

static void read_done(struct replica_job *job)
{
	struct long_reads *lr = (struct long_reads *)job;
	struct long_read *r = lr->running;

	rfs_check(r != NULL);
	lr->running = NULL;
	if (core_damage(lr->core) != NULL || core_is_diverged(lr->core))
		lr->result = (struct fs_result){.err = RFS_ESHUTDOWN};
	store_reader_return_history(r->reader);
	store_reader_return_listings(r->reader, core_store(lr->core));
	r->answered_ms = r->used_ms = core_now_ms(lr->core);
	r->is_released = lr->result.err != 0 || lr->result.value == 0;
	DL_APPEND(lr->answered, r);
	client_ref(r->client);
	client_answer(r->client, r->request, &lr->result);
	store_reader_free_result(r->reader);
	close_unused_readers(lr);
	if (lr->err.code != 0)
		core_fail_store(lr->core, &lr->err);
}

bool long_reads_take(struct long_reads *lr, struct replica_client *c, uint64_t request,
                     struct fs_caller caller, const struct fs_op *op, const struct fs_result *res)
{
	struct long_read *r;

	if (op->kind != FS_OP_ETCD_READ || res->err != -E2BIG ||
 (op->etcd.bytes_max != 0 && op->etcd.bytes_max <= LONG_READS_RESULT_BYTES_MIN))
		return false;
	rfs_check(c->unanswered > 0);
	r = mem_alloc(sizeof(*r));
	*r = (struct long_read){c, request, caller, .op = fs_op_dup(op)};
	DL_APPEND(lr->waiting, r);
	return true;
}

static void fail_read(struct long_reads *lr, struct long_read *r, int code)
{
	rfs_check(r->reader == NULL && code != 0);
	DL_DELETE(lr->waiting, r);
	client_answer(r->client, r->request, &(struct fs_result){.err = code});
	free(r->op);
	free(r);
}

static void start_read(struct long_reads *lr, struct long_read *r)
{
	rfs_check(lr->running == NULL && r->reader == NULL);
	DL_DELETE(lr->waiting, r);
	lr->running = r;
	r->reader = store_reader_open(core_store(lr->core));
	store_reader_borrow_history(r->reader, core_store(lr->core), r->op);
	store_reader_borrow_listings(r->reader, core_store(lr->core), r->caller, r->op);
	lr->result = (struct fs_result){.err = RFS_ESHUTDOWN}; /* if the job is skipped */
	lr->err = (struct rfs_err){0};
	core_hold_store(lr->core);
	core_start_job(lr->core, &lr->job, REPLICA_JOB_READ, read_work, read_done);
}

void long_reads_work(struct long_reads *lr)
{
	struct long_read *r, *next;

	close_unused_readers(lr);
	DL_FOREACH_SAFE (lr->waiting, r, next) {
		if (lr->running != NULL)
			return;
		if (!client_is_connected(r->client))
			fail_read(lr, r, RFS_ESHUTDOWN);
		else if (client_unsent_bytes(r->client) <= UNSENT_BYTES_MAX)
			start_read(lr, r);
	}
}

void long_reads_fail_all(struct long_reads *lr, int code)
{
	while (lr->waiting != NULL)
		fail_read(lr, lr->waiting, code);
	long_reads_close_readers(lr);
}
