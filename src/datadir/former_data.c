#include "former_data.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include "../base/minmax.h"
#include "../wal/wal.h"

#define SEGMENT_BYTES (16u << 20)

/* Add the paths that match a glob pattern to `found`. The pattern is the first `len` bytes of `dir`, with wildcards
 * escaped, followed by `end`. */
static void add_matches(const char *dir, size_t len, const char *end, glob_t *found)
{
	SCOPED(buf_free) struct buf pattern = {0};

	for (size_t i = 0; i < len; i++)
		buf_printf(&pattern, "%s%c", strchr("*?[\\", dir[i]) != NULL ? "\\" : "", dir[i]);
	buf_printf(&pattern, "%s", end);
	(void)glob((const char *)pattern.data, found->gl_pathc > 0 ? GLOB_APPEND : 0, NULL, found);
}

static glob_t list_moved(const char *dir)
{
	const char *slash = strrchr(dir, '/');
	glob_t found = {0};

	add_matches(dir, strlen(dir), ".*", &found);
	if (slash != NULL)
		add_matches(dir, (size_t)(slash - dir), ".left-*/*", &found);
	return found;
}

void former_data_find_backup(const char *dir, struct raft_pos newest, char path[DATADIR_PATH_MAX])
{
	const struct split_backup_name name = split_backup_name(newest);
	glob_t dirs = list_moved(dir);

	add_matches(dir, strlen(dir), "", &dirs);
	path[0] = '\0';
	for (size_t i = 0; i < dirs.gl_pathc; i++)
		if (datadir_has(dirs.gl_pathv[i], name.text))
			(void)datadir_path(path, dirs.gl_pathv[i], name.text);
	globfree(&dirs);
}

static bool read_log(const char *dir, struct wal_recovered *log)
{
	const struct wal_opts opts = {.ops = &file_ops_readonly, .segment_bytes = SEGMENT_BYTES};
	char path[DATADIR_PATH_MAX];
	struct wal *wal;

	if (wal_open(&wal, datadir_path(path, dir, DATADIR_LOG), &opts, log,
	             &(struct rfs_err){0}) != 0)
		return false;
	wal_close(wal);
	return true;
}

/* Returns the index of a log entry that both sides of the split have, or 0 if none is known. `raftctl merge` starts
 * from this entry. The entry need not be the last common one, because an earlier start only makes the merge report more
 * conflicts. */
static raft_index find_common_entry(const struct wire_split_status *split, struct raft_pos last)
{
	if (last.index < split->parent || raft_has_recovery_between(split->end.term, last.term))
		return 0;
	return min_u64(last.index, split->end.term == last.term ? split->end.index : split->commit);
}

raft_index former_data_find_node(const char *dir, const struct wire_split_status *split,
                                 const struct wire_split_item *node, char path[DATADIR_PATH_MAX])
{
	glob_t dirs = list_moved(dir);
	struct wal_recovered log = {0};

	path[0] = '\0';
	for (size_t i = dirs.gl_pathc; i-- > 0 && path[0] == '\0';)
		if (!datadir_has(dirs.gl_pathv[i], DATADIR_WITNESS) &&
		    read_log(dirs.gl_pathv[i], &log) && log.identity.node_id == node->id &&
		    (node->incarnation == 0 || node->incarnation == log.identity.incarnation))
			(void)snprintf(path, DATADIR_PATH_MAX, "%s", dirs.gl_pathv[i]);
	globfree(&dirs);
	return find_common_entry(split, log.last);
}

struct raft_pos former_data_last_entry(const char *dir)
{
	struct wal_recovered log;

	return read_log(dir, &log) ? log.last : (struct raft_pos){0};
}

bool former_data_is_empty(const char *dir)
{
	struct wal_recovered log;

	return read_log(dir, &log) && log.last.index == 0;
}
