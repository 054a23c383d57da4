/* Files that vanish when their session ends, or when they were not written for their time to
 * live. U records list the files of each session. T records list files by the time of their end. */
#include "../keys/keys.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include "../../base/text.h"

#define NS_PER_S 1000000000ull

/* Move the record of the inode `ino` from one list to another; 0: no list. */
static void move_record(struct store *s, enum record_kind kind, uint64_t ino, uint64_t from,
                        uint64_t to)
{
	const struct record_key old = record_key(kind, from, ino), new = record_key(kind, to, ino);

	if (from != 0)
		store_state_del_unread(
		        s, &old, store_weight(record_key_bytes(&old), (struct engine_bytes){0}));
	if (to != 0)
		(void)store_state_add(s, &new, NULL, 0);
}

static bool remove_names(struct store *s, struct store_inode *n, void *removal)
{
	struct store_name_copy oldest;

	if (n->attr.nlink == 0) { /* it is only open */
		store_owner_set(s, n, 0);
		store_ttl_set(s, n, 0);
		store_inode_save(s, n);
	}
	s->removes_owned = true;
	while (store_names_load(s, n, &oldest, 1) == 1)
		(void)store_removal_add(s, removal, n, &oldest.name);
	s->removes_owned = false;
	return true;
}

static void remove_file(struct store *s, struct store_inode *n)
{
	struct store_removal r;

	store_removal_begin(&r, 0);
	(void)remove_names(s, n, &r);
	store_removal_end(s, &r);
}

/* ---- owners ---- */

uint64_t store_owned_count(struct store *s, uint64_t session)
{
	const struct record_key k = record_key(RECORD_OWNED, session, 0);
	uint64_t count = 0;

	(void)store_state_get_numbers(s, &k, &count, sizeof(count));
	return count;
}

static void add_to_count(struct store *s, uint64_t session, int change)
{
	const struct record_key k = record_key(RECORD_OWNED, session, 0);
	uint64_t count = store_owned_count(s, session) + (uint64_t)change;

	if (count > 0)
		store_state_put_numbers(s, &k, &count, sizeof(count));
	else
		store_state_del(s, &k);
}

int store_owner_check(struct store *s, const struct store_inode *n, uint64_t session)
{
	if (session == 0 || (n != NULL && n->attr.owner == session))
		return 0;
	if (n != NULL && n->attr.nlink > FS_VANISHING_NAMES_MAX)
		return -EMLINK;
	return store_owned_count(s, session) < FS_OWNED_MAX ? 0 : -EMFILE;
}

void store_owner_set(struct store *s, struct store_inode *n, uint64_t session)
{
	if (n->attr.owner == session)
		return;
	if (n->attr.owner != 0 && n->attr.owner != s->uncounted_owner)
		add_to_count(s, n->attr.owner, -1);
	if (session != 0)
		add_to_count(s, session, 1);
	move_record(s, RECORD_OWNED, n->attr.ino, n->attr.owner, session);
	n->attr.owner = session;
}

/* Read the next files of a session into `inos`. Returns their number. */
static size_t read_owned(struct store *s, struct store_walk *w, uint64_t inos[STORE_PREFETCH_MAX])
{
	size_t n = 0;

	while (n < STORE_PREFETCH_MAX && store_walk_next(s, w) > 0)
		inos[n++] = w->key.second;
	if (n > 0)
		store_read_ahead_inodes(s, inos[0], inos[n - 1], n);
	store_prefetch_inodes(s, inos, n, true);
	return n;
}

void store_each_owned(struct store *s, uint64_t session,
                      bool (*each)(struct store *s, struct store_inode *n, void *ctx), void *ctx)
{
	const struct record_key prefix = record_prefix_of(RECORD_OWNED, session),
	                        from = record_key(RECORD_OWNED, session, 1);
	uint64_t inos[STORE_PREFETCH_MAX];
	bool goes_on = true;
	struct store_inode n;
	struct store_walk w;

	if (store_owned_count(s, session) == 0)
		return;
	store_walk_open(s, &w, &prefix, &from);
	for (size_t count; goes_on && (count = read_owned(s, &w, inos)) > 0;)
		for (size_t i = 0; goes_on && i < count; i++)
			goes_on = store_inode_load(s, inos[i], STORE_FAILED, &n) == 0 &&
			          each(s, &n, ctx);
	store_walk_close(&w);
}

void store_remove_owned(struct store *s, uint64_t session)
{
	const struct record_key count = record_key(RECORD_OWNED, session, 0);
	struct store_removal r;
	uint64_t left;

	store_removal_begin(&r, session);
	s->uncounted_owner = session;
	store_each_owned(s, session, remove_names, &r);
	s->uncounted_owner = 0;
	left = r.n_departing;
	store_removal_end(s, &r);
	if (left > 0)
		store_state_put_numbers(s, &count, &left, sizeof(left));
	else
		store_state_del(s, &count);
}

int store_op_remove_owned(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;

	(void)res;
	if (store_inode_load(s, op->ino, -ENOENT, &n) != 0 || n.attr.owner == 0 ||
	    n.attr.owner != s->session)
		return -ENOENT;
	remove_file(s, &n);
	return 0;
}

/* ---- times to live ---- */

void store_ttl_set(struct store *s, struct store_inode *n, uint64_t ttl_s)
{
	uint64_t expires_ns = ttl_s != 0 ? (uint64_t)store_timer_ns(s) + ttl_s * NS_PER_S : 0;

	if (expires_ns != n->expires_ns)
		move_record(s, RECORD_TTL, n->attr.ino, n->expires_ns, expires_ns);
	if (expires_ns != 0 && expires_ns < s->expires_ns_min)
		s->expires_ns_min = expires_ns;
	n->attr.ttl_s = ttl_s;
	n->expires_ns = expires_ns;
}

size_t store_get_expired(struct store *s, uint64_t time_ns, uint64_t *inos, size_t most)
{
	const struct record_key prefix = record_prefix(RECORD_TTL),
	                        from = record_key(RECORD_TTL, s->expires_ns_min, 0);
	struct store_walk w;
	size_t n = 0;
	int rc;

	if (time_ns < s->expires_ns_min)
		return 0;
	store_walk_open(s, &w, &prefix, &from);
	rc = store_walk_next(s, &w);
	s->expires_ns_min = rc > 0 ? w.key.first : UINT64_MAX;
	for (; rc > 0 && n < most && w.key.first <= time_ns; rc = store_walk_next(s, &w))
		inos[n++] = w.key.second;
	store_walk_close(&w);
	return n;
}

int store_op_remove_expired(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct store_inode n;

	(void)res;
	if (store_inode_load(s, op->ino, -ENOENT, &n) != 0 || n.expires_ns == 0 ||
	    n.expires_ns > (uint64_t)store_timer_ns(s))
		return -ENOENT;
	remove_file(s, &n);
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
