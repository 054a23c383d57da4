/* Chooses the further directories of a batch, from the cached listing of their parent. */
#include "siblings.h"

#include "../../base/minmax.h"
#include "cache.h"

/* A walk has ended if none of the subdirectories has had a batch for this long. */
#define IDLE_MS 5000u
/* With fewer lookups since the first batch, a program has only picked a few files. */
#define LOOKUPS_MIN 8u

/* NULL: the parent of `dir` is not known. */
static struct subdirectory *find_subdirectory(struct siblings *s, uint64_t dir)
{
	struct subdirectory *d = &s->subdirectories[dir % SIBLINGS_SLOTS];

	return d->dir == dir && d->parent != 0 ? d : NULL;
}

static struct family *find_family(struct siblings *s, uint64_t dir)
{
	const struct subdirectory *d = find_subdirectory(s, dir);
	struct family *f = d != NULL ? &s->families[d->parent % SIBLINGS_SLOTS] : NULL;

	return f != NULL && f->parent == d->parent ? f : NULL;
}

void siblings_note_directory(struct siblings *s, uint64_t dir, uint64_t parent)
{
	struct subdirectory *d = &s->subdirectories[dir % SIBLINGS_SLOTS];

	if (d->dir != dir || d->parent != parent)
		*d = (struct subdirectory){.dir = dir, .parent = parent};
}

void siblings_note_lookup(struct siblings *s, uint64_t dir)
{
	struct family *f = find_family(s, dir);

	if (f != NULL)
		f->lookups++;
}

bool siblings_are_walked(struct siblings *s, uint64_t dir, enum batch_kind kind, uint64_t now_ms)
{
	const struct family *f = find_family(s, dir);

	return f != NULL && now_ms - f->batch_ms <= IDLE_MS && f->lookups >= LOOKUPS_MIN &&
	       f->passes[kind].last_dir != 0 && f->passes[kind].last_dir != dir;
}

static void note_batch(struct siblings *s, struct subdirectory *d, enum batch_kind kind,
                       uint64_t now_ms)
{
	struct family *f = &s->families[d->parent % SIBLINGS_SLOTS];

	if (f->parent != d->parent || now_ms - f->batch_ms > IDLE_MS)
		*f = (struct family){.parent = d->parent};
	f->batch_ms = d->batch_ms[kind] = now_ms;
	f->passes[kind].last_dir = d->dir;
}

/* Returns the number of names that a batch of `dir` would bring. 0: it needs none, or the cache does not know it. */
static uint64_t count_wanted_names(struct siblings *s, struct cache *c, uint64_t dir,
                                   enum batch_kind kind, uint64_t now_ms)
{
	const struct subdirectory *d = find_subdirectory(s, dir);
	const struct object_inode *n = cache_find_inode(c, dir);
	const bool had_batch =
	        d != NULL && d->batch_ms[kind] != 0 && now_ms - d->batch_ms[kind] <= IDLE_MS;

	if (n == NULL || had_batch || (kind == BATCH_OF_ATTRIBUTES && cache_has_all_names(c, dir)))
		return 0;
	return n->entries;
}

/* Extend the batch `ask` by up to WIRE_SIBLINGS_MAX siblings of its directory. The limits of a batch (prefetch.c) apply
 * to all its directories together. */
static void add_siblings(struct siblings *s, struct cache *c, enum batch_kind kind,
                         struct wire_prefetch *ask, uint64_t now_ms)
{
	struct family *f = find_family(s, ask->dir);
	struct family_pass *pass = &f->passes[kind];
	const struct fs_op list = {FS_OP_READDIR, FS_F_NAMES, f->parent,
	                           .list = {pass->after, FS_READ_BYTES_MAX}};
	const struct object_inode *own = cache_find_inode(c, ask->dir);
	struct fs_result listing;
	struct fs_dirent d;
	uint64_t names_left;

	if (own == NULL || own->entries > ask->names_max || !cache_answer(c, &list, &listing) ||
	    listing.err != 0)
		return;
	names_left = min_u64(ask->names_max - own->entries,
	                     f->lookups * PREFETCH_NAMES_PER_LOOKUP - pass->names);
	for (struct reader r = reader_of(listing.data, listing.data_len);
	     ask->n_siblings < WIRE_SIBLINGS_MAX && fs_dirent_next(&r, &d);
	     pass->after = d.cookie) {
		const uint64_t names = S_ISDIR(d.attr.mode)
		                               ? count_wanted_names(s, c, d.attr.ino, kind, now_ms)
		                               : 0;

		if (names == 0 ||
		    names > ask->names_max / 2) /* a large directory is worth its own round trip */
			continue;
		if (names > names_left)
			return;
		names_left -= names;
		pass->names += names;
		ask->siblings[ask->n_siblings++] = d.attr.ino;
	}
}

void siblings_extend_batch(struct siblings *s, struct cache *c, enum batch_kind kind,
                           struct wire_prefetch *ask, uint64_t now_ms)
{
	const bool are_walked = siblings_are_walked(s, ask->dir, kind, now_ms);
	struct subdirectory *d = find_subdirectory(s, ask->dir);

	if (d == NULL)
		return;
	note_batch(s, d, kind, now_ms);
	if (are_walked && ask->after == 0)
		add_siblings(s, c, kind, ask, now_ms);
}

void siblings_add_listings(struct siblings *s, struct cache *c, uint64_t dir,
                           struct wire_prefetch *ask, uint64_t now_ms)
{
	struct subdirectory *own = find_subdirectory(s, dir);
	const struct family *f = find_family(s, dir);
	const uint64_t last = f != NULL && now_ms - f->batch_ms <= IDLE_MS
	                              ? f->passes[BATCH_OF_LISTINGS].last_dir
	                              : 0;
	uint64_t names_left = ask->listed_names_max;
	struct fs_result listing;
	bool is_later = false;
	struct fs_dirent d;

	if (own == NULL)
		return;
	note_batch(s, own, BATCH_OF_LISTINGS, now_ms);
	if (last == 0 || last == dir ||
	    !cache_answer(c,
	                  &(struct fs_op){FS_OP_READDIR, FS_F_NAMES, own->parent,
	                                  .list.bytes_max = FS_READ_BYTES_MAX},
	                  &listing))
		return;
	for (struct reader r = reader_of(listing.data, listing.data_len);
	     ask->n_siblings < WIRE_SIBLINGS_MAX && fs_dirent_next(&r, &d);) {
		const struct object_inode *n =
		        is_later && S_ISDIR(d.attr.mode) ? cache_find_inode(c, d.attr.ino) : NULL;

		is_later |= d.attr.ino == dir;
		if (n == NULL || n->entries > min_u64(names_left, OBJECT_LISTED_NAMES_MAX) ||
		    cache_has_listing(c, d.attr.ino))
			continue;
		names_left -= n->entries;
		ask->siblings[ask->n_siblings++] = d.attr.ino;
	}
}
