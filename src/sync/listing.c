#include "listing.h"

#include <errno.h>
#include "../base/check.h"

#define PAGE_BYTES (256u << 10)
/* The size limit for the listing of one directory. It is large enough for the most files that `raftctl sync` allows,
 * even if every name has the maximum length. */
#define LISTING_BYTES_MAX (32u << 20)

struct fs_op sync_list_op(uint64_t ino, uint64_t at)
{
	return (struct fs_op){FS_OP_READDIR, .ino = ino, .at = at, .list.bytes_max = PAGE_BYTES};
}

int sync_list_rest(struct cluster *c, struct fs_op op, struct cluster_call *call,
                   enum access_level needed, struct buf *entries)
{
	rfs_check(call->done);
	for (;;) {
		struct reader r = reader_of(call->data.data, call->data.len);
		const struct fs_result page = call->result;
		struct fs_dirent e;
		int rc = page.err;

		for (op.list.after = 0; fs_dirent_next(&r, &e);)
			op.list.after = e.cookie;
		if (rc == 0 && r.bad)
			rc = RFS_EPROTO;
		if (rc == 0 && page.attr.limit != 0 && page.attr.limit < needed)
			rc = -EACCES;
		if (rc == 0 && entries->len > LISTING_BYTES_MAX)
			rc = -E2BIG;
		if (rc == 0)
			buf_move(entries, &call->data);
		cluster_call_end(call);
		if (rc != 0 || op.list.after == 0 || page.value == 1)
			return rc;
		(void)cluster_do(c, call, &op);
	}
}

int sync_list(struct cluster *c, uint64_t ino, enum access_level needed, struct buf *entries)
{
	const struct fs_op op = sync_list_op(ino, 0);
	struct cluster_call call;

	(void)cluster_do(c, &call, &op);
	return sync_list_rest(c, op, &call, needed, entries);
}
