/* Numbers the fields of struct fs_op, and names the protocol version of each field and flag. */
#include "op_codec.h"

#include <errno.h>
#include <pthread.h>
#include "../base/check.h"
#include "../base/fields.h"
#include "../base/mem.h"
#include "etcd.h"

/* clang-format off */
#define STRUCT fs_op
static const struct field fields[] = {
	[1] = FIELD(kind), FIELD(flags), FIELD(ino), FIELD(version),
	[5] = FIELD(lock_owner), FIELD(lock_token), FIELD(lock_session),
	[8] = FIELD(timeout_ms), FIELD(session), FIELD(age_ms), FIELD(lock_seq), FIELD_STR(path),
	[13] = FIELD(entry.parent), FIELD_STR(entry.name), FIELD(entry.new_parent),
	[16] = FIELD_STR(entry.new_name),
	[17] = FIELD(entry.keep_ino),
	[18] = FIELD(create.parent), FIELD_STR(create.name), FIELD(create.mode), FIELD(create.uid),
	[22] = FIELD(create.gid), FIELD(create.umask), FIELD(create.rdev),
	[25] = FIELD_STR(create.target),
	[26] = FIELD(attr.valid), FIELD(attr.mode), FIELD(attr.uid), FIELD(attr.gid),
	[30] = FIELD(attr.size),
	[31] = FIELD(attr.atime_ns), FIELD(attr.mtime_ns), FIELD(attr.ctime_ns),
	[34] = FIELD(write.offset), FIELD_DATA(write.data, write.data_len),
	[36] = FIELD(range.offset), FIELD(range.size), FIELD(range.how),
	[39] = FIELD(range.from_ino), FIELD(range.from_offset),
	[41] = FIELD_STR(put.path), FIELD_DATA(put.data, put.data_len), FIELD(put.mode),
	[44] = FIELD(put.uid), FIELD(put.gid),
	[46] = FIELD_DATA(txn.steps, txn.steps_len), FIELD(txn.mode), FIELD(txn.uid),
	[49] = FIELD(txn.gid),
	[50] = FIELD(lock.offset), FIELD(lock.size), FIELD(lock.pid),
	[53] = FIELD_STR(xattr.name), FIELD_DATA(xattr.value, xattr.value_len),
	[55] = FIELD_STR(quota.path), FIELD(quota.bytes_max), FIELD(quota.inodes_max),
	[58] = FIELD(list.after), FIELD(list.bytes_max),
	[60] = FIELD(roster.old_hash), FIELD_DATA(roster.data, roster.data_len),
	[62] = FIELD_DATA(etcd.steps, etcd.steps_len), FIELD(etcd.uid), FIELD(etcd.gid),
	[65] = FIELD(etcd.bytes_max),
	[66] = FIELD(lease.id), FIELD(lease.ttl_s),
	[68] = FIELD(linger.mount), FIELD(linger.seen), FIELD_DATA(linger.inos, linger.inos_len),
	[71] = FIELD_DATA(roster.changes, roster.changes_len),
	[72] = FIELD_STR(access.path), FIELD(access.how), FIELD(access.level), FIELD(access.subject),
	[76] = FIELD_STR(access.name), FIELD(access.uid), FIELD(access.gid),
	[79] = FIELD_DATA(groups.changes, groups.changes_len),
	[80] = FIELD(put.modes.dir_mode), FIELD(put.modes.umask), FIELD(put.modes.valid),
	[83] = FIELD(put.modes.mode), FIELD(put.modes.uid), FIELD(put.modes.gid),
	[86] = FIELD(txn.modes.dir_mode), FIELD(txn.modes.umask), FIELD(txn.modes.valid),
	[89] = FIELD(txn.modes.mode), FIELD(txn.modes.uid), FIELD(txn.modes.gid),
	[92] = FIELD(at), FIELD(settings.mode), FIELD(settings.keep_s), FIELD(settings.bytes_max),
	[96] = FIELD_STR(past.name), FIELD_STR(past.path), FIELD(past.from), FIELD(past.to),
	[100] = FIELD(past.count), FIELD(past.by), FIELD(past.cursor.point), FIELD(past.cursor.first),
	[104] = FIELD(past.cursor.second), FIELD_DATA(past.points, past.points_len),
	[106] = FIELD(destroy.records), FIELD_DATA(destroy.numbers, destroy.numbers_len),
	[108] = FIELD_STR(destroy.name), FIELD(destroy.upto), FIELD(destroy.cursor.point),
	[111] = FIELD(destroy.cursor.first), FIELD(destroy.cursor.second),
	[113] = FIELD(etcd.mode), FIELD(etcd.is_large), FIELD(etcd.revision),
	[116] = FIELD_STR(deploy.path), FIELD_STR(deploy.excluded), FIELD(deploy.fingerprint),
	[119] = FIELD_DATA(deploy.steps, deploy.steps_len),
	[120] = FIELD_DATA(past.images, past.images_len),
	[121] = FIELD_STR(fence),
	[122] = FIELD(emptying.flags), FIELD(emptying.version), FIELD(emptying.size),
	[125] = FIELD(emptying.mtime_ns), FIELD(destroy.key_hash),
};
#undef STRUCT
/* clang-format on */

/* The flags that each protocol version has added, and the number after its last field. */
static const struct {
	uint32_t version, flags;
	uint16_t fields_end;
} additions[] = {
        {FS_VERSION_1_3, FS_F_END - 1, 121},
        {FS_VERSION_2_0, 0, 127},
        {FS_VERSION_TEST, FS_F_TEST, sizeof(fields) / sizeof(fields[0])},
};
static_assert(FS_F_END == FS_F_ANY_KEY << 1 && sizeof(fields) / sizeof(fields[0]) == 127,
               "additions[] must name the version of a new flag or field");

uint32_t fs_op_version(const struct fs_op *op)
{
	for (uint32_t version = fs_op_row(op->kind)->version; version <= FS_VERSION_TEST; version++)
		if (fs_op_fits(op, version))
			return version;
	return UINT32_MAX;
}

bool fs_op_fits(const struct fs_op *op, uint64_t version)
{
	const struct fields f = fs_op_fields(op->kind);
	uint32_t flags = op->flags;
	size_t n = 0;

	while (n < sizeof(additions) / sizeof(additions[0]) && additions[n].version <= version)
		flags &= ~additions[n++].flags;
	return n > 0 && flags == 0 && fs_op_row(op->kind)->version <= version &&
	       !fields_has_from(&f, op, additions[n - 1].fields_end);
}

static struct fields describe_kind(enum fs_op_kind kind)
{
	const struct fs_op_row *row = fs_op_row(kind);

	return (struct fields){
	        .list = fields,
	        .n = sizeof(fields) / sizeof(fields[0]),
	        .size = sizeof(struct fs_op),
	        .common = offsetof(struct fs_op, timeout_ms),
	        .begin = row->member.begin,
	        .end = row->member.end,
	        .exact = true,
	};
}

/* An operation has only about a tenth of all fields. Kinds from FS_OP_KINDS_END on are unknown. */
static struct fields by_kind[FS_OP_KINDS_END + 1];

static void describe_kinds(void)
{
	static uint8_t numbers[FS_OP_KINDS_END + 1][sizeof(fields) / sizeof(fields[0])];

	for (unsigned kind = 0; kind <= FS_OP_KINDS_END; kind++) {
		by_kind[kind] = describe_kind((enum fs_op_kind)kind);
		fields_list_numbers(&by_kind[kind], numbers[kind]);
		by_kind[kind].numbers = numbers[kind];
	}
}

struct fields fs_op_fields(enum fs_op_kind kind)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, describe_kinds);
	return by_kind[(unsigned)kind < FS_OP_KINDS_END ? kind : FS_OP_KINDS_END];
}

void fs_op_put(struct buf *b, const struct fs_op *op)
{
	const struct fields f = fs_op_fields(op->kind);

	fields_put_inner(b, FS_OP_FIELD, &f, op);
}

/* The first field of an operation is its kind, which determines what other fields it may have. */
int fs_op_get(const uint8_t *p, size_t n, struct fs_op *op, struct rfs_err *err)
{
	struct fields f = fs_op_fields(n >= 2 && p[0] == 1 << 3 ? p[1] : FS_OP_NONE);

	if (p == NULL)
		return rfs_err_set(err, RFS_ECORRUPT, "a message contains no operation");
	*op = (struct fs_op){0};
	return fields_get(p, n, &f, op, err);
}

size_t fs_op_size(const struct fs_op *op)
{
	const struct fields f = fs_op_fields(op->kind);

	return fields_bytes(&f, op);
}

struct fs_op *fs_op_dup(const struct fs_op *op)
{
	const struct fields f = fs_op_fields(op->kind);
	const size_t size = sizeof(*op) + fields_bytes(&f, op);
	struct fs_op *copy = mem_alloc(size);

	*copy = (struct fs_op){0};
	fields_copy(&f, op, copy, &(struct buf){(uint8_t *)copy, sizeof(*op), size});
	return copy;
}

int fs_op_check_lengths(const struct fs_op *op)
{
	if (op->etcd.steps_len > 0)
		return op->etcd.steps_len > ETCD_REQUEST_BYTES_MAX ? -EFBIG : 0;
	if (op->write.data_len > FS_WRITE_BYTES_MAX || op->put.data_len > FS_WRITE_BYTES_MAX ||
	    op->txn.steps_len > FS_WRITE_BYTES_MAX || op->xattr.value_len > FS_WRITE_BYTES_MAX)
		return -EFBIG;
	return fs_op_size(op) > FS_WRITE_BYTES_MAX + 2 * FS_PATH_BYTES_MAX ? -ENAMETOOLONG : 0;
}
