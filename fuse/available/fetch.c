/* Reads one inode from the cluster: first the names of its extended attributes, then their values,
 * then the content. */
#include "fetch.h"

#include <errno.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/base/minmax.h"
#include "../../src/model/delta.h"

/* Larger files may fill only three quarters of the copy, so that they leave room for small ones. */
#define SMALL_FILE_BYTES 65536u
/* Room for the entry of a name, and for the next entry, which shows that the group has ended. */
#define GROUP_READ_BYTES 768u

static void on_fetch_result(void *ctx, const struct fs_result *res);

static void send_read(struct fetch *f, struct fs_op op)
{
	op.ino = f->ino;
	f->kind = op.kind;
	f->req = client_submit(f->client, &op, UINT64_MAX, on_fetch_result, f);
	client_set_background(f->req);
	client_allow_passing(f->req);
}

static void set_reserved(struct fetch *f, uint64_t bytes)
{
	f->budget->bytes = f->budget->bytes - f->reserved_bytes + bytes;
	f->reserved_bytes = bytes;
}

/* Reserve room for the inode with a content of this size. Returns false if there is not enough. */
static bool reserve_room(struct fetch *f, uint64_t content_bytes)
{
	struct fetch_budget *b = f->budget;
	bool large = S_ISREG(f->inode->attr.mode) && content_bytes > SMALL_FILE_BYTES;
	uint64_t limit = large ? b->bytes_max / 4 * 3 : b->bytes_max;
	uint64_t bytes = COPY_INODE_BYTES + f->inode->xattrs.len + content_bytes;

	if (content_bytes <= limit && bytes <= f->reserved_bytes)
		return true;
	if (content_bytes > limit || b->bytes - f->reserved_bytes + bytes > limit) {
		b->exceeded = true;
		return false;
	}
	set_reserved(f, bytes);
	return true;
}

static void end_fetch(struct fetch *f, int code)
{
	struct copy_inode *n = f->inode;

	if (code == 0 && (n->attr.ino != f->ino || !copy_inode_is_valid(n)))
		code = RFS_EPROTO;
	set_reserved(f, code == 0 ? copy_inode_bytes(n) + f->listing_bytes : f->old_bytes);
	buf_free(&f->summary);
	buf_free(&f->xattr_names);
	if (code != 0)
		copy_inode_free(n);
	f->done(f, code, code == 0 ? n : NULL);
}

/* ---- the content ---- */

static void end_without_content(struct fetch *f)
{
	buf_free(&f->inode->content);
	buf_free(&f->inode->patch);
	f->inode->has_patch = false;
	f->listing_bytes = 0;
	f->inode->flags |= COPY_NO_CONTENT;
	end_fetch(f, 0);
}

static void request_entries(struct fetch *f, uint64_t after)
{
	uint64_t bytes_max = f->inode->has_patch ? GROUP_READ_BYTES : FS_READ_BYTES_MAX;
	const bool with_table = f->ino == FS_ROOT_INO;

	send_read(f, (struct fs_op){FS_OP_READDIR, with_table ? FS_F_EACH : 0,
	                            .list = {after, bytes_max}});
}

static void request_next_group(struct fetch *f)
{
	if (!reserve_room(f, f->listing_bytes))
		end_without_content(f);
	else if (f->n_groups == 0)
		end_fetch(f, 0);
	else
		request_entries(f, f->groups[0] - 1);
}

/* The inode's content collects the entries until their group is complete. */
static void receive_group(struct fetch *f, const struct fs_result *res)
{
	struct reader r = reader_of(res->data, res->data_len);
	struct copy_inode *n = f->inode;
	struct fs_dirent d = {0};

	while (fs_dirent_next(&r, &d) && copy_listing_group_of(d.cookie) == f->groups[0])
		fs_dirent_put(&n->content, &d);
	if (r.bad || (res->value != 1 && d.cookie == 0)) {
		end_fetch(f, RFS_EPROTO);
	} else if (res->value != 1 && copy_listing_group_of(d.cookie) == f->groups[0]) {
		request_entries(f, d.cookie);
	} else {
		copy_put_group(n, f->groups[0], &n->content);
		f->listing_bytes += n->content.len; /* too much if the entries replace others */
		buf_clear(&n->content);
		f->groups++;
		f->n_groups--;
		request_next_group(f);
	}
}

static void receive_entries(struct fetch *f, const struct fs_result *res)
{
	struct reader r = reader_of(res->data, res->data_len);
	struct fs_dirent d;
	uint64_t last = 0;

	while (fs_dirent_next(&r, &d))
		last = d.cookie;
	buf_put(&f->inode->content, res->data, res->data_len);
	if (!reserve_room(f, f->inode->content.len))
		end_without_content(f);
	else if (res->value == 1)
		end_fetch(f, 0);
	else if (last == 0)
		end_fetch(f, RFS_EPROTO);
	else
		request_entries(f, last);
}

/* What the copy has in place of the next piece of the file. */
static struct delta_bytes find_old_piece(const struct fetch *f)
{
	const size_t at = f->inode->content.len;

	if (f->old == NULL || f->old->content.len <= at)
		return (struct delta_bytes){0};
	return (struct delta_bytes){f->old->content.data + at,
	                            min_u64(f->old->content.len - at, FS_READ_BYTES_MAX)};
}

static void request_piece(struct fetch *f)
{
	const struct delta_bytes old = find_old_piece(f);

	send_read(f, (struct fs_op){FS_OP_READ, .range = {f->inode->content.len, FS_READ_BYTES_MAX}});
	if (old.len <= DELTA_PAGE_BYTES_MIN)
		return;
	buf_clear(&f->summary);
	delta_summarize(old, (uint64_t)f->inode->attr.ctime_ns, &f->summary);
	client_allow_delta(f->req, &f->summary);
}

static void request_data(struct fetch *f)
{
	const struct copy_inode *n = f->inode;

	if (!reserve_room(f, n->attr.size))
		end_without_content(f);
	else if (n->content.len >= n->attr.size)
		end_fetch(f, 0);
	else if (S_ISLNK(n->attr.mode))
		send_read(f, (struct fs_op){.kind = FS_OP_READLINK});
	else
		request_piece(f);
}

/* An event can arrive after a fetch that has already seen its change. */
static void request_data_unless_known(struct fetch *f)
{
	const struct copy_inode *old = f->trusts_version ? f->old : NULL;
	struct copy_inode *n = f->inode;

	if (old != NULL && old->attr.version == n->attr.version && old->content.len == n->attr.size)
		buf_put(&n->content, old->content.data, old->content.len);
	request_data(f);
}

static bool append_piece(struct fetch *f, const struct fs_result *res)
{
	const struct delta_bytes old = find_old_piece(f), got = {res->data, res->data_len};
	struct buf *content = &f->inode->content;

	if (f->kind != FS_OP_READ || res->value == 0) {
		buf_put(content, got.p, got.len);
		return true;
	}
	buf_put(content, old.p, old.len);
	return delta_apply(content, content->len - old.len, got, res->value);
}

/* All data must be of one version of the file: the version that the first read returns. */
static void receive_data(struct fetch *f, const struct fs_result *res)
{
	struct copy_inode *n = f->inode;

	if (n->content.len == 0)
		n->attr = res->attr;
	if (res->attr.version != n->attr.version || (res->data_len == 0 && n->attr.size > 0)) {
		end_fetch(f, -EAGAIN);
		return;
	}
	if (append_piece(f, res))
		request_data(f);
	else
		end_fetch(f, RFS_EPROTO);
}

/* ---- extended attributes ---- */

static struct fs_str next_xattr_name(const struct fetch *f)
{
	return fs_str_of((const char *)f->xattr_names.data);
}

static void request_xattr_or_content(struct fetch *f)
{
	if (!reserve_room(f, 0))
		end_fetch(f, -ENOSPC);
	else if (f->xattr_names.len > 0)
		send_read(f, (struct fs_op){.kind = FS_OP_GETXATTR,
		                            .xattr = {.name = next_xattr_name(f)}});
	else if ((f->flags & COPY_CLOSED) != 0)
		end_fetch(f, 0);
	else if (f->inode->has_patch)
		request_next_group(f);
	else if (S_ISDIR(f->inode->attr.mode))
		request_entries(f, 0);
	else
		request_data_unless_known(f);
}

static void receive_xattr_names(struct fetch *f, const struct fs_result *res)
{
	f->inode->attr = res->attr;
	f->inode->has_patch = f->listing_bytes != 0 && S_ISDIR(res->attr.mode);
	/* The nodes do not list user.raft.owner and user.raft.ttl, so add these names here. */
	if (res->attr.owner != 0)
		buf_put(&f->xattr_names, FS_XATTR_OWNER, sizeof(FS_XATTR_OWNER));
	if (res->attr.ttl_s != 0)
		buf_put(&f->xattr_names, FS_XATTR_TTL, sizeof(FS_XATTR_TTL));
	buf_put(&f->xattr_names, res->data, res->data_len);
	if (res->data_len > 0 && f->xattr_names.data[res->data_len - 1] != '\0')
		end_fetch(f, RFS_EPROTO);
	else
		request_xattr_or_content(f);
}

static void receive_xattr(struct fetch *f, const struct fs_result *res)
{
	struct fs_str name = next_xattr_name(f);

	copy_put_xattr(f->inode, name, (struct fs_str){res->data, res->data_len});
	buf_consume(&f->xattr_names, name.len + 1);
	request_xattr_or_content(f);
}

/* ---- start and end ---- */

static void on_fetch_result(void *ctx, const struct fs_result *res)
{
	struct fetch *f = ctx;

	f->req = NULL;
	f->index = res->index;
	if (res->err != 0 || !res->has_attr) {
		end_fetch(f, res->err != 0 ? res->err : RFS_EPROTO);
		return;
	}
	if (f->kind != FS_OP_LISTXATTR && res->attr.version != f->inode->attr.version)
		f->inode->flags |= COPY_FETCH_AGAIN;
	if (f->kind == FS_OP_LISTXATTR)
		receive_xattr_names(f, res);
	else if (f->kind == FS_OP_GETXATTR)
		receive_xattr(f, res);
	else if (f->kind == FS_OP_READDIR && f->inode->has_patch)
		receive_group(f, res);
	else if (f->kind == FS_OP_READDIR)
		receive_entries(f, res);
	else
		receive_data(f, res);
}

void fetch_start(struct fetch *f)
{
	f->inode = mem_zalloc(sizeof(*f->inode));
	f->inode->flags = f->flags;
	f->reserved_bytes = f->old_bytes;
	send_read(f, (struct fs_op){.kind = FS_OP_LISTXATTR});
}

void fetch_cancel(struct fetch *f)
{
	if (f->req == NULL)
		return;
	client_cancel(f->req);
	f->req = NULL;
	buf_free(&f->summary);
	buf_free(&f->xattr_names);
	copy_inode_free(f->inode);
}
