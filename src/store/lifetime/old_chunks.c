/* Deletes the chunks of removed and truncated files in small steps. inodes/content.c describes the queue that lists
 * them. */
#include "old_chunks.h"

#include "../inodes/content.h"
#include "../inodes/inode.h"
#include "../records/notes.h"
#include "../records/queue.h"
#include "load.h"

/* Reduce the number of blocks of a truncated file, because old chunks of it were deleted. */
static void subtract_blocks(struct store *s, uint64_t content, uint64_t ino, uint64_t blocks)
{
	struct store_inode n;

	if (store_inode_load(s, ino, STORE_FAILED, &n) != 0)
		return;
	if (n.content != content)
		store_fail(s, RFS_ECORRUPT,
		           "cannot delete old chunks of file %llu: its content number is not %llu",
		           (unsigned long long)ino, (unsigned long long)content);
	n.attr.blocks -= blocks;
	store_inode_save_quietly(s, &n);
}

void store_content_free_part(struct store *s, uint64_t content, uint64_t most)
{
	const uint64_t owner = s->notes->owner;
	struct store_content queued;
	struct store_dropped gone;
	struct record_freeing f;

	if (store_content_find_queued(s, content, &f) != 1)
		return;
	s->notes->owner = f.owner;
	queued = (struct store_content){content, f.zone, f.ended_at};
	store_content_drop(s, queued, f.next, UINT64_MAX, most, &gone);
	if (f.ino != 0)
		subtract_blocks(s, content, f.ino, gone.blocks);
	if (gone.chunks == most)
		store_content_cut(s, queued, f.ino, gone.next);
	else
		store_content_dequeue(s, content);
	s->notes->owner = owner;
}

void store_content_free_some(struct store *s, uint64_t most)
{
	struct store_contents *c = s->contents;
	uint64_t upto =
	        c->freed + most < s->limits.freed_max ? c->freed + most : s->limits.freed_max;
	uint64_t content;

	while (c->freeing.n > 0 && c->freed < upto &&
	       store_queue_first(s, &c->freeing, &content) == 0)
		store_content_free_part(s, content, upto - c->freed);
}
