/* Finds, opens and decrypts backups. */
#include "backup_input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../datadir/scratch.h"
#include "../host/state/host_layout.h"
#include "../model/shown.h"
#include "age.h"
#include "backup_order.h"
#include "backup_plan.h"
#include "backup_remote.h"
#include "kept_backups.h"
#include "own_backups.h"

#define DOWNLOAD_TIMEOUT_MS 30000u
#define ONLY_FILE           "backup"

/* Set `dir` to the host's most recent former backup directory, from the list in `settings_dir` (kept_backups.h). If
 * that list is empty, set `dir` to `usual`. Returns false only if the list is empty and `usual` does not exist. */
static bool find_kept_dir(const char *settings_dir, const char *usual, char dir[PATH_MAX])
{
	struct kept_backups kept;

	kept_backups_read(&kept, settings_dir);
	(void)snprintf(dir, PATH_MAX, "%s", kept.n > 0 ? kept.dirs[0] : usual);
	return kept.n > 0 || access(dir, F_OK) == 0;
}

/* Find the backup directory of a host that has no settings, because it has left its cluster or is being restored. There
 * are two candidates: the directory used under systemd, and the one used with --foreground. If both exist, the first is
 * chosen, unless the command has --data-dir or --foreground. */
static void find_former_dir(const struct backup_request *req, char dir[PATH_MAX])
{
	const char *given = req->data_dir;
	const char *data_dir = given != NULL ? given : HOST_DEFAULT_DATA_DIR;
	char *usual = mem_printf("%s/" BACKUP_FOREGROUND_DIR, data_dir), of_foreground[PATH_MAX];
	const bool had_services = find_kept_dir(HOST_ETC_DIR, BACKUP_DEFAULT_DIR, dir);

	if (find_kept_dir(data_dir, usual, of_foreground) &&
	    (!had_services || given != NULL || req->is_foreground))
		memcpy(dir, of_foreground, PATH_MAX);
	free(usual);
}

static int find_own_dir(const struct backup_request *req, char dir[PATH_MAX], struct rfs_err *err)
{
	struct backup_plan plan = {0};
	const char *given;

	if (own_backups_load_plan(req->cluster_file, &plan, err) != 0)
		return err->code;
	given = plan.dir[0] != '\0' ? plan.dir : req->backup_dir;
	if (given != NULL)
		(void)snprintf(dir, PATH_MAX, "%s", given);
	else
		find_former_dir(req, dir);
	return 0;
}

/* The private key given with --identity. It is read only once, because its file may be a pipe. */
struct identity {
	const char *path; /* NULL if the command has no --identity */
	int fd;           /* a file in memory with the key; -1 until the key has been read */
	bool needs_plugin;
};

static int read_identity(struct identity *key, struct rfs_err *err)
{
	if (key->fd < 0)
		key->fd = age_open_identity(key->path, &key->needs_plugin, err);
	return key->fd < 0 ? err->code : 0;
}

/* ---- choosing a cluster ---- */

/* Add the latest backup of each cluster to `latest`, and show a line about each cluster's backups. */
static void list_clusters(const struct backup_request *req, const char *dir,
                          const struct backup_list *list, struct backup_list *latest)
{
	for (size_t i = 0; i < list->n; i++) {
		size_t earlier = 0, n = 0, oldest = i;
		char *path;

		for (size_t j = 0; j < list->n; j++) {
			if (!backup_names_share_cluster(&list->at[j], &list->at[i]))
				continue;
			earlier += j < i;
			oldest = j;
			n++;
		}
		if (earlier > 0)
			continue;
		latest->at = mem_grow(latest->at, &latest->cap, latest->n + 1, sizeof(*latest->at));
		latest->at[latest->n++] = list->at[i];
		path = backup_remote_path(dir, list->at[i].text);
		dialog_warn(req->dialog,
		            "cluster %zu: %zu backup%s since %.4s-%.2s-%.2s; latest (%s): %s",
		            latest->n, n, n == 1 ? "" : "s", list->at[oldest].text,
		            list->at[oldest].text + 4, list->at[oldest].text + 6,
		            shown_size(list->at[i].bytes).text, path);
		free(path);
	}
}

/* Reduce `list`, which must not be empty, to the backups of one cluster. */
static int choose_cluster(const struct backup_request *req, const char *dir,
                          struct backup_list *list, struct rfs_err *err)
{
	const bool is_latest = strcmp(req->name, "latest") == 0;
	struct backup_list latest = {0};
	struct backup_name own = {0};
	/* A restore founds a new cluster, which has no backups yet. */
	const bool is_member =
	        req->purpose != BACKUP_TO_RESTORE && own_backups_name(req->cluster_file, &own);
	const bool has_own = is_member && backup_list_count_foreign(list, &own) < list->n;
	size_t chosen = 0;

	rfs_check(list->n > 0);
	if (has_own && req->purpose == BACKUP_TO_READ)
		backup_list_select_cluster(list, own);
	if (backup_list_count_foreign(list, list->at) == 0 && (has_own || !is_member || !is_latest))
		return 0;
	dialog_warn(req->dialog, "warning: %s contains backups of %s", dir,
	            is_member && !has_own ? "other clusters, but none of this host's cluster"
	                                  : "several clusters");
	list_clusters(req, dir, list, &latest);
	for (; chosen < latest.n; chosen++)
		if (req->purpose == BACKUP_TO_RESTORE && req->wants_cluster != NULL &&
		    req->wants_cluster(req->ctx, chosen + 1, chosen + 1 == latest.n))
			break;
	if (chosen < latest.n)
		backup_list_select_cluster(list, latest.at[chosen]);
	free(latest.at);
	if (chosen == latest.n)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "choose one of these clusters: specify its latest backup "
		                   "instead of the directory");
	return 0;
}

/* ---- choosing a backup ---- */

/* The first backup in `list` was chosen because it has the newest data. If another backup has a later timestamp in its
 * name, explain to the user why that backup was not chosen. */
static void explain_choice(const struct backup_request *req, const struct backup_list *list)
{
	const struct backup_name *chosen = list->at, *last = chosen;

	for (size_t i = 1; i < list->n; i++)
		if (strcmp(list->at[i].text, last->text) > 0)
			last = &list->at[i];
	if (last == chosen)
		return;
	if (last->has_index && chosen->has_index)
		dialog_warn(
		        req->dialog,
		        "%s has a later timestamp, but its data is not newer. Either a clock was "
		        "wrong, or that backup came from a lagging node or an earlier cluster",
		        last->text);
	else
		dialog_warn(req->dialog,
		            "warning: %s has a later timestamp, but a clock was wrong, so its data "
		            "may or may not be newer. To use that backup, specify its path",
		            last->text);
}

/* Move the backup with the newest data to the head of the list, which is not empty. */
static int choose_newest(const struct backup_request *req, const char *dir,
                         struct backup_list *list, struct identity *key, struct rfs_err *err)
{
	for (size_t i = 0; i < list->n; i++)
		if (list->at[i].is_encrypted && key->path != NULL && read_identity(key, err) != 0)
			return err->code;
	/* Sorting may decrypt the start of each backup. Do not use a key that needs an age plugin for this, because the
	 * user might have to touch a hardware token for every backup. */
	backup_order_sort(dir, list, key->needs_plugin ? -1 : key->fd);
	explain_choice(req, list);
	return 0;
}

static int find_newest(const struct backup_request *req, const char *dir, struct identity *key,
                       struct backup_input *in, struct rfs_err *err)
{
	struct backup_list list = {0};
	int rc = backup_dir_list(dir, NULL, &list, err);

	if (rc == 0 && list.n == 0)
		return rfs_err_set(err, -ENOENT, "the directory %s contains no daily backup", dir);
	if (rc == 0 && (rc = choose_cluster(req, dir, &list, err)) == 0)
		rc = choose_newest(req, dir, &list, key, err);
	in->has_older = list.n > 1;
	if (rc == 0 && snprintf(in->path, PATH_MAX, "%s/%s", dir, list.at[0].text) >= PATH_MAX)
		rc = rfs_err_set(err, -ENAMETOOLONG, "%s: the path is too long", dir);
	if (rc == 0)
		dialog_warn(req->dialog, "reading %s", in->path);
	free(list.at);
	return rc;
}

/* Set in->path to the backup that `name` refers to. `name` is a file, a directory of daily backups, or the word
 * "latest". */
static int find_backup(const struct backup_request *req, const char *name, struct identity *key,
                       struct backup_input *in, struct rfs_err *err)
{
	char dir[PATH_MAX];
	struct stat st;
	const int rc = stat(name, &st) == 0 ? 0 : -errno;

	if (rc == 0 && !S_ISDIR(st.st_mode)) {
		(void)snprintf(in->path, PATH_MAX, "%s", name);
		return 0;
	}
	if (rc == 0)
		return find_newest(req, name, key, in, err);
	if (strcmp(name, "latest") != 0)
		return rfs_err_set(err, rc, "%s: %s", name, rfs_strerror(rc));
	return find_own_dir(req, dir, err) == 0 ? find_newest(req, dir, key, in, err) : err->code;
}

/* ---- opening ---- */

static int start_decrypting(struct backup_input *in, int fd, struct identity *key,
                            struct rfs_err *err)
{
	if (key->path == NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s is encrypted. Specify the private key with --identity FILE",
		                   in->path);
	if (read_identity(key, err) != 0)
		return err->code;
	in->file = age_decrypt(key->fd, fd, true, &in->age_err);
	if (in->file == NULL)
		*err = in->age_err;
	return in->age_err.code;
}

static int open_file(struct backup_input *in, const char *path, struct identity *key,
                     struct rfs_err *err)
{
	FILE *f = fopen(path, "re");
	char head[AGE_HEAD_BYTES];
	ssize_t n;
	int rc;

	if (f == NULL)
		return rfs_err_set(err, -errno, "%s: %s", in->path, rfs_strerror(-errno));
	/* pread() fails for a pipe. Piped input is treated as encrypted if the user has given a private key. */
	n = pread(fileno(f), head, sizeof(head), 0);
	in->is_encrypted = n >= 0 ? age_is_encrypted(head, (size_t)n) : key->path != NULL;
	if (!in->is_encrypted) {
		in->file = f;
		return 0;
	}
	rc = start_decrypting(in, fileno(f), key, err);
	(void)fclose(f);
	return rc;
}

/* Download from `remote` into `dir` each backup that may have the newest data. If `remote` is a single file, it is
 * stored as ONLY_FILE, and `list` stays empty.
 *
 * If this host copies its own backups to the same rclone remote, the configuration file for those copies is the default
 * for --rclone-config. */
static int download_backups(const struct backup_request *req, const char *remote, const char *dir,
                            struct backup_list *list, struct rfs_err *err)
{
	struct rclone r = {req->rclone_config, .timeout_ms = DOWNLOAD_TIMEOUT_MS};
	struct backup_plan own = {0};
	int rc;

	if (r.config == NULL && own_backups_load_plan(req->cluster_file, &own, NULL) == 0 &&
	    strncmp(remote, own.target.remote, strcspn(remote, ":") + 1) == 0)
		r.config = own.target.config;
	if (r.config != NULL && access(r.config, R_OK) != 0)
		return rfs_err_set(err, RFS_ECONFIG, "--rclone-config %s: %s", r.config,
		                   rfs_strerror(-errno));
	rc = backup_remote_list(&r, remote, list, err);
	if (rc == -ENOTDIR) {
		SCOPED(mem_free_text) char *to = mem_printf("%s/" ONLY_FILE, dir);

		rc = backup_remote_download(&r, remote, to, err);
	} else if (rc == 0 && list->n == 0) {
		rc = rfs_err_set(err, -ENOENT, "there is no daily backup");
	} else if (rc == 0) {
		if (choose_cluster(req, remote, list, err) != 0)
			return err->code;
		rc = backup_remote_download_newest(&r, remote, list, dir, err);
	}
	if (rc != 0)
		return rfs_err_prefix(err, "%s is not a local file, and cannot be downloaded",
		                      remote);
	*err = (struct rfs_err){0};
	return 0;
}

/* Download the backup to a temporary directory, open it, and delete the directory. */
static int open_remote(struct backup_input *in, const struct backup_request *req,
                       const char *remote, struct identity *key, struct rfs_err *err)
{
	struct backup_list list = {0};
	struct scratch dir = {0};
	int rc;

	if (rclone_check_remote(remote, err) != 0 || scratch_create(&dir, false, err) != 0)
		return err->code;
	rc = download_backups(req, remote, dir.path, &list, err);
	if (rc == 0 && list.n > 0)
		rc = choose_newest(req, dir.path, &list, key, err);
	if (rc == 0) {
		char *shown = list.n > 0 ? backup_remote_path(remote, list.at[0].text)
		                         : mem_strdup(remote);
		char *path =
		        mem_printf("%s/%s", dir.path, list.n > 0 ? list.at[0].text : ONLY_FILE);

		(void)snprintf(in->path, sizeof(in->path), "%s", shown);
		dialog_warn(req->dialog, "reading %s", shown);
		rc = open_file(in, path, key, err);
		free(path);
		free(shown);
	}
	in->has_older = list.n > 1;
	scratch_remove(&dir);
	free(list.at);
	return rc;
}

int backup_input_open(struct backup_input *in, struct backup_request request, struct rfs_err *err)
{
	struct identity key = {.path = request.identity, .fd = -1};
	int rc;

	*in = (struct backup_input){0};
	if (rclone_is_remote(request.name))
		rc = open_remote(in, &request, request.name, &key, err);
	else if ((rc = find_backup(&request, request.name, &key, in, err)) == 0)
		rc = open_file(in, in->path, &key, err);
	if (key.fd >= 0)
		(void)close(key.fd);
	return rc;
}

int backup_input_close(struct backup_input *in, int rc, struct rfs_err *err)
{
	rfs_check(in->file != NULL);
	(void)fclose(in->file);
	if (in->age_err.code != 0) {
		*err = in->age_err;
		rc = rfs_err_prefix(err, "%s", in->path);
	}
	if (rc == RFS_ECORRUPT && in->has_older) {
		const struct rfs_err why = *err;

		(void)rfs_err_set(
		        err, rc, "%s. To use an older backup from this directory, specify its path",
		        why.msg);
	}
	return rc;
}
