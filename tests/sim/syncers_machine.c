/* See syncers_machine.h. After a simulated crash, the agent's functions must still return and free their memory. While
 * they do, their calls have no effect on the disk, the service or the cluster. */
#include "syncers_machine.h"

#include <errno.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/fiber.h"
#include "../../src/base/minmax.h"
#include "../../src/sync/sync.h"
#include "loads.h"
#include "syncers_promises.h"

#define TIMEOUT_MS     1500u
#define SLOW_ANSWER_US 200000u

/* ---- time and crashes ---- */

static void do_nothing(void *)
{
}

static void pause_agent(struct syncer *m)
{
	if (!m->is_dead)
		fiber_pause(m->fiber);
}

/* Wait for a random time of up to `us`, and possibly inject a fault or a crash. Returns false if the host has
 * crashed. */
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
	/* Inject more disk errors while the agent switches away from a version under test, as in a rollback. */
	const uint64_t permille =
	        m->is_stuck && m->shows_trial ? m->crash_permille * 8 : m->crash_permille / 2;

	if (survives(m, 2000) && !sim_chance(m->host->sim, permille))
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
		sim_trace(m->host->sim, "syncer %u: %s%s", m->number, is_error ? "error: " : "",
		          text);
}

/* ---- the cluster ---- */

static void on_send(void *syncer, const struct fs_op *op)
{
	struct syncer *m = syncer;

	if (m->unanswered++ > 0)
		return;
	if (m->lists_slowly && op->kind == FS_OP_READDIR)
		(void)survives(m, 60000);
	m->first_kind = op->kind;
	m->asked_us = m->host->sim->now_us;
	m->has_no_answer = false;
}

/* The host can crash while its write is on the way. */
static void on_change(void *syncer, struct client_req *)
{
	struct syncer *m = syncer;

	if (m->first_kind == FS_OP_TXN || m->first_kind == FS_OP_PUT)
		(void)survives(m, 2000);
	m->asked_us = m->host->sim->now_us;
}

/* The client's own timers end the wait. */
static void wait_for_reply(void *syncer, uint64_t)
{
	pause_agent(syncer);
}

/* During a slow entry or a short outage, requests wait without failing. The agent cannot report anything meanwhile. */
static void on_reply(void *syncer, const struct fs_result *res)
{
	struct syncer *m = syncer;
	const uint64_t waited_us = m->host->sim->now_us - m->asked_us;

	m->has_no_answer |= sync_is_outage(res->err) || res->err == -ENOSPC || res->err == -EDQUOT;
	if (--m->unanswered == 0 && waited_us > SLOW_ANSWER_US && EXCUSED(SYNCER_CANNOT_REPORT))
		m->judged_us = min_u64(m->judged_us + waited_us, m->host->sim->now_us);
}

static const struct cert_name *get_certificate(void *syncer)
{
	static const struct cert_name client = {.role = CERT_CLIENT};

	return ((struct syncer *)syncer)->host->is_author ? &client : NULL;
}

static const struct cluster_shell cluster_shell = {
        .now_ms = read_now_ms,
        .wait = wait_for_reply,
        .is_interrupted = must_stop,
        .on_change = on_change,
        .certificate = get_certificate,
        .on_send = on_send,
        .on_reply = on_reply,
};

static void check_listing(const struct syncer *m, const struct sync_tree *t)
{
	if (syncers_model_find(m->model, t->version.id) == NULL)
		sim_fail(m->host->sim, "%s has listed a mix of versions", m->host->name);
}

/* Check that a listing of the directory is consistent even without a watch. The agent discards a listing when its watch
 * reports a change, but that notification can be late. */
static void list_without_watch(struct syncer *m)
{
	struct sync_tree t = {0};

	m->lists_slowly = true;
	if (sync_tree_scan(&m->cluster, SYNCED_DIR, &t, NULL) == 0)
		check_listing(m, &t);
	m->lists_slowly = false;
	sync_tree_free(&t);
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
	const uint64_t good_id = m->stored.good.id;

	if (use_disk(m, err) != 0)
		return -EIO;
	rfs_check(sync_report_parse(report, &m->stored));
	m->is_revoking =
	        m->stored.testing.id != 0 && (m->is_revoking || m->stored.good.id != good_id);
	return use_disk(m, err);
}

static int write_piece(void *copy, const struct sync_file *f, uint64_t offset, struct fs_str data,
                       struct rfs_err *)
{
	struct synced_copy *c = copy;
	unsigned i = 0;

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
	struct synced_copy *c = find_copy(m, 0);
	int rc = use_disk(m, err);

	if (rc != 0)
		return rc;
	if (c == NULL || find_copy(m, number) != NULL)
		sim_fail(m->host->sim, "%s has not removed an old copy", m->host->name);
	check_listing(m, t);
	*c = (struct synced_copy){.number = number};
	rc = sync_tree_read(&m->cluster, t, write_piece, c, err);
	if (sim_chance(m->host->sim, 150))
		list_without_watch(m);
	rc = rc == 0 ? use_disk(m, err) : rc;
	c->is_whole = rc == 0;
	if (rc == 0 &&
	    !synced_are_equal(&syncers_model_find(m->model, t->version.id)->files, &c->files))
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
	m->is_mixed |= !m->is_dead && m->shown != number;
	if (use_disk(m, err) != 0)
		return -EIO;
	if (!get_whole_copy(m, number)->has_passed && !is_trial)
		sim_fail(m->host->sim, "%s keeps a version that has not passed", m->host->name);
	if (!is_trial && number != m->stored.good_copy)
		syncers_check_kept(m, &get_whole_copy(m, number)->files);
	/* An urgent order also ends a test that has already begun. */
	m->is_exempt |= !is_trial && m->shows_trial && m->shown == number &&
	                syncers_model_is_urgent(m->model, &get_whole_copy(m, number)->files);
	m->is_edited &= m->shown == number;
	m->is_mixed = false;
	m->shown = number;
	m->shows_trial = is_trial;
	m->is_stuck = use_disk(m, err) != 0;
	return m->is_stuck ? -EIO : 0;
}

static bool shows_trial(void *syncer)
{
	return ((struct syncer *)syncer)->shows_trial;
}

static int check_dir(void *syncer, struct rfs_err *err)
{
	return ((struct syncer *)syncer)->is_edited
	               ? rfs_err_set(err, -ESTALE, "a file was changed")
	               : 0;
}

static int repair_dir(void *syncer, struct rfs_err *err)
{
	struct syncer *m = syncer;

	if (use_disk(m, err) != 0)
		return -EIO;
	m->is_edited = false;
	m->host->sim->totals.sync_repairs++;
	return use_disk(m, err);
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

static enum sync_service get_service(void *syncer, enum sync_purpose purpose, struct rfs_err *err)
{
	struct syncer *m = syncer;

	if (m->service.has_no_unit)
		return SYNC_SERVICE_IS_UNKNOWN;
	if (!m->service.is_down)
		return SYNC_SERVICE_RUNS;
	m->was_sick |= purpose != SYNC_FOR_TRIAL || !service_is_damaged(&m->service);
	(void)rfs_err_set(err, -ESRCH, "the unit is down");
	return m->service.is_stopped ? SYNC_SERVICE_IS_STOPPED : SYNC_SERVICE_HAS_FAILED;
}

static void release_service(void *syncer)
{
	((struct syncer *)syncer)->is_reserved = false;
}

static bool has_reloaded_last(void *)
{
	return true;
}

static bool was_stopped_by_user(void *syncer)
{
	return ((const struct syncer *)syncer)->service.is_stopped;
}

static bool has_running_part(void *)
{
	return false;
}

void syncer_start_service(struct syncer *m)
{
	m->runs_edit = m->is_edited;
	(void)service_start(&m->service, &get_whole_copy(m, m->shown)->files);
}

static int start_service(void *syncer, struct rfs_err *err)
{
	struct syncer *m = syncer;

	if (!survives(m, 5000))
		return rfs_err_set(err, -EINTR, "the host has crashed");
	syncers_check_start(m, false);
	syncer_start_service(m);
	m->host->sim->totals.sync_starts += !m->service.is_down;
	return m->service.is_down ? rfs_err_set(err, -ESRCH, "the unit does not start") : 0;
}

/* Of several sick hosts, only one may risk its service. But a backend that fails during a rollout can make several hosts
 * count as broken, and a host without files has no service to lose. */
static bool is_only_trier(const struct syncer *m)
{
	for (const struct syncer *o = m->model->hosts; o < m->model->hosts + m->model->n_hosts; o++)
		if (o != m && m->stored.health == SYNC_BROKEN &&
		    (o->stored.health == SYNC_BROKEN || o->stored.testing.id != 0 ||
		     service_is_damaged(&o->service)))
			return false;
	return m->stored.good_copy != 0;
}

/* Simulate the check command on the copy `c`, and return whether it succeeds. If the host's service was already
 * failing, the host cannot test the files. It may then keep them if they passed on another host, or were marked as
 * urgent. */
static bool run_check(struct syncer *m, struct synced_copy *c, uint64_t id)
{
	const bool is_urgent = syncers_model_is_urgent(m->model, &c->files);

	m->has_tested = true;
	if (m->turns > 0 &&
	    !((m->was_sick ||
	       sync_report_failure(&m->stored, m->model->board.last_good.id) != NULL) &&
	      EXCUSED(SICK_HOST_CANNOT_TEST)))
		syncers_model_note_test(m->model, m->number, id);
	m->was_sick |= m->service.is_stopped || m->service.has_crashed;
	if (m->was_sick && !c->has_passed && EXCUSED(SICK_HOST_CANNOT_TEST))
		c->has_passed = c->is_untested = is_urgent ||
		                                 m->model->passed[c->files.at[0].serial] ||
		                                 (m->turns == 0 && m->service.is_down);
	m->is_exempt |= is_urgent || c->is_untested ||
	                (m->was_sick && !service_is_damaged(&m->service) && !is_only_trier(m));
	return !service_has_flaw(&m->service, &c->files, FLAW_CHECK);
}

static bool run_health_check(struct syncer *m, struct synced_copy *c, enum sync_purpose purpose)
{
	const bool works = service_works(&m->service);

	m->is_in_doubt &= !works;
	if (purpose != SYNC_FOR_TRIAL) {
		m->was_sick = !works;
		m->is_exempt &= !works || purpose != SYNC_FOR_WATCH ||
		                (c->files.at[0].fails_on >> m->service.kind & 1) != 0;
	} else if (works && synced_are_equal(&c->files, &m->service.loaded)) {
		c->has_passed = m->model->passed[c->files.at[0].serial] = true;
		load_note_success(m->host->load);
	}
	return works;
}

/* A rollback of a rejected version does not wait for the slots of broken hosts. A host on which the version has failed,
 * or that is broken, needs no free slot. */
static bool run_reload(struct syncer *m, const struct synced_copy *c, const struct sync_version *v)
{
	const bool rolls_back =
	        m->is_revoking || (v->id == m->stored.settled.id && v->id != m->stored.good.id);
	bool succeeds;

	if (m->service.is_restarted)
		syncers_check_start(m, true);
	m->is_disturbed =
	        service_works(&m->service) && !((rolls_back || m->stored.health == SYNC_BROKEN) &&
	                                        EXCUSED(ROLLOUT_LIMIT_HAS_CONDITIONS));
	m->is_reserved = true;
	m->is_in_doubt |= m->was_sick && !m->service.is_down && !c->has_passed && !m->is_exempt;
	succeeds = service_reload(&m->service, &c->files);
	if (succeeds)
		m->runs_edit = m->is_edited;
	return succeeds;
}

static int run_command(void *syncer, enum sync_step step, uint64_t number,
                       const struct sync_version *v, enum sync_purpose purpose, struct rfs_err *err)
{
	struct syncer *m = syncer;
	struct synced_copy *c;
	bool succeeds;

	if (m->is_dead || (purpose != SYNC_FOR_WATCH && !survives(m, 5000)))
		return rfs_err_set(err, -EINTR, "the host has crashed");
	c = get_whole_copy(m, number);
	if ((step != SYNC_CHECK && (m->shown != number || m->is_mixed)) ||
	    (v->id != 0 &&
	     !synced_are_equal(&syncers_model_find(m->model, v->id)->files, &c->files)))
		sim_fail(m->host->sim, "%s runs a command with the files of another version",
		         m->host->name);
	if (step == SYNC_RELOAD && purpose == SYNC_FOR_ROLLBACK) {
		const struct synced_version *tested =
		        syncers_model_find(m->model, m->stored.testing.id);

		m->host->sim->totals.sync_returns++;
		m->is_exempt |= tested != NULL && tested->is_urgent && tested->id != v->id;
		m->is_exempt |= c->is_untested || syncers_model_is_urgent(m->model, &c->files);
	}
	if (step == SYNC_RELOAD)
		sim_trace(m->host->sim, "syncer %u: reloads its %s unit with version %llu for a %s",
		          m->number, m->service.is_down ? "dead" : "running", ull(number),
		          purpose == SYNC_FOR_TRIAL ? "trial" : "rollback");
	succeeds = step == SYNC_CHECK    ? run_check(m, c, v->id)
	           : step == SYNC_RELOAD ? run_reload(m, c, v)
	                                 : run_health_check(m, c, purpose);
	syncers_check_damage(m->model);
	succeeds &= step == SYNC_HEALTH || survives(m, 20000);
	m->is_disturbed = false;
	return succeeds ? 0 : rfs_err_set(err, -EINVAL, "step %u has failed", step);
}

static int check_reach(void *syncer, struct rfs_err *err)
{
	struct syncer *m = syncer;
	const int rc =
	        cluster_ask(&m->cluster, &(struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO}, NULL);
	const bool is_cut = service_has_flaw(&m->service, &m->service.loaded, FLAW_CUTS);

	m->host->sim->totals.sync_cuts += is_cut;
	m->was_sick |= is_cut || sync_is_outage(rc);
	return is_cut || sync_is_outage(rc)
	               ? rfs_err_set(err, RFS_ENOQUORUM, "the cluster is out of reach")
	               : 0;
}

static void check_service(struct syncer *m)
{
	const struct synced_copy *c = get_whole_copy(m, m->shown);

	if (m->is_dead || m->stored.testing.id != 0 ||
	    (c->has_passed &&
	     (m->service.is_down || synced_are_equal(&c->files, &m->service.loaded))))
		return;
	if (!(m->is_stuck && EXCUSED(DISK_ERROR_STOPS_ROLLBACK)))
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
	if (!m->is_dead)
		syncers_check_shown(m, m->host->sim->now_us - m->judged_us);
	m->judged_us = m->host->sim->now_us;
}

/* ---- starting and stopping the agent ---- */

static const struct sync_shell shell = {
        .wait = wait_for_event,
        .must_stop = must_stop,
        .must_abort = must_stop,
        .log = trace_log,
        .save = save_report,
        .make_copy = make_copy,
        .are_equal = are_equal,
        .show = show_copy,
        .shows_trial = shows_trial,
        .check_dir = check_dir,
        .repair_dir = repair_dir,
        .keep_only = keep_only,
        .erase_files = erase_files,
        .release_service = release_service,
        .has_reloaded_last = has_reloaded_last,
        .get_service = get_service,
        .has_running_part = has_running_part,
        .was_stopped_by_user = was_stopped_by_user,
        .start_service = start_service,
        .run = run_command,
        .log_health_output = do_nothing,
        .note_reach = do_nothing,
        .check_reach = check_reach,
};

static void run_agent(void *syncer)
{
	struct syncer *m = syncer;
	struct sync_settings settings = {SYNCED_DIR,
	                                 m->host->name,
	                                 SYNC_PREPARE,
	                                 m->turns,
	                                 .quiet_ms = 5,
	                                 .random = rng_next(&m->host->sim->rng) | 1,
	                                 .machine = m->machine,
	                                 .has_reload = true,
	                                 .has_health_check = true,
	                                 .health_wait_ms = SYNCER_HEALTH_WAIT_MS,
	                                 .health_for_ms = SYNCER_HEALTH_FOR_MS,
	                                 .canary_ms = m->turns > 0 ? m->model->canary_ms : 0,
	                                 .health_pause_ms = 10,
	                                 .health_every_ms = SYNCER_HEALTH_EVERY_MS,
	                                 .inspect_ms = m->host->sim->plan.sync_edits != 0
	                                                       ? SYNCER_HEALTH_EVERY_MS / 2
	                                                       : UINT32_MAX,
	                                 .repair_ms = SYNCER_REPAIR_MS,
	                                 .few_hosts = m->model->few_hosts,
	                                 .cluster = &m->cluster,
	                                 &shell,
	                                 m};
	struct rfs_err err;

	if (m->has_rebooted && m->stored.good_copy != 0) {
		(void)sync_agent_run(&settings, &m->stored, &err);
		if (!m->is_dead && !get_whole_copy(m, m->shown)->has_passed &&
		    !(m->is_stuck && EXCUSED(DISK_ERROR_STOPS_ROLLBACK)))
			sim_fail(m->host->sim, "%s boots with files that have not passed",
			         m->host->name);
		syncer_start_service(m);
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

	m->judged_us = m->host->sim->now_us;
	host_boot(m->host, &opts);
	m->host->after_event = resume_agent;
	m->host->ctx = m;
	m->host->is_author = m->host->id != 0;
	m->is_running = true;
	m->is_dead = false;
	m->wake_us = 0;
	m->cluster = (struct cluster){&cluster_shell, m, m->host->client, .timeout_ms = TIMEOUT_MS};
	m->fiber = fiber_new();
	rfs_check(!fiber_start(m->fiber, run_agent, m));
}

void syncer_crash(struct syncer *m)
{
	struct sim *s = m->host->sim;
	struct client *client = m->host->client;

	if (m->is_running) {
		s->totals.sync_crashes += m->stored.testing.id != 0;
		/* The next agent cannot tell whether the service crashed before or after the reload. */
		if (m->service.has_crashed && m->stored.testing.id != 0 &&
		    m->stored.health == SYNC_HEALTHY && EXCUSED(ROLLOUT_CLAIMS_ENDED_SERVICE))
			m->service.has_crashed = false;
		m->is_dead = true;
		m->has_rebooted = sim_chance(s, 500);
		m->host->client = NULL; /* so that tcp_send() sends nothing */
		rfs_check(fiber_resume(m->fiber));
		rfs_check(m->unanswered == 0);
		cluster_drop_replies(&m->cluster);
		m->host->client = client;
		fiber_free(m->fiber);
		m->is_running = false;
	}
	host_switch_off(m->host);
	if (m->has_rebooted && sim_chance(s, 300)) {
		sim_trace(s, "%s: loses its copies", m->host->name);
		*m = (struct syncer){m->host,    m->model,          m->number,
		                     m->turns,   m->crash_permille, m->machine,
		                     m->service, m->stays_down,     .is_exempt = m->is_exempt};
		syncer_start_service(m);
	}
	if (!m->stays_down)
		host_after(m->host, rng_below(&s->rng, sim_chance(s, 300) ? 2500000 : 100000),
		           syncer_boot, m);
}
