/* The exclude patterns and the hashes of `raftctl deploy`. A client and the nodes must get the same results from
 * them. */
#include "deploy.h"

#include <endian.h>
#include <string.h>
#include <xxhash.h>

/* ---- patterns ---- */

/* If the first item of the pattern `p` (a byte, '?' or [...]) matches `c`, returns the item's length; otherwise 0. */
static uint32_t match_byte(const uint8_t *p, uint32_t len, uint8_t c, uint64_t *work)
{
	const bool negates = len > 1 && (p[1] == '!' || p[1] == '^');
	const uint32_t first = negates ? 2 : 1;
	bool is_listed = false;

	for (uint32_t i = first; p[0] == '[' && i < len; i++, ++*work) {
		const uint8_t low = p[i];

		if (low == ']' && i > first)
			return is_listed != negates ? i + 1 : 0;
		if (i + 2 < len && p[i + 1] == '-' && p[i + 2] != ']')
			i += 2;
		is_listed |= low <= c && c <= p[i];
	}
	return p[0] == '?' || p[0] == c ? 1 : 0;
}

/* Match one name. After a mismatch, backtrack: the last '*' consumes one more byte. */
static bool match_name(struct fs_str pattern, struct fs_str name, uint64_t *work)
{
	const uint8_t *p = (const uint8_t *)pattern.p;
	uint32_t i = 0, at = 0, after_star = 0, star_end = 0, n;

	for (; (i < pattern.len || at < name.len) && *work <= DEPLOY_MATCH_WORK_MAX; ++*work) {
		if (i < pattern.len && p[i] == '*') {
			after_star = ++i;
			star_end = at;
		} else if (i < pattern.len && at < name.len &&
		           (n = match_byte(p + i, pattern.len - i, (uint8_t)name.p[at], work)) >
		                   0) {
			i += n;
			at++;
		} else if (after_star > 0 && star_end < name.len) {
			i = after_star;
			at = ++star_end;
		} else {
			return false;
		}
	}
	return true;
}

static bool match_path(struct fs_str pattern, struct fs_str path, bool is_dir, uint64_t *work)
{
	const bool is_anchored = pattern.p[0] == '/', wants_dir = pattern.p[pattern.len - 1] == '/';

	pattern.len -= wants_dir;
	while (pattern.len > 0 && path.len > 0) {
		if (!match_name(fs_path_last_name(pattern), fs_path_last_name(path), work))
			return false;
		pattern = fs_path_parent(pattern);
		path = fs_path_parent(path);
	}
	return pattern.len == 0 && (path.len == 0 || !is_anchored) && (is_dir || !wants_dir);
}

bool deploy_excludes(struct fs_str excluded, struct fs_str path, bool is_dir, uint64_t *work)
{
	for (uint32_t at = 0, len; at < excluded.len; at += len + 1, ++*work) {
		len = (uint32_t)strnlen(excluded.p + at, excluded.len - at);
		if (len > 0 &&
		    match_path((struct fs_str){excluded.p + at, len}, path, is_dir, work))
			return true;
	}
	return false;
}

/* ---- hashes ---- */

/* For a directory, hash the mode instead of the version. A directory's version also changes when an excluded name is
 * created or removed in it, and excluded names must not affect the hash. */
uint64_t deploy_hash_name(uint64_t dir, struct fs_str name, const struct fs_attr *attr)
{
	const uint64_t numbers[] = {htole64(dir), htole64(attr->ino),
	                            htole64(S_ISDIR(attr->mode) ? attr->mode : attr->version),
	                            htole64((uint64_t)attr->uid << 32 | attr->gid)};

	return XXH3_64bits_withSeed(name.p, name.len, XXH3_64bits(numbers, sizeof(numbers)));
}

void deploy_checksum(const void *p, size_t len, uint8_t sum[DEPLOY_CHECKSUM_BYTES])
{
	XXH128_canonical_t canonical;

	XXH128_canonicalFromHash(&canonical, XXH3_128bits(p, len));
	memcpy(sum, canonical.digest, DEPLOY_CHECKSUM_BYTES);
}
