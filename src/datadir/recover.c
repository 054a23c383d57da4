/* Locks and opens the directory of a stopped node, and runs the recovery of survivor.h on its real files. */
#include "recover.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/fsdir.h"
#include "../base/mem.h"
#include "../wal/file.h"
#include "founder_ids.h"
#include "lock.h"
#include "migration.h"
#include "split_files.h"
#include "survivor_priv.h"

#define SEGMENT_BYTES (1u << 20) /* size of the log file to add if the last one is full */

struct directory {
	struct survivor survivor;
	char path[CONFIG_PATH_MAX];
	char lock_path[DATADIR_PATH_MAX];
	int lock_fd;
	const struct config *file; /* the cluster file; NULL: there is none */
	struct migration_view data;
};

/* ---- struct survivor_shell ---- */

/* Get the cluster's first members, as raftd does: their ids from the data directory, and their addresses from the
 * cluster file. If the data directory lists no ids, take the ids from the cluster file too. */
static int read_founders(void *directory, struct raft_conf *conf, struct rfs_err *err)
{
	const struct directory *d = directory;
	const struct config *file = d->file;
	struct founder_ids founders;
	raft_id too_long;
	int rc;

	if (file == NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--cluster FILE is needed, because the data of this node does "
		                   "not list the addresses of the members");
	rc = founder_ids_read(d->path, &founders, err);
	if (rc != 0 && rc != -ENOENT)
		return rc;
	for (; rc == -ENOENT && founders.n < file->n_nodes; founders.n++)
		founders.ids[founders.n] = file->nodes[founders.n].id;
	too_long = founder_ids_to_conf(&founders, file, conf);
	if (too_long != 0)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: the address of node %" PRIu64 " is too long", file->path,
		                   too_long);
	return 0;
}

static void cancel_yield(void *directory)
{
	split_files_cancel_yield(((struct directory *)directory)->path);
}

static int write_left_out(void *directory, const struct left_out *list, struct rfs_err *err)
{
	return left_out_write(((struct directory *)directory)->path, list, err);
}

static int write_end_of_log(void *directory, const struct wire_recovery *end, struct rfs_err *err)
{
	return split_files_write_recovery(((struct directory *)directory)->path, end, err);
}

static const struct survivor_shell real_files = {read_founders, cancel_yield, write_left_out,
                                                 write_end_of_log};

/* ---- opening ---- */

/* Open the log and the store of the node. Like raftd, remove an incomplete last write. */
static int open_data(struct directory *d, struct rfs_err *err)
{
	const struct wal_opts opts = {.segment_bytes = SEGMENT_BYTES};
	const struct config *file = d->file;
	struct survivor *s = &d->survivor;
	int rc = migration_view_open(&d->data, d->path, err);

	if (rc == 0)
		rc = wal_open(&s->wal, d->data.wal, &opts, &s->log, err);
	if (rc == 0 && file != NULL && strcmp(file->name, s->log.identity.cluster) != 0)
		rc = rfs_err_set(err, RFS_EIDENTITY,
		                 "%s belongs to cluster %s, but %s is the file of cluster %s",
		                 d->path, s->log.identity.cluster, file->path, file->name);
	if (rc == 0)
		rc = store_open(&s->store, d->data.store, &(struct store_opts){0}, err);
	return rc;
}

static void close_data(struct directory *d)
{
	store_close(d->survivor.store);
	wal_close(d->survivor.wal);
	migration_view_close(&d->data);
	d->survivor.store = NULL;
	d->survivor.wal = NULL;
	d->data.copy[0] = '\0';
}

static int read_data(void *directory, struct rfs_err *err)
{
	struct directory *d = directory;
	const int rc = open_data(d, err);

	return rc == 0 ? survivor_read(&d->survivor, err) : rc;
}

int survivor_open(struct survivor **out, const char *dir, const struct config *file,
                  struct rfs_err *err)
{
	struct directory *d = mem_zalloc(sizeof(*d));
	int rc = datadir_check_has_data(dir, err);

	d->survivor = (struct survivor){&real_files, d, &file_ops_posix, .dir = d->path};
	d->lock_fd = -1;
	if (rc == 0)
		rc = datadir_lock_for_change(dir, &d->lock_fd, err);
	d->file = file;
	(void)snprintf(d->path, sizeof(d->path), "%s", dir);
	(void)datadir_path(d->lock_path, dir, DATADIR_LOCK);
	if (rc == 0)
		rc = new_epoch_as_owner(d->lock_path, read_data, d, err);
	if (rc != 0) {
		survivor_close(&d->survivor);
		return rc;
	}
	*out = &d->survivor;
	return 0;
}

void survivor_close(struct survivor *s)
{
	struct directory *d = s->ctx;

	close_data(d);
	if (d->lock_fd >= 0)
		(void)close(d->lock_fd);
	free(d);
}

/* ---- rewriting the directory ---- */

/* Delete the file that records the node's recent digests, and whether its data conflicts with that of other nodes. The
 * recovery makes this node's data the cluster's data, so these records are outdated. Call this last, so that the
 * conflict stays recorded if the recovery fails. */
static int forget_lineage(const struct survivor *s, struct rfs_err *err)
{
	char path[DATADIR_PATH_MAX];

	if (unlink(datadir_path(path, s->dir, DATADIR_LINEAGE)) == 0)
		return fsdir_sync_parent(path, err);
	return errno == ENOENT ? 0
	                       : rfs_err_set(err, -errno, "cannot delete %s: %s", path,
	                                     rfs_strerror(-errno));
}

static int change_data(void *directory, struct rfs_err *err)
{
	struct directory *d = directory;
	int rc;

	/* Close the store and the log, and reopen them after migration_run(). If the first release wrote the directory,
	 * the store that is open now is only a temporary converted copy. */
	close_data(d);
	rc = migration_run(d->path, err);
	if (rc == 0)
		rc = open_data(d, err);
	if (rc == 0)
		rc = survivor_rewrite(&d->survivor, clock_real_ns(), clock_random_u64(), err);
	close_data(d);
	return rc == 0 ? forget_lineage(&d->survivor, err) : rc;
}

int survivor_recover(struct survivor *s, struct rfs_err *err)
{
	struct directory *d = s->ctx;

	return new_epoch_as_owner(d->lock_path, change_data, d, err);
}

int survivor_take_over(const char *dir, const struct config *file, const struct raft_conf *members,
                       raft_term term_step, struct rfs_err *err)
{
	char absolute[CONFIG_PATH_MAX];
	struct survivor *s;
	int rc;

	if (config_absolute(dir, absolute, err) != 0 || survivor_open(&s, absolute, file, err) != 0)
		return err->code;
	survivor_plan_takeover(s, members, term_step);
	rc = survivor_recover(s, err);
	survivor_close(s);
	return rc;
}
