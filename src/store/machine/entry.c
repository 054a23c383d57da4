/* Applies a log entry according to its kind, for a node and for the tools that replay a log. */
#include "../store.h"

int store_apply_entry(struct store *s, const struct raft_entry *e, const struct store_cmd *cmd,
                      struct fs_result *res, struct rfs_err *err)
{
	uint32_t version;
	int rc;

	switch (e->kind) {
	/* A tentative entry gets here only if it was declared void, so it changes nothing. One that was declared valid
	 * is passed to this function as RAFT_ENTRY_COMMAND. */
	case RAFT_ENTRY_TENTATIVE:
	case RAFT_ENTRY_DECISION:
	case RAFT_ENTRY_WITHHELD:
	case RAFT_ENTRY_NOOP: return store_apply(s, e->pos, NULL, res, err);
	case RAFT_ENTRY_CONFIG: return store_set_membership(s, e->pos, e->data, e->len, err);
	case RAFT_ENTRY_COMMAND: return store_apply(s, e->pos, cmd, res, err);
	case RAFT_ENTRY_VERSION:
		rc = wire_get_version(e->data, e->len, &version, err);
		return rc == 0 ? store_set_version(s, e->pos, version, err) : rc;
	case RAFT_ENTRY_MIGRATED: break;
	}
	return rfs_err_set(err, RFS_ECORRUPT, "unknown kind of log entry: %d", (int)e->kind);
}
