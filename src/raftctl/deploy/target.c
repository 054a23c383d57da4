/* Reads the directory that a deployment will change. */
#include <errno.h>
#include <string.h>
#include "../core/identity.h"
#include "../keys/list_dir.h"
#include "deploy.h"

static int list_target_dir(struct deploy *d, struct deploy_name *dir);

static int add_old_name(struct deploy *d, struct deploy_name *dir, const struct ctl_entry *e)
{
	struct deploy_name *name = deploy_child(dir, fs_str_of(e->name));
	const int status = deploy_check_name(d, name, ++d->n_old);

	name->old = e->attr;
	if (status != CTL_DONE)
		return status;
	if (deploy_spares(&e->attr) ||
	    deploy_is_excluded(d, fs_str_of(name->key), S_ISDIR(e->attr.mode))) {
		for (struct deploy_name *above = name; above != NULL; above = above->parent)
			above->kept = name;
		return CTL_DONE;
	}
	d->fingerprint += deploy_hash_name(dir->old.ino, fs_str_of(e->name), &e->attr);
	progress_set(&d->x->progress, d->n_old);
	return S_ISDIR(e->attr.mode) ? list_target_dir(d, name) : CTL_DONE;
}

static int list_target_dir(struct deploy *d, struct deploy_name *dir)
{
	struct ctl_dir list = {0};
	int rc, status;

	/* Check the right to read here. Without it, the nodes would return an incomplete listing instead of an
	 * error. */
	if (access_level_of_path(d->rights.view, fs_str_of(dir->key)) < ACCESS_READ) {
		status = ctl_refuse_right(d->ctl, "deploy", ACCESS_READ, dir->key);
		return dir == d->top ? status
		                     : ctl_error(d->ctl, CTL_REFUSED,
		                                 "to leave this directory as it is, use --exclude");
	}
	rc = ctl_list_dir(d->ctl, dir->old.ino, &list);
	status = rc == 0 ? CTL_DONE : deploy_failed(d, dir, rc);
	for (size_t i = 0; status == CTL_DONE && i < list.n; i++)
		status = add_old_name(d, dir, &list.at[i]);
	ctl_dir_free(&list);
	return status;
}

/* Add the deployed directory and those above it to the tree of names, and set d->top. Directories that exist already
 * keep their attributes. */
static int find_top(struct deploy *d)
{
	struct fs_str rest = fs_str_of(archive_key(d->x)), text;

	for (d->top = d->root;; d->top = deploy_child(d->top, text)) {
		struct deploy_name *name = d->top;
		const int rc = ctl_resolve(d->ctl, name->key, strlen(name->key), &name->old);

		if (rc != 0 && rc != -ENOENT)
			return deploy_failed(d, name, rc);
		if (rc == 0 && !S_ISDIR(name->old.mode))
			return ctl_error(d->ctl, CTL_NO, "%s is a %s, but deploy needs a directory",
			                 name->key, ctl_type_name(name->old.mode));
		name->wanted.mode = rc == 0 ? name->old.mode : S_IFDIR | 0755;
		name->keeps_inode = rc == 0;
		if (!fs_path_next(&rest, &text))
			return deploy_check_name(d, name, 0);
	}
}

int deploy_read_target(struct deploy *d)
{
	int status = find_top(d);

	if (status != CTL_DONE || d->top->old.mode == 0)
		return status;
	progress_begin(&d->x->progress, "listing", 0, false);
	d->fingerprint = d->top->old.ino;
	status = list_target_dir(d, d->top);
	(void)progress_end(&d->x->progress);
	return status;
}
