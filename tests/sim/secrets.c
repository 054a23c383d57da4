/* Tests `raftctl destroy`: writes a secret file, erases it with the operations of that command, and then searches each
 * node's database and log for its contents. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/store/records/state.h"
#include "../../src/store/scrub.h"
#include "editors.h"
#include "watch.h"
#include "watch_past.h"

#define MARKER "<the secret>"

/* ---- the requests that write and destroy the secret ---- */

static struct fs_str make_secret(uint64_t len)
{
	static char bytes[SIM_SECRET_BYTES_MAX];

	for (size_t i = 0; i < len; i++)
		bytes[i] = MARKER[i % (sizeof(MARKER) - 1)];
	return (struct fs_str){bytes, (uint32_t)len};
}

static void put_number(struct buf *numbers, uint64_t number)
{
	struct reader r = reader_of(numbers->data, numbers->len);

	while (reader_left(&r) > 0)
		if (reader_u64(&r) == number)
			return;
	buf_put_u64(numbers, number);
}

static int compare_numbers(const void *a, const void *b)
{
	return (get_le64(a) > get_le64(b)) - (get_le64(a) < get_le64(b));
}

static bool is_named(struct sim *s, uint64_t content)
{
	struct fs_op op = {FS_OP_PAST_TRACE, .destroy = {PAST_OLD_INODES}};
	struct fs_result res;

	do {
		struct past_trace trace;
		struct reader r;

		res = tree_read(s, s->newest, &op);
		rfs_check(res.err == 0);
		r = reader_of(res.data, res.data_len);
		op.destroy.cursor = past_cursor_get(&r);
		while (past_trace_next(&r, &trace))
			if (trace.has_name && (trace.content == content || trace.number == content))
				return true;
	} while (res.value == 0);
	return false;
}

/* Find chunks of the secret that trace_contents() misses, and add their content numbers (their database keys) to
 * `numbers`. If a version of the secret was replaced between two history points, the history can have its chunks but
 * not its inode.
 *
 * Add only the chunks that `raftctl destroy` would erase: those stored under the secret's inode number, and those of
 * files without a name. */
static void add_nameless_contents(struct sim *s)
{
	struct sim_secret *k = &s->editors->secret;
	const struct record_key images = record_prefix(RECORD_CHUNK_IMAGE);
	struct store_walk w;

	store_walk_open(s->newest, &w, &images, &images);
	while (store_walk_next(s->newest, &w) == 1)
		if (memmem(w.value.p, w.value.len, MARKER, sizeof(MARKER) - 1) != NULL &&
		    (w.key.first == k->ino || !is_named(s, w.key.first)))
			put_number(&k->numbers, w.key.first);
	store_walk_close(&w);
}

/* The database stores the chunks of a file under a *content number*, and a file can get a new one. Collect in `numbers`
 * every content number that the history has for the secret file. */
static void trace_contents(struct sim *s)
{
	struct sim_secret *k = &s->editors->secret;
	uint8_t ino[8];
	struct fs_op op = {FS_OP_PAST_TRACE, .destroy = {PAST_OLD_INODES, ino, sizeof(ino)}};
	struct fs_result res;

	put_le64(ino, k->ino);
	do {
		struct past_trace trace;
		struct reader r;

		res = tree_read(s, s->newest, &op);
		rfs_check(res.err == 0);
		r = reader_of(res.data, res.data_len);
		op.destroy.cursor = past_cursor_get(&r);
		while (past_trace_next(&r, &trace))
			if (trace.content != 0)
				put_number(&k->numbers, trace.content);
	} while (res.value == 0);
	if (k->numbers.len > 0)
		qsort(k->numbers.data, k->numbers.len / 8, 8, compare_numbers);
}

static struct fs_op destroy_op(struct sim *s, enum fs_op_kind kind, enum past_records records)
{
	struct sim_secret *k = &s->editors->secret;

	if (records != PAST_OLD_CHUNKS || k->numbers.len == 0) {
		buf_clear(&k->numbers);
		buf_put_u64(&k->numbers, k->ino);
	}
	return (struct fs_op){kind, .destroy = {records, k->numbers.data, (uint32_t)k->numbers.len,
	                                        .upto = PAST_NOW, .cursor = k->cursor}};
}

struct fs_op secret_next_op(struct sim *s)
{
	struct sim_secret *k = &s->editors->secret;
	const struct fs_str secret = make_secret(s->plan.secret_bytes), path = FS_STR(SECRET_NAME);

	if (store_version(s->newest) < FS_VERSION_0_2 || s->now_us < s->plan.run_us / 4)
		return (struct fs_op){.kind = FS_OP_NONE};
	switch (k->step) {
	case SECRET_WRITE: return (struct fs_op){FS_OP_PUT, .put = {path, secret.p, secret.len}};
	case SECRET_LABEL:
		return (struct fs_op){FS_OP_SETXATTR, .ino = k->ino,
		                      .xattr = {FS_STR("user.a"), MARKER, sizeof(MARKER) - 1}};
	case SECRET_REPLACE: return (struct fs_op){FS_OP_PUT, .put = {path, "other", 5}};
	case SECRET_DELETE: return (struct fs_op){FS_OP_DELETE, .path = path};
	case SECRET_DRAIN: return destroy_op(s, FS_OP_PAST_DRAIN, 0);
	case SECRET_DESTROY_CHUNKS:
		buf_clear(&k->numbers);
		add_nameless_contents(s);
		trace_contents(s);
		return destroy_op(s, FS_OP_PAST_DESTROY, PAST_OLD_CHUNKS);
	case SECRET_DESTROY_XATTRS: return destroy_op(s, FS_OP_PAST_DESTROY, PAST_OLD_XATTRS);
	case SECRET_DESTROY_INODE: return destroy_op(s, FS_OP_PAST_DESTROY, PAST_OLD_INODES);
	case SECRET_SCRUB: return (struct fs_op){FS_OP_SCRUB, .destroy.cursor = k->cursor};
	case SECRET_DESTROYED: break;
	}
	return (struct fs_op){.kind = FS_OP_NONE};
}

void secret_take_result(struct sim *s, const struct fs_result *res)
{
	struct sim_secret *k = &s->editors->secret;
	struct reader r = reader_of(res->data, res->data_len);

	if (res->err != 0 && !(k->step == SECRET_DELETE && res->err == -ENOENT))
		return;
	if (k->step == SECRET_WRITE) {
		k->ino = res->attr.ino;
		watch_past_allow_destroying(s, k->ino);
	}
	k->cursor = (struct past_cursor){0};
	if (k->step >= SECRET_DRAIN && res->value == 0) {
		if (k->step != SECRET_DRAIN && res->data_len >= PAST_CURSOR_BYTES)
			k->cursor = past_cursor_get(&r);
		return;
	}
	if (k->step == SECRET_SCRUB)
		k->scrub_at = res->index;
	k->step++;
}

/* ---- checking that no disk has the secret ---- */

/* A delayed or duplicated write of the secret can reach the log after the deletion. The secret is then legitimately
 * back on the disks, so give up the check. */
void secret_applied(struct sim *s, const struct store_cmd *cmd)
{
	struct sim_secret *k = s->editors != NULL ? &s->editors->secret : NULL;
	const struct fs_op *op = cmd != NULL ? cmd->op : NULL;

	if (k == NULL || op == NULL || k->step <= SECRET_DELETE)
		return;
	if ((op->kind == FS_OP_SETXATTR && op->ino == k->ino) ||
	    (op->kind == FS_OP_PUT && fs_str_cmp(op->put.path, FS_STR(SECRET_NAME)) == 0))
		k->is_abandoned = true;
}

void secret_appended(struct sim_node *v, const struct raft_entry *e,
                     const struct watch_entry *known)
{
	struct sim_editors *all = v->sim->editors;

	if (all != NULL && e->len > 0 &&
	    memmem(e->data, e->len, MARKER, sizeof(MARKER) - 1) != NULL)
		all->secret.last_appended[v->at] = known;
}

/* Whether a delayed write of the secret has reached the Raft log of `v` after the SCRUB entry. SCRUB erases deleted
 * data from the disk, but only that of earlier entries. So the secret is allowed to be on this disk, even if the write
 * is not committed yet. */
static bool has_secret_after_scrub_entry(const struct sim_node *v, const struct sim_secret *k)
{
	return watch_contains(k->last_appended[v->at], v->sim->watch->committed[k->scrub_at]);
}

void secret_check_node(struct sim_node *v)
{
	struct sim *s = v->sim;
	struct sim_secret *k = s->editors != NULL ? &s->editors->secret : NULL;

	if (k == NULL || k->scrub_at == 0 || k->is_abandoned || k->is_checked[v->at] ||
	    store_scrubbed(v->store) < k->scrub_at)
		return;
	k->is_checked[v->at] = true;
	s->totals.scrubs++;
	if (place_contains(v->place, MARKER))
		sim_fail(s, "node %u: its store has the secret after the scrub", v->at + 1);
	if (memfs_contains(v->disk, MARKER) && !has_secret_after_scrub_entry(v, k))
		sim_fail(s, "node %u: its log has the secret after the scrub", v->at + 1);
}

const char *secret_find_work(const struct sim_node *v)
{
	return store_scrubbed(v->store) < store_scrub_wanted(v->store) ? "has not finished a scrub"
	                                                               : NULL;
}
