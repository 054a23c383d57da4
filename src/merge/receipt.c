/* Records a finished merge in a *receipt*. Without the receipt, a second merge of the same backup would restore files
 * that were deleted after the first merge, and a merge of a newer backup would take the first merge's writes for changes
 * of the cluster.
 *
 * The receipt is an extended attribute of the root directory. The attribute's name ends with the backup's epoch
 * (roster/split.h), a number that is the same for all nodes on the backup's side of the split. Its value is:
 *
 *   3 x 8 bytes  `after`, `upto` and `at` of struct merge_receipt. Releases up to 1.2.0 write and read only these.
 *   varints      the number of epochs in the backup's log; for each, the newest first: the epoch, and the term and the
 *                index of its last entry
 *   varint       the number of conflicts; then the hash of each path, 4 bytes
 *   varints      up to the end, for each struct merge_copy that fits: the differences of its four numbers from those of
 *                the previous one, in zigzag encoding
 *
 * While a merge runs, the attribute PENDING_NAME has the epoch, and the hashes of the paths that it leaves empty or
 * half-changed for a moment. After an interruption, the next merge does not take these states for changes of the
 * cluster. If they do not all fit, it names the remaining ones as conflicts. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../base/text.h"
#include "../store/store.h"
#include "merge_priv.h"

#define PENDING_NAME MERGE_RECEIPT_PREFIX "pending"
#define NAME_BYTES   (sizeof(MERGE_RECEIPT_PREFIX) + 20)
#define HEAD_BYTES   24u
/* All attributes of the root directory share 128 KiB. */
#define VALUE_BYTES_MAX (48u << 10)
#define HASHES_MAX      4096u
#define COPY_NUMBERS    4u

/* ---- lists of paths ---- */

static uint32_t hash_path(const char *key)
{
	return (uint32_t)XXH3_64bits(key, strlen(key));
}

static void read_hashes(struct reader *r, uint64_t n, struct buf *hashes)
{
	while (n-- > 0 && !r->bad)
		buf_put_u64(hashes, reader_u32(r));
	if (hashes->len > 0)
		qsort(hashes->data, hashes->len / 8, 8, compare_u64_items);
}

static bool has_path(const struct buf *hashes, const struct tree_name *name)
{
	const uint64_t hash = hash_path(merge_key_of(name));

	return hashes->len > 0 &&
	       bsearch(&hash, hashes->data, hashes->len / 8, 8, compare_u64_items) != NULL;
}

bool merge_is_open_conflict(const struct merge *m, struct merge_path p)
{
	return has_path(&m->receipt.conflicts, merge_name_of(p)) &&
	       (p.cluster == NULL || p.cluster->file->attr.version <= m->receipt.at);
}

bool merge_is_pending(const struct merge *m, const struct tree_name *name)
{
	return has_path(&m->receipt.pending, name);
}

/* ---- logs ---- */

/* The last entry of a backup's log in each epoch, the newest epoch first. */
struct lineage {
	struct lineage_end {
		uint64_t epoch;
		struct raft_pos pos;
	} ends[SPLIT_EPOCHS_MAX + 1];
	size_t n;
};

static struct lineage trace_lineage(const struct merge *m)
{
	struct lineage l = {{{m->epoch, store_applied(m->store)}}, 1};
	const struct split_epoch *e;

	while (l.n <= SPLIT_EPOCHS_MAX &&
	       (e = split_find_epoch(&m->backup.roster.split, l.ends[l.n - 1].epoch)) != NULL)
		l.ends[l.n++] = (struct lineage_end){e->parent, e->end};
	return l;
}

/* What the log of the backup has in common with that of a merged one. */
struct overlap {
	uint64_t inherited; /* the backup has, or supersedes, the merged changes up to this index */
	uint64_t
	        settled; /* the merged log has, or supersedes, the backup's changes up to this index */
};

/* Two logs that end in the same term agree as far as both go. Otherwise the one with the lower term may end in entries
 * that were never committed, and the other log has different entries at their indexes (Raft paper, 5.3). */
static struct overlap find_overlap(const struct lineage *own, const struct lineage *merged)
{
	for (const struct lineage_end *a = own->ends; a < own->ends + own->n; a++) {
		for (const struct lineage_end *b = merged->ends; b < merged->ends + merged->n;
		     b++) {
			const uint64_t both = min_u64(a->pos.index, b->pos.index);

			if (a->epoch != b->epoch)
				continue;
			if (a->pos.term > b->pos.term)
				return (struct overlap){b->pos.index, 0};
			if (a->pos.term < b->pos.term && a == own->ends)
				return (struct overlap){both, a->pos.index};
			return (struct overlap){both, both};
		}
	}
	return (struct overlap){0};
}

/* ---- reading ---- */

static struct lineage read_lineage(struct reader *r)
{
	struct lineage l = {.n = min_u64(reader_varint(r), SPLIT_EPOCHS_MAX + 1)};

	for (struct lineage_end *e = l.ends; e < l.ends + l.n; e++) {
		e->epoch = reader_varint(r);
		e->pos.term = reader_varint(r);
		e->pos.index = reader_varint(r);
	}
	return l;
}

static void read_copies(struct reader *r, uint64_t inherited, struct merge_receipt *to)
{
	uint64_t n[COPY_NUMBERS] = {0};

	while (!r->bad && reader_left(r) > 0) {
		for (size_t i = 0; i < COPY_NUMBERS; i++) {
			const uint64_t zigzag = reader_varint(r);

			n[i] += zigzag >> 1 ^ -(zigzag & 1);
		}
		to->copies = mem_grow(to->copies, &to->cap_copies, to->n_copies + 1,
		                      sizeof(*to->copies));
		to->copies[to->n_copies] =
		        (struct merge_copy){n[0], n[1], n[2], n[3], n[1] <= inherited};
		to->n_copies += !r->bad;
	}
}

/* Add what the receipt in `r` says about the backup to m->receipt. */
static void read_receipt(struct merge *m, uint64_t epoch, struct reader r)
{
	const uint64_t after = reader_u64(&r), upto = reader_u64(&r), at = reader_u64(&r);
	const struct lineage own = trace_lineage(m);
	struct lineage merged = {{{epoch, {.index = upto, .term = own.ends[0].pos.term}}}, 1};
	struct merge_receipt *to = &m->receipt;
	struct overlap overlap;

	if (reader_left(&r) > 0)
		merged = read_lineage(&r);
	overlap = find_overlap(&own, &merged);
	if (r.bad || max_u64(overlap.inherited, overlap.settled) <= m->common)
		return;
	if (overlap.settled > to->upto) {
		to->after = after;
		to->upto = overlap.settled;
	}
	to->at = max_u64(to->at, at);
	if (reader_left(&r) > 0)
		read_hashes(&r, reader_varint(&r), &to->conflicts);
	read_copies(&r, overlap.inherited, to);
}

static int read_attribute(struct merge *m, const char *name)
{
	const struct fs_op op = {FS_OP_GETXATTR, .ino = FS_ROOT_INO, .xattr.name = fs_str_of(name)};
	struct fs_result res;
	struct reader r;
	uint64_t epoch;
	const int rc = merge_ask(&m->cluster, &op, &res);

	if (rc != 0)
		return merge_is_unavailable(rc) ? 0 : rc;
	r = reader_of(res.data, res.data_len);
	if (text_to_number(name + strlen(MERGE_RECEIPT_PREFIX), &epoch)) {
		read_receipt(m, epoch, r);
	} else if (strcmp(name, PENDING_NAME) == 0 && reader_u64(&r) == m->epoch) {
		m->receipt.is_interrupted = true;
		read_hashes(&r, reader_left(&r) / 4, &m->receipt.pending);
	}
	return 0;
}

int merge_read_receipts(struct merge *m)
{
	SCOPED(buf_free) struct buf names = {0};
	struct fs_result res;
	int rc = merge_ask(&m->cluster, &(struct fs_op){FS_OP_LISTXATTR, .ino = FS_ROOT_INO}, &res);

	if (rc != 0)
		return rc;
	buf_put(&names, res.data, res.data_len);
	buf_put_u8(&names, 0);
	for (size_t i = 0; rc == 0 && i < names.len; i += strlen((char *)names.data + i) + 1)
		if (text_has_prefix((char *)names.data + i, MERGE_RECEIPT_PREFIX))
			rc = read_attribute(m, (char *)names.data + i);
	return rc;
}

bool merge_is_settled(const struct merge *m, uint64_t index)
{
	return index > m->receipt.after && index <= m->receipt.upto;
}

/* ---- writing ---- */

static int set_attribute(const struct merge *m, const char *name, const void *value, size_t len)
{
	return merge_ask(&m->cluster,
	                 &(struct fs_op){FS_OP_SETXATTR, .ino = FS_ROOT_INO,
	                                 .xattr = {fs_str_of(name), value, (uint32_t)len}},
	                 NULL);
}

static void put_pending(struct buf *value, const struct tree_name *c)
{
	const bool is_vacated = merge_name(c)->verdict == MERGE_TAKE && !merge_is_in_place(c);

	if (value->len / 4 >= HASHES_MAX)
		return;
	if (is_vacated && (trees_is_dir(c) || merge_name(c)->twin != NULL))
		buf_put_u32(value, hash_path(c->key));
	else
		TREES_EACH_CHILD (child, c)
			put_pending(value, child);
}

static void put_successors(struct buf *value, struct tree_name *root)
{
	MERGE_EACH_IN_TREE (b, root)
		if (merge_name(b)->is_successor && merge_name(b)->verdict == MERGE_TAKE &&
		    value->len / 4 < HASHES_MAX)
			buf_put_u32(value, hash_path(b->key));
}

int merge_write_pending(const struct merge *m)
{
	SCOPED(buf_free) struct buf value = {0};
	int rc = 0;

	buf_put_u64(&value, m->epoch);
	for (size_t i = 0; i < m->receipt.pending.len / 8 && i < HASHES_MAX; i++)
		buf_put_u32(&value, (uint32_t)get_le64(m->receipt.pending.data + 8 * i));
	put_pending(&value, m->sides.present.root);
	put_successors(&value, m->sides.wanted.root);
	if (m->fit == MERGE_FITS && m->trees.n_steps > 0)
		rc = set_attribute(m, PENDING_NAME, value.data, value.len);
	return rc == -ENOSPC ? 0 : rc;
}

int merge_remove_pending(const struct merge *m)
{
	struct fs_op op = {FS_OP_GETXATTR, .ino = FS_ROOT_INO, .xattr.name = FS_STR(PENDING_NAME)};
	int rc = merge_ask(&m->cluster, &op, NULL);

	op.kind = FS_OP_REMOVEXATTR;
	if (rc == 0)
		rc = merge_ask(&m->cluster, &op, NULL);
	return rc == -ENODATA ? 0 : rc;
}

static bool is_same_everywhere(const struct tree_file *f)
{
	MERGE_EACH_NAME (name, f)
		if (merge_name(name)->verdict != MERGE_SAME || !merge_is_in_place(name))
			return false;
	return true;
}

/* List the directories or the other files that correspond to each other in `merged`, unless their inode numbers and
 * versions show that anyway. */
static void put_copies(struct buf *value, const struct merge *merged, bool wants_dirs,
                       uint64_t last[COPY_NUMBERS])
{
	MERGE_EACH_IN_TREE (name, merged->sides.wanted.root) {
		const struct tree_file *b = name->file, *c = b->counterpart;
		bool is_same;

		if (c == NULL || name != b->names || trees_is_dir(name) != wants_dirs ||
		    value->len >= VALUE_BYTES_MAX)
			continue;
		is_same = is_same_everywhere(b) && is_same_everywhere(c);
		if (b->attr.ino == c->attr.ino && !(is_same && merge_is_changed(merged, c)))
			continue;

		const uint64_t n[COPY_NUMBERS] = {b->attr.ino, b->attr.version, c->attr.ino,
		                                  is_same ? c->attr.version : 0};

		for (size_t i = 0; i < COPY_NUMBERS; i++) {
			const uint64_t difference = n[i] - last[i];

			buf_put_varint(value, difference << 1 ^ -(difference >> 63));
			last[i] = n[i];
		}
	}
}

static void put_receipt(struct buf *value, const struct merge *m, const struct merge *merged)
{
	const struct lineage l = trace_lineage(m);
	const size_t n_conflicts = min_u64(m->conflicts.n, HASHES_MAX);
	uint64_t last[COPY_NUMBERS] = {0};

	buf_put_u64(value, m->common);
	buf_put_u64(value, m->backup.index);
	buf_put_u64(value, merged->cluster.index);
	buf_put_varint(value, l.n);
	for (const struct lineage_end *e = l.ends; e < l.ends + l.n; e++) {
		buf_put_varint(value, e->epoch);
		buf_put_varint(value, e->pos.term);
		buf_put_varint(value, e->pos.index);
	}
	buf_put_varint(value, n_conflicts);
	for (size_t i = 0; i < n_conflicts; i++)
		buf_put_u32(value, hash_path(m->conflicts.at[i]));
	put_copies(value, merged, true, last);
	put_copies(value, merged, false, last);
}

bool merge_needs_receipt(const struct merge *m)
{
	bool has_news = m->trees.n_steps + m->n_access > 0;

	MERGE_EACH_IN_TREE (b, m->sides.wanted.root)
		has_news |= merge_is_changed(m, b->file);
	return m->fit == MERGE_FITS && has_news && !merge_is_settled(m, m->backup.index);
}

int merge_write_receipt(const struct merge *m, const struct merge *merged)
{
	char name[NAME_BYTES];
	SCOPED(buf_free) struct buf value = {0};
	int rc;

	(void)snprintf(name, sizeof(name), MERGE_RECEIPT_PREFIX "%" PRIu64, m->epoch);
	put_receipt(&value, m, merged);
	if ((rc = set_attribute(m, name, value.data, value.len)) == -ENOSPC)
		rc = set_attribute(m, name, value.data, HEAD_BYTES);
	return rc;
}
