/* Runs 'raftctl extract'. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../../cluster/local/value.h"
#include "../../cluster/tree_walk.h"
#include "../../model/shown.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "../keys/calls/take_key.h"
#include "../keys/cmd_ls.h"
#include "backup_reader.h"
#include "copy_files.h"
#include "run.h"

static int list_files(struct ctl *ctl, const char *key, const struct fs_attr *attr)
{
	SCOPED(dir_list_free) struct dir_list all = {0};
	int rc = 0;

	if (S_ISDIR(attr->mode))
		rc = tree_walk_collect(ctl->cluster, key, attr->ino, &all);
	else
		dir_list_add(&all, fs_str_of(key), attr);
	if (rc == 0)
		ctl_print_dir(ctl, &all, true);
	return rc == 0 ? CTL_DONE : ctl_failed(ctl, key, rc, false);
}

static int print_file(struct ctl *ctl, const char *key, const struct fs_attr *attr)
{
	struct cluster_value value;
	struct rfs_err err = {0};
	int rc;

	if (!S_ISREG(attr->mode))
		return ctl_error(ctl, CTL_NO, "%s is a %s. Add --list, or --to DIR", shown_key(key),
		                 file_type_name(attr->mode));
	rc = cluster_value_get(ctl->cluster, key, &value, &err);
	if (rc == 0)
		rc = ctl_print_value(ctl, &value, &err);
	cluster_value_free(&value);
	if (err.code != 0)
		return ctl_error(ctl, CTL_NO, "%s: %s", key, err.msg);
	return rc == 0 ? CTL_DONE : ctl_failed(ctl, key, rc, false);
}

static int extract_key(struct ctl *ctl, char *key)
{
	const char *to = ctl_args_option(&ctl->args, OPT_TO);
	char *slash = strrchr(key, '/');
	struct fs_attr attr;
	int rc = cluster_resolve(ctl->cluster, key, strlen(key), &attr);

	if (rc == -ENOENT)
		return ctl_error(ctl, CTL_NO,
		                 "%s: no such key in the backup. --list shows its keys", key);
	if (rc != 0)
		return ctl_failed(ctl, key, rc, false);
	if (ctl_has_option(ctl, OPT_LIST))
		return list_files(ctl, key, &attr);
	if (to == NULL)
		return print_file(ctl, key, &attr);
	if (S_ISDIR(attr.mode))
		return export_files(ctl, to, key, NULL);
	if (slash == NULL)
		return export_files(ctl, to, "", key);
	*slash = '\0';
	return export_files(ctl, to, key, slash + 1);
}

/* Fail if --to names an existing tar file. Unlike export, extract never replaces one. */
static int check_target(struct ctl *ctl)
{
	struct copying x = {.path = ctl_args_option(&ctl->args, OPT_TO)};
	struct stat st;

	if (archive_choose_kind(&x) != 0)
		return ctl_report(ctl, &x.failure);
	if (x.is_tar && strcmp(x.path, "-") != 0 && stat(x.path, &st) == 0 && S_ISREG(st.st_mode) &&
	    st.st_size > 0)
		return ctl_error(ctl, CTL_NO,
		                 "%s already exists, and extract does not overwrite files", x.path);
	return CTL_DONE;
}

int run_extract(struct ctl *ctl)
{
	const bool lists = ctl_has_option(ctl, OPT_LIST);
	const bool copies = ctl_has_option(ctl, OPT_TO);
	char key[FS_PATH_BYTES_MAX + 1];
	struct rfs_err err = {0};
	struct ctl *local;
	int status;

	if (lists && copies)
		return ctl_usage_error(ctl, "use either --list or --to", NULL);
	if (!lists && !copies && (ctl->args.n_operands < 2 || ctl->args.json))
		return ctl_usage_error(ctl,
		                       ctl->args.json ? "--json needs --list or --to"
		                                      : "specify KEY, --list or --to",
		                       NULL);
	if (copies && (status = check_target(ctl)) != CTL_DONE)
		return status;
	local = backup_reader_open(ctl, &err);
	if (local == NULL)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	status = ctl_take_folder(local, 1, key);
	if (status == CTL_DONE)
		status = extract_key(local, key);
	backup_reader_close(ctl, local);
	return status;
}
