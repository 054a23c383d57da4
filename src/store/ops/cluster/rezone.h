/* Replaces the table of access rules. A directory that gets its first rule becomes a *zone*: all inodes below it are
 * marked with a new number, which selects their rules. A zone that loses its last rule ends. */
#ifndef RFS_STORE_OPS_REZONE_H
#define RFS_STORE_OPS_REZONE_H

#include "../../../model/access.h"
#include "../../records/state.h"

/* The directory whose access rules an ACCESS_SET operation changes. In one call of store_rezone(), no other directory
 * may get its first rule. */
struct store_rezoning {
	struct fs_str path; /* relative to the root, without a leading slash */
	uint32_t uid, gid;  /* owner of the directories in `path` that must be created */
	bool sets_history;
	enum past_mode history;
	bool opens; /* the directory loses rules that have withheld access; see access_dir.reset_at */
};

/* Install a new table of access rules, with the rules and group members of `draft`. Sorts the lists in `draft`. Sets
 * *changed to 1 if the table changed, otherwise to 0. The errors are those of FS_OP_ACCESS_SET. */
[[nodiscard]] int store_rezone(struct store *s, struct access_table *draft,
                               const struct store_rezoning *at, uint64_t *changed);

#endif
