/* Compares, checks and splits names and paths. */
#include "name.h"

#include <errno.h>
#include <string.h>
#include "../base/check.h"

struct fs_str fs_str_of(const char *terminated)
{
	size_t n = strlen(terminated);

	rfs_check(n <= UINT32_MAX);
	return (struct fs_str){terminated, (uint32_t)n};
}

struct fs_str fs_str_of_buf(const struct buf *b)
{
	return (struct fs_str){(const char *)b->data, (uint32_t)b->len};
}

struct fs_str fs_str_read(struct reader *r, size_t len)
{
	const char *p = (const char *)reader_bytes(r, len);

	return r->bad ? FS_STR("") : (struct fs_str){p, (uint32_t)len};
}

int fs_str_cmp(struct fs_str a, struct fs_str b)
{
	uint32_t len = a.len < b.len ? a.len : b.len;
	int order = len > 0 ? memcmp(a.p, b.p, len) : 0;

	return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

bool fs_str_has_prefix(struct fs_str text, struct fs_str prefix)
{
	return prefix.len == 0 ||
	       (text.len >= prefix.len && memcmp(text.p, prefix.p, prefix.len) == 0);
}

int fs_name_check(struct fs_str name)
{
	if (name.len == 0)
		return -EINVAL;
	if (name.len > FS_NAME_BYTES_MAX)
		return -ENAMETOOLONG;
	if (name.p[0] == '.' && (name.len == 1 || (name.len == 2 && name.p[1] == '.')))
		return -EINVAL;
	if (memchr(name.p, '/', name.len) != NULL || memchr(name.p, '\0', name.len) != NULL)
		return -EINVAL;
	return 0;
}

int fs_xattr_name_check(struct fs_str name)
{
	if (name.len == 0 || memchr(name.p, '\0', name.len) != NULL)
		return -EINVAL;
	return name.len > FS_NAME_BYTES_MAX ? -ERANGE : 0;
}

bool fs_path_next(struct fs_str *rest, struct fs_str *component)
{
	const char *slash;

	while (rest->len > 0 && rest->p[0] == '/') {
		rest->p++;
		rest->len--;
	}
	if (rest->len == 0)
		return false;
	slash = memchr(rest->p, '/', rest->len);
	component->p = rest->p;
	component->len = slash != NULL ? (uint32_t)(slash - rest->p) : rest->len;
	rest->p += component->len;
	rest->len -= component->len;
	return true;
}

struct fs_str fs_path_parent(struct fs_str path)
{
	const uint32_t before = path.len - fs_path_last_name(path).len;

	return (struct fs_str){path.p, before > 0 ? before - 1 : 0};
}

struct fs_str fs_path_last_name(struct fs_str path)
{
	const char *slash = path.len > 0 ? memrchr(path.p, '/', path.len) : NULL;

	return slash != NULL ? (struct fs_str){slash + 1, path.len - (uint32_t)(slash + 1 - path.p)}
	                     : path;
}

int fs_path_check(struct fs_str path)
{
	uint32_t begin = path.len > 0 && path.p[0] == '/';

	if (path.len > FS_PATH_BYTES_MAX)
		return -ENAMETOOLONG;
	/* Check all components in one pass without function calls, for speed: a transaction can contain 500,000 of
	 * them. */
	for (uint32_t end = begin;; end++) {
		uint32_t len;
		bool has_nul = false;

		for (; end < path.len && path.p[end] != '/'; end++)
			has_nul |= path.p[end] == '\0';
		len = end - begin;
		if (len > FS_NAME_BYTES_MAX)
			return -ENAMETOOLONG;
		if (len == 0 || has_nul ||
		    (len <= 2 && path.p[begin] == '.' && path.p[end - 1] == '.'))
			return -EINVAL;
		if (end == path.len)
			return 0;
		begin = end + 1;
	}
}
