/* Runs 'raftctl import'. */
#include "../keys/calls/take_key.h"
#include "copy_files.h"
#include "run.h"

int run_import(struct ctl *ctl)
{
	struct progress progress = {0};
	struct copying x = copy_of_command(ctl, ctl->args.operands[0], &progress);
	char key[FS_PATH_BYTES_MAX + 1];
	const int status = ctl_take_folder(ctl, 1, key);

	if (status != CTL_DONE)
		return status;
	if (archive_import(&x, key) == 0)
		copy_print_counts(ctl, &x, true);
	if (x.acls > 0)
		ctl_warn(ctl,
		         "%s an access control list. Its named users and groups get their access "
		         "only "
		         "in a mount with the option acl",
		         text_count(x.acls, "file has", "files have").text);
	plan_free(&x.plan);
	return ctl_report(ctl, &x.failure);
}
