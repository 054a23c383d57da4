/* Lets DIR show a copy, as plain files. Each change begins with a survey, so one rule loads a version, rolls back, and
 * repairs DIR after a crash or an edit.
 *
 * A change of several files is built beside DIR, and exchanged with it in one step. It is made in place instead if DIR is
 * shared (state.h), or if a program would lose DIR (holders.h).
 *
 * Rejected: symbolic links, because a change then sends no event for the file, and ".." changes its meaning. Also
 * rejected: a bind mount for a trial, which a service with private mounts would not see.
 *
 * Errors: -errno; RFS_ECORRUPT: the copy is damaged. */
#ifndef RFS_RAFTCTL_SYNC_VIEW_H
#define RFS_RAFTCTL_SYNC_VIEW_H

#include "holders.h"
#include "state.h"
#include "survey.h"

struct view {
	/* The caller sets these: */
	struct state_dir *state;
	bool is_forced;  /* a foreign DIR may be replaced */
	bool has_reload; /* otherwise the service must notice a change by itself */

	struct copies copies;
	struct manifest found;    /* the last survey */
	struct manifest reloaded; /* DIR after the last reload, if that has changed it (drift.h) */
	struct holders logged;
	bool has_changed; /* DIR, since view_open() */
};

int view_open(struct view *v);
void view_close(struct view *v); /* also after an error */

bool view_is_empty(const struct view *v);
bool view_has_version(const struct view *v);
/* Whether DIR is not shared, but has only files of the user. */
bool view_is_foreign(const struct view *v);
/* Whether such a DIR may not be set aside. One that has only the names of the present version may. */
bool view_needs_consent(struct view *v);
int view_survey(struct view *v);
/* The change from the last survey to `wanted`. */
struct change view_plan(struct view *v, const struct manifest *wanted);
/* Why a program may notice each change of DIR at once; "": none does. Needs a survey. */
struct holders view_find_holders(const struct view *v);

enum view_purpose {
	VIEW_TRIAL,
	VIEW_LASTING, /* may use up the reserve */
	VIEW_REPAIR,  /* the same, and the files of other programs stay */
};
/* If there is no copy 0, that stands for the user's files. */
int view_show(struct view *v, uint64_t copy, enum view_purpose purpose, struct rfs_err *err);

#endif
