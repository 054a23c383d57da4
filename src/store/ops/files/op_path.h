/* Write and remove files by their paths. */
#ifndef RFS_STORE_OPS_OP_PATH_H
#define RFS_STORE_OPS_OP_PATH_H

#include "../../keys/removal.h"
#include "../../names/dir_paths.h"
#include "../common/op_fn.h"

store_op_fn store_op_put, store_op_delete;
/* Like store_op_delete(), but an admin may also delete directories with access rules. A transaction must not use this,
 * because its trial run could not undo the change of the rules. */
store_op_fn store_op_delete_with_rules;

/* Options of store_put_at(). */
struct store_put {
	/* The PUT comes from etcd's API. Parent directories that it creates are removed again with their last key. */
	bool from_api;
	bool keeps_value;
	bool sets_owner;
	uint64_t owner;
	/* The fields from here on apply only to a new file. If `has_spelling` is set, `spelling` decides whether the
	 * file's etcd key has a leading slash. Otherwise the directory's default does. */
	bool has_spelling;
	enum etcd_spelling spelling;
	/* Mark the file's directory, and any parents that this PUT creates, as reserved for etcd's API. If a mount
	 * later creates a file in such a directory, etcd's API does not show that file as a key. */
	bool reserves;
	/* Store the file in the hidden table of keys (.raft/keys), but with the access rules and the quota of
	 * p->dir. */
	bool in_table;
};
/* Execute a PUT. `p` is the result of the search for its path. */
[[nodiscard]] int store_put_at(struct store *s, const struct fs_op *op, const struct store_put *how,
                               struct store_path *p, struct fs_result *res);
/* Create a directory and any missing parents, like `mkdir -p`. The errors are those of PUT. */
[[nodiscard]] int store_make_dirs(struct store *s, struct fs_str path, uint32_t uid, uint32_t gid);
/* Execute a DELETE as a part of the removal `r`. If it removes a directory with access rules, `table` receives the new
 * encoded table of rules, which the caller passes to store_zone_finish_moves(). With `table` NULL, no such directory
 * may be removed. */
[[nodiscard]] int store_delete_key(struct store *s, struct store_removal *r, const struct fs_op *op,
                                   struct buf *table, struct fs_result *res);

#endif
