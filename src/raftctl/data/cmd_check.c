/* The command 'raftctl check': checks the data of a stopped node, or a backup, for damage. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../legacy/legacy.h"
#include "../../wal/file.h"
#include "../../wal/wal.h"
#include "../../wire/codec.h"
#include "../core/output.h"
#include "../../datadir/backup_file.h"
#include "../../base/progress.h"

#define READ_ENTRIES  256u
#define READ_BYTES    (8u << 20)
#define SEGMENT_BYTES (16u << 20)

/* What `raftctl check` has found in a data directory or a backup. */
struct finding {
	bool unmade; /* there is no data yet: raftd was stopped before it created the log */
	enum store_source source;
	struct wal_recovered log;
	struct raft_pos applied, installed;
	struct store_snapshot_info state;
};

/* ---- the log ---- */

static int check_entry(const struct raft_entry *e, struct rfs_err *err)
{
	struct store_cmd cmd;
	struct fs_op op;
	uint32_t version;

	if (e->kind == RAFT_ENTRY_COMMAND)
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

static int check_log(const struct legacy_view *data, struct finding *f, struct rfs_err *err)
{
	const struct wal_opts opts = {.ops = &file_ops_readonly, .segment_bytes = SEGMENT_BYTES};
	struct wal *w;
	int rc = wal_open(&w, data->wal, &opts, &f->log, err);

	if (rc != 0)
		return rc;
	if (data->copy[0] == '\0')
		rc = check_entries(w, &f->log, err);
	wal_close(w);
	return rc;
}

/* ---- the state ---- */

static void on_verify_progress(void *ctx, uint64_t bytes)
{
	progress_set(ctx, bytes);
}

static int check_open_store(struct store *s, struct finding *f, struct rfs_err *err)
{
	struct store_digest digest;
	struct progress p;
	int rc;

	store_get_counts(s, &f->state.counts);
	store_get_digest(s, &digest);
	f->state.digest = digest.value;
	f->applied = store_applied(s);
	f->installed = store_installed(s);
	progress_begin(&p, "state", backup_estimate(&f->state), true);
	rc = store_verify(s, on_verify_progress, &p, err);
	(void)progress_end(&p);
	return rc;
}

static int check_store(const char *own, struct finding *f, struct rfs_err *err)
{
	const struct store_opts opts = {.read_only = true};
	char from[STORE_PATH_MAX];
	struct store *s = NULL;
	int rc;

	rc = store_locate(own, &f->source, from, err);
	if (rc != 0 || f->source == STORE_MISSING)
		return rc;
	rc = store_open(&s, from, &opts, err);
	if (rc == 0)
		rc = check_open_store(s, f, err);
	store_close(s);
	return rc;
}

/* ---- log and state together ---- */

/* Check that the log continues where the state ends, as a node does when it starts. */
static int check_log_fits_state(const struct finding *f, struct rfs_err *err)
{
	raft_index a = f->applied.index;

	if (a < f->log.base.index)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the log lacks entries that follow the state: %" PRIu64
		                   " to %" PRIu64,
		                   a + 1, f->log.base.index);
	if (a > f->log.last.index && a != f->installed.index)
		return rfs_err_set(err, RFS_ECORRUPT,
		                   "the log lacks entries that the state contains: %" PRIu64
		                   " to %" PRIu64,
		                   f->log.last.index + 1, a);
	return 0;
}

static int lock_dir(const char *dir, int *fd, struct rfs_err *err)
{
	char path[CONFIG_PATH_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/LOCK", dir);
	*fd = open(path, O_RDONLY | O_CLOEXEC);
	if (*fd >= 0 && flock(*fd, LOCK_SH | LOCK_NB) != 0)
		return rfs_err_set(err, -EBUSY, "a node uses %s. Stop that node first", dir);
	return 0; /* without the file LOCK, no node has used the directory yet */
}

static int check_dir(const char *dir, struct finding *f, struct rfs_err *err)
{
	char identity[CONFIG_PATH_MAX + 16];
	struct legacy_view data = {0};
	struct rfs_err no_log;
	int fd = -1, rc = lock_dir(dir, &fd, err);

	if (rc == 0)
		rc = legacy_view_open(&data, dir, err);
	if (rc == 0)
		rc = check_store(data.store, f, err);
	if (rc == 0)
		rc = check_log(&data, f, err);
	legacy_view_close(&data);
	if (rc == 0)
		rc = check_log_fits_state(f, err);
	if (rc == -ENOENT) {
		/* There is no log. That is valid if raftd was stopped after it locked the
		 * directory and before it created the log. */
		(void)snprintf(identity, sizeof(identity), "%s/wal/identity", dir);
		f->unmade = fd >= 0 && f->source == STORE_MISSING && access(identity, F_OK) != 0;
		no_log = *err;
		rc = f->unmade ? 0
		               : rfs_err_set(err, rc,
		                             "%s. Is this the data directory of a node? That of "
		                             "node 1 is data_directory/1, with data_directory "
		                             "from the cluster file.",
		                             no_log.msg);
	}
	if (fd >= 0)
		(void)close(fd);
	return rc;
}

/* Check a backup by importing it into a temporary store. */
static int check_backup(const char *path, struct finding *f, struct rfs_err *err)
{
	char tmp[PATH_MAX], store_dir[PATH_MAX + 16];
	FILE *backup = backup_open(path, err);
	int rc;

	if (backup == NULL)
		return err->code;
	if (fsdir_make_temporary("raftctl-check", tmp, err) != 0) {
		(void)fclose(backup);
		return err->code;
	}
	(void)snprintf(store_dir, sizeof(store_dir), "%s/store", tmp);
	rc = backup_import(backup, path, "backup", store_dir, &f->state, err);
	(void)fclose(backup);
	(void)fsdir_remove_tree(tmp);
	return rc;
}

/* ---- the command ---- */

static const char *const sources[] = {
        [STORE_IN_PLACE] = "in place",
        [STORE_RECEIVED] = "received",
        [STORE_MISSING] = "none",
};

static void print_dir_json(const char *dir, const struct finding *f, const char *digest)
{
	const struct wal_recovered *l = &f->log;
	json_t *o = json_pack("{s:s, s:s, s:s}", "path", dir, "kind", "data directory", "state",
	                      sources[f->source]);

	if (!f->unmade)
		(void)json_object_update_new(
		        o, json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:I, s:s, s:I}",
		                     "cluster", l->identity.cluster, "id",
		                     (json_int_t)l->identity.node_id, "term", (json_int_t)l->term,
		                     "log_first", (json_int_t)l->base.index + 1, "log_last",
		                     (json_int_t)l->last.index, "segments", (json_int_t)l->segments,
		                     "log_bytes", (json_int_t)l->bytes, "torn", l->torn, "applied",
		                     (json_int_t)f->applied.index, "digest", digest, "inodes",
		                     (json_int_t)f->state.counts.inodes));
	ctl_json_print(o);
}

static void print_dir(const char *dir, const struct finding *f, const char *digest)
{
	const struct wal_recovered *l = &f->log;
	char size[32];

	if (f->unmade) {
		text_print(stdout,
		           "%s: new and empty: the node was stopped before it created its log. "
		           "It will create the log when it starts.\n",
		           dir);
		return;
	}
	progress_format_bytes(l->bytes, size, sizeof(size));
	text_print(stdout,
	           "%s: cluster %s, node %" PRIu64 "\nlog: good, entries %" PRIu64 " to %" PRIu64
	           ", term %" PRIu64 ", %" PRIu64 " segments, %s\n",
	           dir, l->identity.cluster, l->identity.node_id, l->base.index + 1, l->last.index,
	           l->term, l->segments, size);
	if (l->torn)
		(void)printf("  the last write is incomplete, as after a power failure. It was "
		             "never acknowledged, and the node removes it when it starts: %s\n",
		             l->torn_text);
	if (f->source == STORE_MISSING)
		(void)printf("state: none yet; the node builds it from the log when it starts\n");
	else
		(void)printf("state: good, with all changes up to log entry %" PRIu64
		             ", digest %s, %" PRIu64 " inodes\n",
		             f->applied.index, digest, f->state.counts.inodes);
	if (f->source == STORE_RECEIVED)
		(void)printf("  it is a complete snapshot from the leader; the node switches to it "
		             "when it starts\n");
}

static void print_backup(const struct ctl *ctl, const char *path,
                         const struct store_snapshot_info *i, const char *digest)
{
	if (ctl->args.json)
		ctl_json_print(json_pack("{s:s, s:s, s:I, s:I, s:s, s:I}", "path", path, "kind",
		                         "backup", "index", (json_int_t)i->pos.index, "term",
		                         (json_int_t)i->pos.term, "digest", digest, "inodes",
		                         (json_int_t)i->counts.inodes));
	else
		text_print(stdout,
		           "%s: a good backup of the state at log index %" PRIu64
		           ", digest %s, %" PRIu64 " inodes\n",
		           path, i->pos.index, digest, i->counts.inodes);
}

static int check_run(struct ctl *ctl)
{
	char path[CONFIG_PATH_MAX], digest[17];
	struct finding f = {0};
	struct rfs_err err = {0};
	struct stat st;
	int rc;

	if (config_absolute(ctl->args.operands[0], path, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "check: %s", err.msg);
	if (stat(path, &st) != 0)
		return ctl_error(ctl, CTL_USAGE, "check: %s: %s", ctl->args.operands[0],
		                 rfs_strerror(-errno));
	rc = S_ISDIR(st.st_mode) ? check_dir(path, &f, &err) : check_backup(path, &f, &err);
	if (rc == RFS_ECORRUPT && S_ISDIR(st.st_mode))
		return ctl_error(ctl, CTL_NO,
		                 "check: %s\nTo replace this data with a copy from the other "
		                 "nodes: raftd --cluster FILE --id N --rebuild",
		                 err.msg);
	if (rc != 0)
		return ctl_error(ctl, rc == -EBUSY || rc == -EACCES ? CTL_REFUSED : CTL_NO,
		                 "check: %s", err.msg);
	(void)snprintf(digest, sizeof(digest), "%016" PRIx64, f.state.digest);
	if (!S_ISDIR(st.st_mode))
		print_backup(ctl, path, &f.state, digest);
	else
		(ctl->args.json ? print_dir_json : print_dir)(path, &f, digest);
	return CTL_DONE;
}

static const char details[] =
        "  raftctl check /var/lib/raftfs/nodes/1\n"
        "  raftctl check /var/backups/raftfs-2026-11-20\n"
        "\n"
        "Verifies every record in the data directory of a stopped node, or in a backup.\n"
        "Changes nothing. Reports the first error with its file and offset.\n"
        "\n"
        "An interrupted snapshot or a new, empty data directory is not an error, because\n"
        "raftd completes it when it starts. To replace the data of a damaged node with a copy\n"
        "from the other nodes, use 'raftd --rebuild'.\n"
        "\n"
        "Exit codes: 0 no damage; 1 damaged; 2 wrong usage, or no such file; 4 the node is\n"
        "running, or permission denied.\n";

const struct ctl_command cmd_check = {
        .name = "check",
        .operands = "DATA-DIR|BACKUP",
        .summary = "check a node's data or a backup for damage",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .offline = true,
        .run = check_run,
};
