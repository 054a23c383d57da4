/* Answers reads of many keys in a background job. */
#include "long_reads.h"

#include <errno.h>
#include <stdlib.h>
#include <utlist.h>
#include "../base/mem.h"

/* A client's long reads wait while its send queue holds more bytes than this. */
#define UNSENT_BYTES_MAX (8u << 20)

struct long_read {
	struct replica_client *client;
	uint64_t request;
	struct fs_caller caller;
	struct fs_op *op;
	struct long_read *prev, *next;
};

struct long_reads {
	struct replica_job job;
	struct core *core;
	struct long_read *waiting, *running;

	/* While the background job runs, no other thread uses the fields below. */
	struct store *reader;
	struct fs_result result;
	struct rfs_err err;
};

static void answer_and_free(struct long_read *r, const struct fs_result *res)
{
	client_answer(r->client, r->request, res);
	free(r->op);
	free(r);
}

static void read_work(struct replica_job *job)
{
	struct long_reads *lr = (struct long_reads *)job;

	if (store_read_as(lr->reader, lr->running->caller, lr->running->op, &lr->result,
	                  &lr->err) != 0)
		lr->result = (struct fs_result){.err = RFS_ESHUTDOWN};
}

static void read_done(struct replica_job *job)
{
	struct long_reads *lr = (struct long_reads *)job;

	answer_and_free(lr->running, &lr->result);
	lr->running = NULL;
	store_reader_close(lr->reader);
	core_release_store(lr->core);
	if (lr->err.code != 0)
		core_fail(lr->core, &lr->err);
}

struct long_reads *long_reads_new(struct core *core)
{
	struct long_reads *lr = mem_zalloc(sizeof(*lr));

	lr->job = (struct replica_job){REPLICA_JOB_READ, read_work, read_done};
	lr->core = core;
	return lr;
}

bool long_reads_take(struct long_reads *lr, struct replica_client *c, uint64_t request,
                     struct fs_caller caller, const struct fs_op *op, const struct fs_result *res)
{
	struct long_read *r;

	if (op->kind != FS_OP_ETCD_READ || res->err != -E2BIG)
		return false;
	r = mem_alloc(sizeof(*r));
	*r = (struct long_read){c, request, caller, .op = fs_op_dup(op)};
	DL_APPEND(lr->waiting, r);
	return true;
}

static void fail_read(struct long_reads *lr, struct long_read *r, int code)
{
	DL_DELETE(lr->waiting, r);
	answer_and_free(r, &(struct fs_result){.err = code});
}

static void start_read(struct long_reads *lr, struct long_read *r)
{
	const struct replica_shell *sh = core_shell(lr->core);

	DL_DELETE(lr->waiting, r);
	lr->running = r;
	lr->reader = store_reader_open(core_store(lr->core));
	lr->result = (struct fs_result){.err = RFS_ESHUTDOWN}; /* if the job is skipped */
	core_hold_store(lr->core);
	sh->start_job(sh->ctx, &lr->job);
}

void long_reads_work(struct long_reads *lr)
{
	struct long_read *r, *next;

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
}
