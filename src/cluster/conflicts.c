#include "conflicts.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include "../base/mem.h"
#include "../base/text.h"
#include "xattrs.h"

/* A merge does not copy or compare the attributes whose names begin like this one. */
#define PREFIX "trusted.raftfs.merged.conflicts."

static int remove_note(struct cluster *c, const char *name)
{
	const int rc = cluster_ask(c,
	                           &(struct fs_op){FS_OP_REMOVEXATTR, .ino = FS_ROOT_INO,
	                                           .xattr.name = fs_str_of(name)},
	                           NULL);

	return rc == -ENODATA ? 0 : rc;
}

int conflicts_write(struct cluster *c, uint64_t epoch, const struct conflict_note *note)
{
	SCOPED(buf_free) struct buf value = {0};
	char name[sizeof(PREFIX) + 20];

	(void)snprintf(name, sizeof(name), PREFIX "%" PRIu64, epoch);
	if (note->count == 0)
		return remove_note(c, name);
	buf_put_u64(&value, note->count);
	buf_put_u64(&value, note->common);
	buf_printf(&value, "%s", note->backup);
	return xattrs_set(c, FS_ROOT_INO, name, value.data, value.len);
}

static int take_note(void *conflict_note, const char *name, const void *value, size_t len)
{
	struct conflict_note *note = conflict_note;
	struct reader r = reader_of(value, len);

	if (!text_has_prefix(name, PREFIX))
		return 0;
	note->count = reader_u64(&r);
	note->common = reader_u64(&r);
	(void)snprintf(note->backup, sizeof(note->backup), "%.*s", (int)reader_left(&r),
	               (const char *)r.p);
	return 0;
}

int conflicts_read(struct cluster *c, struct conflict_note *note)
{
	return xattrs_each(c, FS_ROOT_INO, take_note, note);
}

static int remove_if_note(void *cluster, const char *name, const void *, size_t)
{
	return text_has_prefix(name, PREFIX) ? remove_note(cluster, name) : 0;
}

int conflicts_remove_all(struct cluster *c)
{
	return xattrs_each(c, FS_ROOT_INO, remove_if_note, c);
}
