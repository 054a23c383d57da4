/* Listings of directories. Offset 0 is the start, 1 comes after ".", and 2 after "..". The other
 * offsets are cookies of the state machine, which stay valid when entries are added or removed.
 *
 * After the last entry the kernel asks once more. The mount remembers the offset at which the
 * listing ended, and answers that request itself. */
#include "ops.h"

#include <errno.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <sys/stat.h>
#include "../caches/entries.h"
#include "../caches/kernel_cache.h"
#include "../requests/failures.h"
#include "../open_files/handle.h"
#include "../dot_raft/keys_dir.h"
#include "../caches/listing.h"
#include "../dot_raft/past_dir.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../requests/request.h"
#include "../dot_raft/virtual.h"
#include "../../../src/base/mem.h"
#include "../../../src/base/minmax.h"
#include "../../../src/model/key_table.h"
#include "../../../src/model/sync_boards.h"

/* The size of a directory entry without its name: in the kernel's format, which pads names to 8
 * bytes, and in the format of raftfs. */
#define DIRENT_BYTES     24u
#define OUR_DIRENT_BYTES (8u + FS_ATTR_BYTES + 2u)
#define ANSWER_BYTES_MAX (1u << 20)
#define PLUS_BYTES_MIN   4096u

/* The reports of `raftctl sync` can be opened by name, but `rsync --delete` and `rm -r` must not find them. */
static bool is_boards(const struct mount *m, uint64_t parent, struct fs_str name)
{
	return parent == FS_ROOT_INO && m->view.root == FS_ROOT_INO &&
	       fs_str_cmp(name, FS_STR(SYNC_BOARDS)) == 0;
}

/* An entry without an inode only has a cookie: see fs_op.at. A saved copy lists the table of keys. */
static bool is_hidden(const struct mount *m, uint64_t parent, const struct fs_dirent *d)
{
	return d->attr.ino == 0 || (parent == KEYS_DIR && !keys_dir_shows(m, d->name)) ||
	       (parent == FS_ROOT_INO && fs_str_cmp(d->name, FS_STR(VIRTUAL_NAME)) == 0) ||
	       key_table_is_name(parent, d->name) || is_boards(m, parent, d->name);
}

/* Add the directory entries in `bytes` to the reply. False: not all of them fitted. *last becomes
 * the cookie of the last entry that fitted. */
static bool listing_add_all(struct listing *l, uint64_t parent, const void *bytes, size_t n,
                            uint64_t *last)
{
	struct reader rd = reader_of(bytes, n);
	struct fs_dirent d;

	while (fs_dirent_next(&rd, &d) && d.name.len <= FS_NAME_BYTES_MAX) {
		if (!is_hidden(mount_of(l->req), parent, &d) && !listing_add_dirent(l, &d))
			return false;
		*last = d.cookie;
	}
	return !rd.bad;
}

static void start_listing(struct mount *m, fuse_req_t req, struct file *dir, uint64_t ino,
                          uint64_t size, uint64_t offset);

static void listing_done(struct request *r, const struct fs_result *res)
{
	SCOPED(listing_free)
	struct listing l = listing_begin(r->req, r->args.file->lists_plus, r->args.size);
	uint64_t ino = r->args.op.ino, last = r->args.offset;
	struct file *dir = r->args.file;
	const uint64_t shown = dir->lists_keys ? KEYS_DIR : ino;
	bool all = false;

	l.past_base = r->args.past_base;
	/* The dots ensure that this result becomes the reply. */
	if (l.is_plus && last == 0 && l.size >= PLUS_BYTES_MIN && !dir->lists_keys &&
	    kernel_cache_begin_listing(r))
		l.timed = r;
	l.cookies = r->mount->view.has_32_bits ? &dir->text : NULL;
	if (listing_add_dots(&l, shown, last))
		all = listing_add_all(&l, shown, res->data, res->data_len, &last);
	if (all && res->value == 1 && l.used > 0)
		dir->end_offset = last > COOKIE_DOTDOT ? last : COOKIE_DOTDOT;
	/* If all these entries are hidden, request more: an empty reply would end the listing. */
	if (l.used == 0 && last > r->args.offset) {
		start_listing(r->mount, request_take(r), dir, ino, l.size, last);
	} else if (l.used == 0 && res->data_len > 0) {
		request_reply_code(r, EINVAL); /* the buffer is too small for one directory entry */
	} else {
		l.req = request_take(r);
		listing_send(&l, ino);
	}
}

/* How many bytes of entries to request from the cluster for a reply of about `size` bytes. */
static uint64_t our_listing_bytes(uint64_t size)
{
	uint64_t n = (size / (DIRENT_BYTES + 8u) + 1) * (OUR_DIRENT_BYTES + 8u);

	return min_u64(max_u64(n, OUR_DIRENT_BYTES + FS_NAME_BYTES_MAX), ANSWER_BYTES_MAX);
}

static void start_listing(struct mount *m, fuse_req_t req, struct file *dir, uint64_t ino,
                          uint64_t size, uint64_t offset)
{
	const struct request_args a = {
	        .op = {.kind = FS_OP_READDIR,
	               .ino = ino,
	               .list = {.after = offset <= COOKIE_DOTDOT ? 0 : offset,
	                        .bytes_max = our_listing_bytes(size)},
	               .flags = FS_F_NAMES},
	        .done = listing_done,
	        .file = dir,
	        .size = size,
	        .offset = offset,
	};

	request_start(m, req, &a);
}

static void table_found_done(struct request *r, const struct fs_result *res)
{
	if (res->err == 0)
		start_listing(r->mount, request_take(r), r->args.file, res->attr.ino, r->args.size,
		              r->args.offset);
	else if (res->err == -ENOENT)
		listing_reply(request_take(r), r->args.file->lists_plus, KEYS_DIR, &(struct buf){0},
		              r->args.size, r->args.offset);
	else
		request_reply_code(r, reply_errno(res->err, false));
}

/* A listing can continue after a crash of raftfs, except that of .raft/history, which was in memory.
 * NULL: the mount has replied. */
static struct file *find_directory(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi)
{
	struct mount *m = mount_of(req);

	if (past_dir_has(ino) || file_find(m, fi->fh) != NULL)
		return file_of(req, fi);
	return file_add(m, NULL, &(struct file){.handle = fi->fh});
}

void op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off, struct fuse_file_info *fi)
{
	struct mount *m = mount_of(req);
	struct file *dir = find_directory(req, ino, fi);
	uint64_t cookie = (uint64_t)off;
	bool ended;

	if (dir == NULL)
		return;
	if (m->view.has_32_bits && (!virtual_is(ino) || ino == KEYS_DIR) &&
	    !listing_cookie(&dir->text, &cookie)) {
		(void)send_reply_err(req, ESTALE);
		return;
	}
	ended = cookie > 0 && cookie == dir->end_offset;
	dir->end_offset = 0;
	dir->was_listed = true;
	dir->lists_keys = ino == KEYS_DIR;
	dir->lists_plus = m->messages.opcode == FUSE_READDIRPLUS;
	if (past_dir_has(ino))
		past_dir_readdir(m, req, dir, size, off);
	else if (ended)
		(void)send_reply_buf(req, NULL, 0);
	else if (dir->lists_keys)
		keys_dir_find_table(m, req,
		                    &(struct request_args){.done = table_found_done,
		                                           .file = dir,
		                                           .size = size,
		                                           .offset = cookie});
	else if (virtual_is(ino))
		virtual_readdir(m, req, dir, size, off);
	else
		start_listing(m, req, dir, ino, size, cookie);
}

static void reply_with_directory(fuse_req_t req, uint64_t ino)
{
	struct mount *m = mount_of(req);
	struct file *dir = file_add(m, NULL,
	                            &(struct file){.handle = ++m->last_handle,
	                                           .pid = fuse_req_ctx(req)->pid,
	                                           .uid = fuse_req_ctx(req)->uid,
	                                           .directory = virtual_is(ino) ? 0 : ino});

	if (send_reply_open(req, &(struct fuse_file_info){.fh = dir->handle}) != 0)
		file_free_plain(m, dir);
}

static void opendir_checked_done(struct request *r, const struct fs_result *res)
{
	if (ops_lacks_level(&res->attr, ACCESS_PASS)) {
		failures_note_refusal(r, "opendir", ACCESS_READ);
		request_reply_code(r, EACCES);
	} else {
		reply_with_directory(request_take(r), r->args.op.ino);
	}
}

/* Asks the cluster only if the lookup has found a closed directory: it may be older than a grant. */
void op_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *)
{
	struct mount *m = mount_of(req);
	const struct last_lookup *l = entries_last_lookup(m, fuse_req_ctx(req)->pid, ino);

	if ((ino & PAST_BIT) != 0 && !past_admits(m, req))
		(void)send_reply_err(req, EACCES);
	else if ((ino & PAST_BIT) != 0 && past_walks_end_at(&m->walks, fuse_req_ctx(req)->pid, ino))
		(void)send_reply_err(req, ESTALE); /* the kernel looks the path up again */
	else if (l != NULL && ops_lacks_level(&l->attr, ACCESS_PASS))
		request_start(m, req,
		              &(struct request_args){.op = {.kind = FS_OP_GETATTR, .ino = ino},
		                                     .done = opendir_checked_done});
	else
		reply_with_directory(req, ino);
}
