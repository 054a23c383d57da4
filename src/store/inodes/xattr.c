/* Extended attributes. All attributes of an inode are in one record (X). The inode contains their
 * number. Nearly all inodes have no attributes, and then the record need not be read.
 *
 * The store does not check who may read or set an attribute: the kernel of the host with the mount
 * does. The attributes user.raft.* are not stored here. Access control lists are extended attributes
 * too: see acl.c. */
#include "xattr.h"

#include <errno.h>
#include "../../base/check.h"
#include "../records/notes.h"

int store_xattr_get_all(struct store *s, const struct store_inode *n, struct engine_bytes *v)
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
	if (store_xattr_get_all(s, n, &v) != 0)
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
	store_note(s, RECORD_XATTRS, n->attr.ino, 0, n->is_unkept ? STORE_ZONE_ALWAYS : n->zone);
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

	if (store_xattr_get_all(s, n, &v) != 0)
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

int store_xattr_put(struct store *s, struct store_inode *n, const struct record_xattr *x,
                    uint32_t flags)
{
	bool found;

	if (copy_others(s, n, x->name, &found) != 0)
		return STORE_FAILED;
	if (found && (flags & FS_F_EXCL) != 0)
		return -EEXIST;
	if (!found && (flags & FS_F_MUST_EXIST) != 0)
		return -ENODATA;
	record_put_xattr(&s->rec, x);
	if (s->rec.len > RECORD_XATTRS_BYTES_MAX || (!found && n->xattrs == RECORD_XATTRS_MAX))
		return -ENOSPC;
	if (!found)
		n->xattrs++;
	rfs_check(n->xattrs >= 1 && n->xattrs <= RECORD_XATTRS_MAX);
	save_xattrs(s, n);
	return 0;
}

void store_xattr_set_all(struct store *s, struct store_inode *n, struct engine_bytes record)
{
	if (record.len == 0 && n->xattrs == 0)
		return;
	n->xattrs = 0;
	if (record.len > 0 && record_check_xattrs(record, &n->xattrs) != NULL)
		(void)store_fail(s, RFS_ECORRUPT,
		                 "the extended attributes for inode %llu are damaged",
		                 (unsigned long long)n->attr.ino);
	buf_clear(&s->rec);
	buf_put(&s->rec, record.p, record.len);
	save_xattrs(s, n);
}

void store_xattr_drop_privileges(struct store *s, struct store_inode *n)
{
	if (n->xattrs > 0)
		(void)store_xattr_remove(s, n, FS_STR("security.capability"));
}
