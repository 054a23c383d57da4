/* Finds the files without a name in a view of the store, and blanks their records. */
#include "nameless.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../base/mem.h"

#define BLANK '*' /* neither a chunk nor the target of a link may end with a zero */

typedef int (*visit_fn)(struct nameless *nl, const struct record_key_parts *key,
                        struct engine_bytes value, struct rfs_err *err);

/* ---- reading the view ---- */

/* Visit the records whose keys begin with `prefix`. No whole key is the beginning of another one. */
static int visit_records(struct nameless *nl, struct record_key prefix, visit_fn visit,
                         struct rfs_err *err)
{
	struct engine_bytes key, value;
	struct record_key_parts parts;
	struct engine_iter it;
	int rc;

	engine_iter_open_view(nl->view, &it, record_key_bytes(&prefix));
	while ((rc = engine_iter_next(&it, &key, &value, err)) > 0 && key.len >= prefix.len &&
	       memcmp(key.p, prefix.p, prefix.len) == 0)
		if (record_key_parse(key, &parts) == NULL &&
		    (rc = visit(nl, &parts, value, err)) != 0)
			break;
	engine_iter_close(&it);
	return rc < 0 ? rc : 0;
}

static struct engine_bytes keep_value(struct nameless *nl, struct engine_bytes value)
{
	buf_clear(&nl->value);
	buf_put(&nl->value, value.p, value.len);
	return (struct engine_bytes){nl->value.data, nl->value.len};
}

static int visit_to_keep(struct nameless *nl, const struct record_key_parts *key,
                         struct engine_bytes value, struct rfs_err *err)
{
	(void)key, (void)err;
	(void)keep_value(nl, value);
	return 0;
}

/* *value is empty if there is no such record. */
static int read_record(struct nameless *nl, struct record_key key, struct engine_bytes *value,
                       struct rfs_err *err)
{
	int rc;

	buf_clear(&nl->value);
	rc = visit_records(nl, key, visit_to_keep, err);
	*value = (struct engine_bytes){nl->value.data, nl->value.len};
	return rc;
}

/* ---- the lists ---- */

static void add_range(struct nameless_list *list, uint64_t number, uint64_t first)
{
	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(*list->at));
	list->at[list->n++] = (struct nameless_range){number, first};
}

static int compare_ranges(const void *a, const void *b)
{
	const struct nameless_range *x = a, *y = b;

	return (x->number > y->number) - (x->number < y->number);
}

static void sort_ranges(struct nameless_list *list)
{
	if (list->n > 0)
		qsort(list->at, list->n, sizeof(*list->at), compare_ranges);
}

static bool has_range(const struct nameless_list *list, uint64_t number, uint64_t chunk)
{
	const struct nameless_range wanted = {number, 0};
	const struct nameless_range *r =
	        list->n > 0 ? bsearch(&wanted, list->at, list->n, sizeof(*r), compare_ranges)
	                    : NULL;

	return r != NULL && chunk >= r->first;
}

/* ---- blanking ---- */

static void blank_end(struct nameless *nl, struct engine_bytes *value, size_t n)
{
	*value = keep_value(nl, *value);
	if (n > 0)
		memset(nl->value.data + value->len - n, BLANK, n);
}

/* Access control lists stay, because the store checks their format. */
static void blank_xattrs(struct nameless *nl, struct engine_bytes *value)
{
	struct record_xattr x;
	struct reader r;

	*value = keep_value(nl, *value);
	for (r = reader_of(value->p, value->len); record_next_xattr(&r, &x);)
		if (x.value_len > 0 && (x.name.len < 7 || memcmp(x.name.p, "system.", 7) != 0))
			memset(nl->value.data + (x.value - value->p), BLANK, x.value_len);
}

static int blank_weight(struct nameless *nl, const struct record_key_parts *key,
                        struct engine_bytes *value, struct rfs_err *err)
{
	const struct record_key of_chunk = record_key(RECORD_CHUNK, key->first, key->second);
	struct engine_bytes chunk;
	struct record_weight w;

	if (record_get_numbers(*value, &w, sizeof(w)) != NULL)
		return 0;
	if (read_record(nl, of_chunk, &chunk, err) != 0)
		return err->code;
	if (chunk.len > 0)
		memset(nl->value.data, BLANK, chunk.len);
	w.weight = store_weight(record_key_bytes(&of_chunk), chunk);
	buf_clear(&nl->value);
	record_put_numbers(&nl->value, &w, sizeof(w));
	*value = (struct engine_bytes){nl->value.data, nl->value.len};
	return 0;
}

int nameless_blank(struct nameless *nl, const struct record_key_parts *key,
                   struct engine_bytes *value, struct rfs_err *err)
{
	const bool is_of_inode = key->kind == RECORD_INODE || key->kind == RECORD_XATTRS;
	const bool is_of_content = key->kind == RECORD_CHUNK || key->kind == RECORD_WEIGHT;
	struct record_reply reply;
	struct store_inode n;
	size_t head_bytes;

	if (key->kind == RECORD_REPLY && record_get_reply(*value, &reply) == NULL)
		blank_end(nl, value, reply.res.data_len); /* it may have a key's previous value */
	if (!(is_of_inode && has_range(&nl->inodes, key->first, 0)) &&
	    !(is_of_content && has_range(&nl->contents, key->first, key->second)))
		return 0;
	if (key->kind == RECORD_WEIGHT)
		return blank_weight(nl, key, value, err);
	if (key->kind == RECORD_CHUNK)
		blank_end(nl, value, value->len);
	else if (key->kind == RECORD_XATTRS)
		blank_xattrs(nl, value);
	else if (record_get_inode_head(*value, key->first, &n, &head_bytes) == NULL)
		blank_end(nl, value, value->len - head_bytes);
	return 0;
}

/* ---- finding ---- */

/* Each function adds an inode to nl->inodes once for each name that it has lost. */

static int visit_lingering(struct nameless *nl, const struct record_key_parts *key,
                           struct engine_bytes value, struct rfs_err *err)
{
	struct record_linger l;

	(void)err;
	if (key->kind == RECORD_ORPHAN)
		add_range(&nl->inodes, key->second, 0);
	else if (record_get_numbers(value, &l, sizeof(l)) == NULL)
		add_range(&nl->inodes, l.ino, 0);
	return 0;
}

/* A listed file may have got a name again. */
static int visit_departing(struct nameless *nl, const struct record_key_parts *key,
                           struct engine_bytes value, struct rfs_err *err)
{
	(void)key;
	for (struct reader r = reader_of(value.p, value.len);
	     reader_left(&r) >= sizeof(uint64_t);) {
		const uint64_t ino = reader_u64(&r);
		struct record_dentry d = {0};
		struct engine_bytes found;
		struct store_inode n;

		if (read_record(nl, record_key(RECORD_INODE, ino, 0), &found, err) != 0)
			return err->code;
		if (found.len == 0 || record_get_inode(found, ino, &n) != NULL)
			continue;
		if (read_record(nl, record_key(RECORD_DENTRY, n.parent, n.cookie), &found, err) !=
		    0)
			return err->code;
		if (found.len == 0 || (record_get_dentry(found, &d) == NULL && d.ino != ino))
			add_range(&nl->inodes, ino, 0);
	}
	return 0;
}

/* For a name in a removed tree. The range of a directory gets `first` 1. */
static int visit_removed_name(struct nameless *nl, const struct record_key_parts *key,
                              struct engine_bytes value, struct rfs_err *err)
{
	struct record_dentry d;

	(void)key, (void)err;
	if (record_get_dentry(value, &d) == NULL && d.ino != 0)
		add_range(&nl->inodes, d.ino, S_ISDIR((uint32_t)d.type << 12));
	return 0;
}

static int visit_freeing(struct nameless *nl, const struct record_key_parts *key,
                         struct engine_bytes value, struct rfs_err *err)
{
	struct record_freeing f;

	(void)err;
	if (record_get_freeing(value, &f) == NULL &&
	    (f.ino == 0 || !has_range(&nl->inodes, f.ino, 0)))
		add_range(&nl->contents, key->second, f.next);
	return 0;
}

/* Keep each inode that has lost all its names, once, and list its content. */
static int select_inodes(struct nameless *nl, struct rfs_err *err)
{
	const size_t n_found = nl->inodes.n;

	sort_ranges(&nl->inodes);
	nl->inodes.n = 0;
	for (size_t i = 0, names; i < n_found; i += names) {
		const uint64_t ino = nl->inodes.at[i].number;
		struct engine_bytes value;
		struct store_inode n;

		for (names = 1; i + names < n_found && nl->inodes.at[i + names].number == ino;)
			names++;
		if (read_record(nl, record_key(RECORD_INODE, ino, 0), &value, err) != 0)
			return err->code;
		if (value.len == 0 || record_get_inode(value, ino, &n) != NULL ||
		    (names < n.attr.nlink && !S_ISDIR(n.attr.mode)))
			continue;
		add_range(&nl->inodes, ino, 0);
		if (S_ISREG(n.attr.mode) && !record_is_inline(n.attr.mode, n.attr.size))
			add_range(&nl->contents, n.content, 0);
	}
	return 0;
}

static int visit_to_weigh(struct nameless *nl, const struct record_key_parts *key,
                          struct engine_bytes value, struct rfs_err *err)
{
	const struct record_key k = record_key(key->kind, key->first, key->second);
	int rc;

	nl->digest_change -= store_weight(record_key_bytes(&k), value);
	rc = nameless_blank(nl, key, &value, err);
	nl->digest_change += store_weight(record_key_bytes(&k), value);
	return rc;
}

static int weigh_records(struct nameless *nl, enum record_kind kind,
                         const struct nameless_list *list, struct rfs_err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < list->n; i++)
		rc = visit_records(nl, record_prefix_of(kind, list->at[i].number), visit_to_weigh,
		                   err);
	return rc;
}

int nameless_find(struct nameless *nl, struct rfs_err *err)
{
	int rc = 0;

	add_range(&nl->inodes, STORE_ASIDE, 1);
	for (size_t i = 0; rc == 0 && i < nl->inodes.n; i++)
		if (nl->inodes.at[i].first == 1)
			rc = visit_records(nl,
			                   record_prefix_of(RECORD_DENTRY, nl->inodes.at[i].number),
			                   visit_removed_name, err);
	if (rc != 0 || visit_records(nl, record_prefix(RECORD_LINGER), visit_lingering, err) != 0 ||
	    visit_records(nl, record_prefix(RECORD_ORPHAN), visit_lingering, err) != 0 ||
	    visit_records(nl, record_prefix(RECORD_DEPARTING), visit_departing, err) != 0 ||
	    select_inodes(nl, err) != 0 ||
	    visit_records(nl, record_prefix(RECORD_FREEING), visit_freeing, err) != 0)
		return err->code;
	sort_ranges(&nl->contents);
	if (weigh_records(nl, RECORD_INODE, &nl->inodes, err) != 0 ||
	    weigh_records(nl, RECORD_XATTRS, &nl->inodes, err) != 0 ||
	    weigh_records(nl, RECORD_CHUNK, &nl->contents, err) != 0 ||
	    weigh_records(nl, RECORD_WEIGHT, &nl->contents, err) != 0)
		return err->code;
	return visit_records(nl, record_prefix(RECORD_REPLY), visit_to_weigh, err);
}

void nameless_free(struct nameless *nl)
{
	free(nl->inodes.at);
	free(nl->contents.at);
	buf_free(&nl->value);
}
