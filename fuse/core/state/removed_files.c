/* Decides which of the removed files that the nodes still keep are in use on this mount. */
#include "removed_files.h"

#include <stdlib.h>
#include <string.h>
#include "../../../src/base/check.h"
#include "../../../src/base/mem.h"

void removed_files_add_one(struct removed_files *l, struct removed_file f)
{
	l->at = mem_grow(l->at, &l->cap, l->n + 1, sizeof(*l->at));
	l->at[l->n++] = f;
}

size_t removed_files_add(struct removed_files *l, const struct fs_result *res)
{
	struct reader r = reader_of(res->data, res->data_len);
	size_t before = l->n;

	l->disks_full = reader_u8(&r) != 0;
	while (reader_left(&r) >= 16) {
		const uint64_t ino = reader_u64(&r);

		removed_files_add_one(l, (struct removed_file){ino, reader_u64(&r)});
	}
	return l->n - before;
}

void removed_files_get_held(const struct removed_files *l, const struct kernel_inodes *held,
                            struct buf *inos)
{
	for (size_t i = 0; i < l->n; i++) {
		const uint64_t ino = kernel_inodes_number(held, l->at[i].ino);

		if (kernel_inodes_find(held, ino) != NULL)
			buf_put(inos, &ino, sizeof(ino));
	}
}

static bool is_certainly_used(const struct kernel_inode *k, struct inode_table *open)
{
	const struct inode *i = inode_find(open, k->ino);

	return k->opened_without_name || (i != NULL && i->files != NULL);
}

void removed_files_report(struct removed_files *l, const struct kernel_inodes *held,
                          struct inode_table *open, bool is_pruned, struct buf *inos)
{
	uint64_t files_left = l->disks_full ? 0 : DOUBTFUL_FILES_MAX,
	         bytes_left = DOUBTFUL_BYTES_MAX;
	/* The loop moves the files that are still in use to the end of the array. They begin at index `first`. */
	size_t first = l->n;

	for (size_t i = l->n; i-- > 0 && l->n - first < FS_IN_USE_MAX;) {
		const struct removed_file f = l->at[i];
		const struct kernel_inode *k =
		        kernel_inodes_find(held, kernel_inodes_number(held, f.ino));

		if (k == NULL)
			continue;
		if (!is_pruned && !is_certainly_used(k, open)) {
			if (files_left == 0 || f.bytes > bytes_left)
				continue;
			files_left--;
			bytes_left -= f.bytes;
		}
		buf_put_u64(inos, f.ino);
		/* The loop runs backwards, so the next line overwrites only a slot that it has already read. */
		rfs_check(first > i);
		l->at[--first] = f;
	}
	l->n -= first;
	if (l->n > 0)
		memmove(l->at, l->at + first, l->n * sizeof(*l->at));
}

void removed_files_free(struct removed_files *l)
{
	free(l->at);
	*l = (struct removed_files){0};
}
