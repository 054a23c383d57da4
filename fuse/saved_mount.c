/* Encodes and checks the description of a mount. */
#include "saved_mount.h"

#include <errno.h>
#include <string.h>
#include "kernel_mount.h"
#include "../src/base/crc.h"
#include "../src/base/fields.h"

#define MAGIC       "raftfsHO"
#define MAGIC_BYTES 8u
#define FORMAT      1u
#define CRC_AT      12u
#define HEAD_BYTES  16u

/* In fixed_options.flags, if saved_mount.idmap is set. Release 0.2.0 would not find the users of the
 * requests, and this makes it refuse the mount. */
#define FLAG_IDMAP (1ull << 63)

struct fixed_options {
	struct fs_str cluster, subdir, at, labels;
	uint64_t node, flags, idmap;
	bool allow_other, check_permission, acl, caches, compat32;
};

/* Never reuse a number. */
#define STRUCT saved_mount
static const struct field mount_list[] = {
        [1] = FIELD_DATA(init, init_len),
        [2] = FIELD_DATA(fixed, fixed_len),
        [3] = FIELD(mount_id),
        [4] = FIELD(root),
        [5] = FIELD(at),
        [6] = FIELD(stale),
        [7] = FIELD(stale_since_s),
        [8] = FIELD(idmap),
};
#undef STRUCT

#define STRUCT fixed_options
static const struct field fixed_list[] = {
        [1] = FIELD_STR(cluster), [2] = FIELD_STR(subdir),
        [3] = FIELD_STR(at),      [4] = FIELD_STR(labels),
        [5] = FIELD(node),        [6] = FIELD(flags),
        [7] = FIELD(allow_other), [8] = FIELD(check_permission),
        [9] = FIELD(acl),         [10] = FIELD(caches),
        [11] = FIELD(compat32),   [12] = FIELD(idmap),
};
#undef STRUCT

static const struct fields mount_fields = FIELDS(mount_list, struct saved_mount);
static const struct fields fixed_fields = FIELDS(fixed_list, struct fixed_options);

/* ---- the options that cannot change ---- */

static struct fixed_options fixed_options_of(const struct mount_options *o, const char *cluster)
{
	const char *subdir = o->subdir != NULL ? o->subdir : "";

	return (struct fixed_options){.cluster = fs_str_of(cluster),
	                              .subdir = fs_str_of(subdir + strspn(subdir, "/")),
	                              .at = fs_str_of(o->at != NULL ? o->at : ""),
	                              .labels = fs_str_of((const char *)o->labels.data),
	                              .node = o->id,
	                              .flags = kernel_mount_flags(o),
	                              .allow_other = o->allow_other,
	                              .check_permission = o->check_permission,
	                              .acl = o->acl,
	                              .compat32 = o->view.has_32_bits,
	                              .idmap = o->idmap,
	                              .caches = o->cache_bytes > 0 && o->read != READ_LOCAL};
}

static bool differ(struct fs_str a, struct fs_str b)
{
	return a.len != b.len || (a.len > 0 && memcmp(a.p, b.p, a.len) != 0);
}

/* Returns NULL if there is no difference. */
static const char *name_difference(const struct fixed_options *a, const struct fixed_options *b)
{
	const struct {
		bool differs;
		const char *name;
	} all[] = {
	        {differ(a->cluster, b->cluster), "the name of the cluster"},
	        {a->node != b->node, "--id"},
	        {differ(a->subdir, b->subdir), "-o subdir="},
	        {differ(a->at, b->at), "-o at="},
	        {a->flags != b->flags, "a flag of mount(8), such as ro or noexec,"},
	        {differ(a->labels, b->labels), "an SELinux label"},
	        {a->allow_other != b->allow_other, "-o allow_other"},
	        {a->acl != b->acl, "-o acl"},
	        {a->compat32 != b->compat32, "-o compat32"},
	        {a->check_permission != b->check_permission, "-o default_permissions"},
	        {a->caches != b->caches,
	         "whether there is a cache with a lease (-o cache=off, read=local)"},
	};

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		if (all[i].differs)
			return all[i].name;
	return NULL;
}

int saved_mount_check_options(const struct saved_mount *s, const struct mount_options *o,
                              const char *cluster, struct rfs_err *err)
{
	const struct fixed_options wanted = fixed_options_of(o, cluster);
	struct fixed_options old = {0};
	const char *name;

	if (fields_get(s->fixed, s->fixed_len, &fixed_fields, &old, NULL) != 0)
		return rfs_err_set(err, -EINVAL, "the options of the mount cannot be read");
	old.flags &= ~FLAG_IDMAP;
	name = name_difference(&old, &wanted);
	if (name == NULL && old.idmap != o->idmap && o->idmap == (s->idmap ? IDMAP_OFF : IDMAP_ON))
		name = "-o idmap or noidmap";
	if (name == NULL)
		return 0;
	return rfs_err_set(err, -EINVAL, "%s can only change by unmounting and mounting again",
	                   name);
}

/* ---- the format ---- */

void saved_mount_begin(struct buf *out, const struct saved_mount *s, const struct mount_options *o,
                       const char *cluster)
{
	struct fixed_options options = fixed_options_of(o, cluster);
	struct saved_mount all = *s;
	struct buf fixed = {0};

	options.flags |= s->idmap ? FLAG_IDMAP : 0;
	fields_put(&fixed, &fixed_fields, &options);
	all.fixed = fixed.data;
	all.fixed_len = (uint32_t)fixed.len;
	buf_put(out, MAGIC, MAGIC_BYTES);
	buf_put_u32(out, FORMAT);
	buf_put_u32(out, 0);
	fields_put_item(out, &mount_fields, &all);
	buf_free(&fixed);
}

void saved_mount_finish(struct buf *out)
{
	put_le32(out->data + CRC_AT, crc32c(0, out->data + HEAD_BYTES, out->len - HEAD_BYTES));
}

int saved_mount_read(struct saved_mount *s, const void *p, size_t n, struct rfs_err *err)
{
	struct reader in = reader_of(p, n);
	const uint8_t *magic = reader_bytes(&in, MAGIC_BYTES);
	const uint32_t format = reader_u32(&in), crc = reader_u32(&in);

	if (in.bad || memcmp(magic, MAGIC, MAGIC_BYTES) != 0)
		return rfs_err_set(err, RFS_ECORRUPT, "this is not the state of a mount");
	if (format != FORMAT)
		return rfs_err_set(err, RFS_EVERSION,
		                   "the state of the mount has format %u, and this raftfs reads %u",
		                   format, FORMAT);
	if (crc != crc32c(0, in.p, reader_left(&in)) || !fields_next_item(&in, &mount_fields, s))
		return rfs_err_set(err, RFS_ECORRUPT, "the state of the mount is damaged");
	s->core_len = reader_left(&in);
	s->core = s->core_len > 0 ? in.p : NULL;
	return 0;
}
