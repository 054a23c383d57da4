#include "view.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/no_room.h"
#include "aside.h"
#include "holders.h"
#include "writer.h"

/* For more files than this, one syncfs(2) is faster than an fsync(2) of each. */
#define FLUSHES_MAX 64u

int view_open(struct view *v)
{
	v->has_changed = false;
	return copies_open(&v->copies, v->state->file_fd);
}

void view_close(struct view *v)
{
	copies_free(&v->copies);
	manifest_free(&v->found);
	manifest_free(&v->reloaded);
}

/* ---- inspecting DIR ---- */

static bool is_made(const struct view *v, int at, const char *name)
{
	const uint64_t id = disk_identity(at, name);

	return id != 0 && (id == v->copies.dir_id || id == v->copies.spare_id);
}

static bool is_own(const struct view *v)
{
	return v->state->is_shared || is_made(v, v->state->dir_fd, ".");
}

static int find_file(int at, const char *name, const struct stat *st, void *ctx)
{
	(void)at, (void)st, (void)ctx;
	return !state_is_reserved(name);
}

bool view_is_empty(const struct view *v)
{
	const int rc = disk_each(AT_FDCWD, v->state->dir, find_file, NULL);

	return rc == 0 || rc == -ENOENT;
}

bool view_has_version(const struct view *v)
{
	return is_own(v) && copies_count_in_dir(&v->copies) > 0;
}

bool view_is_foreign(const struct view *v)
{
	return !is_own(v) && !view_is_empty(v);
}

int view_survey(struct view *v)
{
	const int rc = state_reopen_dir(v->state);

	return rc != 0 ? rc : survey_take(&v->found, v->state->dir_fd, &v->copies, NULL);
}

bool view_needs_consent(struct view *v)
{
	if (v->is_forced || !view_is_foreign(v))
		return false;
	if (view_survey(v) != 0)
		return true;
	for (size_t i = 1; i < v->found.n; i++)
		if (copies_find_own(&v->copies, v->found.at[i].path) == NULL)
			return true;
	return false;
}

/* sync sets the owner and mode of the local directory only when a version changes them. Otherwise it would undo a
 * chmod or setfacl of the administrator. */
struct change view_plan(struct view *v, const struct manifest *wanted)
{
	bool keeps_top = wanted->n > 0 && view_has_version(v);

	for (const struct copy *c = v->copies.at; keeps_top && c < v->copies.at + v->copies.n; c++)
		keeps_top = !c->is_in_dir || entry_is_equal(c->files.at, wanted->at);
	return (struct change){&v->found, wanted, &v->copies, v->state->is_shared, keeps_top};
}

int view_take_dir(struct view *v, const struct manifest *files)
{
	const int rc = is_own(v) ? 0 : disk_set_attr(v->state->dir_fd, files->at[0].attr);

	if (rc == 0)
		v->copies.dir_id = disk_identity(v->state->dir_fd, ".");
	return rc;
}

bool view_may_be_watched(const struct view *v)
{
	return !v->has_reload || holders_find(v->state->dir, &v->found).text[0] != '\0';
}

/* ---- files that sync did not create ---- */

/* Whether the local directory's `e` is one that sync or the reload command has written. With `only_data`, the mode and
 * the owner may differ. */
static bool is_known(const struct view *v, const struct entry *e, bool only_data)
{
	for (size_t i = 0; i <= v->copies.n; i++) {
		const struct entry *known = manifest_find(
		        i < v->copies.n ? &v->copies.at[i].files : &v->reloaded, e->path);
		struct entry found = *e;

		if (known != NULL && only_data &&
		    (known->attr.mode & S_IFMT) == (e->attr.mode & S_IFMT))
			found.attr = known->attr;
		if (entry_is_equal(&found, known))
			return true;
	}
	return false;
}

/* A file that sync may not link or move cannot be deleted either, and discard_tree() keeps it. On a full disk, a rollback
 * matters more than the copy. */
static int save_entry(const struct view *v, const struct writer *w, enum aside_kind kind,
                      const struct entry *e)
{
	const bool has_data =
	        S_ISREG(e->attr.mode) || S_ISDIR(e->attr.mode) || S_ISLNK(e->attr.mode);
	const int rc = has_data ? aside_add_local(v->state, kind, e) : 0;

	if (rc != -EPERM && rc != -EACCES && rc != -EBUSY && rc != -EXDEV &&
	    !(is_no_room(rc) && w->lacks_space))
		return rc;
	state_log(v->state, "cannot save a copy of %s/%s: %s", v->state->dir, e->path,
	          rfs_strerror(rc));
	return 0;
}

static int finish_saving(const struct state_dir *s)
{
	const int rc = aside_finish_local(s, ASIDE_ADDED);

	return rc != 0 ? rc : aside_finish_local(s, ASIDE_EDITED);
}

/* Save the files that were added or edited on this host, and that the change would remove or replace. */
static int save_local_changes(const struct view *v, const struct writer *w)
{
	const struct state_dir *s = v->state;
	const struct change *c = w->change;
	const struct entry *saved = NULL;
	int rc = finish_saving(s); /* after a crash */

	for (const struct entry *e = v->found.at + 1; rc == 0 && e < v->found.at + v->found.n;
	     e++) {
		const struct entry *wanted = manifest_find(c->wanted, e->path);

		if (entry_is_equal(e, wanted) || (entry_is_dir(e) && entry_is_dir(wanted)) ||
		    entry_contains(saved, e->path))
			continue;
		if (!c->keeps_strangers && change_is_stranger(c, e)) {
			state_log(s, "removing %s/%s, which sync did not create", s->dir, e->path);
			rc = save_entry(v, w, ASIDE_ADDED, saved = e);
		} else if (!entry_is_dir(e) && copies_find_own(&v->copies, e->path) != NULL &&
		           !is_known(v, e, false)) {
			state_log(s, "discarding a local change to %s/%s", s->dir, e->path);
			rc = is_known(v, e, true) ? 0 : save_entry(v, w, ASIDE_EDITED, e);
		}
	}
	if (rc == 0)
		rc = finish_saving(s);
	return is_no_room(rc) && w->lacks_space ? 0 : rc;
}

static int add_displaced(const struct view *v, const struct change *c)
{
	const bool takes_all = !is_own(v);
	const struct entry *kept = NULL;
	int original = -1, rc = 0, closed;

	for (const struct entry *e = v->found.at + 1; rc == 0 && e < v->found.at + v->found.n;
	     e++) {
		if (entry_contains(kept, e->path))
			continue;
		if (takes_all ? entry_is_dir(e) && entry_is_dir(manifest_find(c->wanted, e->path))
		              : !change_collides(c, e))
			continue;
		if (original < 0 && (original = aside_open(v->state)) < 0)
			return original;
		kept = e;
		rc = aside_add(v->state, original, e);
	}
	closed = original >= 0 ? aside_close(v->state, original) : 0;
	return rc != 0 ? rc : closed;
}

static int set_displaced_aside(const struct view *v, const struct change *c)
{
	int rc = c->keeps_strangers || !is_own(v) ? add_displaced(v, c) : 0;

	if (rc == -EEXIST && (rc = aside_keep_for_good(v->state)) == 0)
		rc = add_displaced(v, c);
	return rc;
}

/* ---- swapping DIR with a new tree ---- */

/* Remove the tree `name` from the state directory. If that fails, move the tree to a backup instead (aside.h). A
 * rollback must not be blocked by something that sync cannot delete, such as an immutable file or another user's
 * directory. */
static int discard_tree(const struct state_dir *s, const char *name)
{
	const int rc = disk_remove(s->fd, name);

	if (rc == 0 || !disk_has(s->fd, name))
		return rc;
	state_log(s, "cannot remove all previous files of %s from sync's state directory: %s",
	          s->dir, rfs_strerror(rc));
	return aside_keep_dir(s, s->fd, name);
}

/* Clean up after sync has swapped a new directory tree with the local directory. The old tree is then left in the state
 * directory; if the swap was interrupted, the new tree may be left there instead. Remove the leftover tree if sync
 * created it, and forget its disk_identity(). Otherwise a directory that the user creates later could get the same
 * identity, and sync would mistake it for its own. */
static int remove_spare(struct view *v)
{
	const struct state_dir *s = v->state;
	int rc = discard_tree(s, STATE_SPARE);

	/* sync has a record of which trees it created, and copies_commit() below deletes the entry for this tree. Make
	 * the removal of the tree durable first. Otherwise the tree could reappear after a power failure, and sync
	 * would mistake it for the user's files. */
	if (rc == 0 && is_made(v, s->fd, STATE_ORIGINAL) &&
	    (rc = discard_tree(s, STATE_ORIGINAL)) == 0)
		rc = disk_result(fsync(s->fd));
	if (rc != 0)
		return rc;
	v->copies.dir_id = is_made(v, s->dir_fd, ".") ? disk_identity(s->dir_fd, ".") : 0;
	v->copies.spare_id = 0;
	return copies_commit(&v->copies);
}

static int exchange_with_dir(struct view *v, const char *name)
{
	struct state_dir *s = v->state;
	SCOPED(mem_free_text) char *dir = mem_printf("..%s", strrchr(s->dir, '/'));
	int rc = disk_result(renameat2(s->fd, name, s->fd, dir, RENAME_EXCHANGE));

	if (rc != 0 || (rc = state_reopen_dir(s)) != 0)
		return rc;
	/* Ignore errors, because sync may lack permission to read the parent directory. */
	(void)disk_flush_dir(s->fd, "..");
	return disk_result(fsync(s->fd));
}

static bool may_exchange(const struct view *v)
{
	const struct holder h = holders_find(v->state->dir, &v->found);

	if (h.text[0] != '\0')
		state_log(v->state, "updating %s in place, because %s", v->state->dir, h.text);
	/* A new overlay would keep showing the old directory, which sync then empties. */
	return h.text[0] == '\0' && state_is_at_path(v->state);
}

static enum writer_flush choose_flush(size_t flushes)
{
	return flushes > FLUSHES_MAX ? WRITER_FLUSH_ALL : WRITER_FLUSH_EACH;
}

/* Build the new tree in the state directory, and swap it with the local directory DIR. The old contents of DIR end up
 * in the state directory, normally as STATE_SPARE, which sync deletes without asking. If the old contents are the
 * user's own files, they are kept as STATE_ORIGINAL instead. */
static int exchange_dir(struct view *v, struct writer *w, struct copy *copy, size_t steps)
{
	const struct state_dir *s = v->state;
	const char *name = is_own(v) ? STATE_SPARE : STATE_ORIGINAL;
	const int spare = state_make_dir(s, STATE_SPARE);
	int rc;

	for (size_t i = 0; i < copy->files.n; i++)
		steps += entry_is_dir(&copy->files.at[i]);
	w->flush = choose_flush(steps);
	rc = spare < 0 ? spare : writer_build(w, spare);
	disk_close(spare);
	if (rc != 0)
		return rc;
	copy->is_in_dir = true;
	v->copies.spare_id = disk_identity(s->fd, STATE_SPARE);
	if ((rc = copies_commit(&v->copies)) == 0)
		rc = disk_result(renameat(s->fd, STATE_SPARE, s->fd, name));
	return rc != 0 ? rc : exchange_with_dir(v, name);
}

/* ---- updating DIR in place ---- */

static int update_dir(struct view *v, struct writer *w, struct copy *copy, size_t steps)
{
	const struct state_dir *s = v->state;
	const bool may_return = (s->is_shared || copy == NULL) && aside_exists(s);
	int rc = copy != NULL ? set_displaced_aside(v, w->change) : 0, closed;

	if (rc == 0 && copy != NULL && (rc = view_take_dir(v, &copy->files)) == 0) {
		copy->is_in_dir = true;
		rc = copies_commit(&v->copies);
	}
	if (rc == 0 && may_return && (w->successors = aside_open(s)) < 0)
		rc = w->successors;
	w->flush = choose_flush(steps);
	if (rc == 0 && is_own(v))
		rc = writer_update(w);
	/* Record that sync no longer owns the paths that it has just removed. This must happen before aside_restore()
	 * moves the user's original files back to those paths. */
	if (rc == 0) {
		copies_note_shown(&v->copies, copy != NULL ? copy->number : 0);
		/* On overlayfs, the first write gives the directory a new identity. */
		v->copies.dir_id = copy != NULL ? disk_identity(s->dir_fd, ".") : 0;
		rc = copies_commit(&v->copies);
	}
	if (w->successors < 0)
		return rc;
	if (rc == 0)
		rc = aside_restore(s, w->successors, w->change->wanted);
	closed = aside_close(s, w->successors);
	return rc != 0 ? rc : closed;
}

/* ---- writing a stored version into the local directory ---- */

/* Whether the exchange failed because this host does not allow it, as on overlayfs, or with a label that sync may not
 * set. */
static bool is_refusal(int rc)
{
	return rc == -EXDEV || rc == -EINVAL || rc == -EOPNOTSUPP || rc == -EPERM || rc == -EACCES;
}

/* Update the local directory, either by swapping it with a new tree, or in place, file by file. If only one file
 * changes, no swap is needed, because one rename is already atomic. */
static int change_dir(struct view *v, struct writer *w, struct copy *copy)
{
	const struct state_dir *s = v->state;
	const size_t steps = change_count_steps(w->change);
	const bool has_original = disk_has(s->fd, STATE_ORIGINAL), was_own = is_own(v);
	const bool suits_exchange = copy == NULL ? is_own(v) && has_original
	                            : is_own(v)  ? steps > 1
	                                         : !has_original;
	int rc;

	v->has_changed |= steps > 0 && (copy != NULL || is_own(v));
	if (steps > 0 && is_own(v) && (rc = save_local_changes(v, w)) != 0)
		return rc;
	if (w->change->keeps_strangers || w->lacks_space || !suits_exchange || !may_exchange(v)) {
		rc = update_dir(v, w, copy, steps);
	} else if ((rc = copy != NULL ? exchange_dir(v, w, copy, steps)
	                              : exchange_with_dir(v, STATE_ORIGINAL)) == 0) {
		copies_note_shown(&v->copies, copy != NULL ? copy->number : 0);
	} else if (is_refusal(rc) && s->dir_fd == w->dir && state_is_at_path(s)) {
		state_log(s, "updating %s in place, because it cannot be exchanged: %s", s->dir,
		          rfs_strerror(rc));
		if (was_own) /* on overlayfs, the attempt can give the directory a new identity */
			v->copies.dir_id = disk_identity(s->dir_fd, ".");
		if ((rc = remove_spare(v)) == 0)
			rc = update_dir(v, w, copy, steps);
	}
	if (rc == 0)
		rc = remove_spare(v);
	if (rc == 0 && steps > 0 &&
	    copy != NULL) /* touch the directory, for programs that watch only it or its parent */
		(void)futimens(s->dir_fd, NULL);
	return rc;
}

static int try_showing(struct view *v, uint64_t number, enum view_purpose purpose, bool lacks_space,
                       struct rfs_err *err)
{
	const struct state_dir *s = v->state;
	struct copy *copy = copies_find(&v->copies, number);
	int rc = copy != NULL || number == 0 ? view_survey(v) : RFS_ECORRUPT;
	struct change change = view_plan(v, copies_get_files(&v->copies, number));
	struct writer w = {&change, .successors = -1, .lacks_space = lacks_space};

	if (rc == 0 && copy == NULL && v->copies.pack.sequence == 0 && !aside_exists(s))
		/* There is nothing to restore, because sync has never changed the local directory. Return early,
		 * because the code below would write the state file for the first time, which fails on a full disk. */
		return 0;
	if (rc == 0 && copy != NULL && view_needs_consent(v))
		return rfs_err_set(err, -ENOTEMPTY,
		                   "%s was replaced by another directory, which has files that "
		                   "sync did not create. Move those files elsewhere, or add "
		                   "--force to let sync "
		                   "move them to a backup",
		                   s->dir);
	if (rc == 0 &&
	    copies_count_in_dir(&v->copies) > 1) /* a killed sync may have left unflushed changes */
		rc = disk_flush_all(s->dir_fd);
	if (rc == 0)
		rc = remove_spare(v);
	change.keeps_strangers |= purpose == VIEW_REPAIR && is_own(v);
	w.dir = s->dir_fd;
	if (rc == 0)
		rc = change_dir(v, &w, copy);
	if (rc != 0 && w.failed_path != NULL)
		return rfs_err_set(err, rc, "cannot update %s/%s: %s", s->dir, w.failed_path,
		                   rfs_strerror(rc));
	return state_explain(s, rc, "update", err);
}

int view_show(struct view *v, uint64_t copy, enum view_purpose purpose, struct rfs_err *err)
{
	int rc = try_showing(v, copy, purpose, false, err);

	if (is_no_room(rc) && purpose != VIEW_TRIAL) {
		(void)pack_set_reserve(&v->copies.pack, 0);
		rc = try_showing(v, copy, purpose, true, err);
	}
	manifest_free(&v->reloaded);
	return rc;
}
