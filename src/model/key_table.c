/* Converts between etcd keys and the names of their files in the table of keys, the hidden directory .raft/keys. */
#include "key_table.h"

#include <string.h>
#include <xxhash.h>
#include "op.h"

/* The length of the end of a shortened name: a '~' and the key's hash in hexadecimal. */
#define HASH_BYTES   (1 + 2 * sizeof(XXH128_canonical_t))
#define ESCAPE_BYTES 3u

static const char digits[] = "0123456789ABCDEF";

bool key_table_is_name(uint64_t dir, struct fs_str name)
{
	return dir == FS_ROOT_INO && fs_str_cmp(name, FS_STR(KEY_TABLE_NAME)) == 0;
}

/* No ordinary file can be at or below ".raft", because a mount shows its status files there. */
bool key_table_allows_file(struct fs_str path)
{
	struct fs_str rest = path, first;

	return etcd_spelling_of(path) == ETCD_BARE && fs_path_check(path) == 0 &&
	       fs_path_next(&rest, &first) && fs_str_cmp(first, FS_STR(".raft")) != 0;
}

static bool is_plain(uint8_t c, bool is_first)
{
	return (c >= 'a' && c <= 'z') || (c >= '@' && c <= 'Z') || (c >= '0' && c <= ':') ||
	       (c >= '+' && c <= '-') || c == '=' || c == '_' || (c == '.' && !is_first);
}

static uint32_t put_hex(char *out, uint32_t len, uint8_t c)
{
	out[len] = digits[c >> 4];
	out[len + 1] = digits[c & 15];
	return len + 2;
}

static uint32_t put_escape(char *out, uint32_t len, uint8_t c)
{
	out[len] = '%';
	return put_hex(out, len + 1, c);
}

static uint32_t put_hash(char *out, uint32_t len, struct fs_str path)
{
	XXH128_canonical_t hash;

	XXH128_canonicalFromHash(&hash, XXH3_128bits(path.p, path.len));
	out[len++] = '~';
	for (size_t i = 0; i < sizeof(hash.digest); i++)
		len = put_hex(out, len, hash.digest[i]);
	return len;
}

struct fs_str key_table_name(struct fs_str path, enum etcd_spelling spelling,
                             char out[FS_NAME_BYTES_MAX])
{
	uint32_t len = spelling == ETCD_SLASH ? put_escape(out, 0, '/') : 0, before_hash = 0;

	for (uint32_t i = 0; i < path.len; i++) {
		const uint8_t c = (uint8_t)path.p[i];
		const bool plain = is_plain(c, len == 0);

		if (len <= FS_NAME_BYTES_MAX - HASH_BYTES)
			before_hash = len;
		if (len + (plain ? 1 : ESCAPE_BYTES) > FS_NAME_BYTES_MAX)
			return (struct fs_str){out, put_hash(out, before_hash, path)};
		if (plain)
			out[len++] = (char)c;
		else
			len = put_escape(out, len, c);
	}
	return (struct fs_str){out, len};
}

struct fs_str key_table_path(struct fs_str path, enum etcd_spelling spelling,
                             char out[KEY_TABLE_PATH_BYTES_MAX])
{
	const uint32_t len = sizeof(KEY_TABLE_NAME);

	memcpy(out, KEY_TABLE_NAME, len);
	out[len - 1] = '/';
	return (struct fs_str){out, len + key_table_name(path, spelling, out + len).len};
}

struct fs_str key_table_key(struct fs_str name, char out[FS_NAME_BYTES_MAX])
{
	uint32_t len = 0;

	for (uint32_t i = 0; i < name.len && len < FS_NAME_BYTES_MAX && name.p[i] != '~'; i++) {
		const char *high = NULL, *low = NULL;

		if (name.p[i] == '%' && name.len - i >= ESCAPE_BYTES &&
		    (high = memchr(digits, name.p[i + 1], sizeof(digits) - 1)) != NULL &&
		    (low = memchr(digits, name.p[i + 2], sizeof(digits) - 1)) != NULL) {
			out[len++] = (char)((high - digits) << 4 | (low - digits));
			i += ESCAPE_BYTES - 1;
		} else {
			out[len++] = name.p[i];
		}
	}
	return (struct fs_str){out, len};
}

bool key_table_has_path(struct fs_str path, struct fs_str *name)
{
	const struct fs_str prefix = FS_STR(KEY_TABLE_NAME "/");

	path = etcd_path_of(path);
	if (path.len <= prefix.len || !fs_str_has_prefix(path, prefix))
		return false;
	*name = (struct fs_str){path.p + prefix.len, path.len - prefix.len};
	return true;
}

bool key_table_begins_with(struct fs_str name, struct fs_str prefix)
{
	char key[FS_NAME_BYTES_MAX];

	return fs_str_has_prefix(etcd_path_of(key_table_key(name, key)), prefix);
}

bool key_path_is_within(struct fs_str path, struct fs_str dir)
{
	return dir.len == 0 ||
	       (fs_str_has_prefix(path, dir) && (path.len == dir.len || path.p[dir.len] == '/'));
}

bool key_table_is_within(struct fs_str name, struct fs_str dir)
{
	char key[FS_NAME_BYTES_MAX];

	return key_path_is_within(etcd_path_of(key_table_key(name, key)), dir);
}

bool key_table_path_next(struct fs_str whole, struct fs_str *rest, struct fs_str *name)
{
	const struct fs_str table = FS_STR(KEY_TABLE_NAME), path = etcd_path_of(whole);

	if (rest->len != whole.len || !key_path_is_within(path, table))
		return fs_path_next(rest, name);
	*name = (struct fs_str){path.p, table.len};
	*rest = (struct fs_str){path.p + table.len, path.len - table.len};
	return true;
}

bool key_table_has_xattr(struct fs_str name)
{
	return fs_str_cmp(name, FS_STR(FS_XATTR_SPELLING)) == 0 ||
	       fs_str_cmp(name, FS_STR(FS_XATTR_KEY)) == 0;
}
