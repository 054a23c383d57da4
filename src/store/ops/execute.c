/* Checks that an operation is allowed, and calls the function that executes it. */
#include "execute.h"

#include <errno.h>
#include "../watch_backlog/compaction.h"
#include "etcd/etcd_steps.h"
#include "cluster/op_access.h"
#include "files/op_files.h"
#include "cluster/op_lock.h"
#include "files/op_path.h"
#include "files/op_write.h"
#include "files/op_xattr.h"
#include "../lifetime/linger.h"
#include "../lifetime/load.h"
#include "../older/operations.h"
#include "../sessions/breaks.h"
#include "common/permit.h"
#include "cluster/roster.h"

/* The switch has no default, so the compiler rejects a new operation until it has a case here. */
static int dispatch(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	switch (op->kind) {
	case FS_OP_SESSION_OPEN: return store_op_session_open(s, op, res);
	case FS_OP_SESSION_CLOSE: return store_op_session_close(s, op, res);
	case FS_OP_SESSION_EXPIRE: return store_op_session_expire(s, op, res);
	case FS_OP_MKNOD: return store_op_mknod(s, op, res);
	case FS_OP_LINK: return store_op_link(s, op, res);
	case FS_OP_UNLINK:
	case FS_OP_RMDIR: return store_op_remove(s, op, res);
	case FS_OP_RENAME: return store_op_rename(s, op, res);
	case FS_OP_SETATTR: return store_op_setattr(s, op, res);
	case FS_OP_WRITE: return store_op_write(s, op, res);
	case FS_OP_RELEASE: return store_op_release(s, op, res);
	case FS_OP_PUT: return store_op_put(s, op, res);
	case FS_OP_DELETE: return store_op_delete_with_rules(s, op, res);
	case FS_OP_TXN: return store_op_txn(s, op, res);
	case FS_OP_IMPORT: return store_op_import(s, op, res);
	case FS_OP_STAGE: return store_op_stage(s, op, res);
	case FS_OP_DEPLOY: return store_op_deploy(s, op, res);
	case FS_OP_LOCK: return store_op_lock(s, op, res);
	case FS_OP_UNLOCK: return store_op_unlock(s, op, res);
	case FS_OP_LOCK_CANCEL: return store_op_lock_cancel(s, op, res);
	case FS_OP_LOCK_MAP: return store_op_lock_map(s, op, res);
	case FS_OP_LOCK_BREAK: return store_op_lock_break(s, op, res);
	case FS_OP_LOCK_RESERVE: return store_op_lock_reserve(s, op, res);
	case FS_OP_SETXATTR: return store_op_setxattr(s, op, res);
	case FS_OP_REMOVEXATTR: return store_op_removexattr(s, op, res);
	case FS_OP_FALLOCATE: return store_op_fallocate(s, op, res);
	case FS_OP_COPY: return store_op_copy(s, op, res);
	case FS_OP_TRIM: return store_op_trim(s, op, res);
	case FS_OP_QUOTA_SET: return store_op_quota_set(s, op, res);
	case FS_OP_ROSTER_SET: return store_op_roster_set(s, op, res);
	case FS_OP_REMOVE_OWNED:
	case FS_OP_REMOVE_EXPIRED: return store_op_remove_vanishing(s, op, res);
	case FS_OP_ETCD_CHANGE: return store_op_etcd_change(s, op, res);
	case FS_OP_ETCD_COMPACT: return store_compact(s, op->etcd.revision);
	case FS_OP_ETCD_GRANT: return store_op_etcd_grant(s, op, res);
	case FS_OP_ETCD_REVOKE: return store_op_etcd_revoke(s, op, res);
	case FS_OP_FREE: return store_op_free(s, op, res);
	case FS_OP_ACCESS_SET: return store_op_access_set(s, op, res);
	case FS_OP_GROUPS_SET:
		return store_change_groups(s, op->groups.changes, op->groups.changes_len, res);
	case FS_OP_BACKUP_POLICY_SET: return store_op_backup_policy_set(s, op, res);
	case FS_OP_PAST_SET: return store_op_past_set(s, op, res);
	case FS_OP_PAST_NAME: return store_op_past_name(s, op, res);
	case FS_OP_PAST_UNNAME: return store_op_past_unname(s, op, res);
	case FS_OP_PAST_DROP: return store_op_past_drop(s, op, res);
	case FS_OP_PAST_DRAIN: return store_op_past_drain(s, op, res);
	case FS_OP_SCRUB: return store_op_scrub(s, op, res);
	case FS_OP_PAST_DESTROY:
	case FS_OP_PAST_TRACE: return store_op_past_scan(s, op, res);
	case FS_OP_RESTORE: return store_op_restore(s, op, res);
	case FS_OP_PAST_COMPARE: return store_op_past_compare(s, op, res);
	case FS_OP_LOOKUP: return store_op_lookup(s, op, res);
	case FS_OP_GETATTR: return store_op_getattr(s, op, res);
	case FS_OP_READ: return store_op_read(s, op, res);
	case FS_OP_CHECKSUM: return store_op_checksum(s, op, res);
	case FS_OP_READLINK: return store_op_readlink(s, op, res);
	case FS_OP_READDIR: return store_op_readdir(s, op, res);
	case FS_OP_STATFS: return store_op_statfs(s, op, res);
	case FS_OP_GET: return store_op_get(s, op, res);
	case FS_OP_RESOLVE: return store_op_resolve(s, op, res);
	case FS_OP_LOCK_TEST: return store_op_lock_test(s, op, res);
	case FS_OP_LOCK_AWAIT: return store_op_lock_await(s, op, res);
	case FS_OP_LOCK_LIST: return store_op_lock_list(s, op, res);
	case FS_OP_GETXATTR:
	case FS_OP_LISTXATTR: return store_op_read_xattrs(s, op, res);
	case FS_OP_SEEK: return store_op_seek(s, op, res);
	case FS_OP_QUOTA_LIST: return store_op_quota_list(s, op, res);
	case FS_OP_ETCD_READ: return store_op_etcd_read(s, op, res);
	case FS_OP_ETCD_LEASE:
	case FS_OP_ETCD_KEEP_ALIVE: return store_op_etcd_lease(s, op, res);
	case FS_OP_ETCD_LEASES: return store_op_etcd_leases(s, op, res);
	case FS_OP_ACCESS_GET: return store_op_access_get(s, op, res);
	case FS_OP_BACKUP_POLICY_GET: return store_op_backup_policy_get(s, op, res);
	case FS_OP_PAST_LIST: return store_op_past_list(s, op, res);
	case FS_OP_PAST_FIND: return store_op_past_find(s, op, res);
	case FS_OP_PAST_USAGE:
	case FS_OP_PAST_CHANGES: return store_op_past_changes(s, op, res);
	/* These two only renew a mount's cache lease and report its open files. The leader handles them outside the
	 * state machine. */
	case FS_OP_RENEW:
	case FS_OP_IN_USE: return 0;
	case FS_OP_NONE: break;
	}
	return -EINVAL;
}

static int check_name(struct store *s, const struct fs_op *op)
{
	struct store_inode n;
	int rc;

	if ((op->flags & fs_op_row(op->kind)->flags & FS_F_NAMED) == 0)
		return 0;
	rc = store_inode_load(s, op->ino, -ESTALE, &n);
	return rc == 0 && n.attr.nlink == 0 ? RFS_EPRECONDITION : rc;
}

int store_execute(struct store *s, const struct fs_op *op, bool changes, struct fs_result *res)
{
	int rc;

	if (fs_op_is_write(op->kind) != changes ||
	    !(changes ? older_op_fits(op, s->version) : fs_op_fits(op, s->opts.version_max)))
		return -EINVAL;
	if (s->origin.is_refused)
		return -EACCES;
	if (op->at != 0 && fs_op_has(op->kind, FS_READS_PAST))
		return store_op_read_past(s, op, res);
	if ((rc = store_permit(s, op, res)) != 0)
		return rc;
	if (changes && op->fence.len > 0 && (rc = store_breaks_check_fence(s, op, res)) != 0)
		return rc;
	if ((op->flags & FS_F_FENCED) != 0 && changes && !store_lock_stands(s, op))
		return -ESTALE;
	if ((rc = check_name(s, op)) != 0)
		return rc;
	if ((op->flags & FS_F_FENCED) != 0 && op->kind == FS_OP_READ &&
	    !store_lock_protects_read(s, op))
		return RFS_EPRECONDITION;
	rc = dispatch(s, op, res);
	if (rc == 0 && changes)
		store_linger_note_change(s, op->ino);
	return rc;
}
