/* Stores the entries of a directory in the mount's local copy of the files. They are split into pages of about 8 KiB,
 * so that a change rewrites only one page. */
#include "copy_listing.h"

#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"

/* The target size of a page of directory entries. A page grows beyond it if less than this would be left for the next
 * page, or to keep names with the same hash together. */
#define PAGE_BYTES 8192u

/* A part of a directory's listing. A page is never empty. Entries whose names have the same hash (a group) are always
 * in the same page. */
struct copy_listing_page {
	uint64_t first_group;
	uint8_t *entries;
	size_t len;
};

struct copy_listing_name {
	struct fs_str text; /* points into the entries of one of the listing's pages */
	uint64_t ino;
};

/* ---- splitting the entries into pages ---- */

/* Returns the index of the page in which names with the hash `group` belong, or 0 if the listing has no pages. */
static size_t find_page(const struct copy_listing *l, uint64_t group)
{
	size_t low = 0, high = l->n_pages;

	while (high - low > 1) {
		size_t middle = low + (high - low) / 2;

		if (l->pages[middle].first_group <= group)
			low = middle;
		else
			high = middle;
	}
	return low;
}

/* Copy the first directory entries of `rest` into a new page, and advance `rest` past them. `rest` must not be
 * empty. */
static struct copy_listing_page cut_page(struct reader *rest)
{
	const uint8_t *begin = rest->p;
	struct copy_listing_page page = {0};
	struct reader ahead = *rest;
	struct fs_dirent d;
	uint64_t group = 0;

	while (fs_dirent_next(&ahead, &d)) {
		if (page.len == 0)
			page.first_group = copy_listing_group_of(d.cookie);
		else if (page.len >= PAGE_BYTES && reader_left(rest) >= PAGE_BYTES &&
		         copy_listing_group_of(d.cookie) != group)
			break;
		group = copy_listing_group_of(d.cookie);
		*rest = ahead;
		page.len = (size_t)(rest->p - begin);
	}
	page.entries = mem_dup(begin, page.len);
	return page;
}

static void insert_pages(struct copy_listing *l, size_t at, struct reader entries)
{
	l->bytes += reader_left(&entries);
	for (; reader_left(&entries) > 0; at++) {
		l->pages = mem_grow(l->pages, &l->cap_pages, l->n_pages + 1, sizeof(*l->pages));
		memmove(&l->pages[at + 1], &l->pages[at], (l->n_pages++ - at) * sizeof(*l->pages));
		l->pages[at] = cut_page(&entries);
	}
}

static void remove_page(struct copy_listing *l, size_t at)
{
	l->bytes -= l->pages[at].len;
	free(l->pages[at].entries);
	memmove(&l->pages[at], &l->pages[at + 1], (--l->n_pages - at) * sizeof(*l->pages));
}

/* ---- changes ---- */

void copy_listing_fill(struct copy_listing *l, struct reader entries)
{
	insert_pages(l, 0, entries);
}

void copy_listing_replace(struct copy_listing *l, uint64_t group, struct reader entries,
                          struct buf *removed)
{
	size_t at = find_page(l, group);
	SCOPED(buf_free) struct buf page = {0}, later = {0};
	struct fs_dirent d;

	if (l->n_pages > 0) {
		struct reader old = reader_of(l->pages[at].entries, l->pages[at].len);

		while (fs_dirent_next(&old, &d))
			if (copy_listing_group_of(d.cookie) == group)
				fs_dirent_put(removed, &d);
			else
				fs_dirent_put(d.cookie < group ? &page : &later, &d);
		remove_page(l, at);
	}
	buf_put(&page, entries.p, reader_left(&entries));
	buf_put(&page, later.data, later.len);
	insert_pages(l, at, reader_of(page.data, page.len));
	free(l->by_name);
	l->by_name = NULL;
	l->n_names = 0;
}

void copy_listing_free(struct copy_listing *l)
{
	while (l->n_pages > 0)
		remove_page(l, l->n_pages - 1);
	free(l->pages);
	free(l->by_name);
	*l = (struct copy_listing){0};
}

/* ---- reads ---- */

struct copy_listing_cursor copy_listing_seek(const struct copy_listing *l, uint64_t after)
{
	return (struct copy_listing_cursor){.listing = l,
	                                    .next_page = find_page(l, copy_listing_group_of(after)),
	                                    .rest = reader_of(NULL, 0),
	                                    .after = after};
}

bool copy_listing_next(struct copy_listing_cursor *at, struct fs_dirent *d)
{
	const struct copy_listing *l = at->listing;

	for (;; at->next_page++) {
		while (fs_dirent_next(&at->rest, d))
			if (d->cookie > at->after)
				return true;
		if (at->next_page == l->n_pages)
			return false;
		at->rest = reader_of(l->pages[at->next_page].entries, l->pages[at->next_page].len);
	}
}

static int compare_names(const void *a, const void *b)
{
	return fs_str_cmp(((const struct copy_listing_name *)a)->text,
	                  ((const struct copy_listing_name *)b)->text);
}

static void sort_names(struct copy_listing *l)
{
	struct copy_listing_cursor at = copy_listing_seek(l, 0);
	struct fs_dirent d;
	size_t cap = 0;

	while (copy_listing_next(&at, &d)) {
		l->by_name = mem_grow(l->by_name, &cap, l->n_names + 1, sizeof(*l->by_name));
		l->by_name[l->n_names++] = (struct copy_listing_name){d.name, d.attr.ino};
	}
	if (l->by_name != NULL)
		qsort(l->by_name, l->n_names, sizeof(*l->by_name), compare_names);
}

uint64_t copy_listing_find(struct copy_listing *l, struct fs_str name)
{
	const struct copy_listing_name wanted = {.text = name}, *found = NULL;

	if (l->by_name == NULL)
		sort_names(l);
	if (l->by_name != NULL)
		found = bsearch(&wanted, l->by_name, l->n_names, sizeof(wanted), compare_names);
	return found != NULL ? found->ino : 0;
}
