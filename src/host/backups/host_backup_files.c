/* Reads and writes the settings and the report of the daily backups. */
#include "host_backup_files.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include "../../datadir/backup_report.h"
#include "../../tls/host_files.h"
#include "../programs/host_data.h"

int host_backup_maker(const struct host *h, char maker[HOST_MAKER_BYTES], struct rfs_err *err)
{
	const int n = snprintf(maker, HOST_MAKER_BYTES, "%s@%s", h->cluster, h->name);
	char dir[PATH_MAX];
	struct roster r;

	if (host_files_read_roster(host_data_path(h, HOST_TLS_DIR, dir), &r, err) != 0)
		return err->code;
	if (r.cluster_id != 0)
		(void)snprintf(maker + n, HOST_MAKER_BYTES - (size_t)n, "~%08" PRIx32,
		               r.cluster_id);
	roster_free(&r);
	return 0;
}

/* ---- the report ---- */

void host_backups_read_report(const struct host *h, struct wire_backup_report *r)
{
	char dir[PATH_MAX];

	backup_report_read(host_node_path(h, dir), r);
}

int host_backups_write_report(const struct host *h, const struct wire_backup_report *r,
                              int *running, struct rfs_err *err)
{
	char dir[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = backup_report_write(host_node_path(h, dir), r, running, err);
	host_end_node_user();
	return rc;
}

/* ---- the settings ---- */

int host_backups_set_dir(struct backup_plan *plan, const char *dir, struct rfs_err *err)
{
	return snprintf(plan->dir, sizeof(plan->dir), "%s", dir) < (int)sizeof(plan->dir)
	               ? 0
	               : rfs_err_set(err, RFS_ECONFIG,
	                             "the path of the backup directory is too long");
}

const char *host_backups_default_dir(const struct host *h, char path[PATH_MAX])
{
	return h->foreground ? host_data_path(h, BACKUP_FOREGROUND_DIR, path) : BACKUP_DEFAULT_DIR;
}

int host_backups_load(const struct host *h, struct backup_plan *plan, struct rfs_err *err)
{
	char path[PATH_MAX];
	int rc;

	*plan = (struct backup_plan){.keep = BACKUP_DEFAULT_KEEP};
	rc = backup_plan_load(plan, host_config_path(h, BACKUP_PLAN_FILE, path), err);
	if (rc != -ENOENT)
		return rc;
	*err = (struct rfs_err){0};
	return host_backups_set_dir(plan, host_backups_default_dir(h, path), err);
}

int host_backups_save(const struct host *h, const struct backup_plan *plan, struct rfs_err *err)
{
	char *text = backup_plan_format(plan), path[PATH_MAX];
	int rc = text != NULL
	                 ? host_write_file(host_config_path(h, BACKUP_PLAN_FILE, path), text, err)
	                 : rfs_err_set(err, RFS_ECONFIG, "the keys and paths must be UTF-8");

	free(text);
	return rc;
}
