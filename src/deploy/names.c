/* Helpers that all stages of a deployment share: adding names to the wanted tree, checking limits, and printing
 * errors. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../raftctl/core/failed.h"
#include "deploy.h"

struct tree_name *deploy_child(struct deploy *d, struct tree_name *dir, struct fs_str text)
{
	struct tree_name *name = trees_add(&d->trees, dir, text, &(struct fs_attr){0}, false);

	deploy_file(name)->present = trees_find_name(deploy_file(dir)->present, name->text);
	return name;
}

const struct fs_attr *deploy_old(const struct tree_name *wanted)
{
	static const struct fs_attr missing;
	const struct tree_name *present = deploy_file(wanted)->present;

	return present != NULL ? &present->file->attr : &missing;
}

int deploy_refuse_size(struct deploy *d, uint64_t limit, const char *what)
{
	(void)progress_end(&d->x->progress);
	return ctl_error(d->ctl, CTL_NO,
	                 "a deployment can have at most %" PRIu64 " %s, so nothing was changed. "
	                 "'raftctl import' copies any tree, but not in one step",
	                 limit, what);
}

int deploy_check_name(struct deploy *d, const struct tree_name *name, uint64_t number)
{
	if (interrupts_pending())
		return deploy_failed(d, d->top, -EINTR);
	if (name->depth > DEPLOY_DEPTH_MAX)
		return deploy_refuse_size(d, DEPLOY_DEPTH_MAX, "components in a key");
	if (strlen(name->key) > FS_PATH_BYTES_MAX)
		return deploy_refuse_size(d, FS_PATH_BYTES_MAX, "bytes in a key");
	return number > DEPLOY_NAMES_MAX
	               ? deploy_refuse_size(d, DEPLOY_NAMES_MAX, "names in its directory")
	               : CTL_DONE;
}

int deploy_failed(struct deploy *d, const struct tree_name *name, int code)
{
	const char *key = name->key[0] != '\0' ? name->key : "/";
	int status;

	(void)progress_end(&d->x->progress);
	/* The message should name the file. So clear the number of the refused step, which ctl_failed() would print. */
	d->ctl->cluster->refusal.step = 0;
	if (code == RFS_EPRECONDITION || code == -ESTALE || code == -ENOENT)
		status = ctl_error(
		        d->ctl, CTL_NO,
		        "%s changed while deploy was running; 'raftctl log' shows who changed it. "
		        "Run the command again, or use --exclude for files that programs write",
		        key);
	else if (code == -EEXIST)
		status = ctl_error(d->ctl, CTL_NO,
		                   "%s: this key of etcd's API already exists in .raft/keys", key);
	else if (code == -EDQUOT)
		status = ctl_error(d->ctl, CTL_NO,
		                   "%s: the new files exceed a quota; see 'raftctl quota list'",
		                   key);
	else if (code == -E2BIG)
		status = ctl_error(
		        d->ctl, CTL_NO,
		        "%s has too many names to match against these --exclude patterns", key);
	else
		status = ctl_failed(d->ctl, key, code, code == -EACCES);
	return d->is_way_back ? status
	                      : ctl_error(d->ctl, (enum ctl_exit)status, "nothing was deployed");
}

int deploy_read_piece(struct deploy *d, const struct tree_name *name, uint64_t at, size_t n)
{
	int rc;

	buf_clear(&d->piece);
	rc = spool_read(d->spool, &deploy_file(name)->data, at, n, &d->piece);
	if (rc == 0)
		return 0;
	(void)progress_end(&d->x->progress);
	(void)ctl_error(d->ctl, CTL_NO,
	                "%s: cannot read its contents back from the temporary file: %s", name->key,
	                rfs_strerror(rc));
	return -ECANCELED;
}
