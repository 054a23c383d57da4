/* Describes the operations of the file system: their names, fields, required rights and limits. */
#include "op.h"

#include <errno.h>
#include <string.h>
#include <xxhash.h>
#include "../base/check.h"
#include "etcd.h"
#include "../base/fields.h"
#include "../base/mem.h"

#define NS_PER_S 1000000000

struct fs_str fs_str_of(const char *terminated)
{
	size_t n = strlen(terminated);

	rfs_check(n <= UINT32_MAX);
	return (struct fs_str){terminated, (uint32_t)n};
}

int fs_str_cmp(struct fs_str a, struct fs_str b)
{
	uint32_t len = a.len < b.len ? a.len : b.len;
	int order = len > 0 ? memcmp(a.p, b.p, len) : 0;

	return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

/* ---- attributes ---- */

static struct timespec time_of_ns(int64_t ns)
{
	struct timespec t = {.tv_sec = ns / NS_PER_S, .tv_nsec = ns % NS_PER_S};

	if (t.tv_nsec < 0) { /* before 1970: tv_nsec must not be negative */
		t.tv_nsec += NS_PER_S;
		t.tv_sec--;
	}
	return t;
}

int64_t fs_time_ns(struct timespec t)
{
	int64_t ns;

	if (__builtin_mul_overflow((int64_t)t.tv_sec, (int64_t)NS_PER_S, &ns) ||
	    __builtin_add_overflow(ns, (int64_t)t.tv_nsec, &ns))
		return t.tv_sec < 0 ? INT64_MIN : INT64_MAX;
	return ns;
}

struct stat fs_stat_of(const struct fs_attr *a)
{
	return (struct stat){
	        .st_ino = a->ino,
	        .st_mode = a->mode,
	        .st_nlink = a->nlink,
	        .st_uid = a->uid,
	        .st_gid = a->gid,
	        .st_rdev = a->rdev,
	        .st_size = (off_t)a->size,
	        .st_blocks = (blkcnt_t)a->blocks,
	        .st_atim = time_of_ns(a->atime_ns),
	        .st_mtim = time_of_ns(a->mtime_ns),
	        .st_ctim = time_of_ns(a->ctime_ns),
	};
}

/* ---- operations ---- */

bool fs_op_is_write(enum fs_op_kind kind)
{
	return kind > FS_OP_NONE && kind < FS_OP_LOOKUP;
}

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
};
#undef STRUCT
/* clang-format on */

#define ARGS(member)                                                                               \
	offsetof(struct fs_op, member),                                                            \
	        offsetof(struct fs_op, member) + sizeof(((struct fs_op *)NULL)->member)

static const struct op_info {
	const char *name;
	uint32_t version; /* the protocol version that added the operation */
	enum fs_op_by by;
	bool grows;              /* usual result of fs_op_grows() */
	uint16_t args, args_end; /* begin and end of the operation's arguments in struct fs_op */
} infos[] = {
        /* clang-format off */
	[FS_OP_NONE] = {"none", UINT32_MAX, FS_BY_SERVER, false, 0, 0},
	[FS_OP_SESSION_OPEN] = {"session-open", 1, FS_BY_STRANGER, false, ARGS(timeout_ms)},
	[FS_OP_SESSION_CLOSE] = {"session-close", 1, FS_BY_SESSION, false, 0, 0},
	[FS_OP_SESSION_EXPIRE] = {"session-expire", 1, FS_BY_SERVER, false, ARGS(session)},
	[FS_OP_MKNOD] = {"create", 1, FS_BY_SESSION, true, ARGS(create)},
	[FS_OP_LINK] = {"link", 1, FS_BY_SESSION, true, ARGS(entry)},
	[FS_OP_UNLINK] = {"unlink", 1, FS_BY_SESSION, false, ARGS(entry)},
	[FS_OP_RMDIR] = {"rmdir", 1, FS_BY_SESSION, false, ARGS(entry)},
	[FS_OP_RENAME] = {"rename", 1, FS_BY_SESSION, false, ARGS(entry)},
	[FS_OP_SETATTR] = {"setattr", 1, FS_BY_SESSION, false, ARGS(attr)},
	[FS_OP_WRITE] = {"write", 1, FS_BY_SESSION, true, ARGS(write)},
	[FS_OP_RELEASE] = {"release", 1, FS_BY_SESSION, false, 0, 0},
	[FS_OP_PUT] = {"put", 1, FS_BY_SESSION, true, ARGS(put)},
	[FS_OP_DELETE] = {"delete", 1, FS_BY_SESSION, false, ARGS(path)},
	[FS_OP_LOCK] = {"lock", 1, FS_BY_SESSION, false, ARGS(lock)},
	[FS_OP_UNLOCK] = {"unlock", 1, FS_BY_SESSION, false, ARGS(lock)},
	[FS_OP_LOCK_CANCEL] = {"lock-cancel", 1, FS_BY_SESSION, false, ARGS(lock_seq)},
	[FS_OP_LOCK_BREAK] = {"lock-break", 1, FS_BY_SESSION, false, ARGS(path)},
	[FS_OP_SETXATTR] = {"setxattr", 1, FS_BY_SESSION, true, ARGS(xattr)},
	[FS_OP_REMOVEXATTR] = {"removexattr", 1, FS_BY_SESSION, false, ARGS(xattr)},
	[FS_OP_FALLOCATE] = {"fallocate", 1, FS_BY_SESSION, true, ARGS(range)},
	[FS_OP_COPY] = {"copy", 1, FS_BY_SESSION, true, ARGS(range)},
	[FS_OP_TRIM] = {"trim", 1, FS_BY_SERVER, false, ARGS(age_ms)},
	[FS_OP_TXN] = {"transaction", 1, FS_BY_SESSION, true, ARGS(txn)},
	[FS_OP_QUOTA_SET] = {"quota-set", 1, FS_BY_SESSION, false, ARGS(quota)},
	[FS_OP_ROSTER_SET] = {"roster-set", 1, FS_BY_SERVER, false, ARGS(roster)},
	[FS_OP_REMOVE_OWNED] = {"remove-owned", 1, FS_BY_SESSION, false, 0, 0},
	[FS_OP_REMOVE_EXPIRED] = {"remove-expired", 1, FS_BY_SERVER, false, 0, 0},
	[FS_OP_ETCD_CHANGE] = {"etcd-change", 1, FS_BY_SESSION, true, ARGS(etcd)},
	[FS_OP_ETCD_GRANT] = {"etcd-grant", 1, FS_BY_SESSION, false, ARGS(lease)},
	[FS_OP_ETCD_REVOKE] = {"etcd-revoke", 1, FS_BY_SESSION, false, ARGS(lease)},
	[FS_OP_LOCK_RESERVE] = {"lock-reserve", FS_VERSION_0_2, FS_BY_SERVER, false, ARGS(session)},
	[FS_OP_FREE] = {"free", FS_VERSION_0_2, FS_BY_SERVER, false, ARGS(linger)},
	[FS_OP_LOOKUP] = {"lookup", 1, FS_BY_ANYONE, false, ARGS(entry)},
	[FS_OP_GETATTR] = {"getattr", 1, FS_BY_ANYONE, false, 0, 0},
	[FS_OP_READ] = {"read", 1, FS_BY_ANYONE, false, ARGS(range)},
	[FS_OP_READLINK] = {"readlink", 1, FS_BY_ANYONE, false, 0, 0},
	[FS_OP_READDIR] = {"readdir", 1, FS_BY_ANYONE, false, ARGS(list)},
	[FS_OP_STATFS] = {"statfs", 1, FS_BY_ANYONE, false, 0, 0},
	[FS_OP_GET] = {"get", 1, FS_BY_ANYONE, false, ARGS(path)},
	[FS_OP_RESOLVE] = {"resolve", 1, FS_BY_ANYONE, false, ARGS(path)},
	[FS_OP_LOCK_TEST] = {"lock-test", 1, FS_BY_ANYONE, false, ARGS(lock)},
	[FS_OP_LOCK_AWAIT] = {"lock-await", 1, FS_BY_ANYONE, false, 0, 0},
	[FS_OP_LOCK_LIST] = {"lock-list", 1, FS_BY_ANYONE, false, ARGS(list)},
	[FS_OP_GETXATTR] = {"getxattr", 1, FS_BY_ANYONE, false, ARGS(xattr)},
	[FS_OP_LISTXATTR] = {"listxattr", 1, FS_BY_ANYONE, false, 0, 0},
	[FS_OP_SEEK] = {"seek", 1, FS_BY_ANYONE, false, ARGS(range)},
	[FS_OP_QUOTA_LIST] = {"quota-list", 1, FS_BY_ANYONE, false, 0, 0},
	[FS_OP_RENEW] = {"renew", 1, FS_BY_ANYONE, false, 0, 0},
	[FS_OP_ETCD_READ] = {"etcd-read", 1, FS_BY_ANYONE, false, ARGS(etcd)},
	[FS_OP_ETCD_LEASE] = {"etcd-lease", 1, FS_BY_ANYONE, false, ARGS(lease)},
	[FS_OP_ETCD_KEEP_ALIVE] = {"etcd-keep-alive", 1, FS_BY_ANYONE, false, ARGS(lease)},
	[FS_OP_ETCD_LEASES] = {"etcd-leases", 1, FS_BY_ANYONE, false, 0, 0},
	[FS_OP_IN_USE] = {"in-use", FS_VERSION_0_2, FS_BY_ANYONE, false, ARGS(linger)},
        /* clang-format on */
};

static const struct op_info *get_op_info(enum fs_op_kind kind)
{
	static const struct op_info unknown = {.name = "?", .version = UINT32_MAX};

	return (size_t)kind < sizeof(infos) / sizeof(infos[0]) && infos[kind].name != NULL
	               ? &infos[kind]
	               : &unknown;
}

const char *fs_op_name(enum fs_op_kind kind)
{
	return get_op_info(kind)->name;
}

enum fs_op_by fs_op_by(enum fs_op_kind kind)
{
	return get_op_info(kind)->by;
}

enum fs_right fs_op_right(enum fs_op_kind kind)
{
	if (kind == FS_OP_LOCK_BREAK || kind == FS_OP_QUOTA_SET)
		return FS_RIGHT_ADMIN;
	return fs_op_is_write(kind) || kind == FS_OP_ETCD_KEEP_ALIVE ? FS_RIGHT_CHANGE
	                                                             : FS_RIGHT_READ;
}

/* The flags that each protocol version has added, and the number after its last field. */
static const struct {
	uint32_t version, flags;
	uint16_t fields_end;
} additions[] = {
        {1, (FS_F_OWNED << 1) - 1, 68},
        {FS_VERSION_0_2, FS_F_DEFERRED | FS_F_MAPPED | FS_F_KEEP_OWNER, 71},
        {FS_VERSION_TEST, FS_F_TEST, 71},
};
_Static_assert(FS_F_END == FS_F_KEEP_OWNER << 1 && sizeof(fields) / sizeof(fields[0]) == 71,
               "additions[] must name the version of a new flag or field");

uint32_t fs_op_version(const struct fs_op *op)
{
	const struct fields f = fs_op_fields(op->kind);
	uint32_t flags = op->flags, needed = get_op_info(op->kind)->version;

	for (size_t i = 0; i < sizeof(additions) / sizeof(additions[0]); i++) {
		flags &= ~additions[i].flags;
		if (flags == 0 && !fields_has_from(&f, op, additions[i].fields_end))
			return needed > additions[i].version ? needed : additions[i].version;
	}
	return UINT32_MAX;
}

static bool has_etcd_put(const struct fs_op *op)
{
	struct reader r = reader_of(op->etcd.steps, op->etcd.steps_len);
	struct etcd_step step;

	while (etcd_step_next(&r, &step))
		if (step.kind == ETCD_PUT)
			return true;
	return false;
}

bool fs_op_grows(const struct fs_op *op)
{
	if (op->kind == FS_OP_ETCD_CHANGE)
		return has_etcd_put(op);
	if (op->kind == FS_OP_WRITE)
		return op->write.data_len > 0;
	if (op->kind == FS_OP_FALLOCATE)
		return op->range.how != FS_FALLOC_PUNCH; /* punching a hole frees space */
	return get_op_info(op->kind)->grows;
}

struct fields fs_op_fields(enum fs_op_kind kind)
{
	const struct op_info *info = get_op_info(kind);

	return (struct fields){
	        .list = fields,
	        .n = sizeof(fields) / sizeof(fields[0]),
	        .size = sizeof(struct fs_op),
	        .common = offsetof(struct fs_op, timeout_ms),
	        .begin = info->args,
	        .end = info->args_end,
	        .exact = true,
	};
}

size_t fs_op_size(const struct fs_op *op)
{
	const struct fields f = fs_op_fields(op->kind);

	return fields_bytes(&f, op);
}

struct fs_op *fs_op_dup(const struct fs_op *op)
{
	const struct fields f = fs_op_fields(op->kind);
	size_t own = sizeof(*op), size = own + fs_op_size(op) + 256; /* 256: encoded numbers */
	struct buf b = {mem_alloc(size), own, size}; /* the copy, then its names and data */
	struct fs_op *copy;

	fields_put(&b, &f, op);
	copy = (struct fs_op *)b.data;
	*copy = (struct fs_op){0};
	rfs_check(fields_get(b.data + own, b.len - own, &f, copy, NULL) == 0);
	return copy;
}

int fs_op_check_lengths(const struct fs_op *op)
{
	if (op->kind == FS_OP_ETCD_CHANGE || op->kind == FS_OP_ETCD_READ)
		return op->etcd.steps_len > ETCD_REQUEST_BYTES_MAX ? -EFBIG : 0;
	if (op->write.data_len > FS_WRITE_BYTES_MAX || op->put.data_len > FS_WRITE_BYTES_MAX ||
	    op->txn.steps_len > FS_WRITE_BYTES_MAX || op->xattr.value_len > FS_WRITE_BYTES_MAX)
		return -EFBIG;
	return fs_op_size(op) > FS_WRITE_BYTES_MAX + 2 * FS_PATH_BYTES_MAX ? -ENAMETOOLONG : 0;
}

int fs_name_check(struct fs_str name)
{
	if (name.len == 0)
		return -EINVAL;
	if (name.len > FS_NAME_BYTES_MAX)
		return -ENAMETOOLONG;
	if (name.p[0] == '.' && (name.len == 1 || (name.len == 2 && name.p[1] == '.')))
		return -EINVAL;
	if (memchr(name.p, '/', name.len) != NULL || memchr(name.p, '\0', name.len) != NULL)
		return -EINVAL;
	return 0;
}

int fs_xattr_name_check(struct fs_str name)
{
	if (name.len == 0 || memchr(name.p, '\0', name.len) != NULL)
		return -EINVAL;
	return name.len > FS_NAME_BYTES_MAX ? -ERANGE : 0;
}

bool fs_path_next(struct fs_str *rest, struct fs_str *component)
{
	const char *slash;

	while (rest->len > 0 && rest->p[0] == '/') {
		rest->p++;
		rest->len--;
	}
	if (rest->len == 0)
		return false;
	slash = memchr(rest->p, '/', rest->len);
	component->p = rest->p;
	component->len = slash != NULL ? (uint32_t)(slash - rest->p) : rest->len;
	rest->p += component->len;
	rest->len -= component->len;
	return true;
}

int fs_path_check(struct fs_str path)
{
	uint32_t begin = path.len > 0 && path.p[0] == '/';

	if (path.len > FS_PATH_BYTES_MAX)
		return -ENAMETOOLONG;
	/* One pass without calls, because a transaction can contain 500,000 names. */
	for (uint32_t end = begin;; end++) {
		uint32_t len;
		bool has_nul = false;

		for (; end < path.len && path.p[end] != '/'; end++)
			has_nul |= path.p[end] == '\0';
		len = end - begin;
		if (len > FS_NAME_BYTES_MAX)
			return -ENAMETOOLONG;
		if (len == 0 || has_nul ||
		    (len <= 2 && path.p[begin] == '.' && path.p[end - 1] == '.'))
			return -EINVAL;
		if (end == path.len)
			return 0;
		begin = end + 1;
	}
}

void fs_attr_put(struct buf *b, const struct fs_attr *a)
{
	size_t start = b->len;

	buf_put_u64(b, a->ino);
	buf_put_u64(b, a->version);
	buf_put_u64(b, a->size);
	buf_put_u64(b, a->blocks);
	buf_put_u64(b, a->rdev);
	buf_put_u32(b, a->mode);
	buf_put_u32(b, a->nlink);
	buf_put_u32(b, a->uid);
	buf_put_u32(b, a->gid);
	buf_put_u64(b, (uint64_t)a->atime_ns);
	buf_put_u64(b, (uint64_t)a->mtime_ns);
	buf_put_u64(b, (uint64_t)a->ctime_ns);
	buf_put_u64(b, a->owner);
	buf_put_u64(b, a->ttl_s);
	rfs_check(b->len - start == FS_ATTR_BYTES);
}

void fs_attr_get(struct reader *r, struct fs_attr *a)
{
	a->ino = reader_u64(r);
	a->version = reader_u64(r);
	a->size = reader_u64(r);
	a->blocks = reader_u64(r);
	a->rdev = reader_u64(r);
	a->mode = reader_u32(r);
	a->nlink = reader_u32(r);
	a->uid = reader_u32(r);
	a->gid = reader_u32(r);
	a->atime_ns = (int64_t)reader_u64(r);
	a->mtime_ns = (int64_t)reader_u64(r);
	a->ctime_ns = (int64_t)reader_u64(r);
	a->owner = reader_u64(r);
	a->ttl_s = reader_u64(r);
}

uint64_t fs_name_cookie(struct fs_str name)
{
	uint64_t cookie = XXH3_64bits(name.p, name.len) * FS_COOKIE_ORDINALS & INT64_MAX;

	return cookie != 0 ? cookie : FS_COOKIE_ORDINALS;
}

void fs_dirent_put(struct buf *b, const struct fs_dirent *d)
{
	buf_put_u64(b, d->cookie);
	fs_attr_put(b, &d->attr);
	buf_put_u16(b, (uint16_t)d->name.len);
	buf_put(b, d->name.p, d->name.len);
}

bool fs_dirent_next(struct reader *r, struct fs_dirent *d)
{
	if (reader_left(r) == 0)
		return false;
	d->cookie = reader_u64(r);
	fs_attr_get(r, &d->attr);
	d->name.len = reader_u16(r);
	d->name.p = (const char *)reader_bytes(r, d->name.len);
	return !r->bad;
}

void fs_lock_put(struct buf *b, const struct fs_lock *l)
{
	size_t start = b->len;

	buf_put_u64(b, l->ino);
	buf_put_u64(b, l->id);
	buf_put_u64(b, l->session);
	buf_put_u64(b, l->owner);
	buf_put_u64(b, l->offset);
	buf_put_u64(b, l->size);
	buf_put_u64(b, l->token);
	buf_put_u32(b, l->flags);
	buf_put_u32(b, l->pid);
	rfs_check(b->len - start == FS_LOCK_BYTES);
}

bool fs_lock_next(struct reader *r, struct fs_lock *l)
{
	if (reader_left(r) == 0)
		return false;
	l->ino = reader_u64(r);
	l->id = reader_u64(r);
	l->session = reader_u64(r);
	l->owner = reader_u64(r);
	l->offset = reader_u64(r);
	l->size = reader_u64(r);
	l->token = reader_u64(r);
	l->flags = reader_u32(r);
	l->pid = reader_u32(r);
	return !r->bad;
}

void fs_quota_put(struct buf *b, const struct fs_quota *q)
{
	buf_put_u64(b, q->bytes_max);
	buf_put_u64(b, q->inodes_max);
	buf_put_u64(b, q->bytes);
	buf_put_u64(b, q->inodes);
	buf_put_u16(b, (uint16_t)q->path.len);
	buf_put(b, q->path.p, q->path.len);
}

bool fs_quota_next(struct reader *r, struct fs_quota *q)
{
	if (reader_left(r) == 0)
		return false;
	q->bytes_max = reader_u64(r);
	q->inodes_max = reader_u64(r);
	q->bytes = reader_u64(r);
	q->inodes = reader_u64(r);
	q->path.len = reader_u16(r);
	q->path.p = (const char *)reader_bytes(r, q->path.len);
	return !r->bad;
}

void fs_statfs_put(struct buf *b, const struct fs_statfs *s)
{
	buf_put_u64(b, s->bytes_total);
	buf_put_u64(b, s->bytes_free);
	buf_put_u64(b, s->inodes_used);
	buf_put_u64(b, s->bytes_used);
}

bool fs_statfs_get(struct reader *r, struct fs_statfs *s)
{
	s->bytes_total = reader_u64(r);
	s->bytes_free = reader_u64(r);
	s->inodes_used = reader_u64(r);
	s->bytes_used = reader_u64(r);
	return !r->bad;
}
