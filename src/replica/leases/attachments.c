/* Reads the listings and extended attributes of the inodes that a reply grants to a mount. */
#include "attachments.h"

#include <string.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../model/object.h"

#define REPLY_NAMES_MAX       1024u
#define REPLY_XATTR_BYTES_MAX (128u << 10)
#define INODE_XATTR_BYTES_MAX 1024u
#define INODE_XATTRS_MAX      16u

struct attaching {
	struct store *store;
	struct fs_caller caller;
	uint64_t at, names_left;
	struct attachments *out;
};

static bool read_store(const struct attaching *a, struct fs_op op, struct fs_result *res)
{
	op.at = a->at;
	return store_read_as(a->store, a->caller, &op, res, NULL) == 0 && res->err == 0;
}

static void add_listing(struct attaching *a, const struct object_inode *n)
{
	const struct fs_op list = {FS_OP_READDIR, FS_F_NAMES, n->attr.ino,
	                           .list.bytes_max = FS_READ_BYTES_MAX};
	struct fs_result res;

	if (!S_ISDIR(n->attr.mode) ||
	    n->entries > min_u64(a->names_left, OBJECT_LISTED_NAMES_MAX) ||
	    !read_store(a, list, &res) || res.value != 1)
		return;
	a->names_left -= n->entries;
	object_listing_put(&a->out->listings, n->attr.ino, (struct fs_str){res.data, res.data_len});
}

static void add_xattrs(const struct attaching *a, const struct object_inode *n)
{
	SCOPED(buf_free) struct buf names = {}, values = {};
	const uint64_t ino = n->attr.ino;
	struct fs_result res;
	unsigned n_names = 0;

	if (!n->has_xattrs || a->out->xattrs.len >= REPLY_XATTR_BYTES_MAX ||
	    !read_store(a, (struct fs_op){FS_OP_LISTXATTR, .ino = ino}, &res))
		return;
	buf_put(&names, res.data, res.data_len);
	for (size_t at = 0; at < names.len; at += strlen((const char *)names.data + at) + 1) {
		const struct fs_op get = {FS_OP_GETXATTR, .ino = ino,
		                          .xattr.name = fs_str_of((const char *)names.data + at)};

		if (++n_names > INODE_XATTRS_MAX || !read_store(a, get, &res) ||
		    names.len + values.len + res.data_len > INODE_XATTR_BYTES_MAX)
			return;
		buf_put_u16(&values, (uint16_t)res.data_len);
		buf_put(&values, res.data, res.data_len);
	}
	object_xattrs_put(&a->out->xattrs, &(struct object_xattrs){ino, fs_str_of_buf(&names),
	                                                           fs_str_of_buf(&values)});
}

static void attach(struct attaching *a, const struct object_inode *n, bool wants_listing)
{
	if (wants_listing)
		add_listing(a, n);
	add_xattrs(a, n);
}

void attachments_add(struct store *s, struct fs_caller caller, uint32_t names_max, uint64_t listed,
                     struct attachments *out, struct wire_grant *grant)
{
	struct attaching a = {s, caller, grant->at, min_u64(names_max, REPLY_NAMES_MAX), out};
	struct reader inodes = reader_of(grant->inodes, grant->inodes_len);
	struct reader entries = reader_of(grant->entries, grant->entries_len);
	struct object_entry e;

	buf_clear(&out->listings);
	buf_clear(&out->xattrs);
	while (object_inode_next(&inodes, &e.inode))
		attach(&a, &e.inode, names_max > 0 && e.inode.attr.ino != listed);
	while (object_entry_next(&entries, &e))
		attach(&a, &e.inode, names_max > 0);
	grant->listings = out->listings.data;
	grant->listings_len = (uint32_t)out->listings.len;
	grant->xattrs = out->xattrs.data;
	grant->xattrs_len = (uint32_t)out->xattrs.len;
}

void attachments_free(struct attachments *a)
{
	buf_free(&a->listings);
	buf_free(&a->xattrs);
}
