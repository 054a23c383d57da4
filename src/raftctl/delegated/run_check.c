/* Runs 'raftctl check'. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../datadir/check.h"
#include "../../datadir/paths.h"
#include "../core/backup_options.h"
#include "../core/output.h"
#include "run.h"

static const char *const sources[] = {
        [DATADIR_STATE_IN_PLACE] = "in place",
        [DATADIR_STATE_RECEIVED] = "received",
        [DATADIR_STATE_MISSING] = "none",
};

static void print_dir_json(const char *dir, const struct datadir_finding *f)
{
	json_t *o = json_pack("{s:s, s:s}", "kind", "data directory", "state", sources[f->state]);

	if (!f->unmade)
		(void)json_object_update_new(
		        o, json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:I, s:o, s:I}",
		                     "cluster", f->cluster, "id", (json_int_t)f->node_id, "term",
		                     (json_int_t)f->term, "log_first", (json_int_t)f->log_first,
		                     "log_last", (json_int_t)f->log_last, "segments",
		                     (json_int_t)f->segments, "log_bytes", (json_int_t)f->log_bytes,
		                     "torn", f->torn, "applied", (json_int_t)f->applied, "digest",
		                     json_sprintf("%016" PRIx64, f->digest), "inodes",
		                     (json_int_t)f->inodes));
	ctl_json_print(ctl_json_with_path("path", dir, o));
}

static void print_dir(const char *dir, const struct datadir_finding *f)
{
	if (f->unmade) {
		text_print(stdout,
		           "%s: new and empty: the node was stopped before it created its log. "
		           "It will create the log when it starts.\n",
		           dir);
		return;
	}
	text_print(stdout,
	           "%s: cluster %s, node %" PRIu64 "\nlog: good, entries %" PRIu64 " to %" PRIu64
	           ", term %" PRIu64 ", %" PRIu64 " segments, %s\n",
	           dir, f->cluster, f->node_id, f->log_first, f->log_last, f->term, f->segments,
	           shown_size(f->log_bytes).text);
	if (f->torn)
		(void)printf(
		        "  the last write is incomplete, for example after a power failure. It was "
		        "never acknowledged, and the node removes it when it starts: %s\n",
		        f->torn_text);
	if (f->state == DATADIR_STATE_MISSING)
		(void)printf("state: none yet; the node builds it from the log when it starts\n");
	else
		(void)printf("state: good, with all changes up to log entry %" PRIu64
		             ", digest %016" PRIx64 ", %" PRIu64 " inodes\n",
		             f->applied, f->digest, f->inodes);
	if (f->state == DATADIR_STATE_RECEIVED)
		(void)printf("  the state is a complete snapshot from the leader; the node "
		             "switches to it when it starts\n");
}

static void print_backup(const struct ctl *ctl, const char *path, const struct backup_info *i)
{
	if (ctl->args.json)
		ctl_json_print(ctl_json_with_path(
		        "path", path,
		        json_pack("{s:s, s:I, s:I, s:o, s:I, s:b}", "kind", "backup", "index",
		                  (json_int_t)i->pos.index, "term", (json_int_t)i->pos.term,
		                  "digest", json_sprintf("%016" PRIx64, i->digest), "inodes",
		                  (json_int_t)i->inodes, "history", i->has_history)));
	else
		text_print(stdout,
		           "%s: a good backup of the state at log index %" PRIu64
		           ", digest %016" PRIx64 ", %" PRIu64 " inodes%s\n",
		           path, i->pos.index, i->digest, i->inodes,
		           i->has_history ? ", with the history" : "");
}

static int check_failed(const struct ctl *ctl, const struct rfs_err *err)
{
	const bool is_refused = err->code == -EBUSY || err->code == -EACCES;

	return ctl_error(ctl,
	                 err->code == RFS_ECONFIG ? CTL_USAGE
	                 : is_refused             ? CTL_REFUSED
	                                          : CTL_NO,
	                 "check: %s", err->msg);
}

static int check_backup(struct ctl *ctl, const char *name)
{
	struct backup_input in;
	struct backup_info info = {0};
	struct rfs_err err = {0};

	if (backup_input_open(&in, ctl_backup_request(ctl, name, BACKUP_TO_READ), &err) != 0 ||
	    backup_input_close(&in, backup_import(in.file, in.path, "backup", NULL, &info, &err),
	                       &err) != 0)
		return check_failed(ctl, &err);
	print_backup(ctl, in.path, &info);
	return CTL_DONE;
}

static int check_data_dir(const struct ctl *ctl, const char *path)
{
	struct datadir_finding f;
	struct rfs_err err = {0};
	int rc = datadir_check(path, &f, &err);

	if (rc == RFS_ECORRUPT)
		return ctl_error(
		        ctl, CTL_NO,
		        "check: %s\nIf the other nodes have a majority, 'raftctl rebuild' "
		        "replaces this data with their copy (in a cluster that was set up by "
		        "hand: raftd --cluster FILE --id N --rebuild)",
		        err.msg);
	if (rc != 0)
		return check_failed(ctl, &err);
	(ctl->args.json ? print_dir_json : print_dir)(path, &f);
	return CTL_DONE;
}

static bool has_backups(const char *dir)
{
	struct backup_list list = {0};

	(void)backup_dir_list(dir, NULL, &list, NULL);
	free(list.at);
	return list.n > 0;
}

int run_check(struct ctl *ctl)
{
	const char *name = ctl->args.operands[0];
	char path[CONFIG_PATH_MAX];
	struct rfs_err err = {0};
	struct stat st;

	if (rclone_is_remote(name))
		return check_backup(ctl, name);
	if (config_absolute(name, path, &err) != 0)
		return ctl_error(ctl, CTL_USAGE, "check: %s", err.msg);
	if (stat(path, &st) != 0)
		return strcmp(name, "latest") == 0 ? check_backup(ctl, name)
		                                   : ctl_error(ctl, CTL_USAGE, "check: %s: %s",
		                                               name, rfs_strerror(-errno));
	if (S_ISDIR(st.st_mode) && (datadir_has(path, DATADIR_LOCK) || !has_backups(path)))
		return check_data_dir(ctl, path);
	return check_backup(ctl, path);
}
