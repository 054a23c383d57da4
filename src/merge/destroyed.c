/* After a split, the backup's side may have erased old file contents with `raftctl destroy` or `raftctl history
 * forget`. This module finds those files. The cluster may still have their contents, so `raftctl merge` suggests
 * erasing them in the cluster too. */
#include "merge_priv.h"

static int check_old_file(struct merge *m, const struct tree_name *name)
{
	const struct fs_op op = {FS_OP_READ, .ino = name->file->attr.ino, .at = m->backup.point,
	                         .range.size = 1};
	const int rc = merge_ask(&m->backup, &op, NULL);

	if (rc == RFS_EDESTROYED)
		text_list_add(trees_find_path(m->sides.wanted.root, fs_str_of(name->key)) != NULL
		                      ? &m->forgotten
		                      : &m->destroyed,
		              "%s", name->key);
	return merge_is_unavailable(rc) ? 0 : rc;
}

int merge_find_destroyed(struct merge *m)
{
	struct trees old = {0};
	int rc;

	if (m->scrub_index <= m->common || m->backup.point == 0)
		return 0;
	trees_begin(&old);
	rc = merge_read_tree(&m->backup, m->backup.point, &old, old.wanted.root);
	MERGE_EACH_IN_TREE (name, old.wanted.root)
		if (rc == 0 && S_ISREG(name->file->attr.mode))
			rc = check_old_file(m, name);
	trees_free(&old);
	text_list_sort(&m->destroyed, NULL);
	text_list_sort(&m->forgotten, NULL);
	return rc;
}
