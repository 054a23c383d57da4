/* Searches the log backwards for a change of a file. */
#include "last_change.h"

#include <stdio.h>
#include <stdlib.h>
#include "../../base/mem.h"
#include "../../model/etcd.h"
#include "../../model/txn.h"

/* The search of the log blocks the event loop, so it reads at most this many entries and bytes. */
#define SEARCH_ENTRIES_MAX 10000u
#define SEARCH_BYTES_MAX   (16u << 20)

struct last_change {
	struct core *core;
	struct wire_change found; /* the result of the latest search */
	struct raft_pos last;     /* the log's last entry when `found` was searched for */
};

struct last_change *last_change_new(struct core *core)
{
	struct last_change *lc = mem_zalloc(sizeof(*lc));

	lc->core = core;
	return lc;
}

void last_change_free(struct last_change *lc)
{
	free(lc);
}

/* Decode the command in log entry `e`. Returns false if the entry has no command, or if the leader marked the command
 * as refused. */
static bool decode_command(const struct raft_entry *e, struct store_cmd *cmd, struct fs_op *op)
{
	return (e->kind == RAFT_ENTRY_COMMAND || e->kind == RAFT_ENTRY_TENTATIVE) &&
	       wire_get_command(e->data, e->len, cmd, op, &(struct rfs_err){0}) == 0 &&
	       !cmd->origin.is_refused;
}

static bool changes_inode(const struct fs_op *op)
{
	return fs_op_has(op->kind, FS_WRITES_CONTENTS) || op->kind == FS_OP_SETATTR ||
	       op->kind == FS_OP_SETXATTR || op->kind == FS_OP_REMOVEXATTR;
}

static bool changes_path(const struct fs_op *op)
{
	return op->kind == FS_OP_PUT || op->kind == FS_OP_DELETE || op->kind == FS_OP_DEPLOY;
}

static bool has_steps(const struct fs_op *op)
{
	return op->kind == FS_OP_TXN || op->kind == FS_OP_IMPORT || op->kind == FS_OP_ETCD_CHANGE;
}

/* Returns the first key that the transaction `op` changes, or an empty string if it changes none. */
static struct fs_str find_changed_key(const struct fs_op *op)
{
	const bool is_etcd = op->kind == FS_OP_ETCD_CHANGE;
	struct reader r = is_etcd ? reader_of(op->etcd.steps, op->etcd.steps_len)
	                          : reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_txn_step step;
	struct etcd_step etcd;

	while (is_etcd && etcd_step_next(&r, &etcd))
		if (etcd.kind == ETCD_PUT || etcd.kind == ETCD_DELETE)
			return etcd.range.key;
	while (!is_etcd && fs_txn_next(&r, &step))
		if (step.kind >= FS_TXN_SET)
			return step.key;
	return (struct fs_str){0};
}

static void put_place(struct store *s, const struct fs_place *place, struct buf *path)
{
	/* The store may not have the directory, because it was created by an unapplied entry or has been removed. */
	if (!store_find_path(s, place->dir, path))
		buf_printf(path, "...");
	if (path->len > 0)
		buf_put_u8(path, '/');
	buf_put(path, place->name.p, place->name.len);
}

/* Returns whether `op` changes a file. If so, appends the file's path to `path`, unless the path is unknown. */
static bool find_changed_file(struct store *s, const struct fs_op *op, struct buf *path)
{
	struct fs_place places[FS_OP_PLACES_MAX];
	const size_t n_places = fs_op_places(op, places);
	struct fs_str key = {0};

	if (n_places > 0) {
		put_place(s, &places[n_places - 1], path);
		return true;
	}
	if (changes_inode(op)) {
		(void)store_find_path(s, op->ino, path);
		return true;
	}
	if (changes_path(op))
		key = fs_op_path(op);
	else if (has_steps(op))
		key = find_changed_key(op);
	if (key.len > 0)
		buf_put(path, key.p, key.len);
	return key.len > 0;
}

bool last_change_is_in_entry(const struct raft_entry *e)
{
	struct fs_place places[FS_OP_PLACES_MAX];
	struct store_cmd cmd;
	struct fs_op op;

	return decode_command(e, &cmd, &op) &&
	       (fs_op_places(&op, places) > 0 || changes_inode(&op) || changes_path(&op) ||
	        op.kind == FS_OP_RESTORE || op.kind == FS_OP_IMPORT ||
	        (has_steps(&op) && find_changed_key(&op).len > 0));
}

static void copy_text(char to[WIRE_TEXT_MAX], const struct buf *from)
{
	if (from->len > 0)
		(void)snprintf(to, WIRE_TEXT_MAX, "%.*s%s",
		               (int)(from->len < WIRE_TEXT_MAX - 4 ? from->len : WIRE_TEXT_MAX - 4),
		               (const char *)from->data,
		               from->len > WIRE_TEXT_MAX - 4 ? "..." : "");
}

static void describe_change(const struct store_cmd *cmd, const struct buf *path,
                            struct wire_change *out)
{
	const struct store_origin *o = &cmd->origin;
	SCOPED(buf_free) struct buf author = {0};

	past_put_source(&author, &(struct past_stamp){.author = fs_str_of(o->author),
	                                              .has_uid = o->has_uid,
	                                              .uid = o->uid,
	                                              .program = fs_str_of(o->source.program),
	                                              .user = fs_str_of(o->source.user)});
	out->date_ns = cmd->time_ns;
	copy_text(out->path, path);
	copy_text(out->author, &author);
}

/* Search the log backwards from entry `last` for the newest change of a file. A write names only an inode, so its path
 * is unknown if the store does not have that file. The search then continues, and takes the path from the entry in
 * which the same session created a file. */
static struct wire_change search_log(struct core *core, raft_index last)
{
	struct wire_change found = {0};
	struct rfs_err ignored = {0};
	SCOPED(buf_free) struct buf path = {0};
	uint64_t bytes = 0, session = 0;

	for (raft_index i = last; i > 0 && last - i < SEARCH_ENTRIES_MAX; i--) {
		struct store_cmd cmd;
		struct raft_entry e;
		struct fs_op op;

		if (path.len > 0 || bytes > SEARCH_BYTES_MAX ||
		    wal_read(core_wal(core), i, 1, UINT64_MAX, &e, &ignored) != 1)
			break;
		bytes += e.len;
		if (!decode_command(&e, &cmd, &op) ||
		    !find_changed_file(core_store(core), &op, &path))
			continue;
		if (found.date_ns == 0) {
			describe_change(&cmd, &path, &found);
			session = cmd.session;
		} else if (op.kind == FS_OP_MKNOD && cmd.session == session) {
			copy_text(found.path, &path);
		}
	}
	return found;
}

void last_change_get_status(struct last_change *lc, bool with_names, struct wire_status *st)
{
	const struct raft_pos last = core_status(lc->core).last;
	bool nodes_differ = st->is_diverged;

	for (size_t i = 0; i < st->n_members; i++)
		nodes_differ |= st->members[i].differs;
	if (!nodes_differ || st->is_damaged)
		return;
	if ((last.index != lc->last.index || last.term != lc->last.term) &&
	    !core_is_mid_entry(lc->core)) {
		lc->last = last;
		lc->found = search_log(lc->core, last.index);
	}
	st->last_change =
	        with_names ? lc->found : (struct wire_change){.date_ns = lc->found.date_ns};
}
