/* Tests the directory and the keys of the daily backups in the environment that the nightly backup will
 * have. */
#include "host_backup_checks.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/fsdir.h"
#include "../../base/mem.h"
#include "../../datadir/lock.h"
#include "../../status/facts.h"
#include "../programs/host_runner.h"
#include "../state/host_cluster.h"

#define SYSTEMD_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* ---- the directory ---- */

int host_backups_prepare_dir(const struct host *h, const char *dir, struct rfs_err *err)
{
	/* The directories that contrib/systemd/raftfs-backup.service makes read-only for the nightly backup. */
	static const char *const read_only[] = {"/usr", "/boot", "/efi", "/sys", "/proc"};
	char path[PATH_MAX], probe[PATH_MAX];
	FILE *f;

	for (size_t i = 0; !h->foreground && i < sizeof(read_only) / sizeof(read_only[0]); i++)
		if (host_is_inside(dir, read_only[i]))
			return rfs_err_set(
			        err, RFS_ECONFIG,
			        "--backup-dir %s: " HOST_BACKUP_SERVICE
			        " is not allowed to write under %s. Choose another directory",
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

/* ---- testing external programs in the environment of the nightly backup ---- */

/* Append the environment variables that systemd gives the nightly backup to `text`, each followed by a NUL. Appends
 * nothing if the unit has an EnvironmentFile, because the variables are then unknown. */

static void find_variables_of_service(struct buf *text)
{
	char settings[HOST_PROPERTY_BYTES] = "", *rest = settings;

	(void)host_get_unit_property(HOST_BACKUP_SERVICE, "EnvironmentFiles", settings, NULL);
	if (settings[0] != '\0')
		return;
	(void)host_get_unit_property(HOST_BACKUP_SERVICE, "Environment", settings, NULL);
	for (const char *word; (word = strsep(&rest, " ")) != NULL;)
		if (strchr(word, '=') != NULL)
			buf_put(text, word, strlen(word) + 1);
	/* Add systemd's default PATH last. If the unit sets its own PATH, that one comes first, and getenv(3) finds
	 * it. */
	buf_put(text, "PATH=" SYSTEMD_PATH, sizeof("PATH=" SYSTEMD_PATH));
}

/* Like find_variables_of_service(), for a host with `raftctl --foreground`. The nightly backup and the node both
 * inherit that process's environment, so read the node's from /proc. Appends nothing if that fails. */
static void find_variables_of_supervisor(const struct host *h, struct buf *text)
{
	char file[PATH_MAX], *entry = NULL;
	struct datadir_lock_state node;
	size_t size = 0;
	FILE *f;

	if (datadir_probe_lock(host_node_path(h, file), &node) != 0 || !node.is_held)
		return;
	(void)snprintf(file, sizeof(file), "/proc/%ld/environ", node.pid);
	f = fopen(file, "re");
	if (f == NULL)
		return;
	while (getdelim(&entry, &size, '\0', f) > 0)
		buf_put(text, entry, strlen(entry) + 1);
	free(entry);
	(void)fclose(f);
}

static int explain_rehearsal(const char *what, int rc, bool had_agent, struct rfs_err *err)
{
	const struct rfs_err why = *err;
	const char *path = getenv("PATH");

	if (rc != -EREMOTEIO)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "the nightly backup would not be able to %s: %s. It searches "
		                   "for programs only in %s",
		                   what, why.msg, path != NULL ? path : SYSTEMD_PATH);
	return rfs_err_set(
	        err, RFS_ECONFIG, "the nightly backup would not be able to %s: %s%s", what, why.msg,
	        had_agent && getenv("SSH_AUTH_SOCK") == NULL
	                ? ". It runs without this shell's environment variables and ssh-agent"
	                : "");
}

int host_backups_rehearse(const struct host *h, const struct backup_choices *c, const char *what,
                          int (*step)(const struct host *h, const void *ctx, struct rfs_err *err),
                          const void *ctx, struct rfs_err *err)
{
	const bool has_agent = getenv("SSH_AUTH_SOCK") != NULL;
	char **own = environ, **nightly;
	SCOPED(buf_free) struct buf text = {0};
	size_t n = 0;
	int rc;

	if (!h->foreground)
		find_variables_of_service(&text);
	else if (!c->becomes_supervisor)
		find_variables_of_supervisor(h, &text);
	nightly = mem_calloc(text.len + 1, sizeof(*nightly));
	for (size_t at = 0; at < text.len; at += strlen(nightly[n++]) + 1)
		nightly[n] = (char *)text.data + at;
	environ = n > 0 ? nightly : own;
	rc = step(h, ctx, err);
	if (rc != 0)
		rc = explain_rehearsal(what, rc, has_agent, err);
	environ = own;
	free(nightly);
	return rc;
}

static int try_keys(const struct host *, const void *recipients, struct rfs_err *err)
{
	return age_rehearse(recipients, err);
}

int host_backups_check_keys(const struct host *h, const struct backup_choices *c,
                            const struct buf *recipients, struct rfs_err *err)
{
	return recipients->len > 0
	               ? host_backups_rehearse(h, c, "encrypt", try_keys, recipients, err)
	               : 0;
}

int host_backups_check_other_hosts(const struct host *h, struct rfs_err *err)
{
	struct cluster *client = host_connect(h, err);
	SCOPED(buf_free) struct buf names = {0};
	const struct survey *s;
	int rc = 0;

	if (client == NULL)
		return err->code;
	s = host_survey(client);
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		if (!n->reachable || n->hidden || n->at.id == h->id ||
		    n->status.backup.enabled_s == 0 || !n->status.backup.lacks_age)
			continue;
		buf_printf(&names, "%s", names.len > 0 ? ", " : "");
		status_put_node(&names, s, n->at.id);
	}
	host_disconnect(h, client);
	if (names.len > 0)
		rc = rfs_err_set(err, RFS_ECONFIG,
		                 "the nightly backup would not be able to encrypt on the host of "
		                 "%s, where age is not installed. First run this there: apt "
		                 "install age. To continue anyway, add --yes",
		                 (const char *)names.data);
	return rc;
}
