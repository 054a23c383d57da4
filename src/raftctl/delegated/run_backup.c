/* Runs 'raftctl backup'. */
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/files.h"
#include "../../base/fsdir.h"
#include "../../datadir/backup_file.h"
#include "../core/backup_options.h"
#include "../core/confirm.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "run.h"

static bool has_digest(const struct backup_info *info)
{
	return info->digest != 0 || !backup_is_newer(info);
}

/* Add the member "records_checked" to the JSON object `o`, then print and free `o`. If a newer release made the backup,
 * the members that this raftctl cannot read from it are set to null. */
static void print_json(json_t *o, const struct backup_info *info)
{
	(void)json_object_set_new(o, "records_checked", json_boolean(!backup_is_newer(info)));
	if (!has_digest(info))
		(void)json_object_set_new(o, "digest", json_null());
	if (info->newer_format != 0) {
		(void)json_object_set_new(o, "term", json_null());
		(void)json_object_set_new(o, "inodes", json_null());
	}
	ctl_json_print(o);
}

static void print_backup(const struct ctl *ctl, const struct backup_source *from,
                         const struct backup_output *m)
{
	const uint64_t ms = m->ms;

	if (ctl->args.json) {
		json_t *facts = json_pack(
		        "{s:I, s:I, s:I, s:I, s:I, s:I, s:o, s:b, s:b}", "index",
		        (json_int_t)m->info.pos.index, "term", (json_int_t)m->info.pos.term,
		        "inodes", (json_int_t)m->info.inodes, "bytes", (json_int_t)m->bytes,
		        "chunks", (json_int_t)m->chunks, "ms", (json_int_t)ms, "digest",
		        json_sprintf("%016" PRIx64, m->info.digest), "encrypted",
		        m->recipients->len > 0, "without_majority", from->without_majority);

		print_json(ctl_json_with_path("file", m->path, facts), &m->info);
		return;
	}
	if (!has_digest(&m->info)) {
		text_print(stdout, "%s: state of index %" PRIu64 " or later, %s\n", m->path,
		           m->info.pos.index, shown_size(m->bytes).text);
		return;
	}
	text_print(stdout,
	           "%s: state of index %" PRIu64 ", digest %016" PRIx64 ", %" PRIu64
	           " inodes, %s (%s/s)\n",
	           m->path, m->info.pos.index, m->info.digest, m->info.inodes,
	           shown_size(m->bytes).text, shown_size(m->bytes * 1000 / (ms > 0 ? ms : 1)).text);
}

static int choose_source(struct ctl *ctl, struct backup_source *from)
{
	const bool needs_majority = !ctl_has_option(ctl, OPT_WITHOUT_MAJORITY);
	struct rfs_err err = {0};
	int rc, status;

	if (from->stopped_dir != NULL)
		return CTL_DONE;
	if ((ctl_open(ctl, &err) != 0) ||
	    (!needs_majority && backup_source_ask_nodes(from, ctl->cluster, &err) != 0))
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	rc = needs_majority ? backup_source_ask_majority(from, ctl->cluster) : 0;
	if (!cluster_is_unanswered(rc))
		return rc == 0 ? CTL_DONE : ctl_failed(ctl, "/", rc, false);
	status = ctl_failed(ctl, "no backup was made", rc, false);
	if (!interrupts_pending())
		ctl_warn(ctl, "to back up the data of a single node, add --without-majority");
	return status;
}

/* An encrypted file counts as a backup only if the new backup is encrypted too, because its contents are unknown. */
static bool is_earlier_backup(const char *path, bool encrypts)
{
	char head[AGE_HEAD_BYTES];
	const ssize_t n = files_read_start(path, head, sizeof(head));
	struct backup_info info;
	bool is_backup;
	FILE *f;

	if (n > 0 && age_is_encrypted(head, (size_t)n))
		return encrypts;
	f = fopen(path, "re");
	if (f == NULL)
		return false;
	is_backup = backup_read_head(f, &info);
	(void)fclose(f);
	return is_backup;
}

/* Replacing the previous backup is the normal job of a script. Any other file needs confirmation. */
static int confirm_overwriting(struct ctl *ctl, const char *path, bool encrypts)
{
	struct stat st;

	if (strcmp(path, "-") == 0 || stat(path, &st) != 0 || !S_ISREG(st.st_mode) ||
	    st.st_size == 0 || fsdir_names_open_file(path) || is_earlier_backup(path, encrypts))
		return CTL_DONE;
	return ctl_confirm(ctl, "%s is not a backup, and the new backup will replace it", path);
}

static int make_backup(struct ctl *ctl, const struct buf *recipients)
{
	const char *path = ctl->args.operands[0];
	const bool is_file = strcmp(path, "-") != 0;
	struct backup_output to = {path, is_file ? NULL : stdout, .recipients = recipients};
	struct backup_source from = {.dialog = &ctl->dialog,
	                             .stopped_dir = ctl_args_option(&ctl->args, OPT_FROM_DATA),
	                             .with_history = ctl_has_option(ctl, OPT_WITH_HISTORY)};
	struct rfs_err err = {0};
	struct stat st;
	int status = confirm_overwriting(ctl, path, recipients->len > 0);

	if (status != CTL_DONE || (status = choose_source(ctl, &from)) != CTL_DONE)
		return status;
	if (is_file && lstat(path, &st) == 0 && S_ISDIR(st.st_mode))
		return ctl_error(ctl, CTL_NO,
		                 "no backup was made: %s: Is a directory. Name the file to write",
		                 path);
	if (is_file &&
	    (fsdir_names_open_file(path) || (lstat(path, &st) == 0 && S_ISCHR(st.st_mode))))
		return ctl_error(ctl, CTL_NO,
		                 "no backup was made: %s is a device or an open file, and would be "
		                 "replaced. Use - for standard output",
		                 path);
	/* Catch signals, so that an interrupted backup can remove its unfinished file. */
	if (is_file)
		interrupts_catch_stop_signals();
	if (backup_source_copy(&from, ctl->cluster, &to, &err) != 0)
		return ctl_error(ctl, ctl_exit_of(err.code), "no backup was made: %s", err.msg);
	if (is_file)
		print_backup(ctl, &from, &to);
	backup_source_warn(&from, &to);
	return CTL_DONE;
}

int run_backup(struct ctl *ctl)
{
	const struct backup_choices choices = ctl_backup_choices(ctl);
	SCOPED(buf_free) struct buf recipients = {0};
	struct rfs_err err = {0};

	return age_parse_recipients(&recipients, &choices.encrypt_to, &err) == 0
	               ? make_backup(ctl, &recipients)
	               : ctl_error(ctl, CTL_USAGE, "%s", err.msg);
}
