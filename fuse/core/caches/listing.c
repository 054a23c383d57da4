/* Fills READDIR replies with directory entries, and converts their offsets. */
#include "listing.h"

#include <stdlib.h>
#include <string.h>
#include "../open_files/past_inodes.h"
#include "../state/send_reply.h"
#include "../../../src/base/mem.h"

/* The entry ".." gets this inode number, because the mount does not know the real one. */
#define INO_UNKNOWN 0xffffffffu

/* Add a directory entry to the reply. Returns false if the entry does not fit. */
static bool listing_add(struct listing *l, const char *name, const struct stat *st, off_t cookie)
{
	size_t left = l->size - l->used,
	       n = fuse_add_direntry(l->req, l->out + l->used, left, name, st, cookie);

	rfs_check(l->used <= l->size);
	if (n > left)
		return false;
	l->used += n;
	return true;
}

bool listing_add_dots(struct listing *l, uint64_t ino, uint64_t offset)
{
	struct stat st = {.st_mode = S_IFDIR,
	                  .st_ino = view_shown_ino(&mount_of(l->req)->view, ino)};

	if (offset < COOKIE_DOT && !listing_add(l, ".", &st, COOKIE_DOT))
		return false;
	st.st_ino = ino == FS_ROOT_INO ? FS_ROOT_INO : INO_UNKNOWN;
	return offset >= COOKIE_DOTDOT || listing_add(l, "..", &st, COOKIE_DOTDOT);
}

bool listing_add_dirent(struct listing *l, const struct fs_dirent *d)
{
	const struct stat st = {.st_mode = d->attr.mode,
	                        .st_ino = view_shown_ino(&mount_of(l->req)->view,
	                                                 past_ino(l->past_base, d->attr.ino))};
	char name[FS_NAME_BYTES_MAX + 1];

	rfs_check(d->name.len < sizeof(name));
	memcpy(name, d->name.p, d->name.len);
	name[d->name.len] = '\0';
	if (l->cookies == NULL)
		return listing_add(l, name, &st, (off_t)d->cookie);
	buf_put_u64(l->cookies, d->cookie);
	return listing_add(l, name, &st,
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

void listing_reply(fuse_req_t req, uint64_t ino, const struct buf *entries, size_t size,
                   uint64_t offset)
{
	struct listing l = {.req = req, .out = mem_alloc(size), .size = size};
	struct reader rd = reader_of(entries->data, entries->len);
	bool has_room = listing_add_dots(&l, ino, offset);
	struct fs_dirent d;

	while (has_room && fs_dirent_next(&rd, &d))
		has_room = d.cookie <= offset || listing_add_dirent(&l, &d);
	(void)send_reply_buf(req, l.out, l.used);
	free(l.out);
}
