/* Applies the command of a log entry to the store. store_begin() and store_end() are also used for the other kinds of
 * entries, such as configurations. */
#include "apply.h"

#include <errno.h>
#include <sys/stat.h>
#include "../../base/check.h"
#include "../inodes/content.h"
#include "../inodes/file.h"
#include "../inodes/zones.h"
#include "../keys/listings.h"
#include "../lifetime/pending_unlinks.h"
#include "../lifetime/load.h"
#include "../lifetime/old_chunks.h"
#include "../lifetime/tree.h"
#include "../names/dir_paths.h"
#include "../names/report.h"
#include "../older/linger_age.h"
#include "../ops/execute.h"
#include "../ops/cluster/op_access.h"
#include "../past/keep.h"
#include "../records/authors.h"
#include "../records/notes.h"
#include "../records/steady.h"
#include "../sessions/session.h"

/* Delete some of the records that earlier removals have left behind. Every command does this. A command that writes
 * more data deletes more file chunks, so that old chunks cannot pile up without limit. */
static void delete_leftovers(struct store *s, const struct fs_op *op)
{
	uint64_t brought = fs_op_size(op) / STORE_CHUNK_BYTES;

	store_linger_trim(s, STORE_LINGER_NS, STORE_LINGER_FREED_MAX);
	store_tree_free_some(s, s->limits.tree_beside);
	store_content_free_some(s, s->limits.freed_beside + STORE_FREED_BESIDE_A_CHUNK * brought);
}

/* A lower bound for the size of the file `n` after the operation. Returns 0 if the operation cannot make a file
 * longer. */
static uint64_t end_after(const struct fs_op *op, const struct store_inode *n)
{
	uint64_t from = op->range.offset, len = op->range.size;

	if (!fs_op_changes_contents(op) || (op->flags & (FS_F_DEFERRED | FS_F_MAPPED)) != 0)
		return 0;
	if (op->kind == FS_OP_SETATTR)
		return op->attr.size;
	if (op->kind == FS_OP_WRITE) {
		from = (op->flags & FS_F_APPEND) != 0 ? n->attr.size : op->write.offset;
		len = (op->flags & FS_F_TRUNC) == 0 ? op->write.data_len : 0;
	}
	return len > 0 && from <= FS_FILE_BYTES_MAX && len <= FS_FILE_BYTES_MAX - from ? from + len
	                                                                               : 0;
}

/* Prepare for the operation `op`, which may make a file longer. If the file was truncated before, old chunks beyond its
 * end may still exist. Delete those that would be in the file again, but no more than a single command may delete. If
 * some remain, return RFS_EBUSYLIMIT: the operation is then not executed, and the client sends it again. */
static int make_way(struct store *s, const struct fs_op *op)
{
	struct store_inode n;
	int rc;

	/* When a directory gets its first access rule, all inodes below it must be marked with the number of the new
	 * zone (the subtree that the rule covers). Files that are still being removed cannot be found, and would not be
	 * marked. So the client must retry after the removal has finished. */
	if (op->kind == FS_OP_ACCESS_SET &&
	    (s->trees->aside.n > 0 || s->pending_unlinks->parts != NULL) &&
	    store_may_begin_zone(s, op))
		return RFS_EBUSYLIMIT;
	if (s->contents->freeing.n == 0 || end_after(op, &(struct store_inode){0}) == 0)
		return 0;
	rc = store_inode_load(s, op->ino, -ESTALE, &n);
	if (rc != 0 || !S_ISREG(n.attr.mode))
		return rc == STORE_FAILED ? rc : 0;
	return store_file_make_way(s, &n, end_after(op, &n));
}

static void apply_command(struct store *s, const struct store_cmd *cmd, struct fs_result *res)
{
	struct store_entry_ticket ticket;

	s->now_ns = cmd->time_ns <= INT64_MAX ? (int64_t)cmd->time_ns : INT64_MAX;
	store_steady_advance(s, cmd->steady_ns);
	s->session = cmd->session;
	s->seq = cmd->seq;
	store_set_origin(s, &cmd->origin);
	delete_leftovers(s, cmd->op);
	s->notes->owner = store_has_point_policy(s) ? cmd->origin.point_policy.owner & ~1ull : 0;
	res->err = store_session_enter(s, cmd, res, &ticket);
	if (res->err != 1)
		return;
	res->err = make_way(s, cmd->op);
	/* The client will send the command again, so store no reply. */
	if (res->err == RFS_EBUSYLIMIT)
		return;
	store_authors_enter(s);
	s->notes->is_visible = !fs_op_has(cmd->op->kind, FS_TIDIES);
	if (res->err == 0)
		res->err = store_execute(s, cmd->op, true, res);
	if (s->fail.code == 0 && res->err != RFS_EBUSYLIMIT)
		store_session_leave(s, cmd, res, &ticket);
}

int store_begin(struct store *s, struct raft_pos pos, struct rfs_err *err)
{
	rfs_check(pos.index == s->m.applied.index + 1 && pos.term >= s->m.applied.term);
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	store_state_begin_entry(s, pos);
	store_set_origin(s, &(struct store_origin){0});
	s->author = 0;
	s->source = (struct record_source){0};
	*s->notes =
	        (struct store_notes){s->notes->at, .cap = s->notes->cap, .next_ino = s->m.next_ino,
	                             .snapshot_next_ino = s->notes->snapshot_next_ino};
	s->contents->freed = 0;
	*s->reports = (struct store_reports){0};
	store_paths_trim(s);
	store_listings_trim(s);
	if (s->out.len > ETCD_RESULT_BYTES_MAX) /* do not keep the memory of a large result */
		buf_free(&s->out);
	return 0;
}

int store_end(struct store *s, struct rfs_err *err)
{
	if (store_state_end_entry(s) != 0)
		return store_give_failure(s, err);
	s->contents->freed_total += s->contents->freed;
	if (s->contents->freed > s->contents->freed_most)
		s->contents->freed_most = s->contents->freed;
	return 0;
}

int store_apply(struct store *s, struct raft_pos pos, const struct store_cmd *cmd,
                struct fs_result *res, struct rfs_err *err)
{
	int rc = store_begin(s, pos, err);

	*res = (struct fs_result){.index = pos.index};
	if (rc != 0)
		return rc;
	if (cmd != NULL && cmd->op != NULL) {
		apply_command(s, cmd, res);
		store_past_keep(s, cmd->op);
	}
	return store_end(s, err);
}
