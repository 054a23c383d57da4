/* Apply log entries, and execute reads. */
#include "apply.h"

#include "../../base/check.h"
#include "../inodes/content.h"
#include "../inodes/file.h"
#include "../inodes/inode.h"
#include "../inodes/zones.h"
#include "../keys/listings.h"
#include "../lifetime/old_chunks.h"
#include "../lifetime/tree.h"
#include "../names/dir_paths.h"
#include "../names/report.h"
#include "../older/linger_age.h"
#include "../ops/execute.h"
#include "../ops/make_way.h"
#include "../past/keep.h"
#include "../records/authors.h"
#include "../records/notes.h"
#include "../records/steady.h"
#include "../sessions/session.h"

/* Every command also deletes some remains of removed files and directories. A command that contains
 * more data deletes more of them, so that the remains do not grow without limit. */
static void delete_leftovers(struct store *s, const struct fs_op *op)
{
	uint64_t brought = fs_op_size(op) / STORE_CHUNK_BYTES;

	store_linger_trim(s, STORE_LINGER_NS, STORE_LINGER_FREED_MAX);
	store_tree_free_some(s, s->limits.tree_beside);
	store_content_free_some(s, s->limits.freed_beside + STORE_FREED_BESIDE_A_CHUNK * brought);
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
	s->notes->owner = store_has_wish(s) ? cmd->origin.wish.owner & ~1ull : 0;
	res->err = store_session_enter(s, cmd, res, &ticket);
	if (res->err != 1)
		return;
	res->err = store_make_way(s, cmd->op);
	if (res->err == RFS_EBUSYLIMIT) /* the client sends the command again, so store no reply */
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
	s->pos = pos;
	store_set_origin(s, &(struct store_origin){0});
	s->author = 0;
	s->source = (struct record_source){0};
	*s->notes =
	        (struct store_notes){s->notes->at, .cap = s->notes->cap, .next_ino = s->m.next_ino};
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
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	s->m.applied = s->pos;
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

int store_read(struct store *s, const struct fs_op *op, struct fs_result *res, struct rfs_err *err)
{
	return store_read_as(s, (struct fs_caller){0}, op, res, err);
}

int store_read_as(struct store *s, struct fs_caller caller, const struct fs_op *op,
                  struct fs_result *res, struct rfs_err *err)
{
	*res = (struct fs_result){.index = s->m.applied.index};
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	buf_clear(&s->out);
	store_paths_trim(s);
	store_set_origin(s, &(struct store_origin){.caller = caller});
	res->err = store_execute(s, op, false, res);
	if (s->fail.code != 0)
		return store_give_failure(s, err);
	if (res->err == 0) {
		rfs_check(s->out.len <= UINT32_MAX);
		res->data = s->out.data;
		res->data_len = (uint32_t)s->out.len;
	}
	return 0;
}

int store_reader_get_value(struct store *reader, uint64_t ino, uint64_t offset, uint64_t len,
                           struct buf *out, struct rfs_err *err)
{
	struct store_inode n;

	if (store_inode_read(reader, ino, STORE_FAILED, &n) == 0)
		store_file_read(reader, &n, offset, len, out);
	return store_status(reader) != 0 ? store_give_failure(reader, err) : 0;
}

void store_reader_free_result(struct store *reader)
{
	buf_free(&reader->out);
	buf_free(&reader->value);
}
