/* Implements the mount options that show only a subdirectory, or other owners and permissions than
 * the stored ones. */
#include "view.h"

#include <string.h>
#include <sys/stat.h>
#include <xxhash.h>
#include "../../../src/model/key_table.h"

uint64_t view_cluster_ino(const struct view *v, uint64_t ino)
{
	return ino == FS_ROOT_INO ? v->root : without_alias(ino);
}

static void convert_ino(const struct view *v, uint64_t *ino)
{
	*ino = view_cluster_ino(v, *ino);
}

void view_op(const struct view *v, struct fs_op *op)
{
	convert_ino(v, &op->ino);
	convert_ino(v, &op->create.parent);
	if (!key_table_is_name(op->entry.parent, op->entry.name)) /* it is in the real root */
		convert_ino(v, &op->entry.parent);
	convert_ino(v, &op->entry.new_parent);
	convert_ino(v, &op->entry.keep_ino);
	convert_ino(v, &op->range.from_ino);
}

uint64_t view_ino(const struct view *v, uint64_t ino)
{
	if (ino == v->root)
		return FS_ROOT_INO;
	return ino == FS_ROOT_INO ? 0 : ino;
}

/* Numbers with the same upper half stay different. Some programs ignore entries with the number 0. */
uint64_t view_shown_ino(const struct view *v, uint64_t ino)
{
	const uint32_t upper = (uint32_t)(without_alias(ino) >> 32);
	uint32_t folded;

	if (!v->has_32_bits || upper == 0)
		return without_alias(ino);
	folded = (uint32_t)ino + (uint32_t)XXH3_64bits(&upper, sizeof(upper));
	return folded != 0 ? folded : UINT32_MAX;
}

bool view_path(const char *subdir, struct fs_str *path)
{
	size_t n = subdir != NULL ? strlen(subdir) : 0;

	while (n > 0 && subdir[0] == '/') {
		subdir++;
		n--;
	}
	if (n == 0)
		return true;
	if (path->len <= n || memcmp(path->p, subdir, n) != 0 || path->p[n] != '/')
		return false;
	path->p += n + 1;
	path->len -= (uint32_t)n + 1;
	return true;
}

uint32_t view_generation(const struct view *v, uint64_t ino)
{
	const uint64_t key[2] = {v->root, ino};

	/* For the kernel, the root inode always has generation 0. */
	if (v->root == FS_ROOT_INO || ino == FS_ROOT_INO)
		return 0;
	return (uint32_t)XXH3_64bits(key, sizeof(key)) | 1u;
}

void view_attr(const struct view *v, struct fs_attr *a)
{
	if (a->ino == FS_ROOT_INO && a->uid == 0)
		a->uid = v->root_uid;
	a->ino = view_ino(v, a->ino);
	if (v->has_uid)
		a->uid = v->uid;
	if (v->has_gid)
		a->gid = v->gid;
	if (!v->has_acl)
		a->mode = fs_attr_plain_mode(a);
	if (v->has_mode)
		a->mode = (a->mode & S_IFMT) | v->mode;
}
