/* Runs the simulated clients that edit files (editors) and that change the history's settings. Also lets long times
 * pass, and upgrades the nodes. */
#include "editors.h"

#include <stdlib.h>
#include "../../src/base/mem.h"
#include "jobs.h"
#include "node.h"

#define PICK(s, array) (array)[rng_below(&(s)->rng, sizeof(array) / sizeof((array)[0]))]
#define TIMEOUT_MS     3000u
#define US_PER_S       1000000ull
/* In simulations that flood the history with changes, pause_all() moves the clocks forward by only this much. After a
 * longer pause, the leader would no longer treat the flooded files as constantly changing. */
#define HOG_PAUSE_S 25u
#define DAY_S       86400ull

/* ---- requests ---- */

static void on_result(void *ctx, const struct fs_result *res)
{
	struct sim_editor *e = ctx;
	struct sim *s = e->host->sim;

	e->n_unanswered--;
	if (e == &s->editors->owner)
		secret_take_result(s, res);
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

static void keep_secret(void *ctx)
{
	struct sim_editor *e = ctx;
	struct sim *s = e->host->sim;

	host_after(e->host, rng_between(&s->rng, 1000, 100000), keep_secret, e);
	if (e->n_unanswered == 0)
		submit_op(e, secret_next_op(s));
}

/* ---- time ---- */

/* Let time pass on all machines, as if nothing had happened meanwhile. */
static void pause_all(struct sim *s)
{
	static const uint64_t short_s[] = {3, 3, 70, 70, 70, 1500, 5000},
	                      long_s[] = {DAY_S / 2, DAY_S + 4000, 2 * DAY_S, 31 * DAY_S};
	const uint64_t us = US_PER_S * (s->plan.hog != 0             ? HOG_PAUSE_S
	                                : rng_permille(&s->rng, 200) ? PICK(s, long_s)
	                                                             : PICK(s, short_s));

	sim_trace(s, "%llu s pass", ull(us / US_PER_S));
	s->skipped_us += us;
	for (unsigned i = 0; i < s->plan.nodes; i++)
		node_set_clock(&s->nodes[i], us, s->nodes[i].clock.rate);
	for (struct sim_host *h = s->hosts; h != NULL; h = h->next)
		host_jump(h, us);
	if (rng_permille(&s->rng, s->editors->only_machines ? 200 : 300))
		s->editors->only_machines = !s->editors->only_machines;
}

static void set_wrong_date(struct sim *s)
{
	struct sim_node *v = &s->nodes[rng_below(&s->rng, s->plan.nodes)];

	v->clock.date_us = rng_permille(&s->rng, 500) ? (int64_t)(1000 * DAY_S * US_PER_S) : 0;
	sim_trace(s, "node %u: the date is off by %lld ms", v->at + 1,
	          (long long)v->clock.date_us / 1000);
}

/* ---- the simulated administrator ---- */

/* Upgrade one node that still runs the old release, by restarting it. */
static void upgrade_a_node(struct sim *s)
{
	for (struct sim_node *v = s->nodes; v < s->nodes + s->plan.nodes; v++) {
		if (!v->up || !v->is_old)
			continue;
		node_crash(v, END_KILL);
		sim_post(s, 1000, SIM_RESTART, v->at);
		return;
	}
}

static void administer(void *ctx)
{
	struct sim_editor *e = ctx;
	struct sim *s = e->host->sim;

	host_after(e->host, rng_between(&s->rng, 10000, 300000), administer, e);
	if (s->now_us >= s->plan.upgrade_us)
		upgrade_a_node(s);
	if (e->n_unanswered == 0)
		submit_op(e, editor_choose_setting(s));
	if (sim_chance(s, s->plan.long_pause))
		pause_all(s);
	if (sim_chance(s, s->plan.wrong_date))
		set_wrong_date(s);
}

/* ---- start and end ---- */

static void boot_editor(struct sim *s, struct sim_editor *e, const char *kind, unsigned number,
                        void (*work)(void *ctx))
{
	struct client_opts opts = {.session_timeout_ms = (uint32_t)s->plan.session_ms};

	e->host = host_new(s, kind, number, 1000);
	if (work != edit)
		e->host->right = FS_RIGHT_ADMIN;
	host_boot(e->host, &opts);
	host_after(e->host, 1, work, e);
}

void editors_start(struct sim *s)
{
	if (s->plan.history == SIM_HISTORY_NONE || s->plan.rights_every_us != 0)
		return;
	s->editors = mem_zalloc(sizeof(*s->editors));
	boot_editor(s, &s->editors->admin, "admin", 0, administer);
	for (unsigned i = 0; i < s->plan.editors; i++)
		boot_editor(s, &s->editors->all[i], "editor", i, edit);
	if (s->plan.secret_bytes != 0)
		boot_editor(s, &s->editors->owner, "admin", 1, keep_secret);
	if (s->plan.hog == HOG_ANYTHING) {
		boot_editor(s, &s->editors->person, "admin", 2, person_edit);
	} else if (s->plan.hog != 0 && s->plan.editors > 0) {
		s->editors->person.host = s->editors->all[0].host;
		host_after(s->editors->person.host, 1, person_edit, &s->editors->person);
	}
}

void editors_end(struct sim *s)
{
	if (s->editors == NULL)
		return;
	host_kill(s->editors->admin.host);
	for (unsigned i = 0; i < s->plan.editors; i++)
		host_kill(s->editors->all[i].host);
	if (s->plan.secret_bytes != 0)
		host_kill(s->editors->owner.host);
	if (s->plan.hog == HOG_ANYTHING)
		host_kill(s->editors->person.host);
}

void editors_free(struct sim *s)
{
	if (s->editors == NULL)
		return;
	buf_free(&s->editors->secret.numbers);
	buf_free(&s->editors->steps);
	free(s->editors);
}
