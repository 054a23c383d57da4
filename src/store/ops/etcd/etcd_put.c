/* Executes a PUT of etcd's API, and decides where a new key is stored.
 *
 * A key whose path is valid and free becomes an ordinary file. Any other key goes to the *table of keys*, the hidden
 * directory .raft/keys. But two kinds of obstacles are removed first. A directory at the key's path is deleted if it
 * contains no keys. And a file whose path the new key needs as a directory is moved to the table of keys, provided that
 * the file represents only one key (`a` or `/a`, but not both). */
#include "etcd_steps.h"

#include <errno.h>
#include <sys/stat.h>
#include "../../keys/path.h"
#include "../../keys/table.h"
#include "../../lifetime/load.h"
#include "../files/op_path.h"
#include "../common/trial.h"

/* Kubernetes keeps its keys below this directory. Its list requests fail if they return even one key that Kubernetes
 * has not written. So etcd's API does not show the files that mounts create there. */
#define RESERVED_DIR        "/registry"
#define KEYLESS_TREE_BUDGET 4096u

struct put {
	struct store_request *rq;
	enum etcd_dialect dialect;
	struct fs_str key, path;
	struct fs_op op;
	struct store_put how;
	/* The result of looking up `path` among the ordinary files. */
	struct store_path at;
};

static int put_at(struct store *s, const struct put *put, struct store_path *p)
{
	return store_put_at(s, &put->op, &put->how, p, &(struct fs_result){0});
}

static int put_in_table(struct store *s, struct put *put)
{
	char name[FS_NAME_BYTES_MAX];
	struct store_inode home;
	struct store_path p;

	put->how.spelling = etcd_spelling_of(put->key);
	put->how.in_table = true;
	if (store_table_load_home(s, put->path, &home) != 0 ||
	    store_table_lookup(s, put->path, put->how.spelling, name, &p) != 0)
		return STORE_FAILED;
	p.dir = home.attr.ino;
	return put_at(s, put, &p);
}

/* ---- removing what is in the way of a new key ---- */

/* Remove a directory without keys that has the path of the new key. Such directories remain after unlink(2),
 * which must not remove empty parents, because `rm -r` would then fail. */
static int remove_dir_in_way(struct store *s, const struct put *put)
{
	struct store_search *q = &put->rq->search;
	struct store_search own = {.budget = KEYLESS_TREE_BUDGET, .view = q->view};
	const int rc = store_remove_keyless_tree(s, put->dialect == ETCD_PATHS ? q : &own,
	                                         put->at.slot.ino, put->path);

	store_search_free(&own);
	return rc;
}

/* A file occupies a path that the new key needs as a directory. Move that file into the hidden table of keys, where it
 * keeps its own key. A file that is both the key `a` and the key `/a` cannot move, because a file in the table has only
 * one key. */
static int move_file_in_way(struct store *s, const struct put *put)
{
	const struct store_path *at = &put->at;
	const struct fs_str path = {put->path.p, put->path.len - at->rest.len};
	char name[FS_NAME_BYTES_MAX];
	struct store_inode n;
	struct store_path to;

	if (!etcd_is_exact(at->slot.spelling))
		return -ENOTDIR;
	if (store_inode_load_entry(s, &at->slot, &n) != 0 ||
	    store_table_lookup(s, path, at->slot.spelling, name, &to) != 0)
		return STORE_FAILED;
	if (n.attr.nlink > 1 || to.slot.found || to.slot.full)
		return -ENOTDIR;
	store_table_move(s, path, at, &n);
	return store_status(s);
}

/* Remove the directory or move the file that is in the way of the new key, and then store the key. Returns -EISDIR or
 * -ENOTDIR if the obstacle must stay; nothing has changed then. */
static int make_room_and_put(struct store *s, void *ctx)
{
	const struct put *put = ctx;
	const int rc =
	        S_ISDIR(put->at.slot.type) ? remove_dir_in_way(s, put) : move_file_in_way(s, put);
	struct store_path p;

	if (rc != 0)
		return rc;
	return store_tree_walk(s, put->path, &p) != 0 ? STORE_FAILED : put_at(s, put, &p);
}

static int put_in_taken_place(struct store *s, struct put *put)
{
	const uint64_t budget = put->rq->search.budget, allowance = put->rq->search.allowance;
	const int rc = put->rq->has_trial ? 0 : store_try(s, make_room_and_put, put);

	put->rq->search.budget = budget;
	put->rq->search.allowance = allowance;
	return rc != 0 ? rc : make_room_and_put(s, put);
}

/* ---- new keys ---- */

static void choose_spelling(struct store *s, struct put *put)
{
	const enum etcd_spelling own = etcd_spelling_of(put->key);
	const enum etcd_spelling either = own == ETCD_SLASH ? ETCD_EITHER_SLASH : ETCD_EITHER;

	if (put->dialect == ETCD_PATHS)
		return;
	put->how.has_spelling = true;
	put->how.spelling =
	        put->dialect == ETCD_EXACT || store_table_has(s, put->path, either) ? own : either;
	put->how.reserves = put->dialect == ETCD_EXACT &&
	                    store_key_is_below(put->key, FS_STR(RESERVED_DIR), &(struct fs_str){0});
}

/* Try to store the key as an ordinary file. If that is impossible, the error says what is wrong with the key's
 * path. */
static int put_in_tree(struct store *s, struct put *put)
{
	const bool takes_any = put->dialect != ETCD_PATHS;
	int rc;

	if (takes_any && !key_table_allows_file(put->path))
		return -EINVAL;
	rc = store_tree_walk(s, takes_any ? put->path : put->key, &put->at);
	if ((rc == 0 && S_ISDIR(put->at.slot.type)) || (rc == -ENOTDIR && takes_any))
		return put_in_taken_place(s, put);
	/* The key does not exist, yet a regular file has its path. For example, the new key is `/a`, and the file is
	 * only the key `a`, or is not a key at all. That file must not be overwritten. */
	if (rc == 0 && S_ISREG(put->at.slot.type))
		return -EEXIST;
	return rc != 0 ? rc : put_at(s, put, &put->at);
}

static int put_new_key(struct store *s, struct put *put)
{
	int rc;

	choose_spelling(s, put);
	rc = put_in_tree(s, put);
	if (put->dialect != ETCD_PATHS &&
	    (rc == -EINVAL || rc == -ELOOP || rc == -EISDIR || rc == -ENOTDIR || rc == -EEXIST))
		return put_in_table(s, put);
	return rc;
}

/* ---- executing the PUT ---- */

static int answer_put(struct store *s, struct store_request *rq, const struct etcd_step *step)
{
	int rc = 0;

	rq->search.keys.n = 0;
	if (step->prev_kv)
		rc = store_search_range(s, &rq->search,
		                        &(struct etcd_range){.key = step->range.key});
	return rc != 0 ? rc
	               : store_etcd_answer(s, rq,
	                                   &(struct etcd_result){.n_keys = rq->search.keys.n > 0},
	                                   true);
}

static int check_sizes(const struct etcd_step *step)
{
	const uint64_t key = step->range.key.len, value = step->value.len;

	if (step->range.dialect != ETCD_PATHS)
		return key > 0 && key + value <= ETCD_REQUEST_BYTES_MAX ? 0 : -EINVAL;
	if (value > FS_WRITE_BYTES_MAX)
		return -EINVAL;
	return key <= FS_PATH_BYTES_MAX ? 0 : -ENAMETOOLONG;
}

int store_etcd_put(struct store *s, struct store_request *rq, const struct etcd_step *step)
{
	const struct fs_str key = step->range.key;
	const uint32_t mode = rq->op->etcd.mode & 0666;
	struct put put = {rq,
	                  step->range.dialect,
	                  key,
	                  etcd_path_of(key),
	                  .op = {FS_OP_PUT, .put = {key, step->value.p, step->value.len, mode,
	                                            rq->op->etcd.uid, rq->op->etcd.gid,
	                                            .modes.dir_mode = mode | (mode & 0444) >> 2}},
	                  .how = {.from_api = true,
	                          .keeps_value = step->ignore_value,
	                          .sets_owner = !step->ignore_lease,
	                          .owner = store_session_of_lease(s, step->lease)}};
	char name[FS_NAME_BYTES_MAX];
	struct store_path p;
	const int exists = store_key_find(s, key, name, &p);
	int rc;

	if (exists < 0)
		return exists;
	if (!exists && (step->ignore_value || step->ignore_lease))
		return -ENOENT;
	if (step->lease != 0 && put.how.owner == 0)
		return -ESRCH;
	if ((rc = answer_put(s, rq, step)) != 0 || (rc = check_sizes(step)) != 0)
		return rc;
	return exists ? put_at(s, &put, &p) : put_new_key(s, &put);
}
