/* Simulates how Linux caches the names and attributes of a FUSE mount, and checks that they are never stale. */
#include "dcache.h"

#include <errno.h>
#include "../../src/base/check.h"
#include "../../src/store/store.h"
#include "loads.h"

const char *const dcache_names[DCACHE_NAMES] = {"x", "y"};

void dcache_init(struct dcache *d, struct sim_host *host, uint64_t tick_ms)
{
	*d = (struct dcache){.host = host, .tick_ms = tick_ms, .top = {.ino = host->load->ino}};
}

/* ---- time ---- */

static uint64_t count_ticks(const struct dcache *d)
{
	return 1 + host_now_us(d->host) / 1000 / d->tick_ms;
}

uint64_t dcache_now_ms(const struct dcache *d)
{
	return count_ticks(d) * d->tick_ms;
}

bool dcache_is_valid(const struct dcache *d, uint64_t until)
{
	return until >= count_ticks(d);
}

static uint64_t find_last_tick(const struct dcache *d, uint64_t s, uint32_t ns)
{
	const uint64_t tick_ns = d->tick_ms * 1000000, timeout_ns = s * 1000000000 + ns;

	return timeout_ns != 0 ? count_ticks(d) + (timeout_ns + tick_ns - 1) / tick_ns : 0;
}

/* ---- replies and invalidations ---- */

static struct dentry *find_inode(struct dcache *d, uint64_t ino)
{
	for (struct dentry *e = d->names; e < d->names + DCACHE_NAMES; e++)
		if (e->ino == ino)
			return e;
	return ino == FS_ROOT_INO || ino == d->top.ino ? &d->top : NULL;
}

void dcache_evict(struct dcache *d, struct dentry *e)
{
	if (e->ino != 0)
		d->evicted_version = ++d->attr_version;
	*e = (struct dentry){0};
}

void dcache_take_attr(struct dcache *d, const struct fuse_attr_out *out, uint64_t asked_version)
{
	struct dentry *e = find_inode(d, out->attr.ino);

	if (e == NULL || e->attr_version > asked_version)
		return;
	e->attr = out->attr;
	e->attr_until = find_last_tick(d, out->attr_valid, out->attr_valid_nsec);
	e->attr_version = ++d->attr_version;
}

void dcache_take_entry(struct dcache *d, struct dentry *e, const struct fuse_entry_out *out,
                       uint64_t asked_version)
{
	const struct fuse_attr_out attr = {out->attr_valid, out->attr_valid_nsec, 0, out->attr};
	struct dentry *old = out->nodeid != 0 ? find_inode(d, out->nodeid) : NULL;

	/* The name now leads to another inode. Move that inode from its old name, because a directory has only one
	 * name. */
	if (old != e) {
		dcache_evict(d, e);
		*e = old != NULL ? *old
		                 : (struct dentry){.ino = out->nodeid,
		                                   .attr_version = d->evicted_version};
		if (old != NULL)
			*old = (struct dentry){0};
	}
	if (out->nodeid != 0)
		dcache_take_attr(d, &attr, asked_version);
	e->name_until = find_last_tick(d, out->entry_valid, out->entry_valid_nsec);
}

bool dcache_expire(struct dcache *d, uint64_t ino)
{
	struct dentry *e = find_inode(d, ino);

	if (e == NULL)
		return false;
	e->attr_until = 0;
	e->attr_version = ++d->attr_version;
	return true;
}

/* ---- checking the cache against the reference store ---- */

static struct fs_result read_newest(const struct dcache *d, const struct fs_op *op)
{
	struct fs_result res;

	rfs_check(store_read(d->host->sim->newest, op, &res, NULL) == 0);
	return res;
}

static void check_attributes(const struct dcache *d, const struct dentry *e)
{
	struct fs_result res;

	if (!dcache_is_valid(d, e->attr_until))
		return;
	res = read_newest(d, &(struct fs_op){FS_OP_GETATTR, .ino = e->ino});
	if (res.err != 0 || res.attr.mode != e->attr.mode || res.attr.nlink != e->attr.nlink ||
	    res.attr.ctime_ns != (int64_t)(e->attr.ctime * 1000000000 + e->attr.ctimensec))
		sim_fail(d->host->sim, "the kernel of %s has old attributes of inode %llu",
		         d->host->name, ull(e->ino));
}

static void check_name(const struct dcache *d, const struct dentry *e, const char *name)
{
	struct fs_result res;

	if (!dcache_is_valid(d, e->name_until))
		return;
	res = read_newest(d, &(struct fs_op){FS_OP_LOOKUP, .entry = {d->top.ino, fs_str_of(name)}});
	if (e->ino == 0 ? res.err != -ENOENT : res.err != 0 || res.attr.ino != e->ino)
		sim_fail(d->host->sim, "the kernel of %s has the old name %s of inode %llu",
		         d->host->name, name, ull(e->ino));
}

void dcache_check(const struct dcache *d)
{
	check_attributes(d, &d->top);
	for (unsigned i = 0; i < DCACHE_NAMES; i++) {
		check_attributes(d, &d->names[i]);
		check_name(d, &d->names[i], dcache_names[i]);
	}
}
