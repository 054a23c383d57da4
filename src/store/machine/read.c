/* Executes the operations that only read, on the store itself or on a read-only view of it. store.h declares the
 * functions. */
#include "../store.h"

#include "../../base/check.h"
#include "../inodes/file.h"
#include "../inodes/inode.h"
#include "../inodes/zones.h"
#include "../names/dir_paths.h"
#include "../ops/execute.h"

int store_read(struct store *s, const struct fs_op *op, struct fs_result *res, struct rfs_err *err)
{
	return store_read_as(s, (struct fs_caller){0}, op, res, err);
}

int store_read_as(struct store *s, struct fs_caller caller, const struct fs_op *op,
                  struct fs_result *res, struct rfs_err *err)
{
	rfs_check(!s->e->is_paused);
	*res = (struct fs_result){.index = s->m.applied.index};
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	buf_clear(&s->out);
	store_paths_trim(s);
	store_set_origin(s, &(struct store_origin){.caller = caller});
	res->err = store_execute(s, op, false, res);
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	if (res->err == 0) {
		rfs_check(s->out.len <= UINT32_MAX);
		res->data = s->out.data;
		res->data_len = (uint32_t)s->out.len;
	}
	return 0;
}

int store_reader_get_value(struct store *reader, uint64_t ino, uint64_t offset, uint64_t len,
                           struct buf *out, struct rfs_err *err)
{
	struct store_inode n;

	if (store_inode_read(reader, ino, STORE_FAILED, &n) == 0)
		store_file_read(reader, &n, offset, len, out);
	return store_status(reader) != 0 ? store_give_failure(reader, err) : 0;
}

void store_reader_free_result(struct store *reader)
{
	buf_free(&reader->out);
	buf_free(&reader->value);
}
