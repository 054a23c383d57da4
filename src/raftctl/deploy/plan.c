/* Decides whether a deployment creates, replaces or removes each name. Actions that the nodes would refuse fail here,
 * before anything is sent. */
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "deploy.h"

/* Choose the uid and gid of a deployed file. A file that is not replaced keeps them. As on a local disk, a new file in
 * a set-group-ID directory gets that directory's group, and a new directory also inherits the bit.
 *
 * --owner overrides both ids. It does not apply above the deployed directory, nor to that directory if it exists
 * already. */
static void choose_owner(const struct deploy *d, struct deploy_name *name)
{
	const struct fs_attr *dir = name->parent != NULL ? &name->parent->wanted : &name->old;
	const uint32_t set_gid = (name->keeps_inode ? name->old.mode : dir->mode) & S_ISGID;
	struct fs_attr *wanted = &name->wanted;

	wanted->uid = name->keeps_inode ? name->old.uid : geteuid();
	wanted->gid = name->keeps_inode ? name->old.gid : set_gid != 0 ? dir->gid : getegid();
	if (S_ISDIR(wanted->mode))
		wanted->mode |= set_gid;
	if (name->depth < d->top->depth || (name == d->top && name->keeps_inode))
		return;
	wanted->uid = (d->owner.valid & FS_SET_UID) != 0 ? d->owner.uid : wanted->uid;
	wanted->gid = (d->owner.valid & FS_SET_GID) != 0 ? d->owner.gid : wanted->gid;
}

static enum deploy_action choose_action(const struct deploy_name *name)
{
	const struct fs_attr *old = &name->old, *wanted = &name->wanted;

	if (wanted->mode == 0)
		return old->mode != 0 && name->kept == NULL ? DEPLOY_REMOVE : DEPLOY_NOTHING;
	if (!name->keeps_inode)
		return old->mode == 0 ? DEPLOY_CREATE : DEPLOY_REPLACE;
	return old->mode != wanted->mode || old->uid != wanted->uid || old->gid != wanted->gid
	               ? DEPLOY_RIGHTS
	               : DEPLOY_NOTHING;
}

static int check_action(const struct deploy *d, const struct deploy_name *name)
{
	const bool removes = name->action == DEPLOY_REMOVE || name->action == DEPLOY_REPLACE;

	if (name->kept != NULL && (removes || (name->kept == name && name->wanted.mode != 0)))
		return ctl_error(d->ctl, CTL_NO,
		                 "cannot replace %s, because %s %s. Nothing was changed", name->key,
		                 name->kept == name ? "it" : name->kept->key,
		                 deploy_spares(&name->kept->old)
		                         ? "is owned by a running program or has a time to live"
		                         : "is excluded");
	if (name->spelling != ETCD_EITHER && name->action == DEPLOY_CREATE &&
	    client_protocol_version(d->ctl->client) < FS_VERSION_0_4)
		return ctl_error(
		        d->ctl, CTL_NO,
		        "cannot create %s as a key of etcd's API before protocol version %u. "
		        "Nothing was changed. Use 'raftctl import'",
		        name->key, FS_VERSION_0_4);
	if (removes && access_find_ino(d->rights.table, name->old.ino) != NULL)
		return ctl_error(
		        d->ctl, CTL_NO,
		        "cannot remove %s, because this directory or one below it has rules "
		        "or its own mode of the history. Nothing was changed. Keep it with "
		        "--exclude, or remove it with 'raftctl delete'",
		        name->key);
	return CTL_DONE;
}

static int compare_names(const struct deploy_name *a, const struct deploy_name *b)
{
	return strcmp(a->text, b->text);
}

static int plan_name(struct deploy *d, struct deploy_name *name)
{
	const size_t first = d->n_steps;
	int status;

	if (name->wanted.mode != 0)
		choose_owner(d, name);
	name->action = choose_action(name);
	d->counts[name->action]++;
	d->steps = mem_grow(d->steps, &d->cap_steps, first + 1, sizeof(struct deploy_name *));
	d->steps[d->n_steps++] = name;
	status = check_action(d, name);
	if ((name->action == DEPLOY_REMOVE || name->action == DEPLOY_REPLACE) &&
	    !S_ISDIR(name->old.mode))
		plan_add(&d->x->plan, name->key, &name->old, PLAN_ENDS_CONTENTS | PLAN_TAKES_NAME);
	HASH_SORT(name->children, compare_names);
	DEPLOY_EACH_CHILD (child, name)
		if (status == CTL_DONE)
			status = plan_name(d, child);
	name->has_step = name->action != DEPLOY_NOTHING || d->n_steps > first + 1;
	if (!name->has_step)
		d->n_steps = first;
	return status;
}

int deploy_plan(struct deploy *d)
{
	const int status = plan_name(d, d->root);
	const uint64_t *n = d->counts;

	if (status == CTL_DONE &&
	    n[DEPLOY_CREATE] + n[DEPLOY_REPLACE] + n[DEPLOY_RIGHTS] + n[DEPLOY_REMOVE] >
	            DEPLOY_CHANGES_MAX)
		return deploy_refuse_size(d, DEPLOY_CHANGES_MAX,
		                          "created, changed or removed names");
	return status;
}
