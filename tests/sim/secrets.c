/* See secrets.h. */
#include "secrets.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/history/destroy/destroy_priv.h"
#include "../../src/store/records/state.h"
#include "../../src/store/scrub.h"
#include "jobs.h"
#include "mount_limits.h"
#include "watch.h"
#include "watch_past.h"

#define SECRET_NAME "+secret"
#define TIMEOUT_MS  3000u
#define MARKER      SECRET_MARKER

enum secret_step {
	SECRET_WRITE,
	SECRET_LABEL, /* store the secret in an extended attribute too */
	SECRET_REPLACE,
	SECRET_DELETE,
	SECRET_DRAIN,
	SECRET_DESTROY_CHUNKS,
	SECRET_DESTROY_XATTRS,
	SECRET_DESTROY_INODE,
	SECRET_SCRUB,
	SECRET_DESTROYED,
};

/* The progress of writing a secret file and then erasing it from all disks. Each simulation does this once. */
struct sim_secret {
	struct sim_host *host;
	enum secret_step step;
	bool has_tried_delete;
	uint64_t ino;
	struct buf numbers;
	struct past_cursor cursor;
	/* The index of the entry that erases the secret from the disks; 0: none yet. */
	raft_index scrub_at;
	bool is_checked[SIM_NODES_MAX];
};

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

/* The database stores the chunks of a file under a *content number*, and a file can get a new one. Collect in `numbers`
 * every content number that the history has for the secret file. */
static void trace_contents(struct sim *s)
{
	struct sim_secret *k = s->secret;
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
}

static void read_newest(void *sim, const struct fs_op *op, struct fs_result *res)
{
	struct sim *s = sim;

	*res = tree_read(s, s->newest, op);
	res->index = store_applied(s->newest).index;
}

/* If the file was overwritten several times between two points of the history, no old inode has the content numbers in
 * between. Add them to `numbers` with the search of raftctl destroy. Returns the last log index to erase. */
static uint64_t trace_nameless_contents(struct sim *s)
{
	struct cluster newest = cluster_of_answers(read_newest, s);
	struct destruction f = {.cluster = &newest};
	uint64_t upto;
	struct destroy_numbers nameless = destroy_find_nameless(&f, &upto);

	rfs_check(f.error == 0);
	for (size_t i = 0; i < nameless.n && s->secret->numbers.len / 8 < PAST_NUMBERS_MAX; i++)
		put_number(&s->secret->numbers, nameless.at[i]);
	destroy_free_numbers(&nameless);
	cluster_drop_replies(&newest);
	return upto;
}

static struct fs_op destroy_op(struct sim *s, enum fs_op_kind kind, enum past_records records)
{
	struct sim_secret *k = s->secret;

	if (records != PAST_OLD_CHUNKS || k->numbers.len == 0) {
		buf_clear(&k->numbers);
		buf_put_u64(&k->numbers, k->ino);
	}
	return (struct fs_op){kind, .destroy = {records, k->numbers.data, (uint32_t)k->numbers.len,
	                                        .upto = PAST_NOW, .cursor = k->cursor}};
}

static struct fs_op destroy_chunks_op(struct sim *s)
{
	struct sim_secret *k = s->secret;
	struct fs_op op;
	uint64_t upto;

	buf_clear(&k->numbers);
	put_number(&k->numbers, k->ino); /* as raftctl destroy does */
	trace_contents(s);
	upto = trace_nameless_contents(s);
	qsort(k->numbers.data, k->numbers.len / 8, 8, compare_numbers);
	op = destroy_op(s, FS_OP_PAST_DESTROY, PAST_OLD_CHUNKS);
	op.destroy.upto = upto;
	return op;
}

static struct fs_op choose_next_op(struct sim *s)
{
	struct sim_secret *k = s->secret;
	const struct fs_str secret = make_secret(s->plan.secret_bytes), path = FS_STR(SECRET_NAME);

	switch (k->step) {
	case SECRET_WRITE: return (struct fs_op){FS_OP_PUT, .put = {path, secret.p, secret.len}};
	case SECRET_LABEL:
		return (struct fs_op){FS_OP_SETXATTR, .ino = k->ino,
		                      .xattr = {FS_STR("user.a"), MARKER, sizeof(MARKER) - 1}};
	case SECRET_REPLACE: return (struct fs_op){FS_OP_PUT, .put = {path, "other", 5}};
	case SECRET_DELETE: return (struct fs_op){FS_OP_DELETE, .path = path};
	case SECRET_DRAIN: return destroy_op(s, FS_OP_PAST_DRAIN, 0);
	case SECRET_DESTROY_CHUNKS: return destroy_chunks_op(s);
	case SECRET_DESTROY_XATTRS: return destroy_op(s, FS_OP_PAST_DESTROY, PAST_OLD_XATTRS);
	case SECRET_DESTROY_INODE: return destroy_op(s, FS_OP_PAST_DESTROY, PAST_OLD_INODES);
	case SECRET_SCRUB: return (struct fs_op){FS_OP_SCRUB, .destroy.cursor = k->cursor};
	case SECRET_DESTROYED: break;
	}
	return (struct fs_op){.kind = FS_OP_NONE};
}

static void send_next_op(void *sim);

static void on_result(void *sim, const struct fs_result *res)
{
	struct sim *s = sim;
	struct sim_secret *k = s->secret;
	struct reader r = reader_of(res->data, res->data_len);

	host_after(k->host, s->calm ? 1 : rng_between(&s->rng, 1000, 100000), send_next_op, s);
	if (res->err != 0 && !(k->step == SECRET_DELETE && res->err == -ENOENT &&
	                       k->has_tried_delete && EXCUSED(TIMED_OUT_CALL_IS_UNDECIDED))) {
		k->has_tried_delete |= k->step == SECRET_DELETE;
		mount_check_result(k->host, res->err, TIMEOUT_MS);
		return;
	}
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
	load_note_success(k->host->load);
}

static void send_next_op(void *sim)
{
	struct sim *s = sim;
	struct sim_host *h = s->secret->host;
	const struct fs_op op = choose_next_op(s);

	if (op.kind != FS_OP_NONE)
		jobs_label(h, client_submit(h->client, &op, TIMEOUT_MS, on_result, s));
}

/* ---- checking that no disk has the secret ---- */

void secret_appended(struct sim_node *v, const struct raft_entry *e,
                     const struct watch_entry *known)
{
	struct sim_secret *k = v->sim->secret;
	struct store_cmd cmd;
	struct fs_op op;

	if (k == NULL || k->scrub_at == 0 || e->len == 0 ||
	    !watch_contains(known, v->sim->watch->committed[k->scrub_at]))
		return;
	if (memmem(e->data, e->len, MARKER, sizeof(MARKER) - 1) != NULL)
		sim_fail(v->sim, "node %u: appends the secret after the scrub", v->at + 1);
	if (e->kind == RAFT_ENTRY_COMMAND &&
	    wire_get_command(e->data, e->len, &cmd, &op, NULL) == 0 && cmd.origin.is_refused)
		sim_trace(v->sim, "node %u: appends %s without its data after the scrub", v->at + 1,
		          fs_op_name(op.kind));
}

void secret_check_node(struct sim_node *v)
{
	struct sim *s = v->sim;
	struct sim_secret *k = s->secret;

	if (k != NULL && v->seen.is_store_new)
		k->is_checked[v->at] = false;
	if (k == NULL || k->scrub_at == 0 || k->is_checked[v->at] ||
	    store_scrubbed(v->store) < k->scrub_at)
		return;
	k->is_checked[v->at] = true;
	s->totals.scrubs++;
	if (place_contains(v->place, MARKER))
		sim_fail(s, "node %u: its store has the secret after the scrub", v->at + 1);
	if (memfs_keeps(v->disk, MARKER))
		sim_fail(s, "node %u: its log has the secret after the scrub", v->at + 1);
}

const char *secret_find_work(const struct sim_node *v)
{
	return store_scrubbed(v->store) < store_scrub_wanted(v->store) ? "has not finished a scrub"
	                                                               : NULL;
}

/* ---- start and end ---- */

static void start_secret(struct sim_load *load)
{
	struct sim *s = load->sim;
	struct sim_host *h = load_add_host(load, "owner", 0, 1000);

	s->secret = mem_zalloc(sizeof(*s->secret));
	s->secret->host = h;
	h->right = FS_RIGHT_ADMIN;
	host_boot(h, &(struct client_opts){.session_timeout_ms = (uint32_t)s->plan.session_ms});
	host_after(h, s->plan.run_us / 4, send_next_op, s);
}

static const char *find_work(const struct sim *s)
{
	return s->secret->step != SECRET_DESTROYED ? "the secret is not destroyed" : NULL;
}

static void free_secret(struct sim *s)
{
	buf_free(&s->secret->numbers);
	free(s->secret);
}

const struct load_kind secret_load = {
        .setting = PLAN_FIELD(secret_bytes),
        .start = start_secret,
        .find_work = find_work,
        .free = free_secret,
};
