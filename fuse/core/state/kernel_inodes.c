/* Counts the kernel's references to inodes, and answers requests for directories that were removed. */
#include "kernel_inodes.h"

#include <errno.h>
#include <stdlib.h>
#include "../../../src/base/mem.h"

/* A renamed file gets no timeout for this long after that of its former name. */
#define FORMER_NAME_MS 10000u

struct kernel_inode *kernel_inodes_find(const struct kernel_inodes *t, uint64_t ino)
{
	struct kernel_inode *k;

	HASH_FIND(hh, t->by_ino, &ino, sizeof(ino), k);
	return k;
}

struct kernel_inode *kernel_inodes_add(struct kernel_inodes *t, const struct fs_attr *attr)
{
	struct kernel_inode *k;

	if (attr->ino == FS_ROOT_INO)
		return NULL;
	k = kernel_inodes_find(t, attr->ino);
	if (k == NULL) {
		k = mem_zalloc(sizeof(*k));
		k->ino = attr->ino;
		k->dir = S_ISDIR(attr->mode) ? mem_alloc(sizeof(*k->dir)) : NULL;
		HASH_ADD(hh, t->by_ino, ino, sizeof(k->ino), k);
	}
	k->n_lookups++;
	if (k->dir != NULL)
		*k->dir = *attr;
	return k;
}

static struct fs_attr *find_dir(const struct kernel_inodes *t, uint64_t ino)
{
	const struct kernel_inode *k = kernel_inodes_find(t, ino);

	return k != NULL && !k->is_lost ? k->dir : NULL;
}

void kernel_inodes_update(struct kernel_inodes *t, const struct fs_attr *attr)
{
	struct fs_attr *dir = S_ISDIR(attr->mode) ? find_dir(t, attr->ino) : NULL;

	if (dir != NULL)
		*dir = *attr;
}

bool kernel_inodes_may_keep_name(const struct kernel_inodes *t, uint64_t ino, uint64_t name,
                                 uint64_t now_ms)
{
	const struct kernel_inode *k = kernel_inodes_find(t, ino);

	return k == NULL || k->kept_name.object == 0 || k->kept_name.object == name ||
	       now_ms >= k->kept_name.at_ms + FORMER_NAME_MS;
}

void kernel_inodes_keep_name(struct kernel_inodes *t, uint64_t ino, struct kept_name name)
{
	struct kernel_inode *k = kernel_inodes_find(t, ino);

	if (k != NULL && k->dir == NULL)
		k->kept_name = name;
}

void kernel_inodes_forget(struct kernel_inodes *t, uint64_t ino, uint64_t n_lookups)
{
	struct kernel_inode *k = kernel_inodes_find(t, ino);

	if (k == NULL)
		return;
	if (k->n_lookups > n_lookups) {
		k->n_lookups -= n_lookups;
		return;
	}
	HASH_DELETE(hh, t->by_ino, k);
	free(k->dir);
	free(k);
}

void kernel_inodes_free(struct kernel_inodes *t)
{
	while (t->by_ino != NULL)
		kernel_inodes_forget(t, t->by_ino->ino, UINT64_MAX);
}

/* ---- after a rollback of the cluster ---- */

void kernel_inodes_lose_all(struct kernel_inodes *t)
{
	t->n_losses++;
	for (struct kernel_inode *k = t->by_ino; k != NULL; k = k->hh.next)
		k->is_lost = (k->ino & VIRTUAL_BIT) == 0;
}

/* t->n_losses counts how often the cluster was rolled back. Putting it into ALIAS_BITS gives a number that differs from
 * those that the kernel got before. The exception is a directory that the kernel holds and that still exists: it keeps
 * its old number. */
uint64_t kernel_inodes_number(const struct kernel_inodes *t, uint64_t ino)
{
	if (ino <= FS_ROOT_INO)
		return ino;
	for (uint64_t alias = 0; alias < t->n_losses && alias <= ALIAS_BITS >> ALIAS_SHIFT; alias++)
		if (find_dir(t, ino | alias << ALIAS_SHIFT) != NULL)
			return ino | alias << ALIAS_SHIFT;
	return ino | (t->n_losses << ALIAS_SHIFT & ALIAS_BITS);
}

void kernel_inodes_find_again(struct kernel_inodes *t, uint64_t held, uint64_t ino)
{
	struct kernel_inode *k = kernel_inodes_find(t, held);

	if (k != NULL && k->dir != NULL && without_alias(held) == ino &&
	    kernel_inodes_find(t, kernel_inodes_number(t, ino)) == NULL)
		k->is_lost = false;
}

/* ---- removed directories ---- */

bool kernel_inodes_has_dir(const struct kernel_inodes *t, uint64_t ino)
{
	return find_dir(t, ino) != NULL;
}

static void change_removed_dir(struct fs_attr *dir, const struct fs_op *op, int64_t now_ns)
{
	uint32_t valid = op->attr.valid;

	if ((valid & FS_SET_MODE) != 0)
		dir->mode = S_IFDIR | (op->attr.mode & 07777);
	if ((valid & FS_SET_UID) != 0)
		dir->uid = op->attr.uid;
	if ((valid & FS_SET_GID) != 0)
		dir->gid = op->attr.gid;
	if ((valid & (FS_SET_ATIME | FS_SET_ATIME_NOW)) != 0)
		dir->atime_ns = (valid & FS_SET_ATIME) != 0 ? op->attr.atime_ns : now_ns;
	if ((valid & (FS_SET_MTIME | FS_SET_MTIME_NOW)) != 0)
		dir->mtime_ns = (valid & FS_SET_MTIME) != 0 ? op->attr.mtime_ns : now_ns;
	dir->ctime_ns = now_ns;
}

void kernel_inodes_answer_removed(struct kernel_inodes *t, const struct fs_op *op, int64_t now_ns,
                                  struct fs_result *res)
{
	struct fs_attr *dir = res->err == -ESTALE && op->at == 0 ? find_dir(t, op->ino) : NULL;

	if (dir == NULL)
		return;
	dir->nlink = 0;
	if (op->kind == FS_OP_SETATTR)
		change_removed_dir(dir, op, now_ns);
	*res = (struct fs_result){.has_attr = true, .attr = *dir};
	if (op->kind == FS_OP_GETXATTR || op->kind == FS_OP_REMOVEXATTR)
		res->err = -ENODATA;
	else if (op->kind != FS_OP_GETATTR && op->kind != FS_OP_SETATTR &&
	         op->kind != FS_OP_LISTXATTR)
		res->err = -ENOENT; /* readdir(3) takes ENOENT as the end of the listing */
}
