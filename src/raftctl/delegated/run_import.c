/* Runs 'raftctl import'. */
#include "../../archive/archive.h"
#include "../keys/calls/take_key.h"
#include "copy_files.h"
#include "run.h"

int run_import(struct ctl *ctl)
{
	struct copying x = {.ctl = ctl, .path = ctl->args.operands[0]};
	char key[FS_PATH_BYTES_MAX + 1];
	int status = ctl_take_folder(ctl, 1, key);

	if (status == CTL_DONE)
		status = copy_files(&x, key, archive_import);
	if (status == CTL_DONE)
		copy_print_counts(&x);
	plan_free(&x.plan);
	return status;
}
