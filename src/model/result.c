/* Encodes and decodes what operations return: attributes, directory entries, locks and quotas. */
#include "result.h"

#include <stdckdint.h>
#include <xxhash.h>
#include "../base/check.h"
#include "../base/units.h"

static struct timespec time_of_ns(int64_t ns)
{
	struct timespec t = {.tv_sec = ns / (int64_t)NS_PER_S, .tv_nsec = ns % (int64_t)NS_PER_S};

	if (t.tv_nsec < 0) { /* before 1970: tv_nsec must not be negative */
		t.tv_nsec += (int64_t)NS_PER_S;
		t.tv_sec--;
	}
	return t;
}

int64_t fs_time_ns(struct timespec t)
{
	int64_t ns;

	if (ckd_mul(&ns, t.tv_sec, NS_PER_S) || ckd_add(&ns, ns, t.tv_nsec))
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

uint32_t fs_attr_plain_mode(const struct fs_attr *a)
{
	uint32_t withheld = a->acl_limits & (S_IRWXG | S_IRWXO);

	if ((a->acl_limits & FS_ACL_NAMES) != 0)
		withheld |= ~a->mode >> 3 & S_IRWXO;
	return a->mode & ~withheld;
}

void fs_attr_close_like(struct fs_attr *a, const struct fs_attr *parent)
{
	const uint32_t passes = fs_attr_plain_mode(parent), mode = fs_attr_plain_mode(a);
	const uint32_t others = mode & S_IRWXO;
	uint32_t owner = mode & S_IRWXU, group = 0;

	if ((passes & S_IXGRP) != 0 && (passes & S_IXOTH) != 0)
		return;
	if ((passes & S_IXGRP) != 0) {
		group = mode & S_IRWXG;
		if (a->gid != parent->gid) /* its members may be in the old group, or not */
			group &= others << 3;
		a->gid = parent->gid;
	}
	if (a->uid == 0 && parent->uid != 0 && others != 0) { /* root needs no permission */
		owner = others << 6;
		a->uid = parent->uid;
	}
	a->mode = (mode & ~(uint32_t)ACCESSPERMS) | owner | group;
	a->acl_limits = 0;
}

#define ACL_LIMITS_SHIFT 48

static bool is_device(const struct fs_attr *a)
{
	return S_ISCHR(a->mode) || S_ISBLK(a->mode);
}

void fs_attr_put(struct buf *b, const struct fs_attr *a)
{
	size_t start = b->len;

	buf_put_u64(b, a->ino);
	buf_put_u64(b, a->version);
	buf_put_u64(b, a->size);
	buf_put_u64(b, a->blocks);
	/* Only a device has a number, so other files use that field for the limits. Release 1.3.0 ignores it. */
	buf_put_u64(b, is_device(a) ? a->rdev : a->rdev | a->acl_limits << ACL_LIMITS_SHIFT);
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
	a->limit = 0;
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
	a->acl_limits = is_device(a) ? 0 : a->rdev >> ACL_LIMITS_SHIFT;
	a->rdev ^= a->acl_limits << ACL_LIMITS_SHIFT;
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
	d->name = fs_str_read(r, reader_u16(r));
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

bool fs_quota_lacks_bytes(const struct fs_quota *q)
{
	return q->bytes_max != 0 && q->bytes >= q->bytes_max - q->bytes_max / 100;
}

bool fs_quota_lacks_inodes(const struct fs_quota *q)
{
	return q->inodes_max != 0 && q->inodes >= q->inodes_max;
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
	q->path = fs_str_read(r, reader_u16(r));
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
