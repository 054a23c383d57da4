/* Access control lists (ACLs). They are extended attributes, but the mode contains a part of the
 * same information, so the store changes both together. model/acl.h describes the format. The store
 * does not enforce the lists: the kernel of the host with the mount does. */
#include "acl.h"

#include <errno.h>
#include <sys/stat.h>
#include "../../model/acl.h"
#include "../access.h"
#include "xattr.h"

/* Read an access control list of an inode. 1: *a is the list; 0: the inode has none. */
static int read_list(struct store *s, const struct store_inode *n, const char *name, struct acl *a)
{
	struct engine_bytes v;
	int rc = store_xattr_find(s, n, fs_str_of(name), &v);

	if (rc != 1)
		return rc;
	if (acl_get(a, v.p, v.len) != 0 || a->n == 0)
		return store_fail(s, RFS_ECORRUPT, "inode %llu has a malformed access control list",
		                  (unsigned long long)n->attr.ino);
	return 1;
}

static int write_list(struct store *s, struct store_inode *n, const char *name, const struct acl *a)
{
	/* Protocol version 1 overwrites the result of a request of etcd's API here. Results are
	 * stored, so all its nodes must do that. */
	struct buf own = {0}, *list = store_has(s, FEATURE_ACL_BUFFER) ? &own : &s->out;
	int rc;

	buf_clear(list);
	acl_put(list, a);
	rc = store_xattr_put(
	        s, n, &(struct record_xattr){fs_str_of(name), list->data, (uint32_t)list->len}, 0);
	buf_free(&own);
	if (rc == 0 && acl_kind_of(fs_str_of(name)) == ACL_ACCESS) {
		n->attr.acl_limits = acl_limits(a);
		s->has_seen_acl = true;
	}
	return rc;
}

/* Set the mode and the access control list of an inode from `a`. If `a` is empty, or contains no
 * more than the mode can express, no list is stored. */
static int set_access_list(struct store *s, const struct fs_op *op, struct store_inode *n,
                           const struct acl *a, bool *changed)
{
	uint32_t mode = n->attr.mode;
	bool minimal = a->n == 0 || acl_set_mode(a, &mode);
	int rc;

	if (a->n > 0 && (op->flags & FS_F_KILL_SGID) != 0)
		mode &= ~(uint32_t)S_ISGID;
	*changed = true;
	n->attr.acl_limits = 0;
	if (minimal)
		*changed = store_xattr_remove(s, n, op->xattr.name);
	else if ((rc = write_list(s, n, ACL_XATTR_ACCESS, a)) != 0)
		return rc;
	*changed = *changed || mode != n->attr.mode;
	n->attr.mode = mode;
	return 0;
}

int store_acl_set(struct store *s, const struct fs_op *op, struct store_inode *n, bool *changed)
{
	enum acl_kind kind = acl_kind_of(op->xattr.name);
	struct acl a;
	int rc;

	if (S_ISLNK(n->attr.mode))
		return -EOPNOTSUPP;
	if ((rc = acl_get(&a, op->xattr.value, op->xattr.value_len)) != 0)
		return rc;
	if (kind == ACL_ACCESS)
		return set_access_list(s, op, n, &a, changed);
	if (a.n == 0) {
		*changed = store_xattr_remove(s, n, op->xattr.name);
		return 0;
	}
	*changed = true;
	return S_ISDIR(n->attr.mode) ? write_list(s, n, ACL_XATTR_DEFAULT, &a) : -EACCES;
}

/* store_acl_chmod() and store_acl_inherit() cannot exceed the limits for extended attributes: the
 * changed list is not longer than before, and a new inode has no other attributes. */
void store_acl_chmod(struct store *s, struct store_inode *n)
{
	struct acl a;

	if (read_list(s, n, ACL_XATTR_ACCESS, &a) != 1)
		return;
	acl_chmod(&a, n->attr.mode);
	(void)write_list(s, n, ACL_XATTR_ACCESS, &a);
}

void store_acl_inherit(struct store *s, const struct store_inode *dir, uint32_t umask,
                       struct store_inode *n)
{
	struct acl a;

	if (S_ISLNK(n->attr.mode))
		return;
	if (read_list(s, dir, ACL_XATTR_DEFAULT, &a) != 1) {
		n->attr.mode &= ~(umask & 0777u);
		return;
	}
	if (S_ISDIR(n->attr.mode))
		(void)write_list(s, n, ACL_XATTR_DEFAULT, &a);
	if (!acl_inherit(&a, &n->attr.mode))
		(void)write_list(s, n, ACL_XATTR_ACCESS, &a);
}

uint64_t store_acl_limits_of(struct engine_bytes xattrs)
{
	struct reader r = reader_of(xattrs.p, xattrs.len);
	struct record_xattr x;
	struct acl a;

	while (record_next_xattr(&r, &x))
		if (acl_kind_of(x.name) == ACL_ACCESS && acl_get(&a, x.value, x.value_len) == 0)
			return acl_limits(&a);
	return 0;
}

uint64_t store_acl_find_limits(struct store *s, uint64_t ino)
{
	const struct record_key k = record_key(RECORD_XATTRS, ino, 0);
	struct engine_bytes xattrs;
	const uint64_t limits = store_state_get(s, &k, &xattrs) == 1 ? store_acl_limits_of(xattrs) : 0;

	s->has_seen_acl |= limits != 0;
	return limits;
}

bool store_has_seen_acl(const struct store *s)
{
	return s->has_seen_acl;
}

const char *store_acl_check(const struct record_xattr *x, struct store_acl_facts *f)
{
	enum acl_kind kind = acl_kind_of(x->name);
	struct acl a;

	if (kind == ACL_NONE)
		return NULL;
	if (acl_get(&a, x->value, x->value_len) != 0 || a.n == 0)
		return "a malformed access control list";
	if (kind == ACL_DEFAULT) {
		f->has_default = true;
		return NULL;
	}
	f->has_access = true;
	f->mode = 0;
	return acl_set_mode(&a, &f->mode) ? "this access control list only repeats the file's "
	                                    "mode, so it must not be stored"
	                                  : NULL;
}
