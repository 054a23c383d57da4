/* Configures the off-site destination for this host's daily backups, and copies them there. */
#include "host_backup_copy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../backup/backup_remote.h"
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "host_backup_checks.h"

static struct rclone rclone_for(const struct host *h, const struct backup_target *to)
{
	return (struct rclone){to->config, h->timeout_ms, .ignores_variables = true};
}

static int check_encryption(const struct backup_target *to, bool is_encrypted, struct rfs_err *err)
{
	if (is_encrypted || to->allows_plain)
		return 0;
	return rfs_err_set(
	        err, RFS_ECONFIG,
	        "unencrypted backups are not copied off this host by default. Run 'raftctl backups "
	        "on' with --encrypt-to, --no-copy or --copy-unencrypted");
}

/* ---- the options ---- */

/* Check rclone's configuration file, and store its absolute path. Symbolic links are not resolved, because
 * the user may later point the link to new credentials. */
static int set_config(const struct host *h, struct backup_target *to, const char *path,
                      struct rfs_err *err)
{
	char dir[PATH_MAX] = "", real[PATH_MAX];
	const char *mount;
	struct stat st;

	if (stat(path, &st) != 0 || realpath(path, real) == NULL ||
	    (path[0] != '/' && realpath(".", dir) == NULL))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: %s. Define the remote with 'rclone config', or specify the "
		                   "configuration file with --rclone-config",
		                   path, rfs_strerror(-errno));
	mount = host_find_mount_around(h, real);
	if (!S_ISREG(st.st_mode) || mount != NULL)
		return rfs_err_set(err, RFS_ECONFIG, "%s must be a regular file outside of %s",
		                   path, mount != NULL ? mount : h->mount);
	if ((st.st_mode & 077) != 0)
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "other users have access to the credentials in %s. Change its mode to 600",
		        path);
	if (snprintf(to->config, sizeof(to->config), "%s%s%s", dir, dir[0] != '\0' ? "/" : "",
	             path) >= (int)sizeof(to->config))
		return rfs_err_set(err, RFS_ECONFIG, "--rclone-config: the path is too long");
	return 0;
}

/* Find rclone's configuration file. Its path is stored in the backup settings, because the nightly backup runs in a
 * different environment, and might not find the file. */
static int find_config(const struct host *h, const struct backup_choices *c,
                       struct backup_target *to, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf text = {0};
	int rc = 0;

	if (c->rclone_config != NULL)
		return set_config(h, to, c->rclone_config, err);
	if (to->config[0] != '\0') {
		char known[sizeof(to->config)];

		return set_config(h, to, memcpy(known, to->config, sizeof(known)), err);
	}
	rc = rclone_read(&(struct rclone){.timeout_ms = h->timeout_ms},
	                 (struct rclone_call){"config", .operand = "file"}, &text, err);
	if (rc == 0) {
		char *rest = (char *)text.data;

		/* `rclone config file` prints the path on its second line. */
		(void)strsep(&rest, "\n");
		rc = set_config(h, to, rest != NULL ? strsep(&rest, "\n") : "rclone.conf", err);
	}
	return rc;
}

/* Check a destination that turns out to be a local directory. That is allowed, because it may be a network mount of
 * another site. But it must not be inside the raftfs mount, or inside the directory of the backups. */
static int check_local_target(const struct host *h, const struct backup_plan *plan,
                              struct rfs_err *err)
{
	const char *path = strchr(plan->target.remote, ':') + 1;
	char real[PATH_MAX];

	if (path[0] == '/' && realpath(path, real) != NULL &&
	    host_find_mount_around(h, real) == NULL && !host_is_inside(real, plan->dir))
		return 0;
	return rfs_err_set(
	        err, RFS_ECONFIG,
	        "%s is on this host, so its path must be absolute, and outside %s and %s",
	        plan->target.remote, h->mount, plan->dir);
}

struct probe {
	const struct backup_plan *plan;
	struct backup_remote_traits *traits;
};

static int probe_target(const struct host *h, const void *probe, struct rfs_err *err)
{
	const struct probe *p = probe;
	const struct rclone r = rclone_for(h, &p->plan->target);
	int rc = backup_remote_probe(&r, p->plan->target.remote, p->traits, err);

	if (rc == 0 && p->traits->is_local)
		rc = check_local_target(h, p->plan, err);
	else if (rc != 0 && rc != -ENOEXEC)
		(void)rfs_err_prefix(err, "using the rclone configuration %s", r.config);
	return rc == 0 || rc == -ENOEXEC ? rc : -EREMOTEIO;
}

static int try_target(const struct host *h, const struct backup_choices *c,
                      struct backup_plan *plan, struct rfs_err *err)
{
	struct backup_remote_traits traits = {0};

	if (host_backups_rehearse(h, c, "upload its copy", probe_target,
	                          &(struct probe){plan, &traits}, err) != 0)
		return err->code;
	if (!traits.deletes)
		dialog_report(h->dialog,
		              "%s does not allow deletion, so this host will never rename or "
		              "delete a copy. Configure the remote to expire old copies",
		              plan->target.remote);
	plan->target.is_write_once |= !traits.deletes;
	return host_check_interrupt(err);
}

static int set_remote(struct backup_target *to, const char *remote, struct rfs_err *err)
{
	if (rclone_check_remote(remote, err) != 0)
		return rfs_err_prefix(err, "--copy-to");
	if (snprintf(to->remote, sizeof(to->remote), "%s", remote) >= (int)sizeof(to->remote))
		return rfs_err_set(err, RFS_ECONFIG, "--copy-to: the path is too long");
	to->allows_plain = to->is_write_once = false;
	return 0;
}

int host_target_choose(const struct host *h, const struct backup_choices *c,
                       struct backup_plan *plan, struct rfs_err *err)
{
	const bool is_new = c->copy_to != NULL || c->rclone_config != NULL;
	struct backup_target *to = &plan->target;

	if (c->no_copy)
		*to = (struct backup_target){0};
	if (c->copy_to != NULL && set_remote(to, c->copy_to, err) != 0)
		return err->code;
	if (to->remote[0] == '\0' && (is_new || c->copy_unencrypted || c->write_once))
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "--write-once, --rclone-config and --copy-unencrypted need --copy-to");
	if (to->remote[0] == '\0')
		return 0;
	to->allows_plain |= c->copy_unencrypted;
	to->is_write_once |= c->write_once;
	if (check_encryption(to, plan->recipients.len > 0, err) != 0 ||
	    (is_new && find_config(h, c, to, err) != 0))
		return err->code;
	return is_new ? try_target(h, c, plan, err) : 0;
}

/* ---- the copies ---- */

void host_target_update_report(struct wire_copy_report *r, const struct backup_plan *plan)
{
	const char *remote = plan->target.remote;

	if (strcmp(r->target, remote) != 0) {
		*r = (struct wire_copy_report){0};
		(void)snprintf(r->target, sizeof(r->target), "%s", remote);
	}
	if (plan->enabled_s == 0 || remote[0] == '\0')
		r->enabled_s = 0;
	else if (r->enabled_s == 0)
		r->enabled_s = clock_real_ns() / 1000000000u;
}

uint64_t host_warn_of_foreign_backups(const struct host *h, const char *dir,
                                      const struct backup_list *list,
                                      const struct backup_name *made)
{
	const size_t n = backup_list_count_foreign(list, made);

	if (n > 0)
		dialog_report(h->dialog,
		              "warning: %s contains %zu backup%s from other clusters, which this "
		              "cluster never deletes",
		              dir, n, n == 1 ? "" : "s");
	return n;
}

int host_target_send(const struct host *h, const struct backup_plan *plan, const char *maker,
                     const struct backup_name *made, struct host_copy_result *result,
                     struct rfs_err *err)
{
	const struct backup_target *to = &plan->target;
	const struct rclone r = rclone_for(h, to);
	SCOPED(mem_free_text) char *path = mem_printf("%s/%s", plan->dir, made->text);
	struct backup_list list = {0};
	int rc;

	result->is_sent =
	        check_encryption(to, made->is_encrypted, err) == 0 &&
	        (to->is_write_once ||
	         backup_remote_delete_partial(&r, to->remote, maker, err) == 0) &&
	        backup_remote_send(&r, to->remote, path, made, !to->is_write_once, err) == 0;
	if (!result->is_sent)
		return err->code;
	dialog_report(h->dialog, "copied the backup to %s, and verified the copy", to->remote);
	rc = backup_remote_list(&r, to->remote, &list, err);
	if (rc == 0 && list.n == 0)
		return rfs_err_set(err, -ENOENT,
		                   "the remote has the copy, but does not list it, so a restore "
		                   "would not find it");
	result->foreign = host_warn_of_foreign_backups(h, to->remote, &list, made);
	backup_list_select_maker(&list, maker);
	backup_list_select_expired(&list, made, plan->keep);
	if (rc == 0 && !to->is_write_once)
		rc = backup_remote_delete(&r, to->remote, &list, err);
	free(list.at);
	return rc == 0 ? 0
	               : rfs_err_prefix(err, "cannot %s old copies",
	                                to->is_write_once ? "list" : "delete");
}
