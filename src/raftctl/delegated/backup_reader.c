/* Serves a command's read operations from a backup file. */
#include "backup_reader.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/mem.h"
#include "../../datadir/backup_view.h"
#include "../core/backup_options.h"

struct open_backup {
	const struct ctl *ctl;
	struct backup_view *view;
};

static void read_backup(void *backup, const struct fs_op *op, struct fs_result *res)
{
	const struct open_backup *b = backup;
	struct rfs_err err = {0};

	if (backup_view_read(b->view, op, res, &err) == 0)
		return;
	(void)ctl_error(b->ctl, CTL_NO, "%s", err.msg);
	*res = (struct fs_result){.err = -EIO};
}

struct ctl *backup_reader_open(struct ctl *ctl, struct rfs_err *err)
{
	struct backup_view *view = NULL;
	struct backup_input in;
	struct open_backup *b;
	struct ctl *reader;

	if (backup_input_open(&in, ctl_backup_request(ctl, ctl->args.operands[0], BACKUP_TO_READ),
	                      err) != 0 ||
	    backup_input_close(&in, backup_view_open(&view, in.file, in.path, in.is_encrypted, err),
	                       err) != 0)
		return NULL;
	reader = ctl_new_second(ctl);
	reader->args = ctl->args;
	reader->cluster->timeout_ms = ctl->cluster->timeout_ms;
	reader->cluster->answer = read_backup;
	reader->cluster->answer_ctx = b = mem_zalloc(sizeof(*b));
	*b = (struct open_backup){reader, view};
	return reader;
}

struct store *backup_reader_store(const struct ctl *reader)
{
	const struct open_backup *b = reader->cluster->answer_ctx;

	return backup_view_store(b->view);
}

void backup_reader_close(struct ctl *ctl, struct ctl *reader)
{
	struct open_backup *b = reader->cluster->answer_ctx;

	backup_view_close(b->view);
	free(b);
	ctl_free_second(ctl, reader);
}
