/* Imports a backup into a temporary store. */
#include "backup_store.h"

#include <errno.h>
#include "../../datadir/backup_file.h"
#include "../../datadir/paths.h"
#include "../data/backups/backup_input.h"

static int import_store(struct backup_store *b, const struct backup_input *in, struct rfs_err *err)
{
	char dir[DATADIR_PATH_MAX];
	struct backup_info info;
	int rc = scratch_create(&b->dir, in->is_encrypted, err);

	if (rc != 0)
		return rc;
	(void)datadir_path(dir, b->dir.path, DATADIR_STORE);
	rc = backup_import(in->file, in->path, "backup", dir, &info, err);
	if (rc == -ENOSPC)
		return rfs_err_set(err, rc,
		                   "%s has no space for a temporary copy of the backup. Name "
		                   "another directory in TMPDIR",
		                   b->dir.path);
	if (rc != 0 ||
	    store_open(&b->store, dir, &(struct store_opts){.read_only = true}, err) != 0)
		return err->code;
	return store_verify(b->store, NULL, NULL, err) == 0 ? 0
	                                                    : rfs_err_prefix(err, "%s", in->path);
}

int backup_store_open(struct backup_store *b, struct ctl *ctl, struct rfs_err *err)
{
	struct backup_input in;

	if (backup_input_open(&in, ctl, ctl->args.operands[0], err) != 0)
		return err->code;
	return backup_input_close(&in, import_store(b, &in, err), err);
}

void backup_store_close(struct backup_store *b)
{
	store_close(b->store);
	scratch_remove(&b->dir);
}
