#include "sync_traces.h"

#include "../../model/key_table.h"
#include "../../model/sync_boards.h"
#include "../../plan/trees.h"
#include "../../sync/version.h"

bool history_is_report(struct fs_str path)
{
	return key_path_is_within(path, FS_STR(SYNC_BOARDS));
}

bool history_is_order(struct cluster *cluster, uint64_t ino, uint64_t from, uint64_t to)
{
	struct fs_op get = {FS_OP_GETXATTR, .ino = ino, .at = cluster_at(to),
	                    .xattr.name = FS_STR(SYNC_ORDER_XATTR)};
	const struct fs_op stat = {FS_OP_GETATTR, .ino = ino, .at = cluster_at(from)};
	struct cluster_call after = {0}, before = {0}, old = {0};
	bool is_order =
	        cluster_do(cluster, &after, &get) == 0 && cluster_do(cluster, &old, &stat) == 0 &&
	        trees_compare_files(&after.result.attr, &old.result.attr, true) == TREE_SAME;

	get.at = stat.at;
	if (is_order && cluster_do(cluster, &before, &get) == 0)
		is_order = fs_str_cmp(fs_str_of_buf(&before.data), fs_str_of_buf(&after.data)) != 0;
	cluster_call_end(&after);
	cluster_call_end(&before);
	cluster_call_end(&old);
	return is_order;
}
