/* Keeps the table of open directories. */
#include "open_directories.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>
#include "../../../src/base/check.h"
#include "../../../src/base/mem.h"

struct open_directory *open_directories_find(const struct open_directories *t, uint64_t ino)
{
	struct open_directory *d;

	HASH_FIND(hh, t->by_ino, &ino, sizeof(ino), d);
	return d;
}

void open_directories_add(struct open_directories *t, uint64_t ino, uint64_t handle)
{
	struct open_directory *d = open_directories_find(t, ino);

	if (d == NULL) {
		d = mem_zalloc(sizeof(*d));
		d->ino = ino;
		HASH_ADD(hh, t->by_ino, ino, sizeof(d->ino), d);
	}
	buf_put(&d->handles, &handle, sizeof(handle));
}

void open_directories_remove(struct open_directories *t, uint64_t ino, uint64_t handle)
{
	struct open_directory *d = open_directories_find(t, ino);
	size_t at = 0;

	rfs_check(d != NULL);
	while (at < d->handles.len && open_directory_handle(d, at / sizeof(handle)) != handle)
		at += sizeof(handle);
	rfs_check(at < d->handles.len);
	d->handles.len -= sizeof(handle);
	memmove(d->handles.data + at, d->handles.data + at + sizeof(handle), d->handles.len - at);
	if (d->handles.len > 0)
		return;
	open_directories_set_mirror(t, d, MIRROR_NONE);
	HASH_DEL(t->by_ino, d);
	buf_free(&d->handles);
	free(d);
}

void open_directories_set_mirror(struct open_directories *t, struct open_directory *d,
                                 enum mirror_state mirror)
{
	if (d->mirror == MIRROR_NONE && mirror != MIRROR_NONE)
		DL_APPEND(t->mirrored, d);
	else if (d->mirror != MIRROR_NONE && mirror == MIRROR_NONE)
		DL_DELETE(t->mirrored, d);
	d->mirror = mirror;
}
