/* Reads and writes the extended attributes of files in the cluster. */
#include "xattrs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "../model/acl.h"
#include "cluster.h"

int xattrs_get(struct cluster *c, uint64_t ino, const char *name, struct fs_str *value)
{
	const struct fs_op op = {.kind = FS_OP_GETXATTR, .ino = ino, .xattr.name = fs_str_of(name)};
	struct reader r;
	const int rc = cluster_ask_data(c, &op, &r);

	*value = (struct fs_str){(const char *)r.p, (uint32_t)reader_left(&r)};
	return rc;
}

int xattrs_each(struct cluster *c, uint64_t ino, xattrs_each_fn *each, void *ctx)
{
	struct cluster_call list = {0};
	int rc = cluster_do(c, &list, &(struct fs_op){.kind = FS_OP_LISTXATTR, .ino = ino});
	size_t len = list.data.len;

	buf_put_u8(&list.data, 0);
	for (size_t at = 0; rc == 0 && at < len;) {
		const char *name = (const char *)list.data.data + at;
		struct fs_str value;

		if ((rc = xattrs_get(c, ino, name, &value)) == 0)
			rc = each(ctx, name, value.p, value.len);
		else if (rc == -ENODATA) /* another client removed the attribute meanwhile */
			rc = 0;
		at += strlen(name) + 1;
	}
	cluster_call_end(&list);
	return rc;
}

int xattrs_set(struct cluster *c, uint64_t ino, const char *name, const void *value, size_t len)
{
	const struct fs_op op = {
	        .kind = FS_OP_SETXATTR,
	        .ino = ino,
	        .xattr = {.name = fs_str_of(name), .value = value, .value_len = (uint32_t)len}};

	return len <= FS_XATTR_BYTES_MAX ? cluster_ask(c, &op, NULL) : -E2BIG;
}

int xattrs_remove(struct cluster *c, uint64_t ino, const char *name)
{
	const struct fs_op op = {
	        .kind = FS_OP_REMOVEXATTR, .ino = ino, .xattr.name = fs_str_of(name)};
	int rc = cluster_ask(c, &op, NULL);

	return rc == -ENODATA ? 0 : rc;
}

struct target {
	struct cluster *cluster;
	uint64_t ino;
	uint32_t mode;
};

static int copy_xattr(void *target, const char *name, const void *value, size_t len)
{
	const struct target *to = target;
	SCOPED(buf_free) struct buf list = {0};
	struct acl a;

	if (strcmp(name, ACL_XATTR_ACCESS) != 0 || acl_get(&a, value, len) != 0 || a.n == 0)
		return xattrs_set(to->cluster, to->ino, name, value, len);
	/* Setting an ACL also sets the file's mode, so adjust the ACL to the wanted mode first. */
	acl_chmod(&a, to->mode);
	acl_put(&list, &a);
	return xattrs_set(to->cluster, to->ino, name, list.data, list.len);
}

/* The order matters. The owner is set first, because that removes file capabilities. The mode is set after the ACL,
 * because without the ACL it would give the group too much access. */
int xattrs_copy_all(struct cluster *c, const struct fs_attr *old, uint64_t ino)
{
	struct fs_op op = {.kind = FS_OP_SETATTR,
	                   .ino = ino,
	                   .attr = {.valid = FS_SET_UID | FS_SET_GID,
	                            .mode = old->mode,
	                            .uid = old->uid,
	                            .gid = old->gid}};
	char ttl[24];
	int rc = cluster_ask(c, &op, NULL);

	/* Remove any ACL that the new file has inherited from its directory. */
	if (rc == 0)
		rc = xattrs_remove(c, ino, ACL_XATTR_ACCESS);
	if (rc == 0)
		rc = xattrs_each(c, old->ino, copy_xattr, &(struct target){c, ino, old->mode});
	op.attr.valid = FS_SET_MODE;
	if (rc == 0)
		rc = cluster_ask(c, &op, NULL);
	if (rc != 0 || old->ttl_s == 0)
		return rc;
	(void)snprintf(ttl, sizeof(ttl), "%" PRIu64, old->ttl_s);
	return xattrs_set(c, ino, FS_XATTR_TTL, ttl, strlen(ttl));
}
