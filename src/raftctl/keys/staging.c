/* Uploads one file in pieces, without giving it a name yet. */
#include "staging.h"

#include <errno.h>
#include <sys/param.h>
#include "call.h"

int ctl_stage(struct ctl *ctl, struct file_step put, uint64_t *ino)
{
	struct fs_str rest = put.data;
	struct fs_result res;
	struct buf step = {0};
	int rc;

	do {
		put.data = (struct fs_str){rest.p, MIN(rest.len, STAGING_PIECE_BYTES)};
		buf_clear(&step);
		file_step_put(&step, &put);
		rc = ctl_ask(ctl,
		             &(struct fs_op){FS_OP_STAGE, .txn = {step.data, (uint32_t)step.len}},
		             &res);
		if (rc == 0)
			*ino = put.ino = res.attr.ino;
		put.kind = FILE_STEP_APPEND;
		rest = (struct fs_str){rest.p + put.data.len, rest.len - put.data.len};
	} while (rc == 0 && rest.len > 0 && !ctl_interrupted());
	buf_free(&step);
	return rc == 0 && rest.len > 0 ? -EINTR : rc;
}

void ctl_unstage(struct ctl *ctl, uint64_t ino)
{
	if (ino != 0 && ctl->shell != NULL)
		(void)ctl_ask(ctl, &(struct fs_op){FS_OP_RELEASE, .ino = ino}, NULL);
}
