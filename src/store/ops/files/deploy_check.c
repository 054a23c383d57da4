/* Checks that a deployment will succeed, without changing a record. A trial run (trial.h) would write each record
 * twice, while all other clients wait. */
#include "deploy_check.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../../base/minmax.h"
#include "../../inodes/quota.h"
#include "../../inodes/zones.h"
#include "../../keys/path.h"
#include "../../lifetime/load.h"
#include "../../names/table_lookup.h"
#include "op_files.h"
#include "../common/permit.h"

struct checking {
	struct store *s;
	struct fs_result *res;
	struct buf path; /* path of the name that is being checked */

	struct fs_str excluded;
	size_t top_len; /* length of the deployed directory's path, including a final slash */
	uint64_t fingerprint, n_names, match_work;

	struct reader plan;
	uint64_t n_changes, last_staged;
	/* The net number of inodes that the deployment adds to the whole cluster. Files that the client uploaded
	 * beforehand are not included, because they are already counted. */
	int64_t more_inodes;
	struct {
		int64_t inodes, bytes;
	} more[STORE_QUOTAS_MAX + 1];
};

/* A directory whose steps in the deployment's plan are being checked. */
struct checked_dir {
	uint64_t ino; /* 0 if the directory does not exist yet, and the plan creates it */
	uint64_t zone, depth;
	uint32_t quota;
	enum etcd_spelling spelling;
	bool is_removed;
	/* How many of the directory's existing names remain after the steps checked so far. */
	uint64_t n_left;
	/* The hashes of the names that the plan adds to the directory, each as store_dir_cookie() returns it. */
	struct buf cookies;
};

static void set_last_name(struct checking *c, size_t dir_len, struct fs_str name)
{
	c->path.len = dir_len;
	buf_put(&c->path, "/", dir_len > 0 ? 1 : 0);
	buf_put(&c->path, name.p, name.len);
}

static int check_right(struct checking *c, enum access_level needs)
{
	const struct fs_str path = fs_str_of_buf(&c->path);

	if (access_level_of_path(c->s->view, path) >= needs)
		return 0;
	return store_refuse(c->s, (struct access_refusal){needs, .path = path}, c->res);
}

/* ---- checking by a hash (the fingerprint) that the directory has not changed since the client read it ---- */

static int hash_dir(struct checking *c, uint64_t dir, unsigned depth);

static int hash_name(struct checking *c, uint64_t dir, const struct record_dentry *d,
                     unsigned depth)
{
	const struct fs_str path = {(const char *)c->path.data + c->top_len,
	                            (uint32_t)(c->path.len - c->top_len)};
	const bool is_dir = S_ISDIR((uint32_t)d->type << 12),
	           is_excluded = deploy_excludes(c->excluded, path, is_dir, &c->match_work);
	struct store_inode n;

	if (++c->n_names > DEPLOY_NAMES_MAX || depth >= DEPLOY_DEPTH_MAX ||
	    c->match_work > DEPLOY_MATCH_WORK_MAX)
		return -E2BIG;
	if (is_excluded || store_inode_load(c->s, d->ino, STORE_FAILED, &n) != 0 ||
	    deploy_spares(&n.attr))
		return store_status(c->s);
	c->fingerprint += deploy_hash_name(dir, d->name, &n.attr);
	if (!is_dir)
		return 0;
	if (check_right(c, ACCESS_READ) != 0)
		return -EACCES;
	return n.entries > 0 ? hash_dir(c, d->ino, depth + 1) : 0;
}

static int hash_dir(struct checking *c, uint64_t dir, unsigned depth)
{
	const size_t dir_len = c->path.len;
	struct record_dentry d;
	struct store_walk w;
	int rc = 0;

	store_walk_range(c->s, &w, RECORD_DENTRY, dir, 0);
	while (rc == 0 && store_dir_next(c->s, &w, &d) > 0) {
		if (key_table_is_name(dir, d.name))
			continue;
		set_last_name(c, dir_len, d.name);
		rc = hash_name(c, dir, &d, depth);
	}
	store_walk_close(&w);
	return rc != 0 ? rc : store_status(c->s);
}

static int check_fingerprint(struct checking *c, const struct fs_op *op)
{
	struct store_inode top;
	int rc = store_path_load_any(c->s, op->deploy.path, &top);

	set_last_name(c, 0, etcd_path_of(op->deploy.path));
	c->top_len = c->path.len > 0 ? c->path.len + 1 : 0;
	c->excluded = op->deploy.excluded;
	if (rc == 0) {
		c->fingerprint = top.attr.ino;
		rc = hash_dir(c, top.attr.ino, 0);
	}
	if (rc != 0 && rc != -ENOENT)
		return rc;
	return c->fingerprint == op->deploy.fingerprint ? 0 : RFS_EPRECONDITION;
}

/* ---- checking the steps of the plan ---- */

bool store_plan_next(struct reader *plan, uint64_t depth, struct file_step *t)
{
	struct reader rest = *plan;

	if (!file_step_next(&rest, t) || t->depth != depth || t->xattrs.len > 0)
		return false;
	*plan = rest;
	return true;
}

enum etcd_spelling store_plan_spelling(const struct store *s, const struct file_step *t,
                                       enum etcd_spelling of_dir)
{
	return store_has(s, FEATURE_PLAN_SPELLING) &&
	                       (t->spelling == ETCD_BARE || t->spelling == ETCD_SLASH)
	               ? (enum etcd_spelling)t->spelling
	               : of_dir;
}

static int check_dir(struct checking *c, struct checked_dir dir);

static int check_existing_dir(struct checking *c, const struct store_inode *n, uint64_t depth,
                              bool is_removed)
{
	if (n->attr.nlink >= STORE_DIR_LINKS_MAX - DEPLOY_CHANGES_MAX)
		return -EMLINK;
	return check_dir(c,
	                 (struct checked_dir){n->attr.ino, n->zone, depth, n->quota,
	                                      n->new_spelling, is_removed, .n_left = n->entries});
}

/* Subtract a removed file from the projected quota usage. A file with several hard links is not subtracted, because one
 * of its links may remain. */
static void count_removal(struct checking *c, const struct store_inode *n)
{
	if (!S_ISDIR(n->attr.mode) && n->attr.nlink > 1)
		return;
	c->more_inodes--;
	c->more[n->quota].inodes--;
	c->more[n->quota].bytes -= S_ISREG(n->attr.mode) ? (int64_t)n->attr.size : 0;
}

static int check_staged(struct checking *c, const struct checked_dir *dir, uint64_t ino)
{
	struct store_inode n;

	if (ino <= c->last_staged)
		return -EINVAL;
	if (store_load_staged(c->s, ino, &n) != 0 || n.zone != dir->zone)
		return RFS_EPRECONDITION;
	c->last_staged = ino;
	c->more[dir->quota].inodes++;
	c->more[dir->quota].bytes += (int64_t)n.attr.size;
	return 0;
}

static int check_new_name(struct checking *c, struct checked_dir *dir, const struct file_step *t)
{
	if (t->kind != FILE_STEP_PUT)
		return RFS_EPRECONDITION;
	buf_put_u64(&dir->cookies, store_dir_cookie(c->s, t->key));
	if (S_ISREG(t->mode))
		return store_table_has(c->s, fs_str_of_buf(&c->path),
		                       store_plan_spelling(c->s, t, dir->spelling))
		               ? -EEXIST
		               : check_staged(c, dir, t->ino);
	c->more_inodes++;
	c->more[dir->quota].inodes++;
	return S_ISDIR(t->mode)
	               ? check_dir(c, (struct checked_dir){0, dir->zone, dir->depth + 1, dir->quota,
	                                                   .spelling = dir->spelling})
	               : 0;
}

static int check_existing_name(struct checking *c, struct checked_dir *dir,
                               const struct file_step *t, const struct store_slot *slot)
{
	const bool removes = t->kind == FILE_STEP_REMOVE, puts = t->kind == FILE_STEP_PUT;
	struct store_inode n;

	if (store_inode_load_entry(c->s, slot, &n) != 0)
		return STORE_FAILED;
	if (deploy_spares(&n.attr) ||
	    (puts && (S_ISLNK(t->mode) || (t->mode & S_IFMT) != slot->type)))
		return RFS_EPRECONDITION;
	if (removes && store_zone_check_remove(c->s, &n) != 0)
		return -EBUSY;
	dir->n_left -= removes;
	if (removes || (puts && S_ISREG(t->mode)))
		count_removal(c, &n);
	if (S_ISDIR(n.attr.mode))
		return check_existing_dir(c, &n, dir->depth + 1, removes);
	return puts ? check_staged(c, dir, t->ino) : 0;
}

/* Check one step of the plan. `last` is the previous step in the same directory. */
static int check_step(struct checking *c, struct checked_dir *dir, const struct file_step *t,
                      const struct file_step *last)
{
	const int order = fs_str_cmp(last->key, t->key);
	const bool is_vacated =
	                   order == 0 && last->kind == FILE_STEP_REMOVE && t->kind == FILE_STEP_PUT,
	           puts_dir = t->kind == FILE_STEP_PUT && S_ISDIR(t->mode);
	struct store_slot slot = {0};
	bool changes;

	if (fs_name_check(t->key) != 0 || (order >= 0 && !is_vacated) ||
	    t->kind == FILE_STEP_APPEND || (dir->is_removed && t->kind != FILE_STEP_REMOVE))
		return -EINVAL;
	if (c->path.len > FS_PATH_BYTES_MAX || dir->depth >= DEPLOY_DEPTH_MAX)
		return -ENAMETOOLONG;
	if (check_right(c, puts_dir ? ACCESS_PASS : ACCESS_WRITE) != 0)
		return -EACCES;
	if (dir->ino != 0 && !is_vacated && store_dir_lookup(c->s, dir->ino, t->key, &slot) != 0)
		return STORE_FAILED;
	changes = !puts_dir || !slot.found;
	if (puts_dir && changes && check_right(c, ACCESS_WRITE) != 0)
		return -EACCES;
	c->n_changes += changes && !is_vacated;
	if (c->n_changes > DEPLOY_CHANGES_MAX || c->res->value > 2 * DEPLOY_NAMES_MAX)
		return -E2BIG;
	if (slot.full)
		return -ENOSPC;
	return slot.found ? check_existing_name(c, dir, t, &slot) : check_new_name(c, dir, t);
}

/* A directory has only STORE_DENTRY_ORDINALS slots for names with the same hash. If a deployment adds several such
 * names, check that they all fit. The slots are filled in order. So n more names fit if the n-th slot from the end is
 * free. */
static int check_ordinals(struct store *s, const struct checked_dir *dir)
{
	const struct buf *all = &dir->cookies;
	struct record_dentry d;
	uint64_t same = 1;

	if (all->len > 0)
		qsort(all->data, all->len / 8, 8, compare_u64_items);
	for (size_t at = 8; at < all->len; at += 8) {
		const uint64_t cookie = get_le64(all->data + at);

		same = cookie == get_le64(all->data + at - 8) ? same + 1 : 1;
		if (same > STORE_DENTRY_ORDINALS ||
		    (same > 1 &&
		     store_dir_get(s, dir->ino, cookie + STORE_DENTRY_ORDINALS - same, &d) != 0))
			return -ENOSPC;
	}
	return 0;
}

static int check_dir(struct checking *c, struct checked_dir dir)
{
	const size_t dir_len = c->path.len;
	struct file_step t, last = {.key = FS_STR("")};
	int rc = 0;

	for (; rc == 0 && store_plan_next(&c->plan, dir.depth, &t); last = t) {
		c->res->value++;
		set_last_name(c, dir_len, t.key);
		rc = check_step(c, &dir, &t, &last);
	}
	if (rc == 0)
		rc = dir.is_removed && dir.n_left > 0 ? RFS_EPRECONDITION
		                                      : check_ordinals(c->s, &dir);
	buf_free(&dir.cookies);
	return rc;
}

static int check_plan(struct checking *c)
{
	struct store_inode root;
	int rc = store_inode_load(c->s, FS_ROOT_INO, STORE_FAILED, &root);

	buf_clear(&c->path);
	if (rc != 0 || (rc = check_existing_dir(c, &root, 0, false)) != 0)
		return rc;
	c->res->value = 0;
	if (reader_left(&c->plan) > 0)
		return -EINVAL;
	rc = store_quota_check(c->s, 0, (uint64_t)MAX(c->more_inodes, 0), 0);
	for (uint32_t id = 1; rc == 0 && id <= STORE_QUOTAS_MAX; id++)
		rc = store_quota_check_tree(c->s, id, (uint64_t)MAX(c->more[id].inodes, 0),
		                            (uint64_t)MAX(c->more[id].bytes, 0));
	return rc;
}

int store_deploy_check(struct store *s, const struct fs_op *op, struct reader plan,
                       struct fs_result *res)
{
	struct checking c = {s, res, .plan = plan};
	int rc = check_fingerprint(&c, op);

	if (rc == 0)
		rc = check_plan(&c);
	buf_free(&c.path);
	return s->fail.code != 0 ? STORE_FAILED : rc;
}
