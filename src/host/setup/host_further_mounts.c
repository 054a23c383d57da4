/* Adds and removes the further mounts of a host.
 *
 * host.json gets a mount before anything else is created, and loses it last. So after a command was killed, both
 * `raftctl mount add` and `raftctl mount remove` can finish its work. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/mountinfo.h"
#include "../../base/process/probe.h"
#include "../../cluster/dirs.h"
#include "../../cluster/explain.h"
#include "../../cluster/own_rights.h"
#include "../../process/process.h"
#include "../programs/host_options.h"
#include "../programs/host_runner.h"
#include "../state/host_cluster.h"
#include "../state/host_mount_point.h"
#include "../state/host_offer.h"
#include "../state/host_origin.h"
#include "../state/host_saved_copies.h"
#include "host_changes.h"

#define RESOLVE_MS   3000u
#define OUTPUT_BYTES 450
#define EXIT_USAGE   2 /* of raftfs */

/* ---- the path ---- */

/* Fail if the absolute `path` is below the mount point of any raftfs. Sends no request to a mount. */
static int check_outside_raftfs(const char *path, struct rfs_err *err)
{
	struct mountinfo table = mountinfo_read_own();
	int rc = 0;

	for (const struct mountinfo_row *r = table.rows; rc == 0 && r < table.rows + table.n; r++)
		if (strcmp(r->type, "fuse.raftfs") == 0 && host_is_inside(path, r->path) &&
		    path[strlen(r->path) + strspn(path + strlen(r->path), "/")] != '\0' &&
		    strstr(path, "/..") == NULL)
			rc = rfs_err_set(
			        err, RFS_ECONFIG,
			        "%s is inside the raftfs mount %s. Choose a local directory", path,
			        r->path);
	mountinfo_free(&table);
	return rc;
}

struct resolved {
	char path[HOST_DIR_BYTES];
	struct rfs_err err;
};

static int resolve_in_child(const void *given, void *result)
{
	struct resolved *r = result;

	(void)host_resolve_dir("PATH", given, r->path, &r->err);
	return 0;
}

/* A symbolic link can lead into a mount whose calls wait for the cluster, so a child process follows the links. */
static int resolve_path(const char *given, char path[HOST_DIR_BYTES], struct rfs_err *err)
{
	char absolute[CONFIG_PATH_MAX];
	struct resolved r = {0};

	if (config_absolute(given, absolute, err) != 0 || check_outside_raftfs(absolute, err) != 0)
		return err->code;
	if (probe_run(given, &r, sizeof(r), RESOLVE_MS, resolve_in_child) != 0)
		return rfs_err_set(err, -EIO, "%s is in a file system that does not respond",
		                   given);
	if (r.err.code != 0) {
		*err = r.err;
		return err->code;
	}
	memcpy(path, r.path, sizeof(r.path));
	return check_outside_raftfs(path, err);
}

static struct shell_line build_remove_command(const struct host *h, const char *path)
{
	struct shell_line command = SHELL_LINE("raftctl", "mount", "remove", path);

	host_add_data_dir(&command, h);
	return command;
}

static int check_new_path(const struct host *h, const char *path, struct rfs_err *err)
{
	char unit[HOST_UNIT_BYTES];
	const char *other;

	if (host_find_further(h, path) != NULL) {
		(void)rfs_err_set(
		        err, -EEXIST,
		        "this host already has a mount at %s. To change its options, first run:",
		        path);
		return host_offer(h, build_remove_command(h, path), err);
	}
	if (strcmp(path, h->mount) == 0)
		return rfs_err_set(
		        err, -EEXIST,
		        "%s is already the main mount of this host. Choose another directory",
		        path);
	for (size_t i = 0; (other = host_mount_at(h, i)) != NULL; i++)
		if (host_is_inside(path, other) || host_is_inside(other, path))
			return rfs_err_set(err, RFS_ECONFIG,
			                   "%s and the mount %s must not contain each other", path,
			                   other);
	if (host_overlaps_own_files(h, path))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s overlaps this host's files in %s or " HOST_ETC_DIR
		                   ". Choose another directory",
		                   path, h->data_dir);
	if (!h->foreground && !host_name_mount_unit(path, unit))
		return rfs_err_set(err, RFS_ECONFIG, "the path is too long for systemd");
	if (h->n_further == HOST_FURTHER_MAX)
		return rfs_err_set(err, -EMFILE,
		                   "this host already has %d further mounts, which is the limit",
		                   HOST_FURTHER_MAX);
	return host_check_mount_point(path, "Choose another directory", err);
}

static unsigned count_missing_dirs(const char *path)
{
	char dir[HOST_DIR_BYTES];
	struct stat st;
	unsigned n = 0;

	(void)snprintf(dir, sizeof(dir), "%s", path);
	for (; dir[0] != '\0' && lstat(dir, &st) != 0 && errno == ENOENT; n++)
		*strrchr(dir, '/') = '\0';
	return n;
}

/* ---- the options ---- */

/* Check what raftfs cannot know: the options must work at each start, and fit into a unit. */
static int check_lasting_options(const struct host *h, const char *path, const char *options,
                                 struct rfs_err *err)
{
	static const char *const paths[] = {"saved=", "logfile=", "cert=", "key=", "ca="};
	char value[HOST_GIVEN_BYTES], saved[PATH_MAX];
	bool is_plain = text_is_utf8(options, strlen(options));

	for (const unsigned char *p = (const unsigned char *)options; *p != '\0'; p++)
		is_plain &= *p >= ' ' && *p != '\\' && *p != 0x7f;
	if (!is_plain || strlen(options) >= HOST_GIVEN_BYTES)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "-o: the options must be at most %d bytes of UTF-8, without "
		                   "backslashes and control characters",
		                   HOST_GIVEN_BYTES - 1);
	if (host_get_option(options, "id=", value))
		return rfs_err_set(err, RFS_ECONFIG, "-o id=: a further mount cannot run a node");
	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
		if (!host_get_option(options, paths[i], value))
			continue;
		if (value[0] != '/' || host_is_inside(value, path) ||
		    host_find_mount_around(h, value) != NULL)
			return rfs_err_set(err, RFS_ECONFIG,
			                   "-o %s%s: must be an absolute path outside the mounts",
			                   paths[i], value);
	}
	if (host_get_option(options, "saved=", value) &&
	    host_is_inside(value, host_data_path(h, HOST_SAVED_DIR, saved)))
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "-o saved=%s: raftctl manages that directory. Omit saved=", value);
	return 0;
}

static int ask_raftfs(const struct host *h, const char *path, struct rfs_err *err)
{
	char program[PROCESS_PATH_MAX], file[PATH_MAX], options[HOST_OPTIONS_BYTES];
	char *argv[] = {program, (char *)path, "--check", "--cluster", file, "-o", options, NULL};
	char output[OUTPUT_BYTES];
	int code = 0;

	process_find_program("raftfs", program);
	(void)host_config_path(h, HOST_CLUSTER_FILE, file);
	host_mount_options(h, path, options);
	if (process_run(argv, output, sizeof(output), &code, err) != 0)
		return err->code;
	if (code == EXIT_USAGE)
		return rfs_err_set(
		        err, RFS_ECONFIG, "%s",
		        output + (text_has_prefix(output, "raftfs: ") ? strlen("raftfs: ") : 0));
	if (code != 0)
		return rfs_err_set(err, -EIO, "%s exited with status %d: %s", program, code,
		                   output);
	return 0;
}

/* ---- the directory in the cluster ---- */

static int check_directory(struct cluster *c, const char *key, struct failure *f)
{
	struct own_rights rights;
	struct fs_attr attr;
	int rc = cluster_resolve(c, key, strlen(key), &attr);

	if (rc == -ENOENT)
		return failure_set(f, rc, "the cluster has no such directory. Create it first");
	if (rc == -ENOTDIR || (rc == 0 && !S_ISDIR(attr.mode)))
		return failure_set(
		        f, -ENOENT,
		        "the cluster has no such directory, but a file or a link in its place");
	if (rc != 0)
		return cluster_explain(c, key, rc, false, f);
	rc = own_rights_get_for_prefix(c, &rights, shell_format("%s/", key).text, "mount", f);
	own_rights_free(&rights);
	return rc;
}

/* The raftfs of a service mounts before it has found its directory, so its start would not reveal a misspelt name. */
static int check_subdir(const struct host *h, const char *options, struct rfs_err *err)
{
	char subdir[HOST_GIVEN_BYTES], other[HOST_GIVEN_BYTES];
	struct failure f = {0};
	struct cluster *c;
	const char *key;
	int rc;

	(void)host_get_option(options, "subdir=", subdir);
	for (size_t n = strlen(subdir); n > 0 && subdir[n - 1] == '/'; n--)
		subdir[n - 1] = '\0';
	key = subdir + strspn(subdir, "/");
	/* With these options, only the mount can tell. */
	if (key[0] == '\0' || host_get_option(options, "at=", other) ||
	    host_get_option(options, "cert=", other))
		return 0;
	c = host_connect(h, err);
	if (c == NULL)
		return err->code;
	rc = check_directory(c, key, &f);
	host_disconnect(h, c);
	if (rc != 0)
		(void)rfs_err_set(err, rc, "-o subdir=%s: %.*s", key, (int)strcspn(f.text, "\n"),
		                  f.text);
	if (f.remedy != NULL)
		rfs_err_add_remedy(err, f.remedy->text);
	failure_free(&f);
	return rc;
}

/* ---- removing ---- */

static int take_mount_down(struct host *h, const char *path, struct rfs_err *err)
{
	const size_t i = (size_t)(host_find_further(h, path) - h->further);
	const bool has_runner = !h->foreground || host_check_supervisor(h, NULL) == 0;
	int rc;

	if (has_runner && host_control_mount(h, RUNNER_REMOVE, path, err) != 0)
		return err->code;
	host_detach_dead_mount(path);
	rc = host_probe_mount(path);
	if (rc == 0 || rc == -ENOTCONN || rc == -ETIMEDOUT) {
		(void)rfs_err_set(err, -EBUSY,
		                  "%s is still mounted. Unmount it, and repeat this command", path);
		rfs_err_add_remedy(err, SHELL_LINE("umount", "-l", path).text);
		return err->code;
	}
	if (host_delete_saved_copy(h, path, err) != 0)
		return err->code;
	host_remove_mount_point(h, path);
	memmove(&h->further[i], &h->further[i + 1], (--h->n_further - i) * sizeof(h->further[0]));
	return host_save(h, err);
}

int host_remove_mount(struct host *h, const char *given, struct rfs_err *err)
{
	char path[HOST_DIR_BYTES], saved[HOST_GIVEN_BYTES];
	const struct further_mount *m = host_find_further(h, given);

	/* The exact path also works if the mount hangs. */
	if (m != NULL)
		memcpy(path, m->path, sizeof(path));
	else if (resolve_path(given, path, err) != 0)
		return err->code;
	m = host_find_further(h, path);
	if (m == NULL && host_has_mount_at(h, path))
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "%s is the main mount of this host, which only 'raftctl leave' removes",
		        path);
	if (m == NULL)
		return rfs_err_set(
		        err, -ENOENT,
		        "'raftctl mount add' has added no mount at %s. See 'raftctl mount list'",
		        path);
	(void)host_get_option(m->options, "saved=", saved);
	if (take_mount_down(h, path, err) != 0)
		return err->code;
	dialog_report(h->dialog, "unmounted %s", path);
	if (saved[0] != '\0')
		dialog_report(h->dialog, "kept the saved copy in %s, because -o saved= chose it",
		              saved);
	return 0;
}

/* ---- adding ---- */

/* A user other than root may lack the permission for the top directory, and still use the mount. */
static int check_top_directory(const struct host *h, const struct further_mount *m,
                               struct rfs_err *err)
{
	const int rc = host_try_listing(m->path, h->timeout_ms);

	if (rc == 0 || (rc == -EACCES && geteuid() != 0))
		return 0;
	return rfs_err_set(err, rc == -ETIMEDOUT ? RFS_ENOQUORUM : -EIO,
	                   "cannot mount -o %s: the directory or the point is not available: %s",
	                   m->options, rfs_strerror(rc));
}

static int start_mount(const struct host *h, const char *path, struct rfs_err *err)
{
	const struct further_mount *m = host_find_further(h, path);
	char value[HOST_GIVEN_BYTES];
	/* A mount of the whole present tree can be added in an outage. The others have yet to find their directory. */
	const bool needs_leader = host_get_option(m->options, "subdir=", value) ||
	                          host_get_option(m->options, "at=", value);

	if (host_create_mount_point(h, path, err) != 0 ||
	    (!h->foreground && host_install_mount_service(h, path, err) != 0) ||
	    host_control_mount(h, RUNNER_START, path, err) != 0)
		return err->code;
	if (host_await_mount(h, path, needs_leader, err) == 0)
		return needs_leader ? check_top_directory(h, m, err) : 0;
	if (h->foreground && err->code == -EIO)
		return rfs_err_prefix(err, "cannot mount; the output of '%s --foreground' says why",
		                      host_origin_command(h).text);
	return err->code;
}

/* Whether the command repeats one that was killed before its mount had started. */
static bool is_repetition(const struct host *h, const char *path, const char *options)
{
	const struct further_mount *m = host_find_further(h, path);

	return m != NULL && strcmp(m->options, options) == 0 && host_probe_mount(path) == -ENOENT;
}

static int record_mount(struct host *h, const char *path, const char *options, struct rfs_err *err)
{
	struct further_mount *m;

	if (check_new_path(h, path, err) != 0 || check_lasting_options(h, path, options, err) != 0)
		return err->code;
	m = &h->further[h->n_further++];
	*m = (struct further_mount){.created_dirs = count_missing_dirs(path)};
	(void)snprintf(m->path, sizeof(m->path), "%s", path);
	(void)snprintf(m->options, sizeof(m->options), "%s", options);
	if (ask_raftfs(h, path, err) != 0 || check_subdir(h, options, err) != 0 ||
	    host_check_interrupt(err) != 0)
		return err->code;
	return host_save(h, err);
}

int host_add_mount(struct host *h, const char *given, const char *options, struct rfs_err *err)
{
	char path[HOST_DIR_BYTES];
	struct rfs_err undo_err = {0};
	bool is_new;

	if (h->is_witness)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "this host is a witness, which cannot read files");
	if ((h->foreground && host_check_supervisor(h, err) != 0) ||
	    resolve_path(given, path, err) != 0)
		return err->code;
	is_new = !is_repetition(h, path, options);
	if (is_new && record_mount(h, path, options, err) != 0)
		return err->code;
	if (start_mount(h, path, err) == 0) {
		dialog_report(h->dialog, "mounted %s", path);
		return 0;
	}
	if (is_new && take_mount_down(h, path, &undo_err) != 0)
		host_suggest(h, build_remove_command(h, path).text,
		             "warning: cannot undo the mount: %s. To try again, run", undo_err.msg);
	return err->code;
}
