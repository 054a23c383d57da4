#include "claim.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>
#include "../../base/clock.h"
#include "../directory/aside.h"
#include "../directory/drift.h"
#include "../directory/migrate.h"
#include "../directory/upkeep.h"
#include "consent.h"

#define LOCK_POLL_MS 20u

/* Read the state file again, because another process may have changed it. */
static int load_state(struct machine *m, struct rfs_err *err)
{
	const uint64_t instance = m->stored.instance;
	int rc;

	view_close(&m->view);
	rc = state_reopen_dir(&m->state);
	if (rc == 0 && (rc = view_open(&m->view)) == 0 && migrate_is_due(&m->state))
		rc = migrate_read_report(&m->view);
	if (!sync_report_parse(fs_str_of_buf(&m->view.copies.report), &m->stored))
		m->stored.instance = instance;
	return state_explain(&m->state, rc, "read the state of", err);
}

static bool has_files_for_service(struct machine *m)
{
	return load_state(m, &(struct rfs_err){0}) == 0 &&
	       (view_has_version(&m->view) || m->stored.good_copy != 0 || !view_is_empty(&m->view));
}

/* Lock the state file. If another sync process holds the lock, wait for it.
 *
 * `sync --prepare` does not wait if the local directory already has usable files, because waiting could deadlock: the
 * other sync may be restarting the service that reads these files, and systemd starts that service only after `sync
 * --prepare` has exited. */
static int take_locks(struct machine *m, struct rfs_err *err)
{
	const struct state_dir *s = &m->state;
	const bool prepares = m->request.mode == SYNC_PREPARE;
	const uint64_t end_ms = clock_mono_ms() + m->cluster->timeout_ms;
	int rc = prepares ? 0 : state_lock(s, STATE_AGENT);

	if (rc == -EAGAIN)
		return rfs_err_set(err, -EBUSY, "another sync already manages %s", s->dir);
	while ((rc = state_lock(s, STATE_WRITER)) == -EAGAIN || state_is_locked(s, STATE_RESCUE)) {
		if (prepares && state_is_locked(s, STATE_READY) &&
		    (state_is_locked(s, STATE_AGENT) || state_is_locked(s, STATE_RESCUE)) &&
		    has_files_for_service(m))
			return -EALREADY;
		if (interrupts_pending() || (prepares && clock_mono_ms() >= end_ms))
			return rfs_err_set(
			        err, -EBUSY,
			        "another sync manages %s, but has not loaded a version yet",
			        s->dir);
		cluster_turn(m->cluster, LOCK_POLL_MS);
	}
	return state_explain(s, rc, "lock", err);
}

static int open_and_lock(struct machine *m, struct rfs_err *err)
{
	struct state_dir *s = &m->state;
	int rc;

	/* Retry if another process replaced or moved the state file while this process was waiting for the lock. */
	while ((rc = state_open(s, m->request.dir, m->request.is_in_place, err)) == 0 &&
	       (rc = take_locks(m, err)) == 0 && !state_is_at_path(s) && !interrupts_pending())
		state_close(s);
	return rc != 0 ? rc : load_state(m, err);
}

static int replace_state(struct machine *m, int from, struct rfs_err *err)
{
	const int rc = state_explain(&m->state, state_replace_file(&m->state, from),
	                             "save the state of", err);

	state_close(&m->state);
	return rc != 0 ? rc : open_and_lock(m, err);
}

/* Whether the current user wrote the state file, although another user owns it. That happens if systemd has changed the
 * file's owner.
 *
 * A state file of release 1.1.0 does not record who wrote it. For such a file, return true if sync is configured with a
 * systemd service. */
static bool has_written_state(const struct machine *m)
{
	if (m->view.copies.pack.sequence == 0)
		return !migrate_is_due(&m->state) || m->request.service != NULL;
	return m->view.copies.uid == geteuid();
}

static int share_dir(struct machine *m, struct rfs_err *err)
{
	struct copies *c = &m->view.copies;
	int rc = view_has_version(&m->view) && m->stored.good_copy != 0
	                 ? aside_keep_for_good(&m->state)
	                 : 0;

	for (size_t i = view_is_foreign(&m->view) ? 0 : c->n; i < c->n; i++)
		c->at[i].is_in_dir = false;
	if (rc == 0 && (rc = copies_commit(c)) == 0)
		rc = state_share(&m->state);
	return state_explain(&m->state, rc, "move the state of", err);
}

static int open_state(struct machine *m, struct rfs_err *err)
{
	struct state_dir *s = &m->state;
	int rc = open_and_lock(m, err);

	if (rc == 0 && state_has_other_owner(s))
		rc = has_written_state(m) ? replace_state(m, s->file_fd, err)
		                          : state_refuse_other_owner(s, err);
	if (rc == 0 && m->removed_state_fd > 0 && m->view.copies.pack.sequence == 0)
		rc = replace_state(m, m->removed_state_fd, err);
	if (rc == 0 && migrate_is_due(s))
		rc = state_explain(s, migrate_dir(&m->view), "upgrade the layout of", err);
	if (rc == 0 && m->request.is_in_place && !s->is_shared)
		rc = share_dir(m, err);
	return rc;
}

static int save_stored(struct machine *m, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0};

	sync_report_put(&text, &m->stored);
	return machine_shell.save(m, fs_str_of_buf(&text), err);
}

static int bind_to_key(struct machine *m, const struct consent *consent, struct rfs_err *err)
{
	const uint64_t key = XXH3_64bits(m->request.key, strlen(m->request.key));
	struct copies *c = &m->view.copies;
	const bool has_changed = c->key != 0 && c->key != key;

	if (has_changed &&
	    ((view_has_version(&m->view) && consent_to_other_key(consent, err) != 0) ||
	     state_explain(&m->state, upkeep_adopt_dir(&m->view), "write a copy of", err) != 0))
		return err->code;
	c->key = key;
	c->uid = geteuid();
	if (!has_changed)
		return 0;
	m->stored = (struct sync_report){.instance = clock_random_u64() | 1};
	return save_stored(m, err);
}

/* sync recognizes its own local directory by the directory's inode, which it records in `dir_id`. If the directory is
 * restored from a backup, it gets a new inode, and sync would mistake the synced files for files of the user. To avoid
 * that, update `dir_id` if the directory's files equal one of the versions that sync has stored. */
static void recognize_dir(struct machine *m)
{
	struct view *v = &m->view;

	if (m->stored.good_copy == 0 || !view_is_foreign(v) || view_survey(v) != 0)
		return;
	for (size_t i = 0; i < v->copies.n; i++)
		if (manifest_is_equal(&v->copies.at[i].files, &v->found))
			v->copies.dir_id = disk_identity(m->state.dir_fd, ".");
}

int claim_dir(struct machine *m, struct rfs_err *err)
{
	const struct consent consent = {m->caller, &m->request, &m->view};
	struct view *v = &m->view;
	struct stat st;
	int rc = open_state(m, err);

	if (m->removed_state_fd > 0)
		(void)close(m->removed_state_fd);
	m->removed_state_fd = 0;
	if (rc != 0)
		return rc;
	/* If the state file was damaged, sync no longer knows which files it created in the local directory. Act as
	 * with --force: move any conflicting files to a backup, instead of refusing to replace them. */
	if (v->copies.was_damaged) {
		machine_log(m, "%s/" STATE_FILE " was damaged", m->state.path);
		v->is_forced = true;
		v->copies.dir_id = copies_count_in_dir(&v->copies) > 0 ? v->copies.dir_id : 0;
	}
	recognize_dir(m);
	if (view_needs_consent(v) && (rc = consent_to_foreign_dir(&consent, err)) != 0) {
		state_remove_new(&m->state);
		return rc;
	}
	if (!m->state.is_shared && !view_has_version(v) && fstat(m->state.dir_fd, &st) == 0 &&
	    (st.st_mode & S_IXOTH) == 0)
		v->copies.closed = disk_attr_of(&st);
	return bind_to_key(m, &consent, err);
}

void claim_release_dir(struct machine *m)
{
	struct state_dir *s = &m->state;
	struct stat st;

	if (m->is_damaged && fstat(s->file_fd, &st) == 0 && st.st_nlink == 0) {
		m->removed_state_fd = s->file_fd;
		s->file_fd = -1;
	} else if (m->is_damaged && !state_is_at_path(s)) {
		machine_log(
		        m,
		        "a mount, an unmount or a move has changed where %s leads. The files and "
		        "the state at the previous location remain, including any secrets",
		        s->dir);
	}
	view_close(&m->view);
	state_close(s);
}

/* ---- restoring ---- */

static int repair_copies(struct machine *m, struct rfs_err *err)
{
	struct sync_report *r = &m->stored;
	struct view *v = &m->view;
	const bool has_report =
	        sync_report_parse(fs_str_of_buf(&v->copies.report), &(struct sync_report){0});
	const bool needs_good = r->good_copy != 0 || copies_find(&v->copies, 0) != NULL ||
	                        (!has_report && view_has_version(v));
	const bool lacks_settled = r->settled_copy != 0 && r->settled_copy != r->good_copy &&
	                           !upkeep_heal(v, r->settled_copy);
	const bool lacks_good = needs_good && !upkeep_heal(v, r->good_copy);

	if (!lacks_good && !lacks_settled)
		return 0;
	machine_log(m,
	            "a version that sync stored in %s is damaged, and will be fetched from the "
	            "cluster again",
	            m->state.path);
	r->settled_copy = 0;
	if (lacks_good) {
		r->good = (struct sync_version){0};
		r->good_copy = 0;
		if (state_explain(&m->state, upkeep_adopt_dir(v), "write a copy of", err) != 0)
			return err->code;
	}
	return save_stored(m, err);
}

int claim_restore_dir(struct machine *m, struct rfs_err *err)
{
	const struct sync_report *r = &m->stored;
	int rc = repair_copies(m, err);

	m->shown = r->good_copy;
	m->is_shown = rc == 0 && r->testing.id == 0 && drift_recall_reload(&m->view, m->shown);
	if (rc == 0)
		rc = machine_shell.show(m, r->good_copy, false, err);
	if (rc != 0 || r->good_copy == 0 || !m->view.has_changed)
		return rc;
	machine_log(m, "restored %s, which %s", m->state.dir,
	            r->testing.id != 0
	                    ? "still had the files of a version whose test was interrupted"
	                    : "had been changed locally");
	/* If sync was interrupted while it tested a version, sync_agent_run() reloads the service later, so do not
	 * reload the service here. */
	if (r->testing.id != 0)
		return 0;
	/* The agent reloads the service when it has an update slot. After --prepare, the service starts with the right
	 * files, but without the changes that --exec made to them (reloaded_hash != 0). */
	if (m->request.mode != SYNC_PREPARE || m->view.copies.reloaded_hash != 0)
		m->stored.is_edited = 1;
	return save_stored(m, err);
}
