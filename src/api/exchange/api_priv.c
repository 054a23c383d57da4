/* The functions through which all layers of the API use the node and its event loop. */
#include "api_priv.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

struct store *api_store(const struct api *a)
{
	return replica_store(a->opts.replica);
}

const struct outline *api_outline(const struct api *a)
{
	return replica_outline(a->opts.replica);
}

raft_index api_applied(const struct api *a)
{
	return outline_applied(api_outline(a)).index;
}

bool api_must_catch_up(struct api *a, raft_index acknowledged)
{
	const raft_index next = api_applied(a) + 1;

	if (next > acknowledged)
		return false;
	if (a->missing != next) {
		a->missing = next;
		a->missing_since_ms = api_now_ms(a);
	}
	return api_now_ms(a) - a->missing_since_ms < API_CATCH_UP_MS;
}

bool api_knows_leader(const struct api *a)
{
	const struct raft *raft = replica_raft(a->opts.replica);
	const struct raft_status st = raft_get_status(raft);

	return st.leader != 0 && raft_conf_is_member(raft_get_conf(raft), st.id);
}

void api_emit_header(const struct api *a, struct emitter *e, raft_index revision)
{
	const struct raft_status st = raft_get_status(replica_raft(a->opts.replica));
	const char *cluster = a->opts.config->name;
	/* A cluster that was restored from a backup gets a new cluster_id. Its Raft term may be lower than before, and
	 * clients would refuse a lower term under the old id. */
	uint64_t id = XXH3_64bits_withSeed(cluster, strlen(cluster), outline_epoch(api_outline(a)));
	const size_t header = emit_begin(e, 1, "header");

	emit_number(e, 1, "cluster_id", id & INT64_MAX);
	emit_number(e, 2, "member_id", st.id);
	emit_number(e, 3, "revision", revision);
	emit_number(e, 4, "raft_term", st.term);
	emit_end(e, header);
}

void api_send_read(struct api *a, struct replica_client *from, struct wire_request *request)
{
	SCOPED(buf_free) struct buf empty = {0};

	request->in_process = true;
	request->op.kind = FS_OP_ETCD_READ;
	if (request->op.etcd.steps_len == 0) {
		etcd_step_put(&empty, &(struct etcd_step){.kind = ETCD_TXN});
		request->op.etcd.steps = empty.data;
		request->op.etcd.steps_len = (uint32_t)empty.len;
	}
	api_set_replica_time(a);
	(void)replica_receive_request(
	        from, &(struct wire_message){.type = FRAME_REQUEST, .request = request}, NULL);
	api_wake(a, 0);
}

void api_log_refusal(struct api *a, const struct api_client *c, const char *why)
{
	if (c->name[0] != '\0' && log_limit_allows(&a->refusals, API_REFUSALS))
		log_info("etcd's API: refused a request from %s: %s", c->name, why);
}

uint64_t api_now_ns(const struct api *a)
{
	return a->shell.mono_ns(a->shell.ctx);
}

uint64_t api_now_ms(const struct api *a)
{
	return api_shell_now_ms(&a->shell);
}

uint64_t api_random(const struct api *a)
{
	return a->shell.random(a->shell.ctx);
}

void api_set_replica_time(const struct api *a)
{
	replica_set_time(a->opts.replica, api_now_ns(a), a->shell.real_ns(a->shell.ctx));
}

void api_wake(struct api *a, uint64_t ms)
{
	a->shell.wake(a->shell.ctx, ms);
}

void api_unref(void *api)
{
	struct api *a = api;

	if (--a->refs > 0)
		return;
	a->opts.stopped(a->opts.ctx);
	free(a);
}

/* ---- memory ---- */

static struct budget budget_of_mib(const struct api *a, size_t account, size_t shared, size_t room)
{
	return (struct budget){BUDGET_FREE_BYTES, account << 20, shared << 20,
	                       .room_bytes = room << 20, .shell = &a->shell};
}

/* If small requests take 64 MiB, or unsent answers take 128 MiB, the node ends the oldest requests (exchange.c). While
 * memory is short, it also aborts the requests and watches of clients that have stalled for 5 s, or that read less than
 * about 100 KB a second. A JSON client then gets no error code, because the node closes its connection. */
void api_init_budgets(struct api *a)
{
	a->requests = budget_of_mib(a, 8, 16, 32);
	a->buffers = (struct budget){1024, 1 << 20, SIZE_MAX, .room_bytes = SIZE_MAX,
	                             .shell = &a->shell};
	a->answers = budget_of_mib(a, 16, 16, 32);
	a->medium_reads = budget_of_mib(a, 2, 8, 16);
	a->large_reads = budget_of_mib(a, 4, 16, 32);
	a->changes = budget_of_mib(a, 4, 8, 16);
}

void api_client_init(struct api_client *c, struct api *a)
{
	c->buffers.budget = &a->buffers;
	c->answers.budget = &a->answers;
	c->medium_reads.budget = &a->medium_reads;
	c->large_reads.budget = &a->large_reads;
	c->changes.budget = &a->changes;
}

void api_client_note_progress(struct api_client *c)
{
	budget_note_progress(&c->answers);
	budget_note_progress(&c->medium_reads);
	budget_note_progress(&c->large_reads);
	budget_note_progress(&c->changes);
}
