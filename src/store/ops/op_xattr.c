/* The operations SETXATTR, REMOVEXATTR, GETXATTR and LISTXATTR. */
#include "op_xattr.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../../model/acl.h"
#include "../../model/key_table.h"
#include "../inodes/acl.h"
#include "../inodes/inode.h"
#include "../inodes/xattr.h"
#include "../inodes/zones.h"
#include "../keys/revisions.h"
#include "../lifetime/load.h"
#include "../names/dentry.h"
#include "../records/authors.h"
#include "op_owner.h"

#define OWN_PREFIX "user.raft."

static bool is_read_only(struct fs_str name)
{
	return name.len >= sizeof(OWN_PREFIX) - 1 &&
	       memcmp(name.p, OWN_PREFIX, sizeof(OWN_PREFIX) - 1) == 0;
}

/* ---- changes ---- */

static int end_change(struct store *s, struct store_inode *n, struct fs_result *res)
{
	store_inode_touch(s, n, false);
	/* Keep the directory even when empty, or its extended attributes would be lost. */
	n->vanishes_if_empty = false;
	store_end_change(s, n, false);
	return store_result_attr(res, n);
}

static int check_set(const struct fs_op *op)
{
	int rc = fs_xattr_name_check(op->xattr.name);

	if (rc != 0)
		return rc;
	if (is_read_only(op->xattr.name))
		return -EPERM;
	if ((op->flags & FS_F_EXCL) != 0 && (op->flags & FS_F_MUST_EXIST) != 0)
		return -EINVAL;
	return op->xattr.value_len > FS_XATTR_BYTES_MAX ? -E2BIG : 0;
}

static int set_acl(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	bool changed;
	int rc;

	if ((rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0 ||
	    (rc = store_acl_set(s, op, &n, &changed)) != 0)
		return rc;
	if (changed)
		return end_change(s, &n, res);
	return store_result_attr(res, &n);
}

int store_op_setxattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct record_xattr x = {op->xattr.name, op->xattr.value, op->xattr.value_len};
	struct store_inode n;
	int rc = check_set(op);

	if (store_is_owner_xattr(op->xattr.name))
		return store_change_owner_xattr(s, op, res);
	if (rc == 0 && acl_kind_of(op->xattr.name) != ACL_NONE)
		return set_acl(s, op, res);
	if (rc != 0 || (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0)
		return rc;
	rc = store_xattr_put(s, &n, &x, op->flags);
	return rc != 0 ? rc : end_change(s, &n, res);
}

int store_op_removexattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = fs_xattr_name_check(op->xattr.name);

	if (store_is_owner_xattr(op->xattr.name))
		return store_change_owner_xattr(s, op, res);
	if (rc == 0 && is_read_only(op->xattr.name))
		rc = -EPERM;
	if (rc != 0 || (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0)
		return rc;
	if (store_xattr_remove(s, &n, op->xattr.name))
		return end_change(s, &n, res);
	if (acl_kind_of(op->xattr.name) == ACL_NONE)
		return -ENODATA;
	return store_result_attr(res, &n);
}

/* ---- reads ---- */

/* In a directory that the caller may not read, it sees only the access control lists, which its
 * kernel needs. */
static bool is_hidden(const struct store *s, const struct store_inode *n, struct fs_str name)
{
	return store_caller_level(s, n) < ACCESS_READ && acl_kind_of(name) == ACL_NONE;
}

static void drop_hidden_names(struct store *s, const struct store_inode *n)
{
	size_t kept = 0;

	for (size_t at = 0; at < s->out.len;) {
		const struct fs_str name = fs_str_of((const char *)s->out.data + at);

		at += name.len + 1;
		if (is_hidden(s, n, name))
			continue;
		memmove(s->out.data + kept, name.p, name.len + 1);
		kept += name.len + 1;
	}
	s->out.len = kept;
}

int store_get_computed_xattr(struct store *s, const struct store_inode *n, struct fs_str name,
                             bool is_readable)
{
	const struct past_stamp stamp = store_stamp_export(
	        s, &(struct record_stamp){.author = n->author, .author_uid = n->author_uid});

	if (fs_str_cmp(name, FS_STR(FS_XATTR_VERSION)) == 0)
		buf_printf(&s->out, "%" PRIu64, n->attr.version);
	else if (fs_str_cmp(name, FS_STR(FS_XATTR_AUTHOR)) != 0)
		return 1;
	else if (is_readable)
		past_put_author(&s->out, &stamp);
	return s->out.len > 0 ? 0 : -ENODATA;
}

int store_get_key_xattr(struct store *s, const struct record_dentry *d, struct fs_str name)
{
	static const char *const spellings[] = {[ETCD_EITHER] = "",
	                                        [ETCD_EITHER_SLASH] = "either-slash",
	                                        [ETCD_BARE] = "bare",
	                                        [ETCD_SLASH] = "slash",
	                                        [ETCD_NO_KEY] = "none"};

	if (fs_str_cmp(name, FS_STR(FS_XATTR_SPELLING)) == 0)
		buf_printf(&s->out, "%s", spellings[d->spelling]);
	else
		record_put_table_key(&s->out, d);
	return s->out.len == 0 ? -ENODATA : s->out.len > FS_XATTR_BYTES_MAX ? -E2BIG : 0;
}

static int get_key_xattr(struct store *s, const struct store_inode *n, struct fs_str name)
{
	struct record_dentry d;

	if (is_hidden(s, n, name) || store_dir_get(s, n->parent, n->cookie, &d) != 1 ||
	    d.ino != n->attr.ino)
		return s->fail.code != 0 ? STORE_FAILED : -ENODATA;
	return store_get_key_xattr(s, &d, name);
}

int store_op_getxattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	struct engine_bytes v;
	int rc = fs_xattr_name_check(op->xattr.name);

	if (store_is_owner_xattr(op->xattr.name))
		return store_get_owner_xattr(s, op, res);
	if (rc != 0 || (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0)
		return rc;
	rc = key_table_has_xattr(op->xattr.name)
	             ? get_key_xattr(s, &n, op->xattr.name)
	             : store_get_computed_xattr(s, &n, op->xattr.name,
	                                        store_caller_level(s, &n) >= ACCESS_READ);
	if (rc != 1)
		return rc != 0 ? rc : store_result_attr(res, &n);
	rc = is_hidden(s, &n, op->xattr.name) ? 0 : store_xattr_find(s, &n, op->xattr.name, &v);
	if (rc != 1)
		return rc == 0 ? -ENODATA : rc;
	buf_put(&s->out, v.p, v.len);
	return store_result_attr(res, &n);
}

int store_op_listxattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = store_inode_load(s, op->ino, -ESTALE, &n);

	if (rc != 0 || (rc = store_xattr_list(s, &n, &s->out)) != 0)
		return rc;
	drop_hidden_names(s, &n);
	return store_result_attr(res, &n);
}
