/* Runs the mounts of the batches, and takes their locks away. */
#include "batches.h"

#include <fcntl.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "batch_run.h"
#include "mount_limits.h"

constexpr uint64_t TICK_US = 40000;
constexpr uint64_t TIMEOUT_MS = 2000;
constexpr uint64_t PAUSE_US_MAX = 400000; /* between two batches */
constexpr uint64_t THINK_US_MAX = 100000;
/* A mount waits for the lock of a directory for half of its timeout. */
constexpr uint64_t LONG_THINK_US_MAX = TIMEOUT_MS * 1000;

struct batch_host {
	struct sim_host *host;
	struct kernel kernel;
	uint32_t session_ms;
	/* The first one mostly uses the lock for which all hosts compete, and the last one never. */
	struct batch batches[BATCHES_PER_HOST];
};

struct sim_batches {
	struct batch_host hosts[BATCH_HOSTS];
	struct batches_model *model;
	enum batch_lock lock; /* the kind for which the hosts compete */
	uint32_t shared_permille;
	bool has_one_user; /* the other hosts rarely compete, so the first mount grants most locks itself */
};

/* ---- faults ---- */

static bool is_cut_off(const struct sim_host *h)
{
	return h->cut_until_us[TO_NODE][0] > h->sim->now_us;
}

/* The outage lasts up to `permille` of the session timeout. */
static void cut_off(struct batch *b, uint64_t permille)
{
	struct batch_host *h = b->ctx;
	struct sim *s = h->host->sim;
	const uint64_t us = min_u64(rng_between(&s->rng, 500, permille) * h->session_ms,
	                            s->ends_us - s->now_us);

	sim_trace(s, "%s: is cut off for %llu ms", h->host->name, ull(us / 1000));
	for (unsigned i = 0; i < s->plan.nodes; i++)
		h->host->cut_until_us[TO_NODE][i] = h->host->cut_until_us[TO_HOST][i] =
		        s->now_us + us;
	if (rng_permille(&s->rng, 300))
		host_lose_replies(h->host, us);
	if (rng_permille(&s->rng, 100))
		kernel_signal(batch_find_actor(b), rng_below(&s->rng, us + 1));
}

/* Returns the longest time for which the batch should pause. */
static uint64_t disturb_holder(struct batch *b)
{
	struct batch_host *h = b->ctx;
	struct sim *s = h->host->sim;
	const uint64_t kind = rng_below(&s->rng, 10), two_timeouts_us = 2000ull * h->session_ms;

	if (kind < 4 && b->lock != BATCH_DIRECTORY) {
		propose_at_leaders(
		        s, &(struct fs_op){FS_OP_LOCK_BREAK,
		                           .path = fs_str_of(batch_lock_paths[b->lock_file])});
		return THINK_US_MAX;
	}
	if (kind == 4) {
		host_end_session(h->host);
		return THINK_US_MAX;
	}
	if (kind == 5)
		host_cause_fault(h->host, two_timeouts_us);
	else
		cut_off(b, 2500);
	return rng_permille(&s->rng, 500) ? two_timeouts_us : 1000;
}

static bool has_just_got_local_lock(const struct batch *b)
{
	const struct process *p = batch_find_actor(b);

	return p->call.kind == SYSCALL_SETLK && p->call.flags == F_RDLCK &&
	       p->called_us == b->kernel->host->sim->now_us;
}

static uint64_t choose_pause_us(struct batch *b)
{
	struct sim_host *host = b->kernel->host;
	struct sim *s = host->sim;
	uint64_t us_max = sim_chance(s, 100) ? THINK_US_MAX : 300;

	if (!batch_has_lock(b->model, &b->watch))
		return rng_below(&s->rng, us_max);
	/* A writer can overtake a shared lock that the mount has granted itself, and has not claimed yet. */
	if (!is_cut_off(host) && has_just_got_local_lock(b) &&
	    sim_chance(s, 15 * s->plan.mount_fault))
		cut_off(b, 900);
	else if (!is_cut_off(host) && sim_strikes(s, &s->plan.mount_fault))
		us_max = disturb_holder(b);
	else if (b->lock == BATCH_DIRECTORY && sim_chance(s, 30))
		us_max = LONG_THINK_US_MAX;
	return rng_below(&s->rng, us_max);
}

/* ---- batches ---- */

static void choose_lock(struct batch *b)
{
	struct batch_host *h = b->ctx;
	struct sim *s = h->host->sim;
	const struct sim_batches *all = s->batches;
	const uint32_t competes_permille[BATCHES_PER_HOST] = {
	        all->has_one_user && h != all->hosts ? 200 : 900,
	        /* The kernel lets only one of its processes lock the directory. */
	        all->has_one_user || all->lock == BATCH_DIRECTORY ? 0 : 300};

	b->lock = all->lock;
	b->lock_file = 0;
	if (rng_permille(&s->rng, competes_permille[b - h->batches]))
		return;
	b->lock = rng_permille(&s->rng, 500) ? BATCH_FLOCK : BATCH_FCNTL;
	b->lock_file = 1 + (unsigned)(h - all->hosts);
	if (b == &h->batches[BATCHES_PER_HOST - 1]) {
		b->lock = BATCH_UNLOCKED;
		b->lock_file = (unsigned)rng_between(&s->rng, 1, BATCH_HOSTS);
	}
}

static void start_batch(void *batch)
{
	struct batch *b = batch;
	const struct sim_host *host = b->kernel->host;

	if (host->sim->calm && !load_awaits_host(host))
		return;
	choose_lock(b);
	batch_start(b);
}

static void start_batch_soon(struct batch *b)
{
	struct sim_host *host = b->kernel->host;
	struct rng *r = &host->sim->rng;

	host_after(host, rng_below(r, rng_permille(r, 300) ? 5000 : PAUSE_US_MAX), start_batch, b);
}

static void on_batch_end(struct batch *b)
{
	if (!b->has_failed && b->lock != BATCH_UNLOCKED)
		load_note_host_success(b->kernel->host);
	start_batch_soon(b);
}

/* ---- mounts ---- */

static void hand_over(void *batch_host)
{
	struct batch_host *h = batch_host;

	if (sim_chance(h->host->sim, 300))
		kernel_hand_over(&h->kernel);
	host_plan_handover(h->host, hand_over, h);
}

static void boot(struct batch_host *h)
{
	struct sim *s = h->host->sim;
	const struct mount_options options = kernel_draw_options(h->host, TIMEOUT_MS);
	struct client_opts opts = {.cache_bytes = rng_permille(&s->rng, 750) ? 1U << 20 : 0};

	opts.session_timeout_ms = h->session_ms = (uint32_t)rng_between(&s->rng, 700, 1500);
	kernel_mount_dir(&h->kernel, h->host, &opts, &options, h->host->load->ino, nullptr);
	h->kernel.appended.ino = batches_model_lock_ino(s->batches->model, 0);
	host_plan_handover(h->host, hand_over, h);
	for (struct batch *b = h->batches; b < h->batches + BATCHES_PER_HOST; b++) {
		*b = (struct batch){s->batches->model,
		                    &h->kernel,
		                    .shared_permille = s->batches->shared_permille,
		                    .on_pause = choose_pause_us,
		                    .on_end = on_batch_end,
		                    .ctx = h};
		start_batch_soon(b);
	}
}

static void power_off(struct batch_host *h)
{
	if (h->host->client == nullptr)
		return;
	for (struct batch *b = h->batches; b < h->batches + BATCHES_PER_HOST; b++) {
		batch_begin_release(b->model, &b->watch);
		b->parent = b->child = nullptr;
	}
	kernel_halt(&h->kernel);
	host_switch_off(h->host);
}

static void tend_batches(void *ctx)
{
	struct sim_load *load = ctx;
	struct sim *s = load->sim;

	if (load->state != LOAD_RUNS)
		return;
	sim_after(s, TICK_US, tend_batches, load);
	if (s->calm && s->plan.weights[FAULT_QUOTA] != 0)
		propose_at_leaders(
		        s, &(struct fs_op){FS_OP_QUOTA_SET, .quota = {FS_STR(BATCHES_DIR), 0}});
	if (!batches_model_create(s->batches->model))
		return;
	for (struct batch_host *h = s->batches->hosts; h < s->batches->hosts + BATCH_HOSTS; h++)
		if (h->host->client == nullptr)
			boot(h);
		else if (sim_chance(s, s->plan.mount_fault / 20))
			power_off(h);
}

/* ---- the load ---- */

static void start_batches(struct sim_load *load)
{
	static const enum batch_lock locks[] = {BATCH_FLOCK, BATCH_FLOCK, BATCH_FCNTL, BATCH_FCNTL,
	                                        BATCH_DIRECTORY};
	struct sim *s = load->sim;
	struct sim_batches *all = s->batches = mem_zalloc(sizeof(*all));

	all->model = batches_model_new(s);
	all->lock = locks[rng_below(&s->rng, sizeof(locks) / sizeof(locks[0]))];
	all->shared_permille = rng_permille(&s->rng, 400) ? 850 : 250;
	all->has_one_user = rng_permille(&s->rng, 400);
	for (unsigned i = 0; i < BATCH_HOSTS; i++) {
		all->hosts[i].host = load_add_host(load, "batch host", i, mount_draw_clock_rate(s));
		load_await_host(all->hosts[i].host);
	}
	sim_after(s, 1, tend_batches, load);
}

static void check_batches(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	if (load_is_new_command(s, cmd, res))
		batches_model_follow(s->batches->model, cmd, res);
}

static const char *find_work(const struct sim *s)
{
	for (unsigned i = 0; i < BATCH_HOSTS; i++)
		for (unsigned k = 0; k < BATCHES_PER_HOST; k++)
			if (s->batches->hosts[i].batches[k].parent != nullptr)
				return "a batch has not ended";
	return nullptr;
}

static void stop_batches(struct sim *s)
{
	for (unsigned i = 0; i < BATCH_HOSTS; i++)
		power_off(&s->batches->hosts[i]);
}

static void free_batches(struct sim *s)
{
	batches_model_free(s->batches->model);
	free(s->batches);
}

const struct load_kind batches_load = {
        .setting = PLAN_FIELD(batches),
        .dir = BATCHES_DIR,
        .needs_inode = true,
        .locked = batch_lock_paths,
        .n_locked = BATCH_LOCK_FILES,
        .start = start_batches,
        .check = check_batches,
        .find_work = find_work,
        .stop = stop_batches,
        .free = free_batches,
};
