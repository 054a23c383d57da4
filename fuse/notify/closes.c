/* Decides when IN_CLOSE_WRITE is due for a file that another host has changed. */
#include "closes.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/hash.h"
#include "../../src/base/mem.h"

/* The hash key of a file for which the mount awaits a close(2). It consists of the client session that has changed the
 * file, the inode, and a hash of the path. */
struct close_key {
	uint64_t session, ino, path_hash;
};

struct pending_close {
	struct close_key key;
	uint64_t parent;
	struct buf path;
	/* The first change for which no IN_CLOSE_WRITE was raised yet, as a log index. */
	uint64_t first_index;
	uint64_t last_index;  /* log index of the latest change */
	uint64_t moved_index; /* log index of the latest rename */
	/* Since when the mount has been delaying this file's IN_CLOSE_WRITE, or 0 if it is not. CLOSES_DOUBT_MS limits
	 * the delay. */
	uint64_t due_ms;
	/* The file's position, from 1, in the latest query to the leader. It is 0 if the query did not include the
	 * file. */
	size_t asked_as;
	/* Since when the leader has been reporting the file as open, or 0 if it has not. A change of the file resets
	 * this. */
	uint64_t open_ms;
	bool is_open; /* The leader's latest answer says that the file is still open for writing. */
	/* The file has stayed open and unchanged for CLOSES_DOUBT_MS, so the mount asks about it less often. */
	bool is_held;
	UT_hash_handle hh;
};

static struct closed_file file_of_close(const struct pending_close *p)
{
	return (struct closed_file){p->key.ino,
	                            p->parent,
	                            {(const char *)p->path.data, (uint32_t)p->path.len},
	                            p->key.session == 0};
}

static void set_held(struct closes *c, struct pending_close *p, bool is_held)
{
	c->n_held = c->n_held - p->is_held + is_held;
	p->is_held = is_held;
}

static void remove_close(struct closes *c, struct pending_close *p)
{
	set_held(c, p, false);
	HASH_DEL(c->all, p);
	c->n--;
	buf_free(&p->path);
	free(p);
}

void closes_clear(struct closes *c)
{
	while (c->all != NULL)
		remove_close(c, c->all);
}

static struct pending_close *find_or_add(struct closes *c, const struct closed_file *file,
                                         uint64_t session, uint64_t index)
{
	const struct close_key key = {session, file->ino,
	                              XXH3_64bits(file->path.p, file->path.len)};
	struct pending_close *p;

	HASH_FIND(hh, c->all, &key, sizeof(key), p);
	if (p == NULL && c->n == WRITERS_PAIRS_MAX)
		return NULL;
	if (p == NULL) {
		p = mem_zalloc(sizeof(*p));
		*p = (struct pending_close){.key = key, .first_index = index};
		buf_put(&p->path, file->path.p, file->path.len);
		HASH_ADD(hh, c->all, key, sizeof(key), p);
		c->n++;
	}
	p->parent = file->parent;
	p->open_ms = 0;
	set_held(c, p, false);
	if (index > p->last_index)
		p->last_index = index;
	return p;
}

bool closes_add(struct closes *c, const struct closed_file *file, uint64_t session, uint64_t index)
{
	const struct pending_close *p = find_or_add(c, file, session, index);

	if (p != NULL && !p->is_open)
		c->pause_ms = CLOSES_FIRST_MS;
	return p != NULL;
}

/* Track the file as if session 0 had changed it. No client has that session, so the leader always answers that the file
 * is closed. IN_CLOSE_WRITE therefore becomes due with the next answer. */
bool closes_add_again(struct closes *c, const struct closed_file *file)
{
	return find_or_add(c, file, 0, 0) != NULL;
}

void closes_rename(struct closes *c, struct fs_str from, const struct closed_file *to,
                   uint64_t index)
{
	struct pending_close *p, *next;

	HASH_ITER (hh, c->all, p, next) {
		const bool is_itself = p->key.ino == to->ino && p->path.len == from.len;
		const bool is_below = p->path.len > from.len && p->path.data[from.len] == '/';
		struct buf path = {0};

		/* RENAME_EXCHANGE is two renames in one log entry, and the second must not undo the
		 * first. */
		if ((!is_itself && !is_below) || p->moved_index == index ||
		    memcmp(p->path.data, from.p, from.len) != 0)
			continue;
		buf_put(&path, to->path.p, to->path.len);
		buf_put(&path, p->path.data + from.len, p->path.len - from.len);
		buf_free(&p->path);
		p->path = path;
		p->moved_index = index;
		if (is_itself)
			p->parent = to->parent;
		HASH_DEL(c->all, p);
		p->key.path_hash = XXH3_64bits(path.data, path.len);
		HASH_ADD(hh, c->all, key, sizeof(p->key), p);
	}
}

size_t closes_put_question(struct closes *c, uint64_t now_ms, struct buf *out)
{
	const bool with_held = now_ms - c->held_asked_ms >= c->n_held * 1000 / CLOSES_HELD_PER_S;
	size_t n = 0;

	if (with_held)
		c->held_asked_ms = now_ms;
	buf_put_u8(out, WRITERS_QUESTION);
	for (struct pending_close *p = c->all; p != NULL; p = p->hh.next) {
		p->asked_as = with_held || !p->is_held ? ++n : 0;
		if (p->asked_as == 0)
			continue;
		buf_put_u64(out, p->key.session);
		buf_put_u64(out, p->key.ino);
	}
	c->pause_ms = 2 * c->pause_ms < CLOSES_PAUSE_MS ? 2 * c->pause_ms : CLOSES_PAUSE_MS;
	return n;
}

/* Read what the leader's answer says about the file `p`, and return whether IN_CLOSE_WRITE is due. Sets *is_over if no
 * further event will follow for this file. */
static bool take_state(struct pending_close *p, struct reader answer, struct closes_now now,
                       bool *is_over)
{
	uint64_t index;
	uint8_t state;
	bool is_last;

	(void)reader_bytes(&answer, (p->asked_as - 1) * WRITERS_ANSWER_BYTES);
	state = reader_u8(&answer);
	index = reader_u64(&answer);
	if (answer.bad)
		index = WRITERS_ALL_CHANGES;
	p->is_open = state == WRITER_OPEN;
	is_last = !p->is_open && index >= p->last_index;
	if (!is_last && index < p->first_index) {
		p->due_ms = 0;
		return false;
	}
	if (p->due_ms == 0)
		p->due_ms = now.ms;
	if ((state == WRITER_SILENT || (index > now.index && index != WRITERS_ALL_CHANGES)) &&
	    now.ms - p->due_ms < CLOSES_DOUBT_MS)
		return false;
	p->due_ms = 0;
	p->first_index = index + 1;
	*is_over = is_last;
	return true;
}

void closes_take_answer(struct closes *c, struct reader answer, struct closes_now now,
                        void (*raise)(void *ctx, const struct closed_file *file), void *ctx)
{
	struct pending_close *p, *next;

	HASH_ITER (hh, c->all, p, next) {
		const struct closed_file file = file_of_close(p);
		bool is_over = false;

		if (p->asked_as == 0)
			continue;
		if (take_state(p, answer, now, &is_over))
			raise(ctx, &file);
		if (!p->is_open || p->open_ms == 0)
			p->open_ms = p->is_open ? now.ms : 0;
		set_held(c, p, p->is_open && now.ms - p->open_ms >= CLOSES_DOUBT_MS);
		if (is_over)
			remove_close(c, p);
	}
}

void closes_save(const struct closes *c, struct buf *out)
{
	for (const struct pending_close *p = c->all; p != NULL; p = p->hh.next) {
		buf_put_u64(out, p->key.session);
		buf_put_u64(out, p->first_index);
		buf_put_u64(out, p->last_index);
		buf_put_u64(out, p->key.ino);
		buf_put_u64(out, p->parent);
		buf_put_u32(out, (uint32_t)p->path.len);
		buf_put(out, p->path.data, p->path.len);
	}
}

void closes_load(struct closes *c, struct reader saved)
{
	while (!saved.bad && reader_left(&saved) > 0) {
		const uint64_t session = reader_u64(&saved);
		const uint64_t first_index = reader_u64(&saved);
		const uint64_t last_index = reader_u64(&saved);
		struct pending_close *p = NULL;
		struct closed_file file = {0};

		file.ino = reader_u64(&saved);
		file.parent = reader_u64(&saved);
		file.path = fs_str_read(&saved, reader_u32(&saved));
		if (!saved.bad)
			p = find_or_add(c, &file, session, first_index);
		if (p != NULL)
			p->last_index = last_index;
	}
	c->pause_ms = CLOSES_FIRST_MS;
}
