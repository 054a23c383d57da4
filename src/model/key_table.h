/* The table of keys: a hidden directory for etcd keys that cannot be stored at their own path. For example, the keys
 * `app` and `app/db` can both exist, but `app` cannot be both a file and a directory. Each key in the table is a
 * regular file, whose name is derived from the key. */
#ifndef RFS_MODEL_KEY_TABLE_H
#define RFS_MODEL_KEY_TABLE_H

#include "etcd.h"

/* The name of the hidden directory. This is a single entry of the root directory, although it contains a slash; no
 * other name may contain one. LOOKUP finds the directory once it has held a key. READDIR lists it only with
 * FS_F_EACH. */
#define KEY_TABLE_NAME           ".raft/keys"
#define KEY_TABLE_PATH_BYTES_MAX (sizeof(KEY_TABLE_NAME) + FS_NAME_BYTES_MAX)

/* Whether `name` in the directory `dir` is the hidden directory KEY_TABLE_NAME. */
bool key_table_is_name(uint64_t dir, struct fs_str name);

/* Whether the etcd key with this path can be stored as an ordinary file at that path. */
bool key_table_allows_file(struct fs_str path);

/* Write to `out` the file name under which the hidden directory stores a key, and return it. The key is `path` if
 * `spelling` is ETCD_BARE, and `path` with a leading slash if it is ETCD_SLASH.
 *
 * The name is the key, with %XX for a slash, for a leading dot, and for each byte other than letters, digits and
 * "+,-.:=@_". For example, "app/db" becomes "app%2Fdb". A name that is too long is cut short, and ends with a '~' and a
 * hash of the key. */
struct fs_str key_table_name(struct fs_str path, enum etcd_spelling spelling,
                             char out[FS_NAME_BYTES_MAX]);
/* Like key_table_name(), but returns the file's whole path, ".raft/keys/NAME". */
struct fs_str key_table_path(struct fs_str path, enum etcd_spelling spelling,
                             char out[KEY_TABLE_PATH_BYTES_MAX]);
/* The reverse of key_table_name(): write the key with this file name to `out`, and return it. If the name was shortened
 * with a hash, the result is only the beginning of the key. */
struct fs_str key_table_key(struct fs_str name, char out[FS_NAME_BYTES_MAX]);
/* Whether `path` has the form ".raft/keys/NAME", with or without a leading slash. If so, *name gets NAME. */
bool key_table_has_path(struct fs_str path, struct fs_str *name);
/* Whether the key that is stored under the file name `name` begins with `prefix`. A leading slash of the key is
 * ignored. */
bool key_table_begins_with(struct fs_str name, struct fs_str prefix);
/* Whether the key that is stored under the file name `name` is the path `dir` or is below it. "" is the root. */
bool key_table_is_within(struct fs_str name, struct fs_str dir);
/* Like key_table_is_within(), but for the path of a key instead of its file name. */
bool key_path_is_within(struct fs_str path, struct fs_str dir);
/* Like fs_path_next(), but returns a leading ".raft/keys" as one component, because the hidden directory has that name.
 * `whole` is the complete path, and `rest` is the part that has not been split yet. */
bool key_table_path_next(struct fs_str whole, struct fs_str *rest, struct fs_str *name);

/* Whether `name` is FS_XATTR_SPELLING or FS_XATTR_KEY, the extended attributes that describe a file's etcd key. */
bool key_table_has_xattr(struct fs_str name);

#endif
