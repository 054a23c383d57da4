/* Helpers that all stages of a deployment share: adding names to the wanted tree, checking limits, and explaining
 * errors. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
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
	return failure_set(&d->x->failure, -EINVAL,
	                   "a deployment can have at most %" PRIu64 " %s, so nothing was changed. "
	                   "'raftctl import' copies any tree, but not in one step",
	                   limit, what);
}

int deploy_check_name(struct deploy *d, const struct tree_name *name, uint64_t number)
{
	if (cluster_is_interrupted(d->cluster))
		return deploy_failed(d, d->top, -EINTR);
	if (name->depth > DEPLOY_DEPTH_MAX)
		return deploy_refuse_size(d, DEPLOY_DEPTH_MAX, "components in a key");
	if (strlen(name->key) > FS_PATH_BYTES_MAX)
		return deploy_refuse_size(d, FS_PATH_BYTES_MAX, "bytes in a key");
	return number > DEPLOY_NAMES_MAX
	               ? deploy_refuse_size(d, DEPLOY_NAMES_MAX, "names in its directory")
	               : 0;
}

int deploy_failed(struct deploy *d, const struct tree_name *name, int code)
{
	const char *key = name->key[0] != '\0' ? name->key : "/";
	struct failure *f = &d->x->failure;

	d->stop = DEPLOY_OPERATION_FAILED;
	if (code == RFS_EPRECONDITION || code == -ESTALE || code == -ENOENT)
		return failure_set(
		        f, code,
		        "%s changed while deploy was running; 'raftctl log' shows who changed it. "
		        "Run the command again, or use --exclude for files that programs write",
		        key);
	if (code == -EEXIST)
		return failure_set(f, code,
		                   "%s: this key of etcd's API already exists in .raft/keys", key);
	if (code == -EDQUOT)
		return failure_set(
		        f, code, "%s: the new files exceed a quota; see 'raftctl quota list'", key);
	if (code == -E2BIG)
		return failure_set(
		        f, code, "%s has too many names to match against these --exclude patterns",
		        key);
	/* The message should name the file, and not the number of the refused step. */
	d->cluster->refusal.step = 0;
	return cluster_explain(d->cluster, key, code, code == -EACCES, f);
}

int deploy_read_piece(struct deploy *d, const struct tree_name *name, uint64_t at, size_t n)
{
	int rc;

	buf_clear(&d->piece);
	rc = spool_read(d->spool, &deploy_file(name)->data, at, n, &d->piece);
	if (rc == 0)
		return 0;
	(void)progress_end(d->x->plan.user.progress);
	dialog_warn(d->x->plan.user.dialog,
	            "%s: cannot read its contents back from the temporary file: %s", name->key,
	            rfs_strerror(rc));
	return -ECANCELED;
}
