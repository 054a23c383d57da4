/* Finds the file system that holds a node's data, and reads the settings that affect the safety of that data. */
#include <fcntl.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../base/file_system.h"
#include "../../base/mountinfo.h"
#include "../../base/process/probe.h"
#include "../../process/process.h"
#include "gather.h"

#define SUBVOLUME_INODE 256 /* the inode number of the root directory of every Btrfs subvolume */

static const char *find_unsafe_option(const struct mountinfo_row *row)
{
	/* Mount options that keep the file system from flushing the disk's write cache. The first is for ext4 and
	 * Btrfs, the second for F2FS, and the third for bcachefs. */
	static const char *const unsafe[] = {"nobarrier", "fsync_mode=nobarrier",
	                                     "journal_flush_disabled"};

	for (size_t i = 0; i < sizeof(unsafe) / sizeof(unsafe[0]); i++)
		if (hasmntopt(&(struct mntent){.mnt_opts = row->options}, unsafe[i]) != NULL)
			return unsafe[i];
	return "";
}

/* Whether the ZFS dataset has sync=disabled. The mount options do not show this property, so run `zfs get`. Returns
 * false if that program is missing, as it usually is in a container. */
static bool is_sync_disabled(char *dataset)
{
	char *argv[] = {"zfs", "get", "-H", "-o", "value", "sync", dataset, NULL}, value[64];
	struct rfs_err err = {0};
	int code = 0;

	/* This function runs in a child process of probe_run(), in which all descriptors are closed. Open /dev/null as
	 * descriptors 0, 1 and 2. Otherwise process_run() would get these numbers for the descriptors with which it
	 * captures the output of zfs. */
	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		if (open("/dev/null", O_RDWR | O_CLOEXEC) < 0)
			return false;
	return process_run(argv, value, sizeof(value), &code, &err) == 0 && code == 0 &&
	       strcmp(value, "disabled") == 0;
}

/* Set fs->snapper_dir if the tool snapper takes snapshots of the Btrfs subvolume that contains `data_dir`. snapper
 * keeps its snapshots in the directory .snapshots at the root of the subvolume. Only the innermost subvolume around
 * `data_dir` is checked, because a snapshot does not include nested subvolumes. */
static void find_snapper_dir(const char *data_dir, struct file_system_facts *fs)
{
	char top[PATH_MAX];
	struct stat st;

	if (realpath(data_dir, top) == NULL)
		return;
	while (top[0] != '\0' && strcmp(top, fs->mount_point) != 0 && stat(top, &st) == 0 &&
	       st.st_ino != SUBVOLUME_INODE)
		*strrchr(top, '/') = '\0';
	if (snprintf(fs->snapper_dir, sizeof(fs->snapper_dir), "%s/.snapshots", top) >=
	            (int)sizeof(fs->snapper_dir) ||
	    access(fs->snapper_dir, F_OK) != 0)
		fs->snapper_dir[0] = '\0';
}

static int probe_file_system(const void *data_dir, void *result)
{
	struct mountinfo table = mountinfo_read_own();
	const struct mountinfo_row *row = mountinfo_find_path(&table, data_dir);
	struct file_system_facts *fs = result;

	if (row != NULL) {
		(void)snprintf(fs->type, sizeof(fs->type), "%s", row->type);
		(void)snprintf(fs->mount_point, sizeof(fs->mount_point), "%s", row->path);
		(void)snprintf(fs->unsafe_setting, sizeof(fs->unsafe_setting), "%s",
		               find_unsafe_option(row));
		if (file_system_is_zfs(row->type))
			(void)snprintf(fs->dataset, sizeof(fs->dataset), "%s", row->source);
	}
	mountinfo_free(&table);
	if (fs->dataset[0] != '\0' && is_sync_disabled(fs->dataset))
		(void)snprintf(fs->unsafe_setting, sizeof(fs->unsafe_setting), "sync=disabled");
	if (strcmp(fs->type, "btrfs") == 0)
		find_snapper_dir(data_dir, fs);
	return 0;
}

void gather_file_system(struct node_facts *node, uint64_t timeout_ms)
{
	(void)probe_run(node->data_dir, &node->file_system, sizeof(node->file_system), timeout_ms,
	                probe_file_system);
}
