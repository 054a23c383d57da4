/* The operations REMOVE_OWNED and REMOVE_EXPIRED, and the two extended attributes that give a file
 * an owning session or a time to live. */
#include "op_owner.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/text.h"
#include "../inodes/inode.h"
#include "../inodes/owner.h"
#include "../keys/removal.h"
#include "../keys/revisions.h"
#include "../lifetime/load.h"
#include "../lifetime/orphan.h"
#include "../records/steady.h"
#include "../sessions/session.h"

int store_op_remove_owned(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;

	(void)res;
	if (store_inode_load(s, op->ino, -ENOENT, &n) != 0 || n.attr.owner == 0 ||
	    n.attr.owner != s->session)
		return -ENOENT;
	store_remove_file(s, &n);
	return 0;
}

int store_op_remove_expired(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;

	(void)res;
	if (store_inode_load(s, op->ino, -ENOENT, &n) != 0 || n.expires_ns == 0 ||
	    n.expires_ns > (uint64_t)store_timer_ns(s))
		return -ENOENT;
	store_remove_file(s, &n);
	return 0;
}

/* ---- the extended attributes ---- */

static bool is_ttl(struct fs_str name)
{
	return fs_str_cmp(name, FS_STR(FS_XATTR_TTL)) == 0;
}

bool store_is_owner_xattr(struct fs_str name)
{
	return is_ttl(name) || fs_str_cmp(name, FS_STR(FS_XATTR_OWNER)) == 0;
}

/* Parse the value of a SETXATTR as an owning session or a time to live in seconds; 0: invalid. */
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

static int check_change(struct store *s, const struct fs_op *op, const struct store_inode *n,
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

int store_change_owner_xattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	uint64_t value = op->kind == FS_OP_SETXATTR ? parse_value(s, op) : 0;
	struct store_inode n;
	int rc = store_inode_load(s, op->ino, -ESTALE, &n);

	if (rc != 0 || (rc = check_change(s, op, &n, value)) != 0)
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

int store_get_owner_xattr(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;
	uint64_t lease;
	int rc = store_inode_load(s, op->ino, -ESTALE, &n);

	if (rc != 0)
		return rc;
	if ((is_ttl(op->xattr.name) ? n.attr.ttl_s : n.attr.owner) == 0)
		return -ENODATA;
	lease = store_lease_of(s, n.attr.owner);
	if (is_ttl(op->xattr.name))
		buf_printf(&s->out, "%" PRIu64, n.attr.ttl_s);
	else if (lease == ETCD_SESSION_LEASES + n.attr.owner)
		buf_printf(&s->out, "session %" PRIu64, n.attr.owner);
	else
		buf_printf(&s->out, "lease %" PRId64, (int64_t)lease);
	return store_result_attr(res, &n);
}
