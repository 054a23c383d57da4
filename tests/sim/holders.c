/* Simulated hosts that compete for one lock. In each round, a host waits for the lock, holds it for some time or until
 * its deadline, and releases it. */
#include "holders.h"

#include <stdlib.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/client/holder.h"
#include "../../src/store/store.h"
#include "mount_limits.h"

#define N_HOLDERS  3u
#define TIMEOUT_MS 2000u
#define LOCK_PATH  "+holders/job.lock"

struct sim_holder {
	struct sim_host *host;
	struct holder holder;
	raft_index broken_at; /* the last entry with which an operator has broken the locks */
};

static void begin_round(void *ctx);

static bool may_run(const struct sim_holder *h)
{
	return h->holder.state == HOLDER_HOLDING &&
	       host_now_us(h->host) / 1000 < h->holder.deadlines.kill_ms;
}

static void check_holder(void *ctx)
{
	const struct sim_holder *h = ctx;
	const struct fs_op op = {FS_OP_LOCK_AWAIT, .ino = h->holder.ino,
	                         .lock_owner = h->holder.owner, .lock_session = h->holder.session};
	struct sim *s = h->host->sim;
	struct fs_result res;

	if (!may_run(h))
		return;
	load_note_host_success(h->host);
	rfs_check(store_read(s->newest, &op, &res, NULL) == 0);
	if (res.err == 0 && res.value == h->holder.token)
		return;
	if ((h->holder.token < h->broken_at || h->holder.session == h->host->expired_session) &&
	    EXCUSED(OPERATOR_ENDS_LOCK_AT_ONCE))
		return;
	sim_fail(s, "%s has lost its lock %llu ms before its deadline", h->host->name,
	         ull(h->holder.deadlines.kill_ms - host_now_us(h->host) / 1000));
}

/* Delay the answers that are on their way to the host. Let no further request reach the nodes until the
 * session has timed out. */
static void delay_last_answers(void *ctx)
{
	struct sim_host *host = ctx;
	const uint64_t timeout_us = 1000ull * client_get_opts(host->client)->session_timeout_ms;

	for (unsigned i = 0; i < SIM_NODES_MAX; i++) {
		host->cut_until_us[TO_HOST][i] = host->sim->now_us + timeout_us / 2;
		host->cut_until_us[TO_NODE][i] = host->sim->now_us + timeout_us * 2;
	}
}

static void continue_round(void *ctx)
{
	struct sim_holder *h = ctx;
	struct sim *s = h->host->sim;

	holder_work(&h->holder);
	if (!may_run(h) || (s->calm && !load_awaits_host(h->host)) || sim_chance(s, 30))
		holder_release(&h->holder);
	if (h->holder.state == HOLDER_ENDED && h->holder.err != 0 && !EXCUSED(HOLDER_MAY_FAIL))
		sim_fail(s, "%s: its lock ends with: %s", h->host->name,
		         rfs_strerror(h->holder.err));
	if (h->holder.state == HOLDER_ENDED || sim_chance(s, 5)) {
		holder_end(&h->holder);
		begin_round(h);
		return;
	}
	if (may_run(h) && sim_chance(s, 30))
		host_after(h->host, 200, delay_last_answers, h->host);
	if (sim_chance(s, may_run(h) ? 60 : 10))
		host_cause_fault(h->host,
		                 2000ull * client_get_opts(h->host->client)->session_timeout_ms);
	host_after(h->host, HOLDER_WORK_MS * 1000ull, continue_round, h);
}

static void on_created(void *ctx, const struct fs_result *res)
{
	struct sim_holder *h = ctx;

	mount_check_result(h->host, res->err, TIMEOUT_MS);
	if (res->err != 0) {
		host_after(h->host, HOLDER_WORK_MS * 1000ull, begin_round, h);
		return;
	}
	h->holder.ino = res->attr.ino;
	(void)holder_begin(&h->holder);
	host_after(h->host, 1000, continue_round, h);
}

static void begin_round(void *ctx)
{
	struct sim_holder *h = ctx;
	const uint32_t mode = sim_chance(h->host->sim, 500) ? FS_F_LOCK_SHARED : 0;

	h->holder = (struct holder){h->host->client, LOCK_PATH, .flags = FS_F_LOCK_WAIT | mode,
	                            .timeout_ms = TIMEOUT_MS};
	(void)client_submit(h->host->client,
	                    &(struct fs_op){FS_OP_PUT, .put.path = FS_STR(LOCK_PATH)}, TIMEOUT_MS,
	                    on_created, h);
}

static void start_holders(struct sim_load *load)
{
	struct sim *s = load->sim;

	s->holders = mem_calloc(N_HOLDERS, sizeof(*s->holders));
	for (unsigned i = 0; i < N_HOLDERS; i++) {
		struct client_opts opts = {.session_timeout_ms =
		                                   (uint32_t)rng_between(&s->rng, 500, 1500)};
		struct sim_holder *h = &s->holders[i];

		h->host = load_add_host(load, "holder", i, mount_draw_clock_rate(s));
		load_await_host(h->host);
		h->host->after_event = check_holder;
		h->host->ctx = h;
		host_boot(h->host, &opts);
		host_after(h->host, 1000, begin_round, h);
	}
}

static void check_holders(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	for (struct sim_holder *h = s->holders; h < s->holders + N_HOLDERS; h++) {
		if (cmd != NULL && cmd->op->kind == FS_OP_LOCK_BREAK &&
		    res->attr.ino == h->holder.ino)
			h->broken_at = res->index;
		check_holder(h);
	}
}

static void free_holders(struct sim *s)
{
	free(s->holders);
}

const struct load_kind holders_load = {
        .setting = PLAN_FIELD(holds),
        .locked = (const char *const[]){LOCK_PATH},
        .n_locked = 1,
        .start = start_holders,
        .check = check_holders,
        .free = free_holders,
};
