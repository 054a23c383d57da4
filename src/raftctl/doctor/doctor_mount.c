/* `raftctl doctor` checks the mounts of the cluster on this host. It reads their file .raft/status,
 * which a mount answers even without a quorum. */
#include <errno.h>
#include <fcntl.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../host/host_control.h"
#include "../host/host_services.h"
#include "doctor.h"

#define MOUNT_TYPE    "fuse.raftfs"
#define STATUS_BYTES  16384
#define VALUE_BYTES   256
#define READ_AGAIN_MS 100u

/* ---- the status of a mount ---- */

static int probe_mount_status(const char *mount, void *status)
{
	char path[DOCTOR_PATH_MAX];
	int fd;

	memset(status, 0, STATUS_BYTES);
	(void)snprintf(path, sizeof(path), "%s/.raft/status", mount);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	return fd >= 0 && read(fd, status, STATUS_BYTES - 1) >= 0 ? 0 : -errno;
}

/* Copy the value of the line "KEY: VALUE", or "" if there is no such line. Returns `value`. */
static const char *get_value(const char *status, const char *key, char value[VALUE_BYTES])
{
	int n = snprintf(value, VALUE_BYTES, "\n%s: ", key);
	const char *line = strstr(status, value), *at = line != NULL ? line + n : "";

	(void)snprintf(value, VALUE_BYTES, "%.*s", (int)strcspn(at, "\n"), at);
	return value;
}

/* A mount with read=local always marks its answers as stale. That is not a fault. */
static bool is_stale(const char *status)
{
	return strstr(status, "\nstale: since ") != NULL &&
	       strstr(status, "\nreads: local\n") == NULL;
}

static bool is_cut_off(const char *status)
{
	return is_stale(status) || strstr(status, "\nleader: none\n") != NULL;
}

/* Read the status until the mount has a leader, because an election may be in progress. */
static int read_mount_status(const struct doctor *d, const char *mount, char status[STATUS_BYTES])
{
	uint64_t deadline_ms = clock_mono_ms() + d->timeout_ms;
	int rc;

	while ((rc = doctor_probe(d, mount, status, STATUS_BYTES, probe_mount_status)) == 0 &&
	       is_cut_off(status) && clock_mono_ms() < deadline_ms)
		uv_sleep(READ_AGAIN_MS);
	return rc;
}

/* ---- which mounts ---- */

/* Whether a file in the format of fstab(5) has a mount of raftfs at `mount`. */
static bool lists_mount(const char *table, const char *mount)
{
	FILE *f = setmntent(table, "re");
	char line[2 * PATH_MAX];
	struct mntent e;
	bool found = false;

	while (f != NULL && !found && getmntent_r(f, &e, line, sizeof(line)) != NULL)
		found = strcmp(e.mnt_dir, mount) == 0 && strstr(e.mnt_type, "raftfs") != NULL;
	if (f != NULL)
		(void)endmntent(f);
	return found;
}

/* The source of a mount is "raftfs:CLUSTER", "raftfs:CLUSTER/SUBDIR", the path of a cluster file,
 * or a word for the default cluster file. If the cluster is unknown, every mount counts. */
static bool is_of_cluster(const struct doctor *d, const char *source)
{
	size_t n = strlen(d->cfg.name);
	struct stat given, own;

	if (n == 0)
		return true;
	if (strncmp(source, "raftfs:", 7) == 0)
		return strcspn(source + 7, "/") == n && strncmp(source + 7, d->cfg.name, n) == 0;
	if (strcmp(source, "none") == 0 || strcmp(source, "raftfs") == 0)
		source = HOST_ETC_DIR "/" HOST_CLUSTER_FILE;
	return stat(source, &given) == 0 && stat(d->cfg.path, &own) == 0 &&
	       given.st_dev == own.st_dev && given.st_ino == own.st_ino;
}

/* ---- findings ---- */

/* `unmount_first`: the process of the mount still runs. A new raftfs replaces a dead mount
 * itself. */
static void advise_new_mount(struct doctor *d, const char *mount, bool unmount_first)
{
	const struct doctor_word quoted = doctor_quote(mount);
	bool has_file = d->cfg.path[0] != '\0';
	char unit[HOST_UNIT_BYTES], unmount[DOCTOR_PATH_MAX + 32] = "";

	if (unmount_first)
		(void)snprintf(unmount, sizeof(unmount), "umount -cfl %s && ", quoted.text);
	if (d->has_record && d->has_services && host_name_unit(&d->host, HOST_MOUNT, unit))
		doctor_advise(d, "systemctl restart %s", doctor_quote(unit).text);
	else if (d->has_record && host_is_supervised(&d->host))
		doctor_advise(d, "raftctl upgrade --data-dir %s  # restarts the node and the mount",
		              doctor_quote(d->host.data_dir).text);
	else if (d->has_record)
		doctor_advise_setup(d);
	else if (lists_mount("/etc/fstab", mount))
		doctor_advise(d, "%smount %s", unmount, quoted.text);
	else
		doctor_advise(d, "%sraftfs %s%s%s  # add your mount options", unmount, quoted.text,
		              has_file ? " --cluster " : "", doctor_quote(d->cfg.path).text);
}

static void report_mount_status(struct doctor *d, const char *mount, const char *status)
{
	char value[VALUE_BYTES];

	if (is_stale(status))
		doctor_report(d, DOCTOR_PROBLEM,
		              "%s is stale %s: reads may return old data, and writes fail", mount,
		              get_value(status, "stale", value));
	else if (is_cut_off(status))
		doctor_report(d, DOCTOR_PROBLEM, "%s reaches no leader", mount);
	else
		doctor_report(d, DOCTOR_OK, "%s answers", mount);
	if (is_cut_off(status))
		doctor_advise(d,
		              "cat %s/.raft/status  # the mount recovers when it reaches a quorum",
		              doctor_quote(mount).text);
	if (strcmp(get_value(status, "version", value), RAFTFS_VERSION) != 0) {
		doctor_report(d, DOCTOR_WARNING,
		              "%s runs version %s, but this raftctl has version %s", mount, value,
		              RAFTFS_VERSION);
		advise_new_mount(d, mount, true);
	}
}

static void check_one_mount(struct doctor *d, const char *mount)
{
	char status[STATUS_BYTES] = "";
	int rc = read_mount_status(d, mount, status);

	if (rc == 0) {
		report_mount_status(d, mount, status);
	} else if (rc == -EACCES) {
		doctor_report(d, DOCTOR_SKIPPED, "%s: %s", mount, rfs_strerror(rc));
	} else if (rc == -ENOENT) {
		doctor_report(d, DOCTOR_PROBLEM, "%s is not mounted", mount);
		advise_new_mount(d, mount, false);
	} else if (rc == -ENOTCONN || rc == -ECONNABORTED) {
		doctor_report(d, DOCTOR_PROBLEM, "%s is dead: its raftfs process has ended", mount);
		advise_new_mount(d, mount, false);
	} else {
		doctor_report(d, DOCTOR_PROBLEM, "%s does not answer: %s", mount, rfs_strerror(rc));
		advise_new_mount(d, mount, true);
	}
}

/* Check the cluster's mounts of this type in `table`, except for those that the table `except`
 * (NULL: none) lists. Returns their number. */
static size_t check_listed_mounts(struct doctor *d, const char *table, const char *type,
                                  const char *except)
{
	FILE *f = setmntent(table, "re");
	char line[2 * PATH_MAX];
	struct mntent e;
	size_t n = 0;

	while (f != NULL && getmntent_r(f, &e, line, sizeof(line)) != NULL) {
		if (strcmp(e.mnt_type, type) != 0 || hasmntopt(&e, "noauto") != NULL ||
		    !is_of_cluster(d, e.mnt_fsname) ||
		    (except != NULL && lists_mount(except, e.mnt_dir)))
			continue;
		check_one_mount(d, e.mnt_dir);
		n++;
	}
	if (f != NULL)
		(void)endmntent(f);
	return n;
}

void doctor_check_mount(struct doctor *d)
{
	size_t n;

	if (d->has_record) {
		check_one_mount(d, d->host.mount);
		return;
	}
	n = check_listed_mounts(d, "/proc/self/mounts", MOUNT_TYPE, NULL);
	n += check_listed_mounts(d, "/etc/fstab", "raftfs", "/proc/self/mounts");
	if (n == 0)
		doctor_report(d, DOCTOR_SKIPPED, "this host does not mount the directory");
}
