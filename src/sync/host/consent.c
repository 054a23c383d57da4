#include "consent.h"

#include <errno.h>
#include <stdio.h>

static const char *name_force(const struct consent *c)
{
	return c->request->has_settings_file ? "the line 'force = yes'" : "--force or --yes";
}

/* Ask the user for confirmation. err->msg says which files sync would replace. */
static int ask_user(const struct consent *c, struct rfs_err *err)
{
	enum sync_answer answer = SYNC_AGREED;

	if (!c->view->is_forced)
		answer = c->caller->ask_to_replace(c->caller->ctx, err->msg);
	if (answer == SYNC_CANNOT_ASK)
		return RFS_ECONFIG;
	if (answer == SYNC_DECLINED)
		return rfs_err_set(err, -ECANCELED, "nothing was changed");
	c->view->is_forced = true;
	return 0;
}

int consent_to_foreign_dir(const struct consent *c, struct rfs_err *err)
{
	(void)rfs_err_set(err, RFS_ECONFIG,
	                  "%s has files that sync did not create. To leave them there, add %s. To "
	                  "move all of them to another directory, add %s",
	                  c->view->state->dir,
	                  c->request->has_settings_file ? "the line 'in-place = yes'"
	                                                : "--in-place",
	                  name_force(c));
	return ask_user(c, err);
}

int consent_to_other_key(const struct consent *c, struct rfs_err *err)
{
	(void)rfs_err_set(
	        err, RFS_ECONFIG,
	        "%s was previously synced from a KEY other than '%s'. If you meant to sync "
	        "this new KEY, choose another local directory, or add %s to remove the "
	        "existing files",
	        c->view->state->dir, c->request->key, name_force(c));
	return ask_user(c, err);
}

static bool has_new_names(const struct copies *copies, const struct manifest *wanted)
{
	for (size_t i = 1; i < wanted->n; i++) {
		const struct entry *own = copies_find_own(copies, wanted->at[i].path);

		if (own == NULL || entry_is_dir(own) != entry_is_dir(&wanted->at[i]))
			return true;
	}
	return false;
}

int consent_to_names(const struct consent *c, const struct manifest *wanted, struct rfs_err *err)
{
	struct view *v = c->view;
	const struct change change = view_plan(v, wanted);
	const char *first = NULL;
	char more[64] = "";
	size_t n = 0;

	if (!v->state->is_shared || v->is_forced || !has_new_names(&v->copies, wanted))
		return 0;
	if (state_explain(v->state, survey_take(&v->found, v->state->dir_fd, &v->copies, wanted),
	                  "read", err) != 0)
		return err->code;
	for (size_t i = 0; i < v->found.n; i++)
		if (change_collides(&change, &v->found.at[i]) && n++ == 0)
			first = v->found.at[i].path;
	if (first == NULL)
		return 0;
	if (n > 1)
		(void)snprintf(more, sizeof(more), " (one of %zu conflicting files)", n);
	(void)rfs_err_set(err, view_has_version(v) ? -EEXIST : RFS_ECONFIG,
	                  "the new version would replace %s/%s%s, which sync did not create. Move "
	                  "it away, or add %s to let sync move the conflicting files to a backup",
	                  v->state->dir, first, more, name_force(c));
	return err->code == -EEXIST ? -EEXIST : ask_user(c, err);
}
