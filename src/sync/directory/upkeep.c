#include "upkeep.h"

#include <errno.h>
#include <sys/statvfs.h>
#include "writer.h"

#define BLOCK_BYTES 4096u

/* ---- preparing for a rollback ---- */

struct cost {
	uint64_t bytes, inodes;
};

static void add_cost(struct cost *cost, uint64_t size)
{
	cost->bytes += (size / BLOCK_BYTES + 1) * BLOCK_BYTES;
	cost->inodes++;
}

/* Add to `cost` the disk space needed to change the local directory from the files in `from` to those in `to`. Also
 * verify the stored contents of each file that the change would write. */
static int price_change(struct view *v, const struct manifest *from, const struct manifest *to,
                        struct cost *cost)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < to->n; i++) {
		if (entry_is_equal(&to->at[i], manifest_find(from, to->at[i].path)))
			continue;
		add_cost(cost, to->at[i].data.size);
		rc = copies_heal(&v->copies, &to->at[i], v->state->dir_fd);
	}
	return rc;
}

int upkeep_prepare_change(struct view *v, uint64_t shown, uint64_t next)
{
	struct copies *c = &v->copies;
	const struct manifest *files = copies_get_files(c, next);
	struct cost forth = {0}, back = {0};
	struct statvfs fs;
	int rc;

	if (manifest_is_equal(copies_get_files(c, shown), files))
		return 0;
	rc = price_change(v, copies_get_files(c, shown), files, &forth);
	for (size_t i = 0; rc == 0 && i < c->n; i++)
		if (c->at[i].number != next && c->at[i].number != COPY_RETIRED)
			rc = price_change(v, files, &c->at[i].files, &back);
	for (size_t i = 0; !v->state->is_shared && i < files->n; i++)
		if (entry_is_dir(&files->at[i])) /* an exchange creates each directory again */
			add_cost(&forth, 0);
	if (rc == 0 && fstatvfs(c->pack.fd, &fs) == 0 && fs.f_files > 0 &&
	    fs.f_favail < forth.inodes)
		rc = -ENOSPC;
	/* Check that the disk has room for the change and its rollback by allocating that much space. statvfs(2) cannot
	 * tell, because it ignores quotas. */
	if (rc == 0)
		rc = pack_set_reserve(&c->pack, forth.bytes + back.bytes);
	if (rc == 0)
		c->rollback_bytes = back.bytes;
	(void)pack_set_reserve(&c->pack, c->rollback_bytes);
	return rc;
}

bool upkeep_heal(struct view *v, uint64_t copy)
{
	const struct manifest *files = copies_get_files(&v->copies, copy);

	if (files->n > 0 && price_change(v, &(struct manifest){0}, files, &(struct cost){0}) == 0)
		return true;
	copies_retire(&v->copies, copy);
	return false;
}

int upkeep_adopt_dir(struct view *v)
{
	struct copies *c = &v->copies;
	struct manifest files = {0};
	int rc = view_survey(v);
	const bool has_version = view_has_version(v);

	for (size_t i = 0; rc == 0 && has_version && i < v->found.n; i++) {
		struct entry e = v->found.at[i];
		const struct entry *own = copies_find_own(c, e.path);

		e.is_borrowed = own == NULL;
		if (entry_is_dir(&e) ||
		    (own != NULL && (S_ISREG(e.attr.mode) || S_ISLNK(e.attr.mode))))
			manifest_add_copy(&files, &e);
	}
	if (rc != 0 || (has_version && (rc = copies_import(c, 0, &files, v->state->dir_fd)) != 0))
		return rc;
	for (size_t i = 0; i < c->n; i++) {
		c->at[i].is_in_dir = has_version && c->at[i].number == 0;
		c->at[i].number = c->at[i].is_in_dir ? 0 : COPY_RETIRED;
	}
	return 0;
}

/* ---- erasing ---- */

/* Remove the `erased` files from the local directory first, and then from the stored version `number`. In this order,
 * an interrupted attempt can be repeated, because the stored version still lists the files that may remain in the
 * directory. */
static int erase_listed(struct view *v, uint64_t number, const struct manifest *erased,
                        struct manifest *kept)
{
	struct copies *c = &v->copies;
	const bool is_shown = copies_find(c, number)->is_in_dir;
	const struct change removal = {erased, &(struct manifest){0}, c, .keeps_strangers = true};
	struct writer w = {&removal, v->state->dir_fd, WRITER_FLUSH_EACH, .successors = -1};
	int rc = is_shown && view_has_version(v) ? writer_update(&w) : 0;

	if (rc == 0) {
		/* Forget the free gaps in the state file, so that new data goes to the preallocated space at the end of
		 * the file. A gap may have no disk blocks (a hole), so writing there could fail on a full disk. */
		c->pack.gaps.n = 0;
		rc = copies_add(c, number, kept);
	}
	if (rc == 0 && is_shown) {
		copies_find(c, number)->is_in_dir = true;
		copies_note_shown(c, number);
	}
	return rc != 0 ? rc : copies_sweep(c);
}

int upkeep_erase_files(struct view *v, uint64_t copy,
                       bool (*is_destroyed)(void *arg, const char *path), void *arg)
{
	const struct manifest *files = copies_get_files(&v->copies, copy);
	struct manifest kept = {0}, erased = {0};
	int rc;

	for (size_t i = 0; i < files->n; i++) {
		const struct entry *e = &files->at[i];

		manifest_add_copy(!entry_is_dir(e) && is_destroyed(arg, e->path) ? &erased : &kept,
		                  e);
	}
	rc = erased.n > 0 ? erase_listed(v, copy, &erased, &kept) : 0;
	manifest_free(&kept);
	manifest_free(&erased);
	return rc;
}
