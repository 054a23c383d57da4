/* The operations that open and end sessions and the leases of etcd's API. Also RELEASE, with which a session closes a
 * file that it has unlinked while it was open. */
#include "../common/op_fn.h"

#include <errno.h>
#include <stdlib.h>
#include "../../../model/etcd.h"
#include "../../inodes/owner.h"
#include "../../keys/removal.h"
#include "../../lifetime/orphan.h"
#include "../../sessions/lock.h"
#include "../../sessions/session.h"
#include "op_lock.h"

/* Returns the record of the suspended session from which `op` asks to inherit. NULL: there is none for this client. */
static struct record_session *find_ancestor(struct store *s, const struct fs_op *op)
{
	if ((op->flags & FS_F_SUSPEND) == 0 ||
	    store_session_is_foreign(s, op->lock_session, store_session_user(s)))
		return NULL;
	return store_session_suspended(s, op->lock_session);
}

static int return_heir(struct store *s, uint64_t heir, struct fs_result *res)
{
	buf_clear(&s->out);
	store_put_locks_of_session(s, heir);
	res->value = heir;
	res->data = s->out.data;
	res->data_len = (uint32_t)s->out.len;
	return 0;
}

int store_op_session_open(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct record_session r = {op->timeout_ms, .caches = (op->flags & FS_F_LEASED) != 0,
	                                 .caller = store_session_user(s).id};
	struct record_session *ancestor = find_ancestor(s, op);

	if (s->session != 0 || r.timeout_ms == 0 || r.timeout_ms > STORE_SESSION_TIMEOUT_MS_MAX)
		return -EINVAL;
	if (ancestor != NULL && store_session_exists(s, ancestor->heir)) /* a repeated request */
		return return_heir(s, ancestor->heir, res);
	res->value = s->pos.index;
	store_session_add(s, res->value, &r);
	if (ancestor == NULL)
		return 0;
	ancestor->heir = res->value;
	store_session_save(s, op->lock_session, ancestor);
	store_locks_inherit(s, op->lock_session, ancestor->suspended_at, res->value);
	store_orphans_move(s, op->lock_session, res->value);
	return return_heir(s, res->value, res);
}

/* End an open or suspended session, but do not remove the files that it owns. */
static void end_store_session(struct store *s, uint64_t id)
{
	store_locks_end_session(s, id);
	store_orphans_free(s, id);
	store_session_remove(s, id);
}

static int end_with_files(struct store *s, uint64_t id)
{
	if (!store_session_exists(s, id))
		return -ENOENT;
	store_remove_owned(s, id);
	end_store_session(s, id);
	return 0;
}

/* End a client's session, but keep the files that it owns for one more session timeout. For that time, an etcd lease
 * with the same session id owns them. */
static int end_but_keep_files(struct store *s, uint64_t id)
{
	const struct record_session r = {store_session_timeout_ms(s, id),
	                                 .etcd_lease = ETCD_SESSION_LEASES + id,
	                                 .caller = store_session_caller(s, id)};

	if (!store_session_has_client(s, id))
		return -ENOENT;
	end_store_session(s, id);
	if (store_owned_count(s, id) > 0)
		store_session_add(s, id, &r);
	return 0;
}

/* For a session that is already suspended, this can only free its files without a name. */
static int suspend_session(struct store *s, uint64_t id, bool keeps_orphans)
{
	if (store_session_has_client(s, id)) {
		store_remove_owned(s, id);
		store_locks_suspend_session(s, id);
		store_session_suspend(s, id);
	}
	if (store_session_suspended(s, id) == NULL)
		return -ENOENT;
	if (!keeps_orphans)
		store_orphans_free(s, id);
	return 0;
}

enum store_suspension store_session_suspension(struct store *s, uint64_t id)
{
	const struct record_session *r = store_session_suspended(s, id);

	if (r == NULL)
		return STORE_NOT_SUSPENDED;
	if (r->heir != 0)
		return STORE_RESUMED;
	return store_orphans_exist(s, id) ? STORE_SUSPENDED_WITH_FILES : STORE_SUSPENDED;
}

int store_op_session_close(struct store *s, const struct fs_op *, struct fs_result *)
{
	return s->session != 0 ? end_with_files(s, s->session) : -EINVAL;
}

int store_op_session_expire(struct store *s, const struct fs_op *op, struct fs_result *)
{
	if (s->session != 0)
		return -EINVAL;
	if ((op->flags & FS_F_SUSPEND) != 0)
		return suspend_session(s, op->session, (op->flags & FS_F_TMPFILE) != 0);
	return (op->flags & FS_F_OWNED) != 0 ? end_but_keep_files(s, op->session)
	                                     : end_with_files(s, op->session);
}

int store_op_release(struct store *s, const struct fs_op *op, struct fs_result *)
{
	int rc = store_orphan_is_ours(s, op->ino);

	if (s->session == 0)
		return -EINVAL;
	if (rc > 0)
		store_orphan_free(s, s->session, op->ino);
	return rc > 0 ? 0 : -ENOENT;
}

/* ---- leases of etcd's API ---- */

/* Whether a lease id is reserved. etcd's API shows each client session as a lease, so the ids of current and future
 * sessions cannot be granted. */
static bool is_reserved_lease(struct store *s, uint64_t id)
{
	uint64_t session = id - ETCD_SESSION_LEASES;

	return session < ETCD_SESSION_IDS ||
	       (store_has(s, FEATURE_EPOCH_LEASES) && session - store_epoch(s) < ETCD_SESSION_IDS);
}

int store_op_etcd_grant(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct record_session r = {op->lease.ttl_s * 1000, .etcd_lease = op->lease.id,
	                                 .caller = s->origin.caller.id};

	if (op->lease.id == 0 || op->lease.ttl_s == 0 || op->lease.ttl_s > ETCD_TTL_S_MAX)
		return -EINVAL;
	if (store_session_of_lease(s, op->lease.id) != 0 || is_reserved_lease(s, op->lease.id))
		return -EEXIST;
	if (store_leases_count(s) >= ETCD_LEASES_MAX)
		return -EUSERS;
	res->value = s->pos.index;
	store_session_add(s, res->value, &r);
	return 0;
}

int store_op_etcd_revoke(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	res->value = store_session_of_lease(s, op->lease.id);
	return res->value != 0 ? end_with_files(s, res->value) : -ESRCH;
}

static int compare_ids(const void *a, const void *b)
{
	return (get_le64(a) > get_le64(b)) - (get_le64(a) < get_le64(b));
}

int store_op_etcd_leases(struct store *s, const struct fs_op *, struct fs_result *)
{
	store_leases_list(s, &s->out);
	if (s->out.len > 0)
		qsort(s->out.data, s->out.len / 8, 8, compare_ids);
	return 0;
}
