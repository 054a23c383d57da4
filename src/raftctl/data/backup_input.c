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
#include "age.h"
#include "backup_dir.h"
#include "backup_plan.h"

/* The directory for a host without settings, which has left its cluster or is being restored. */
static int find_without_settings(const struct ctl *ctl, char path[PATH_MAX], struct rfs_err *err)
{
	const char *given = ctl_args_option(&ctl->args, "backup-dir");
	const char *data_dir = ctl->args.data_dir;
	char *own = mem_printf("%s/" BACKUP_FOREGROUND_DIR, data_dir != NULL ? data_dir : "");
	const bool has_own = data_dir != NULL && access(own, F_OK) == 0;
	int rc = backup_dir_newest(given != NULL ? given
	                           : has_own     ? own
	                                         : BACKUP_DEFAULT_DIR,
	                           path, err);

	free(own);
	return rc;
}

static int find_latest(const struct ctl *ctl, char path[PATH_MAX], struct rfs_err *err)
{
	char file[CONFIG_PATH_MAX], real[PATH_MAX], dir[PATH_MAX], *settings;
	struct backup_plan plan = {0};
	struct rfs_err why = {0};
	int rc = config_find(ctl->args.cluster, file, &why);

	if (rc == 0 && realpath(file, real) != NULL && fsdir_parent(real, dir) == 0) {
		settings = mem_printf("%s/" BACKUP_PLAN_FILE, dir);
		rc = backup_plan_load(&plan, settings, &why);
		buf_free(&plan.recipients);
		free(settings);
	}
	if (rc != 0 && rc != -ENOENT)
		return rfs_err_set(err, rc, "%s", why.msg);
	return plan.dir[0] != '\0' ? backup_dir_newest(plan.dir, path, err)
	                           : find_without_settings(ctl, path, err);
}

int backup_input_find(const struct ctl *ctl, const char *name, char path[PATH_MAX],
                      struct rfs_err *err)
{
	struct stat st;
	int rc = stat(name, &st) == 0 ? 0 : -errno;

	if (rc == 0 && !S_ISDIR(st.st_mode)) {
		(void)snprintf(path, PATH_MAX, "%s", name);
		return 0;
	}
	if (rc != 0 && strcmp(name, "latest") != 0)
		return rfs_err_set(err, rc, "%s: %s", name, rfs_strerror(rc));
	rc = rc == 0 ? backup_dir_newest(name, path, err) : find_latest(ctl, path, err);
	if (rc == 0)
		(void)ctl_error(ctl, CTL_DONE, "reading %s", path);
	return rc;
}

static int start_decrypting(struct backup_input *in, int fd, const char *identity,
                            struct rfs_err *err)
{
	int key;

	if (identity == NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s is encrypted. Name the private key with --identity FILE",
		                   in->path);
	key = open(strcmp(identity, "-") == 0 ? "/dev/stdin" : identity, O_RDONLY | O_CLOEXEC);
	if (key < 0)
		return rfs_err_set(err, RFS_ECONFIG, "--identity %s: %s", identity,
		                   rfs_strerror(-errno));
	in->file = age_decrypt(key, fd, &in->age_err);
	(void)close(key);
	if (in->file == NULL)
		*err = in->age_err;
	return in->age_err.code;
}

int backup_input_open(struct backup_input *in, const struct ctl *ctl, const char *name,
                      struct rfs_err *err)
{
	const char *identity = ctl_args_option(&ctl->args, "identity");
	char head[AGE_HEAD_BYTES];
	ssize_t n;
	FILE *f;
	int rc;

	*in = (struct backup_input){0};
	if (backup_input_find(ctl, name, in->path, err) != 0)
		return err->code;
	f = fopen(in->path, "re");
	if (f == NULL)
		return rfs_err_set(err, -errno, "%s: %s", in->path, rfs_strerror(-errno));
	n = pread(fileno(f), head, sizeof(head), 0); /* fails for a pipe */
	in->is_encrypted = n >= 0 ? age_is_encrypted(head, (size_t)n) : identity != NULL;
	if (!in->is_encrypted) {
		in->file = f;
		return 0;
	}
	rc = start_decrypting(in, fileno(f), identity, err);
	(void)fclose(f);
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
