/* Tells the client what it needs to grant byte ranges, and protects the holders of shared ones. */
#include "local_ranges.h"

#include "locks.h"

bool local_ranges_owner_is_new(const struct request *r)
{
	const uint64_t owner = r->args.op.lock_owner;

	if (r->own || r->inode == NULL || held_lock_find(r->inode, owner, true) != NULL)
		return false;
	for (const struct request *other = r->inode->lock_requests; other != NULL;
	     other = other->list_next)
		if (other != r && other->args.op.lock_owner == owner)
			return false;
	return true;
}

void local_ranges_ask_for_right(const struct request *r, struct fs_op *op)
{
	const struct held_lock *l;

	if (op->kind != FS_OP_UNLOCK || !lock_op_is_of_bytes(op) || r->inode == NULL)
		return;
	l = held_lock_find(r->inode, op->lock_owner, true);
	if (l != NULL && l->ranges.len == 0)
		op->flags |= FS_F_LEASED | (l->is_shared ? FS_F_LOCK_SHARED : 0u);
}

bool local_ranges_hide(const struct request *r, const struct fs_result *res)
{
	const enum fs_op_kind kind = r->args.op.kind;
	const struct held_lock *l;

	if ((kind != FS_OP_READ && kind != FS_OP_SEEK) || !res->has_attr || !request_is_stale(r) ||
	    !client_doubts_ranges(r->mount->client, res->attr.ino))
		return false;
	l = locks_find_of_reader(r);
	return l != NULL && l->bytes && res->attr.version > l->token;
}
