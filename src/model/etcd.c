/* Compares paths with the ranges of etcd's API, and encodes its requests and results. */
#include "etcd.h"

#include "../base/fields.h"

/* ---- ranges ---- */

static bool begins_with_slash(struct fs_str text)
{
	return text.len > 0 && text.p[0] == '/';
}

struct fs_str etcd_path_of(struct fs_str key)
{
	return begins_with_slash(key) ? (struct fs_str){key.p + 1, key.len - 1} : key;
}

enum etcd_spelling etcd_spelling_of(struct fs_str key)
{
	return begins_with_slash(key) ? ETCD_SLASH : ETCD_BARE;
}

struct fs_str etcd_directory_of(struct fs_str path)
{
	uint32_t len = 0;

	for (uint32_t begin = 0, i = 0; i < path.len && i <= FS_PATH_BYTES_MAX; i++) {
		if (path.p[i] != '/')
			continue;
		if (fs_name_check((struct fs_str){path.p + begin, i - begin}) != 0)
			break;
		len = i;
		begin = i + 1;
	}
	return (struct fs_str){path.p, len};
}

int etcd_shown_cmp(struct fs_str a, enum etcd_spelling a_is, struct fs_str b,
                   enum etcd_spelling b_is)
{
	if (a_is == b_is)
		return fs_str_cmp(a, b);
	if (a_is == ETCD_SLASH)
		return b.len > 0 && (uint8_t)b.p[0] > '/' ? -1 : 1;
	return a.len > 0 && (uint8_t)a.p[0] > '/' ? 1 : -1;
}

static int compare_with_key(struct fs_str path, enum etcd_spelling spelling, struct fs_str key)
{
	return etcd_shown_cmp(path, spelling, etcd_path_of(key), etcd_spelling_of(key));
}

bool etcd_range_is_endless(const struct etcd_range *r)
{
	return r->end.len == 1 && r->end.p[0] == '\0';
}

static bool is_before_end(const struct etcd_range *r, struct fs_str path,
                          enum etcd_spelling spelling)
{
	if (r->end.len == 0)
		return compare_with_key(path, spelling, r->key) <= 0;
	return etcd_range_is_endless(r) || compare_with_key(path, spelling, r->end) < 0;
}

static bool includes_as(const struct etcd_range *r, struct fs_str path, enum etcd_spelling spelling)
{
	return compare_with_key(path, spelling, r->key) >= 0 && is_before_end(r, path, spelling);
}

/* Whether all keys of the range begin with a slash, or none does. A range without an end does not
 * count, because it may be a later page of a list that had both. */
static bool has_one_spelling(const struct etcd_range *r)
{
	if (r->end.len == 0 || etcd_range_is_endless(r))
		return r->end.len == 0;
	if (begins_with_slash(r->key))
		return fs_str_cmp(r->end, FS_STR("0")) <= 0;
	return fs_str_cmp(r->key, FS_STR("/")) > 0 || fs_str_cmp(r->end, FS_STR("/")) <= 0;
}

enum etcd_spelling etcd_range_spelling(const struct etcd_range *r)
{
	return r->dialect != ETCD_EXACT || has_one_spelling(r) ? etcd_spelling_of(r->key)
	                                                       : ETCD_EITHER;
}

enum etcd_spelling etcd_range_shows(const struct etcd_range *r, struct fs_str path,
                                    enum etcd_spelling spelling)
{
	if (spelling == ETCD_EITHER || spelling == ETCD_EITHER_SLASH) {
		const enum etcd_spelling own = spelling == ETCD_EITHER ? ETCD_BARE : ETCD_SLASH;

		spelling = etcd_range_spelling(r);
		if (spelling == ETCD_EITHER)
			spelling = own;
	}
	return spelling < ETCD_NO_KEY && includes_as(r, path, spelling) ? spelling : ETCD_NO_KEY;
}

static bool overlaps_as(const struct etcd_range *r, struct fs_str prefix,
                        enum etcd_spelling spelling)
{
	struct fs_str first = etcd_path_of(r->key);

	if (prefix.len == 0 && spelling != etcd_spelling_of(r->key))
		return !has_one_spelling(r);
	if (spelling == etcd_spelling_of(r->key) && first.len > prefix.len)
		first.len = prefix.len;
	return etcd_shown_cmp(prefix, spelling, first, etcd_spelling_of(r->key)) >= 0 &&
	       is_before_end(r, prefix, spelling);
}

bool etcd_range_overlaps(const struct etcd_range *r, struct fs_str prefix)
{
	if (r->dialect == ETCD_PATHS)
		return overlaps_as(r, prefix, etcd_spelling_of(r->key));
	return overlaps_as(r, prefix, ETCD_BARE) || overlaps_as(r, prefix, ETCD_SLASH);
}

/* The keys below "a/b" are those from "a/b/" up to "a/b0", because '0' follows '/' in ASCII. */
struct fs_str etcd_range_directory(const struct etcd_range *r)
{
	const struct fs_str key = r->key, end = r->end;
	uint32_t len = 0;

	for (uint32_t i = 0; i < key.len && i < end.len; i++) {
		if (key.p[i] == '/' && (end.p[i] == '/' || (end.p[i] == '0' && i + 1 == end.len)))
			len = i;
		if (key.p[i] != end.p[i])
			break;
	}
	return etcd_path_of((struct fs_str){key.p, len});
}

/* ---- lists ---- */

/* clang-format off */
#define STRUCT etcd_step
static const struct field step_list[] = {
	[1] = FIELD(kind), FIELD_STR(range.key), FIELD_STR(range.end), FIELD_STR(value),
	[5] = FIELD(target), FIELD(limit), FIELD(revision), FIELD(mod_min), FIELD(mod_max),
	[10] = FIELD(create_min), FIELD(create_max), FIELD(descending), FIELD(keys_only),
	[14] = FIELD(count_only), FIELD(lease), FIELD(prev_kv), FIELD(ignore_value),
	[18] = FIELD(ignore_lease), FIELD(relation), FIELD(number), FIELD(n_compare),
	[22] = FIELD(n_success), FIELD(n_failure), FIELD(range.dialect),
};
#undef STRUCT

#define STRUCT etcd_result
static const struct field result_list[] = {
	[1] = FIELD(count), FIELD(n_keys), FIELD(more), FIELD(succeeded),
};
#undef STRUCT

#define STRUCT etcd_key
static const struct field key_list[] = {
	[1] = FIELD_STR(path), FIELD_STR(value), FIELD(create_revision), FIELD(mod_revision),
	[5] = FIELD(version), FIELD(lease), FIELD(spelling),
	[8] = FIELD(deferred_ino), FIELD(deferred_bytes),
};
#undef STRUCT
/* clang-format on */

/* A node rejects a step with a field that it does not know, so its state would differ from that of the
 * others. fs_op_version() does not look into steps. A new field or value therefore needs a new flag of
 * the operation, as range.dialect needs FS_F_ANY_KEY, and read_step() must reject it without that flag. */
static_assert(sizeof(step_list) / sizeof(step_list[0]) == 25,
               "a new field of a step needs a flag, and additions[] must name that flag's version");

static const struct fields step_fields = FIELDS(step_list, struct etcd_step, .exact = true);
static const struct fields result_fields = FIELDS(result_list, struct etcd_result);
static const struct fields key_fields = FIELDS(key_list, struct etcd_key);

void etcd_step_put(struct buf *b, const struct etcd_step *step)
{
	fields_put_item(b, &step_fields, step);
}

bool etcd_step_next(struct reader *r, struct etcd_step *step)
{
	return fields_next_item(r, &step_fields, step);
}

void etcd_result_put(struct buf *b, const struct etcd_result *result)
{
	fields_put_item(b, &result_fields, result);
}

bool etcd_result_next(struct reader *r, struct etcd_result *result)
{
	return fields_next_item(r, &result_fields, result);
}

void etcd_key_put(struct buf *b, const struct etcd_key *key)
{
	fields_put_item(b, &key_fields, key);
}

bool etcd_key_next(struct reader *r, struct etcd_key *key)
{
	return fields_next_item(r, &key_fields, key);
}
