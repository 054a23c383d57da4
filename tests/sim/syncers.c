/* The simulated administrator of the sync load, and the final checks. After the last fault, the administrator repairs
 * the services that cannot start, and removes the host names that are no longer in use. Without more help, the healthy
 * hosts must then reach the newest version that passes its test. Finally, one host is switched off, and the service may
 * start failing on one or all of the others. A last good version must then reach all running hosts. */
#include "syncers.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/model/txn.h"
#include "../../src/store/store.h"
#include "../../src/sync/forget.h"
#include "../../src/sync/turns.h"
#include "mount_limits.h"
#include "syncers_machine.h"

#define TIMEOUT_MS 2000u
#define EXTRA_FILE (SYNCED_FILES - 1)

struct sim_syncers {
	struct syncers_model model;
	struct syncer hosts[SYNCERS_MAX + 1]; /* the last one is for a clone */
	unsigned n;
	struct sim_host *person;
	uint64_t pause_us;
	unsigned mishap_permille;
	bool has_clone, needs_cure;
	/* The serial numbers of the newest generated version, and of the final good version. last_serial is 0 until the
	 * final phase begins. */
	uint16_t serial, last_serial;
};

static void act(void *syncers);

static const struct synced_version *find_head(const struct sim_syncers *all)
{
	return syncers_model_find(&all->model, all->model.head.version.id);
}

/* ---- the administrator ---- */

static void on_done(void *syncers, const struct fs_result *res)
{
	struct sim_syncers *all = syncers;
	struct sim *s = all->model.sim;

	if (res != NULL)
		mount_check_random_change(all->person, res->err, TIMEOUT_MS);
	host_after(all->person,
	           rng_below(&s->rng, s->calm || sim_chance(s, 300) ? 40000 : all->pause_us), act,
	           all);
}

static void put_file(struct buf *steps, const char *path, struct synced_value value)
{
	fs_txn_put(steps, &(struct fs_txn_step){value.serial != 0 ? FS_TXN_SET : FS_TXN_DELETE,
	                                        fs_str_of(path), .data = &value,
	                                        .data_len = value.serial != 0 ? sizeof(value) : 0});
}

static void send_steps(struct sim_syncers *all, struct buf *steps)
{
	(void)client_submit(all->person->client,
	                    &(struct fs_op){FS_OP_TXN, .txn = {steps->data, (uint32_t)steps->len}},
	                    TIMEOUT_MS, on_done, all);
	buf_free(steps);
}

static void deploy_value(struct sim_syncers *all, struct synced_value value)
{
	struct buf steps = {0};

	for (unsigned i = 0; i < EXTRA_FILE; i++)
		put_file(&steps, synced_paths[i], value);
	send_steps(all, &steps);
}

static void edit_file(struct sim_syncers *all, const char *path, struct synced_value value)
{
	struct buf steps = {0};

	put_file(&steps, path, value);
	send_steps(all, &steps);
}

/* The person does not wait for the reply. */
static void send_order(void *syncers, const struct fs_op *op, struct fs_result *res)
{
	struct sim_syncers *all = syncers;

	(void)client_submit(all->person->client, op, TIMEOUT_MS, on_done, all);
	*res = (struct fs_result){0};
}

static void give_order(struct sim_syncers *all, enum sync_order_kind kind)
{
	struct cluster cluster = cluster_of_answers(send_order, all);
	struct sync_tree head = all->model.head;

	head.version.seen = store_applied(all->model.sim->newest).index;
	(void)sync_tree_give_order(&cluster, &head, kind);
	cluster_drop_replies(&cluster);
}

static struct synced_value draw_value(struct sim_syncers *all)
{
	struct sim *s = all->model.sim;
	struct synced_value value = {++all->serial, .flaw = (uint8_t)rng_below(&s->rng, FLAWS)};
	const uint64_t test_ms = SYNCER_HEALTH_FOR_MS + all->model.canary_ms;

	if (!rng_permille(&s->rng, 450))
		return (struct synced_value){value.serial, .cures = rng_permille(&s->rng, 300)};
	value.fails_on = (uint8_t)(rng_permille(&s->rng, 600) || (value.flaw == FLAW_LATE &&
	                                                          EXCUSED(CANARY_MISSES_FLAW))
	                                   ? ALL_SYNCERS
	                                   : 1U << rng_below(&s->rng, all->n));
	if (value.flaw >= FLAW_LATE)
		value.late_ms =
		        (uint16_t)(value.flaw == FLAW_LATE ? rng_below(&s->rng, test_ms)
		                                           : test_ms + rng_below(&s->rng, 400));
	return value;
}

static bool was_delivered_to_dead_unit(const struct syncer *m)
{
	return m->service.is_down && m->is_idle && m->stored.testing.id == 0 &&
	       m->stored.untested[0] != '\0';
}

static void repair_service(struct syncer *m)
{
	if (m->host->sim->calm)
		m->service.needs_module = 0;
	if (!m->service.is_wrecked && !m->service.is_stopped && !m->service.has_crashed &&
	    !was_delivered_to_dead_unit(m))
		return;
	sim_trace(m->host->sim, "syncer %u: a person repairs the service", m->number);
	m->service.is_wrecked = false;
	syncer_start_service(m);
}

/* Start a copy of the host `from`, like a cloned virtual machine. This happens at most once in a run, and only if the
 * service of `from` works and no test is in progress there. */
static void clone_host(struct sim_syncers *all, const struct syncer *from)
{
	struct syncer *m = &all->hosts[all->n];

	if (all->has_clone ||
	    ((from->stored.testing.id != 0 || from->is_stuck || !service_works(&from->service)) &&
	     EXCUSED(SYNCER_TEMPLATE_IS_HEALTHY)))
		return;
	sim_trace(all->model.sim, "syncer %u: is cloned as syncer %u", from->number, all->n);
	*m = (struct syncer){m->host,
	                     &all->model,
	                     all->n,
	                     from->turns,
	                     from->crash_permille,
	                     from->machine << 8,
	                     from->service,
	                     .shown = from->shown,
	                     .stored = from->stored,
	                     .is_exempt = from->is_exempt};
	m->service.host = m->host;
	memcpy(m->copies, from->copies, sizeof(m->copies));
	memcpy(m->host->name, from->host->name, sizeof(m->host->name));
	all->has_clone = true;
	all->model.n_hosts = ++all->n;
	host_after(m->host, rng_below(&all->model.sim->rng, 500000), syncer_boot, m);
}

static void delete_reports(struct sim_syncers *all, const char *host)
{
	char *path = sync_board_path(SYNCED_DIR, host, host[0] != '\0' ? SYNC_REPORT : "");

	sim_trace(all->model.sim, "sync: a person deletes %s", path);
	all->model.sim->totals.sync_deletions++;
	(void)client_submit(all->person->client,
	                    &(struct fs_op){FS_OP_DELETE, FS_F_RECURSIVE, .path = fs_str_of(path)},
	                    TIMEOUT_MS, on_done, all);
	free(path);
}

static void end_service(struct syncer *m, bool is_stop)
{
	if (m->service.has_no_unit || m->service.is_down ||
	    ((!m->is_idle || m->is_reserved || m->stored.testing.id != 0 ||
	      m->stored.good.id != m->stored.settled.id || m->stored.health == SYNC_BROKEN ||
	      m->stored.suspect != 0) &&
	     EXCUSED(ROLLOUT_CLAIMS_ENDED_SERVICE)))
		return;
	sim_trace(m->host->sim, "syncer %u: the service %s", m->number,
	          is_stop ? "is stopped" : "crashes");
	m->service.is_down = true;
	m->service.is_stopped = is_stop;
	m->service.has_crashed = !is_stop;
}

/* If the host has missed the last good version, pretend that it also missed a module which that version needs. */
static void let_host_lag(struct sim_syncers *all, struct syncer *m)
{
	const struct sync_board *b = &all->model.board;
	const struct synced_version *last = syncers_model_find(&all->model, b->last_good.id),
	                            *own = syncers_model_find(&all->model, m->stored.good.id);

	if (m->is_running || m->turns == 0 || m->stored.testing.id != 0 ||
	    m->service.needs_module != 0 || last == NULL || own == NULL ||
	    own->files.at[0].serial >= last->files.at[0].serial || !sync_is_behind(b, &m->stored))
		return;
	sim_trace(m->host->sim, "syncer %u: lacks a module", m->number);
	m->service.needs_module = last->files.at[0].serial;
	all->model.sim->totals.sync_lags++;
}

/* Make services fail for a while, clone a host, or delete reports of hosts. Returns whether a request was sent. */
static bool cause_mishap(struct sim_syncers *all)
{
	struct sim *s = all->model.sim;
	struct syncer *m = &all->hosts[rng_below(&s->rng, all->n)];
	const uint64_t choice = rng_below(&s->rng, 9);

	if (choice == 8) {
		const uint64_t until_us = s->now_us + rng_below(&s->rng, 3000000);

		sim_trace(s, "sync: the backend of all services fails");
		for (m = all->hosts; m < all->hosts + all->n; m++)
			m->service.sick_until_us = until_us;
	} else if (choice >= 6) {
		end_service(m, choice == 6);
	} else if (choice < 2) {
		sim_trace(s, "syncer %u: the service falls sick", m->number);
		m->service.sick_until_us = s->now_us + rng_below(&s->rng, 2000000);
	} else if (choice < 4) {
		clone_host(all, m);
	} else {
		delete_reports(all, choice == 4 ? m->host->name : "");
	}
	return choice == 4 || choice == 5;
}

static void edit_locally(struct syncer *m)
{
	struct sim *s = m->host->sim;

	sim_trace(s, "syncer %u: a person edits the directory", m->number);
	m->is_edited = m->shown != 0;
	m->runs_edit |= m->is_edited && rng_permille(&s->rng, 500);
}

static void change_something(struct sim_syncers *all)
{
	struct rng *r = &all->model.sim->rng;
	const struct synced_version *head = find_head(all);
	const uint64_t choice = head == NULL ? 0 : rng_below(r, 20);
	const struct synced_value value = draw_value(all);
	const unsigned edit_permille = (unsigned)all->model.sim->plan.sync_edits;

	repair_service(&all->hosts[rng_below(r, all->n)]);
	for (struct syncer *m = all->hosts; m < all->hosts + all->n; m++)
		let_host_lag(all, m);
	if (edit_permille != 0 && rng_permille(r, edit_permille))
		for (uint64_t i = rng_below(r, all->n), n = rng_permille(r, 300) ? all->n : 1;
		     n-- > 0; i++)
			/* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): there are hosts */
			edit_locally(&all->hosts[i % all->n]);
	if (head != NULL && rng_permille(r, all->mishap_permille) && cause_mishap(all))
		return;
	if (choice < 9)
		deploy_value(all, value);
	else if (choice < 11) /* revert to the previous version */
		deploy_value(all, head[head > all->model.versions ? -1 : 0].files.at[0]);
	else if (choice < 13)
		edit_file(all, synced_paths[rng_below(r, EXTRA_FILE)], value);
	else if (choice < 17)
		edit_file(all, synced_paths[EXTRA_FILE],
		          head->files.at[EXTRA_FILE].serial != 0 ? (struct synced_value){0}
		                                                 : value);
	else if (choice < 18)
		edit_file(all, SYNCED_DIR "/.main.swp", value);
	else
		give_order(all, rng_permille(r, 300) ? SYNC_URGENT : SYNC_RETRY);
}

/* ---- the end ---- */

/* Returns the newest version that has never failed, or NULL. The candidates are the directory's current version, and
 * the last good version of each host. */
static const struct synced_version *find_newest_good(const struct sim_syncers *all)
{
	const struct synced_version *best = NULL;

	if (find_head(all) == NULL || !find_head(all)->has_failed)
		return find_head(all);
	for (const struct syncer *m = all->hosts; m < all->hosts + all->n; m++) {
		const struct synced_version *v = syncers_model_find(&all->model, m->stored.good.id);

		if (m->turns > 0 && v != NULL && !v->has_failed &&
		    (best == NULL || v->began > best->began))
			best = v;
	}
	return best;
}

static bool has_failed_anywhere(const struct sim_syncers *all, uint64_t id)
{
	for (const struct syncer *m = all->hosts; m < all->hosts + all->n; m++)
		if (m->turns > 0 && sync_report_failure(&m->stored, id) != NULL)
			return true;
	return false;
}

/* Whether a bad version has left some host broken. Only a new version can repair such a host, so the other hosts may
 * have to wait for that version. */
static bool has_lasting_damage(const struct sim_syncers *all)
{
	for (const struct syncer *m = all->hosts; m < all->hosts + all->n; m++)
		if (m->turns > 0 && m->stored.health == SYNC_BROKEN &&
		    (m->service.loaded.at[0].fails_on >> m->service.kind & 1) != 0)
			return true;
	return false;
}

static bool reports_lost_version(const struct syncers_model *model, const struct syncer *m)
{
	for (size_t i = 0; i < model->n_names; i++)
		if (model->names[i].writer == m &&
		    strstr(model->names[i].report.problem, "no longer has") != NULL)
			return true;
	return false;
}

static const char *find_wrong_version(const struct sim_syncers *all, const struct syncer *m)
{
	const struct synced_version *wanted = find_newest_good(all), *head = find_head(all);
	const struct sync_report *r = &m->stored;
	const struct synced_version *own = syncers_model_find(&all->model, r->good.id);

	if (head == NULL || (m->turns == 0 && sync_report_failure(r, head->id) != NULL))
		return NULL;
	if (m->turns == 0 || wanted == head)
		return own == head ? NULL : "a host lacks the present version";
	if (own != NULL && has_failed_anywhere(all, own->id) && r->settled.id != 0 &&
	    sync_report_failure(r, r->settled.id) == NULL && !synced_may_outlive_failure(own))
		return "a host keeps a rejected version";
	if (wanted == NULL || r->good.seen >= wanted->began ||
	    (reports_lost_version(&all->model, m) && EXCUSED(HISTORY_LACKS_PASSED_VERSION)))
		return NULL;
	return "a host lacks the newest version that has passed";
}

/* A host on which the last good version fails does not record that the present one fails too. */
static bool fails_without_veto(const struct sim_syncers *all, const struct syncer *m)
{
	return sync_report_failure(&m->stored, all->model.board.last_good.id) != NULL &&
	       (find_head(all)->files.at[0].fails_on >> m->service.kind & 1) != 0;
}

static const char *find_lag(const struct sim_syncers *all, const struct syncer *m)
{
	const struct sync_report *r = &m->stored;
	const char *lag;

	if (!m->is_idle || r->testing.id != 0)
		return "a host is busy";
	if (m->is_edited && r->good_copy != 0)
		return "a host keeps a local edit";
	if (m->service.sick_until_us > all->model.sim->now_us ||
	    (r->health == SYNC_HEALTHY) != service_works(&m->service))
		return "a host has not noticed the state of its service";
	lag = find_wrong_version(all, m);
	if (lag == NULL ||
	    ((r->health != SYNC_HEALTHY || fails_without_veto(all, m)) &&
	     EXCUSED(SICK_HOST_CANNOT_TEST)) ||
	    (has_lasting_damage(all) && EXCUSED(DAMAGED_HOST_KEEPS_TURN)))
		return NULL;
	return lag;
}

static const char *find_first_lag(const struct sim_syncers *all)
{
	const char *lag = NULL;

	for (unsigned i = 0; lag == NULL && i < all->n; i++)
		lag = find_lag(all, &all->hosts[i]);
	return lag;
}

static const char *find_work(const struct sim *s)
{
	const struct sim_syncers *all = s->syncers;

	if (all->last_serial == 0)
		return find_first_lag(all) != NULL ? find_first_lag(all) : "the person is busy";
	for (const struct syncer *m = all->hosts + 1; m < all->hosts + all->n; m++) {
		if (m->service.loaded.at[0].serial != all->last_serial || !m->is_idle)
			return "a good version does not reach all running hosts";
		if (syncer_count_copies(m) != 1)
			return "a host keeps an old copy";
	}
	return NULL;
}

/* Remove one host name that no agent uses but that blocks the rollout, as `raftctl rollout` advises. A clone, or a host
 * that lost its disk, may have left such a name behind. Returns whether a request was sent. */
static bool forget_unused_name(struct sim_syncers *all)
{
	struct cluster cluster = cluster_of_answers(send_order, all);
	struct syncers_model *model = &all->model;

	syncers_model_read_board(model);
	for (const struct syncer *m = all->hosts; m < all->hosts + all->n; m++)
		if (!m->stays_down && syncers_model_find_host(model, m) == NULL)
			return false;
	for (struct synced_name *n = model->names; n < model->names + model->n_names; n++) {
		struct sync_host *h = sync_board_find(&model->board, n->name);

		if (h == NULL || sync_host_is_up(h) ||
		    !(sync_host_uses_turn(h) || sync_host_is_unknown(h)) ||
		    !EXCUSED(DAMAGED_HOST_KEEPS_TURN))
			continue;
		sim_trace(model->sim, "sync: a person forgets %s", h->name);
		syncers_model_forget(model, n);
		(void)sync_forget_hosts(&cluster, SYNCED_DIR, &model->board, &h, 1);
		cluster_drop_replies(&cluster);
		return true;
	}
	return false;
}

static void begin_last_version(struct sim_syncers *all)
{
	const uint64_t choice = rng_below(&all->model.sim->rng, 3);
	bool is_settled = true;

	all->last_serial = ++all->serial;
	all->hosts[0].stays_down = true;
	syncer_crash(&all->hosts[0]);
	for (const struct syncer *m = all->hosts; m < all->hosts + all->n; m++)
		is_settled &= m->stored.good.id != 0 && m->stored.good.id == m->stored.settled.id &&
		              m->stored.health == SYNC_HEALTHY &&
		              !sync_is_behind(&all->model.board, &m->stored);
	/* If a service fails for an unrelated reason during a rollout, or just after a rollback, the version gets the
	 * blame, and the host blocks the others. The last version must then also repair the services. */
	all->needs_cure = (choice == 0 && EXCUSED(SICK_HOST_CANNOT_TEST)) ||
	                  ((!is_settled || all->hosts[1].stored.suspect != 0) &&
	                   EXCUSED(DAMAGED_HOST_KEEPS_TURN));
	for (unsigned i = 1; i < all->n; i++)
		if (choice == 0 || (choice == 1 && i == 1))
			all->hosts[i].service.sick_until_us = UINT64_MAX;
	sim_trace(all->model.sim, "sync: the last version follows; %s sick",
	          choice == 0   ? "all are"
	          : choice == 1 ? "one is"
	                        : "none is");
}

/* sync does not start units that have crashed, so a version may be unable to pass while no service runs. */
static bool needs_urgent_order(const struct sim_syncers *all)
{
	bool are_all_down = true, is_holder_down = false;

	for (const struct syncer *m = all->hosts + 1; m < all->hosts + all->n; m++) {
		are_all_down &= m->turns == 0 || m->service.is_down;
		is_holder_down |= m->service.is_down && m->stored.health == SYNC_BROKEN &&
		                  m->stored.suspect == 0;
	}
	return (are_all_down || is_holder_down) && !find_head(all)->is_urgent &&
	       EXCUSED(SICK_HOST_CANNOT_TEST);
}

static void act(void *syncers)
{
	struct sim_syncers *all = syncers;
	const struct synced_version *head = find_head(all);

	if (!all->model.sim->calm) {
		change_something(all);
		return;
	}
	for (unsigned i = 0; i < all->n; i++)
		repair_service(&all->hosts[i]);
	if (forget_unused_name(all))
		return;
	if (all->last_serial == 0 && find_first_lag(all) == NULL)
		begin_last_version(all);
	if (all->last_serial != 0 && (head == NULL || head->files.at[0].serial != all->last_serial))
		deploy_value(all,
		             (struct synced_value){all->last_serial, .cures = all->needs_cure});
	else if (all->last_serial != 0 && needs_urgent_order(all))
		give_order(all, SYNC_URGENT);
	else
		on_done(all, NULL);
}

/* ---- the load ---- */

static uint64_t draw_clock_rate(struct sim *s)
{
	return rng_between(&s->rng, EXCUSED(CLOCKS_KEEP_PACE) ? 910 : 300,
	                   EXCUSED(FAST_CLOCK_SHORTENS_TIMES) ? 1100 : 3000);
}

static void start_syncers(struct sim_load *load)
{
	struct sim *s = load->sim;
	struct sim_syncers *all = s->syncers = mem_zalloc(sizeof(*all));
	const uint64_t crash_permille =
	        s->plan.slow_entries != 0 && EXCUSED(SLOW_ENTRIES_RUN_ALONE)
	                ? 0
	                : max_u64(rng_below(&s->rng, 12), s->plan.host_fault / 3);
	const uint64_t style = rng_below(&s->rng, 4);

	all->n = (unsigned)rng_between(&s->rng, 3, SYNCERS_MAX);
	all->model.sim = s;
	all->model.turns = (unsigned)s->plan.sync_turns;
	all->model.hosts = all->hosts;
	all->model.n_hosts = all->n;
	all->model.canary_ms =
	        rng_permille(&s->rng, 500) ? (uint32_t)rng_between(&s->rng, 30, 300) : 0;
	all->model.few_hosts =
	        rng_permille(&s->rng, 500) ? SYNC_FEW_HOSTS : (uint32_t)rng_below(&s->rng, 4);
	all->mishap_permille = (unsigned)rng_below(&s->rng, 500);
	all->pause_us = rng_between(&s->rng, 200000, 1500000);
	for (unsigned i = 0; i < all->n; i++) {
		all->hosts[i] =
		        (struct syncer){load_add_host(load, "syncer", i, draw_clock_rate(s)),
		                        &all->model,
		                        i,
		                        i == SYNCERS_MAX - 1 ? 0 : all->model.turns,
		                        .crash_permille = crash_permille,
		                        .machine = i % 2 == 0 ? i + 1 : 0};
		all->hosts[i].service = (struct sim_service){.host = all->hosts[i].host,
		                                             .kind = i,
		                                             .is_restarted = style > 1,
		                                             .has_no_unit = style > 2};
		host_after(all->hosts[i].host, rng_below(&s->rng, i == 0 ? s->plan.run_us : 1000),
		           syncer_boot, &all->hosts[i]);
	}
	all->hosts[all->n].host = load_add_host(load, "syncer", all->n, 1000);
	all->person = load_add_host(load, "sync admin", 0, 1000);
	host_boot(all->person, &(struct client_opts){.session_timeout_ms = TIMEOUT_MS});
	host_after(all->person, 1, act, all);
}

static void check_syncers(struct sim *s, const struct store_cmd *cmd, const struct fs_result *res)
{
	if (load_is_new_command(s, cmd, res) && res->err == 0)
		syncers_model_apply(&s->syncers->model, cmd->op);
}

static void stop_syncers(struct sim *s)
{
	for (struct syncer *m = s->syncers->hosts; m < s->syncers->hosts + s->syncers->n; m++) {
		m->stays_down = true;
		syncer_crash(m);
	}
}

static void free_syncers(struct sim *s)
{
	syncers_model_free(&s->syncers->model);
	free(s->syncers);
}

const struct load_kind syncers_load = {
        .setting = PLAN_FIELD(sync_turns),
        .start = start_syncers,
        .check = check_syncers,
        .find_work = find_work,
        .stop = stop_syncers,
        .free = free_syncers,
};
