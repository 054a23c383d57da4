/* Decides which mounts may grant fcntl(2) locks, and keeps these locks visible to F_GETLK and `raftctl lock list`. */
#include "range_rights.h"

bool range_rights_may_grant(struct core *core, const struct leases *ls, const struct gate *g,
                            const struct lease *l, const struct fs_op *op,
                            const struct fs_result *res)
{
	const uint64_t shared = object_of_shared_ranges(op->ino),
	               all = object_of_all_ranges(op->ino);
	const bool only_for_sharing = object_wanted_by_unlock(op) == shared;
	const bool has_locks_left = res->value != 0;

	if (has_locks_left || leases_others_hold(ls, l, all) || gate_is_pinned(g, shared))
		return false;
	if (!only_for_sharing && leases_others_hold(ls, l, shared))
		return false;
	return store_ranges_are_free(core_store(core), op->ino, only_for_sharing);
}

struct recall {
	struct leases *leases;
	struct gate *gate;
	bool is_complete;
};

/* A program that polls for a lock would revoke the right again and again, so it counts as contended. */
static void recall_right(struct recall *r, uint64_t right)
{
	if (!leases_revoke(r->leases, right)) {
		gate_note_contention(r->gate, right);
		r->is_complete = false;
	}
	/* A mount may still have the right from an earlier leader. */
	if (!gate_is_open(r->gate))
		r->is_complete = false;
}

static void recall_cover(void *recall, uint64_t ino)
{
	recall_right(recall, object_of_all_ranges(ino));
}

/* `raftctl lock list` revokes the full right of each file that has a cover, so that it shows the locks of the
 * processes. */
bool range_rights_allow_read(struct core *core, struct leases *ls, struct gate *g,
                             const struct fs_op *op)
{
	struct recall r = {ls, g, .is_complete = true};
	const bool tests_bytes = op->kind == FS_OP_LOCK_TEST && (op->flags & FS_F_LOCK_BYTES) != 0;
	/* A saved copy lists the locks too, but only needs to know whether a writer may be at work. */
	const bool lists_holders = op->kind == FS_OP_LOCK_LIST && (op->flags & FS_F_EACH) != 0;

	if ((!tests_bytes && !lists_holders) || !core_leads(core))
		return true;
	if (lists_holders) {
		store_each_covered_file(core_store(core), recall_cover, &r);
	} else if ((op->flags & FS_F_LOCK_SHARED) == 0) {
		recall_right(&r, object_of_shared_ranges(op->ino));
		recall_right(&r, object_of_all_ranges(op->ino));
	} else if (store_has_cover(
	                   core_store(core),
	                   op->ino)) { /* a mount grants exclusive locks only under its cover */
		recall_cover(&r, op->ino);
	}
	return r.is_complete;
}
