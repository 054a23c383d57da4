/* Decides what happens to the requests that cannot go to the cluster now. */
#include "detours.h"

#include <errno.h>
#include "failures.h"
#include "../locks/locks.h"
#include "outage.h"
#include "../open_files/requester.h"
#include "stale_paths.h"
#include "stale_reads.h"
#include "timeouts.h"
#include "waiting.h"

#define DEFAULT_AFTER_MS    250u /* see request_args.has_default */
#define OWN_ANSWER_AFTER_MS 100u /* see stale_reads_has_own_answer() */
#define OWN_ANSWER_AGAIN_MS 3u

bool detours_is_outage(const struct mount *m)
{
	return m->stale || client_is_resuming(m->client);
}

/* ---- files that were read without a quorum: see stale_bases.h ---- */

void detours_note_base(struct mount *m, uint64_t ino, const struct fs_result *res)
{
	struct stale_base *base =
	        stale_bases_find(&m->stale_bases, view_cluster_ino(&m->view, ino));

	if (base == NULL)
		return;
	if (res->err == 0 && stale_base_matches(base, &res->attr))
		stale_bases_remove(&m->stale_bases, base->ino);
	else
		base->state =
		        res->err == RFS_ENOQUORUM ? STALE_BASE_UNCHECKED : STALE_BASE_OUTDATED;
}

static bool has_sent_change(const struct inode *i)
{
	const struct request *r = i != NULL ? i->changes : NULL;

	while (r != NULL && r->sent == NULL)
		r = r->list_next;
	return r != NULL;
}

uint64_t detours_find_target(const struct request *r, const struct fs_op *op)
{
	if (op->kind == FS_OP_RENAME)
		return inode_number_of(&r->mount->inodes, r->args.op.entry.new_parent,
		                       op->entry.new_name);
	if (op->kind == FS_OP_UNLINK)
		return inode_number_of(&r->mount->inodes, r->parent, op->entry.name);
	return (fs_op_row(op->kind)->flags & FS_F_NAMED) != 0 ? r->args.op.ino : 0;
}

static bool overwrites(const struct fs_op *op)
{
	return op->kind == FS_OP_RENAME || op->kind == FS_OP_UNLINK ||
	       (fs_op_changes_contents(op) &&
	        (op->flags & (FS_F_APPEND | FS_F_TRUNC)) != FS_F_APPEND);
}

static void note_outdated_base(const struct request *r, const char *call)
{
	failures_note_reason(
	        r, call,
	        "the file was read during an outage, and another host has changed it meanwhile; "
	        "the change was not made; read the file again");
}

/* In case of doubt, check_base() decides when the truncation is sent. */
bool detours_refuse_truncation(const struct request *r, const struct fs_attr *attr)
{
	struct mount *m = r->mount;
	const struct inode *i = inode_find(&m->inodes, attr->ino);
	const struct stale_base *base;

	stale_bases_expire(&m->stale_bases, m->stale, mount_now_ms(m));
	base = stale_bases_find(&m->stale_bases, view_cluster_ino(&m->view, attr->ino));
	if (base == NULL || r->is_stale ||
	    (i != NULL && (i->changes != NULL || i->locks != NULL)) ||
	    (base->state != STALE_BASE_OUTDATED && stale_base_matches(base, attr)))
		return false;
	note_outdated_base(r, "open");
	return true;
}

/* Every change of the file waits for the check, because it would make the version differ. */
static enum detour check_base(const struct request *r, const struct fs_op *op)
{
	struct mount *m = r->mount;
	const uint64_t target = detours_find_target(r, op);
	struct stale_base *base;

	stale_bases_expire(&m->stale_bases, m->stale, mount_now_ms(m));
	base = stale_bases_find(&m->stale_bases, view_cluster_ino(&m->view, target));
	if (base == NULL)
		return DETOUR_NONE;
	switch (base->state) {
	case STALE_BASE_UNCHECKED:
		if (has_sent_change(inode_find(&m->inodes, target))) {
			stale_bases_remove(&m->stale_bases, base->ino);
			return DETOUR_NONE;
		}
		base->state = STALE_BASE_CHECKING;
		return DETOUR_CHECK_BASE;
	case STALE_BASE_CHECKING: return DETOUR_AWAIT_QUORUM;
	case STALE_BASE_OUTDATED: break;
	}
	/* The holder of a lock has read the file under that lock, and the nodes check its token. */
	if (!overwrites(op) || r->has_token)
		return DETOUR_NONE;
	note_outdated_base(r, fs_op_name(op->kind));
	return DETOUR_FILE_IS_STALE;
}

/* ---- files that lose their name while a change waits ---- */

void detours_add_flags(const struct request *r, struct fs_op *op)
{
	if (r->needs_name)
		op->flags |= FS_F_NAMED;
}

/* Without an outage, a program may write to a removed file, as on a local disk. */
static enum detour judge_nameless_file(struct request *r)
{
	struct inode *i = r->inode;

	r->needs_name = false;
	if (!(r->has_awaited_quorum || outage_has_delayed(r)) || (i != NULL && i->kept)) {
		if (i != NULL)
			i->has_no_name = true;
		return DETOUR_SEND_AGAIN;
	}
	if (i != NULL)
		i->has_lost_name_in_outage = true;
	failures_note_reason(r, fs_op_name(r->args.op.kind),
	                     "another host has removed or replaced the file while this call "
	                     "waited; the change was not "
	                     "made; open the file again");
	return DETOUR_FILE_IS_STALE;
}

/* ---- before a request is sent ---- */

/* Requests without a deadline wait for a quorum in every read mode, unless an optimistic lock can
 * answer them. */
static bool waits_for_quorum(const struct request *r)
{
	return waiting_has_no_deadline(r) && ((r->args.op.flags & FS_F_LOCK_SHARED) == 0 ||
	                                      locks_owner_has_exclusive(r->inode, &r->args.op));
}

enum available_route detours_route(const struct request *r)
{
	if (!mount_reads_available(r->mount) || waits_for_quorum(r))
		return AVAILABLE_CLUSTER;
	if (r->mount->stale &&
	    (r->args.awaits_quorum || request_is_barrier(r) ||
	     (r->args.op.kind == FS_OP_LOCK_TEST && r->args.kind != REQUEST_OPTIMISTIC)))
		return AVAILABLE_REFUSE;
	return r->mount->shell->available.route(r->mount, &r->args.op);
}

bool detours_refuse(struct request *r)
{
	return detours_route(r) == AVAILABLE_REFUSE && outage_request_left_ms(r) == 0;
}

/* Finding the user can need a read of /proc, so that waits until the mount is stale. */
static void shorten_for_default(struct request *r)
{
	const uint64_t now = mount_now_ms(r->mount);

	if (r->args.default_needs_owner && !mount_is_run_by(r->mount, requester_uid(r)))
		r->args.has_default = false;
	if (r->args.has_default && r->deadline_ms > now + DEFAULT_AFTER_MS)
		r->deadline_ms = now + DEFAULT_AFTER_MS;
}

/* The node on this host may be down too. */
uint64_t detours_source_timeout_ms(const struct request *r)
{
	const uint64_t now = mount_now_ms(r->mount);
	const uint64_t left_ms = r->deadline_ms > now ? r->deadline_ms - now : 1;

	if (left_ms <= OWN_ANSWER_AFTER_MS || !stale_reads_has_own_answer(r))
		return left_ms;
	return r->mount->source_is_silent ? OWN_ANSWER_AGAIN_MS : OWN_ANSWER_AFTER_MS;
}

enum detour detours_choose(struct request *r, const struct fs_op *op)
{
	struct mount *m = r->mount;

	if (m->stale) {
		shorten_for_default(r);
		stale_paths_begin_wait(r);
	}
	switch (detours_route(r)) {
	case AVAILABLE_SOURCE: return DETOUR_SOURCE;
	case AVAILABLE_WAIT: return DETOUR_AWAIT_ROOT;
	case AVAILABLE_REFUSE:
		if (r->has_stale_path || outage_request_left_ms(r) == 0)
			return DETOUR_NO_QUORUM;
		return stale_paths_repeat_call(r) ? DETOUR_WALK_AGAIN : DETOUR_AWAIT_QUORUM;
	case AVAILABLE_CLUSTER: break;
	}
	/* Nothing that has waited may continue before the mount knows which locks have survived. */
	if ((r->is_change || r->args.awaits_quorum) && client_is_resuming(m->client))
		return DETOUR_AWAIT_QUORUM;
	if (r->is_change && !r->had_token && !fs_op_has(op->kind, FS_SETS_LOCK) &&
	    locks_may_have_queued_under_lost_lock(m, r->caller)) {
		failures_note_lost_lock(r);
		r->has_lost_lock = true;
		return DETOUR_NO_QUORUM;
	}
	return r->is_change && m->stale_bases.by_ino != NULL ? check_base(r, op) : DETOUR_NONE;
}

/* ---- results ---- */

/* What request.c and detours_add_flags() have added depends on the time of sending. */
static void keep_sent_op(struct request *r, const struct fs_op *sent)
{
	struct fs_op op = *sent;

	if (!fs_op_has(op.kind, FS_SETS_LOCK)) {
		op.flags &= ~(uint32_t)(FS_F_FENCED | FS_F_LOCK_BYTES | FS_F_NAMED);
		op.lock_owner = op.lock_token = op.lock_session = 0;
	}
	waiting_keep_op(r, &op);
}

static enum detour judge_change(struct request *r, const struct fs_op *sent,
                                const struct fs_result *res)
{
	if (res->err == RFS_EPRECONDITION && (sent->flags & FS_F_NAMED) != 0)
		return judge_nameless_file(r);
	if (res->err == RFS_ENOQUORUM || (res->err == RFS_ESESSION && locks_can_retry(r)))
		return DETOUR_SEND_AGAIN;
	return DETOUR_NONE;
}

/* Sending a request again fails it if its time is over. */
enum detour detours_judge_result(struct request *r, const struct fs_op *sent,
                                 const struct fs_result *res)
{
	enum detour detour;

	if (r->is_change) {
		detour = judge_change(r, sent, res);
		if (detour == DETOUR_SEND_AGAIN)
			keep_sent_op(r, sent);
		return detour;
	}
	if (!mount_reads_available(r->mount))
		return DETOUR_NONE;
	if (r->is_stale &&
	    (res->err != RFS_ENOQUORUM ||
	     (r->mount->stale && (stale_reads_has_own_answer(r) || timeouts_is_overdue(r)))))
		return DETOUR_SOURCE;
	/* requests_reroute() may have ended the read early. */
	return res->err == RFS_ENOQUORUM ? DETOUR_SEND_AGAIN : DETOUR_NONE;
}
