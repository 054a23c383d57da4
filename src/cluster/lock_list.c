#include "lock_list.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/mem.h"
#include "../base/minmax.h"
#include "cluster.h"
#include "dirs.h"

#define PAGE_BYTES 262144u

static const struct fs_op first_page = {FS_OP_LOCK_LIST, FS_F_EACH, .list.bytes_max = PAGE_BYTES};

void lock_list_send_ahead(struct cluster *c)
{
	cluster_send_ahead(c, &first_page);
}

int lock_list_get(struct lock_list *all, uint64_t session)
{
	struct fs_op op = first_page;
	bool has_more;
	int rc;

	do {
		struct named_lock l = {0};
		struct reader r;

		has_more = false;
		rc = cluster_ask_data(all->cluster, &op, &r);
		while (fs_lock_next(&r, &l.lock)) {
			struct past_stamp who = {0};

			if (!past_stamp_next(&r, &who))
				r.bad = true;
			has_more = true;
			op.ino = l.lock.ino;
			op.list.after = l.lock.id;
			if (session != 0 && l.lock.session != session)
				continue;
			all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(*all->at));
			all->at[all->n] = l;
			past_stamp_put(&all->at[all->n++].who, &who);
		}
		rc = r.bad ? RFS_EPROTO : rc;
	} while (rc == 0 && has_more);
	all->nameless = all->n;
	return rc;
}

/* ---- the keys of the locked files ---- */

static int compare_inode(const void *ino, const void *l)
{
	return compare_u64(*(const uint64_t *)ino, ((const struct named_lock *)l)->lock.ino);
}

struct named_lock *lock_list_find(const struct lock_list *all, uint64_t ino)
{
	return all->n > 0 ? bsearch(&ino, all->at, all->n, sizeof(*all->at), compare_inode) : NULL;
}

static void record_key(struct lock_list *all, uint64_t ino, const char *key)
{
	struct named_lock *l = lock_list_find(all, ino);

	while (l != NULL && l > all->at && l[-1].lock.ino == ino)
		l--;
	for (; l != NULL && l < all->at + all->n && l->lock.ino == ino && l->key == NULL; l++) {
		l->key = mem_strdup(key);
		all->nameless--;
	}
}

/* Find the names of the locked files below a directory. Skips directories that were removed. */
static int search_tree(struct lock_list *all, uint64_t ino, const char *path)
{
	SCOPED(dir_list_free) struct dir_list d = {0};
	int rc = cluster_list_dir(all->cluster, ino, &d);

	for (size_t i = 0; i < d.n && rc == 0 && all->nameless > 0; i++) {
		const struct dir_entry *e = &d.at[i];
		SCOPED(mem_free_text)
		char *key = mem_printf("%s%s%s", path, path[0] != '\0' ? "/" : "", e->name);

		cluster_list_next_ahead(all->cluster, &d, i);
		record_key(all, e->attr.ino, key);
		if (S_ISDIR(e->attr.mode))
			rc = search_tree(all, e->attr.ino, key);
		/* Skip an unreadable directory. The nodes have not listed the locks in it either. */
		if (rc == -EACCES)
			rc = 0;
	}
	return rc == -ENOENT || rc == -ESTALE || rc == -ENOTDIR ? 0 : rc;
}

int lock_list_find_keys(struct lock_list *all, const char *prefix)
{
	struct fs_attr attr;
	int rc = cluster_resolve(all->cluster, prefix, strlen(prefix), &attr);

	if (rc != 0)
		return rc;
	if (prefix[0] != '\0')
		record_key(all, attr.ino, prefix);
	rc = S_ISDIR(attr.mode) ? search_tree(all, attr.ino, prefix) : 0;
	cluster_drop_ahead(all->cluster);
	return rc;
}

struct past_stamp lock_list_who(const struct named_lock *l)
{
	struct reader r = reader_of(l->who.data, l->who.len);
	struct past_stamp who = {0};

	(void)past_stamp_next(&r, &who);
	return who;
}

void lock_list_free(struct lock_list *all)
{
	while (all->n > 0) {
		free(all->at[--all->n].key);
		buf_free(&all->at[all->n].who);
	}
	free(all->at);
}
