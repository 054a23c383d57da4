/* Encodes and decodes the steps of FS_OP_RESTORE and the answers of FS_OP_PAST_COMPARE. */
#include "restore.h"

void restore_step_put(struct buf *b, const struct restore_step *step)
{
	SCOPED(buf_free) struct buf data = {0};

	buf_put_varint(&data, step->ino);
	buf_put_varint(&data, step->point);
	buf_put_varint(&data, step->old_ino);
	buf_put_varint(&data, (uint64_t)step->mtime_ns);
	buf_put(&data, step->from.p, step->from.len);
	fs_txn_put(b, &(struct fs_txn_step){(enum fs_txn_kind)step->kind, step->key, step->version,
	                                    data.data, (uint32_t)data.len});
}

bool restore_step_next(struct reader *r, struct restore_step *step)
{
	struct fs_txn_step t;
	struct reader data;

	if (!fs_txn_next(r, &t))
		return false;
	data = reader_of(t.data, t.data_len);
	*step = (struct restore_step){(enum restore_kind)t.kind, t.key, .version = t.version};
	step->ino = reader_varint(&data);
	step->point = reader_varint(&data);
	step->old_ino = reader_varint(&data);
	step->mtime_ns = (int64_t)reader_varint(&data);
	step->from = fs_str_read(&data, reader_left(&data));
	r->bad = data.bad || step->kind < RESTORE_CREATE ||
	         (step->kind > RESTORE_MTIME && step->kind != RESTORE_STAGED);
	return !r->bad;
}

void restore_verdict_put(struct buf *b, const struct restore_verdict *v)
{
	buf_put_u8(b, (uint8_t)v->likeness);
	buf_put_u16(b, (uint16_t)-v->err);
	buf_put_u32(b, v->bytes);
}

bool restore_verdict_next(struct reader *r, struct restore_verdict *v)
{
	if (reader_left(r) == 0)
		return false;
	v->likeness = (enum restore_likeness)reader_u8(r);
	v->err = -(int)reader_u16(r);
	v->bytes = reader_u32(r);
	return !r->bad;
}
