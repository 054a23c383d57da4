/* The operations PUT (write a whole file) and DELETE (remove a file or directory), by path. */
#include "op_path.h"

#include <errno.h>
#include <sys/stat.h>
#include "../../../model/modes.h"
#include "../../inodes/acl.h"
#include "../../inodes/content.h"
#include "../../inodes/file.h"
#include "../../inodes/inode.h"
#include "../../inodes/owner.h"
#include "../../inodes/quota.h"
#include "../../inodes/xattr.h"
#include "../../inodes/zones.h"
#include "../../keys/naming.h"
#include "../../keys/path.h"
#include "../../keys/revisions.h"
#include "../../keys/table.h"
#include "../../lifetime/load.h"
#include "../common/zone_move.h"
#include "emptying.h"

#define MODE_FILE 0644u
#define MODE_DIR  0755u

/* Read the file at the path into `n`, or else the last directory that exists. Check its version. */
static int load_target(struct store *s, const struct fs_op *op, const struct store_path *p,
                       struct store_inode *n, struct fs_result *res)
{
	if ((p->slot.found ? store_inode_load_entry(s, &p->slot, n)
	                   : store_inode_load(s, p->dir, STORE_FAILED, n)) != 0)
		return STORE_FAILED;
	return store_check_version(op, p->slot.found ? n : NULL, res);
}

/* ---- PUT ---- */

/* Check that there can be a file at this path, and that the quota allows the file, its missing
 * directories, and the bytes by which the file grows. `n`: see load_target(). */
static int check_put(struct store *s, const struct fs_op *op, const struct store_path *p,
                     const struct store_inode *n)
{
	uint64_t inodes = 0, old_size = 0, size = op->put.data_len;
	struct fs_str rest = p->rest, next = p->name;

	if (p->slot.found && !S_ISREG(p->slot.type))
		return S_ISDIR(p->slot.type) ? -EISDIR : S_ISLNK(p->slot.type) ? -ELOOP : -EINVAL;
	if (p->slot.full)
		return p->slot.in_table ? -EPERM : -ENOSPC;
	if (p->slot.found)
		old_size = n->attr.size;
	else
		for (inodes = 1; fs_path_next(&rest, &next);)
			inodes++;
	if (inodes > 1 && n->attr.nlink >= STORE_DIR_LINKS_MAX)
		return -EMLINK;
	return store_quota_check(s, n->quota, inodes, size > old_size ? size - old_size : 0);
}

static void fill_file(struct store *s, const struct fs_op *op, const struct store_put *how,
                      struct store_inode *n)
{
	if (how->sets_owner)
		store_owner_set(s, n, how->owner);
	/* Clear the time to live, so that the file lasts as long as the session that owns it. */
	if (how->owner != 0)
		store_ttl_set(s, n, 0);
	if (how->from_api)
		n->put_with_slash = op->put.path.p[0] == '/';
	if (how->keeps_value)
		return;
	store_note_overwrite(s, n);
	/* Overwriting a chunk is faster than searching for it and deleting it first. */
	if (n->attr.size > op->put.data_len || s->contents->freeing.n > 0)
		store_file_resize(s, n, 0);
	store_file_write(s, n, 0, op->put.data, op->put.data_len);
}

static void set_modes(struct store *s, const struct fs_modes *modes, struct store_inode *n)
{
	fs_modes_apply(modes, &n->attr);
	if ((modes->valid & (FS_SET_UID | FS_SET_GID)) != 0)
		store_xattr_drop_privileges(s, n);
	if ((modes->valid & FS_SET_MODE) != 0)
		store_acl_chmod(s, n);
}

static void replace_content(struct store *s, const struct fs_op *op, const struct store_put *how,
                            const struct store_path *p, struct store_inode *n)
{
	const struct store_name name = store_name_at(p->dir, &p->slot, p->name);

	store_value_begin(s, n);
	fill_file(s, op, how, n);
	set_modes(s, &op->put.modes, n);
	store_inode_touch(s, n, true);
	store_value_end(s, n, &name);
}

/* Create the directories between the first missing name of a path and its last name. `dir` is the
 * last directory that exists, before and after the call. */
static int make_missing_dirs(struct store *s, const struct fs_op *op, const struct store_put *how,
                             struct store_path *p, struct store_inode *dir)
{
	const struct fs_modes *modes = &op->put.modes;
	const uint32_t mode = S_IFDIR | (modes->dir_mode != 0 ? modes->dir_mode & 0777 : MODE_DIR);
	struct store_inode n;
	struct fs_str next;

	while (fs_path_next(&p->rest, &next)) {
		store_inode_init(s, &n, dir, mode, op->put.uid, op->put.gid);
		n.vanishes_if_empty = how->from_api;
		if (how->reserves)
			n.new_spelling = ETCD_NO_KEY;
		else if (n.new_spelling == ETCD_EITHER && how->has_spelling &&
		         op->put.path.p[0] == '/')
			n.new_spelling = ETCD_EITHER_SLASH;
		store_acl_inherit(s, dir, modes->umask & ~(uint32_t)(S_IWUSR | S_IXUSR), &n);
		store_add_name(s, dir, &p->slot, p->name, &n);
		*dir = n;
		p->name = next;
		if (store_dir_lookup(s, dir->attr.ino, next, &p->slot) != 0)
			return STORE_FAILED;
	}
	return 0;
}

/* Create the file of a PUT operation, and first the missing directories of its path. */
static void put_new(struct store *s, const struct fs_op *op, const struct store_put *how,
                    struct store_path *p, struct store_inode *n)
{
	uint32_t mode = (op->put.mode & 07777) != 0 ? op->put.mode & 07777 : MODE_FILE;
	struct store_inode dir = *n;

	if (how->reserves && !how->in_table && dir.attr.ino != FS_ROOT_INO)
		dir.new_spelling = ETCD_NO_KEY;
	if (make_missing_dirs(s, op, how, p, &dir) != 0)
		return;
	store_inode_init(s, n, &dir, S_IFREG | mode, op->put.uid, op->put.gid);
	fill_file(s, op, how, n);
	store_acl_inherit(s, &dir, op->put.modes.umask, n);
	set_modes(s, &op->put.modes, n);
	p->slot.spelling = how->spelling;
	if (how->in_table)
		store_table_add(s, etcd_path_of(op->put.path), how->spelling, n);
	else
		store_add_name(s, &dir, &p->slot, p->name, n);
}

int store_put_at(struct store *s, const struct fs_op *op, const struct store_put *how,
                 struct store_path *p, struct fs_result *res)
{
	struct store_put chosen = *how;
	struct store_inode n;
	int rc;

	if ((rc = load_target(s, op, p, &n, res)) != 0 || (rc = check_put(s, op, p, &n)) != 0 ||
	    (rc = store_owner_check(s, p->slot.found ? &n : NULL, how->owner)) != 0)
		return rc;
	if (!p->slot.found && !how->has_spelling) {
		/* A put means a key, also in a reserved directory. */
		chosen.spelling =
		        n.new_spelling != ETCD_NO_KEY ? n.new_spelling : ETCD_EITHER_SLASH;
		if (store_table_has(s, etcd_path_of(op->put.path), chosen.spelling))
			return -EEXIST;
	}
	if (p->slot.found)
		replace_content(s, op, how, p, &n);
	else
		put_new(s, op, &chosen, p, &n);
	return s->fail.code != 0 ? STORE_FAILED : store_result_attr(res, &n);
}

int store_op_put(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const bool owns = (op->flags & FS_F_OWNED) != 0;
	const struct store_put how = {.sets_owner = owns, .owner = owns ? s->session : 0};
	struct store_path p;
	int rc;

	if (op->put.data_len > FS_WRITE_BYTES_MAX ||
	    (op->put.mode & ~(uint32_t)(S_IFMT | 07777)) != 0)
		return -EINVAL;
	rc = store_path_walk(s, op->put.path, &p);
	return rc != 0 ? rc : store_put_at(s, op, &how, &p, res);
}

int store_make_dirs(struct store *s, struct fs_str path, uint32_t uid, uint32_t gid)
{
	const struct fs_op op = {FS_OP_PUT, .put = {.path = path, .uid = uid, .gid = gid}};
	struct store_inode dir, n;
	struct store_path p;
	int rc = store_path_walk(s, path, &p);

	if (rc != 0 || p.slot.found)
		return rc != 0 || S_ISDIR(p.slot.type) ? rc : -ENOTDIR;
	if ((rc = load_target(s, &op, &p, &dir, NULL)) != 0 ||
	    (rc = check_put(s, &op, &p, &dir)) != 0 ||
	    (rc = dir.attr.nlink < STORE_DIR_LINKS_MAX ? 0 : -EMLINK) != 0 ||
	    (rc = make_missing_dirs(s, &op, &(struct store_put){0}, &p, &dir)) != 0)
		return rc;
	store_inode_init(s, &n, &dir, S_IFDIR | MODE_DIR, uid, gid);
	store_acl_inherit(s, &dir, 0, &n);
	store_add_name(s, &dir, &p.slot, p.name, &n);
	return store_status(s);
}

/* ---- DELETE ---- */

int store_delete_key(struct store *s, struct store_removal *r, const struct fs_op *op,
                     struct buf *table, struct fs_result *res)
{
	struct store_name name;
	struct store_inode n;
	struct store_path p;
	int rc = store_path_walk(s, op->path, &p);

	if (rc != 0 || (rc = load_target(s, op, &p, &n, res)) != 0)
		return rc;
	if (!p.slot.found)
		return -ENOENT;
	if ((table == NULL || !store_zone_may_move(s, &n)) &&
	    (rc = store_zone_check_remove(s, &n)) != 0)
		return rc;
	if (n.entries != 0 && (op->flags & FS_F_RECURSIVE) == 0)
		return -ENOTEMPTY;
	if ((rc = store_zone_plan_moves(s, &(struct store_zone_move){.n = &n}, 1, table)) != 0)
		return rc;
	name = store_name_at(p.dir, &p.slot, p.name);
	res->value = store_removal_add(s, r, &n, &name);
	return 0;
}

static int delete_alone(struct store *s, const struct fs_op *op, struct buf *table,
                        struct fs_result *res)
{
	struct store_removal r = {0};
	const int rc = store_delete_key(s, &r, op, table, res);

	store_removal_end(s, &r);
	return rc;
}

int store_op_delete(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	return delete_alone(s, op, NULL, res);
}

int store_op_delete_with_rules(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	struct buf table = {0};
	const int rc = delete_alone(s, op, &table, res);

	store_zone_finish_moves(s, &table);
	return rc;
}
