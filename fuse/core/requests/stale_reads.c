/* Keeps stale reads from returning an older state than the mount has seen. */
#include "stale_reads.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "outage.h"
#include "progress.h"
#include "timeouts.h"
#include "../locks/local_ranges.h"
#include "../locks/locks.h"
#include "../locks/optimistic_locks.h"
#include "../../../src/base/minmax.h"
#include "../../../src/model/object.h"
#include "../../../src/model/op_table.h"

#define OWN_ANSWER_AFTER_MS 100u /* see stale_reads_has_own_answer() */
#define OWN_ANSWER_AGAIN_MS 3u

/* ---- asking ---- */

/* Requests without a deadline wait for a quorum, unless an optimistic lock can answer them. */
static bool waits_for_quorum(const struct request *r)
{
	return progress_never_times_out(r) && ((r->args.op.flags & FS_F_LOCK_SHARED) == 0 ||
	                                       locks_owner_has_exclusive(r->inode, &r->args.op));
}

enum available_route stale_reads_route(const struct request *r)
{
	if (!mount_reads_available(r->mount) || waits_for_quorum(r))
		return AVAILABLE_CLUSTER;
	if (r->mount->stale && r->args.op.kind == FS_OP_LOCK_TEST &&
	    r->args.kind != REQUEST_OPTIMISTIC)
		return AVAILABLE_REFUSE;
	return r->mount->shell->available.route(r->mount->available, &r->args.op);
}

/* The node on this host may be down too. */
uint64_t stale_reads_timeout_ms(const struct request *r)
{
	const uint64_t left_ms = timeouts_left_ms(r, mount_now_ms(r->mount));

	if (left_ms <= OWN_ANSWER_AFTER_MS || !stale_reads_has_own_answer(r))
		return left_ms;
	return r->mount->source_is_silent ? OWN_ANSWER_AGAIN_MS : OWN_ANSWER_AFTER_MS;
}

/* ---- answering ---- */

/* Whether the source has no answer, as opposed to an answer that may be old. */
static bool is_missing(const struct fs_result *res)
{
	return res->err == RFS_ENOQUORUM;
}

/* The log index up to which `res` reflects the changes of its object. */
static uint64_t reach_of(const struct fs_result *res)
{
	return max_u64(res->index, res->has_attr ? res->attr.version : 0);
}

/* A local node that has not applied the creation of an inode reports that it does not exist. */
static bool is_too_old(const struct mount *m, uint64_t object, const struct fs_result *res)
{
	return reach_of(res) < seen_files_version(&m->seen, object);
}

/* A directory is a part of many paths, so even old attributes of it are used. */
static bool answer_attributes(const struct mount *m, uint64_t ino, struct fs_result *res)
{
	const struct seen_file *seen = seen_files_find(&m->seen, object_of_inode(ino));

	if (!is_too_old(m, object_of_inode(ino), res))
		return true;
	if (seen == NULL || !seen->has_attr)
		return ino == m->view.root || (res->err == 0 && S_ISDIR(res->attr.mode));
	if (res->err != 0 || res->attr.version < seen->attr.version)
		*res = (struct fs_result){
		        .index = res->index, .has_attr = true, .attr = seen->attr};
	return true;
}

static bool answer_lookup(const struct request *r, const struct fs_op *op, struct fs_result *res)
{
	const struct mount *m = r->mount;
	const uint64_t name = object_of_name(op->entry.parent, op->entry.name);
	const struct seen_file *seen = seen_files_find(&m->seen, name);
	const uint64_t found = res->err == 0 ? res->attr.ino : 0, index = res->index;
	const bool has_answer = res->err == 0 || res->err == -ENOENT;

	if (seen == NULL || !seen->has_attr) {
		/* The source can have a newer version of the inode than of the name that leads to it. */
		if (index < seen_files_version(&m->seen, name) ||
		    (!has_answer && is_too_old(m, object_of_inode(op->entry.parent), res)))
			return false;
	} else if (index < seen->index && (!has_answer || found != seen->attr.ino)) {
		*res = (struct fs_result){.err = -ENOENT, .index = index};
		if (seen->attr.ino == 0)
			return true;
		res->index = 0; /* the source's index says nothing about this inode */
		return answer_attributes(m, seen->attr.ino, res) && res->err == 0;
	}
	return res->err != 0 || answer_attributes(m, found, res);
}

static bool answer_contents(const struct request *r, const struct fs_op *op, struct fs_result *res)
{
	const struct mount *m = r->mount;
	const uint64_t inode = object_of_inode(op->ino);
	const struct seen_file *seen = seen_files_find(&m->seen, inode);
	const bool is_old = is_too_old(m, inode, res);
	const bool may_use_cache = seen != NULL && (op->flags & FS_F_FENCED) == 0;
	struct fs_result cached;

	if (!is_old && !is_missing(res))
		return true;
	/* If the source is new enough and lacks the inode, the host may have lost its access. */
	if (may_use_cache && (is_old || res->has_attr) &&
	    client_answer_lapsed(m->client, op, &cached) && cached.has_attr &&
	    cached.attr.version >= max_u64(seen->version, res->attr.version)) {
		*res = cached;
		return true;
	}
	/* A failed listing looks like an empty directory, so it fails only if programs have got a newer one. */
	if (op->kind == FS_OP_READDIR && res->err == 0 && seen != NULL)
		return reach_of(res) >= seen->listed_version;
	return !is_old;
}

/* The kernel reads the other extended attributes for each path. */
static bool reads_contents(const struct fs_op *op)
{
	static const char user[] = "user.";

	if (op->kind == FS_OP_GETXATTR)
		return op->xattr.name.len >= strlen(user) &&
		       memcmp(op->xattr.name.p, user, strlen(user)) == 0;
	return op->kind == FS_OP_READ || op->kind == FS_OP_SEEK || op->kind == FS_OP_READLINK ||
	       op->kind == FS_OP_READDIR;
}

/* The holder of an optimistic lock sees one version anyway. */
static bool is_older_than_lock(const struct request *r, const struct fs_op *op,
                               uint64_t source_index)
{
	const struct seen_file *seen = seen_files_find(&r->mount->seen, object_of_inode(op->ino));
	const uint64_t index = max_u64(source_index, seen != NULL ? seen->index : 0);

	return r->args.kind != REQUEST_OPTIMISTIC && index < locks_token_of_reader(r) &&
	       !optimistic_is_holder(r);
}

/* Returns false if no state on this host is new enough. */
static bool choose_answer(const struct request *r, struct fs_result *res)
{
	const struct fs_op *op = progress_of(r)->op;
	const uint64_t source_index = res->index;
	bool has_answer = true;

	rfs_check(request_is_stale(r) && op != NULL);
	if (res->err == -EACCES || r->args.kind == REQUEST_QUIET)
		return true;
	if (res->err == RFS_EPRECONDITION) /* the source does not know the reader's lock */
		return false;
	if (is_older_than_lock(r, op, source_index))
		return false;
	if (op->kind == FS_OP_LOOKUP)
		has_answer = answer_lookup(r, op, res);
	else if (op->kind == FS_OP_GETATTR)
		has_answer = answer_attributes(r->mount, op->ino, res);
	else if (reads_contents(op))
		has_answer = answer_contents(r, op, res);
	return has_answer && !local_ranges_hide(r, res);
}

struct fs_result stale_reads_answer(const struct request *r, const struct fs_result *res)
{
	struct fs_result answer = *res;

	if (is_missing(res) && outage_is_refusal(r->mount))
		return (struct fs_result){.err = -EACCES};
	return choose_answer(r, &answer) ? answer : (struct fs_result){.err = RFS_ENOQUORUM};
}

bool stale_reads_has_own_answer(const struct request *r)
{
	return stale_reads_answer(r, &(struct fs_result){.err = RFS_ENOQUORUM}).err !=
	       RFS_ENOQUORUM;
}

/* ---- remembering ---- */

void stale_reads_note_end(const struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct fs_result dated;
	struct fs_op op;

	if (!mount_reads_available(m) || r->args.op.at != 0 || r->loss == LOSS_OF_STATE ||
	    request_is_barrier(r))
		return;
	dated = *res;
	op = r->args.op;
	op.entry.name = fs_str_of(r->name); /* the name in r->args.op is no longer valid */
	view_op(&m->view, &op);
	if (r->source == SOURCE_CACHE) /* the cache is current */
		dated.index = client_seen(m->client).pos.index;
	seen_files_note(&m->seen, &op, &dated);
}
