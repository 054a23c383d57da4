#include "machine.h"

#include <errno.h>
#include "../../base/clock.h"
#include "../../process/runner/runner.h"
#include "../directory/aside.h"
#include "../directory/drift.h"
#include "../directory/fetch.h"
#include "../directory/upkeep.h"
#include "consent.h"

#define INSPECT_MS 1000u

void machine_log(const struct machine *m, const char *fmt, ...)
{
	char text[3 * PATH_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	dialog_warn(m->caller->dialog, "%s: %s", m->request.key, text);
}

static void shell_log(void *machine, bool, const char *text)
{
	machine_log(machine, "%s", text);
}

/* ---- waiting ---- */

static bool has_lost_state(const struct machine *m)
{
	return !state_is_at_path(&m->state) || (!m->is_trial && state_has_other_owner(&m->state));
}

static void shell_wait(void *machine, uint64_t ms)
{
	struct machine *m = machine;
	const uint64_t now_ms = clock_mono_ms();

	if (now_ms >= m->inspected_ms + INSPECT_MS) {
		m->inspected_ms = now_ms;
		m->is_damaged |= has_lost_state(m);
	}
	if (sync_connection_refresh(&m->files, m->caller) && !m->is_trial)
		m->is_damaged = true;
	(void)connection_poll(m->connection, -1, (int)(ms < INSPECT_MS ? ms : INSPECT_MS));
}

static bool shell_must_stop(void *machine)
{
	const struct machine *m = machine;

	return runner_stop_signal() != 0 || m->is_damaged || m->refusal.code != 0;
}

static bool shell_must_abort(void *machine)
{
	return steps_must_abort(&((struct machine *)machine)->steps);
}

/* ---- the disk ---- */

static int shell_save(void *machine, struct fs_str report, struct rfs_err *err)
{
	struct machine *m = machine;
	struct copies *c = &m->view.copies;
	int rc;

	buf_clear(&c->report);
	buf_put(&c->report, report.p, report.len);
	rc = copies_commit(c);
	if (rc == 0 && sync_report_parse(report, &m->stored) && m->stored.testing.id == 0 &&
	    !m->is_trial)
		rescuer_dismiss(&m->rescuer);
	return state_explain(&m->state, rc, "save the state of", err);
}

static int get_consent(struct machine *m, const struct manifest *wanted, struct rfs_err *err)
{
	int rc = state_explain(&m->state, state_reopen_dir(&m->state), "open", err);

	if (rc == 0 && view_needs_consent(&m->view))
		return rfs_err_set(
		        err, -ENOTEMPTY,
		        "%s has files that sync did not create. Move those files elsewhere, "
		        "or add --force to let sync move them to a backup",
		        m->state.dir);
	if (rc == 0)
		rc = consent_to_names(&(struct consent){m->caller, &m->request, &m->view}, wanted,
		                      err);
	if (rc == RFS_ECONFIG || rc == -ECANCELED)
		m->refusal = *err;
	return rc;
}

/* Download a version, and store it in the state file under the number `copy`. Also check that the disk has space to put
 * its files into the local directory. A full disk is then reported as a problem of this host, and not later as a
 * failure of the version. */
static int shell_make_copy(void *machine, uint64_t copy, const struct sync_tree *t,
                           struct rfs_err *err)
{
	struct machine *m = machine;
	struct fetch f = {m->cluster, t, &m->state, .copies = &m->view.copies};
	int rc = fetch_names(&f, err);

	if (rc == 0 && (rc = get_consent(m, &f.files, err)) == 0)
		rc = fetch_contents(&f, m->request.owner, err);
	if (rc != 0) {
		manifest_free(&f.files);
		return rc;
	}
	if ((rc = copies_add(f.copies, copy, &f.files)) == 0)
		rc = upkeep_prepare_change(&m->view, m->shown, copy);
	m->is_damaged |= rc == RFS_ECORRUPT;
	return state_explain(&m->state, rc, "store the new version of", err);
}

static bool shell_are_equal(void *machine, uint64_t copy, uint64_t other)
{
	struct machine *m = machine;

	return copies_merge_if_equal(&m->view.copies, copy, other) &&
	       (other != m->shown || drift_is_absent(&m->view, other));
}

static int show_copy(struct machine *m, uint64_t copy, enum view_purpose purpose,
                     struct rfs_err *err)
{
	const int rc = view_show(&m->view, copy, purpose, err);

	m->is_damaged |= rc == RFS_ECORRUPT && m->is_shown;
	m->is_shown = rc == 0;
	m->shown = copy;
	return rc;
}

static int shell_show(void *machine, uint64_t copy, bool is_trial, struct rfs_err *err)
{
	struct machine *m = machine;
	int rc = is_trial ? rescuer_start(&m->rescuer, &m->view, &m->steps) : 0;

	if (rc != 0)
		return state_explain(&m->state, rc, "update", err);
	if (!m->is_shown || m->shown != copy)
		rc = show_copy(m, copy, is_trial ? VIEW_TRIAL : VIEW_LASTING, err);
	if (rc != 0)
		return rc;
	m->is_trial = is_trial;
	(void)state_lock(&m->state, STATE_READY);
	return 0;
}

static int shell_check_dir(void *machine, struct rfs_err *err)
{
	struct machine *m = machine;

	m->is_damaged |= has_lost_state(m);
	return m->is_damaged ? 0 : drift_check(&m->view, m->shown, err);
}

static int shell_repair_dir(void *machine, struct rfs_err *err)
{
	struct machine *m = machine;

	return show_copy(m, m->shown, VIEW_REPAIR, err);
}

static bool shell_shows_trial(void *machine)
{
	return ((const struct machine *)machine)->is_trial;
}

static bool is_listed(uint64_t number, const uint64_t *copies, size_t n)
{
	while (n > 0 && copies[n - 1] != number)
		n--;
	return n > 0;
}

static void shell_keep_only(void *machine, const uint64_t *copies, size_t n)
{
	struct machine *m = machine;
	struct copies *c = &m->view.copies;
	const bool has_good = m->stored.good_copy != 0;
	int rc;

	for (size_t i = 0; i < c->n; i++)
		if (c->at[i].number == 0 ? has_good : !is_listed(c->at[i].number, copies, n))
			c->at[i].number = COPY_RETIRED;
	if (has_good) {
		c->was_damaged = false;
		m->view.is_forced = m->request.may_replace;
	}
	rc = copies_sweep(c);
	/* If the only version still stored is the one that last passed its test, no rollback will return to the files
	 * that the user had in the local directory before the first sync. In that case, move those files to a permanent
	 * backup. */
	if (rc == 0 && has_good && c->n == 1)
		rc = aside_keep_for_good(&m->state);
	if (rc != 0)
		machine_log(m, "cannot clean up the state directory %s: %s", m->state.path,
		            rfs_strerror(rc));
}

static void shell_erase_files(void *machine, uint64_t copy,
                              bool (*is_destroyed)(void *arg, const char *path), void *arg)
{
	struct machine *m = machine;
	const int rc = upkeep_erase_files(&m->view, copy, is_destroyed, arg);

	if (rc != 0)
		machine_log(
		        m,
		        "'raftctl destroy' erased files in the cluster, but sync cannot erase this "
		        "host's copies of them (local directory %s): %s",
		        m->state.dir, rfs_strerror(rc));
}

/* ---- controlling the service, and running the user's commands ---- */

static enum sync_service shell_get_service(void *machine, enum sync_purpose purpose,
                                           struct rfs_err *err)
{
	return steps_get_service(&((struct machine *)machine)->steps, purpose, err);
}

static void shell_release_service(void *machine)
{
	unit_lock_release(&((struct machine *)machine)->steps.lock);
}

static bool shell_has_reloaded_last(void *machine)
{
	const struct machine *m = machine;

	return unit_lock_was_last(&m->steps.lock, m->state.dir);
}

static bool shell_was_stopped_by_user(void *machine)
{
	return steps_was_stopped_by_user(&((const struct machine *)machine)->steps);
}

static bool shell_has_running_part(void *machine)
{
	return ((const struct machine *)machine)->steps.unit.has_running_part;
}

static int shell_start_service(void *machine, struct rfs_err *err)
{
	return steps_start_service(&((struct machine *)machine)->steps, err);
}

/* Run --check on the new files before sync puts them into the local directory. This is done only if a program may be
 * watching that directory, because such a program would load the files unchecked. The check runs in a *preview*: a
 * private mount namespace with the new files (preview.h). This function is used only if sync does not run as root. The
 * caller repeats the check in the real directory.
 *
 * Without root, a preview needs a user namespace, which can itself make the check fail. So if the new files fail the
 * check, this function also checks the current files in a preview. It reports the failure only if the current files
 * pass. */
static int rehearse_check(struct machine *m, uint64_t copy, uint64_t version, struct rfs_err *err)
{
	const struct preview next = {&m->view, copy}, present = {&m->view, m->shown};

	if (!view_may_be_watched(&m->view) || !preview_is_possible(&next) ||
	    steps_check(&m->steps, version, &next, err) == 0)
		return 0;
	return steps_check(&m->steps, m->stored.good.number, &present, &(struct rfs_err){0}) == 0
	               ? err->code
	               : 0;
}

static int check_copy(struct machine *m, uint64_t copy, uint64_t version, struct rfs_err *err)
{
	const struct preview preview = {&m->view, copy};
	int rc;

	if (m->request.commands[SYNC_CHECK] == NULL)
		return 0;
	rc = state_explain(&m->state, view_survey(&m->view), "read", err);
	if (rc == 0 && geteuid() == 0 && preview_is_possible(&preview))
		return steps_check(&m->steps, version, &preview, err);
	if (rc == 0 && geteuid() != 0)
		rc = rehearse_check(m, copy, version, err);
	if (rc == 0)
		rc = shell_show(m, copy, true, err);
	return rc != 0 ? rc : steps_check(&m->steps, version, NULL, err);
}

/* The changes that --exec makes in the local directory are kept (drift.h). */
static int reload_service(struct machine *m, uint64_t version, enum sync_purpose purpose,
                          struct rfs_err *err)
{
	const int rc = steps_reload(&m->steps, version, purpose, err);

	if (m->view.has_reload && drift_note_reload(&m->view, m->shown, err) != 0)
		return err->code;
	return rc;
}

static int shell_run(void *machine, enum sync_step step, uint64_t copy,
                     const struct sync_version *v, enum sync_purpose purpose, struct rfs_err *err)
{
	struct machine *m = machine;

	if (step == SYNC_CHECK)
		return check_copy(m, copy, v->number, err);
	if (step == SYNC_HEALTH)
		return steps_check_health(&m->steps, v->number, purpose, err);
	return reload_service(m, v->number, purpose, err);
}

static void shell_log_health_output(void *machine)
{
	steps_show_health_output(&((struct machine *)machine)->steps);
}

/* ---- the network ---- */

static void shell_note_reach(void *machine)
{
	struct machine *m = machine;

	reach_note(&m->reach, m->connection);
}

static int shell_check_reach(void *machine, struct rfs_err *err)
{
	struct machine *m = machine;

	return reach_check(&m->reach, m->connection, err);
}

const struct sync_shell machine_shell = {
        .wait = shell_wait,
        .must_stop = shell_must_stop,
        .must_abort = shell_must_abort,
        .log = shell_log,
        .save = shell_save,
        .make_copy = shell_make_copy,
        .are_equal = shell_are_equal,
        .show = shell_show,
        .shows_trial = shell_shows_trial,
        .check_dir = shell_check_dir,
        .repair_dir = shell_repair_dir,
        .keep_only = shell_keep_only,
        .erase_files = shell_erase_files,
        .release_service = shell_release_service,
        .has_reloaded_last = shell_has_reloaded_last,
        .get_service = shell_get_service,
        .has_running_part = shell_has_running_part,
        .was_stopped_by_user = shell_was_stopped_by_user,
        .start_service = shell_start_service,
        .run = shell_run,
        .log_health_output = shell_log_health_output,
        .note_reach = shell_note_reach,
        .check_reach = shell_check_reach,
};
