/* Collects paths in an array. When the array is full, it is sorted and shrunk: paths are grouped by common
 * prefixes, and sibling groups get equal numbers of slots. So the many paths of a busy directory do not make
 * the summary less exact for other directories. */
#include "summary.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include "../../base/mem.h"

static struct fs_str path_of(const struct summary_entry *e)
{
	return (struct fs_str){e->path, e->len};
}

static void raise_indexes(struct summary_indexes *to, struct summary_indexes from)
{
	to->changed = MAX(to->changed, from.changed);
	to->deleted = MAX(to->deleted, from.deleted);
}

static int compare_entries(const void *left, const void *right)
{
	const struct summary_entry *a = left, *b = right;
	const int order = memcmp(a->path, b->path, MIN(a->len, b->len));

	return order != 0 ? order : (2 * a->len + a->is_prefix) - (2 * b->len + b->is_prefix);
}

static void sort_and_merge_equal(struct summary *sum)
{
	size_t last = 0;

	qsort(sum->at, sum->n, sizeof(*sum->at), compare_entries);
	for (size_t i = 1; i < sum->n; i++) {
		if (compare_entries(&sum->at[last], &sum->at[i]) == 0)
			raise_indexes(&sum->at[last].last, sum->at[i].last);
		else
			sum->at[++last] = sum->at[i];
	}
	sum->n = last + 1;
}

/* Count the entries whose paths have the same byte at the offset `depth` as the path of `first`. The entries from
 * `first` to `end` are sorted, so the matching ones come first. */
static size_t branch_size(const struct summary_entry *first, const struct summary_entry *end,
                          uint8_t depth)
{
	const struct summary_entry *e = first + 1;

	while (first->len > depth && e < end && e->path[depth] == first->path[depth])
		e++;
	return (size_t)(e - first);
}

/* Condense the `n` sorted entries at `first` into at most `places` entries, and append these to `out`. Where paths must
 * be merged, their common prefix replaces them. `first` may point into the array of `out`, at or after out->n. */
static void add_covering(struct summary *out, const struct summary_entry *first, size_t n,
                         size_t places)
{
	const struct summary_entry *end = first + n;
	struct summary_entry all = *first;
	size_t branches = 0, size;

	if (n <= places) {
		memmove(out->at + out->n, first, n * sizeof(*first));
		out->n += n;
		return;
	}
	all.is_prefix = true;
	for (all.len = 0; all.len < first->len && first->path[all.len] == end[-1].path[all.len];)
		all.len++;
	for (const struct summary_entry *e = first; e < end; e += branch_size(e, end, all.len))
		branches++;
	if (branches > places) {
		for (; first < end; first++)
			raise_indexes(&all.last, first->last);
		out->at[out->n++] = all;
		return;
	}
	for (const size_t full = out->n + places; branches > 0; first += size) {
		size = branch_size(first, end, all.len);
		add_covering(out, first, size, (full - out->n) / branches--);
	}
}

void summary_shrink(struct summary *sum)
{
	size_t n;

	if (sum->n <= SUMMARY_ENTRIES_MAX)
		return;
	sort_and_merge_equal(sum);
	n = sum->n;
	sum->n = 0;
	add_covering(sum, sum->at, n, SUMMARY_ENTRIES_MAX);
}

void summary_add(struct summary *sum, struct fs_str path, bool is_prefix,
                 struct summary_indexes last)
{
	struct summary_entry *e;

	if (sum->n == (size_t)3 * SUMMARY_ENTRIES_MAX)
		summary_shrink(sum);
	sum->at = mem_grow(sum->at, &sum->cap, sum->n + 1, sizeof(*sum->at));
	e = &sum->at[sum->n++];
	e->last = last;
	e->len = (uint8_t)MIN(path.len, SUMMARY_PATH_BYTES);
	e->is_prefix = is_prefix || e->len < path.len;
	if (e->len > 0)
		memcpy(e->path, path.p, e->len);
}

void summary_forget(struct summary *sum, raft_index upto)
{
	size_t kept = 0;

	sum->unknown = MAX(sum->unknown, upto);
	for (size_t i = 0; i < sum->n; i++)
		if (sum->at[i].last.changed > upto)
			sum->at[kept++] = sum->at[i];
	sum->n = kept;
}

static bool is_in_range(const struct summary_entry *e, const struct etcd_range *range)
{
	if (e->is_prefix)
		return etcd_range_overlaps(range, path_of(e));
	return etcd_range_shows(range, path_of(e), ETCD_BARE) != ETCD_NO_KEY ||
	       etcd_range_shows(range, path_of(e), ETCD_SLASH) != ETCD_NO_KEY;
}

struct summary_indexes summary_find(const struct summary *sum, const struct etcd_range *range)
{
	struct summary_indexes last = {sum->unknown, sum->unknown};

	for (size_t i = 0; i < sum->n; i++)
		if (is_in_range(&sum->at[i], range))
			raise_indexes(&last, sum->at[i].last);
	return last;
}
