/* Checks the settings of the file system that has a node's data. */
#include <string.h>
#include "advice.h"

static void report_unsafe_setting(struct report *r, const struct node_facts *node)
{
	const struct file_system_facts *fs = &node->file_system;

	report_add(r, FINDING_WARNING,
	           "%s: the file system has %s, so a power failure can lose "
	           "acknowledged writes",
	           node->data_dir, fs->unsafe_setting);
	if (fs->dataset[0] != '\0')
		report_step(r, "zfs set sync=standard %s", words_quote(fs->dataset).text);
	else if (strcmp(fs->unsafe_setting, "nobarrier") == 0)
		report_step(r, "mount -o remount,barrier %s  # also correct its line in /etc/fstab",
		            words_quote(fs->mount_point).text);
	else
		report_step(r, "findmnt %s  # mount it without this option",
		            words_quote(fs->mount_point).text);
}

static void report_snapper(struct report *r, const struct node_facts *node)
{
	report_add(r, FINDING_WARNING,
	           "%s is part of the snapshots in %s. They keep deleted data and destroyed "
	           "secrets, and a rollback takes the node back in time",
	           node->data_dir, node->file_system.snapper_dir);
	report_step(r,
	            "btrfs subvolume list -s %s  # lists them. Move the data to a subvolume of "
	            "its own, as operate/file-systems.md in the manual shows",
	            words_quote(node->data_dir).text);
}

void diagnose_file_system(struct diagnosis *d, const struct node_facts *node)
{
	if (node->file_system.unsafe_setting[0] != '\0')
		report_unsafe_setting(d->report, node);
	if (node->file_system.snapper_dir[0] != '\0')
		report_snapper(d->report, node);
}
