/* Applies the truncation of open(O_TRUNC). */
#include "emptying.h"

#include "../../inodes/file.h"

/* Empty `n` as if that had happened when it had this version and size. */
static struct emptying drop_old_bytes(const struct store_inode *n, uint64_t version, uint64_t size)
{
	const bool was_only_appended_to = n->rewritten_at <= version && n->attr.size >= size;

	if (!was_only_appended_to || n->attr.size - size > FS_COPY_BYTES_MAX)
		return (struct emptying){.size_after = n->attr.size};
	return (struct emptying){.happens = true, .size_after = n->attr.size - size};
}

static bool replaces_all(const struct fs_emptying *wanted, const struct store_inode *n)
{
	const bool has_old_bytes = (wanted->flags & FS_EMPTY_OLD_BYTES) != 0 && wanted->size > 0 &&
	                           n->truncated_at <= wanted->version;

	return n->overwritten_at > wanted->version ||
	       (has_old_bytes && n->rewritten_at > wanted->version);
}

static bool always_empties(const struct store *s, const struct fs_op *op)
{
	return (op->flags & FS_F_TRUNC) != 0 &&
	       (op->kind == FS_OP_WRITE || store_has(s, FEATURE_TRUNCATE_FIRST));
}

struct emptying store_emptying_of(const struct store *s, const struct fs_op *op,
                                  const struct store_inode *n)
{
	const struct fs_emptying *wanted = &op->emptying;
	const bool is_overwrite = (wanted->flags & FS_EMPTY_OVERWRITES) != 0;
	struct emptying e = {.size_after = n->attr.size};

	if (op->kind == FS_OP_SETATTR && (op->flags & FS_F_DEFERRED) != 0)
		return drop_old_bytes(n, op->version, op->attr.size);
	if (always_empties(s, op) || (is_overwrite && replaces_all(wanted, n)))
		return (struct emptying){.happens = true, .is_overwrite = true};
	if ((wanted->flags & FS_EMPTY_OLD_BYTES) != 0)
		e = drop_old_bytes(n, wanted->version, wanted->size);
	e.is_overwrite = is_overwrite;
	return e;
}

void store_empty(struct store *s, struct store_inode *n, struct emptying e)
{
	if (e.is_overwrite)
		store_note_overwrite(s, n);
	else if (e.happens)
		store_note_truncation(s, n);
	if (!e.happens)
		return;
	buf_clear(&s->out);
	store_file_read(s, n, n->attr.size - e.size_after, e.size_after, &s->out);
	store_file_resize(s, n, 0);
	store_file_write(s, n, 0, s->out.data, s->out.len);
}

void store_note_truncation(const struct store *s, struct store_inode *n)
{
	if (store_has(s, FEATURE_TRUNCATED_AT))
		n->truncated_at = s->pos.index;
}

void store_note_overwrite(const struct store *s, struct store_inode *n)
{
	if (store_has(s, FEATURE_TRUNCATED_AT))
		n->overwritten_at = s->pos.index;
}
