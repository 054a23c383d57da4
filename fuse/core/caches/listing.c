/* Fills READDIR replies with directory entries, and converts their offsets. */
#include "listing.h"

#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include "kernel_cache.h"
#include "../open_files/past_inodes.h"
#include "../state/reply.h"
#include "../state/send_reply.h"
#include "../../../src/base/mem.h"

/* The entry ".." gets this inode number, because the mount does not know the real one. */
#define INO_UNKNOWN 0xffffffffu

struct listing listing_begin(fuse_req_t req, bool is_plus, size_t size)
{
	return (struct listing){req, mem_alloc(size), size, .is_plus = is_plus};
}

/* An entry with attributes counts as a lookup. */
void listing_send(struct listing *l, uint64_t ino)
{
	struct mount *m = mount_of(l->req);
	struct fs_dirent d;

	if (send_reply_buf(l->req, l->out, l->used) != 0)
		return;
	for (struct reader r = reader_of(l->timed_entries.data, l->timed_entries.len);
	     fs_dirent_next(&r, &d);) {
		(void)kernel_inodes_add(&m->kernel_inodes, &d.attr);
		inode_add_name(&m->inodes, &d.attr, ino, d.name);
		kernel_inodes_keep_name(&m->kernel_inodes, d.attr.ino,
		                        (struct kept_name){ino,
		                                           kernel_cache_name_of(m, ino, d.name),
		                                           mount_now_ms(m)});
	}
}

void listing_free(struct listing *l)
{
	free(l->out);
	buf_free(&l->timed_entries);
}

static size_t entry_bytes(const struct listing *l, size_t name_len)
{
	return FUSE_DIRENT_ALIGN((l->is_plus ? FUSE_NAME_OFFSET_DIRENTPLUS : FUSE_NAME_OFFSET) +
	                         name_len);
}

/* Add a directory entry to the reply. Returns false if the entry does not fit. If e->ino is 0, the kernel takes only the
 * type and the inode number from e->attr. */
static bool listing_add(struct listing *l, const char *name, const struct fuse_entry_param *e,
                        off_t cookie)
{
	const size_t left = l->size - l->used,
	             n = l->is_plus ? fuse_add_direntry_plus(l->req, l->out + l->used, left, name,
	                                                     e, cookie)
	                            : fuse_add_direntry(l->req, l->out + l->used, left, name,
	                                                &e->attr, cookie);

	rfs_check(l->used <= l->size);
	if (n > left)
		return false;
	l->used += n;
	return true;
}

bool listing_add_dots(struct listing *l, uint64_t ino, uint64_t offset)
{
	struct fuse_entry_param e = {
	        .attr = {.st_mode = S_IFDIR,
	                 .st_ino = view_shown_ino(&mount_of(l->req)->view, ino)}};

	if (offset < COOKIE_DOT && !listing_add(l, ".", &e, COOKIE_DOT))
		return false;
	e.attr.st_ino = ino == FS_ROOT_INO ? FS_ROOT_INO : INO_UNKNOWN;
	return offset >= COOKIE_DOTDOT || listing_add(l, "..", &e, COOKIE_DOTDOT);
}

bool listing_add_dirent(struct listing *l, const struct fs_dirent *d)
{
	const struct view *view = &mount_of(l->req)->view;
	struct fuse_entry_param e = {
	        .attr = {.st_mode = d->attr.mode,
	                 .st_ino = view_shown_ino(view, past_ino(l->past_base, d->attr.ino))}};
	struct fs_dirent timed = {.name = d->name};
	char name[FS_NAME_BYTES_MAX + 1];

	rfs_check(d->name.len < sizeof(name));
	if (entry_bytes(l, d->name.len) > l->size - l->used)
		return false;
	memcpy(name, d->name.p, d->name.len);
	name[d->name.len] = '\0';
	if (l->timed != NULL && kernel_cache_add_listed(l->timed, d, &timed.attr)) {
		reply_entry(&e, view, &timed.attr);
		e.entry_timeout = e.attr_timeout = KERNEL_CACHE_S;
		fs_dirent_put(&l->timed_entries, &timed);
	}
	if (l->cookies == NULL)
		return listing_add(l, name, &e, (off_t)d->cookie);
	buf_put_u64(l->cookies, d->cookie);
	return listing_add(l, name, &e,
	                   (off_t)(COOKIE_DOTDOT + l->cookies->len / sizeof(d->cookie)));
}

bool listing_cookie(struct buf *cookies, uint64_t *offset)
{
	if (*offset == 0) /* rewinddir(3) invalidates the earlier offsets */
		buf_clear(cookies);
	if (*offset <= COOKIE_DOTDOT)
		return true;
	if (*offset - COOKIE_DOTDOT > cookies->len / sizeof(*offset))
		return false;
	*offset = get_le64(cookies->data + (*offset - COOKIE_DOTDOT - 1) * sizeof(*offset));
	return true;
}

void listing_reply(fuse_req_t req, bool is_plus, uint64_t ino, const struct buf *entries,
                   size_t size, uint64_t offset)
{
	SCOPED(listing_free) struct listing l = listing_begin(req, is_plus, size);
	struct reader rd = reader_of(entries->data, entries->len);
	bool has_room = listing_add_dots(&l, ino, offset);
	struct fs_dirent d;

	while (has_room && fs_dirent_next(&rd, &d))
		has_room = d.cookie <= offset || listing_add_dirent(&l, &d);
	listing_send(&l, ino);
}
