/* Runs 'raftctl export'. */
#include <inttypes.h>
#include <string.h>
#include "../keys/calls/point.h"
#include "../keys/calls/take_key.h"
#include "copy_files.h"
#include "run.h"

int export_files(struct ctl *ctl, const char *path, const char *key, const char *only)
{
	const char *command = ctl->args.command->name;
	struct progress progress = {0};
	struct copying x = copy_of_command(ctl, path, &progress);

	x.only = only;
	if (archive_export(&x, key) != 0)
		return ctl_report(ctl, &x.failure);
	if (x.unprivileged > 0)
		ctl_warn(ctl,
		         "%s: %s exported without the set-user-ID bit, set-group-ID bit or "
		         "capabilities. To keep these, add --privileges",
		         command, text_count(x.unprivileged, "file was", "files were").text);
	if (x.devices > 0)
		ctl_warn(ctl,
		         "%s: %" PRIu64
		         " device files were not exported. To export them, add --privileges",
		         command, x.devices);
	if (x.vanishing > 0)
		ctl_warn(
		        ctl,
		        "%s: %s a time to live or an owning session. Exported copies do not expire",
		        command, text_count(x.vanishing, "file has", "files have").text);
	if (x.other_owners > 0)
		ctl_warn(ctl,
		         "%s: %s exported without user or group. To keep the ownership, export as "
		         "root or to a tar file",
		         command, text_count(x.other_owners, "file was", "files were").text);
	if (strcmp(x.path, "-") != 0)
		copy_print_counts(ctl, &x, false);
	else if (x.skipped > 0)
		ctl_warn(ctl, "%s: %s not exported", command,
		         text_count(x.skipped, "socket was", "sockets were").text);
	if (x.closed > 0)
		return ctl_error(ctl, CTL_REFUSED,
		                 "export: the copy is incomplete: it contains only the files that "
		                 "you may read. 'raftctl whoami' shows the directories that you "
		                 "can export completely");
	if (x.unkept > 0)
		return ctl_error(
		        ctl, CTL_NO,
		        "export: the copy is incomplete: the history does not have the %" PRIu64
		        " keys listed above",
		        x.unkept);
	if (x.unprivileged + x.devices > 0 && !ctl_has_option(ctl, OPT_NO_PRIVILEGES))
		return ctl_error(ctl, CTL_NO,
		                 "%s: the copy is incomplete. To accept that, add --no-privileges",
		                 command);
	return CTL_DONE;
}

int run_export(struct ctl *ctl)
{
	char key[FS_PATH_BYTES_MAX + 1];
	int status = ctl_take_folder(ctl, 1, key);

	if (status != CTL_DONE || (status = ctl_take_at(ctl)) != CTL_DONE)
		return status;
	return export_files(ctl, ctl->args.operands[0], key, NULL);
}
