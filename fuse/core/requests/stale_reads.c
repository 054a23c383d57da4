/* Keeps stale reads from returning an older state than the mount has seen. */
#include "stale_reads.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "outage.h"
#include "../open_files/handle.h"
#include "../locks/local_ranges.h"
#include "../locks/locks.h"
#include "../locks/optimistic_locks.h"
#include "../../../src/base/minmax.h"
#include "../../../src/model/object.h"
#include "../../../src/model/op_table.h"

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

/* A directory is a part of many paths, so its attributes never wait. */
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
	return !is_old && (seen == NULL || !seen->has_contents);
}

/* The kernel reads the other extended attributes for each path and each write. */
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

bool stale_reads_answer(const struct request *r, struct fs_result *res)
{
	const struct fs_op *op = r->waiting_op;
	const uint64_t source_index = res->index;
	bool has_answer = true;

	rfs_check(r->is_stale && op != NULL);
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
	if (local_ranges_hide(r, res)) /* after the outage, the lock may turn out to be valid */
		return false;
	return has_answer && !(is_missing(res) && outage_read_serves_change(r));
}

bool stale_reads_has_own_answer(const struct request *r)
{
	struct fs_result res = {.err = RFS_ENOQUORUM};

	return stale_reads_answer(r, &res) && !is_missing(&res);
}

/* ---- remembering ---- */

/* Whether a stale lookup has led to a file that another host has removed or replaced. */
static bool has_read_removed_file(const struct request *r, const struct fs_result *res)
{
	const struct file *f = r->args.file;

	return f != NULL && f->has_stale_name && res->attr.nlink == 0 && !f->inode->kept;
}

static void note_base(const struct request *r, const struct fs_op *op, const struct fs_result *res)
{
	struct mount *m = r->mount;
	const struct stale_base *base;
	const struct seen_file *name;

	if (res->err != 0 || !res->has_attr)
		return;
	if (op->kind == FS_OP_READ && has_read_removed_file(r, res)) {
		stale_bases_add(&m->stale_bases, res->attr.ino, STALE_BASE_NO_VERSION);
		return;
	}
	if (op->kind == FS_OP_READ && r->is_stale) {
		stale_bases_add(&m->stale_bases, res->attr.ino, stale_base_version_of(&res->attr));
		return;
	}
	if (m->stale_bases.by_ino == NULL)
		return;
	base = stale_bases_find(&m->stale_bases, res->attr.ino);
	if (op->kind == FS_OP_LOOKUP) {
		name = seen_files_find(&m->seen, object_of_name(op->entry.parent, op->entry.name));
		stale_bases_note_replaced(&m->stale_bases, name != NULL ? name->attr.ino : 0,
		                          res->attr.ino);
	} else if (op->kind == FS_OP_READ ||
	           (r->is_change && base != NULL && base->state != STALE_BASE_OUTDATED)) {
		/* After a change that was sent before the outage, another version would prove nothing. */
		stale_bases_remove(&m->stale_bases, res->attr.ino);
	}
}

static bool is_in_change(const struct request *r)
{
	const struct mount_processes *ask = r->mount->shell->processes;

	return ask->is_changing != NULL && ask->is_changing(r->mount, r->caller);
}

/* Whether a call that changes a file has met contents under the name, without having created them. */
static bool meets_other_file(const struct request *r, const struct fs_result *res)
{
	if (res->err != 0 || res->attr.size == 0)
		return false;
	return r->args.op.kind == FS_OP_LOOKUP
	               ? is_in_change(r)
	               : r->args.op.kind == FS_OP_MKNOD && res->attr.version != res->index;
}

/* A program that finds no file may write a default. That must not overwrite a file that another host has created. */
static void note_absence(const struct request *r, const struct fs_op *op,
                         const struct fs_result *res)
{
	struct stale_bases *bases = &r->mount->stale_bases;
	struct fs_place places[FS_OP_PLACES_MAX];
	size_t n;

	if ((!r->is_stale && bases->by_ino == NULL) || (res->err != 0 && res->err != -ENOENT))
		return;
	for (n = r->own ? 0 : fs_op_places(op, places); n > 0; n--) {
		const uint64_t name = object_of_name(places[n - 1].dir, places[n - 1].name);

		if (!r->is_stale) {
			if (stale_bases_find(bases, name) != NULL && meets_other_file(r, res))
				stale_bases_note_replaced(bases, name, res->attr.ino);
			stale_bases_remove(bases, name);
		} else if (res->err != 0 && HASH_COUNT(bases->by_ino) < SEEN_FILES_MAX &&
		           !is_in_change(r)) {
			stale_bases_add(bases, name, STALE_BASE_NO_VERSION);
		}
	}
}

void stale_reads_note_end(const struct request *r, const struct fs_result *res)
{
	struct mount *m = r->mount;
	struct fs_result dated = *res;
	struct fs_op op = r->args.op;

	if (!mount_reads_available(m) || op.at != 0 || r->is_lost || request_is_barrier(r))
		return;
	/* The names in r->args.op are no longer valid. */
	op.entry.name = op.create.name = fs_str_of(r->name);
	op.entry.new_name = fs_str_of(r->new_name != NULL ? r->new_name : "");
	view_op(&m->view, &op);
	if (r->is_cached) /* the cache is current */
		dated.index = client_seen(m->client).pos.index;
	note_absence(r, &op, &dated);
	note_base(r, &op, &dated);
	seen_files_note(&m->seen, &op, &dated);
}
