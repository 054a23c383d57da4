/* Makes one daily backup. The source is the first of these that works: a majority of the nodes, the running
 * node that has applied the most entries, or the directory of this host's stopped node. */
#include "host_backup_job.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../backup/backup_order.h"
#include "../../backup/backup_source.h"
#include "../../backup/backup_volume.h"
#include "../../base/clock.h"
#include "../../base/fsdir.h"
#include "../../datadir/lock.h"
#include "../../datadir/paths.h"
#include "../../model/shown.h"
#include "../addresses/host_clone.h"
#include "../state/host_cluster.h"
#include "host_backup_copy.h"
#include "host_backup_files.h"
#include "host_backup_policy.h"

#define SURVEY_MS 1000u

struct job {
	const struct host *host;
	char maker[HOST_MAKER_BYTES];
	struct backup_plan plan;
	struct backup_name made;
	struct wire_backup_report report;
	/* Descriptors that hold a lock on the backup directory and on the report file. Each is -1 while it is not
	 * open. */
	int dir_fd, running;
};

/* Load the settings, and lock the backup directory. This waits for any other running backup to finish, because this job
 * would otherwise delete that backup's unfinished file. */
static int lock_dir(struct job *j, struct rfs_err *err)
{
	char path[PATH_MAX];

	if (host_backups_load(j->host, &j->plan, err) != 0 ||
	    backup_volume_check(&j->plan, err) != 0)
		return err->code;
	/* Only the default directory is created if it is missing. A directory that the user has chosen may be missing
	 * because its disk is not mounted. */
	if (strcmp(j->plan.dir, host_backups_default_dir(j->host, path)) == 0 &&
	    fsdir_make(j->plan.dir, err) != 0)
		return err->code;
	j->dir_fd = open(j->plan.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (j->dir_fd < 0)
		return host_errno(err, "open", j->plan.dir);
	/* A failure to lock is ignored, because some network file systems cannot lock directories. */
	(void)flock(j->dir_fd, LOCK_EX);
	return host_check_interrupt(err);
}

/* Choose where the backup comes from: a majority of the nodes, or else a single running node, or else `dir`, the data
 * directory of this host's stopped node. */
static int choose_source(struct cluster *client, const char *dir, struct backup_source *from,
                         struct rfs_err *err)
{
	struct rfs_err why = {0};

	if (backup_source_ask_majority(from, client) == 0 ||
	    backup_source_ask_nodes(from, client, &why) == 0)
		return 0;
	/* If the cluster rejects this host, do not fall back on the local node's directory. That node no longer
	 * receives changes, so its data is outdated. */
	if (cluster_is_refused(why.code) || datadir_check_unused(dir, err) != 0)
		return rfs_err_set(err, why.code, "%s", why.msg);
	if (datadir_is_diverged(dir))
		return rfs_err_set(err, RFS_ENOQUORUM,
		                   "no other node responds, and this host's node has diverged. "
		                   "Run: raftctl doctor");
	*from = (struct backup_source){from->dialog, .stopped_dir = dir, .without_majority = true};
	return host_check_interrupt(err);
}

/* Fill in the settings that this host takes from the cluster: the encryption keys, and how many backups to keep. If no
 * majority responds, use the copy that was saved last time. */
static int follow_policy(struct job *j, bool has_majority, struct rfs_err *err)
{
	const struct host *h = j->host;
	struct backup_policy policy;
	const bool was_saved = host_policy_load(h, &policy);
	int rc = 0;

	/* This host has never fetched the cluster's setting for how many backups to keep. Do not delete any backups
	 * until that setting is known. */
	if (!was_saved)
		policy.keep = UINT64_MAX;
	if (has_majority)
		rc = host_policy_fetch(h, h->timeout_ms, &policy, err);
	else if (!j->plan.has_own_keys && !was_saved)
		rc = rfs_err_set(err, RFS_ENOQUORUM,
		                 "no majority responds, and this host does not know whether the "
		                 "cluster encrypts its backups. Run 'raftctl backups on' with "
		                 "--encrypt-to or --no-encryption");
	else if (!j->plan.has_own_keys && policy.recipients.len == 0)
		dialog_report(h->dialog,
		              "warning: this backup is not encrypted. No majority responds, and "
		              "the cluster had no encryption key when this host last checked");
	backup_plan_follow(&j->plan, &policy);
	buf_free(&policy.recipients);
	return rc;
}

/* Returns the disk space that this host's node keeps free (its reserve) if the backups are on the same file system, or
 * else 0. The reserve cannot be computed from the current size of the file system, because a ZFS dataset shrinks as its
 * pool fills. */
static uint64_t ask_node_reserve(const struct job *j, struct cluster *client)
{
	const struct survey_node *own;
	struct stat backups, node;
	char dir[PATH_MAX];
	uint64_t bytes;

	if (fstat(j->dir_fd, &backups) != 0 || stat(host_node_path(j->host, dir), &node) != 0 ||
	    backups.st_dev != node.st_dev)
		return 0;
	own = survey_answer_of(cluster_survey(client, SURVEY_MS, SURVEY_MS), j->host->id);
	bytes = own != NULL ? own->status.disk_reserve : 0;
	cluster_surveys_end(client);
	return bytes;
}

static int write_backup(struct job *j, struct cluster *client, struct backup_name *name,
                        struct rfs_err *err)
{
	struct backup_output to = {.recipients = &j->plan.recipients, .spares_disk = true};
	char dir[PATH_MAX], path[sizeof(j->report.file)];
	struct backup_source from = {.dialog = j->host->dialog};

	to.node_reserve_bytes = ask_node_reserve(j, client);
	if (choose_source(client, host_node_path(j->host, dir), &from, err) != 0 ||
	    follow_policy(j, !from.without_majority, err) != 0)
		return err->code;
	from.with_history = j->plan.with_history;
	name->without_majority = from.without_majority;
	name->is_encrypted = j->plan.recipients.len > 0;
	backup_name_format(name, j->maker, j->report.tried_s);
	static_assert(sizeof(path) >= sizeof(j->plan.dir) + sizeof(name->text), "the path fits");
	(void)snprintf(path, sizeof(path), "%s/%s", j->plan.dir, name->text);
	to.path = path;
	if (backup_source_copy(&from, client, &to, err) != 0)
		return err->code;
	name->has_index = true;
	name->index = to.info.pos.index;
	j->report.good_s = j->report.tried_s;
	j->report.is_encrypted = name->is_encrypted;
	j->report.without_majority = name->without_majority;
	memcpy(j->report.file, path, sizeof(path));
	dialog_report(j->host->dialog, "wrote %s%s (%s)",
	              backup_is_newer(&to.info) ? "" : "and verified ", path,
	              shown_size(to.bytes).text);
	backup_source_warn(&from, &to);
	return 0;
}

static int tidy_dir(struct job *j, struct rfs_err *err)
{
	struct backup_list list = {0};
	const int rc = backup_dir_list(j->plan.dir, NULL, &list, err);

	j->report.foreign = host_warn_of_foreign_backups(j->host, j->plan.dir, &list, &j->made);
	free(list.at);
	return rc != 0 ? rc : backup_order_add(j->plan.dir, j->maker, &j->made, j->plan.keep, err);
}

static int run_job(struct job *j, struct rfs_err *err)
{
	struct cluster *client;
	int rc;

	/* The order matters. A cloned machine may share the backup directory with the original, and must not delete the
	 * original's unfinished backup. So check first that this host is not a clone. Then delete unfinished backups,
	 * because a full disk would otherwise have no space for the report. */
	if (host_check_not_clone(j->host, err) != 0 ||
	    host_backup_maker(j->host, j->maker, err) != 0 ||
	    backup_dir_delete_partial(j->plan.dir, j->maker, err) != 0)
		return err->code;
	(void)snprintf(j->report.error, sizeof(j->report.error),
	               "the backup was killed, or the host went down");
	(void)host_backups_write_report(j->host, &j->report, &j->running, err);
	client = host_connect(j->host, err);
	if (client == NULL)
		return err->code;
	rc = write_backup(j, client, &j->made, err);
	host_disconnect(j->host, client);
	return rc != 0 ? rc : tidy_dir(j, err);
}

/* Copy the new backup to the off-site destination. The backup directory is unlocked during the upload, so that a hung
 * upload does not delay other backups. */
static int copy_backup(struct job *j, struct rfs_err *err)
{
	struct wire_backup_report now;
	struct rfs_err why = {0};
	struct host_copy_result result = {0};
	int rc;

	(void)flock(j->dir_fd, LOCK_UN);
	rc = host_target_send(j->host, &j->plan, j->maker, &j->made, &result, &why);
	(void)flock(j->dir_fd, LOCK_EX);
	host_backups_read_report(j->host, &now);
	/* Record the result only if it is still current. During the upload, the user may have changed the destination,
	 * or a later backup may have been copied. */
	if (strcmp(now.copy.target, j->plan.target.remote) == 0 &&
	    now.copy.good_s == j->report.copy.good_s) {
		if (result.is_sent) {
			now.copy.good_s = j->report.good_s;
			now.copy.foreign = result.foreign;
		}
		(void)snprintf(now.copy.error, sizeof(now.copy.error), "%.*s",
		               (int)sizeof(now.copy.error) - 1, rc != 0 ? why.msg : "");
		if (host_backups_write_report(j->host, &now, NULL, err) != 0 && rc == 0)
			return rfs_err_prefix(err, "cannot report the copy to the node");
	}
	return rc == 0 ? 0
	               : rfs_err_set(err, -EIO,
	                             "the local backup succeeded, but copying it to %s failed: %s",
	                             j->plan.target.remote, why.msg);
}

int host_backup_run(const struct host *h, struct rfs_err *err)
{
	struct job j = {.host = h, .dir_fd = -1, .running = -1};
	struct wire_backup_report now;
	struct rfs_err unreported = {0};
	int rc = lock_dir(&j, err);

	host_backups_read_report(h, &j.report);
	/* Two backups within one second would have the same name, and a write-once destination cannot replace a file.
	 * So wait for the next second. */
	if (j.plan.target.is_write_once && j.report.good_s == clock_real_ns() / 1000000000u)
		(void)sleep(1);
	j.report.tried_s = clock_real_ns() / 1000000000u;
	if (j.plan.dir[0] != '\0')
		j.report.enabled_s = j.plan.enabled_s;
	if (rc == 0) {
		host_target_update_report(&j.report.copy, &j.plan);
		rc = run_job(&j, err);
	}
	host_backups_read_report(h, &now);
	/* Take `enabled_s` and `copy` from the report file as it is now. `raftctl backups on` or `off` may have changed
	 * them while the backup was running. */
	if (j.running >= 0) {
		j.report.enabled_s = now.enabled_s;
		j.report.copy = now.copy;
	}
	(void)snprintf(j.report.error, sizeof(j.report.error), "%s", rc != 0 ? err->msg : "");
	if (host_backups_write_report(h, &j.report, NULL, &unreported) != 0 && rc == 0)
		rc = rfs_err_set(err, unreported.code, "cannot report the backup to the node: %s",
		                 unreported.msg);
	(void)close(j.running);
	if (rc == 0 && j.plan.target.remote[0] != '\0')
		rc = copy_backup(&j, err);
	(void)close(j.dir_fd);
	buf_free(&j.plan.recipients);
	return rc;
}
