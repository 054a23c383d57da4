/* Runs the simulated clients that edit files (editors). */
#include "editors.h"

#include <errno.h>
#include <stdlib.h>
#include "../../src/base/mem.h"
#include "jobs.h"
#include "mount_limits.h"
#include "node.h"

#define TIMEOUT_MS 3000u

/* ---- requests ---- */

static void on_result(void *ctx, const struct fs_result *res)
{
	struct sim_editor *e = ctx;

	e->n_unanswered--;
	e->host->sim->editors->n_changes += res->err == 0;
	mount_check_random_change(e->host, res->err, TIMEOUT_MS);
	if (res->err == 0 || (res->err == -EDQUOT && EXCUSED(QUOTA_OUTLASTS_FAULTS)))
		load_note_host_success(e->host);
}

static void submit_op(struct sim_editor *e, struct fs_op op)
{
	const uint64_t hog = e->host->sim->plan.hog;
	struct client_req *r;

	if (op.kind == FS_OP_NONE)
		return;
	e->n_unanswered++;
	r = client_submit(e->host->client, &op, TIMEOUT_MS, on_result, e);
	if (hog == HOG_SHORT_JOBS || hog == HOG_BUSY_FILE)
		jobs_label_new_command(e->host, r, hog == HOG_SHORT_JOBS);
	else
		jobs_label(e->host, r);
}

static void edit(void *ctx)
{
	struct sim_editor *e = ctx;
	struct sim *s = e->host->sim;

	host_after(e->host, rng_between(&s->rng, 100, s->plan.client_think_us), edit, e);
	for (uint64_t i = e->n_unanswered; i <= s->plan.burst; i++)
		submit_op(e, s->plan.hog > HOG_ANYTHING ? hog_choose_change(s)
		                                        : editor_choose_change(s));
	if (sim_chance(s, s->plan.host_fault / 10))
		host_cause_fault(e->host, 300000);
}

void editors_note_pause(struct sim *s)
{
	if (s->editors != NULL && rng_permille(&s->rng, s->editors->only_machines ? 200 : 300))
		s->editors->only_machines = !s->editors->only_machines;
}

/* ---- start and end ---- */

static struct sim_host *boot_host(struct sim_load *load, const char *kind, unsigned number)
{
	struct sim_host *h = load_add_host(load, kind, number, 1000);

	host_boot(h, &(struct client_opts){.session_timeout_ms =
	                                           (uint32_t)load->sim->plan.session_ms});
	return h;
}

static void start_editors(struct sim_load *load)
{
	struct sim *s = load->sim;
	struct sim_editors *es = s->editors = mem_zalloc(sizeof(*es));

	es->load = load;
	for (unsigned i = 0; i < s->plan.editors; i++) {
		es->all[i].host = boot_host(load, "editor", i);
		load_await_host(es->all[i].host);
		host_after(es->all[i].host, 1, edit, &es->all[i]);
	}
	if (s->plan.hog == 0)
		return;
	es->person.host =
	        s->plan.hog == HOG_ANYTHING ? boot_host(load, "person", 0) : es->all[0].host;
	host_after(es->person.host, 1, person_edit, &es->person);
}

static void free_editors(struct sim *s)
{
	buf_free(&s->editors->steps);
	free(s->editors);
}

const struct load_kind editors_load = {
        .setting = PLAN_FIELD(editors),
        .dir = "+editors",
        .may_use_root = true,
        .start = start_editors,
        .free = free_editors,
};
