#include "claim.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/clock.h"
#include "../core/confirm.h"
#include "disk.h"
#include "view.h"

#define KEY_NOTE     "key"
#define LOCK_POLL_MS 20u

/* A reload can restart the service, which can run --prepare. So --prepare never waits for the end of a test. */
static int take_locks(struct machine *m, struct rfs_err *err)
{
	const struct state_dir *s = &m->state;
	const bool prepares = m->options.mode == SYNC_PREPARE;
	const uint64_t end_ms = clock_mono_ms() + m->ctl->timeout_ms;
	int rc = prepares ? 0 : state_lock(s, STATE_AGENT);

	if (rc == -EAGAIN)
		return rfs_err_set(err, -EBUSY, "another sync already keeps %s", s->dir);
	while ((rc = state_lock(s, STATE_WRITER)) == -EAGAIN || state_is_locked(s, STATE_RESCUE)) {
		if (prepares && state_is_locked(s, STATE_READY) &&
		    (state_is_locked(s, STATE_AGENT) || state_is_locked(s, STATE_RESCUE)) &&
		    (view_is_own(s) || !view_is_empty(s)))
			return -EALREADY;
		if (ctl_interrupted() || (prepares && clock_mono_ms() >= end_ms))
			return rfs_err_set(err, -EBUSY,
			                   "another sync keeps %s, and has no version yet", s->dir);
		ctl_turn(m->ctl, LOCK_POLL_MS);
	}
	return state_explain(s, rc, "lock", err);
}

static int get_consent(struct machine *m, const char *fact, const char *fate, struct rfs_err *err)
{
	if (m->options.may_replace)
		return 0;
	if (!isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
		return rfs_err_set(
		        err, RFS_ECONFIG, "%s %s. Choose another directory, or add %s. %s",
		        m->state.dir, fact,
		        m->options.file.path != NULL ? "the line 'force = yes'" : "--force", fate);
	machine_log(m, "%s %s. %s", m->state.dir, fact, fate);
	m->options.may_replace = ctl_user_agrees(m->ctl, "Replace them?");
	return m->options.may_replace ? 0 : rfs_err_set(err, -ECANCELED, "nothing was changed");
}

static int save_stored(struct machine *m, struct rfs_err *err)
{
	struct buf text = {0};
	int rc;

	sync_report_put(&text, &m->stored);
	rc = machine_shell.save(m, fs_str_of_buf(&text), err);
	buf_free(&text);
	return rc;
}

static int bind_to_key(struct machine *m, struct rfs_err *err)
{
	const struct state_dir *s = &m->state;
	const struct state_note key = {.first =
	                                       XXH3_64bits(m->options.key, strlen(m->options.key))};
	const uint64_t old = state_get_note(s, KEY_NOTE).first;

	if (old != 0 && old != key.first) {
		char fact[FS_PATH_BYTES_MAX + 128];

		(void)snprintf(fact, sizeof(fact),
		               "has the files of another KEY than '%s'. First check that this key "
		               "is right",
		               m->options.key);
		if (view_is_own(s) && get_consent(m, fact, "The files will be removed", err) != 0)
			return err->code;
		m->stored = (struct sync_report){.instance = clock_random_u64() | 1};
		if (save_stored(m, err) != 0)
			return err->code;
	}
	return state_explain(s, state_set_note(s, KEY_NOTE, key), "save the state of", err);
}

/* Whether sync has made DIR, although the state directory does not say so. A restore from a backup has that effect. */
static bool is_recognized(const struct machine *m)
{
	return m->identity == disk_identity(AT_FDCWD, m->state.dir) ||
	       (m->stored.good_copy != 0 && copies_have_sum(&m->state, view_digest(&m->state)));
}

int claim_dir(struct machine *m, struct rfs_err *err)
{
	struct state_dir *s = &m->state;
	const uint64_t instance = m->stored.instance;
	int rc = state_open(s, m->options.dir, m->options.is_in_place, err);

	if (rc != 0)
		return rc;
	s->is_forced = m->options.may_replace;
	rc = take_locks(m, err);
	if (!state_load_report(s, &m->stored))
		m->stored.instance = instance;
	if (rc != 0)
		return rc;
	if (view_is_foreign(s) && is_recognized(m))
		(void)view_claim(s);
	if (view_is_foreign(s))
		rc = get_consent(m, "has files that sync has not made",
		                 "They will be kept under another name", err);
	if (rc == 0 && !view_is_own(s))
		rc = state_explain(s, copies_keep_closed(s), "save the state of", err);
	if (rc != 0)
		state_remove_unused(s);
	return rc != 0 ? rc : bind_to_key(m, err);
}

static int repair_copies(struct machine *m, struct rfs_err *err)
{
	struct sync_report *r = &m->stored;
	const bool lacks_good = r->good_copy != 0 && !view_repair_copy(&m->state, r->good_copy);
	const bool lacks_settled =
	        r->settled_copy != 0 && !view_repair_copy(&m->state, r->settled_copy);

	if (lacks_good) {
		machine_log(m, "the copy in %s is damaged, and will be fetched again",
		            m->state.path);
		r->good = (struct sync_version){0};
		r->good_copy = 0;
	}
	if (lacks_settled)
		r->settled_copy = 0;
	if (r->good_copy == 0 &&
	    state_explain(&m->state, view_adopt(&m->state), "write a copy of", err) != 0)
		return err->code;
	return lacks_good || lacks_settled ? save_stored(m, err) : 0;
}

int claim_restore_dir(struct machine *m, struct rfs_err *err)
{
	const struct sync_report *r = &m->stored;
	int rc = repair_copies(m, err);
	const bool differs = r->good_copy != 0 && !view_shows(&m->state, r->good_copy);

	if (rc == 0)
		rc = machine_shell.show(m, r->good_copy, false, err);
	if (rc != 0 || !differs)
		return rc;
	machine_log(m, "restored %s, which %s", m->state.dir,
	            r->testing.id != 0 ? "had the files of an interrupted test"
	                               : "was changed on this host");
	/* After an interrupted test, the agent reloads. */
	if (r->testing.id == 0 && m->options.mode != SYNC_PREPARE &&
	    steps_reload_good(&m->steps, r->good.number, err) != 0)
		machine_log(m, "%s", err->msg);
	return 0;
}
