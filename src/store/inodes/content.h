/* Stores and deletes the chunks of files, and keeps the queue of chunks that are still to be deleted. A *content* is
 * the set of chunks of one file. Its number, normally the inode number, is part of the key of each chunk. */
#ifndef RFS_STORE_INODES_CONTENT_H
#define RFS_STORE_INODES_CONTENT_H

#include "../records/queue.h"

struct store_contents {
	struct store_queue freeing; /* queue of the file contents whose chunks must be deleted */
	uint64_t freed;             /* file chunks that the current log entry has deleted so far */
	/* The most file chunks that one log entry has deleted since the store was opened. */
	uint64_t freed_most;
	uint64_t freed_total; /* file chunks deleted since the store was opened */
	struct buf chunk;     /* a file chunk that is being changed */
};

struct store_content {
	/* Identifies the file's chunks in the database; normally the inode number. */
	uint64_t number;
	/* The file's zone, whose settings decide whether the history keeps overwritten chunks. */
	uint64_t zone;
	/* No history point from this log index on has these chunks in a file with a name; 0: any point may. */
	uint64_t ended_at;
};

static inline struct store_content store_content_of(const struct store_inode *n)
{
	return (struct store_content){n->content, n->zone,
	                              n->attr.nlink == 0 ? n->attr.version : 0};
}

/* Write a file chunk that does not exist yet, or delete one if it exists. Both return its size in
 * blocks of 512 bytes. */
uint64_t store_content_add_chunk(struct store *s, struct store_content content, uint64_t chunk,
                                 struct engine_bytes bytes);
uint64_t store_content_delete_chunk(struct store *s, struct store_content content, uint64_t chunk);

struct store_dropped {
	/* How many chunks were deleted, and how many blocks of 512 bytes they had. */
	uint64_t chunks, blocks;
	uint64_t next; /* all chunks of the range below this number are deleted */
};

/* Delete the file chunks with the numbers `from` to `end` - 1, the lowest first, but no more than
 * `most` chunks. */
void store_content_drop(struct store *s, struct store_content content, uint64_t from, uint64_t end,
                        uint64_t most, struct store_dropped *gone);
/* Delete all chunks of a file content that is no longer used. `chunks` is an upper bound for their number. If they are
 * too many for one log entry, queue them so that later entries delete them. */
void store_content_free(struct store *s, struct store_content content, uint64_t chunks);
/* How many more file chunks the current command may delete. */
uint64_t store_content_allowance(const struct store *s);
/* Whether the current command may delete all of `chunks` file chunks itself, instead of leaving them to later
 * commands. */
bool store_content_goes_at_once(const struct store *s, uint64_t chunks);
/* Queue the chunks of `content` from number `from` on, so that later log entries delete them. Until then, they still
 * count in st_blocks of the truncated file `ino`. Pass `ino` 0 if no file uses the content any more. */
void store_content_cut(struct store *s, struct store_content content, uint64_t ino, uint64_t from);
/* Remove a file content from the queue for deletion. Call this after its last chunk was deleted. */
void store_content_dequeue(struct store *s, uint64_t content);
/* Look up `content` in the queue of chunks to be deleted. Returns 1 and its entry in *f, or 0 if it is not queued. */
[[nodiscard]] int store_content_find_queued(struct store *s, uint64_t content,
                                            struct record_freeing *f);
/* Returns the number of the first chunk of `content` that is still queued for deletion, or UINT64_MAX if none is. */
uint64_t store_content_tail(struct store *s, uint64_t content);
/* Choose the number under which new chunks of the file `ino` are stored. This is the inode number, unless old chunks
 * with that number must still be deleted. */
uint64_t store_content_number(struct store *s, uint64_t ino);

#endif
