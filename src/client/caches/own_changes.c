/* Repeats a mount's own changes on the contents in its cache. */
#include "own_changes.h"

#include "cache.h"
#include "contents.h"

/* Of a larger file, the cache updates the bytes that it has, but adds no written ones. Otherwise logs and copies, which
 * are rarely read again, would displace the files that programs use. */
#define WRITTEN_FILE_BYTES_MAX FS_READ_BYTES_MAX

static bool names_its_file(const struct fs_op *op)
{
	return op->kind == FS_OP_RENAME || op->kind == FS_OP_UNLINK;
}

/* Whether the mount can tell from `op` and its result what has happened to the contents of the result's file. */
static bool has_known_effect(const struct fs_op *op)
{
	if (op->kind == FS_OP_WRITE)
		return (op->flags & FS_F_MAPPED) == 0;
	return op->kind == FS_OP_SETATTR || op->kind == FS_OP_SETXATTR ||
	       op->kind == FS_OP_REMOVEXATTR || op->kind == FS_OP_LINK || names_its_file(op);
}

void own_changes_begin(struct cache *c, const struct fs_op *op)
{
	if (names_its_file(op))
		cache_set_aside(c, cache_find_name(c, op->entry.parent, op->entry.name));
	else if (has_known_effect(op))
		cache_set_aside(c, op->ino);
}

static void repeat_change(struct contents *contents, const struct fs_op *op,
                          const struct fs_result *res)
{
	const struct fs_str written = {op->write.data, op->write.data_len};

	if ((op->flags & (FS_F_TRUNC | FS_F_DEFERRED)) != 0 || op->emptying.flags != 0)
		contents_clear(contents);
	contents_truncate(contents, res->attr.size);
	if (op->kind != FS_OP_WRITE)
		return;
	if (res->attr.size <= WRITTEN_FILE_BYTES_MAX)
		contents_put(contents, res->value, written);
	else
		contents_update(contents, res->value, written);
}

void own_changes_take_reply(struct cache *c, const struct fs_op *op, const struct wire_reply *reply)
{
	const struct fs_result *res = &reply->result;
	const bool has_changed_file =
	        res->err == 0 && res->has_attr && res->attr.version == res->index;
	struct aside aside;

	if (!has_known_effect(op) || !has_changed_file ||
	    !cache_take_aside(c, res->attr.ino, &aside))
		return;
	/* If another change has come in between, only the bytes of this one are known. */
	if (aside.version != reply->grant.previous_version || res->attr.nlink == 0)
		contents_clear(&aside.contents);
	if (res->attr.nlink == 0)
		return;
	repeat_change(&aside.contents, op, res);
	aside.version = res->attr.version;
	cache_put_aside(c, res->attr.ino, aside);
}
