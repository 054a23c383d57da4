/* Searches the cached listing of a directory. */
#include "whole_listing.h"

/* Each lookup of an absent name searches the listing. In a larger directory, a cached ENOENT is much faster. */
#define SEARCHED_NAMES_MAX 256u

void whole_listing_answer(struct fs_str listing, const struct fs_op *op, struct fs_result *res)
{
	struct reader r = reader_of(listing.p, listing.len);
	size_t from = 0, to = 0;
	struct fs_dirent d;

	if (op->list.after == 0 && listing.len <= op->list.bytes_max)
		to = listing.len;
	while (to < listing.len && fs_dirent_next(&r, &d)) {
		const size_t end = listing.len - reader_left(&r);

		if (d.cookie <= op->list.after)
			from = end;
		else if (to > from && end - from > op->list.bytes_max)
			break;
		to = end;
	}
	res->data = listing.p + from;
	res->data_len = (uint32_t)(to - from);
	res->value = to == listing.len;
}

bool whole_listing_lacks(struct fs_str listing, const struct object_inode *dir, struct fs_str name)
{
	struct reader r = reader_of(listing.p, listing.len);
	struct fs_dirent d;
	uint64_t n = 0;

	if (dir->entries > SEARCHED_NAMES_MAX)
		return false;
	for (; fs_dirent_next(&r, &d); n++)
		if (fs_str_cmp(d.name, name) == 0)
			return false;
	return n == dir->entries; /* otherwise the listing hides names */
}
