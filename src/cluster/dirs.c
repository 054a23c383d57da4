/* Resolve a path and list a directory. */
#include "dirs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "cluster.h"

#define PAGE_BYTES 262144u

/* Get the attributes of the table of keys. -ENOENT: the cluster has none yet. */
static int find_table(struct cluster *c, struct fs_attr *table)
{
	const int rc = cluster_lookup(c, FS_ROOT_INO, FS_STR(KEY_TABLE_NAME), table);

	return rc == -EACCES ? -ENOENT : rc;
}

void cluster_find_table_ahead(struct cluster *c)
{
	const struct fs_op op = {FS_OP_LOOKUP,
	                         .entry = {.parent = FS_ROOT_INO, .name = FS_STR(KEY_TABLE_NAME)}};

	cluster_send_ahead(c, &op);
}

static struct fs_op resolve_op(const char *path, size_t n)
{
	if (n == 0 || (n == 1 && path[0] == '/'))
		return (struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO};
	return (struct fs_op){FS_OP_RESOLVE, .path = {path, (uint32_t)n}};
}

static bool names_table(const char *path, size_t n)
{
	return key_table_is_name(FS_ROOT_INO, etcd_path_of((struct fs_str){path, (uint32_t)n}));
}

void cluster_resolve_ahead(struct cluster *c, const char *path, size_t n)
{
	const struct fs_op op = resolve_op(path, n);

	if (names_table(path, n))
		cluster_find_table_ahead(c);
	else
		cluster_send_ahead(c, &op);
}

/* Shorten *n from the length of a path in `key` to that of its parent, and return the read of that parent. */
static struct fs_op parent_op(const char *key, size_t *n, uint64_t at)
{
	const char *slash = memrchr(key, '/', *n);
	struct fs_op op;

	*n = slash != NULL ? (size_t)(slash - key) : 0;
	op = resolve_op(key, *n);
	op.at = at;
	return op;
}

void cluster_resolve_parents_ahead(struct cluster *c, const char *key, uint64_t at)
{
	for (size_t n = strlen(key); n > 0;) {
		const struct fs_op op = parent_op(key, &n, at);

		cluster_send_ahead(c, &op);
	}
}

int cluster_close_like_parents(struct cluster *c, const char *key, uint64_t at, struct fs_attr *attr)
{
	int first_error = 0;

	for (size_t n = strlen(key); n > 0;) { /* even after an error, so that no reply is left for later */
		const struct fs_op op = parent_op(key, &n, at);
		struct fs_result res;
		const int rc = cluster_ask(c, &op, &res);

		if (rc == 0)
			fs_attr_close_like(attr, &res.attr);
		else if (first_error == 0)
			first_error = rc;
	}
	return first_error;
}

int cluster_resolve(struct cluster *c, const char *path, size_t n, struct fs_attr *attr)
{
	const struct fs_op op = resolve_op(path, n);
	struct fs_result result;
	int rc;

	if (names_table(path, n))
		return find_table(c, attr);
	rc = cluster_ask(c, &op, &result);
	if (rc == 0 && !result.has_attr)
		rc = -EIO;
	*attr = result.attr;
	return rc;
}

int cluster_lookup(struct cluster *c, uint64_t dir, struct fs_str name, struct fs_attr *attr)
{
	const struct fs_op op = {.kind = FS_OP_LOOKUP, .entry = {.parent = dir, .name = name}};
	struct fs_result result;
	int rc = cluster_ask(c, &op, &result);

	*attr = result.attr;
	return rc;
}

int cluster_read_link(struct cluster *c, uint64_t ino, char target[FS_PATH_BYTES_MAX + 1])
{
	struct reader r;
	const int rc = cluster_ask_data(c, &(struct fs_op){.kind = FS_OP_READLINK, .ino = ino}, &r);

	(void)snprintf(target, FS_PATH_BYTES_MAX + 1, "%.*s", (int)reader_left(&r), r.p);
	return rc;
}

int cluster_find_link(struct cluster *c, const char *path, size_t *n,
                      char target[FS_PATH_BYTES_MAX + 1])
{
	struct fs_attr attr;
	const char *slash;
	int rc;

	while ((rc = cluster_resolve(c, path, *n, &attr)) == -ELOOP &&
	       (slash = memrchr(path, '/', *n)) != NULL)
		*n = (size_t)(slash - path);
	if (rc != 0)
		return rc;
	return S_ISLNK(attr.mode) ? cluster_read_link(c, attr.ino, target) : -ENOENT;
}

const char *file_type_name(uint32_t mode)
{
	static const char *const names[16] = {
	        [S_IFIFO >> 12] = "fifo",      [S_IFCHR >> 12] = "character device",
	        [S_IFDIR >> 12] = "directory", [S_IFBLK >> 12] = "block device",
	        [S_IFREG >> 12] = "file",      [S_IFLNK >> 12] = "symlink",
	        [S_IFSOCK >> 12] = "socket"};

	return names[mode >> 12 & 15] != NULL ? names[mode >> 12 & 15] : "unknown";
}

void dir_list_add(struct dir_list *dir, struct fs_str name, const struct fs_attr *attr)
{
	dir->at = mem_grow(dir->at, &dir->cap, dir->n + 1, sizeof(*dir->at));
	dir->at[dir->n++] = (struct dir_entry){mem_strndup(name.p, name.len), .attr = *attr};
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct dir_entry *)a)->name, ((const struct dir_entry *)b)->name);
}

void dir_list_sort(struct dir_list *dir)
{
	if (dir->n > 0)
		qsort(dir->at, dir->n, sizeof(*dir->at), by_name);
}

static struct fs_op first_page_op(uint64_t ino)
{
	return (struct fs_op){FS_OP_READDIR, .ino = ino, .list.bytes_max = PAGE_BYTES};
}

bool cluster_list_ahead(struct cluster *c, const struct fs_attr *attr)
{
	const struct fs_op op = first_page_op(attr->ino);

	if (!S_ISDIR(attr->mode) || (attr->limit != 0 && attr->limit < ACCESS_READ))
		return false;
	cluster_send_ahead(c, &op);
	return true;
}

struct reader cluster_peek_listing(const struct cluster *c, uint64_t ino)
{
	const struct fs_op op = first_page_op(ino);
	const struct cluster_call *call = cluster_peek_ahead(c, &op);

	return call != NULL && call->result.err == 0 ? reader_of(call->data.data, call->data.len)
	                                             : reader_of(NULL, 0);
}

void cluster_list_next_ahead(struct cluster *c, struct dir_list *dir, size_t i)
{
	if (i < dir->n_ahead)
		return;
	for (size_t sent = 0; i < dir->n && sent < CLUSTER_DIRS_AHEAD; i++)
		sent += cluster_list_ahead(c, &dir->at[i].attr);
	dir->n_ahead = i;
}

int cluster_list_dir(struct cluster *c, uint64_t ino, struct dir_list *dir)
{
	struct fs_op op = first_page_op(ino);
	struct fs_result page;
	int rc;

	do {
		struct fs_dirent e;
		struct reader r;

		rc = cluster_ask(c, &op, &page);
		r = reader_of(page.data, page.data_len);
		op.list.after = 0;
		while (rc == 0 && fs_dirent_next(&r, &e)) {
			if (e.attr.ino != 0) /* a page of the past may have only a cookie */
				dir_list_add(dir, e.name, &e.attr);
			op.list.after = e.cookie;
		}
		rc = r.bad ? RFS_EPROTO : rc;
	} while (rc == 0 && op.list.after != 0 && page.value != 1); /* 1: the last page */
	dir_list_sort(dir);
	return rc;
}

void dir_list_free(struct dir_list *dir)
{
	while (dir->n > 0)
		free(dir->at[--dir->n].name);
	free(dir->at);
}

/* ---- the table of keys ---- */

int cluster_add_table(struct cluster *c, struct dir_list *top)
{
	struct fs_attr table;
	const int rc = find_table(c, &table);

	if (rc != 0)
		return rc == -ENOENT ? 0 : rc;
	dir_list_add(top, FS_STR(KEY_TABLE_NAME), &table);
	dir_list_sort(top);
	return 0;
}

int cluster_list_table(struct cluster *c, const char *dir, struct fs_attr *table,
                       struct dir_list *list)
{
	int rc = find_table(c, table);
	size_t kept = 0;

	if (rc != 0)
		return rc == -ENOENT ? 0 : rc;
	rc = cluster_list_dir(c, table->ino, list);
	for (size_t i = 0; i < list->n; i++) {
		if (key_table_is_within(fs_str_of(list->at[i].name), fs_str_of(dir)))
			list->at[kept++] = list->at[i];
		else
			free(list->at[i].name);
	}
	list->n = kept;
	return rc;
}

int cluster_find_table_key(struct cluster *c, const char *key,
                           char path[KEY_TABLE_PATH_BYTES_MAX + 1])
{
	enum etcd_spelling spelling = etcd_spelling_of(fs_str_of(key));
	struct fs_attr table, file;
	int rc = find_table(c, &table);

	for (unsigned tries = rc == 0 ? 2 : 0; tries > 0; tries--) {
		path[key_table_path(etcd_path_of(fs_str_of(key)), spelling, path).len] = '\0';
		rc = cluster_lookup(c, table.ino, fs_str_of(path + sizeof(KEY_TABLE_NAME)), &file);
		if (rc != -ENOENT)
			break;
		spelling = spelling == ETCD_BARE ? ETCD_SLASH : ETCD_BARE;
	}
	return rc;
}
