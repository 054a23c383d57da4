/* The command 'raftctl backup': writes all files of the cluster to a backup file. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../core/output.h"
#include "../keys/call.h"
#include "../keys/failure.h"
#include "../../datadir/backup_file.h"
#include "../../base/progress.h"

struct making {
	struct ctl *ctl;
	const char *path;
	FILE *file;
	bool done;
	struct rfs_err err;
	struct backup_info info;
	uint64_t chunks, bytes;
	struct progress progress;
};

/* Start the backup again after a node has failed. A backup to standard output fails instead. */
static void restart_backup(struct making *m, const struct rfs_err *why)
{
	(void)progress_end(&m->progress);
	m->chunks = m->bytes = 0;
	if (m->file == stdout)
		(void)rfs_err_set(&m->err, -ECONNRESET, "%s", why->msg);
	else if (fseeko(m->file, 0, SEEK_SET) != 0 || ftruncate(fileno(m->file), 0) != 0)
		(void)rfs_err_set(&m->err, -errno, "%s: %s", m->path, rfs_strerror(-errno));
	else
		(void)ctl_error(m->ctl, CTL_DONE, "%s. The backup starts again", why->msg);
	m->done = m->err.code != 0;
}

static void on_backup_part(void *ctx, const void *p, size_t n, const struct rfs_err *err)
{
	struct making *m = ctx;
	int rc;

	if (m->err.code != 0) /* the backup has already failed */
		return;
	if (p == NULL && err->code == -EAGAIN) {
		restart_backup(m, err);
		return;
	}
	if (p == NULL) {
		m->err = *err;
		m->done = true;
		return;
	}
	rc = backup_check_chunk(p, n, m->chunks == 0, &m->info, &m->err);
	if (rc == 0 && m->chunks == 0)
		progress_begin(&m->progress, "backup", backup_estimate(&m->info), true);
	if (rc == 0 && fwrite(p, 1, n, m->file) != n)
		rc = rfs_err_set(&m->err, -errno, "%s: %s", m->path, rfs_strerror(-errno));
	m->done = rc != 0;
	m->chunks++;
	m->bytes += n;
	progress_set(&m->progress, m->bytes);
}

static void print_backup(const struct ctl *ctl, const struct making *m, uint64_t ms)
{
	char size[32], rate[32], digest[17];

	(void)snprintf(digest, sizeof(digest), "%016" PRIx64, m->info.digest);
	if (ctl->args.json) {
		ctl_json_print(json_pack(
		        "{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:s}", "file", m->path, "index",
		        (json_int_t)m->info.pos.index, "term", (json_int_t)m->info.pos.term,
		        "inodes", (json_int_t)m->info.inodes, "bytes", (json_int_t)m->bytes,
		        "chunks", (json_int_t)m->chunks, "ms", (json_int_t)ms, "digest", digest));
		return;
	}
	progress_format_bytes(m->bytes, size, sizeof(size));
	progress_format_bytes(m->bytes * 1000 / (ms > 0 ? ms : 1), rate, sizeof(rate));
	text_print(stdout,
	           "%s: state of index %" PRIu64 ", digest %s, %" PRIu64 " inodes, %s (%s/s)\n",
	           m->path, m->info.pos.index, digest, m->info.inodes, size, rate);
}

/* Get a log index for the backup. The state at this index contains every change that was
 * acknowledged before this call. */
static int get_present_index(struct ctl *ctl, uint64_t *index)
{
	const struct fs_op op = {.kind = FS_OP_GETATTR, .ino = FS_ROOT_INO};
	struct ctl_call call = {0};
	int rc = ctl_do(ctl, &call, &op);

	*index = call.result.index;
	ctl_call_end(&call);
	return rc == 0 ? CTL_DONE : ctl_failed(ctl, "/", rc, false);
}

static void receive_backup(struct ctl *ctl, struct making *m, uint64_t index)
{
	struct client_backup *b =
	        client_backup(ctl->client, index, ctl->timeout_ms, on_backup_part, m);

	if (ctl_args_option(&ctl->args, "with-history") != NULL)
		client_backup_with_history(b);
	while (!m->done && !ctl_interrupted())
		ctl_turn(ctl, 1000);
	client_backup_end(b);
	if (!m->done)
		(void)rfs_err_set(&m->err, -EINTR, "interrupted");
}

static int backup_run(struct ctl *ctl)
{
	struct making m = {.ctl = ctl, .path = ctl->args.operands[0], .file = stdout};
	bool to_stdout = strcmp(m.path, "-") == 0;
	char temporary[CONFIG_PATH_MAX];
	uint64_t index, ms;
	int status = get_present_index(ctl, &index);

	if (status != CTL_DONE)
		return status;
	if (!to_stdout)
		m.file = fsdir_new_file(m.path, temporary, &m.err);
	if (m.file != NULL)
		receive_backup(ctl, &m, index);
	ms = progress_end(&m.progress);
	if (m.file != NULL && !to_stdout)
		(void)fsdir_finish_file(m.file, temporary, m.path, m.err.code, &m.err);
	if (m.err.code != 0)
		return ctl_error(ctl, ctl_exit_of(m.err.code), "no backup was made: %s", m.err.msg);
	if (!to_stdout)
		print_backup(ctl, &m, ms);
	return CTL_DONE;
}

static const struct ctl_option options[] = {
        {"with-history", NULL, "also write the history, with old and removed values"},
        {0},
};

static const char details[] =
        "  raftctl backup /var/backups/raftfs-$(date +%F)\n"
        "  raftctl backup - | zstd > backup.zst\n"
        "\n"
        "Writes the whole state, as of one log index, to FILE, or to standard output (-).\n"
        "Clients can continue meanwhile. The backup contains every change that was\n"
        "acknowledged before the command started. 'raftctl check FILE' verifies it, and\n"
        "'raftctl restore FILE' creates a new cluster from it.\n"
        "\n"
        "The history and its snapshots are left out, unless you give --with-history. The\n"
        "restored cluster then keeps the settings of the history, and begins a new one.\n"
        "\n"
        "FILE appears only when it is complete. If a node fails during the backup, the\n"
        "command starts again with another node. It cannot do that with standard output.\n"
        "\n"
        "Exit codes: 0 done; 1 cannot write, or the connection was lost; 2 wrong usage; 3 no\n"
        "answer from a majority in time; 4 permission denied.\n";

const struct ctl_command cmd_backup = {
        .name = "backup",
        .operands = "FILE|-",
        .summary = "write all files of the cluster to a backup file",
        .details = details,
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .run = backup_run,
};
