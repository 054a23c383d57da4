/* The operations SETXATTR, REMOVEXATTR, GETXATTR and LISTXATTR. */
#include "op_xattr.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include "../../../base/text.h"
#include "../../../model/acl.h"
#include "../../../model/key_table.h"
#include "../../inodes/acl.h"
#include "../../inodes/inode.h"
#include "../../inodes/owner.h"
#include "../../inodes/xattr.h"
#include "../../inodes/zones.h"
#include "../../keys/revisions.h"
#include "../../lifetime/load.h"
#include "../../lifetime/orphan.h"
#include "../../names/dentry.h"
#include "../../records/authors.h"
#include "../../sessions/session.h"

/* ---- the two attributes that give a file an owning session or a time to live ---- */

static bool is_ttl(struct fs_str name)
{
	return fs_str_cmp(name, FS_STR(FS_XATTR_TTL)) == 0;
}

bool store_is_owner_xattr(struct fs_str name)
{
	return is_ttl(name) || fs_str_cmp(name, FS_STR(FS_XATTR_OWNER)) == 0;
}

/* Parse the value of a SETXATTR that sets a file's time to live or its owning session. Returns the time in seconds, or
 * the current session's id for the value "open". Returns 0 if the value is invalid. */
static uint64_t parse_value(const struct store *s, const struct fs_op *op)
{
	char text[16] = "";
	uint64_t ttl_s;

	if (op->xattr.value_len == 0 || op->xattr.value_len >= sizeof(text))
		return 0;
	memcpy(text, op->xattr.value, op->xattr.value_len);
	if (strlen(text) + 1 < op->xattr.value_len) /* only the last byte may be NUL */
		return 0;
	if (!is_ttl(op->xattr.name))
		return strcmp(text, "open") == 0 ? s->session : 0;
	return text_to_number(text, &ttl_s) && ttl_s <= ETCD_TTL_S_MAX ? ttl_s : 0;
}

static int check_owner_change(struct store *s, const struct fs_op *op, const struct store_inode *n,
                              uint64_t value)
{
	bool exists = (is_ttl(op->xattr.name) ? n->attr.ttl_s : n->attr.owner) != 0;

	if (op->kind == FS_OP_REMOVEXATTR)
		return exists ? 0 : -ENODATA;
	if (value == 0 || !S_ISREG(n->attr.mode))
		return -EINVAL;
	if ((op->flags & (exists ? FS_F_EXCL : FS_F_MUST_EXIST)) != 0)
		return exists ? -EEXIST : -ENODATA;
	if (n->attr.nlink == 0 && store_orphan_is_ours(s, op->ino) != 1)
		return -ENOENT;
	if (n->attr.nlink > FS_VANISHING_NAMES_MAX)
		return -EMLINK;
	return is_ttl(op->xattr.name) ? 0 : store_owner_check(s, n, value);
}

static int change_owner_xattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	uint64_t value = op->kind == FS_OP_SETXATTR ? parse_value(s, op) : 0;
	struct store_inode n;
	int rc = store_inode_load(s, op->ino, -ESTALE, &n);

	if (rc != 0 || (rc = check_owner_change(s, op, &n, value)) != 0)
		return rc;
	store_inode_touch(s, &n, false);
	if (is_ttl(op->xattr.name)) {
		store_ttl_set(s, &n, value);
		store_end_change(s, &n, false);
	} else {
		store_value_begin(s, &n);
		store_owner_set(s, &n, value);
		store_end_change(s, &n, true);
	}
	return store_result_attr(res, &n);
}

static int get_owner_xattr(struct store *s, const struct store_inode *n, struct fs_str name)
{
	const uint64_t lease = store_lease_of(s, n->attr.owner);

	if ((is_ttl(name) ? n->attr.ttl_s : n->attr.owner) == 0)
		return -ENODATA;
	if (is_ttl(name))
		buf_printf(&s->out, "%" PRIu64, n->attr.ttl_s);
	else if (lease == ETCD_SESSION_LEASES + n->attr.owner)
		buf_printf(&s->out, "session %" PRIu64, n->attr.owner);
	else
		buf_printf(&s->out, "lease %" PRId64, (int64_t)lease);
	return 0;
}

/* ---- changes ---- */

static int end_change(struct store *s, struct store_inode *n, struct fs_result *res)
{
	store_inode_touch(s, n, false);
	/* A directory that etcd's API has created is removed with its last key. Prevent that, or its extended
	 * attributes would be lost. */
	n->vanishes_if_empty = false;
	store_end_change(s, n, false);
	return store_result_attr(res, n);
}

static int check_set(const struct fs_op *op)
{
	int rc = fs_xattr_name_check(op->xattr.name);

	if (rc != 0)
		return rc;
	if (fs_str_has_prefix(op->xattr.name, FS_STR(FS_XATTR_PREFIX)))
		return -EPERM;
	if ((op->flags & FS_F_EXCL) != 0 && (op->flags & FS_F_MUST_EXIST) != 0)
		return -EINVAL;
	return op->xattr.value_len > FS_XATTR_BYTES_MAX ? -E2BIG : 0;
}

int store_op_setxattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct record_xattr x = {op->xattr.name, op->xattr.value, op->xattr.value_len};
	struct store_inode n;
	bool changed = true;
	int rc = check_set(op);

	if (store_is_owner_xattr(op->xattr.name))
		return change_owner_xattr(s, op, res);
	if (rc != 0 || (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0)
		return rc;
	rc = acl_kind_of(x.name) != ACL_NONE ? store_acl_set(s, op, &n, &changed)
	                                     : store_xattr_put(s, &n, &x, op->flags);
	if (rc != 0)
		return rc;
	return changed ? end_change(s, &n, res) : store_result_attr(res, &n);
}

int store_op_removexattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = fs_xattr_name_check(op->xattr.name);

	if (store_is_owner_xattr(op->xattr.name))
		return change_owner_xattr(s, op, res);
	if (rc == 0 && fs_str_has_prefix(op->xattr.name, FS_STR(FS_XATTR_PREFIX)))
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

/* A caller that may not read the inode sees only its access control lists, which the caller's kernel needs. */
int store_get_stored_xattrs(struct store *s, const struct fs_op *op, struct engine_bytes record,
                            bool is_readable)
{
	const bool lists = op->kind == FS_OP_LISTXATTR;
	struct record_xattr x;

	for (struct reader r = reader_of(record.p, record.len); record_next_xattr(&r, &x);) {
		if (!is_readable && acl_kind_of(x.name) == ACL_NONE)
			continue;
		if (lists) {
			buf_put(&s->out, x.name.p, x.name.len);
			buf_put_u8(&s->out, 0);
		} else if (fs_str_cmp(x.name, op->xattr.name) == 0) {
			buf_put(&s->out, x.value, x.value_len);
			return 0;
		}
	}
	return lists ? 0 : -ENODATA;
}

int store_get_computed_xattr(struct store *s, const struct store_inode *n, struct fs_str name,
                             bool is_readable)
{
	const struct past_stamp stamp = store_stamp_export(
	        s, &(struct record_stamp){.author = n->author, .author_uid = n->author_uid});

	if (fs_str_cmp(name, FS_STR(FS_XATTR_VERSION)) == 0)
		buf_printf(&s->out, "%" PRIu64, n->attr.version);
	else if (fs_str_cmp(name, FS_STR(FS_XATTR_DEPLOYED)) == 0 && n->deployed_at != 0)
		buf_printf(&s->out, "%" PRIu64, n->deployed_at);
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

static int read_xattrs(struct store *s, const struct fs_op *op, const struct store_inode *n)
{
	const bool is_readable = store_caller_level(s, n) >= ACCESS_READ,
	           gets = op->kind == FS_OP_GETXATTR;
	const struct fs_str name = op->xattr.name;
	struct engine_bytes record;
	struct record_dentry d;
	int rc;

	if (gets && store_is_owner_xattr(name))
		return get_owner_xattr(s, n, name);
	if (gets && key_table_has_xattr(name))
		return is_readable && store_dir_get(s, n->parent, n->cookie, &d) == 1 &&
		                       d.ino == n->attr.ino
		               ? store_get_key_xattr(s, &d, name)
		               : -ENODATA;
	if (gets && (rc = store_get_computed_xattr(s, n, name, is_readable)) != 1)
		return rc;
	rc = store_xattr_get_all(s, n, &record);
	return rc != 0 ? rc : store_get_stored_xattrs(s, op, record, is_readable);
}

int store_op_read_xattrs(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	int rc = op->kind == FS_OP_GETXATTR ? fs_xattr_name_check(op->xattr.name) : 0;

	if (rc != 0 || (rc = store_inode_load(s, op->ino, -ESTALE, &n)) != 0 ||
	    (rc = read_xattrs(s, op, &n)) != 0)
		return rc;
	return store_result_attr(res, &n);
}
