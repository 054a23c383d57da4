/* Applies a command of the first release to a converted store.
 *
 * Most old operations have the same effect as today's operations in protocol version 1, whose behavior never changes.
 * This file implements the exceptions.
 *
 * Even the order of freeing removed files and chunks must be the old one. That order decides which content numbers (the
 * ids under which chunks are stored) are used up. This in turn decides the numbers of new inodes, to which later
 * commands refer. */
#include "legacy.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include "../base/minmax.h"
#include "../model/txn.h"
#include "../store/inodes/content.h"
#include "../store/inodes/file.h"
#include "../store/inodes/inode.h"
#include "../store/inodes/quota.h"
#include "../store/keys/path.h"
#include "../store/keys/revisions.h"
#include "../store/lifetime/inode_free.h"
#include "../store/lifetime/load.h"
#include "../store/lifetime/old_chunks.h"
#include "../store/lifetime/orphan.h"
#include "../store/machine/apply.h"
#include "../store/names/names.h"
#include "../store/older/linger_age.h"
#include "../store/ops/execute.h"
#include "../store/ops/cluster/op_lock.h"
#include "../store/ops/files/op_path.h"
#include "../store/ops/files/op_xattr.h"
#include "../store/ops/common/trial.h"
#include "../store/ops/files/op_write.h"
#include "../store/sessions/session.h"
#include "command.h"
#include "inodes.h"

/* ---- freeing removed files and their chunks ---- */

static const char *note_content(struct store *, const struct store_walk *w, void *highest)
{
	*(uint64_t *)highest = w->key.second;
	return NULL;
}

/* Delete up to `most` of the file chunks that are queued for deletion. Unlike store_content_free_some(), begin with the
 * highest content number, as the first release did. */
static void free_chunks(struct store *s, uint64_t most)
{
	const struct record_key queue = record_prefix(RECORD_FREEING);
	uint64_t upto = s->contents->freed + most < STORE_FREED_MAX ? s->contents->freed + most
	                                                            : STORE_FREED_MAX;
	uint64_t highest = 0;

	while (s->contents->freeing.n > 0 && s->contents->freed < upto &&
	       store_each_record(s, &queue, note_content, &highest) == 0)
		store_content_free_part(s, highest, upto - s->contents->freed);
}

/* Execute TRIM as the first release did. Lingering files (deleted, but kept for open descriptors) are freed by their
 * age alone. More chunks are deleted than in today's TRIM. */
static void trim_leftovers(struct store *s, uint64_t age_ms)
{
	uint64_t age_ns = age_ms < UINT64_MAX / 1000000 ? age_ms * 1000000 : UINT64_MAX;

	for (unsigned i = 0;
	     i < STORE_LINGER_TRIMMED_MAX && store_linger_has_aged(s, s->now_ns, age_ns); i++)
		store_linger_trim(s, age_ns, 1);
	free_chunks(s, STORE_FREED_MAX);
}

/* ---- DELETE: the first release removed a whole tree at once ---- */

/* Remove one directory entry of a tree that is being deleted. If it is a directory, push its inode number (8 bytes)
 * onto the stack `dirs`, so that the caller empties it later. */
static const char *remove_tree_name(struct store *s, const struct store_walk *w, void *dirs)
{
	const struct record_key k = record_key(RECORD_DENTRY, w->key.first, w->key.second);
	struct record_dentry d;
	struct store_inode n;
	const char *bad = record_get_dentry(w->value, &d);

	if (bad != NULL)
		return bad;
	if (d.ino != 0 && store_inode_load(s, d.ino, STORE_FAILED, &n) == 0) {
		store_name_unlink(
		        s, &n,
		        &(struct store_name){w->key.first, w->key.second, d.since, .text = d.name});
		if (S_ISDIR(n.attr.mode)) {
			buf_put_u64(dirs, d.ino);
			store_inode_free(s, &n);
		} else {
			(void)store_drop_link(s, &n, 0);
		}
	}
	store_state_del(s, &k);
	return NULL;
}

/* If `op` deletes a directory recursively, remove everything in the directory now, and leave it empty. */
static void empty_tree(struct store *s, const struct fs_op *op)
{
	SCOPED(buf_free) struct buf dirs = {0};
	struct store_inode top;

	if ((op->flags & FS_F_RECURSIVE) == 0 || store_path_load(s, op->path, &top) != 0 ||
	    top.entries == 0 ||
	    ((op->flags & FS_F_IF_VERSION) != 0 && op->version != top.attr.version))
		return;
	buf_put_u64(&dirs, top.attr.ino);
	while (dirs.len > 0) {
		const struct record_key names =
		        record_prefix_of(RECORD_DENTRY, get_le64(dirs.data + dirs.len - 8));

		dirs.len -= 8;
		(void)store_each_record(s, &names, remove_tree_name, &dirs);
	}
	top.entries = 0;
	store_inode_save(s, &top);
}

/* ---- TXN: the first release checked each change separately, against the state before the transaction ---- */

struct lone_change {
	const struct fs_op *txn;
	struct fs_txn_step step;
};

static int make_lone_change(struct store *s, void *ctx)
{
	const struct lone_change *c = ctx;
	const struct fs_op op = {
	        .path = c->step.key,
	        .put = {c->step.key, c->step.data, c->step.data_len, c->txn->txn.mode, 0, 0},
	};
	struct fs_result res;

	return c->step.kind == FS_TXN_SET ? store_op_put(s, &op, &res)
	                                  : store_op_delete(s, &op, &res);
}

static bool is_same_or_above(struct fs_str a, struct fs_str b)
{
	return b.len >= a.len && memcmp(a.p, b.p, a.len) == 0 &&
	       (b.len == a.len || b.p[a.len] == '/');
}

/* Whether each change of a transaction would succeed on its own, and no two changes overlap. Two changes overlap if
 * they have the same key, or keys such as "a" and "a/b". */
static bool are_changes_independent(struct store *s, const struct fs_op *op)
{
	struct reader r = reader_of(op->txn.steps, op->txn.steps_len);
	struct fs_str keys[FS_TXN_STEPS_MAX];
	struct lone_change c = {.txn = op};
	size_t n = 0;

	while (fs_txn_next(&r, &c.step)) {
		struct fs_str key = c.step.key;

		if (c.step.kind != FS_TXN_SET && c.step.kind != FS_TXN_DELETE)
			continue;
		if (n == FS_TXN_STEPS_MAX || store_try(s, make_lone_change, &c) != 0)
			return false;
		if (key.p[0] == '/')
			key = (struct fs_str){key.p + 1, key.len - 1};
		for (size_t i = 0; i < n; i++)
			if (is_same_or_above(keys[i], key) || is_same_or_above(key, keys[i]))
				return false;
		keys[n++] = key;
	}
	return true;
}

/* ---- ADOPT, which the mount option commit=close used ----
 *
 * ADOPT moves the bytes of an unnamed source file into a target file. With FS_F_TRUNC, or if the target is empty, the
 * two files exchange their contents. Otherwise FS_F_APPEND appends the whole source to the target. Without that flag,
 * the byte ranges that `data` lists are copied. */

#define RANGES_MAX       4096u
#define RANGE_BYTES      16u /* an encoded range: its offset and its length */
#define COPIED_BYTES_MAX (16u << 20)

struct adoption {
	struct store_inode from, to;
	bool swaps, appends;
	uint64_t size; /* size of `to` after the operation */
};

/* Whether the byte ranges of an ADOPT are in ascending order, do not overlap, and lie within the `size` bytes of the
 * source file. Sets *end to the end of the last range, and *sum to the total length of the ranges. */
static bool measure_ranges(const struct old_op *old, uint64_t size, uint64_t *end, uint64_t *sum)
{
	struct reader r = reader_of(old->data.p, old->data.len);

	*end = *sum = 0;
	if (old->data.len > RANGES_MAX * RANGE_BYTES || old->data.len % RANGE_BYTES != 0)
		return false;
	while (reader_left(&r) > 0) {
		uint64_t offset = reader_u64(&r), len = reader_u64(&r);

		if (len == 0 || offset < *end || offset > size || len > size - offset)
			return false;
		*end = offset + len;
		*sum += len;
	}
	return true;
}

/* Whether the quotas allow an ADOPT. The source file is freed in the same step, so its bytes count only once. */
static bool quotas_allow(const struct store *s, const struct adoption *a)
{
	const struct record_quota *q = &s->quotas->at[a->to.quota];
	uint64_t growth = max_u64(a->size, a->to.attr.size) - a->to.attr.size;
	uint64_t net = max_u64(growth, a->from.attr.size) - a->from.attr.size;

	if (store_quota_check(s, a->to.quota, 0, net) != 0)
		return false;
	return a->to.quota == a->from.quota || a->to.quota == 0 || growth == 0 ||
	       q->bytes_max == 0 || q->bytes + growth <= q->bytes_max;
}

static bool plan_adoption(struct store *s, const struct old_op *old, struct adoption *a)
{
	uint64_t end, copied;

	if (old->ino == old->ino2 || store_orphan_is_ours(s, old->ino2) != 1 ||
	    store_inode_load(s, old->ino2, -ESTALE, &a->from) != 0 ||
	    store_inode_load(s, old->ino, -ESTALE, &a->to) != 0 || !S_ISREG(a->from.attr.mode) ||
	    !S_ISREG(a->to.attr.mode) || !measure_ranges(old, a->from.attr.size, &end, &copied))
		return false;
	a->swaps = (old->flags & FS_F_TRUNC) != 0 || a->to.attr.size == 0;
	a->appends = (old->flags & FS_F_APPEND) != 0;
	if (a->appends) {
		copied = a->from.attr.size;
		end = a->to.attr.size + copied;
	}
	a->size = a->swaps ? a->from.attr.size : max_u64(end, a->to.attr.size);
	return (a->swaps || (copied <= COPIED_BYTES_MAX && end <= FS_FILE_BYTES_MAX)) &&
	       quotas_allow(s, a);
}

static void take_content(struct store *s, struct store_inode *n, const struct store_inode *from)
{
	bool is_small = from->attr.size <= STORE_INLINE_BYTES;
	uint64_t tail = is_small ? UINT64_MAX : store_content_tail(s, from->content);

	store_quota_count(s, n->quota, 0, (int64_t)(from->attr.size - n->attr.size));
	n->attr.size = from->attr.size;
	n->attr.blocks = from->attr.blocks;
	n->content = from->content;
	if (is_small)
		memcpy(n->data, from->data, n->attr.size);
	/* The file that these contents came from may have been truncated, with chunks past its end still queued for
	 * deletion. Queue those chunks again for the inode `n`, which now has the contents. */
	if (tail != UINT64_MAX)
		store_content_cut(s, store_content_of(n), n->attr.ino, tail);
}

static void copy_range(struct store *s, struct adoption *a, uint64_t from, uint64_t to,
                       uint64_t len)
{
	while (len > 0 && s->fail.code == 0) {
		uint64_t part = min_u64(FS_COPY_BYTES_MAX - to % FS_COPY_BYTES_MAX, len);

		buf_clear(&s->out);
		store_file_read(s, &a->from, from, part, &s->out);
		store_file_write(s, &a->to, to, s->out.data, s->out.len);
		from += part;
		to += part;
		len -= part;
	}
}

static void move_bytes(struct store *s, const struct old_op *old, struct adoption *a)
{
	struct reader r = reader_of(old->data.p, old->data.len);

	if (a->swaps) {
		const struct store_inode target = a->to;

		take_content(s, &a->to, &a->from);
		take_content(s, &a->from, &target);
	} else if (a->appends) {
		copy_range(s, a, 0, a->to.attr.size, a->from.attr.size);
	} else {
		while (reader_left(&r) > 0) {
			uint64_t offset = reader_u64(&r), len = reader_u64(&r);

			copy_range(s, a, offset, offset, len);
		}
	}
}

/* Execute an ADOPT: move the bytes of the unnamed file old->ino2 into the file old->ino, and free the unnamed file.
 * Change nothing if the first release would have refused the operation. */
static void adopt_file(struct store *s, const struct old_op *old)
{
	const struct fs_op op = old_op_translate(old);
	struct adoption a;

	if (!plan_adoption(s, old, &a))
		return;
	store_value_begin(s, &a.to);
	move_bytes(s, old, &a);
	store_orphan_forget(s, old->ino2);
	store_inode_free(s, &a.from);
	store_end_write(s, &op, &a.to, true);
}

/* ---- applying one old command ---- */

/* Execute a PUT as the first release did: always free the file's old chunks first. store_execute() does that only if
 * the queue of chunks to delete is not empty, so raise the queue's count during the call. */
static void execute_put(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	s->contents->freeing.n++;
	(void)store_execute(s, op, true, res);
	s->contents->freeing.n--;
}

static void execute_old(struct store *s, const struct old_op *old, const struct fs_op *op)
{
	struct fs_result res = {0};

	if ((op->flags & FS_F_FENCED) != 0 && !store_lock_stands(s, op))
		return;
	if ((old->flags & OLD_F_WRITTEN_BEFORE) != 0 && old->mtime_ns < s->now_ns &&
	    (old->kind == FS_OP_WRITE || old->kind == OLD_OP_ADOPT))
		s->now_ns = old->mtime_ns;
	if (op->kind == FS_OP_DELETE)
		empty_tree(s, op);

	if (old->kind == OLD_OP_ADOPT) {
		adopt_file(s, old);
	} else if (op->kind == FS_OP_TRIM) {
		if (s->session == 0)
			trim_leftovers(s, op->age_ms);
	} else if (op->kind == FS_OP_PUT || op->kind == FS_OP_TXN) {
		if (op->kind == FS_OP_PUT || are_changes_independent(s, op))
			execute_put(s, op, &res);
	} else if (op->kind != FS_OP_SETXATTR || !store_is_owner_xattr(op->xattr.name)) {
		(void)store_execute(s, op, true, &res);
	}
}

static bool may_change_names(enum fs_op_kind kind)
{
	return kind == FS_OP_MKNOD || kind == FS_OP_LINK || kind == FS_OP_UNLINK ||
	       kind == FS_OP_RENAME || kind == FS_OP_PUT || kind == FS_OP_DELETE ||
	       kind == FS_OP_TXN;
}

static void apply_old_command(struct store *s, const struct old_command *old)
{
	const struct fs_op op = old_op_translate(&old->op);
	const struct store_cmd cmd = {old->session, old->seq, old->lowest, old->time_ns, .op = &op};
	const size_t n_batch = s->e->n_batch;
	struct store_entry_ticket ticket;
	struct fs_result res = {0};

	s->now_ns = cmd.time_ns <= INT64_MAX ? (int64_t)cmd.time_ns : INT64_MAX;
	s->session = cmd.session;
	s->seq = cmd.seq;
	store_linger_trim(s, STORE_LINGER_NS + 1, STORE_LINGER_FREED_MAX);
	free_chunks(s, STORE_FREED_BESIDE +
	                       STORE_FREED_BESIDE_A_CHUNK * (old->op.data.len / STORE_CHUNK_BYTES));
	if (store_session_enter(s, &cmd, &res, &ticket) == 1) {
		execute_old(s, &old->op, &op);
		/* Store an empty reply. convert_reply() in records.c also drops the result, and both must produce the
		 * same record. */
		store_session_leave(s, &cmd, &(struct fs_result){0}, &ticket);
	}
	inodes_rewrite_changed(s, n_batch, may_change_names(op.kind));
}

int legacy_apply(struct store *s, const struct raft_entry *e, struct rfs_err *err)
{
	const uint32_t freed_max = s->limits.freed_max, freed_at_once = s->limits.freed_at_once;
	const uint8_t *bytes = e->data;
	struct old_command old;
	int rc;

	if (e->len < MIGRATED_HEAD_BYTES)
		return rfs_err_set(err, RFS_ECORRUPT, "a migrated log entry is empty");
	rc = old_command_get(bytes + MIGRATED_HEAD_BYTES, e->len - MIGRATED_HEAD_BYTES, &old, err);
	if (rc == 0)
		rc = store_begin(s, e->pos, err);
	if (rc != 0)
		return rc;
	/* Byte 0 is the old cluster's protocol version. With version 1, the first release freed all chunks of a file at
	 * once, so set no limit on the chunks that this entry may free. */
	if (bytes[0] == 1)
		s->limits.freed_max = s->limits.freed_at_once = UINT32_MAX;
	apply_old_command(s, &old);
	s->limits.freed_max = freed_max;
	s->limits.freed_at_once = freed_at_once;
	return store_end(s, err);
}
