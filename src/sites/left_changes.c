/* Finds the backup in which a node has saved its unmerged changes. */
#include "left_changes.h"

#include <glob.h>
#include <string.h>
#include <unistd.h>
#include "../client/health/splits.h"
#include "../datadir/former_data.h"
#include "../datadir/split_files.h"
#include "../host/state/before_restore.h"
#include "../host/state/host_cluster.h"
#include "sites.h"

#define REPORTS_MS 5000u /* the nodes that run report their changes within this time */
#define POLL_MS    200u

static void find_backup(const char *old_nodes, const char *dir, struct left_changes *found)
{
	const struct fence_facts fence = fence_facts_read(dir);
	char saved[DATADIR_PATH_MAX];

	(void)snprintf(found->dir, sizeof(found->dir), "%s", dir);
	(void)snprintf(found->backup, sizeof(found->backup), "%s/" HOST_CHANGES_FILE, old_nodes);
	(void)datadir_path(saved, dir, split_backup_name(fence.changes.newest).text);
	if ((found->changes.common = before_restore_read_index(old_nodes)) != 0) {
		if (before_restore_is_merged(old_nodes))
			return;
		found->changes.newest = former_data_last_entry(dir);
		if (found->changes.newest.index == 0)
			found->kind = LEFT_UNCOUNTED;
		else if (found->changes.newest.index > found->changes.common)
			found->kind = LEFT_BEFORE_RESTORE;
	} else if (access(saved, F_OK) == 0) {
		found->kind = LEFT_SAVED;
		found->changes = fence.changes;
		if (link(saved, found->backup) != 0 && errno != EEXIST)
			memcpy(found->backup, saved, sizeof(saved));
	} else if (!fence.is_filed) {
		found->kind = LEFT_UNCOUNTED;
	}
}

void left_changes_find(const struct host *h, struct left_changes *found)
{
	char path[PATH_MAX];
	glob_t old = {0};

	*found = (struct left_changes){LEFT_NOTHING};
	/* Each `raftctl rejoin` moves the old data to a directory whose name ends in ".left-" and a timestamp. glob()
	 * sorts the names, so the last match is the newest. The node may have had another id. */
	if (host_has_data(h))
		(void)glob(host_data_path(h, HOST_NODES_DIR ".left-*/*", path), 0, NULL, &old);
	for (size_t i = old.gl_pathc; i-- > 0;) {
		const char *dir = old.gl_pathv[i], *name = strrchr(dir, '/');

		if (!text_to_number(name + 1, &(uint64_t){0}) || !datadir_has(dir, DATADIR_LOG) ||
		    former_data_is_empty(dir))
			continue;
		(void)snprintf(path, sizeof(path), "%.*s", (int)(name - dir), dir);
		find_backup(path, dir, found);
		break;
	}
	globfree(&old);
}

bool left_changes_are_next(const struct host *h, const struct left_changes *found)
{
	const uint64_t deadline_ms = machine_now_ms(h) + REPORTS_MS;
	struct cluster *c = host_connect(h, NULL);
	const struct wire_split_item *newest;
	struct wire_split_status split;
	struct failure f = {0};

	if (c == NULL)
		return false;
	while (split_fetch(c, &split, &f) == 0 && splits_must_delay_merge(&split) &&
	       machine_pause(h, POLL_MS, deadline_ms))
		continue;
	host_disconnect(h, c);
	failure_free(&f);
	if (!split.has_record) /* a release before 1.2.0 keeps none */
		return true;
	newest = splits_find_newest(&split, found->changes.epoch);
	return !splits_must_delay_merge(&split) && newest != NULL &&
	       !raft_pos_is_older(found->changes.newest, newest->newest);
}
