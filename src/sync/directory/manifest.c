#include "manifest.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../../base/err.h"
#include "../../base/mem.h"
#include "../../base/text.h"
#include "../../model/name.h"

/* manifest_save() stores the entries in groups, called pages. A page has this many entries on average. */
#define PAGE_ENTRIES 64u

void manifest_add(struct manifest *m, struct entry e)
{
	m->at = mem_grow(m->at, &m->cap, m->n + 1, sizeof(e));
	m->at[m->n++] = e;
}

void manifest_add_copy(struct manifest *m, const struct entry *e)
{
	manifest_add(m, *e);
	m->at[m->n - 1].path = mem_strdup(e->path);
}

void manifest_free(struct manifest *m)
{
	for (size_t i = 0; i < m->n; i++)
		free(m->at[i].path);
	free(m->at);
	free(m->pages.at);
	*m = (struct manifest){0};
}

/* ---- comparing ---- */

static int rank_byte(char c)
{
	return c == '\0' ? -1 : c == '/' ? 0 : (unsigned char)c;
}

static int compare_with_entry(const void *path, const void *entry)
{
	const char *a = path, *b = ((const struct entry *)entry)->path;

	while (*a == *b && *a != '\0')
		a++, b++;
	return rank_byte(*a) - rank_byte(*b);
}

static int compare_entries(const void *a, const void *b)
{
	return compare_with_entry(((const struct entry *)a)->path, b);
}

void manifest_sort(struct manifest *m)
{
	if (m->n > 0)
		qsort(m->at, m->n, sizeof(*m->at), compare_entries);
}

struct entry *manifest_find(const struct manifest *m, const char *path)
{
	return m->n > 0 ? bsearch(path, m->at, m->n, sizeof(*m->at), compare_with_entry) : NULL;
}

struct entry *manifest_find_parent(const struct manifest *m, const char *path)
{
	const char *slash = strrchr(path, '/');
	SCOPED(mem_free_text)
	char *parent = mem_strndup(path, slash != NULL ? (size_t)(slash - path) : 0);
	struct entry *e = path[0] != '\0' ? manifest_find(m, parent) : NULL;

	return e;
}

bool entry_is_dir(const struct entry *e)
{
	return e != NULL && S_ISDIR(e->attr.mode);
}

bool entry_is_equal(const struct entry *a, const struct entry *b)
{
	if (a == NULL || b == NULL)
		return false;
	if (a->is_borrowed || b->is_borrowed)
		return entry_is_dir(a) && entry_is_dir(b);
	return a->attr.mode == b->attr.mode && a->attr.uid == b->attr.uid &&
	       a->attr.gid == b->attr.gid && blob_is_equal(a->data, b->data);
}

bool entry_contains(const struct entry *dir, const char *path)
{
	return dir != NULL && text_has_prefix(path, dir->path) && path[strlen(dir->path)] == '/';
}

bool manifest_is_equal(const struct manifest *a, const struct manifest *b)
{
	for (size_t i = 0; a->n == b->n && i < a->n; i++)
		if (strcmp(a->at[i].path, b->at[i].path) != 0 ||
		    !entry_is_equal(&a->at[i], &b->at[i]))
			return false;
	return a->n == b->n;
}

/* ---- saving and loading ---- */

static void put_entry(struct buf *out, const struct entry *e)
{
	buf_put_varint(out, strlen(e->path));
	buf_put(out, e->path, strlen(e->path));
	buf_put_varint(out, e->attr.mode);
	buf_put_varint(out, e->attr.uid);
	buf_put_varint(out, e->attr.gid);
	blob_put(out, e->data);
	buf_put_u64(out, e->stamp);
	buf_put_varint(out, e->source_mode);
	buf_put_u8(out, e->is_borrowed);
}

/* Whether `e` may be appended to `m`: its name is valid, its parent is already listed, and the entries stay sorted.
 * This ensures that no path from the state file can lead out of the local directory. */
static bool can_follow(const struct manifest *m, const struct entry *e)
{
	if (m->n == 0)
		return e->path[0] == '\0' && entry_is_dir(e);
	return e->path[0] != '/' && fs_name_check(fs_str_of(disk_last_name(e->path))) == 0 &&
	       entry_is_dir(manifest_find_parent(m, e->path)) &&
	       compare_entries(&m->at[m->n - 1], e) < 0;
}

static void get_entry(struct reader *r, struct manifest *m)
{
	const size_t len = reader_varint(r);
	const char *path = (const char *)reader_bytes(r, len);
	struct entry e = {.path = path != NULL ? mem_strndup(path, len) : mem_strdup("")};

	e.attr.mode = (uint32_t)reader_varint(r) & (S_IFMT | 01777);
	e.attr.uid = (uint32_t)reader_varint(r);
	e.attr.gid = (uint32_t)reader_varint(r);
	e.data = blob_get(r);
	e.stamp = reader_u64(r);
	e.source_mode = (uint32_t)reader_varint(r);
	e.is_borrowed = reader_u8(r) != 0;
	r->bad |= !can_follow(m, &e);
	manifest_add(m, e);
}

static int save_page(struct manifest *m, const struct blobs *known, struct pack *p,
                     const struct buf *page)
{
	struct blob contents = {0};
	struct pack_writer w;
	int rc;

	(void)blob_hash(page->data, page->len, &contents);
	for (size_t i = 0; i < known->n; i++) {
		if (blob_is_equal(known->at[i], contents)) {
			blobs_add(&m->pages, known->at[i]);
			return 0;
		}
	}
	w = pack_begin(p, page->len);
	rc = pack_write(page->data, page->len, &w);
	blobs_add(&m->pages, w.blob);
	return rc;
}

/* The entries are stored in groups, called pages. A page ends after each entry whose path hash is a multiple of
 * PAGE_ENTRIES, and not after a fixed number of entries. So inserting an entry does not change the later pages, and
 * they can be shared with the older manifest `base`. */
int manifest_save(struct manifest *m, const struct manifest *base, struct pack *p)
{
	SCOPED(buf_free) struct buf page = {0};
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < m->n; i++) {
		const char *path = m->at[i].path;

		put_entry(&page, &m->at[i]);
		if (i + 1 == m->n || XXH3_64bits(path, strlen(path)) % PAGE_ENTRIES == 0) {
			rc = save_page(m, &base->pages, p, &page);
			buf_clear(&page);
		}
	}
	for (size_t i = 0; i < m->pages.n; i++)
		blob_put(&page, m->pages.at[i]);
	if (rc == 0)
		rc = save_page(m, &base->pages, p, &page);
	return rc;
}

int manifest_load(struct manifest *m, struct blob last_page, const struct pack *p)
{
	SCOPED(buf_free) struct buf page = {0};
	int rc = pack_read_whole(p, last_page, &page);
	struct reader r = reader_of(page.data, page.len);

	while (rc == 0 && !r.bad && reader_left(&r) > 0)
		blobs_add(&m->pages, blob_get(&r));
	for (size_t i = 0; rc == 0 && !r.bad && i < m->pages.n; i++) {
		rc = pack_read_whole(p, m->pages.at[i], &page);
		for (r = reader_of(page.data, page.len); rc == 0 && !r.bad && reader_left(&r) > 0;)
			get_entry(&r, m);
	}
	blobs_add(&m->pages, last_page);
	if (rc == 0 && (r.bad || m->n == 0))
		rc = RFS_ECORRUPT;
	if (rc != 0)
		manifest_free(m);
	return rc;
}
