/* Encodes, decodes and checks the steps of file_step.h. */
#include "file_step.h"

#include <string.h>

#define HEAD_BYTES_MAX 80u /* the maximum size of an encoded step, without its key and its data */

static void put_text(struct buf *b, struct fs_str text)
{
	buf_put_u32(b, text.len);
	buf_put(b, text.p, text.len);
}

void file_step_put_xattr(struct buf *b, struct fs_str name, struct fs_str value)
{
	put_text(b, name);
	put_text(b, value);
}

bool file_step_next_xattr(struct reader *r, struct fs_str *name, struct fs_str *value)
{
	if (reader_left(r) == 0)
		return false;
	*name = fs_str_read(r, reader_u32(r));
	*value = fs_str_read(r, reader_u32(r));
	return !r->bad;
}

void file_step_put(struct buf *b, const struct file_step *step)
{
	const enum file_step_kind kind =
	        step->xattrs.len > 0 ? FILE_STEP_PUT_WITH_XATTRS : step->kind;
	SCOPED(buf_free) struct buf data = {0};

	buf_put_varint(&data, step->mode);
	buf_put_varint(&data, step->uid);
	buf_put_varint(&data, step->gid);
	buf_put_varint(&data, (uint64_t)step->atime_ns);
	buf_put_varint(&data, (uint64_t)step->mtime_ns);
	buf_put_varint(&data, step->ino);
	if (step->xattrs.len > 0)
		put_text(&data, step->xattrs);
	buf_put(&data, step->data.p, step->data.len);
	fs_txn_put(b, &(struct fs_txn_step){(enum fs_txn_kind)kind, step->key, step->depth,
	                                    data.data, (uint32_t)data.len});
}

bool file_step_fits(const struct buf *b, size_t n, const struct file_step *step)
{
	return n < FS_TXN_STEPS_MAX &&
	       b->len + HEAD_BYTES_MAX + step->key.len + step->data.len + step->xattrs.len <=
	               FS_WRITE_BYTES_MAX;
}

static bool describes_file(const struct file_step *step)
{
	const uint32_t type = step->mode & ~07777u;

	if (type == S_IFLNK)
		return step->data.len > 0 && step->data.len <= FS_PATH_BYTES_MAX &&
		       memchr(step->data.p, '\0', step->data.len) == NULL;
	return type == S_IFREG || type == S_IFDIR;
}

bool file_step_next(struct reader *r, struct file_step *step)
{
	struct fs_txn_step t;
	struct reader data;

	if (!fs_txn_next(r, &t))
		return false;
	data = reader_of(t.data, t.data_len);
	*step = (struct file_step){(enum file_step_kind)t.kind, t.key, .depth = t.version};
	step->mode = (uint32_t)reader_varint(&data);
	step->uid = (uint32_t)reader_varint(&data);
	step->gid = (uint32_t)reader_varint(&data);
	step->atime_ns = (int64_t)reader_varint(&data);
	step->mtime_ns = (int64_t)reader_varint(&data);
	step->ino = reader_varint(&data);
	if (step->kind == FILE_STEP_PUT_WITH_XATTRS) {
		step->xattrs = fs_str_read(&data, reader_u32(&data));
		step->kind = FILE_STEP_PUT;
		data.bad |= step->xattrs.len == 0;
	}
	step->data = fs_str_read(&data, reader_left(&data));
	r->bad = data.bad || step->kind < FILE_STEP_PUT || step->kind > FILE_STEP_REMOVE ||
	         (step->kind == FILE_STEP_PUT && !describes_file(step));
	return !r->bad;
}
