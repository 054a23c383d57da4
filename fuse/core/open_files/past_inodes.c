/* Gives old versions of files their own inode numbers, and decides which requests for them are allowed. */
#include "past_inodes.h"

#include <errno.h>
#include <string.h>
#include <xxhash.h>
#include "../state/send_reply.h"
#include "../../../src/model/exact.h"
#include "../../../src/model/op_table.h"
#include "requester.h"

#define NUMBER_BITS (PAST_BIT - 1)

bool past_admits(const struct mount *m, fuse_req_t req)
{
	return m->options->history == HISTORY_ALL || mount_is_run_by(m, requester_of(req).uid);
}

bool past_refuse_change(fuse_req_t req, uint64_t ino)
{
	if (!past_has(mount_of(req), ino))
		return false;
	(void)send_reply_err(req, EROFS);
	return true;
}

/* ---- inode numbers ---- */

/* The seed is a hash of the log index `point`, and not the index itself. With seeds that differ only slightly, similar
 * short names could get the same hash. */
uint64_t past_base_of(uint64_t point, const char *name)
{
	return XXH3_64bits_withSeed(name, strlen(name), XXH3_64bits(&point, sizeof(point))) |
	       PAST_BIT;
}

uint64_t past_ino(uint64_t base, uint64_t ino)
{
	return base != 0 ? PAST_BIT | ((ino + base) & NUMBER_BITS) : ino;
}

uint64_t past_own_ino(uint64_t base, uint64_t ino)
{
	return base != 0 && (ino & PAST_BIT) != 0 ? (ino - base) & NUMBER_BITS : ino;
}

bool past_is_top(const struct mount *m, uint64_t ino)
{
	const struct kernel_inode *k = kernel_inodes_find(&m->kernel_inodes, ino);

	return k != NULL && past_own_ino(k->past_base, ino) == FS_ROOT_INO;
}

bool past_collides(const struct request *r, uint64_t ino)
{
	const struct kernel_inode *k = kernel_inodes_find(&r->mount->kernel_inodes, ino);

	rfs_check(r->args.op.at != 0);
	return k != NULL && (k->point != r->args.op.at || k->past_base != r->args.past_base);
}

/* ---- requests and results ---- */

int past_convert_op(struct mount *m, fuse_req_t req, struct fs_op *op, uint64_t *base)
{
	uint64_t *ino = op->kind == FS_OP_LOOKUP ? &op->entry.parent : &op->ino;
	const struct kernel_inode *k = kernel_inodes_find(&m->kernel_inodes, *ino);

	rfs_check(past_has_op(m, op));
	if (!fs_op_has(op->kind, FS_READS_PAST))
		return -EROFS;
	op->flags &= ~(uint32_t)FS_F_LEASED;
	op->at = m->at;
	if (m->at != 0)
		return 0;
	/* Check the user for each request. The kernel shares inodes between users, so another user may
	 * have made the lookup. */
	if (req != NULL && !past_admits(m, req))
		return -EACCES;
	if (k == NULL)
		return -ESTALE;
	op->at = k->point;
	*base = k->past_base;
	*ino = past_own_ino(k->past_base, *ino);
	if (req != NULL)
		past_walks_note_use(&m->walks, fuse_req_ctx(req)->pid, exact_index_of(k->point),
		                    op->kind == FS_OP_READDIR ? k->ino : 0, mount_now_ms(m));
	return 0;
}

/* Old files must give no privileges. A set-user-id program may have a security hole that was fixed
 * since, and the mode of a device may have been tightened. The set-group-id bit of a directory is
 * harmless. */
void past_convert_attr(uint64_t base, struct fs_attr *attr)
{
	attr->ino = past_ino(base, attr->ino);
	attr->mode &= ~(uint32_t)(S_ISDIR(attr->mode) ? S_ISUID : S_ISUID | S_ISGID);
	attr->rdev = 0;
}
