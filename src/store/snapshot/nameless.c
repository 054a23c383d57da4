/* Finds the removed files that a read-only view of the store still contains, and overwrites their data with asterisks
 * for a backup. */
#include "nameless.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"

/* The byte that overwrites the data of removed files. It is not zero, because neither a chunk nor the target of a
 * symbolic link may end with a zero byte. */
#define BLANK '*'

typedef void (*visit_fn)(struct nameless *nl, const struct record_key_parts *key,
                         struct engine_bytes value);

/* ---- reading records from the read-only view of the store ---- */

static void visit_records(struct nameless *nl, struct record_key prefix, visit_fn visit)
{
	struct engine_bytes key, value;
	struct record_key_parts parts;
	struct engine_iter it;

	engine_iter_open(nl->view, &it, record_key_bytes(&prefix), record_key_bytes(&prefix));
	while (nl->fail.code == 0 && engine_iter_next(&it, &key, &value, &nl->fail) > 0)
		if (record_key_parse(key, &parts) == NULL)
			visit(nl, &parts, value);
	engine_iter_close(&it);
}

/* Read one record from the view. The result is empty if there is no such record, and is borrowed until the next
 * call. */
static struct engine_bytes read_record(struct nameless *nl, struct record_key key)
{
	struct engine_bytes value;

	if (nl->fail.code == 0 &&
	    engine_get(nl->view, record_key_bytes(&key), &value, &nl->fail) == 1)
		return value;
	return (struct engine_bytes){0};
}

static bool read_inode(struct nameless *nl, uint64_t ino, struct store_inode *n)
{
	const struct engine_bytes value = read_record(nl, record_key(RECORD_INODE, ino, 0));

	return value.len > 0 && record_get_inode(value, ino, n) == NULL;
}

/* ---- the lists of removed inodes and of their contents ---- */

static void add_range(struct nameless_list *list, uint64_t number, uint64_t first)
{
	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(*list->at));
	list->at[list->n++] = (struct nameless_range){number, first};
}

static void sort_ranges(struct nameless_list *list)
{
	if (list->n > 0)
		qsort(list->at, list->n, sizeof(*list->at), compare_u64_items);
}

static bool has_range(const struct nameless_list *list, uint64_t number, uint64_t chunk)
{
	const struct nameless_range *r =
	        list->n > 0 ? bsearch(&number, list->at, list->n, sizeof(*r), compare_u64_items)
	                    : NULL;

	return r != NULL && chunk >= r->first;
}

/* ---- overwriting data with asterisks ---- */

/* Copy *value, overwrite the last `n` bytes of the copy with asterisks, and make *value point to the copy. */
static void blank_end(struct nameless *nl, struct engine_bytes *value, size_t n)
{
	buf_clear(&nl->value);
	buf_put(&nl->value, value->p, value->len);
	value->p = nl->value.data;
	if (n > 0)
		memset(nl->value.data + value->len - n, BLANK, n);
}

/* Overwrite the values of extended attributes. Access control lists stay, because the store checks their format. */
static void blank_xattrs(struct nameless *nl, struct engine_bytes *value)
{
	struct record_xattr x;
	struct reader r;

	blank_end(nl, value, 0);
	for (r = reader_of(value->p, value->len); record_next_xattr(&r, &x);)
		if (x.value_len > 0 && !fs_str_has_prefix(x.name, FS_STR("system.")))
			memset(nl->value.data + (x.value - value->p), BLANK, x.value_len);
}

static void blank_weight(struct nameless *nl, const struct record_key_parts *key,
                         struct engine_bytes *value)
{
	const struct record_key of_chunk = record_key(RECORD_CHUNK, key->first, key->second);
	struct engine_bytes chunk = read_record(nl, of_chunk);
	struct record_weight w;

	if (record_get_numbers(*value, &w, sizeof(w)) != NULL)
		return;
	blank_end(nl, &chunk, chunk.len);
	w.weight = store_weight(record_key_bytes(&of_chunk), chunk);
	buf_clear(&nl->value);
	record_put_numbers(&nl->value, &w, sizeof(w));
	*value = (struct engine_bytes){nl->value.data, nl->value.len};
}

void nameless_blank(struct nameless *nl, const struct record_key_parts *key,
                    struct engine_bytes *value)
{
	const bool is_of_inode = key->kind == RECORD_INODE || key->kind == RECORD_XATTRS;
	const bool is_of_content = key->kind == RECORD_CHUNK || key->kind == RECORD_WEIGHT;
	struct record_reply reply;
	struct store_inode n;
	size_t head_bytes;

	/* Overwrite the data in each stored reply, because it may contain the previous value of a key. */
	if (key->kind == RECORD_REPLY && record_get_reply(*value, &reply) == NULL)
		blank_end(nl, value, reply.res.data_len);
	if (!(is_of_inode && has_range(&nl->inodes, key->first, 0)) &&
	    !(is_of_content && has_range(&nl->contents, key->first, key->second)))
		return;
	if (key->kind == RECORD_WEIGHT)
		blank_weight(nl, key, value);
	else if (key->kind == RECORD_CHUNK)
		blank_end(nl, value, value->len);
	else if (key->kind == RECORD_XATTRS)
		blank_xattrs(nl, value);
	else if (record_get_inode_head(*value, key->first, &n, &head_bytes) == NULL)
		blank_end(nl, value, value->len - head_bytes);
}

/* ---- finding the removed files ---- */

/* Add a removed file to nl->inodes. The file is still open, or waits to be freed. An inode is added once for each name
 * that it has lost, here and in the next two functions. From these counts, select_inodes() determines whether the inode
 * has a name left. */

static void visit_lingering(struct nameless *nl, const struct record_key_parts *key,
                            struct engine_bytes value)
{
	struct record_linger l;

	if (key->kind == RECORD_ORPHAN)
		add_range(&nl->inodes, key->second, 0);
	else if (record_get_numbers(value, &l, sizeof(l)) == NULL)
		add_range(&nl->inodes, l.ino, 0);
}

/* Add the files of a large removal whose inodes are not updated yet (a P record). Skip a file that was given a name
 * again since then. */
static void visit_pending_unlinks(struct nameless *nl, const struct record_key_parts *,
                                  struct engine_bytes value)
{
	struct reader r = reader_of(value.p, value.len);

	while (reader_left(&r) >= sizeof(uint64_t)) {
		const uint64_t ino = reader_u64(&r);
		struct engine_bytes name;
		struct record_dentry d;
		struct store_inode n;

		if (!read_inode(nl, ino, &n))
			continue;
		name = read_record(nl, record_key(RECORD_DENTRY, n.parent, n.cookie));
		if (name.len == 0 || (record_get_dentry(name, &d) == NULL && d.ino != ino))
			add_range(&nl->inodes, ino, 0);
	}
}

/* Add the inode of a name in a removed tree to nl->inodes. A directory is marked by setting its field `first` to 1, so
 * that nameless_find() visits its names too. */
static void visit_removed_name(struct nameless *nl, const struct record_key_parts *,
                               struct engine_bytes value)
{
	struct record_dentry d;

	if (record_get_dentry(value, &d) == NULL && d.ino != 0)
		add_range(&nl->inodes, d.ino, S_ISDIR((uint32_t)d.type << 12));
}

static void visit_freeing(struct nameless *nl, const struct record_key_parts *key,
                          struct engine_bytes value)
{
	struct record_freeing f;

	if (record_get_freeing(value, &f) == NULL &&
	    (f.ino == 0 || !has_range(&nl->inodes, f.ino, 0)))
		add_range(&nl->contents, key->second, f.next);
}

/* Reduce nl->inodes to the inodes that have lost all their names, without duplicates. Add their contents to
 * nl->contents. */
static void select_inodes(struct nameless *nl)
{
	const size_t n_found = nl->inodes.n;

	sort_ranges(&nl->inodes);
	nl->inodes.n = 0;
	for (size_t i = 0, names; i < n_found; i += names) {
		const uint64_t ino = nl->inodes.at[i].number;
		struct store_inode n;

		for (names = 1; i + names < n_found && nl->inodes.at[i + names].number == ino;)
			names++;
		if (!read_inode(nl, ino, &n) || (names < n.attr.nlink && !S_ISDIR(n.attr.mode)))
			continue;
		add_range(&nl->inodes, ino, 0);
		if (S_ISREG(n.attr.mode) && !record_is_inline(n.attr.mode, n.attr.size))
			add_range(&nl->contents, n.content, 0);
	}
}

static void visit_to_weigh(struct nameless *nl, const struct record_key_parts *key,
                           struct engine_bytes value)
{
	const struct record_key k = record_key(key->kind, key->first, key->second);

	nl->digest_change -= store_weight(record_key_bytes(&k), value);
	nameless_blank(nl, key, &value);
	nl->digest_change += store_weight(record_key_bytes(&k), value);
}

static void weigh_records(struct nameless *nl, enum record_kind kind,
                          const struct nameless_list *list)
{
	for (size_t i = 0; i < list->n; i++)
		visit_records(nl, record_prefix_of(kind, list->at[i].number), visit_to_weigh);
}

void nameless_find(struct nameless *nl)
{
	add_range(&nl->inodes, STORE_ASIDE, 1);
	for (size_t i = 0; i < nl->inodes.n; i++)
		if (nl->inodes.at[i].first == 1)
			visit_records(nl, record_prefix_of(RECORD_DENTRY, nl->inodes.at[i].number),
			              visit_removed_name);
	visit_records(nl, record_prefix(RECORD_LINGER), visit_lingering);
	visit_records(nl, record_prefix(RECORD_ORPHAN), visit_lingering);
	visit_records(nl, record_prefix(RECORD_PENDING_UNLINKS), visit_pending_unlinks);
	select_inodes(nl);
	visit_records(nl, record_prefix(RECORD_FREEING), visit_freeing);
	sort_ranges(&nl->contents);
	weigh_records(nl, RECORD_INODE, &nl->inodes);
	weigh_records(nl, RECORD_XATTRS, &nl->inodes);
	weigh_records(nl, RECORD_CHUNK, &nl->contents);
	weigh_records(nl, RECORD_WEIGHT, &nl->contents);
	visit_records(nl, record_prefix(RECORD_REPLY), visit_to_weigh);
}

void nameless_free(struct nameless *nl)
{
	free(nl->inodes.at);
	free(nl->contents.at);
	buf_free(&nl->value);
}
