/* Checks the settings of the file system that holds a node's data. */
#include <string.h>
#include "advice.h"

static void report_unsafe_setting(struct report *r, const struct node_facts *node)
{
	const struct file_system_facts *fs = &node->file_system;

	report_add(r, FINDING_WARNING,
	           "%s: the file system is configured with %s, so a power failure can lose "
	           "acknowledged writes",
	           node->data_dir, fs->unsafe_setting);
	if (fs->dataset[0] != '\0') {
		report_step(r, STEP_FIX, SHELL_LINE("zfs", "set", "sync=standard", fs->dataset));
	} else if (strcmp(fs->unsafe_setting, "nobarrier") == 0) {
		report_explained(r, STEP_FIX,
		                 SHELL_LINE("mount", "-o", "remount,barrier", fs->mount_point),
		                 "fixes this until the next mount");
		report_remark(r, "to make the fix permanent, remove nobarrier from the options in "
		                 "/etc/fstab");
	} else {
		report_explained(r, STEP_FIX, SHELL_LINE("findmnt", fs->mount_point),
		                 "shows the mount options. Mount the file system again without the "
		                 "option that this warning names");
	}
}

static void report_snapper(struct report *r, const struct node_facts *node)
{
	report_add(r, FINDING_WARNING,
	           "%s is included in the snapshots in %s. These Btrfs snapshots retain deleted "
	           "data and destroyed secrets, and restoring a snapshot rolls the node back",
	           node->data_dir, node->file_system.snapper_dir);
	report_explained(
	        r, STEP_FIX,
	        SHELL_LINE("btrfs", "subvolume", "list", "-s", shell_path(node->data_dir).text),
	        "lists the snapshots. Move the data to its own subvolume, as described in "
	        "guide/disks.md in the manual");
}

void diagnose_file_system(struct diagnosis *d, const struct node_facts *node)
{
	if (node->file_system.unsafe_setting[0] != '\0')
		report_unsafe_setting(d->report, node);
	if (node->file_system.snapper_dir[0] != '\0')
		report_snapper(d->report, node);
}
