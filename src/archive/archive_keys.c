/* Preserves the keys of etcd's API through an export and an import.
 *
 * The etcd keys "a" and "/a" both map to the file a. A file's *spelling* says which of these keys the file represents,
 * and an export stores the spelling in an extended attribute. Some keys cannot be ordinary files, such as "app" when
 * "app/db" exists too. The cluster keeps those in a hidden table (model/key_table.h), and an export puts them into the
 * directory ARCHIVE_KEYS_DIR. An import stores such keys through etcd's API, so the cluster decides again which of them
 * become ordinary files. */
#include "../cluster/dirs.h"
#include "../cluster/xattrs.h"
#include "archive.h"

#include <errno.h>
#include <string.h>

/* The extended attribute of an exported file that says whether its etcd key begins with a slash. Inside the cluster,
 * this attribute is FS_XATTR_SPELLING. That name is read-only, so the export uses another one. */
#define XATTR_SPELLING "user.raftfs.spelling"
/* For an etcd key that cannot be an ordinary file, this attribute holds the key's path relative to the exported
 * directory. */
#define XATTR_PATH "user.raftfs.path"

/* ---- export ---- */

static int describe_table_key(struct copying *x, struct archive_entry *e, uint64_t ino)
{
	struct fs_str key;
	const int rc = xattrs_get(x->cluster, ino, FS_XATTR_KEY, &key);
	const struct fs_str path = etcd_path_of(key);
	const size_t skipped = x->is_in_table && x->root_len > 0 ? x->root_len + 1 : 0;

	if (rc == 0 && path.len >= skipped)
		archive_entry_xattr_add_entry(e, XATTR_PATH, path.p + skipped, path.len - skipped);
	else if (rc == -E2BIG)
		archive_missing(x, archive_key(x), "the whole key", "it is longer than 64 KiB");
	return rc == -E2BIG || rc == -ENODATA ? 0 : rc;
}

int archive_describe_key(struct copying *x, struct archive_entry *e, uint64_t ino)
{
	struct fs_str spelling, name;
	int rc = xattrs_get(x->cluster, ino, FS_XATTR_SPELLING, &spelling);

	if (rc == 0)
		archive_entry_xattr_add_entry(e, XATTR_SPELLING, spelling.p, spelling.len);
	if (rc == 0 && key_table_has_path(fs_str_of(archive_key(x)), &name))
		rc = describe_table_key(x, e, ino);
	/* Never export a file of the kind ARCHIVE_TABLE_KEY or ARCHIVE_NO_KEY as part of a set of hard links. An import
	 * stores these files last, so it could meet a link whose target does not exist yet. */
	if (archive_key_kind(e) >= ARCHIVE_TABLE_KEY)
		archive_entry_set_nlink(e, 1);
	return rc == -ENODATA ? 0 : rc;
}

/* ---- import ---- */

bool archive_is_key_xattr(const char *name)
{
	return strcmp(name, XATTR_SPELLING) == 0 || strcmp(name, XATTR_PATH) == 0;
}

static bool has_spelling(struct archive_entry *e, const char *wanted)
{
	size_t len;
	const void *value = archive_find_xattr(e, XATTR_SPELLING, &len);

	return value != NULL && len == strlen(wanted) && memcmp(value, wanted, len) == 0;
}

enum etcd_spelling archive_exact_spelling(struct archive_entry *e)
{
	return has_spelling(e, "bare")    ? ETCD_BARE
	       : has_spelling(e, "slash") ? ETCD_SLASH
	                                  : ETCD_EITHER;
}

bool archive_has_loose_spelling(struct archive_entry *e)
{
	return has_spelling(e, "either-slash");
}

/* If the entry is in the directory ARCHIVE_KEYS_DIR, returns the rest of its path. Otherwise returns NULL. */
static const char *find_table_name(struct archive_entry *e)
{
	const char *path = archive_entry_pathname(e);
	const size_t len = strlen(ARCHIVE_KEYS_DIR);

	while (path != NULL && strncmp(path, "./", 2) == 0)
		path += 2;
	if (path == NULL || !key_path_is_within(fs_str_of(path), FS_STR(ARCHIVE_KEYS_DIR)))
		return NULL;
	return path + len + (path[len] == '/');
}

enum archive_key_kind archive_key_kind(struct archive_entry *e)
{
	const char *name = find_table_name(e);
	size_t len;

	if (name != NULL && name[0] == '\0' && archive_entry_filetype(e) == AE_IFDIR)
		return ARCHIVE_TABLE;
	if (archive_entry_filetype(e) != AE_IFREG || archive_entry_hardlink(e) != NULL)
		return ARCHIVE_ORDINARY;
	if (name != NULL || archive_find_xattr(e, XATTR_PATH, &len) != NULL)
		return ARCHIVE_TABLE_KEY;
	if (has_spelling(e, "none"))
		return ARCHIVE_NO_KEY;
	if (archive_has_loose_spelling(e))
		return archive_entry_size(e) <= FS_WRITE_BYTES_MAX ? ARCHIVE_TREE_KEY
		                                                   : ARCHIVE_ORDINARY;
	return archive_exact_spelling(e) != ETCD_EITHER ? ARCHIVE_TREE_KEY : ARCHIVE_ORDINARY;
}

/* Append the etcd key of `e` to `key`. Returns false if the key is unknown. If the exported files have lost their
 * extended attributes, the key is decoded from the file's name. That does not work for long keys. */
static bool find_key(struct copying *x, struct archive_entry *e, struct buf *key)
{
	const char *name = find_table_name(e);
	char decoded[FS_NAME_BYTES_MAX];
	size_t len;
	const void *path = archive_find_xattr(e, XATTR_PATH, &len);

	if (path == NULL && name != NULL) {
		const struct fs_str whole = key_table_key(fs_str_of(name), decoded);

		buf_put(key, whole.p, whole.len);
		return whole.len > 0 && strchr(name, '~') == NULL && x->root_len == 0;
	}
	buf_put(key, "/", has_spelling(e, "slash") || archive_has_loose_spelling(e) ? 1 : 0);
	buf_put(key, x->key.data, path != NULL ? x->root_len : x->key.len);
	if (path != NULL) {
		buf_put(key, "/", x->root_len > 0 ? 1 : 0);
		buf_put(key, path, len);
	}
	return key->len > 0;
}

static int find_file(struct cluster *cluster, struct fs_str key, struct fs_attr *attr)
{
	char text[KEY_TABLE_PATH_BYTES_MAX];
	const struct fs_str path = key_table_path(etcd_path_of(key), etcd_spelling_of(key), text);
	const int rc = cluster_resolve(cluster, path.p, path.len, attr);

	return rc == -ENOENT ? cluster_resolve(cluster, key.p, key.len, attr) : rc;
}

static int put_key(struct cluster *cluster, struct etcd_range key, const struct buf *value)
{
	SCOPED(buf_free) struct buf steps = {0};

	etcd_step_put(&steps, &(struct etcd_step){
	                              ETCD_PUT, key,
	                              .value = {(const char *)value->data, (uint32_t)value->len}});
	return cluster_ask(cluster,
	                   &(struct fs_op){FS_OP_ETCD_CHANGE, FS_F_ANY_KEY,
	                                   .etcd = {steps.data, (uint32_t)steps.len, .mode = 0600}},
	                   NULL);
}

int archive_put_key(struct copying *x, struct archive_entry *e, const struct buf *value,
                    uint64_t *ino)
{
	struct fs_attr attr = {0};
	SCOPED(buf_free) struct buf bytes = {0};
	const bool is_known = find_key(x, e, &bytes);
	const struct fs_str key = {(const char *)bytes.data, (uint32_t)bytes.len};
	const enum etcd_dialect dialect = archive_has_loose_spelling(e) ? ETCD_LOOSE : ETCD_EXACT;
	int rc = 0;

	if (!is_known)
		archive_missing(x, archive_key(x), "this key",
		                "the exported file is missing the extended attribute " XATTR_PATH);
	else if ((rc = put_key(x->cluster, (struct etcd_range){key, .dialect = dialect}, value)) ==
	         0)
		rc = find_file(x->cluster, key, &attr);
	*ino = attr.ino;
	return rc;
}
