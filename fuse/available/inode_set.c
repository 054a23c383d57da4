/* Collects the inodes and names that the mount must fetch to update its local copy of the files. */
#include "inode_set.h"

#include <stdlib.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"

struct inode_item *inode_set_add(struct inode_item **set, uint64_t ino)
{
	struct inode_item *item;

	HASH_FIND(hh, *set, &ino, sizeof(ino), item);
	if (item != NULL)
		return item;
	item = mem_zalloc(sizeof(*item));
	item->ino = ino;
	HASH_ADD(hh, *set, ino, sizeof(item->ino), item);
	return item;
}

void inode_set_remove(struct inode_item **set, struct inode_item *item)
{
	HASH_DEL(*set, item);
	free(item->groups);
	free(item);
}

void inode_set_clear(struct inode_item **set)
{
	while (*set != NULL)
		inode_set_remove(set, *set);
}

void inode_item_add_name(struct inode_item *item, struct fs_str name)
{
	item->groups =
	        mem_grow(item->groups, &item->cap_groups, item->n_groups + 1, sizeof(uint64_t));
	item->groups[item->n_groups++] = fs_name_cookie(name);
}

void inode_item_sort(struct inode_item *item)
{
	size_t n = 1;

	if (item->n_groups == 0)
		return;
	qsort(item->groups, item->n_groups, sizeof(uint64_t), compare_u64_items);
	for (size_t i = 1; i < item->n_groups; i++)
		if (item->groups[i] != item->groups[n - 1])
			item->groups[n++] = item->groups[i];
	item->n_groups = n;
}
