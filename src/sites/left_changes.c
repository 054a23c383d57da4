/* Finds the backup in which a node has saved its unmerged changes. */
#include "left_changes.h"

#include <glob.h>
#include <string.h>
#include <unistd.h>
#include "../base/log.h"
#include "../datadir/former_data.h"
#include "../datadir/split_files.h"

/* The file name of the backup that contains a node's unmerged changes. Scripts rely on this name. */
#define BACKUP_FILE "/changes.backup"

static void find_backup(const char *old_nodes, const char *dir, struct left_changes *found)
{
	const struct fence_facts fence = fence_facts_read(dir);
	char saved[DATADIR_PATH_MAX];

	if (access(datadir_path(saved, dir, split_backup_name(fence.changes.newest).text), F_OK) ==
	    0) {
		*found = (struct left_changes){LEFT_SAVED, .changes = fence.changes};
		(void)snprintf(found->path, sizeof(found->path), "%s" BACKUP_FILE, old_nodes);
		if (link(saved, found->path) != 0 && errno != EEXIST)
			memcpy(found->path, saved, sizeof(saved));
	} else if (!fence.is_filed && access(dir, F_OK) == 0) {
		found->kind = LEFT_UNCOUNTED;
		(void)snprintf(found->path, sizeof(found->path), "%s", dir);
	}
}

void left_changes_find(const struct host *h, struct left_changes *found)
{
	char path[PATH_MAX];
	glob_t old = {0};

	found->kind = LEFT_NOTHING;
	/* Each `raftctl rejoin` moves the old data to a directory whose name ends in ".left-" and a timestamp. glob()
	 * sorts the names, so the last match is the newest. */
	(void)glob(host_data_path(h, HOST_NODES_DIR ".left-*", path), 0, NULL, &old);
	for (size_t i = old.gl_pathc; i-- > 0;) {
		(void)snprintf(path, sizeof(path), "%s/%llu", old.gl_pathv[i], ull(h->id));
		if (former_data_is_empty(path))
			continue;
		find_backup(old.gl_pathv[i], path, found);
		break;
	}
	globfree(&old);
}
