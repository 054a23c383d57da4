#include "machine.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include "../../base/clock.h"
#include "../run/runner.h"
#include "cluster_calls.h"
#include "disk.h"
#include "view.h"

#define INSPECT_MS 1000u

void machine_log(const struct machine *m, const char *fmt, ...)
{
	char text[3 * PATH_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	(void)ctl_error(m->ctl, CTL_DONE, "%s: %s", m->options.key, text);
}

static void shell_log(void *machine, bool is_error, const char *text)
{
	(void)is_error;
	machine_log(machine, "%s", text);
}

/* ---- waiting ---- */

static uint64_t shell_now_ms(void *machine)
{
	(void)machine;
	return clock_mono_ms();
}

static bool is_anything_removed(const struct machine *m)
{
	const struct state_dir *s = &m->state;

	if (state_is_removed(s))
		return true;
	return m->shown != 0 &&
	       (!disk_has(s->fd, copy_name(m->shown).text) || (!m->was_empty && view_is_empty(s)));
}

static void shell_wait(void *machine, uint64_t ms)
{
	struct machine *m = machine;
	const uint64_t now_ms = clock_mono_ms();

	if (now_ms >= m->inspected_ms + INSPECT_MS) {
		m->inspected_ms = now_ms;
		m->is_damaged |= is_anything_removed(m);
	}
	if (connection_refresh(&m->connection, m->ctl) && !m->is_trial)
		m->is_damaged = true;
	(void)ctl_poll(m->ctl, -1, (int)(ms < INSPECT_MS ? ms : INSPECT_MS));
}

static bool shell_must_stop(void *machine)
{
	return runner_stop_signal() != 0 || ((struct machine *)machine)->is_damaged;
}

static bool shell_must_abort(void *machine)
{
	return steps_must_abort(&((struct machine *)machine)->steps);
}

/* ---- the disk ---- */

static int shell_save(void *machine, struct fs_str report, struct rfs_err *err)
{
	struct machine *m = machine;
	const int rc = state_save_report(&m->state, report);

	if (rc == 0 && sync_report_parse(report, &m->stored) && m->stored.testing.id == 0 &&
	    !m->is_trial)
		rescuer_dismiss(&m->rescuer);
	return state_explain(&m->state, rc, "save the state of", err);
}

/* This also builds the spare, so that a full disk is a problem of this host, and no failure of the version. */
static int shell_make_copy(void *machine, uint64_t copy, const struct sync_tree *t,
                           struct rfs_err *err)
{
	struct machine *m = machine;
	const struct state_dir *s = &m->state;
	const struct sync_cluster cluster = ctl_sync_cluster(m->ctl);
	int rc;

	if (!m->options.may_replace && view_is_foreign(s))
		return rfs_err_set(err, -ENOTEMPTY,
		                   "%s has files that sync has not made. Move them away", s->dir);
	if (m->shown != 0)
		(void)view_repair_copy(s, m->shown);
	rc = copy_fetch(s, copy, &cluster, t, m->options.owner, err);
	if (rc != 0 || view_shows(s, copy))
		return rc;
	return state_explain(s, view_build(s, copy), "write a copy of", err);
}

static bool shell_are_equal(void *machine, uint64_t copy, uint64_t other)
{
	const struct machine *m = machine;
	const struct state_dir *s = &m->state;

	return copy_sum(s, copy) == copy_sum(s, other) && copy_is_intact(s, other) &&
	       (other != m->shown || view_shows(s, other));
}

static void drop_copy_zero(const struct machine *m)
{
	char *aside = view_set_original_aside(&m->state);

	if (aside != NULL)
		machine_log(m, "the earlier files of %s are kept in %s", m->state.dir, aside);
	free(aside);
	copy_remove(&m->state, 0);
}

static int shell_show(void *machine, uint64_t copy, bool is_trial, struct rfs_err *err)
{
	struct machine *m = machine;
	const struct state_dir *s = &m->state;
	int rc = is_trial ? rescuer_start(&m->rescuer, s, &m->options) : 0;

	/* What the service has written into DIR during a test stays, if the version has passed. */
	if (rc == 0 && !(m->is_trial && !is_trial && m->shown == copy))
		rc = view_show(s, copy);
	if (rc != 0)
		return state_explain(s, rc, "change", err);
	m->shown = copy;
	m->is_trial = is_trial;
	m->was_empty = view_is_empty(s);
	m->identity = view_is_own(s) ? disk_identity(AT_FDCWD, s->dir) : 0;
	(void)state_lock(s, STATE_READY);
	if (copy != 0 && !is_trial)
		drop_copy_zero(m);
	return 0;
}

static bool shell_shows_trial(void *machine)
{
	return ((const struct machine *)machine)->is_trial;
}

static void shell_keep_only(void *machine, const uint64_t *copies, size_t n)
{
	const struct machine *m = machine;

	copies_keep_only(&m->state, copies, n);
	if (!m->is_trial)
		(void)disk_remove(m->state.fd, STATE_SPARE);
}

static void shell_erase_files(void *machine, uint64_t copy,
                              bool (*is_destroyed)(void *arg, const char *path), void *arg)
{
	struct machine *m = machine;
	const int rc = view_erase_files(&m->state, copy, copy == m->shown, is_destroyed, arg);

	if (rc != 0)
		machine_log(m, "cannot erase the destroyed files of %s: %s", m->state.dir,
		            rfs_strerror(rc));
}

/* ---- the commands ---- */

static enum sync_service shell_get_service(void *machine, enum sync_purpose purpose,
                                           struct rfs_err *err)
{
	return steps_get_service(&((struct machine *)machine)->steps, purpose, err);
}

static int shell_start_service(void *machine, struct rfs_err *err)
{
	return steps_start_service(&((struct machine *)machine)->steps, err);
}

static int check_copy(struct machine *m, uint64_t copy, uint64_t version, struct rfs_err *err)
{
	const bool has_check = m->options.commands[SYNC_CHECK] != NULL;
	const bool is_private = has_check && view_build(&m->state, copy) == 0 &&
	                        steps_can_check_privately(&m->steps);
	const int rc = has_check && !is_private ? shell_show(m, copy, true, err) : 0;

	return rc != 0 ? rc : steps_check(&m->steps, version, is_private, err);
}

static int shell_run(void *machine, enum sync_step step, uint64_t copy,
                     const struct sync_version *v, enum sync_purpose purpose, struct rfs_err *err)
{
	struct machine *m = machine;

	if (step == SYNC_CHECK)
		return check_copy(m, copy, v->number, err);
	if (step == SYNC_HEALTH)
		return steps_check_health(&m->steps, v->number, purpose, err);
	return steps_reload(&m->steps, v->number, purpose, err);
}

static void shell_log_health_output(void *machine)
{
	steps_print_health_output(&((struct machine *)machine)->steps);
}

/* ---- the network ---- */

static void shell_note_reach(void *machine)
{
	struct machine *m = machine;

	reach_note(&m->reach, m->ctl);
}

static int shell_check_reach(void *machine, struct rfs_err *err)
{
	struct machine *m = machine;

	return reach_check(&m->reach, m->ctl, err);
}

const struct sync_shell machine_shell = {
        .now_ms = shell_now_ms,
        .wait = shell_wait,
        .must_stop = shell_must_stop,
        .must_abort = shell_must_abort,
        .log = shell_log,
        .save = shell_save,
        .make_copy = shell_make_copy,
        .are_equal = shell_are_equal,
        .show = shell_show,
        .shows_trial = shell_shows_trial,
        .keep_only = shell_keep_only,
        .erase_files = shell_erase_files,
        .get_service = shell_get_service,
        .start_service = shell_start_service,
        .run = shell_run,
        .log_health_output = shell_log_health_output,
        .note_reach = shell_note_reach,
        .check_reach = shell_check_reach,
};
