/* Files as keys: their paths, revisions and owners. Only the files of the store use this header.
 * Errors are as in store_priv.h. */
#ifndef RFS_STORE_KEYS_H
#define RFS_STORE_KEYS_H

#include "../history.h"
#include "../records/store_priv.h"

/* ---- names.c: from an inode to its names ---- */

/* Record that the inode `n` has gained or lost a name. The caller saves the inode. Call
 * store_name_unlink() while n->attr.nlink still counts the name. */
void store_name_link(struct store *s, struct store_inode *n, const struct store_name *name);
void store_name_unlink(struct store *s, struct store_inode *n, const struct store_name *name);

/* A name together with the memory for its text. */
struct store_name_copy {
	struct store_name name;
	char text[FS_NAME_BYTES_MAX];
};
/* Read up to `most` names of an inode, the oldest first. Returns their number. */
unsigned store_names_load(struct store *s, const struct store_inode *n,
                          struct store_name_copy *names, unsigned most);

/* ---- dir_paths.c: the cached paths of directories ---- */

struct store_full_path {
	struct fs_str text; /* points to `bytes`; empty if the path is too long */
	uint64_t since;     /* the log index since which the whole path has existed */
	char bytes[FS_PATH_BYTES_MAX];
};
/* Get the path of a name. Returns false, and an empty path, if the name is in a removed tree. */
bool store_path_of(struct store *s, const struct store_name *name, struct store_full_path *path);
/* Append a name to the path of a directory other than the root. */
void store_path_append(struct store_full_path *path, struct fs_str name);
/* Whether the directory `ino` is in a removed tree. True also if the store has failed. */
bool store_paths_is_removed(struct store *s, uint64_t ino);
/* The store caches the paths of directories. Call this when one of them may have changed. */
void store_paths_forget(struct store *s);
void store_paths_remove_dir(struct store *s, uint64_t ino); /* call this when it is freed */
void store_paths_trim(struct store *s); /* limit the cache; call this between operations */
void store_paths_free(struct store *s);
/* Begin the search for a path behind its first directories, as far as they are cached. Sets `dir`,
 * `since` and `rest`, which then begins with a slash. */
struct store_path store_paths_skip_known(struct store *s, struct fs_str path);
/* Call this for each name that is removed from `dir`. Returns false if it is certain that no two of
 * its names have the same hash. Call store_paths_forget() when that changes. */
bool store_paths_may_collide(struct store *s, const struct store_inode *dir);
/* Cache the directory that the search `p` has just found. */
void store_paths_enter(struct store *s, const struct store_path *p);

/* ---- search.c: find the keys in a range ---- */

struct store_found {
	uint64_t ino, since;        /* see struct store_full_path */
	uint32_t path_at, path_len; /* in store_search.paths */
};

struct store_found_list {
	struct store_found *at;
	size_t n, cap;
};

/* The caller zeroes this and sets `budget`. Each search replaces the results of the previous one. */
struct store_search {
	uint64_t budget; /* the work that is still allowed; reading one short name costs 1 */
	struct store_found_list keys, dirs; /* `dirs`: all directories that were listed */
	/* the search saw entries other than keys and directories, such as symlinks */
	bool has_others;
	struct buf paths;
};

/* Find the keys in a range, or all below a directory, in any order. -E2BIG: the budget is spent. */
int store_search_range(struct store *s, struct store_search *q, const struct etcd_range *range);
int store_search_dir(struct store *s, struct store_search *q, uint64_t dir, struct fs_str path,
                     uint64_t since);
void store_search_sort(struct store_search *q); /* sort the keys by path */
struct fs_str store_found_path(const struct store_search *q, const struct store_found *f);
/* Read a key that was found, with at most `bytes_max` bytes of its value. The value is borrowed
 * until the next call. *size is its whole length. -E2BIG: the budget is spent. */
int store_found_load(struct store *s, struct store_search *q, const struct store_found *f,
                     uint64_t bytes_max, struct etcd_key *key, uint64_t *size);
void store_search_free(struct store_search *q);

/* ---- revisions.c: the revisions of keys, and their events in the history ---- */

/* Describe the file `n` as an etcd key with the name `path`. The value is not read. */
struct etcd_key store_key_of(struct store *s, const struct store_inode *n, struct fs_str path,
                             uint64_t since);

/* Call these before and after a change of the content or owner of a regular file. The second one
 * gives the file a new revision, restarts its time to live, saves it and reports the change. `name`
 * is any name of the file, or NULL. */
void store_value_begin(struct store *s, const struct store_inode *n);
void store_value_end(struct store *s, struct store_inode *n, const struct store_name *name);

/* Add the events for a new (HISTORY_PUT) or removed name. For a directory, these are the events of
 * all keys below it. */
void store_keys_report(struct store *s, enum history_kind kind, const struct store_inode *n,
                       const struct store_name *name);
/* A rename has replaced the file `old` by `n`, which has no other name. The key continues with the
 * next version. The caller saves `n`. */
void store_key_replace(struct store *s, const struct store_inode *old, struct store_inode *n,
                       const struct store_name *name);

/* ---- history.c ---- */

/* Whether the history would keep a value of this size. If so, the caller must add it. */
bool store_history_wants(struct store *s, uint64_t value_bytes);
void store_history_add(struct store *s, const struct history_event *e);
int store_history_load(struct store *s);
void store_history_save(struct store *s); /* the engine must have no uncommitted changes */
void store_history_free(struct store *s);

/* ---- owner.c: files that vanish. The caller saves the inode. ---- */

/* Whether `session` may own the file `n`; NULL: a new file. Errors: -EMFILE, -EMLINK. */
int store_owner_check(struct store *s, const struct store_inode *n, uint64_t session);
void store_owner_set(struct store *s, struct store_inode *n, uint64_t session); /* 0: none */
void store_ttl_set(struct store *s, struct store_inode *n,
                   uint64_t ttl_s); /* from now on; 0: none */
uint64_t store_owned_count(struct store *s, uint64_t session);
/* Call `each` for the files of a session, until it returns false. `each` may remove the file. */
void store_each_owned(struct store *s, uint64_t session,
                      bool (*each)(struct store *s, struct store_inode *n, void *ctx), void *ctx);
void store_remove_owned(struct store *s, uint64_t session); /* remove all its files */

/* Whether an attribute is FS_XATTR_OWNER or FS_XATTR_TTL, and the operations on these two. */
bool store_is_owner_xattr(struct fs_str name);
store_op_fn store_change_owner_xattr, store_get_owner_xattr;

/* ---- session.c: leases of etcd's API ---- */

/* The lease that the keys of a session have in etcd's API; 0 for session 0. */
uint64_t store_lease_of(struct store *s, uint64_t session);

/* ---- prefetch.c ---- */

/* Load the records of up to STORE_PREFETCH_MAX inodes into the processor's cache. With `to_remove`,
 * also those that their removal changes. Like store_prefetch(), this changes nothing. */
void store_prefetch_inodes(struct store *s, const uint64_t *inos, size_t n, bool to_remove);

/* An operation will read `n` inodes, of which `lowest` and `highest` have the extreme numbers. If
 * they are not in memory, and few other inodes are between them, read them all in sequence. */
void store_read_ahead_inodes(struct store *s, uint64_t lowest, uint64_t highest, uint64_t n);
void store_read_ahead_names(struct store *s, const struct store_inode *dir);

/* ---- departing.c: files without a name whose records still show their name ---- */

/* Add `n` regular files that have just lost their only name. Sorts `inos`. */
void store_departing_add(struct store *s, uint64_t *inos, size_t n);
/* If the stored inode `n` is a departing file, remove its name from `n`, and return true. */
bool store_departing_correct(const struct store *s, struct store_inode *n);
/* Make a departing file a lingering file: the corrected inode `n`, or the files of one P record. */
void store_departing_finish(struct store *s, struct store_inode *n);
void store_departing_finish_some(struct store *s);
void store_departing_free_all(struct store *s);
store_record_fn store_departing_load;

/* ---- removal.c: remove one key or many ---- */

/* Until store_removal_end(), the record of the last key's directory has old times and counts. */
struct store_removal {
	bool has_dir;
	struct store_inode dir;
	uint64_t ending; /* the session whose end causes the removal; 0: none */
	uint64_t removed;
	uint64_t *departing; /* inode numbers */
	size_t n_departing, cap_departing;
};
void store_removal_begin(struct store_removal *r, uint64_t ending);
/* Remove a name of `n`, and then all directories above it that vanish with their last key. Returns
 * what store_drop_name() returns. */
uint64_t store_removal_add(struct store *s, struct store_removal *r, struct store_inode *n,
                           const struct store_name *name);
void store_removal_end(struct store *s, struct store_removal *r);
/* Whether a directory vanishes with its last key. One with a quota does not. */
bool store_dir_vanishes(const struct store *s, const struct store_inode *dir);

/* ---- op_path.c ---- */

/* Options of store_put_file(), which writes the value of a key. */
struct store_put {
	bool from_api; /* new directories vanish with their last key */
	bool keeps_value;
	bool sets_owner;
	uint64_t owner;
};
int store_put_file(struct store *s, const struct fs_op *op, const struct store_put *how,
                   struct fs_result *res);
/* Execute a DELETE as a part of the removal `r`. */
int store_delete_key(struct store *s, struct store_removal *r, const struct fs_op *op,
                     struct fs_result *res);

/* ---- etcd_range.c: the steps of etcd's API that only read. They append to s->out. ---- */

struct store_request {
	const struct fs_op *op;
	struct store_search search;
	uint64_t bytes_max; /* of the result */
	uint64_t deleted;   /* number of keys deleted so far, except in trees removed whole */
};

/* Append a result, followed by the first result->n_keys keys of the last search. -EMSGSIZE. */
int store_etcd_answer(struct store *s, struct store_request *rq, const struct etcd_result *result,
                      bool with_values);
int store_etcd_range(struct store *s, struct store_request *rq, const struct etcd_step *step);
/* 1: the comparison holds for all keys in its range; 0: it does not. */
int store_etcd_compare(struct store *s, struct store_request *rq, const struct etcd_step *step);

/* ---- etcd_change.c: the steps that change keys ---- */

int store_etcd_put(struct store *s, struct store_request *rq, const struct etcd_step *step);
int store_etcd_delete(struct store *s, struct store_request *rq, const struct etcd_step *step);

#endif
