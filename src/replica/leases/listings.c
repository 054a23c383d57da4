/* Lists the directories that a reply grants to a mount. */
#include "listings.h"

#include "../../base/minmax.h"
#include "../../model/object.h"

#define REPLY_NAMES_MAX     1024u
#define DIRECTORY_NAMES_MAX 256u

struct lister {
	struct store *store;
	struct fs_caller caller;
	uint64_t names_left;
	struct buf *out;
};

static void add_listing(struct lister *l, const struct object_inode *n)
{
	const struct fs_op list = {FS_OP_READDIR, FS_F_NAMES, n->attr.ino,
	                           .list.bytes_max = FS_READ_BYTES_MAX};
	struct fs_result res;

	if (!S_ISDIR(n->attr.mode) || n->entries > min_u64(l->names_left, DIRECTORY_NAMES_MAX))
		return;
	if (store_read_as(l->store, l->caller, &list, &res, NULL) != 0 || res.err != 0 ||
	    res.value != 1)
		return;
	l->names_left -= n->entries;
	object_listing_put(l->out, n->attr.ino, (struct fs_str){res.data, res.data_len});
}

void listings_add(struct store *s, struct fs_caller caller, uint32_t names_max, struct buf *out,
                  struct wire_grant *grant)
{
	struct lister l = {s, caller, min_u64(names_max, REPLY_NAMES_MAX), out};
	struct reader inodes = reader_of(grant->inodes, grant->inodes_len);
	struct reader entries = reader_of(grant->entries, grant->entries_len);
	struct object_entry e;

	if (names_max == 0)
		return;
	buf_clear(out);
	while (object_inode_next(&inodes, &e.inode))
		add_listing(&l, &e.inode);
	while (object_entry_next(&entries, &e))
		add_listing(&l, &e.inode);
	grant->listings = out->data;
	grant->listings_len = (uint32_t)out->len;
}
