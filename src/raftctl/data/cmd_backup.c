/* The command 'raftctl backup': writes all files of the cluster to a backup file. */
#include <inttypes.h>
#include <string.h>
#include "../core/output.h"
#include "../keys/failure.h"
#include "age.h"
#include "backup_source.h"

static void print_backup(const struct ctl *ctl, const struct backup_source *from,
                         const struct backup_output *m)
{
	const uint64_t ms = m->ms;
	char size[32], rate[32], digest[17];

	(void)snprintf(digest, sizeof(digest), "%016" PRIx64, m->info.digest);
	if (ctl->args.json) {
		ctl_json_print(json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:s, s:b, s:b}",
		                         "file", m->path, "index", (json_int_t)m->info.pos.index,
		                         "term", (json_int_t)m->info.pos.term, "inodes",
		                         (json_int_t)m->info.inodes, "bytes", (json_int_t)m->bytes,
		                         "chunks", (json_int_t)m->chunks, "ms", (json_int_t)ms,
		                         "digest", digest, "encrypted", m->recipients->len > 0,
		                         "without_majority", from->without_majority));
		return;
	}
	progress_format_bytes(m->bytes, size, sizeof(size));
	progress_format_bytes(m->bytes * 1000 / (ms > 0 ? ms : 1), rate, sizeof(rate));
	text_print(stdout,
	           "%s: state of index %" PRIu64 ", digest %s, %" PRIu64 " inodes, %s (%s/s)\n",
	           m->path, m->info.pos.index, digest, m->info.inodes, size, rate);
}

static int choose_source(struct ctl *ctl, struct backup_source *from)
{
	const bool needs_majority = ctl_args_option(&ctl->args, "without-majority") == NULL;
	struct rfs_err err = {0};
	int rc, status;

	if (from->stopped_dir != NULL)
		return CTL_DONE;
	if ((ctl->client == NULL && ctl_open(ctl, &err) != 0) ||
	    (!needs_majority && backup_source_ask_nodes(from, ctl, &err) != 0))
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	rc = needs_majority ? backup_source_ask_majority(from, ctl) : 0;
	status = rc == 0 ? CTL_DONE : ctl_failed(ctl, "/", rc, false);
	if (status == CTL_NO_ANSWER && !ctl_interrupted())
		(void)ctl_error(ctl, CTL_DONE,
		                "to back up what a single node has, add --without-majority");
	return status;
}

static int make_backup(struct ctl *ctl, const struct buf *recipients)
{
	struct backup_output to = {.path = ctl->args.operands[0], .recipients = recipients};
	struct backup_source from = {.stopped_dir = ctl_args_option(&ctl->args, "from-data"),
	                             .with_history =
	                                     ctl_args_option(&ctl->args, "with-history") != NULL};
	struct rfs_err err = {0};
	int status = choose_source(ctl, &from);

	if (status != CTL_DONE)
		return status;
	if (backup_source_copy(&from, ctl, &to, &err) != 0)
		return ctl_error(ctl, ctl_exit_of(err.code), "no backup was made: %s", err.msg);
	if (strcmp(to.path, "-") != 0)
		print_backup(ctl, &from, &to);
	backup_source_warn(&from, ctl, &to);
	return CTL_DONE;
}

static int backup_run(struct ctl *ctl)
{
	struct buf recipients = {0};
	struct rfs_err err = {0};
	int status = age_parse_recipients(&recipients, &ctl->args, &err) == 0
	                     ? make_backup(ctl, &recipients)
	                     : ctl_error(ctl, CTL_USAGE, "%s", err.msg);

	buf_free(&recipients);
	return status;
}

static const struct ctl_option options[] = {
        {"with-history", NULL, "also write the history, with old and removed values"},
        AGE_OPTION_ENCRYPT_TO,
        {"without-majority", NULL, "back up the running node that has the most changes"},
        {"from-data", "DIR", "back up the data directory of a stopped node"},
        {0},
};

static const char details[] =
        "  raftctl backup /var/backups/raftfs-$(date +%F)\n"
        "  raftctl backup - | zstd > backup.zst\n"
        "  raftctl backup today.age --encrypt-to age1...\n"
        "  raftctl backup rescued --from-data /var/lib/raftfs/nodes/1\n"
        "\n"
        "Writes the whole state, as of one log index, to FILE, or to standard output (-).\n"
        "Clients can continue meanwhile. The backup contains every change that was\n"
        "acknowledged before the command started. 'raftctl check FILE' verifies it, and\n"
        "'raftctl restore FILE' creates a new cluster from it.\n"
        "\n"
        "The history and its snapshots are left out, unless you give --with-history. The\n"
        "restored cluster then keeps the settings of the history, and begins a new one.\n"
        "\n"
        "FILE appears only when it is complete and checked. If a node fails during the backup,\n"
        "the command starts again with another node. It cannot do that with standard output.\n"
        "\n"
        "--encrypt-to may be repeated. It needs the program age; 'age -d' decrypts the file.\n"
        "\n"
        "With --without-majority or --from-data, the backup may lack changes that were\n"
        "acknowledged. --from-data includes the node's whole log, and thus perhaps changes that\n"
        "were never acknowledged. It does not change the directory.\n"
        "\n"
        "A host from 'raftctl init' or 'join' also makes daily backups: see 'raftctl backups'.\n"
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
        .offline = true, /* --from-data needs no cluster */
        .run = backup_run,
};
