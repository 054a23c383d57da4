/* Reads the directory that a deployment will change. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../cluster/dirs.h"
#include "deploy.h"

static int list_target_dir(struct deploy *d, struct tree_name *dir);

void deploy_list_next_ahead(struct deploy *d, const char *dir, struct dir_list *list, size_t i)
{
	if (i < list->n_ahead)
		return;
	for (size_t sent = 0; i < list->n && sent < CLUSTER_DIRS_AHEAD; i++) {
		const struct dir_entry *e = &list->at[i];
		char *key;

		if (!S_ISDIR(e->attr.mode))
			continue;
		key = mem_printf("%s%s%s", dir, dir[0] != '\0' ? "/" : "", e->name);
		if (!deploy_is_excluded(d, fs_str_of(key), true))
			sent += cluster_list_ahead(d->cluster, &e->attr);
		free(key);
	}
	list->n_ahead = i;
}

static int add_old_name(struct deploy *d, struct tree_name *dir, const struct dir_entry *e)
{
	struct tree_name *name = trees_add(&d->trees, dir, fs_str_of(e->name), &e->attr, false);
	const int status = deploy_check_name(d, name, ++d->n_old);

	if (status != 0)
		return status;
	name->file->is_spared |= deploy_is_excluded(d, fs_str_of(name->key), S_ISDIR(e->attr.mode));
	if (name->file->is_spared)
		return 0;
	d->fingerprint += deploy_hash_name(dir->file->attr.ino, fs_str_of(e->name), &e->attr);
	progress_set(d->x->plan.user.progress, d->n_old);
	return S_ISDIR(e->attr.mode) ? list_target_dir(d, name) : 0;
}

static int list_target_dir(struct deploy *d, struct tree_name *dir)
{
	SCOPED(dir_list_free) struct dir_list list = {0};
	int rc, status;

	/* Check for read access here. Without read access, the nodes would return an incomplete listing instead of an
	 * error. */
	if (access_level_of_path(d->rights.view, fs_str_of(dir->key)) < ACCESS_READ) {
		if (dir->depth != d->top->depth)
			d->stop = DEPLOY_UNREADABLE_SUBDIR;
		return cluster_refuse_right(d->cluster, "deploy", ACCESS_READ, dir->key,
		                            &d->x->failure);
	}
	rc = cluster_list_dir(d->cluster, dir->file->attr.ino, &list);
	status = rc == 0 ? 0 : deploy_failed(d, dir, rc);
	for (size_t i = 0; status == 0 && i < list.n; i++) {
		deploy_list_next_ahead(d, dir->key, &list, i);
		status = add_old_name(d, dir, &list.at[i]);
	}
	return status;
}

/* The deployed directory and its parents keep their attributes if they already exist. */
int deploy_find_top(struct deploy *d)
{
	struct fs_str rest = fs_str_of(archive_key(d->x)), text = FS_STR("");
	struct tree_name *present = d->trees.present.root;

	d->top = d->trees.wanted.root;
	do {
		struct tree_name *name = d->top = deploy_child(d, d->top, text);
		struct fs_attr old;
		const int rc = present != NULL ? cluster_resolve(d->cluster, name->key,
		                                                 strlen(name->key), &old)
		                               : -ENOENT;

		if (rc != 0 && rc != -ENOENT)
			return deploy_failed(d, name, rc);
		if (rc == 0 && !S_ISDIR(old.mode))
			return failure_set(&d->x->failure, -EINVAL,
			                   "%s is a %s, but deploy needs a directory", name->key,
			                   file_type_name(old.mode));
		present = rc == 0 ? trees_add(&d->trees, present, text, &old, false) : NULL;
		name->file->attr.mode = rc == 0 ? old.mode : S_IFDIR | 0755;
		*deploy_file(name) =
		        (struct deploy_file){.present = present, .keeps_inode = rc == 0};
	} while (fs_path_next(&rest, &text));
	return deploy_check_name(d, d->top, 0);
}

int deploy_read_target(struct deploy *d)
{
	struct tree_name *top = deploy_file(d->top)->present;
	int status;

	if (top == NULL)
		return 0;
	progress_begin(d->x->plan.user.progress, "listing", 0, false);
	d->fingerprint = top->file->attr.ino;
	status = list_target_dir(d, top);
	cluster_drop_ahead(d->cluster);
	(void)progress_end(d->x->plan.user.progress);
	return status;
}
