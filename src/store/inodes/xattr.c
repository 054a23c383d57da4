/* Extended attributes. All attributes of an inode are in one record (X). The inode contains their
 * number. Nearly all inodes have no attributes, and then the record need not be read.
 *
 * The store does not check who may read or set an attribute: the kernel of the host with the mount
 * does. The attributes user.raft.* are not stored here. Access control lists are extended attributes
 * too: see acl.c. */
#include "../keys/keys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "../../model/acl.h"

#define OWN_PREFIX "user.raft."

static bool is_read_only(struct fs_str name)
{
	return name.len >= sizeof(OWN_PREFIX) - 1 &&
	       memcmp(name.p, OWN_PREFIX, sizeof(OWN_PREFIX) - 1) == 0;
}

/* Read and check an inode's record of extended attributes; *v is empty if there is none. */
static int load_xattrs(struct store *s, const struct store_inode *n, struct engine_bytes *v)
{
	struct record_key k = record_key(RECORD_XATTRS, n->attr.ino, 0);
	const char *bad;
	uint32_t count;
	int rc;

	*v = (struct engine_bytes){0};
	if (n->xattrs == 0)
		return 0;
	rc = store_state_get(s, &k, v);
	if (rc < 0)
		return rc;
	bad = rc == 0 ? "the inode has extended attributes, but their record is missing"
	              : record_check_xattrs(*v, &count);
	if (bad == NULL && count != n->xattrs)
		bad = "the number of extended attributes differs from the number in the inode";
	return bad != NULL ? store_fail_record(s, record_key_bytes(&k), bad) : 0;
}

/* Copy all extended attributes of an inode but `name` to s->rec. *found: `name` exists too. */
static int copy_others(struct store *s, const struct store_inode *n, struct fs_str name,
                       bool *found)
{
	struct record_xattr x;
	struct engine_bytes v;
	struct reader r;

	*found = false;
	if (load_xattrs(s, n, &v) != 0)
		return STORE_FAILED;
	r = reader_of(v.p, v.len);
	buf_clear(&s->rec);
	while (record_next_xattr(&r, &x)) {
		if (fs_str_cmp(x.name, name) == 0)
			*found = true;
		else
			record_put_xattr(&s->rec, &x);
	}
	return 0;
}

/* Save the extended attributes in s->rec as a record of the inode. None: delete the record. */
static void save_xattrs(struct store *s, struct store_inode *n)
{
	struct record_key k = record_key(RECORD_XATTRS, n->attr.ino, 0);

	if (s->rec.len == 0)
		store_state_del(s, &k);
	else
		store_state_put(s, &k, s->rec.data, s->rec.len);
}

bool store_xattr_remove(struct store *s, struct store_inode *n, struct fs_str name)
{
	bool found;

	if (copy_others(s, n, name, &found) != 0 || !found)
		return false;
	n->xattrs--;
	save_xattrs(s, n);
	return true;
}

int store_xattr_find(struct store *s, const struct store_inode *n, struct fs_str name,
                     struct engine_bytes *value)
{
	struct record_xattr x;
	struct engine_bytes v;
	struct reader r;

	if (load_xattrs(s, n, &v) != 0)
		return STORE_FAILED;
	r = reader_of(v.p, v.len);
	while (record_next_xattr(&r, &x)) {
		if (fs_str_cmp(x.name, name) != 0)
			continue;
		*value = (struct engine_bytes){x.value, x.value_len};
		return 1;
	}
	return 0;
}

/* Save all extended attributes of an inode: those that copy_others() has copied, and `x`. */
static int save_others_and(struct store *s, struct store_inode *n, const struct record_xattr *x,
                           bool found)
{
	record_put_xattr(&s->rec, x);
	if (s->rec.len > RECORD_XATTRS_BYTES_MAX || (!found && n->xattrs == RECORD_XATTRS_MAX))
		return -ENOSPC;
	if (!found)
		n->xattrs++;
	save_xattrs(s, n);
	return 0;
}

int store_xattr_put(struct store *s, struct store_inode *n, struct fs_str name, const void *value,
                    uint32_t len)
{
	const struct record_xattr x = {name, value, len};
	bool found;

	return copy_others(s, n, name, &found) != 0 ? STORE_FAILED
	                                            : save_others_and(s, n, &x, found);
}

void store_xattr_clear(struct store *s, struct store_inode *n)
{
	if (n->xattrs == 0)
		return;
	n->xattrs = 0;
	buf_clear(&s->rec);
	save_xattrs(s, n);
}

void store_xattr_drop_privileges(struct store *s, struct store_inode *n)
{
	if (n->xattrs > 0)
		(void)store_xattr_remove(s, n, FS_STR("security.capability"));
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
	bool found;
	int rc = check_set(op);

	if (store_is_owner_xattr(op->xattr.name))
		return store_change_owner_xattr(s, op, res);
	if (rc == 0 && acl_kind_of(op->xattr.name) != ACL_NONE)
		return set_acl(s, op, res);
	if (rc != 0 || (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0)
		return rc;
	if (copy_others(s, &n, op->xattr.name, &found) != 0)
		return STORE_FAILED;
	if (found && (op->flags & FS_F_EXCL) != 0)
		return -EEXIST;
	if (!found && (op->flags & FS_F_MUST_EXIST) != 0)
		return -ENODATA;
	rc = save_others_and(s, &n, &x, found);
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

int store_op_getxattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	struct engine_bytes v;
	int rc = fs_xattr_name_check(op->xattr.name);

	if (store_is_owner_xattr(op->xattr.name))
		return store_get_owner_xattr(s, op, res);
	if (rc != 0 || (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0)
		return rc;
	if (fs_str_cmp(op->xattr.name, FS_STR(FS_XATTR_VERSION)) == 0) {
		buf_printf(&s->out, "%" PRIu64, n.attr.version);
		return store_result_attr(res, &n);
	}
	rc = store_xattr_find(s, &n, op->xattr.name, &v);
	if (rc != 1)
		return rc == 0 ? -ENODATA : rc;
	buf_put(&s->out, v.p, v.len);
	return store_result_attr(res, &n);
}

int store_op_listxattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	struct record_xattr x;
	struct engine_bytes v;
	struct reader r;
	int rc = store_inode_load(s, op->ino, -ESTALE, &n);

	if (rc != 0)
		return rc;
	if (load_xattrs(s, &n, &v) != 0)
		return STORE_FAILED;
	r = reader_of(v.p, v.len);
	while (record_next_xattr(&r, &x)) {
		buf_put(&s->out, x.name.p, x.name.len);
		buf_put_u8(&s->out, 0);
	}
	return store_result_attr(res, &n);
}
