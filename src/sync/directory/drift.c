#include "drift.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <xxhash.h>

/* Whether the only change to the file `found` is a chown to the owner and group of the local directory DIR. Returns
 * false if DIR belongs to root. sync does not revert such a chown: systemd can chown a whole tree to the user of a
 * service, and the service may be unable to read the files otherwise. */
static bool has_only_owner_of_dir(const struct view *v, const struct entry *found,
                                  struct entry expected)
{
	expected.attr.uid = v->found.at[0].attr.uid;
	expected.attr.gid = v->found.at[0].attr.gid;
	return expected.attr.uid != 0 && entry_is_equal(found, &expected);
}

static int compare_files(const struct view *v, const struct manifest *files, struct rfs_err *err)
{
	const char *first = NULL;
	size_t n = 0;

	for (size_t i = 1; i < files->n; i++) {
		const struct entry *e = &files->at[i], *found = manifest_find(&v->found, e->path);
		const struct entry *expected = v->reloaded.n > 0 && !e->is_borrowed
		                                       ? manifest_find(&v->reloaded, e->path)
		                                       : e;

		if (expected != NULL && !entry_is_equal(found, expected) &&
		    !has_only_owner_of_dir(v, found, *expected) && n++ == 0)
			first = e->path;
	}
	if (first == NULL)
		return 0;
	return rfs_err_set(err, -ESTALE, "%s/%s was %s on this host%s", v->state->dir, first,
	                   manifest_find(&v->found, first) != NULL ? "changed" : "removed",
	                   n > 1 ? ", and other files differ too" : "");
}

int drift_check(struct view *v, uint64_t copy, struct rfs_err *err)
{
	const int rc = state_explain(v->state, view_survey(v), "read", err);

	return rc != 0 ? rc : compare_files(v, copies_get_files(&v->copies, copy), err);
}

bool drift_is_absent(struct view *v, uint64_t copy)
{
	const struct change c = view_plan(v, copies_get_files(&v->copies, copy));

	if (drift_check(v, copy, &(struct rfs_err){0}) != 0)
		return false;
	for (size_t i = 0; i < v->found.n; i++)
		if (change_removes(&c, &v->found.at[i]) &&
		    manifest_find(&v->reloaded, v->found.at[i].path) == NULL)
			return false;
	return true;
}

/* ---- changes made by the reload command ---- */

static uint64_t hash_dir(const struct view *v, uint64_t copy)
{
	uint64_t hash = copy;

	for (const struct entry *e = v->found.at + 1; e < v->found.at + v->found.n; e++) {
		const uint64_t parts[] = {e->attr.mode, e->data.size, e->data.hash};
		const bool is_own = copies_find_own(&v->copies, e->path) != NULL;

		if (is_own)
			hash = XXH3_64bits_withSeed(parts, sizeof(parts), hash);
		if (is_own || !v->state->is_shared)
			hash = XXH3_64bits_withSeed(e->path, strlen(e->path), hash);
	}
	return hash | 1;
}

static void accept_dir(struct view *v, uint64_t copy)
{
	for (size_t i = 0; i < v->found.n; i++)
		manifest_add_copy(&v->reloaded, &v->found.at[i]);
	v->copies.reloaded_hash = hash_dir(v, copy);
}

bool drift_recall_reload(struct view *v, uint64_t copy)
{
	if (v->copies.reloaded_hash == 0 || !v->has_reload || !view_has_version(v) ||
	    view_survey(v) != 0 || hash_dir(v, copy) != v->copies.reloaded_hash)
		return false;
	accept_dir(v, copy);
	return true;
}

static bool has_lost_all(const struct view *v, const struct manifest *files)
{
	for (size_t i = 1; i < files->n; i++)
		if (manifest_find(&v->found, files->at[i].path) != NULL)
			return false;
	return files->n > 1;
}

int drift_note_reload(struct view *v, uint64_t copy, struct rfs_err *err)
{
	const struct state_dir *s = v->state;
	const struct change c = view_plan(v, copies_get_files(&v->copies, copy));
	const bool was_removed = disk_identity(s->dir_fd, ".") != disk_identity(AT_FDCWD, s->dir);
	const int rc = view_survey(v);
	struct rfs_err change;

	manifest_free(&v->reloaded);
	v->copies.reloaded_hash = 0;
	if (c.wanted->n == 0 || (rc == 0 ? change_count_steps(&c) == 0 : !was_removed))
		return 0;
	if (rc == 0 && !has_lost_all(v, c.wanted)) {
		if (compare_files(v, c.wanted, &change) != 0)
			state_log(s,
			          "keeping a change that was made while the --exec command ran: %s",
			          change.msg);
		accept_dir(v, copy);
		/* Ignore errors. If the accepted changes are not saved, sync reverts them at its next start, and runs
		 * the reload command again. */
		(void)copies_commit(&v->copies);
		return 0;
	}
	/* The reload command emptied or removed the local directory DIR, so any files in DIR come from the service, and
	 * not from the user. Record DIR as a directory that sync manages, even if it was recreated. Otherwise
	 * view_show() would refuse to fill DIR. */
	(void)view_take_dir(v, c.wanted);
	if (view_show(v, copy, VIEW_REPAIR, err) != 0 && !was_removed)
		return err->code;
	if (!was_removed)
		return 0;
	return rfs_err_set(
	        err, -ECANCELED,
	        "%s was removed while the --exec command ran. If that directory is a "
	        "systemd unit's RuntimeDirectory, set RuntimeDirectoryPreserve=yes in that unit",
	        s->dir);
}
