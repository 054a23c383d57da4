/* Checks the data of a stopped node for damage. */
#include "check.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "../base/progress.h"
#include "../store/store.h"
#include "../wal/file.h"
#include "../wal/wal.h"
#include "lock.h"
#include "migration.h"

#define READ_ENTRIES  256u
#define READ_BYTES    (8u << 20)
#define SEGMENT_BYTES (16u << 20)

/* ---- the log ---- */

static int check_entry(const struct raft_entry *e, struct rfs_err *err)
{
	struct store_cmd cmd;
	struct fs_op op;
	uint32_t version;

	if (e->kind == RAFT_ENTRY_COMMAND || e->kind == RAFT_ENTRY_TENTATIVE)
		return wire_get_command(e->data, e->len, &cmd, &op, err);
	if (e->kind != RAFT_ENTRY_VERSION)
		return 0;
	if (wire_get_version(e->data, e->len, &version, err) != 0)
		return err->code;
	return version <= FS_VERSION_MAX
	               ? 0
	               : rfs_err_set(err, RFS_EVERSION,
	                             "a newer release of raftfs wrote this log: it uses protocol "
	                             "version %u, but this program supports at most %u",
	                             version, FS_VERSION_MAX);
}

static int check_entries(struct wal *w, const struct wal_recovered *log, struct rfs_err *err)
{
	struct raft_entry list[READ_ENTRIES];
	raft_index at = log->base.index + 1;
	struct progress p;
	int rc = 0;

	progress_begin(&p, "log", log->last.index - log->base.index, false);
	while (rc == 0 && at <= log->last.index) {
		ssize_t n = wal_read(w, at, READ_ENTRIES, READ_BYTES, list, err);

		rc = n > 0 ? 0 : n < 0 ? (int)n : RFS_ECORRUPT;
		for (const struct raft_entry *e = list; rc == 0 && e < list + n; e++, at++)
			if (check_entry(e, err) != 0)
				rc = rfs_err_prefix(err, "log entry %" PRIu64, e->pos.index);
		progress_set(&p, at - log->base.index - 1);
	}
	(void)progress_end(&p);
	return rc;
}

static void describe_log(const struct wal_recovered *log, struct datadir_finding *f)
{
	static_assert(sizeof(f->cluster) == sizeof(log->identity.cluster), "cluster name");
	static_assert(sizeof(f->torn_text) == sizeof(log->torn_text), "torn_text");
	memcpy(f->cluster, log->identity.cluster, sizeof(f->cluster));
	f->node_id = log->identity.node_id;
	f->term = log->term;
	f->log_first = log->base.index + 1;
	f->log_last = log->last.index;
	f->segments = log->segments;
	f->log_bytes = log->bytes;
	f->torn = log->torn;
	memcpy(f->torn_text, log->torn_text, sizeof(f->torn_text));
}

static int check_log(const struct migration_view *data, struct datadir_finding *f,
                     struct rfs_err *err)
{
	const struct wal_opts opts = {.ops = &file_ops_readonly, .segment_bytes = SEGMENT_BYTES};
	struct wal_recovered log;
	struct wal *w;
	int rc = wal_open(&w, data->wal, &opts, &log, err);

	if (rc != 0)
		return rc;
	describe_log(&log, f);
	if (data->copy[0] == '\0')
		rc = check_entries(w, &log, err);
	wal_close(w);
	return rc;
}

/* ---- the store ---- */

static void on_verify_progress(void *ctx, uint64_t bytes)
{
	progress_set(ctx, bytes);
}

static int check_open_store(struct store *s, struct datadir_finding *f, struct rfs_err *err)
{
	struct store_counts counts;
	struct store_digest digest;
	struct backup_info size;
	struct progress p;
	int rc;

	store_get_counts(s, &counts);
	store_get_digest(s, &digest);
	f->digest = digest.value;
	f->inodes = counts.inodes;
	f->applied = store_applied(s).index;
	size = (struct backup_info){.inodes = counts.inodes, .bytes = counts.bytes};
	progress_begin(&p, "state", backup_estimate(&size), true);
	rc = store_verify(s, on_verify_progress, &p, err);
	(void)progress_end(&p);
	return rc;
}

static const enum datadir_state states[] = {
        [STORE_IN_PLACE] = DATADIR_STATE_IN_PLACE,
        [STORE_RECEIVED] = DATADIR_STATE_RECEIVED,
        [STORE_MISSING] = DATADIR_STATE_MISSING,
};

/* Verify all records of the store. *installed gets the index of the last Raft snapshot that the node has installed. */
static int check_store(const char *own, struct datadir_finding *f, raft_index *installed,
                       struct rfs_err *err)
{
	const struct store_opts opts = {.read_only = true};
	char from[STORE_PATH_MAX];
	struct store *s = NULL;
	enum store_source source = STORE_IN_PLACE;
	int rc = store_locate(own, &source, from, err);

	f->state = states[source];
	if (rc != 0 || source == STORE_MISSING)
		return rc;
	rc = store_open(&s, from, &opts, err);
	if (rc != 0)
		return rc;
	*installed = store_installed(s).index;
	rc = check_open_store(s, f, err);
	store_close(s);
	return rc;
}

/* ---- consistency of the log and the store ---- */

/* Check that the log continues from the store's last applied entry. A node makes the same check at startup. */
static int check_log_fits_state(const struct datadir_finding *f, raft_index installed,
                                struct rfs_err *err)
{
	raft_index a = f->applied;

	if (a + 1 < f->log_first)
		return rfs_err_set(
		        err, RFS_ECORRUPT,
		        "the log is missing the entries after the last applied one: %" PRIu64
		        " to %" PRIu64,
		        a + 1, f->log_first - 1);
	if (a > f->log_last && a != installed)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the log is missing entries that were already applied: %" PRIu64
		                   " to %" PRIu64,
		                   f->log_last + 1, a);
	return 0;
}

int datadir_check(const char *dir, struct datadir_finding *f, struct rfs_err *err)
{
	struct migration_view data = {0};
	struct rfs_err no_log;
	raft_index installed = 0;
	int fd, rc = datadir_lock_for_reading(dir, &fd, err);

	*f = (struct datadir_finding){0};
	if (rc == 0)
		rc = migration_view_open(&data, dir, err);
	if (rc == 0)
		rc = check_store(data.store, f, &installed, err);
	if (rc == 0)
		rc = check_log(&data, f, err);
	migration_view_close(&data);
	if (rc == 0)
		rc = check_log_fits_state(f, installed, err);
	if (rc == -ENOENT) {
		/* There is no log. That is valid if raftd was stopped after it locked the
		 * directory and before it created the log. */
		f->unmade = fd >= 0 && f->state == DATADIR_STATE_MISSING &&
		            !datadir_has(dir, DATADIR_LOG "/identity");
		no_log = *err;
		rc = f->unmade ? 0
		               : rfs_err_set(err, rc,
		                             "%s. Is this the data directory of a node? Node 1 "
		                             "uses data_directory/1, where data_directory is set "
		                             "in the cluster file.",
		                             no_log.msg);
	}
	if (fd >= 0)
		(void)close(fd);
	return rc;
}
