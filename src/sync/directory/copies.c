#include "copies.h"

#include <errno.h>
#include <stdlib.h>
#include "../../base/err.h"
#include "../../base/no_room.h"
#include "../report.h"

/* The minimum disk space that is preallocated for the state file. After `raftctl destroy` has erased a file, sync must
 * rewrite the file lists of its stored versions. This space makes that possible even on a full disk. */
#define RESERVE_BYTES_MIN (16u << 10)

static_assert(SYNC_REPORT_BYTES_MAX + (COPIES_MAX + 1) * 64 <= PACK_ROOT_BYTES_MAX,
              "the largest root record must fit into the pack");

static const struct manifest no_files;

/* ---- the root record of the state file ---- */

static bool is_needed(const struct copy *copy)
{
	return copy->number != COPY_RETIRED || copy->is_in_dir;
}

static void put_root(struct buf *out, const struct copies *c)
{
	buf_put_u32(out, (uint32_t)c->report.len);
	buf_put(out, c->report.data, c->report.len);
	buf_put_u32(out, c->uid);
	buf_put_u64(out, c->key);
	buf_put_u64(out, c->dir_id);
	buf_put_u64(out, c->spare_id);
	buf_put_u32(out, c->closed.mode);
	buf_put_u32(out, c->closed.uid);
	buf_put_u32(out, c->closed.gid);
	buf_put_u64(out, c->rollback_bytes);
	buf_put_u64(out, c->reloaded_hash);
	buf_put_u8(out, c->was_damaged);
	for (const struct copy *copy = c->at; copy < c->at + c->n; copy++) {
		if (!is_needed(copy))
			continue;
		buf_put_u64(out, copy->number);
		buf_put_u8(out, copy->is_in_dir);
		blob_put(out, copy->files.pages.at[copy->files.pages.n - 1]);
	}
}

static int get_root(struct reader *r, struct copies *c)
{
	const uint32_t len = reader_u32(r);
	const uint8_t *report = reader_bytes(r, len);

	if (report != NULL && len <= SYNC_REPORT_BYTES_MAX)
		buf_put(&c->report, report, len);
	c->uid = reader_u32(r);
	c->key = reader_u64(r);
	c->dir_id = reader_u64(r);
	c->spare_id = reader_u64(r);
	c->closed.mode = reader_u32(r);
	c->closed.uid = reader_u32(r);
	c->closed.gid = reader_u32(r);
	c->rollback_bytes = reader_u64(r);
	c->reloaded_hash = reader_u64(r);
	c->was_damaged = reader_u8(r) != 0;
	while (!r->bad && reader_left(r) > 0 && c->n < COPIES_MAX) {
		struct copy *copy = &c->at[c->n];
		int rc;

		copy->number = reader_u64(r);
		copy->is_in_dir = reader_u8(r) != 0;
		rc = manifest_load(&copy->files, blob_get(r), &c->pack);
		if (rc != 0 && rc != RFS_ECORRUPT)
			return rc;
		c->was_damaged |= rc != 0;
		c->n += rc == 0;
	}
	return 0;
}

static void find_free_space(struct copies *c)
{
	struct blobs used = {0};

	for (const struct copy *copy = c->at; copy < c->at + c->n; copy++) {
		for (size_t i = 0; i < copy->files.n; i++)
			blobs_add(&used, copy->files.at[i].data);
		for (size_t i = 0; i < copy->files.pages.n; i++)
			blobs_add(&used, copy->files.pages.at[i]);
	}
	pack_set_used(&c->pack, &used);
	free(used.at);
}

int copies_open(struct copies *c, int fd)
{
	struct reader r;
	int rc;

	*c = (struct copies){0};
	rc = pack_open(&c->pack, fd, &c->committed);
	c->was_damaged = rc == RFS_ECORRUPT;
	r = reader_of(c->committed.data, c->committed.len);
	if (rc == 0 && (rc = get_root(&r, c)) == 0)
		find_free_space(c);
	return rc == RFS_ECORRUPT ? 0 : rc;
}

void copies_free(struct copies *c)
{
	while (c->n > 0)
		manifest_free(&c->at[--c->n].files);
	buf_free(&c->report);
	buf_free(&c->committed);
	pack_close(&c->pack);
}

int copies_commit(struct copies *c)
{
	SCOPED(buf_free) struct buf root = {0};
	int rc = 0;

	put_root(&root, c);
	if (fs_str_cmp(fs_str_of_buf(&root), fs_str_of_buf(&c->committed)) != 0)
		rc = pack_commit(&c->pack, &root);
	/* On a copy-on-write file system, even overwriting needs free space. If the disk is full, release the
	 * preallocated space of the state file, and retry. */
	if (is_no_room(rc) && pack_set_reserve(&c->pack, 0) == 0)
		rc = pack_commit(&c->pack, &root);
	buf_clear(&c->committed);
	if (rc == 0)
		buf_move(&c->committed, &root);
	return rc;
}

static void forget_unneeded(struct copies *c)
{
	size_t kept = 0;

	for (size_t i = 0; i < c->n; i++) {
		if (is_needed(&c->at[i]))
			c->at[kept++] = c->at[i];
		else
			manifest_free(&c->at[i].files);
	}
	c->n = kept;
}

int copies_sweep(struct copies *c)
{
	int rc;

	forget_unneeded(c);
	if (c->n <= 1)
		c->rollback_bytes = 0;
	if ((rc = copies_commit(c)) != 0)
		return rc;
	find_free_space(c);
	rc = pack_sweep(&c->pack);
	(void)pack_set_reserve(&c->pack, RESERVE_BYTES_MIN + c->rollback_bytes);
	return rc;
}

/* ---- looking up copies and entries ---- */

struct copy *copies_find(struct copies *c, uint64_t number)
{
	for (size_t i = c->n; i-- > 0;)
		if (c->at[i].number == number)
			return &c->at[i];
	return NULL;
}

const struct manifest *copies_get_files(struct copies *c, uint64_t number)
{
	const struct copy *copy = copies_find(c, number);

	return copy != NULL ? &copy->files : &no_files;
}

size_t copies_count_in_dir(const struct copies *c)
{
	size_t n = 0;

	for (size_t i = 0; i < c->n; i++)
		n += c->at[i].is_in_dir;
	return n;
}

const struct entry *copies_find_own(const struct copies *c, const char *path)
{
	for (size_t i = 0; i < c->n; i++) {
		const struct entry *e =
		        c->at[i].is_in_dir ? manifest_find(&c->at[i].files, path) : NULL;

		if (e != NULL && !e->is_borrowed)
			return e;
	}
	return NULL;
}

/* Look up `path` in the stored version `copy`, so that the caller can reuse the file's stored contents. Returns NULL if
 * `copy` is no longer in use (COPY_RETIRED), because its contents may be damaged. */
static const struct entry *find_reusable(const struct copy *copy, const char *path)
{
	return copy->number != COPY_RETIRED ? manifest_find(&copy->files, path) : NULL;
}

const struct entry *copies_find_stamp(const struct copies *c, const struct entry *e)
{
	for (size_t i = 0; i < c->n; i++) {
		const struct entry *old = find_reusable(&c->at[i], e->path);

		if (old != NULL && old->stamp == e->stamp)
			return old;
	}
	return NULL;
}

const struct entry *copies_find_contents(const struct copies *c, const struct entry *e)
{
	for (size_t i = 0; i < c->n; i++) {
		const struct entry *old = find_reusable(&c->at[i], e->path);

		if (old != NULL && blob_is_equal(old->data, e->data))
			return old;
	}
	return NULL;
}

/* ---- adding and changing copies ---- */

void copies_retire(struct copies *c, uint64_t number)
{
	struct copy *copy = copies_find(c, number);

	if (copy != NULL)
		copy->number = COPY_RETIRED;
}

bool copies_merge_if_equal(struct copies *c, uint64_t newer, uint64_t older)
{
	struct copy *a = copies_find(c, newer), *b = copies_find(c, older);
	struct manifest files;

	if (a == NULL || b == NULL || !manifest_is_equal(&a->files, &b->files))
		return false;
	files = a->files;
	a->files = b->files;
	b->files = files;
	return true;
}

void copies_note_shown(struct copies *c, uint64_t number)
{
	for (size_t i = 0; i < c->n; i++)
		c->at[i].is_in_dir &= c->at[i].number == number;
}

int copies_add(struct copies *c, uint64_t number, struct manifest *files)
{
	const struct manifest *base;
	int rc;

	forget_unneeded(c);
	base = copies_get_files(c, number);
	if (base->n == 0 && c->n > 0)
		base = &c->at[c->n - 1].files;
	rc = c->n < COPIES_MAX ? manifest_save(files, base, &c->pack) : -EOVERFLOW;
	if (rc == 0) {
		copies_retire(c, number);
		c->at[c->n++] = (struct copy){number, .files = *files};
		*files = (struct manifest){0};
	}
	manifest_free(files);
	return rc;
}

static int write_local_file(struct pack_writer w, const struct entry *e, int top)
{
	const int parent = disk_open_parent(top, e->path);
	const int rc = parent < 0 ? parent
	                          : disk_read(parent, disk_last_name(e->path), e->attr.mode,
	                                      pack_write, &w);

	disk_close(parent);
	return rc == 0 && !blob_is_equal(w.blob, e->data) ? -EAGAIN : rc;
}

int copies_import(struct copies *c, uint64_t number, struct manifest *files, int top)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < files->n; i++) {
		struct entry *e = &files->at[i];
		const struct entry *same = copies_find_contents(c, e);
		const struct pack_writer w = pack_begin(&c->pack, same != NULL ? 0 : e->data.size);

		e->stamp = 0;
		e->attr.mode &= S_IFMT | 01777;
		e->data.offset = same != NULL ? same->data.offset : w.blob.offset;
		if (w.size_max > 0)
			rc = write_local_file(w, e, top);
	}
	if (rc != 0)
		manifest_free(files);
	return rc != 0 ? rc : copies_add(c, number, files);
}

int copies_heal(struct copies *c, const struct entry *e, int top)
{
	const struct pack_writer w = {&c->pack, {.offset = e->data.offset}, e->data.size};
	const int rc = pack_read(&c->pack, e->data, NULL, NULL);

	return rc != RFS_ECORRUPT ? rc : write_local_file(w, e, top) == 0 ? 0 : rc;
}
