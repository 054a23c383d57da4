/* Checks on the client whether a directory can get its own history mode, which makes it a zone (model/access.h).
 * These checks mirror those of the state machine in store/ops/cluster/rezone.c. */
#include "settings.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include "../base/hash.h"
#include "../base/mem.h"
#include "../cluster/dirs.h"
#include "../cluster/own_rights.h"

/* An inode in the directory tree that is being checked. */
struct member {
	struct fs_attr attr;
	uint32_t names; /* the number of its hard links inside that tree */
	UT_hash_handle hh;
};

static void add_name(struct member **all, const struct fs_attr *attr)
{
	struct member *m;

	HASH_FIND(hh, *all, &attr->ino, sizeof(attr->ino), m);
	if (m == NULL) {
		m = mem_zalloc(sizeof(*m));
		m->attr = *attr;
		HASH_ADD(hh, *all, attr.ino, sizeof(m->attr.ino), m);
	}
	m->names++;
}

static void free_members(struct member *all)
{
	struct member *m = all;

	HASH_CLEAR(hh, all);
	for (struct member *next; m != NULL; m = next) {
		next = m->hh.next;
		free(m);
	}
}

static bool is_zone(const struct access_table *t, uint64_t ino)
{
	const struct access_dir *dir = access_find_ino(t, ino);

	return dir != NULL && dir->zone != 0;
}

static int add_children(struct cluster *cluster, const struct access_table *t, uint64_t ino,
                        struct member **all)
{
	SCOPED(dir_list_free) struct dir_list dir = {0};
	int rc = cluster_list_dir(cluster, ino, &dir);

	for (size_t i = 0; rc == 0 && i < dir.n; i++) {
		if (!is_zone(t, dir.at[i].attr.ino))
			add_name(all, &dir.at[i].attr);
		if (HASH_COUNT(*all) > ACCESS_NEW_ZONE_INODES_MAX)
			rc = -E2BIG;
	}
	return rc;
}

/* Returns -EXDEV if the file `m` has a hard link outside the directory tree that is being checked. That is the case if
 * m->names is less than the file's link count. If the file's ctime has changed since the tree was listed, both numbers
 * may be outdated, so the result is 0. */
static int check_links(struct cluster *cluster, const struct member *m)
{
	struct fs_result now;
	int rc;

	if (S_ISDIR(m->attr.mode) || m->names >= m->attr.nlink)
		return 0;
	rc = cluster_ask(cluster, &(struct fs_op){FS_OP_GETATTR, .ino = m->attr.ino}, &now);
	return rc == 0 && now.attr.ctime_ns == m->attr.ctime_ns ? -EXDEV : rc;
}

/* Returns -ESTALE if a directory has changed since it was found. The listings may then have missed some names. */
static int check_dirs_unchanged(struct cluster *cluster, const struct member *all)
{
	struct fs_result now;
	int rc = 0;

	for (const struct member *m = all; m != NULL && rc == 0; m = m->hh.next) {
		if (!S_ISDIR(m->attr.mode))
			continue;
		rc = cluster_ask(cluster, &(struct fs_op){FS_OP_GETATTR, .ino = m->attr.ino}, &now);
		if (rc == 0 && now.attr.version != m->attr.version)
			rc = -ESTALE;
	}
	return rc;
}

static int check_tree(struct cluster *cluster, const struct access_table *t, uint64_t top)
{
	struct member *all = NULL;
	struct fs_result found;
	int rc = cluster_ask(cluster, &(struct fs_op){FS_OP_GETATTR, .ino = top}, &found);

	if (rc == 0)
		add_name(&all, &found.attr);
	/* add_children() appends the inodes that it finds, so this loop reaches them too. */
	for (const struct member *m = all; m != NULL && rc == 0; m = m->hh.next)
		if (S_ISDIR(m->attr.mode))
			rc = add_children(cluster, t, m->attr.ino, &all);
	for (const struct member *m = all; m != NULL && rc == 0; m = m->hh.next)
		rc = check_links(cluster, m);
	if (rc == -EXDEV || rc == -E2BIG) {
		const int doubt = check_dirs_unchanged(cluster, all);

		rc = doubt != 0 ? doubt : rc;
	}
	free_members(all);
	/* -ENOENT and -ESTALE only mean that the tree changed during the check, so the cluster must decide. */
	return rc == -ENOENT || rc == -ESTALE ? 0 : rc;
}

static int check_zone(struct cluster *cluster, const struct access_table *t, uint64_t ino)
{
	size_t zones = 0;

	if (is_zone(t, ino))
		return 0;
	for (size_t i = 0; i < t->n_dirs; i++)
		zones += t->dirs[i].zone != 0;
	if (zones >= ACCESS_ZONES_MAX)
		return -EUSERS;
	return ino != 0 ? check_tree(cluster, t, ino) : 0;
}

int history_check_new_zone(struct cluster *cluster, uint64_t ino)
{
	struct own_rights rights;
	int rc = own_rights_get(cluster, &rights);

	/* Skip check_zone() if access rules restrict the user (rights.view is set). Such a user is not an admin, and
	 * should see the cluster's "permission denied" instead of an error from check_zone(). */
	if (rc == 0 && rights.view == NULL)
		rc = check_zone(cluster, rights.table, ino);
	own_rights_free(&rights);
	return rc;
}
