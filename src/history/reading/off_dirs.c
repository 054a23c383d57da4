/* Finds the directories whose history is off. Their history modes are stored in the same table as the access rules. */
#include "off_dirs.h"

#include "../../raftctl/core/failed.h"
#include "../../cluster/own_rights.h"

const struct access_dir *history_find_off_dir(const struct access_table *t, const char *key)
{
	bool is_exact;
	const struct access_dir *dir = access_find_path(t, fs_str_of(key), &is_exact);

	while (dir != NULL && dir->history != PAST_OFF)
		dir = dir->parent;
	return dir;
}

int history_report_off_dirs(struct ctl *ctl, const char *key)
{
	struct own_rights rights;
	const int rc = own_rights_get(ctl->cluster, &rights);
	const struct access_dir *above;

	if (rc != 0)
		return ctl_failed(ctl, key, rc, false);
	above = history_find_off_dir(rights.table, key);
	for (size_t i = 0; i < rights.table->n_dirs; i++) {
		const struct access_dir *dir = &rights.table->dirs[i];

		if (dir == above ||
		    (dir->history == PAST_OFF && access_path_is_below(dir->path, fs_str_of(key))))
			ctl_warn(ctl,
			         "%.*s: the history is off in this directory, so new changes in it "
			         "are not kept",
			         (int)dir->path.len, dir->path.p);
	}
	own_rights_free(&rights);
	return CTL_DONE;
}
