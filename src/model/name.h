/* Names and paths of files, and names of extended attributes. */
#ifndef RFS_MODEL_NAME_H
#define RFS_MODEL_NAME_H

#include "../base/buf.h"

#define FS_NAME_BYTES_MAX 255u
#define FS_PATH_BYTES_MAX 4095u /* longest path, or target of a symbolic link */

/* A string without a terminating NUL. The struct does not own the bytes. A file name may contain
 * all bytes except '/' and NUL. */
struct fs_str {
	const char *p;
	uint32_t len;
};

#define FS_STR(literal) ((struct fs_str){(literal), (uint32_t)(sizeof(literal) - 1)})
struct fs_str fs_str_of(const char *terminated);
struct fs_str fs_str_of_buf(const struct buf *b); /* the result is valid until `b` changes */
/* Take `len` bytes from `r`, without copying them. If there are too few, the result is "". */
struct fs_str fs_str_read(struct reader *r, size_t len);
int fs_str_cmp(struct fs_str a, struct fs_str b); /* in byte order, as memcmp() */
bool fs_str_has_prefix(struct fs_str text, struct fs_str prefix);

/* Check the name of a directory entry. Returns 0, -ENAMETOOLONG, or -EINVAL if the name is empty, is "." or "..", or
 * contains '/' or NUL. */
[[nodiscard]] int fs_name_check(struct fs_str name);

/* Check the name of an extended attribute. Returns 0, -ERANGE if it is too long, or -EINVAL if it is empty or contains
 * NUL. */
[[nodiscard]] int fs_xattr_name_check(struct fs_str name);

/* Check the path of a key: names that are valid for fs_name_check(), separated by single slashes.
 * One leading slash is allowed and ignored. Returns 0, -EINVAL or -ENAMETOOLONG. */
[[nodiscard]] int fs_path_check(struct fs_str path);

/* Move the first name of the path `rest` to `component`. Returns false if `rest` has none. */
bool fs_path_next(struct fs_str *rest, struct fs_str *component);
/* The parts of a path before and after its last slash. Without a slash, the parent is "". */
struct fs_str fs_path_parent(struct fs_str path);
struct fs_str fs_path_last_name(struct fs_str path);

#endif
