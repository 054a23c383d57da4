/* Tries the directory and the keys of the daily backups under the conditions of the night. */
#include "host_backup_checks.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../datadir/lock.h"
#include "../data/age.h"
#include "host_services.h"

#define SYSTEMD_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* ---- the directory ---- */

int host_backups_prepare_dir(const struct host *h, const char *dir, struct rfs_err *err)
{
	/* What contrib/systemd/raftfs-backup.service makes read-only. */
	static const char *const read_only[] = {"/usr", "/boot", "/efi", "/sys", "/proc"};
	char path[PATH_MAX], probe[PATH_MAX];
	FILE *f;

	for (size_t i = 0; !h->foreground && i < sizeof(read_only) / sizeof(read_only[0]); i++)
		if (host_is_inside(dir, read_only[i]))
			return rfs_err_set(err, RFS_ECONFIG,
			                   "--backup-dir %s: " HOST_BACKUP_SERVICE
			                   " may not write below %s. Choose another directory",
			                   dir, read_only[i]);
	if (fsdir_make(dir, err) != 0)
		return err->code;
	(void)snprintf(path, sizeof(path), "%s/.raftctl", dir);
	f = fsdir_new_file(path, probe, err);
	if (f == NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--backup-dir %s: cannot create files there: %s", dir,
		                   rfs_strerror(err->code));
	(void)fclose(f);
	(void)unlink(probe);
	return 0;
}

/* ---- the programs ---- */

/* Returns the $PATH of the service, which the caller frees. */
static char *find_path_of_service(void)
{
	char settings[HOST_PROPERTY_BYTES], *rest = settings;
	struct rfs_err ignored = {0};

	(void)host_get_unit_property(HOST_BACKUP_SERVICE, "Environment", settings, &ignored);
	for (const char *word; (word = strsep(&rest, " ")) != NULL;)
		if (strncmp(word, "PATH=", 5) == 0)
			return mem_strdup(word + 5);
	return mem_strdup(SYSTEMD_PATH);
}

/* The same for the supervisor, whose node has inherited its $PATH. NULL: it is not known. */
static char *find_path_of_supervisor(const struct host *h)
{
	char file[PATH_MAX], *entry = NULL, *path = NULL;
	struct datadir_lock_state node;
	size_t size = 0;
	FILE *f;

	if (host_option(h, "foreground") != NULL ||
	    datadir_probe_lock(host_node_path(h, file), &node) != 0 || !node.is_held)
		return NULL;
	(void)snprintf(file, sizeof(file), "/proc/%ld/environ", node.pid);
	f = fopen(file, "re");
	if (f == NULL)
		return NULL;
	while (path == NULL && getdelim(&entry, &size, '\0', f) > 0)
		if (strncmp(entry, "PATH=", 5) == 0)
			path = mem_strdup(entry + 5);
	free(entry);
	(void)fclose(f);
	return path;
}

int host_backups_rehearse(const struct host *h, const char *what,
                          int (*step)(const struct host *h, const void *ctx, struct rfs_err *err),
                          const void *ctx, struct rfs_err *err)
{
	const char *given = getenv("PATH");
	char *own, *nightly;
	int rc;

	own = mem_strdup(given != NULL ? given : SYSTEMD_PATH);
	nightly = h->foreground ? find_path_of_supervisor(h) : find_path_of_service();
	(void)setenv("PATH", nightly != NULL ? nightly : own, 1);
	rc = step(h, ctx, err);
	if (rc == -EREMOTEIO) {
		err->code = RFS_ECONFIG;
		rc = rfs_err_prefix(err, "the nightly backup could not %s", what);
	} else if (rc != 0) {
		const struct rfs_err why = *err;

		rc = rfs_err_set(
		        err, RFS_ECONFIG,
		        "the nightly backup could not %s: %s. It finds programs only in %s", what,
		        why.msg, nightly != NULL ? nightly : own);
	}
	(void)setenv("PATH", own, 1);
	free(nightly);
	free(own);
	return rc;
}

static int try_keys(const struct host *h, const void *recipients, struct rfs_err *err)
{
	(void)h;
	return age_rehearse(recipients, err);
}

int host_backups_check_keys(const struct host *h, const struct buf *recipients, struct rfs_err *err)
{
	return recipients->len > 0 ? host_backups_rehearse(h, "encrypt", try_keys, recipients, err)
	                           : 0;
}
