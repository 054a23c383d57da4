/* Compares the two trees of a deployment, and lists the changed names. Changes that the nodes would refuse fail here,
 * before anything is sent. */
#include <stdlib.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../history/reading/groups.h"
#include "deploy.h"

/* Choose the uid and gid of a deployed file. A file that is not replaced keeps them. As on a local disk, a new file in
 * a set-group-ID directory gets that directory's group, and a new directory also inherits the bit.
 *
 * --owner overrides both ids. It does not apply above the deployed directory, nor to that directory if it exists
 * already. */
static void choose_owner(const struct deploy *d, struct tree_name *name)
{
	const bool keeps_inode = deploy_file(name)->keeps_inode;
	const struct fs_attr *old = deploy_old(name);
	const struct fs_attr *dir = name->parent != NULL ? &name->parent->file->attr : old;
	const uint32_t set_gid = (keeps_inode ? old->mode : dir->mode) & S_ISGID;
	struct fs_attr *wanted = &name->file->attr;

	wanted->uid = keeps_inode ? old->uid : geteuid();
	wanted->gid = keeps_inode ? old->gid : set_gid != 0 ? dir->gid : getegid();
	if (S_ISDIR(wanted->mode))
		wanted->mode |= set_gid;
	if (name->depth < d->top->depth || (name == d->top && keeps_inode))
		return;
	wanted->uid = (d->owner.valid & FS_SET_UID) != 0 ? d->owner.uid : wanted->uid;
	wanted->gid = (d->owner.valid & FS_SET_GID) != 0 ? d->owner.gid : wanted->gid;
}

static void compare_files(const struct deploy *d, struct tree_name *name)
{
	struct tree_file *f = name->file;

	if (!d->is_way_back)
		choose_owner(d, name);
	f->replaces = !deploy_file(name)->keeps_inode;
	trees_set_likeness(f, trees_compare_files(deploy_old(name), &f->attr, !f->replaces));
	TREES_EACH_CHILD (child, name)
		compare_files(d, child);
}

/* Refuse a step that would remove the protected file `spared`. That happens if the source needs the file's
 * name, or the name of a directory above it, for another file. */
static int refuse_spared(const struct deploy *d, const struct tree_name *spared)
{
	const struct tree_name *name = spared;

	while (trees_find_rival(name) == NULL)
		name = name->parent;
	return failure_set(&d->x->failure, -EINVAL,
	                   "cannot replace %s, because %s %s. Nothing was changed", name->key,
	                   name == spared ? "it" : spared->key,
	                   deploy_spares(&spared->file->attr)
	                           ? "is owned by a running program or has a time to live"
	                           : "is excluded");
}

static int check_step(const struct deploy *d, const struct tree_step *step)
{
	const struct tree_name *name = step->name;

	if (name->file->is_spared)
		return refuse_spared(d, name);
	if (step->kind == RESTORE_REMOVE &&
	    access_find_ino(d->rights.table, name->file->attr.ino) != NULL)
		return failure_set(
		        &d->x->failure, -EINVAL,
		        "cannot remove %s, because this directory or one below it has "
		        "access rules or its own history mode. Nothing was changed. Keep "
		        "it with --exclude, or remove it with 'raftctl delete'",
		        name->key);
	return 0;
}

static int compare_changes(const void *a, const void *b)
{
	return history_path_cmp(((const struct deploy_change *)a)->name->key,
	                        ((const struct deploy_change *)b)->name->key);
}

int deploy_plan(struct deploy *d)
{
	rfs_check(d->changes == NULL);
	compare_files(d, d->trees.wanted.root);
	trees_pair(&d->trees);
	trees_list_steps(&d->trees);
	plan_take_steps(&d->x->plan, &d->trees);
	d->changes = mem_calloc(d->trees.n_steps + 1, sizeof(*d->changes));
	TREES_EACH_STEP (step, &d->trees) {
		const struct tree_name *name = step->name, *rival = trees_find_rival(name);

		if (check_step(d, step) != 0)
			return d->x->failure.code;
		/* A name that is removed and then created again is listed as a single change. */
		if (name->is_present)
			d->changes[d->n_changes++] = (struct deploy_change){name, name, rival};
		else if (rival == NULL)
			d->changes[d->n_changes++] = (struct deploy_change){name, NULL, name};
	}
	qsort(d->changes, d->n_changes, sizeof(*d->changes), compare_changes);
	return d->n_changes <= DEPLOY_CHANGES_MAX
	               ? 0
	               : deploy_refuse_size(d, DEPLOY_CHANGES_MAX,
	                                    "created, changed or removed names");
}
