/* Puts the files of a *copy* (a version that is stored on this host) into the local directory DIR, as plain files. DIR
 * then *shows* that copy. Each change starts by scanning DIR (survey.h), so the same code loads a version, rolls back,
 * and repairs DIR after a crash or a local edit.
 *
 * If several files change, the new tree is built next to DIR, and the two are swapped atomically. DIR is updated in
 * place instead if it is shared with other programs (state.h), or if a program would keep using the old directory
 * (holders.h).
 *
 * sync does not switch versions with a symbolic link, because that raises no inotify event for the files, and because
 * links change the meaning of "..". Nor does sync bind-mount a version on DIR to test it, because a service with
 * private mounts would not see that mount.
 *
 * Errors: -errno; RFS_ECORRUPT: the copy is damaged. */
#ifndef RFS_SYNC_DIRECTORY_VIEW_H
#define RFS_SYNC_DIRECTORY_VIEW_H

#include "state.h"
#include "survey.h"

struct view {
	/* The caller sets these: */
	struct state_dir *state;
	bool is_forced;  /* files that sync did not create may be set aside, as with --force */
	bool has_reload; /* --exec is set; without it, the service must detect changes itself */

	struct copies copies;
	struct manifest found; /* the result of the last scan of the local directory */
	/* The contents of the local directory after the last reload command (--exec), if that command changed any files
	 * there (drift.h). Otherwise empty. */
	struct manifest reloaded;
	bool has_changed; /* sync has changed the local directory since view_open() */
};

[[nodiscard]] int view_open(struct view *v);
void view_close(struct view *v); /* call this even if view_open() failed */

bool view_is_empty(const struct view *v);
bool view_has_version(const struct view *v);
/* Whether the local directory is *foreign*: sync is set up to replace it as a whole, but it contains files that sync
 * did not put there. A directory that sync shares with other programs (--in-place) is never foreign. */
bool view_is_foreign(const struct view *v);
/* Whether the user must agree before sync moves the files of the local directory to a backup. That is so if
 * view_is_foreign() is true, unless --force is set or every path in the directory belongs to the current version. */
bool view_needs_consent(struct view *v);
[[nodiscard]] int view_survey(struct view *v);
/* Returns the change that turns the local directory, as view_survey() last found it, into the tree `wanted`. */
struct change view_plan(struct view *v, const struct manifest *wanted);
/* Record the local directory as sync's own. If it was not, it gets the owner and mode that `files` has for it. */
[[nodiscard]] int view_take_dir(struct view *v, const struct manifest *files);
/* Whether a program may load files as soon as they appear in the local directory. Call view_survey() first. */
bool view_may_be_watched(const struct view *v);

enum view_purpose {
	VIEW_TRIAL,
	/* The version is not under test. Loading it may use the disk space that is reserved for a rollback. */
	VIEW_LASTING,
	VIEW_REPAIR, /* Like VIEW_LASTING, but does not remove files in the local directory that sync did not create. */
};
/* Put the files of the stored version `copy` into the local directory. If `copy` is 0 and no stored version has that
 * number, restore the files that the user had there before the first sync. */
[[nodiscard]] int view_show(struct view *v, uint64_t copy, enum view_purpose purpose,
                            struct rfs_err *err);

#endif
