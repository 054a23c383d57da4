/* Replaces the mounts and the node by the installed programs.
 *
 * A mount is mounted again only if it cannot hand over, because an option has changed that the kernel
 * fixes when it mounts. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../cluster/lock_list.h"
#include "../../process/process.h"
#include "../addresses/host_page.h"
#include "../backups/host_backups.h"
#include "../procedures/wait.h"
#include "../programs/host_runner.h"
#include "../programs/host_sync.h"
#include "../programs/host_trial.h"
#include "../state/host_cluster.h"
#include "../state/host_mount_point.h"
#include "../state/host_offer.h"
#include "../state/host_saved_copies.h"
#include "host_changes.h"

#define POLL_MS      100u
#define OUTPUT_BYTES 400
#define SURVEY_MS    2000u

enum mount_plan {
	PLAN_HAND_OVER,   /* programs only notice a pause */
	PLAN_MOUNT_AGAIN, /* programs lose their open files and locks */
	PLAN_START,       /* no raftfs runs */
};

/* Exit codes of `raftfs --take-over --check`. The second one means that only a new mount helps. */
enum { EXIT_NOT_TAKEN_OVER = 5, EXIT_NO_PREDECESSOR = 6 };

/* Get the number in the line `key`, such as "pid", of the mount's .raft/status. */
static int read_status(const char *path, const char *key, uint64_t *number, struct rfs_err *err)
{
	char value[HOST_STATUS_VALUE_BYTES];
	const int rc = host_read_mount_status(path, key, value);

	*number = strtoull(value, NULL, 10);
	if (rc != 0)
		return rfs_err_set(err, -EIO, "cannot read the line '%s' of %s/.raft/status: %s",
		                   key, path, rfs_strerror(rc));
	return 0;
}

/* ---- locks ---- */

static void print_lock(const struct host *h, const char *path, const struct named_lock *l)
{
	char name[PROCESS_NAME_BYTES];

	dialog_report(h->dialog, "  %s/%s, locked by process %u (%s)", path,
	              l->key != NULL ? l->key : "(a file without a name)", l->lock.pid,
	              process_get_name((pid_t)l->lock.pid, name)
	                      ? name
	                      : "unknown, or exited: a child may hold the lock");
}

/* Count the locks that programs hold through the mount. If `prints`, also list them. */
static int find_locks(const struct host *h, const char *path, struct cluster *c, bool prints,
                      size_t *n, struct rfs_err *err)
{
	struct lock_list locks = {.cluster = c};
	uint64_t session = 0;
	int rc;

	if (read_status(path, "session", &session, err) != 0)
		return err->code;
	rc = session != 0 ? lock_list_get(&locks, session) : 0;
	if (rc == 0 && prints && locks.n > 0)
		(void)lock_list_find_keys(&locks, "");
	*n = 0;
	for (size_t i = 0; i < locks.n && rc == 0; i++) {
		if (locks.at[i].lock.flags & FS_F_LOCK_WAIT)
			continue;
		(*n)++;
		if (prints)
			print_lock(h, path, &locks.at[i]);
	}
	lock_list_free(&locks);
	if (rc != 0)
		return rfs_err_set(
		        err, rc,
		        "cannot find out whether programs hold locks in %s: %s. To mount "
		        "again anyway, add --force",
		        path, rfs_strerror(rc));
	return 0;
}

static int wait_for_locks(const struct host *h, const char *path, struct rfs_err *err)
{
	struct cluster *c = host_connect(h, err);
	const uint64_t deadline_ms = clock_mono_ms() + h->timeout_ms;
	size_t n = 0;
	int rc = c == NULL ? err->code : find_locks(h, path, c, false, &n, err);

	if (rc == 0 && n > 0)
		dialog_report(h->dialog,
		              "waiting up to %g s (--timeout) until programs release their locks",
		              (double)h->timeout_ms / 1000);
	for (bool is_last = false; rc == 0 && n > 0 && !is_last;) {
		(void)machine_pause(h, POLL_MS, CLUSTER_NO_DEADLINE);
		is_last = clock_mono_ms() >= deadline_ms;
		rc = host_check_interrupt(err) != 0 ? err->code
		                                    : find_locks(h, path, c, is_last, &n, err);
	}
	host_disconnect(h, c);
	if (rc != 0 || n == 0)
		return rc;
	return rfs_err_set(err, -EBUSY,
	                   "the programs above would lose their locks, so the old mount continues. "
	                   "Stop these programs, wait longer with --timeout, "
	                   "or add --force");
}

/* ---- planning the replacement of the mount ---- */

/* Get the mount options that a handover would use. */
static int find_handover_options(const struct host *h, const char *path,
                                 char options[HOST_ALL_OPTIONS_BYTES], struct rfs_err *err)
{
	if (!h->foreground)
		return host_get_service_options(path, options, err);
	host_mount_options(h, path, options);
	return 0;
}

/* Ask the installed raftfs whether it could take over. -EOPNOTSUPP: no; it needs a new mount. */
static int check_handover(const struct host *h, const char *path, bool force, struct rfs_err *err)
{
	char program[PROCESS_PATH_MAX], file[PATH_MAX], output[OUTPUT_BYTES];
	char options[HOST_ALL_OPTIONS_BYTES];
	char *argv[] = {program, (char *)path, "--take-over", "--check", "--cluster",
	                file,    "-o",         options,       NULL};
	int code = 0;

	if (find_handover_options(h, path, options, err) != 0)
		return err->code;
	process_find_program("raftfs", program);
	(void)host_config_path(h, HOST_CLUSTER_FILE, file);
	if (process_run(argv, output, sizeof(output), &code, err) != 0)
		return err->code;
	if (code == EXIT_NO_PREDECESSOR || (code == EXIT_NOT_TAKEN_OVER && force))
		return rfs_err_set(err, -EOPNOTSUPP, "%s", output);
	if (code == EXIT_NOT_TAKEN_OVER)
		return rfs_err_set(err, -EIO, "%s. Try again, or mount again with --force", output);
	if (code != 0)
		return rfs_err_set(err, -EIO,
		                   "nothing was changed, because the installed raftfs cannot start "
		                   "(exit code %d)%s%s",
		                   code, output[0] != '\0' ? ": " : "", output);
	return 0;
}

/* Find out how the mount can be replaced. Changes nothing. If programs would lose locks, waits for
 * their release, and then fails with -EBUSY, unless `force` is set. */
static int plan_mount(const struct host *h, const char *path, bool force, enum mount_plan *plan,
                      struct rfs_err *err)
{
	struct rfs_err why = {0};
	int rc = host_probe_mount(path);

	*plan = rc == -ENOENT || rc == -ENOTCONN ? PLAN_START : PLAN_MOUNT_AGAIN;
	if (*plan == PLAN_START || (rc != 0 && force))
		return 0;
	if (rc != 0)
		return rfs_err_set(
		        err, -EIO,
		        "the mount at %s does not respond: %s. To mount again, add --force; "
		        "programs then lose their open files and locks",
		        path, rfs_strerror(rc));
	rc = check_handover(h, path, force, &why);
	if (rc == 0)
		*plan = PLAN_HAND_OVER;
	if (rc != -EOPNOTSUPP)
		return rc == 0 ? 0 : rfs_err_set(err, rc, "%s", why.msg);
	dialog_report(h->dialog, "%s", why.msg);
	dialog_report(h->dialog, "%s must be mounted again, which ends its open files and locks",
	              path);
	return force ? 0 : wait_for_locks(h, path, err);
}

/* ---- replacing the mount ---- */

static int hand_over(const struct host *h, const char *path, struct rfs_err *err)
{
	uint64_t before = 0, after = 0;

	if (read_status(path, "pid", &before, err) != 0)
		return err->code;
	if (host_control_mount(h, RUNNER_HAND_OVER, path, err) == 0) {
		dialog_report(h->dialog, "handed %s over to the new raftfs", path);
		return 0;
	}
	err->code = -EIO;
	if (host_probe_mount(path) == 0 && read_status(path, "pid", &after, NULL) == 0 &&
	    after == before)
		return rfs_err_prefix(err, "the handover failed, and the old raftfs continues");
	return rfs_err_prefix(err, "the handover failed, and the old raftfs has exited, so "
	                           "programs may have lost their open files and locks");
}

/* raftfs unmounts only if its own mount is the topmost one. So below a bind mount it leaves a dead
 * mount instead of the empty directory. The next raftfs removes the bind mount. */
static int mount_again(const struct host *h, const char *path, struct rfs_err *err)
{
	bool is_pinned =
	        host_probe_mount(path) != -ENOENT && mount(path, path, NULL, MS_BIND, NULL) == 0;

	if (host_control_mount(h, RUNNER_STOP, path, err) != 0) {
		if (is_pinned)
			(void)umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
		return err->code;
	}
	if (host_control_mount(h, RUNNER_START, path, err) != 0 ||
	    host_await_mount(h, path, false, err) != 0)
		return err->code;
	dialog_report(h->dialog, "mounted %s", path);
	return 0;
}

/* Replace the mount, and wait until the new one answers. The empty directory is never visible. */
static int replace_mount(const struct host *h, const char *path, bool force, enum mount_plan plan,
                         struct rfs_err *err)
{
	if (plan == PLAN_HAND_OVER)
		return hand_over(h, path, err);
	/* A program may have taken a lock since the plan was made. */
	if (plan == PLAN_MOUNT_AGAIN && !force && wait_for_locks(h, path, err) != 0)
		return err->code;
	return mount_again(h, path, err);
}

/* ---- all mounts; `plans` has one entry for each, in the order of host_mount_at() ---- */

static int plan_mounts(const struct host *h, bool force, enum mount_plan *plans,
                       struct rfs_err *err)
{
	int rc = h->foreground && h->n_further > 0 ? host_check_supervisor(h, err) : 0;

	for (size_t i = 0; rc == 0 && host_mount_at(h, i) != NULL; i++)
		rc = plan_mount(h, host_mount_at(h, i), force, &plans[i], err);
	return rc;
}

/* Replace either the mounts that can hand over, or the others. A further mount that was not running may be unable to
 * start, for example because its directory was deleted. That must not prevent the upgrade. */
static int replace_mounts(const struct host *h, bool force, const enum mount_plan *plans,
                          bool hands_over, struct rfs_err *err)
{
	const char *path;

	for (size_t i = 0; (path = host_mount_at(h, i)) != NULL; i++) {
		if ((plans[i] == PLAN_HAND_OVER) != hands_over ||
		    replace_mount(h, path, force, plans[i], err) == 0)
			continue;
		if (i == 0 || err->code == -EINTR)
			return err->code;
		if (plans[i] != PLAN_START)
			return rfs_err_prefix(err, "%s", path);
		dialog_report(h->dialog, "warning: %s is still not mounted: %s", path, err->msg);
		*err = (struct rfs_err){0};
	}
	return 0;
}

/* ---- the default of release 1.3.0 ---- */

/* Whether the main mount has read=available, or ignores it. */
static bool has_old_default(const struct host *h)
{
	char value[HOST_STATUS_VALUE_BYTES];

	if (h->is_witness)
		return false;
	if (host_has_old_drop_in(h) ||
	    host_read_mount_status(h->mount, "ignored_option", value) == 0)
		return true;
	/* Since release 2.0.0, the administrator must have asked for it. */
	return host_read_mount_status(h->mount, "version", value) == 0 &&
	       text_has_prefix(value, "1.") &&
	       host_read_mount_status(h->mount, "reads", value) == 0 &&
	       strcmp(value, "linearizable") != 0;
}

static void announce_new_default(const struct host *h)
{
	struct shell_line command =
	        SHELL_LINE("raftctl", "mount", "add", "PATH", "-o", "ro,read=available");

	host_add_data_dir(&command, h);
	dialog_report(
	        h->dialog,
	        "the default has changed: while no majority of the nodes responds, every call "
	        "in %s now waits, and none returns old data",
	        h->mount);
	host_suggest(h, command.text,
	             "programs that must keep reading in an outage need a read-only mount. To add "
	             "one, run");
}

/* ---- the other hosts ---- */

struct own_mount {
	const struct host *of;
	const char *host;
	char hostname[HOST_NAME_MAX + 1];
};

static bool is_own_mount(const struct wire_mount *m, const void *ctx)
{
	const struct own_mount *own = ctx;

	if (m->mount_point[0] == '\0') /* the host has not reported a mount */
		return strcmp(m->host, own->host) == 0;
	return strcmp(m->hostname, own->hostname) == 0 &&
	       host_has_mount_at(own->of, m->mount_point);
}

/* Find the hosts that still need the upgrade. *sees_all is false if no node has told this host about the mounts of all
 * hosts. Fails if the installed release could not talk to a node or, unless `force` is set, to a mount. */
static int find_old_hosts(const struct host *h, bool force, struct old_hosts *hosts, bool *sees_all,
                          struct rfs_err *err)
{
	struct own_mount own = {.of = h};
	struct cluster *c = host_connect(h, NULL);
	struct mount_list mounts;
	const struct survey *s;
	int rc;

	*sees_all = false;
	if (c == NULL)
		return 0;
	own.host = cluster_cert_name(c);
	(void)gethostname(own.hostname, sizeof(own.hostname) - 1);
	s = cluster_survey(c, SURVEY_MS, SURVEY_MS);
	mount_list_fetch(c, s, &mounts);
	old_hosts_add_nodes(hosts, s, h->id);
	old_hosts_add_mounts(hosts, s, &mounts, is_own_mount, &own);
	*sees_all = mounts.is_known && !cluster_is_limited(c);
	rc = old_hosts_check_nodes(s, err);
	if (rc != 0)
		dialog_report(h->dialog,
		              "the installed raftfs cannot work with this cluster, so backups and "
		              "restarts fail on this host. Install raftfs " FS_RELEASE_MIN
		              " here, and upgrade to that first. Or stop all hosts at once, as "
		              "guide/upgrades.md describes");
	else if (!force)
		rc = old_hosts_check_mounts(&mounts, err);
	free(mounts.at);
	host_disconnect(h, c);
	if (rc == 0)
		return 0;
	err->code = -EIO;
	return rfs_err_prefix(err, "nothing was changed");
}

/* ---- the node, and the whole command ---- */

/* A host that all nodes refuse, perhaps for its version, cannot stop them by its restart. */
static int check_quorum(const struct host *h, struct rfs_err *err)
{
	struct rfs_err why = {0};
	const int rc = host_check_refusal(h, refusal_of_restart, &why);

	if (rc == 0 || rc == RFS_EIDENTITY || rc == RFS_EVERSION)
		return 0;
	return rfs_err_set(err, rc, "%s%s", why.msg,
	                   rc == RFS_ENOQUORUM ? ". Run 'raftctl doctor', or add --force" : "");
}

/* Check that the installed release accepts the cluster file. raftd accepts a protocol_version_max that is below the
 * cluster's version, but then fails on its data. If the cluster's version is unknown, that part of the check passes. */
static int check_cluster_file(const struct host *h, struct rfs_err *err)
{
	struct config *cfg = mem_alloc(sizeof(*cfg));
	struct host_view view;
	char path[PATH_MAX];
	const int rc = config_load(cfg, host_config_path(h, HOST_CLUSTER_FILE, path), err);
	const uint32_t pin = rc == 0 && config_pins_version(cfg) ? cfg->protocol_version_max : 0;

	free(cfg);
	if (rc != 0) {
		err->code = -EIO;
		return rfs_err_prefix(err, "nothing was changed");
	}
	if (pin == 0 || !host_has_node(h) ||
	    host_view_node(h, h->id, &view, &(struct rfs_err){0}) != 0 ||
	    view.cluster_version <= pin)
		return 0;
	return rfs_err_set(err, -EIO,
	                   "nothing was changed, because the node could not start: the cluster "
	                   "uses protocol version %u, but %s has protocol_version_max = %u. "
	                   "Remove that setting, or raise it to %u",
	                   view.cluster_version, path, pin, view.cluster_version);
}

/* Repeats the check, because the command may have waited for locks since the first one. */
static int restart_node(const struct host *h, bool force, struct rfs_err *err)
{
	if ((!force && check_quorum(h, err) != 0) ||
	    host_control(h, RUNNER_STOP, HOST_NODE, err) != 0 || host_start(h, HOST_NODE, err) != 0)
		return err->code;
	return force ? 0 : host_wait_for_vote(h, err);
}

/* All checks come before the first change. A handover comes before the restart of the node, because
 * its failure does no harm. A new mount comes after it, because it may need the node. */
static int replace_programs(struct host *h, bool force, struct rfs_err *err)
{
	enum mount_plan plans[1 + HOST_FURTHER_MAX] = {PLAN_START};

	if (host_try_programs(h, !force, err) != 0 || check_cluster_file(h, err) != 0 ||
	    (host_has_node(h) && !force && check_quorum(h, err) != 0) ||
	    plan_mounts(h, force, plans, err) != 0)
		return err->code;
	if (has_old_default(h))
		announce_new_default(h);
	if (host_create_mount_points(h, err) != 0 ||
	    (!h->foreground && host_install_services(h, err) != 0) ||
	    replace_mounts(h, force, plans, true, err) != 0 ||
	    (host_has_node(h) && restart_node(h, force, err) != 0) ||
	    replace_mounts(h, force, plans, false, err) != 0)
		return err->code;
	host_delete_old_copy(h);
	if (!force && host_wait_for_fresh_mount(h, err) != 0)
		return err->code;
	host_backups_set_up(h, h->choices.backups);
	host_sync_restart(h);
	if (plans[0] == PLAN_START) /* the host's services were stopped */
		host_sync_start(h);
	host_print_page(h);
	return 0;
}

int host_upgrade(struct host *h, bool force, struct old_hosts *others, bool *sees_all,
                 struct rfs_err *err)
{
	/* Ask now, because a node that restarts forgets the mounts. */
	if (find_old_hosts(h, force, others, sees_all, err) != 0 || host_check_interrupt(err) != 0)
		return err->code;
	return replace_programs(h, force, err);
}
