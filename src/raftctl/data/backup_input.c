/* Finds, opens and decrypts backups. */
#include "backup_input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../datadir/scratch.h"
#include "age.h"
#include "backup_order.h"
#include "backup_plan.h"
#include "backup_remote.h"

#define DOWNLOAD_TIMEOUT_MS 30000u

/* The directory for a host without settings, which has left its cluster or is being restored. */
static void find_dir_without_settings(const struct ctl *ctl, char dir[PATH_MAX])
{
	const char *given = ctl_args_option(&ctl->args, "backup-dir");
	const char *data_dir = ctl->args.data_dir;

	(void)snprintf(dir, PATH_MAX, "%s/" BACKUP_FOREGROUND_DIR,
	               data_dir != NULL ? data_dir : "");
	if (given != NULL || data_dir == NULL || access(dir, F_OK) != 0)
		(void)snprintf(dir, PATH_MAX, "%s", given != NULL ? given : BACKUP_DEFAULT_DIR);
}

/* Load the settings of this host, if it has any, without the keys. */
static int load_own_plan(const struct ctl *ctl, struct backup_plan *plan, struct rfs_err *err)
{
	char file[CONFIG_PATH_MAX], real[PATH_MAX], dir[PATH_MAX], *settings;
	struct rfs_err why = {0};
	int rc = config_find(ctl->args.cluster, file, &why);

	if (rc == 0 && realpath(file, real) != NULL && fsdir_parent(real, dir) == 0) {
		settings = mem_printf("%s/" BACKUP_PLAN_FILE, dir);
		rc = backup_plan_load(plan, settings, &why);
		buf_free(&plan->recipients);
		free(settings);
	}
	return rc == 0 || rc == -ENOENT ? 0 : rfs_err_set(err, rc, "%s", why.msg);
}

static int find_own_dir(const struct ctl *ctl, char dir[PATH_MAX], struct rfs_err *err)
{
	struct backup_plan plan = {0};

	if (load_own_plan(ctl, &plan, err) != 0)
		return err->code;
	if (plan.dir[0] != '\0')
		(void)snprintf(dir, PATH_MAX, "%s", plan.dir);
	else
		find_dir_without_settings(ctl, dir);
	return 0;
}

/* The private key of --identity. It is read only once, because its file may be a pipe. */
struct identity {
	const char *path; /* NULL: none was given */
	int fd;           /* -1: not read yet */
	bool needs_plugin;
};

static int read_identity(struct identity *key, struct rfs_err *err)
{
	if (key->fd < 0)
		key->fd = age_open_identity(key->path, &key->needs_plugin, err);
	return key->fd < 0 ? err->code : 0;
}

/* Say so if the name of another backup suggests that it is newer than the first of the list. */
static void explain_choice(const struct ctl *ctl, const struct backup_list *list)
{
	const struct backup_name *chosen = list->at, *last = chosen, *foreign = NULL;

	for (size_t i = 1; i < list->n; i++) {
		if (strcmp(list->at[i].text, last->text) > 0)
			last = &list->at[i];
		if (foreign == NULL && !backup_names_share_cluster(&list->at[i], chosen))
			foreign = &list->at[i];
	}
	if (foreign != NULL)
		(void)ctl_error(ctl, CTL_DONE,
		                "warning: the directory has backups of several clusters, and the "
		                "date decides "
		                "between them. To use %s, name it",
		                foreign->text);
	if (last == chosen)
		return;
	if (last->has_index && chosen->has_index && backup_names_share_cluster(last, chosen))
		(void)ctl_error(
		        ctl, CTL_DONE,
		        "%s has a later date, but no newer data. A clock was wrong, or that backup "
		        "is from a node that was behind, or from an earlier cluster",
		        last->text);
	else
		(void)ctl_error(ctl, CTL_DONE,
		                "warning: %s has a later date, but a clock was wrong, and it is "
		                "not known whether its data is newer. To use that backup, name it",
		                last->text);
}

/* Move the backup with the newest data to the head of the list, which is not empty. */
static int choose_newest(const struct ctl *ctl, const char *dir, struct backup_list *list,
                         struct identity *key, struct rfs_err *err)
{
	for (size_t i = 0; i < list->n; i++)
		if (list->at[i].is_encrypted && key->path != NULL && read_identity(key, err) != 0)
			return err->code;
	/* A plugin might want the user to touch a device for each backup. */
	backup_order_sort(dir, list, key->needs_plugin ? -1 : key->fd);
	explain_choice(ctl, list);
	return 0;
}

static int find_newest(const struct ctl *ctl, const char *dir, struct identity *key,
                       char path[PATH_MAX], struct rfs_err *err)
{
	struct backup_list list = {0};
	int rc = backup_dir_list(dir, NULL, &list, err);

	if (rc == 0 && list.n == 0)
		return rfs_err_set(err, -ENOENT, "the directory %s contains no daily backup", dir);
	if (rc == 0)
		rc = choose_newest(ctl, dir, &list, key, err);
	if (rc == 0 && snprintf(path, PATH_MAX, "%s/%s", dir, list.at[0].text) >= PATH_MAX)
		rc = rfs_err_set(err, -ENAMETOOLONG, "%s: the path is too long", dir);
	if (rc == 0)
		(void)ctl_error(ctl, CTL_DONE, "reading %s", path);
	free(list.at);
	return rc;
}

/* Find the file for `name`: see BACKUP_INPUT_HELP. */
static int find_backup(const struct ctl *ctl, const char *name, struct identity *key,
                       char path[PATH_MAX], struct rfs_err *err)
{
	char dir[PATH_MAX];
	struct stat st;
	const int rc = stat(name, &st) == 0 ? 0 : -errno;

	if (rc == 0 && !S_ISDIR(st.st_mode)) {
		(void)snprintf(path, PATH_MAX, "%s", name);
		return 0;
	}
	if (rc == 0)
		return find_newest(ctl, name, key, path, err);
	if (strcmp(name, "latest") != 0)
		return rfs_err_set(err, rc, "%s: %s", name, rfs_strerror(rc));
	return find_own_dir(ctl, dir, err) == 0 ? find_newest(ctl, dir, key, path, err) : err->code;
}

static int start_decrypting(struct backup_input *in, int fd, struct identity *key,
                            struct rfs_err *err)
{
	if (key->path == NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s is encrypted. Name the private key with --identity FILE",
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
	n = pread(fileno(f), head, sizeof(head), 0); /* fails for a pipe */
	in->is_encrypted = n >= 0 ? age_is_encrypted(head, (size_t)n) : key->path != NULL;
	if (!in->is_encrypted) {
		in->file = f;
		return 0;
	}
	rc = start_decrypting(in, fileno(f), key, err);
	(void)fclose(f);
	return rc;
}

/* The remote to which this host copies its backups needs no --rclone-config. */
static int download_backups(const struct ctl *ctl, const char *remote, const char *dir,
                            struct backup_list *list, struct rfs_err *err)
{
	struct rclone r = {ctl_args_option(&ctl->args, "rclone-config"),
	                   .timeout_ms = DOWNLOAD_TIMEOUT_MS};
	struct backup_plan own = {0};

	if (r.config == NULL && load_own_plan(ctl, &own, NULL) == 0 &&
	    strncmp(remote, own.target.remote, strcspn(remote, ":") + 1) == 0)
		r.config = own.target.config;
	if (r.config != NULL && access(r.config, R_OK) != 0)
		return rfs_err_set(err, RFS_ECONFIG, "--rclone-config %s: %s", r.config,
		                   rfs_strerror(-errno));
	if (backup_remote_fetch(&r, remote, dir, list, err) != 0)
		return rfs_err_prefix(err, "%s is no local file, and cannot be downloaded", remote);
	return 0;
}

/* The download has no name once it is open. */
static int open_remote(struct backup_input *in, const struct ctl *ctl, const char *remote,
                       struct identity *key, struct rfs_err *err)
{
	struct backup_list list = {0};
	struct scratch dir = {0};
	int rc;

	if (rclone_check_remote(remote, err) != 0 || scratch_create(&dir, false, err) != 0)
		return err->code;
	rc = download_backups(ctl, remote, dir.path, &list, err);
	if (rc == 0 && list.n > 0)
		rc = choose_newest(ctl, dir.path, &list, key, err);
	if (rc == 0) {
		char *shown = list.n > 0 ? backup_remote_path(remote, list.at[0].text)
		                         : mem_strdup(remote);
		char *path = mem_printf("%s/%s", dir.path,
		                        list.n > 0 ? list.at[0].text : BACKUP_REMOTE_FILE);

		(void)snprintf(in->path, sizeof(in->path), "%s", shown);
		(void)ctl_error(ctl, CTL_DONE, "reading %s", shown);
		rc = open_file(in, path, key, err);
		free(path);
		free(shown);
	}
	scratch_remove(&dir);
	free(list.at);
	return rc;
}

int backup_input_open(struct backup_input *in, const struct ctl *ctl, const char *name,
                      struct rfs_err *err)
{
	struct identity key = {.path = ctl_args_option(&ctl->args, "identity"), .fd = -1};
	int rc;

	*in = (struct backup_input){0};
	if (rclone_is_remote(name))
		rc = open_remote(in, ctl, name, &key, err);
	else if ((rc = find_backup(ctl, name, &key, in->path, err)) == 0)
		rc = open_file(in, in->path, &key, err);
	if (key.fd >= 0)
		(void)close(key.fd);
	return rc;
}

int backup_input_close(struct backup_input *in, int rc, struct rfs_err *err)
{
	(void)fclose(in->file);
	if (in->age_err.code == 0)
		return rc;
	*err = in->age_err;
	return rfs_err_prefix(err, "%s", in->path);
}
