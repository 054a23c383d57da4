/* The operation PAST_COMPARE (model/restore.h), which compares old files in the history with the current files. A
 * client uses it before a RESTORE, to learn which files differ, and which old contents are missing. */
#include "../common/op_fn.h"

#include <errno.h>
#include "../../inodes/zones.h"
#include "../../lifetime/load.h"
#include "../../past/past_tree.h"
#include "old_file.h"

/* One PAST_COMPARE stops after it has read this many bytes of old files. */
#define COMPARED_BYTES_MAX (1u << 20)

static struct restore_verdict compare_pair(struct store *s, uint64_t point, uint64_t old_ino,
                                           uint64_t ino)
{
	struct restore_verdict v = {.likeness = RESTORE_UNLIKE};
	struct store_old_file old = {0};
	bool has_content = false;
	struct store_inode n;

	v.err = store_old_file_load(s, point, old_ino, &old);
	v.bytes = (uint32_t)store_old_file_bytes(&old);
	if (ino != 0 && store_inode_load(s, ino, -ENOENT, &n) == 0 && n.attr.nlink > 0 &&
	    store_caller_level(s, &n) >= ACCESS_READ)
		v.likeness = v.err == 0 ? store_old_file_compare(s, &old, &n, &has_content)
		                        : RESTORE_DIFFERS;
	if (v.err == 0 && v.likeness != RESTORE_UNLIKE &&
	    store_old_file_is_other_key(s, &old, &n)) {
		v.likeness = RESTORE_UNLIKE;
		has_content = false;
	}
	if (v.err == 0 && !has_content)
		v.err = old.content_err;
	store_old_file_free(&old);
	return v;
}

int store_op_past_compare(struct store *s, const struct fs_op *op, struct fs_result *)
{
	const uint64_t work_end = store_past_work(s) + s->limits.read_budget;
	struct reader r = reader_of(op->past.points, op->past.points_len);
	uint64_t bytes = 0;

	if (reader_left(&r) % 16 != 0)
		return -EINVAL;
	while (reader_left(&r) > 0 && store_past_work(s) < work_end && bytes < COMPARED_BYTES_MAX &&
	       s->out.len < COMPARED_BYTES_MAX / 64) {
		const uint64_t old_ino = reader_u64(&r);
		const struct restore_verdict v =
		        compare_pair(s, op->past.from, old_ino, reader_u64(&r));

		if (v.err == -ESTALE)
			return v.err;
		restore_verdict_put(&s->out, &v);
		bytes += v.bytes;
	}
	return store_status(s);
}
