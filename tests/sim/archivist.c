/* A simulated administrator that configures the file history, and creates and deletes snapshots. See archivist.h. */
#include "archivist.h"

#include "../../src/store/store.h"
#include "editors.h"
#include "jobs.h"
#include "mount_limits.h"
#include "watch_past.h"

#define TIMEOUT_MS 3000u

static bool happens(struct sim *s, uint64_t permille)
{
	return rng_below(&s->rng, 1000) < permille;
}

static struct fs_op set_history(struct sim *s)
{
	static const enum past_mode modes[] = {PAST_INHERIT, PAST_ON, PAST_METADATA, PAST_OFF};
	const enum past_mode mode =
	        happens(s, s->plan.modes) ? modes[rng_below(&s->rng, 4)] : PAST_ON;

	return (struct fs_op){FS_OP_PAST_SET,
	                      .settings = {mode, s->plan.keep_s, s->plan.history_bytes}};
}

static struct fs_op choose_op(struct sim *s)
{
	const struct past_watch *w = s->past;
	const struct fs_str name = {&"abcd"[rng_below(&s->rng, 4)], 1};

	if (w->mode == PAST_OFF || w->keep_s != s->plan.keep_s ||
	    w->bytes_max != s->plan.history_bytes || s->calm || happens(s, 100))
		return set_history(s);
	if (s->editors != NULL && editor_count_files(s) > 0 && happens(s, s->plan.modes / 2))
		return editor_choose_dir_mode(s);
	if (happens(s, s->plan.snapshots != 0 ? 100 : 600))
		return (struct fs_op){.kind = FS_OP_NONE};
	return (struct fs_op){happens(s, 500) ? FS_OP_PAST_NAME : FS_OP_PAST_UNNAME,
	                      .past.name = name};
}

static void administer(void *host);

static void pause_archivist(struct sim_host *h)
{
	host_after(h, rng_between(&h->sim->rng, 10000, 250000), administer, h);
}

static void on_result(void *host, const struct fs_result *res)
{
	struct sim_host *h = host;

	mount_check_random_change(h, res->err, TIMEOUT_MS);
	if (res->err == 0)
		load_note_success(h->load);
	pause_archivist(h);
}

/* Whether to wait until the leader of a new cluster has enabled the history automatically. Most runs wait. In the
 * others, this client's own setting races with the leader's. */
static bool awaits_leader(const struct sim *s)
{
	return s->plan.history == SIM_HISTORY_NEW && s->past->modes_at == 0 && s->seed % 8 != 0 &&
	       s->now_us - s->began_us < s->plan.run_us / 4;
}

static void administer(void *host)
{
	struct sim_host *h = host;
	const struct fs_op op = choose_op(h->sim);

	if (op.kind == FS_OP_NONE || awaits_leader(h->sim))
		pause_archivist(h);
	else
		jobs_label(h, client_submit(h->client, &op, TIMEOUT_MS, on_result, h));
}

static void start_archivist(struct sim_load *load)
{
	struct sim_host *h = load_add_host(load, "archivist", 0, 1000);

	h->right = FS_RIGHT_ADMIN;
	host_boot(h, &(struct client_opts){.session_timeout_ms =
	                                           (uint32_t)load->sim->plan.session_ms});
	host_after(h, 1, administer, h);
}

const struct load_kind archivist_load = {
        .setting = PLAN_FIELD(history),
        .start = start_archivist,
};
