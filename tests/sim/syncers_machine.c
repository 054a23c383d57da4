/* See syncers_machine.h. After a crash, the agent's functions still have to return and free their memory. They then have
 * no effect on the disk, the service or the cluster. */
#include "syncers_machine.h"

#include <errno.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/fiber.h"
#include "../../src/sync/agent.h"
#include "loads.h"

#define TIMEOUT_MS 1500u

/* ---- time and crashes ---- */

static void do_nothing(void *ctx)
{
	(void)ctx;
}

static void pause_agent(struct syncer *m)
{
	if (!m->is_dead)
		fiber_pause(m->fiber);
}

/* Let up to `us` pass. Returns false if the host has crashed. */
static bool survives(struct syncer *m, uint64_t us)
{
	struct sim *s = m->host->sim;
	const uint64_t until_us = s->now_us + rng_below(&s->rng, us + 1);

	if (until_us > s->now_us)
		host_after(m->host, until_us - s->now_us, do_nothing, m);
	while (!m->is_dead && s->now_us < until_us)
		pause_agent(m);
	if (!m->is_dead && sim_chance(s, m->crash_permille))
		host_cause_fault(m->host, 2000000);
	if (!m->is_dead && sim_chance(s, m->crash_permille)) {
		m->is_dead = true;
		fiber_pause(m->fiber);
	}
	return !m->is_dead;
}

static int use_disk(struct syncer *m, struct rfs_err *err)
{
	if (survives(m, 2000) && !sim_chance(m->host->sim, m->crash_permille / 2))
		return 0;
	return rfs_err_set(err, -EIO, "the disk has failed");
}

static uint64_t read_now_ms(void *syncer)
{
	return host_now_us(((struct syncer *)syncer)->host) / 1000;
}

static bool must_stop(void *syncer)
{
	return ((struct syncer *)syncer)->is_dead;
}

static void trace_log(void *syncer, bool is_error, const char *text)
{
	const struct syncer *m = syncer;

	if (!m->is_dead)
		sim_trace(m->host->sim, "%s: %s%s", m->host->name, is_error ? "error: " : "", text);
}

/* ---- the cluster ---- */

struct question {
	struct syncer *syncer;
	struct sync_call *call;
	struct client_req *request;
};

static void on_answer(void *question, const struct fs_result *res)
{
	struct question *q = question;

	sync_call_finish(q->call, res);
	q->request = NULL;
	q->syncer->unanswered--;
}

static void ask_cluster(void *syncer, struct sync_call *calls, size_t n)
{
	struct question questions[SYNC_CALLS_MAX];
	struct syncer *m = syncer;

	m->unanswered = n;
	for (size_t i = 0; i < n; i++) {
		questions[i] = (struct question){m, &calls[i], NULL};
		sync_call_finish(&calls[i], &(struct fs_result){.err = -EINTR});
		if (!m->is_dead)
			questions[i].request = client_submit(m->host->client, &calls[i].op,
			                                     TIMEOUT_MS, on_answer, &questions[i]);
	}
	if (calls->op.kind == FS_OP_TXN || calls->op.kind == FS_OP_PUT)
		(void)survives(m, 2000);
	while (!m->is_dead && m->unanswered > 0)
		pause_agent(m);
	for (size_t i = 0; i < n; i++)
		if (questions[i].request != NULL)
			client_cancel(questions[i].request);
}

static struct sync_cluster cluster_of(struct syncer *m)
{
	return (struct sync_cluster){ask_cluster, m, m->host->is_author};
}

/* ---- the disk ---- */

static struct synced_copy *find_copy(struct syncer *m, uint64_t number)
{
	for (unsigned i = 0; i < SYNCER_COPIES; i++)
		if (m->copies[i].number == number)
			return &m->copies[i];
	return NULL;
}

static struct synced_copy *get_whole_copy(struct syncer *m, uint64_t number)
{
	static struct synced_copy nothing = {.has_passed = true};
	struct synced_copy *c = find_copy(m, number);

	if (number != 0 && (c == NULL || !c->is_whole))
		sim_fail(m->host->sim, "%s uses a copy that is missing or incomplete",
		         m->host->name);
	return number != 0 ? c : &nothing;
}

unsigned syncer_count_copies(const struct syncer *m)
{
	unsigned n = 0;

	for (unsigned i = 0; i < SYNCER_COPIES; i++)
		n += m->copies[i].number != 0;
	return n;
}

static int save_report(void *syncer, struct fs_str report, struct rfs_err *err)
{
	struct syncer *m = syncer;

	if (use_disk(m, err) != 0)
		return -EIO;
	rfs_check(sync_report_parse(report, &m->stored));
	return use_disk(m, err);
}

static int write_piece(void *copy, const struct sync_file *f, uint64_t offset, struct fs_str data,
                       struct rfs_err *err)
{
	struct synced_copy *c = copy;
	unsigned i = 0;

	(void)err;
	if (S_ISDIR(f->attr.mode))
		return 0;
	while (i < SYNCED_FILES && strcmp(synced_paths[i] + sizeof(SYNCED_DIR), f->path) != 0)
		i++;
	rfs_check(i < SYNCED_FILES && offset == 0 && data.len == sizeof(c->files.at[i]));
	memcpy(&c->files.at[i], data.p, data.len);
	return 0;
}

static int make_copy(void *syncer, uint64_t number, const struct sync_tree *t, struct rfs_err *err)
{
	struct syncer *m = syncer;
	const struct sync_cluster cluster = cluster_of(m);
	struct synced_copy *c = find_copy(m, 0);
	const struct synced_version *v;
	int rc = use_disk(m, err);

	if (rc != 0)
		return rc;
	if (c == NULL || find_copy(m, number) != NULL)
		sim_fail(m->host->sim, "%s has not removed an old copy", m->host->name);
	*c = (struct synced_copy){.number = number};
	rc = sync_tree_read(&cluster, t, write_piece, c, err);
	rc = rc == 0 ? use_disk(m, err) : rc;
	c->is_whole = rc == 0;
	v = syncers_model_find(m->model, t->version.id);
	if (rc == 0 && (v == NULL || !synced_are_equal(&v->files, &c->files)))
		sim_fail(m->host->sim, "%s has copied a mix of versions", m->host->name);
	m->host->sim->totals.sync_from_history += rc == 0 && t->at != 0;
	return rc;
}

static bool are_equal(void *syncer, uint64_t a, uint64_t b)
{
	return synced_are_equal(&get_whole_copy(syncer, a)->files,
	                        &get_whole_copy(syncer, b)->files);
}

static int show_copy(void *syncer, uint64_t number, bool is_trial, struct rfs_err *err)
{
	struct syncer *m = syncer;

	m->is_stuck = true;
	if (use_disk(m, err) != 0)
		return -EIO;
	if (!get_whole_copy(m, number)->has_passed && !is_trial)
		sim_fail(m->host->sim, "%s keeps a version that has not passed", m->host->name);
	m->shown = number;
	m->is_stuck = use_disk(m, err) != 0;
	return m->is_stuck ? -EIO : 0;
}

static void keep_only(void *syncer, const uint64_t *kept, size_t n)
{
	struct syncer *m = syncer;

	for (unsigned i = 0; i < SYNCER_COPIES && survives(m, 0); i++) {
		size_t k = 0;

		while (k < n && kept[k] != m->copies[i].number)
			k++;
		if (k == n)
			m->copies[i].number = 0;
	}
	(void)get_whole_copy(m, m->shown);
	(void)get_whole_copy(m, m->stored.good_copy);
}

static void erase_files(void *syncer, uint64_t number,
                        bool (*is_destroyed)(void *arg, const char *path), void *arg)
{
	const struct syncer *m = syncer;

	if (is_destroyed(arg, synced_paths[SYNCED_FILES - 1] + sizeof(SYNCED_DIR)))
		sim_fail(m->host->sim, "%s erases a file of copy %llu that was not destroyed",
		         m->host->name, ull(number));
}

/* ---- the service ---- */

static enum sync_service get_service(void *syncer)
{
	(void)syncer;
	return SYNC_SERVICE_RUNS;
}

static int run_command(void *syncer, enum sync_step step, uint64_t number,
                       const struct sync_version *v, bool is_trial, struct rfs_err *err)
{
	struct syncer *m = syncer;
	struct synced_copy *c;

	if (!survives(m, 5000))
		return rfs_err_set(err, -EINTR, "the host has crashed");
	c = get_whole_copy(m, number);
	if ((step != SYNC_CHECK && m->shown != number) ||
	    (v->id != 0 &&
	     !synced_are_equal(&syncers_model_find(m->model, v->id)->files, &c->files)))
		sim_fail(m->host->sim, "%s runs a command with the files of another version",
		         m->host->name);
	if (step == SYNC_CHECK && m->turns > 0)
		syncers_model_note_test(m->model, m->number, v->id);
	if (step == SYNC_RELOAD)
		m->loaded = c->files;
	m->host->sim->totals.sync_returns += !is_trial;
	if (!survives(m, 20000) ||
	    ((c->files.at[0].fails_on >> m->number & 1) != 0 && c->files.at[0].fails_at == step))
		return rfs_err_set(err, -EINVAL, "step %u has failed", step);
	c->has_passed |= step == SYNC_HEALTH;
	if (c->has_passed)
		load_note_success(m->host->load);
	return 0;
}

static void check_service(struct syncer *m)
{
	const struct synced_copy *c = get_whole_copy(m, m->shown);

	if (!m->is_stuck && !m->is_dead &&
	    (!c->has_passed || !synced_are_equal(&c->files, &m->loaded)))
		sim_fail(m->host->sim,
		         "outside a test, the service of %s has no version that has passed",
		         m->host->name);
}

static void wait_for_event(void *syncer, uint64_t ms)
{
	struct syncer *m = syncer;
	const uint64_t now_us = m->host->sim->now_us, us = ms * 1000;

	check_service(m);
	if (m->wake_us <= now_us || m->wake_us > now_us + us + 1000) {
		m->wake_us = now_us + us;
		host_after(m->host, us, do_nothing, m);
	}
	m->is_idle = true;
	pause_agent(m);
	m->is_idle = false;
}

/* ---- the agent's life ---- */

static const struct sync_shell shell = {
        .now_ms = read_now_ms,
        .wait = wait_for_event,
        .must_stop = must_stop,
        .log = trace_log,
        .save = save_report,
        .make_copy = make_copy,
        .are_equal = are_equal,
        .show = show_copy,
        .keep_only = keep_only,
        .erase_files = erase_files,
        .get_service = get_service,
        .run = run_command,
};

static void run_agent(void *syncer)
{
	struct syncer *m = syncer;
	const struct sync_cluster cluster = cluster_of(m);
	struct sync_settings settings = {SYNCED_DIR,
	                                 m->host->name,
	                                 SYNC_PREPARE,
	                                 m->turns,
	                                 .quiet_ms = 5,
	                                 .random = rng_next(&m->host->sim->rng) | 1,
	                                 .client = m->host->client,
	                                 &cluster,
	                                 &shell,
	                                 m};
	struct rfs_err err;

	if (m->has_rebooted && m->stored.good_copy != 0) {
		(void)sync_agent_run(&settings, &m->stored, &err);
		m->loaded = get_whole_copy(m, m->shown)->files;
		check_service(m);
	}
	settings.mode = SYNC_FOREVER;
	while (!m->is_dead)
		(void)sync_agent_run(&settings, &m->stored, &err);
}

static void resume_agent(void *syncer)
{
	struct syncer *m = syncer;

	if (!m->is_dead)
		rfs_check(!fiber_resume(m->fiber));
	if (m->is_dead)
		syncer_crash(m);
}

void syncer_boot(void *syncer)
{
	struct syncer *m = syncer;
	struct client_opts opts = {.session_timeout_ms =
	                                   (uint32_t)rng_between(&m->host->sim->rng, 500, 1500)};

	host_boot(m->host, &opts);
	m->host->after_event = resume_agent;
	m->host->ctx = m;
	m->host->is_author = m->host->id != 0;
	m->is_running = true;
	m->is_dead = false;
	m->wake_us = 0;
	m->fiber = fiber_new();
	rfs_check(!fiber_start(m->fiber, run_agent, m));
}

void syncer_crash(struct syncer *m)
{
	struct sim *s = m->host->sim;
	struct client *client = m->host->client;

	if (m->is_running) {
		s->totals.sync_crashes += m->stored.testing.id != 0;
		m->is_dead = true;
		m->has_rebooted = sim_chance(s, 500);
		m->host->client = NULL; /* so that tcp_send() sends nothing */
		rfs_check(fiber_resume(m->fiber));
		m->host->client = client;
		fiber_free(m->fiber);
		m->is_running = false;
	}
	host_switch_off(m->host);
	if (m->has_rebooted && sim_chance(s, 300)) {
		sim_trace(s, "%s: loses its copies", m->host->name);
		*m = (struct syncer){m->host,  m->model,          m->number,
		                     m->turns, m->crash_permille, .stays_down = m->stays_down};
	}
	if (!m->stays_down)
		host_after(m->host, rng_below(&s->rng, sim_chance(s, 300) ? 2500000 : 100000),
		           syncer_boot, m);
}
