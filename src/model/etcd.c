/* Compares paths with the ranges of etcd's API, and encodes its requests and results. */
#include "etcd.h"

#include <string.h>
#include "../base/fields.h"

/* ---- ranges ---- */

static bool begins_with_slash(struct fs_str text)
{
	return text.len > 0 && text.p[0] == '/';
}

bool etcd_range_has_slash(const struct etcd_range *r)
{
	return begins_with_slash(r->key);
}

struct fs_str etcd_path_of(struct fs_str key)
{
	return begins_with_slash(key) ? (struct fs_str){key.p + 1, key.len - 1} : key;
}

static bool is_before_end(const struct etcd_range *r, struct fs_str path)
{
	if (r->end.len == 0)
		return fs_str_cmp(path, etcd_path_of(r->key)) <= 0;
	if (r->end.len == 1 && r->end.p[0] == '\0')
		return true;
	if (!etcd_range_has_slash(r))
		return fs_str_cmp(path, r->end) < 0;
	if (begins_with_slash(r->end))
		return fs_str_cmp(path, etcd_path_of(r->end)) < 0;
	return '/' < (uint8_t)r->end.p[0];
}

bool etcd_range_includes(const struct etcd_range *r, struct fs_str path)
{
	return fs_str_cmp(path, etcd_path_of(r->key)) >= 0 && is_before_end(r, path);
}

bool etcd_range_overlaps(const struct etcd_range *r, struct fs_str prefix)
{
	struct fs_str first = etcd_path_of(r->key);

	if (first.len > prefix.len)
		first.len = prefix.len;
	return fs_str_cmp(prefix, first) >= 0 && is_before_end(r, prefix);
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
	[22] = FIELD(n_success), FIELD(n_failure),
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
	[5] = FIELD(version), FIELD(lease),
};
#undef STRUCT
/* clang-format on */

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
