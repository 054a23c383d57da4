/* Builds the tree of names that a deployment compares, checks its limits, and prints the errors that all stages
 * share. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../keys/failure.h"
#include "deploy.h"

struct deploy_name *deploy_child(struct deploy_name *dir, struct fs_str text)
{
	struct deploy_name *name = NULL;

	if (dir != NULL)
		HASH_FIND(hh, dir->children, text.p, text.len, name);
	if (name != NULL)
		return name;
	name = mem_zalloc(sizeof(*name));
	name->parent = dir;
	name->depth = dir != NULL ? dir->depth + 1 : 0;
	name->key = mem_printf("%s%s%.*s", dir != NULL ? dir->key : "", name->depth > 1 ? "/" : "",
	                       (int)text.len, text.p);
	name->text = name->key + strlen(name->key) - text.len;
	if (dir != NULL)
		HASH_ADD_KEYPTR(hh, dir->children, name->text, text.len, name);
	return name;
}

void deploy_free_names(struct deploy_name *name)
{
	struct deploy_name *child = name->children;

	HASH_CLEAR(hh, name->children);
	for (struct deploy_name *next; child != NULL; child = next) {
		next = child->hh.next;
		deploy_free_names(child);
	}
	buf_free(&name->data);
	free(name->key);
	free(name);
}

int deploy_refuse_size(struct deploy *d, uint64_t limit, const char *what)
{
	(void)progress_end(&d->x->progress);
	return ctl_error(d->ctl, CTL_NO,
	                 "a deployment can have at most %" PRIu64 " %s, so nothing was changed. "
	                 "'raftctl import' copies any tree, but not in one step",
	                 limit, what);
}

int deploy_check_name(struct deploy *d, const struct deploy_name *name, uint64_t number)
{
	if (ctl_interrupted())
		return deploy_failed(d, d->top, -EINTR);
	if (name->depth > DEPLOY_DEPTH_MAX)
		return deploy_refuse_size(d, DEPLOY_DEPTH_MAX, "names in a key");
	if (strlen(name->key) > FS_PATH_BYTES_MAX)
		return deploy_refuse_size(d, FS_PATH_BYTES_MAX, "bytes in a key");
	return number > DEPLOY_NAMES_MAX
	               ? deploy_refuse_size(d, DEPLOY_NAMES_MAX, "names in its directory")
	               : CTL_DONE;
}

int deploy_failed(struct deploy *d, const struct deploy_name *name, int code)
{
	const char *key = name->key[0] != '\0' ? name->key : "/";
	int status;

	(void)progress_end(&d->x->progress);
	/* The message should name the file. So clear the number of the refused step, which ctl_failed() would print. */
	d->ctl->refusal.step = 0;
	if (code == RFS_EPRECONDITION || code == -ESTALE || code == -ENOENT)
		status = ctl_error(
		        d->ctl, CTL_NO,
		        "%s has changed while deploy was running; 'raftctl log' shows who "
		        "did that. Run the command again, or protect the files of programs "
		        "with --exclude",
		        key);
	else if (code == -EEXIST)
		status =
		        ctl_error(d->ctl, CTL_NO, "%s: etcd's API has this key in .raft/keys", key);
	else if (code == -EDQUOT)
		status = ctl_error(d->ctl, CTL_NO,
		                   "%s: the new files exceed a quota; see 'raftctl quota list'",
		                   key);
	else if (code == -E2BIG)
		status = ctl_error(d->ctl, CTL_NO,
		                   "%s has too many names for these patterns of --exclude", key);
	else
		status = ctl_failed(d->ctl, key, code, code == -EACCES);
	return ctl_error(d->ctl, (enum ctl_exit)status, "nothing was deployed");
}
