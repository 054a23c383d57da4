/* Searches the unapplied part of the log for the ends of sessions and leases. */
#include "ending_leases.h"

#include "../../base/check.h"
#include "../../model/etcd.h"

#define READ_BYTES_MAX (4u << 20) /* one call reads at most this much of the log */

bool ending_leases_decode(const struct raft_entry *e, struct store_cmd *cmd, struct fs_op *op)
{
	return (e->kind == RAFT_ENTRY_COMMAND || e->kind == RAFT_ENTRY_TENTATIVE) &&
	       wire_get_command(e->data, e->len, cmd, op, NULL) == 0;
}

static uint64_t find_ended_lease(const struct raft_entry *e)
{
	struct store_cmd cmd;
	struct fs_op op;

	/* An invalid command ends no lease, because the node stops instead of applying it. */
	if (!ending_leases_decode(e, &cmd, &op))
		return 0;
	if (op.kind == FS_OP_SESSION_CLOSE)
		return ETCD_SESSION_LEASES + cmd.session;
	if (op.kind == FS_OP_SESSION_EXPIRE)
		return ETCD_SESSION_LEASES + op.session;
	return op.kind == FS_OP_ETCD_REVOKE ? op.lease.id : 0;
}

/* Search the unapplied entries, and return whether all of them have been read. A later call continues where this one
 * has stopped. That is safe, because a leader only appends to its log. */
static bool read_log(struct ending_leases *el, struct core *core)
{
	const struct raft_status st = core_status(core);
	struct raft_entry e;

	rfs_check(st.role == RAFT_LEADER);
	if (el->term != st.term || el->applied != core_applied(core)) {
		el->term = st.term;
		el->applied = el->read = core_applied(core);
		buf_clear(&el->found);
	}
	rfs_check(el->applied <= el->read);
	for (uint64_t bytes = 0; el->read < st.last.index && bytes < READ_BYTES_MAX; el->read++) {
		uint64_t lease;

		if (wal_read(core_wal(core), el->read + 1, 1, UINT64_MAX, &e,
		             &(struct rfs_err){0}) != 1)
			return false;
		bytes += e.len;
		lease = find_ended_lease(&e);
		if (lease != 0)
			buf_put_u64(&el->found, lease);
	}
	return el->read == st.last.index;
}

bool ending_leases_may_have(struct ending_leases *el, struct core *core, uint64_t lease,
                            uint64_t session)
{
	if (!read_log(el, core))
		return true;
	for (struct reader r = reader_of(el->found.data, el->found.len); reader_left(&r) > 0;) {
		const uint64_t ended = reader_u64(&r);

		if (ended == lease || ended == ETCD_SESSION_LEASES + session)
			return true;
	}
	return false;
}

void ending_leases_clear(struct ending_leases *el)
{
	buf_free(&el->found);
}
