/* Runs 'raftctl merge'. */
#include <errno.h>
#include <string.h>
#include "../../base/log.h"
#include "../../datadir/paths.h"
#include "../../datadir/scratch.h"
#include "../core/confirm.h"
#include "../core/offer.h"
#include "../data/archives/archive.h"
#include "../data/merge_plan.h"
#include "../keys/calls/call.h"
#include "../keys/calls/failure.h"
#include "backup_reader.h"
#include "copy_files.h"
#include "run.h"

/* ---- output ---- */

static void print_paths(const char *label, const struct ctl_dir *list)
{
	for (size_t i = 0; i < list->n; i++) {
		struct buf path = {0};

		text_put_escaped(&path, list->at[i].name, strlen(list->at[i].name));
		(void)printf("%-8s  %.*s\n", label, (int)path.len, (const char *)path.data);
		buf_free(&path);
	}
}

static json_t *json_paths(const struct ctl_dir *list)
{
	json_t *all = json_array();

	for (size_t i = 0; i < list->n; i++) {
		json_t *o = json_object();

		ctl_json_set_bytes(o, "key", list->at[i].name, strlen(list->at[i].name));
		(void)json_array_append_new(all, o);
	}
	return all;
}

static void print_merge_plan(const struct ctl *ctl, const struct merge_plan *plan)
{
	if (ctl->args.json) {
		ctl_json_print(json_pack("{s:o, s:o, s:o}", "copy", json_paths(&plan->copied),
		                         "remove", json_paths(&plan->removed), "conflicts",
		                         json_paths(&plan->conflicts)));
		return;
	}
	print_paths("copy", &plan->copied);
	print_paths("remove", &plan->removed);
	print_paths("conflict", &plan->conflicts);
	if (plan->copied.n + plan->removed.n + plan->conflicts.n == 0)
		(void)puts("nothing to change");
	(void)fflush(stdout);
}

/* ---- changing the cluster ---- */

/* Copy the files through a temporary tar file, which keeps all attributes. */
static int copy_from_backup(struct ctl *ctl, struct ctl *backup, const struct ctl_dir *files)
{
	char path[DATADIR_PATH_MAX];
	struct copying out = {.ctl = backup, .path = path}, in = {.ctl = ctl, .path = path};
	struct scratch dir = {0};
	struct rfs_err err = {0};
	json_t *chosen;
	int status;

	if (scratch_create(&dir, ctl_has_option(ctl, "identity"), &err) != 0)
		return ctl_error(ctl, CTL_NO, "%s", err.msg);
	(void)datadir_path(path, dir.path, "changes.tar");
	out.chosen = in.chosen = chosen = json_object();
	for (size_t i = 0; i < files->n; i++)
		(void)json_object_set_new_nocheck(chosen, files->at[i].name, json_true());
	status = copy_files(&out, "", archive_export);
	if (status == CTL_DONE)
		status = copy_files(&in, "", archive_import);
	plan_free(&in.plan);
	json_decref(chosen);
	scratch_remove(&dir);
	return status;
}

/* Copy before removing, so that a renamed file always has one of its names. */
static int apply_merge_plan(struct ctl *ctl, struct ctl *backup, const struct merge_plan *plan)
{
	int status = ctl_confirm(ctl, "files to copy: %zu; to remove: %zu", plan->copied.n,
	                         plan->removed.n);

	if (status == CTL_DONE)
		status = copy_from_backup(ctl, backup, &plan->copied);
	for (size_t i = 0; status == CTL_DONE && i < plan->removed.n; i++) {
		const char *key = plan->removed.at[i].name;
		const int rc =
		        ctl_ask(ctl, &(struct fs_op){FS_OP_DELETE, .path = fs_str_of(key)}, NULL);

		if (rc != 0 && rc != -ENOENT)
			status = ctl_failed(ctl, key, rc, true);
	}
	return status;
}

/* ---- the command ---- */

static int merge_backup(struct ctl *ctl, struct ctl *backup, raft_index common,
                        struct merge_plan *plan)
{
	struct fs_result top;
	int status = CTL_DONE;
	int rc = ctl_ask(backup, &(struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO}, &top);

	/* Such a backup lacks files that nobody has removed. */
	if (rc == 0 && top.index < common)
		return ctl_error(ctl, CTL_USAGE,
		                 "--after %llu: the backup ends earlier, at log entry %llu",
		                 ull(common), ull(top.index));
	if (rc == 0)
		rc = merge_plan_make(plan, backup, ctl, common);
	if (rc != 0)
		return ctl_failed(ctl, "/", rc, false);
	print_merge_plan(ctl, plan);
	if (ctl_has_option(ctl, "dry-run"))
		return CTL_DONE;
	if (plan->copied.n + plan->removed.n > 0)
		status = apply_merge_plan(ctl, backup, plan);
	if (status != CTL_DONE || plan->conflicts.n == 0)
		return status;
	return ctl_offer(ctl, CTL_NO,
	                 SHELL_LINE("raftctl", "extract", shell_path(ctl->args.operands[0]).text,
	                            "KEY", "--to", "DIR")
	                         .text,
	                 "all is merged except for %zu conflict%s, where the files of the cluster "
	                 "stay. To get the version of one from the backup",
	                 plan->conflicts.n, plan->conflicts.n == 1 ? "" : "s");
}

int run_merge(struct ctl *ctl)
{
	const char *after = ctl_args_option(&ctl->args, "after");
	struct merge_plan plan = {0};
	struct rfs_err err = {0};
	struct ctl *backup;
	raft_index common;
	int rc, status;

	if (after == NULL || !text_to_number(after, &common))
		return ctl_usage_error(
		        ctl, "add --after with the INDEX that 'raftctl doctor' prints", NULL);
	/* Ask the cluster first, because opening a large backup takes long. */
	rc = ctl_ask(ctl, &(struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO}, NULL);
	if (rc != 0)
		return ctl_failed(ctl, "/", rc, false);
	backup = backup_reader_open(ctl, &err);
	if (backup == NULL)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	status = merge_backup(ctl, backup, common, &plan);
	merge_plan_free(&plan);
	backup_reader_close(ctl, backup);
	return status;
}
