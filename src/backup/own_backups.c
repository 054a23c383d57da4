#include "own_backups.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "../base/fsdir.h"
#include "../base/mem.h"
#include "../config/config.h"
#include "../tls/host_files.h"

int own_backups_load_plan(const char *cluster_file, struct backup_plan *plan, struct rfs_err *err)
{
	char file[CONFIG_PATH_MAX], real[PATH_MAX], dir[PATH_MAX], *settings;
	struct rfs_err why = {0};
	int rc = config_find(cluster_file, file, &why);

	if (rc == 0 && realpath(file, real) != NULL && fsdir_parent(real, dir) == 0) {
		settings = mem_printf("%s/" BACKUP_PLAN_FILE, dir);
		rc = backup_plan_load(plan, settings, &why);
		buf_free(&plan->recipients);
		free(settings);
	}
	return rc == 0 || rc == -ENOENT ? 0 : rfs_err_set(err, rc, "%s", why.msg);
}

bool own_backups_name(const char *cluster_file, struct backup_name *name)
{
	static struct config cfg;
	SCOPED(buf_free) struct buf maker = {0};
	char file[CONFIG_PATH_MAX];
	struct rfs_err ignored = {0};
	struct roster roster;

	if (config_find(cluster_file, file, &ignored) != 0 ||
	    config_load(&cfg, file, &ignored) != 0 || cfg.tls.managed[0] == '\0' ||
	    host_files_read_roster(cfg.tls.managed, &roster, &ignored) != 0)
		return false;
	buf_printf(&maker, "%s@", cfg.name);
	if (roster.cluster_id != 0)
		buf_printf(&maker, "~%08" PRIx32, roster.cluster_id);
	roster_free(&roster);
	backup_name_format(name, (const char *)maker.data, 0);
	return true;
}

void own_backups_find_newest(const char *cluster_file,
                             void (*read_index)(const char *dir, struct backup_name *name),
                             struct newest_backup *found)
{
	struct backup_plan plan = {0};
	struct backup_list list = {0};
	struct backup_name own = {0};
	struct rfs_err ignored = {0};

	*found = (struct newest_backup){0};
	if (!own_backups_name(cluster_file, &own) ||
	    own_backups_load_plan(cluster_file, &plan, &ignored) != 0 ||
	    backup_dir_list(plan.dir, NULL, &list, &ignored) != 0)
		return;
	backup_list_select_cluster(&list, own);
	for (struct backup_name *b = list.at; b < list.at + list.n; b++) {
		read_index(plan.dir, b);
		if (!b->has_index || b->index <= found->index)
			continue;
		found->index = b->index;
		(void)snprintf(found->path, sizeof(found->path), "%s/%s", plan.dir, b->text);
	}
	free(list.at);
}
