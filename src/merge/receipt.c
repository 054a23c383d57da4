/* Records a finished merge in a *receipt*. Without the receipt, a second merge of the same backup would restore files
 * that were deleted after the first merge.
 *
 * The receipt is an extended attribute of the root directory. The attribute's name ends with the backup's epoch
 * (roster/split.h), a number that is the same for all nodes on the backup's side of the split. The attribute's value is
 * struct merge_receipt, encoded as three 64-bit little-endian numbers. */
#include <inttypes.h>
#include <stdio.h>
#include "merge_priv.h"

#define NAME_BYTES  (sizeof(MERGE_RECEIPT_PREFIX) + 20)
#define VALUE_BYTES 24u

static struct fs_str name_receipt(const struct merge *m, char name[NAME_BYTES])
{
	(void)snprintf(name, NAME_BYTES, MERGE_RECEIPT_PREFIX "%" PRIu64, m->epoch);
	return fs_str_of(name);
}

int merge_read_receipt(struct merge *m)
{
	char name[NAME_BYTES];
	const struct fs_op op = {FS_OP_GETXATTR, .ino = FS_ROOT_INO,
	                         .xattr.name = name_receipt(m, name)};
	struct fs_result res;
	const int rc = merge_ask(&m->cluster, &op, &res);

	if (rc == 0 && res.data_len >= VALUE_BYTES) {
		const uint8_t *p = res.data;

		m->receipt = (struct merge_receipt){get_le64(p), get_le64(p + 8), get_le64(p + 16)};
	}
	return merge_is_unavailable(rc) ? 0 : rc;
}

bool merge_is_settled(const struct merge *m, uint64_t index)
{
	return index > m->receipt.after && index <= m->receipt.upto;
}

int merge_write_receipt(const struct merge *m)
{
	char name[NAME_BYTES];
	uint8_t value[VALUE_BYTES];
	const struct fs_op op = {FS_OP_SETXATTR, .ino = FS_ROOT_INO,
	                         .xattr = {name_receipt(m, name), value, sizeof(value)}};
	struct fs_result now;
	bool has_news = m->trees.n_steps + m->n_access > 0;
	int rc;

	MERGE_EACH_IN_TREE (b, m->sides.wanted.root)
		has_news |= merge_is_changed(m, b->file);
	if (m->fit != MERGE_FITS || !has_news || merge_is_settled(m, m->backup.index))
		return 0;
	rc = merge_ask(&m->cluster, &(struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO}, &now);
	if (rc != 0)
		return rc;
	put_le64(value, m->common);
	put_le64(value + 8, m->backup.index);
	put_le64(value + 16, now.index);
	return merge_ask(&m->cluster, &op, NULL);
}
