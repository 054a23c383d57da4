/* Reads the store and the log of a stopped node, and produces the chunks of a backup. */
#include "stopped_backup.h"

#include <errno.h>
#include <unistd.h>
#include "../store/snapshot.h"
#include "../wal/file.h"
#include "lock.h"
#include "migration.h"
#include "replay.h"

#define SEGMENT_BYTES (16u << 20)

/* Apply the log to the store, in memory only. A log of the first release is not applied, because its
 * commands would need a migration first. */
static int add_log(struct stopped_backup *b, const struct migration_view *data, struct store *s,
                   struct rfs_err *err)
{
	const struct wal_opts opts = {.ops = &file_ops_readonly, .segment_bytes = SEGMENT_BYTES};
	const struct raft_pos applied = store_applied(s);
	struct wal_recovered log;
	struct raft_entry e;
	struct wal *wal;
	int rc = wal_open(&wal, data->wal, &opts, &log, err);
	bool is_replaced;

	if (rc != 0)
		return rc;
	b->node_id = log.identity.node_id;
	/* A node that was stopped while it installed a Raft snapshot may still have the log from before that snapshot.
	 * Do not apply such a log. */
	is_replaced = wal_entry_at(wal, applied.index, &e) && e.pos.term != applied.term;
	b->log_last = is_replaced ? applied.index : log.last.index;
	if (data->copy[0] == '\0')
		rc = replay_log(s, wal, b->log_last, err);
	wal_close(wal);
	return rc;
}

static int pass_chunks(const struct stopped_backup *b, struct store *s, struct rfs_err *err)
{
	struct store_snapshot *snapshot;
	SCOPED(buf_free) struct buf chunk = {0};
	int rc = store_snapshot_open(s, 0, &snapshot, err);

	if (rc != 0)
		return rc;
	if (!b->with_history)
		store_snapshot_omit_past(snapshot);
	while (rc == 0 && (rc = store_snapshot_next(snapshot, &chunk, err)) == 1)
		rc = b->on_chunk(b->ctx, chunk.data, chunk.len, err);
	store_snapshot_close(snapshot);
	return rc;
}

static int back_up_data(struct stopped_backup *b, const struct migration_view *data,
                        struct rfs_err *err)
{
	char path[STORE_PATH_MAX];
	enum store_source source;
	struct store *s;
	int rc = store_locate(data->store, &source, path, err);

	if (rc == 0 && source == STORE_MISSING)
		return rfs_err_set(err, -ENOENT, "%s is not the data directory of a node", b->dir);
	if (rc == 0)
		rc = store_open(&s, path, &(struct store_opts){.read_only = true}, err);
	if (rc != 0)
		return rc;
	rc = add_log(b, data, s, err) == 0 ? pass_chunks(b, s, err)
	                                   : rfs_err_prefix(err, "%s", b->dir);
	store_close(s);
	return rc;
}

int stopped_backup_run(struct stopped_backup *b, struct rfs_err *err)
{
	struct migration_view data = {0};
	int fd = -1, rc = datadir_check_has_data(b->dir, err);

	if (rc == 0 && !b->is_locked)
		rc = datadir_lock_for_reading(b->dir, &fd, err);
	if (rc == 0)
		rc = migration_view_open(&data, b->dir, err);
	if (rc == 0)
		rc = back_up_data(b, &data, err);
	migration_view_close(&data);
	if (fd >= 0)
		(void)close(fd);
	return rc;
}
