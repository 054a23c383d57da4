/* Turns a fuzzer's bytes into log entries, and checks that two copies of the state machine stay
 * equal. */
#include "apply_any.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../../src/base/check.h"
#include "../../src/base/mem.h"
#include "../../src/store/past.h"
#include "../../src/store/snapshot.h"
#include "../../src/store/sessions/lock_table.h"
#include "../../src/wire/codec.h"
#include "any_op.h"
#include "engine_mem.h"
#include "flush.h"
#include "large_op.h"

#define ENTRIES_MAX       400u
#define LARGE_ENTRIES_MAX 20000u
/* The work (store_work()) that any operation may take: a few searches of the deepest path. */
#define WORK_OF_ANY 32768u
/* The further work for each unit of an operation's size: see check_work(). */
#define WORK_OF_UNIT 96u

/* ---- two stores ---- */

struct side {
	struct store *s;
	struct store_engine *e;
	/* hash of the changes that the store has reported for the current log entry */
	uint64_t seen;
	uint64_t news;
	uint64_t changes; /* number of changes that the store has reported so far */
};

struct applied {
	enum raft_entry_kind kind;
	size_t at, len; /* in the log's bytes */
	uint64_t outcome;
};

struct pair {
	struct side a, b;
	struct applied *entries;
	size_t n, cap;
	struct buf log;
	struct buf scratch;
	uint32_t tuning;
	uint64_t time_ns;
	bool is_large;    /* the input may contain large changes */
	bool has_history; /* it begins with the history on, and its operations name real points */
	bool trace;
};

static void on_change(void *ctx, const struct store_change *c)
{
	struct side *side = ctx;

	side->changes++;
	side->seen = XXH3_64bits_withSeed(&c->ino, sizeof(c->ino), side->seen + c->kind);
	side->seen = XXH3_64bits_withSeed(c->path.p, c->path.len, side->seen + c->parent);
	side->seen = XXH3_64bits_withSeed(c->old_path.p, c->old_path.len,
	                                  side->seen + c->old_parent + c->version + c->mode);
}

static void on_lock(void *ctx, const struct store_lock_news *l)
{
	struct side *side = ctx;

	side->news += l->session * 3 + l->seq * 5 + l->ino * 7 + l->asked * 11 + l->token * 13 +
	              (uint64_t)(int64_t)l->err;
}

static void open_side(const struct pair *p, struct side *side)
{
	struct store_opts opts = {
	        .engine = side->e, .on_change = on_change, .on_lock = on_lock, .ctx = side};
	struct rfs_err err = {0};

	if (store_open(&side->s, NULL, &opts, &err) != 0)
		rfs_die("store_open: %s", err.msg);
	/* With some inputs, all names in directories have one of two hashes, or the contents of
	 * removed files are deleted in very small steps. */
	if ((p->tuning & 1) != 0 && !p->is_large)
		side->s->limits.dentry_hash_mask = 1;
	if ((p->tuning & 2) != 0) {
		side->s->limits.freed_max = 3;
		side->s->limits.freed_at_once = 1;
		side->s->limits.freed_beside = 1;
		side->s->limits.tree_at_once = side->s->limits.tree_beside = 1;
		side->s->limits.keys_at_once = 0;
		side->s->limits.past_steps = 3;
		side->s->limits.sort_from = side->s->limits.sort_steps = 1;
	}
}

static void new_engine(struct side *side)
{
	side->e = engine_mem_open();
}

static uint64_t digest_of(const struct side *side)
{
	struct store_digest d;

	store_get_digest(side->s, &d);
	return d.value;
}

static void verify(const struct side *side, const char *which)
{
	struct rfs_err err = {0};

	if (store_verify(side->s, NULL, NULL, &err) != 0)
		rfs_die("store_verify of the %s store: %s", which, err.msg);
}

static uint64_t outcome_of(const struct side *side, const struct fs_result *res)
{
	struct fs_attr attr;
	uint64_t h = XXH3_64bits(res->data, res->data_len);

	memset(&attr, 0, sizeof(attr));
	if (res->has_attr)
		attr = res->attr;
	h ^= XXH3_64bits_withSeed(&attr, sizeof(attr), res->value);
	return h + (uint64_t)(int64_t)res->err * 31 + side->seen + side->news + digest_of(side);
}

/* ---- the work of an operation ---- */

struct meter {
	uint64_t work, changes, locks, lingering, inodes;
};

static struct meter read_meter(const struct side *side)
{
	return (struct meter){store_work(side->s), side->changes, store_locks_count(side->s),
	                      store_lingering(side->s), side->s->m.counts.inodes};
}

static uint64_t distance(uint64_t a, uint64_t b)
{
	return a > b ? a - b : b - a;
}

static bool may_list_trees(enum fs_op_kind kind)
{
	return kind == FS_OP_ETCD_CHANGE || kind == FS_OP_ETCD_READ || kind == FS_OP_ETCD_LEASE ||
	       kind == FS_OP_ETCD_KEEP_ALIVE || kind == FS_OP_QUOTA_SET || kind == FS_OP_READDIR ||
	       kind == FS_OP_ACCESS_SET || kind == FS_OP_GROUPS_SET || kind == FS_OP_DEPLOY;
}

/* Abort if an operation has taken more work than its size justifies. Its size is that of its request
 * and of what it has changed. If it lists directories, all names in the store count too; each hard
 * link has taken a log entry. */
static void check_work(const struct pair *p, const struct side *side, const struct fs_op *op,
                       struct meter before)
{
	const struct meter after = read_meter(side);
	const uint64_t size = fs_op_size(op) / 16 + after.changes - before.changes +
	                      distance(before.locks, after.locks) +
	                      distance(before.lingering, after.lingering) +
	                      (may_list_trees(op->kind) ? before.inodes + p->n : 0),
	               work = after.work - before.work;

	if (work > WORK_OF_ANY + WORK_OF_UNIT * size)
		rfs_die("%s of size %llu has taken %llu units of work", fs_op_name(op->kind),
		        (unsigned long long)size, (unsigned long long)work);
}

/* ---- log entries ---- */

/* Apply entry number `i` of the log to one store. Returns a hash of the result and of the store's
 * new state. */
static uint64_t apply_to(struct pair *p, struct side *side, size_t i, struct fs_result *res)
{
	const struct applied *e = &p->entries[i];
	const uint8_t *bytes = e->len > 0 ? p->log.data + e->at : NULL;
	struct raft_pos pos = {store_applied(side->s).index + 1, 1 + i / 16};
	const struct meter before = read_meter(side);
	struct store_cmd cmd;
	struct rfs_err err = {0};
	struct fs_op op = {0};
	uint32_t version;
	int rc;

	*res = (struct fs_result){0};
	side->seen = side->news = 0;
	rfs_check(pos.index == i + 1);
	if (e->kind == RAFT_ENTRY_COMMAND) {
		rc = wire_get_command(bytes, e->len, &cmd, &op, &err);
		if (rc == 0)
			rc = store_apply(side->s, pos, &cmd, res, &err);
	} else if (e->kind == RAFT_ENTRY_CONFIG) {
		rc = store_set_membership(side->s, pos, bytes, e->len, &err);
	} else if (e->kind == RAFT_ENTRY_VERSION) {
		rc = wire_get_version(bytes, e->len, &version, &err);
		if (rc == 0)
			rc = store_set_version(side->s, pos, version, &err);
	} else {
		rc = store_apply(side->s, pos, NULL, res, &err);
	}
	if (rc != 0)
		rfs_die("entry %zu: %d %s", i + 1, rc, err.msg);
	check_work(p, side, &op, before);
	return outcome_of(side, res);
}

static void trace_entry(const struct pair *p, const struct applied *e)
{
	struct store_cmd cmd;
	struct rfs_err err;
	struct fs_op op = {0};

	if (e->kind == RAFT_ENTRY_COMMAND)
		(void)wire_get_command(p->log.data + e->at, e->len, &cmd, &op, &err);
	(void)fprintf(stderr, "%4zu %-14s flags %x ino %llu, %zu bytes", p->n + 1,
	              fs_op_name(op.kind), op.flags, (unsigned long long)op.ino, fs_op_size(&op));
}

static void apply(struct pair *p, enum raft_entry_kind kind, const void *bytes, size_t len,
                  struct fs_result *res)
{
	struct applied *e;
	struct fs_result other;
	struct rfs_err err = {0};

	p->entries = mem_grow(p->entries, &p->cap, p->n + 1, sizeof(*e));
	e = &p->entries[p->n];
	*e = (struct applied){.kind = kind, .at = p->log.len, .len = len};
	buf_put(&p->log, bytes, len);
	if (p->trace)
		trace_entry(p, e);
	e->outcome = apply_to(p, &p->b, p->n, &other);
	rfs_check(apply_to(p, &p->a, p->n, res) == e->outcome);
	if (p->trace)
		(void)fprintf(stderr, " -> %d, %llu\n", res->err, (unsigned long long)res->value);
	p->n++;
	rfs_check(store_commit(p->a.s, &err) == 0);
}

/* ---- what happens to the second store ---- */

static void replay(struct pair *p)
{
	struct fs_result res;

	for (size_t i = store_applied(p->b.s).index; i < p->n; i++)
		rfs_check(apply_to(p, &p->b, i, &res) == p->entries[i].outcome);
}

static void restart(struct pair *p)
{
	struct rfs_err err = {0};

	rfs_check(store_commit(p->b.s, &err) == 0);
	store_close(p->b.s);
	open_side(p, &p->b);
	rfs_check(store_applied(p->b.s).index == p->n);
}

static void crash(struct pair *p)
{
	store_abandon(p->b.s);
	engine_drop_memory(p->b.e);
	open_side(p, &p->b);
	replay(p);
}

static void flush(struct pair *p)
{
	struct raft_pos durable;
	struct rfs_err err = {0};

	rfs_check(store_commit(p->b.s, &err) == 0 && flush_store(p->b.s, &durable, &err) == 0);
}

static void import(struct pair *p)
{
	struct store_snapshot *sn;
	struct store_import *im;
	struct rfs_err err = {0};
	int rc;

	store_abandon(p->b.s);
	engine_close(p->b.e);
	new_engine(&p->b);
	rfs_check(store_snapshot_open(p->a.s, 4096, &sn, &err) == 0);
	rfs_check(store_import_begin(&im, NULL, &(struct store_opts){.engine = p->b.e}, &err) == 0);
	while ((rc = store_snapshot_next(sn, &p->scratch, &err)) > 0)
		if (store_import_chunk(im, p->scratch.data, p->scratch.len, &err) < 0)
			break;
	if (rc != 0 || store_import_finish(im, &err) != 0)
		rfs_die("import: %s", err.msg);
	store_snapshot_close(sn);
	open_side(p, &p->b);
}

static void read_both(struct pair *p, const struct fs_op *op)
{
	const struct meter before = read_meter(&p->a);
	struct fs_result a, b;
	struct rfs_err err = {0};

	rfs_check(store_read_as(p->a.s, any_caller(p->n), op, &a, &err) == 0 &&
	          store_read_as(p->b.s, any_caller(p->n), op, &b, &err) == 0);
	check_work(p, &p->a, op, before);
	rfs_check(a.err == b.err && a.value == b.value && a.data_len == b.data_len);
	if (op->kind != FS_OP_QUOTA_LIST) /* in any order */
		rfs_check(a.data_len == 0 || memcmp(a.data, b.data, a.data_len) == 0);
}

/* ---- the history ---- */

/* Mostly a point, which may be a dropped one. */
static uint64_t take_point(const struct pair *p, struct any_input *in)
{
	const uint64_t n = store_past_status(p->a.s).n_points, b = any_byte(in);
	struct store_point point;

	if (b >= 240 || !store_get_point(p->a.s, b * (n + 1) / 240, &point))
		return b % 2 == 0 ? PAST_NOW : p->n;
	return point.index;
}

static void set_numbers(struct any_known *st, struct fs_op *op, uint64_t first, uint64_t second)
{
	buf_clear(&st->data);
	buf_put_u64(&st->data, first);
	if (second > first)
		buf_put_u64(&st->data, second);
	any_set_data(op, st->data.data, (uint32_t)st->data.len);
}

/* Give an operation arguments that the history accepts. A few inputs keep the arbitrary ones. */
static void aim_at_history(const struct pair *p, struct any_known *st, struct fs_op *op,
                           struct any_input *in)
{
	const uint32_t how = any_byte(in);
	const uint64_t from = take_point(p, in), to = take_point(p, in);

	if (!p->has_history || !fs_op_is_known(op->kind) || how >= 224)
		return;
	if (fs_op_has(op->kind, FS_READS_PAST))
		op->at = how % 4 != 3 ? from : 0;
	op->access.level = op->access.how == FS_ACCESS_HISTORY ? how % 4 : op->access.level;
	op->settings.mode = (enum past_mode)(how % 4);
	op->settings.keep_s = how;
	op->settings.bytes_max = (how & 4) != 0 ? PAST_BYTES_MIN : 0;
	op->past.name = (struct fs_str){&"abc"[how % 3], 1};
	op->past.from = from;
	op->past.to = to;
	op->past.by = (enum past_find_by)(PAST_BY_INDEX + how % 3);
	op->destroy.records = (enum past_records)(PAST_ENTRIES + how % 8);
	op->destroy.upto = to;
	if ((how & 64) == 0)
		op->past.cursor = op->destroy.cursor = (struct past_cursor){0};
	if (op->kind == FS_OP_PAST_DROP)
		set_numbers(st, op, from, to);
	if (op->kind == FS_OP_PAST_DRAIN || op->kind == FS_OP_PAST_DESTROY ||
	    op->kind == FS_OP_PAST_TRACE)
		set_numbers(st, op, op->ino, op->range.from_ino);
}

/* ---- records ---- */

/* Make a command from the input, encode it, and apply it to both stores. If `damage` is not 0,
 * change one byte of the encoded command first. */
static void do_command(struct pair *p, struct any_known *st, struct any_input *in, uint32_t damage)
{
	enum fs_op_kind kind = any_kind(in, true);
	struct store_cmd cmd = {.time_ns = p->time_ns += 1000};
	struct fs_result res;
	struct rfs_err err = {0};
	struct fs_op op, back;

	any_seq(st, in, &cmd.session, &cmd.seq, &cmd.lowest);
	if (kind == FS_OP_SESSION_OPEN && cmd.seq % 8 != 0)
		cmd.session = cmd.seq = 0;
	op = any_op(st, kind, in);
	aim_at_history(p, st, &op, in);
	if (kind == FS_OP_PAST_DROP && p->has_history)
		cmd.session = cmd.seq = cmd.lowest = 0;
	cmd.op = &op;
	if (cmd.session != 0 && fs_op_right(kind) < FS_RIGHT_ADMIN)
		cmd.origin.caller = any_caller(cmd.session);
	buf_clear(&p->scratch);
	wire_put_command(&p->scratch, &cmd);
	if (p->scratch.len > RAFT_ENTRY_BYTES_MAX)
		return;
	if (damage != 0) {
		p->scratch.data[(damage >> 8) % p->scratch.len] ^= (uint8_t)damage;
		if (wire_get_command(p->scratch.data, p->scratch.len, &cmd, &back, &err) != 0)
			return;
	}
	apply(p, RAFT_ENTRY_COMMAND, p->scratch.data, p->scratch.len, &res);
	any_note_result(st, op.kind, &res);
	if (kind == FS_OP_SESSION_CLOSE && res.err == 0)
		any_forget_session(st, cmd.session);
}

static void do_large_change(struct pair *p, struct any_known *st, struct any_input *in)
{
	struct any_client *client = &st->clients[any_byte(in) % ANY_SESSIONS];
	const struct large_change c = large_change_of(st, in);
	struct fs_result res;
	struct fs_op op;

	for (uint32_t i = 0; large_op(st, &c, i, &op); i++) {
		const uint64_t seq = ++client->seq;

		buf_clear(&p->scratch);
		wire_put_command(&p->scratch, &(struct store_cmd){client->session, seq, seq,
		                                                  p->time_ns += 1000, .op = &op});
		apply(p, RAFT_ENTRY_COMMAND, p->scratch.data, p->scratch.len, &res);
		if (i == 0)
			any_note_result(st, op.kind, &res);
	}
}

static void do_read(struct pair *p, struct any_known *st, struct any_input *in)
{
	struct fs_op op = any_op(st, any_kind(in, false), in);

	aim_at_history(p, st, &op, in);
	read_both(p, &op);
}

static void do_record(struct pair *p, struct any_known *st, struct any_input *in)
{
	uint32_t what = any_byte(in), arg;
	struct fs_result res;
	uint8_t version[4] = {0};

	switch (what) {
	case 255: flush(p); return;
	case 254: restart(p); return;
	case 253: crash(p); return;
	case 252: import(p); return;
	case 251: verify(&p->a, "first"); return;
	case 250: p->time_ns += (uint64_t)any_u16(in) * 1000000000; return;
	case 249: p->time_ns = any_number(in); return;
	case 248: apply(p, RAFT_ENTRY_NOOP, NULL, 0, &res); return;
	case 247: apply(p, RAFT_ENTRY_CONFIG, in->p, in->left, &res); return;
	case 246:
		version[0] = (uint8_t)(1 + any_byte(in) % FS_VERSION_MAX);
		apply(p, RAFT_ENTRY_VERSION, version, sizeof(version), &res);
		return;
	default: break;
	}
	if (p->is_large && what >= 192 && what < 224) {
		do_large_change(p, st, in);
	} else if (what >= 232) {
		do_read(p, st, in);
	} else if (what >= 224) {
		arg = any_u16(in);
		do_command(p, st, in, arg << 8 | 1u << what % 8);
	} else {
		do_command(p, st, in, 0);
	}
}

static void start_history(struct pair *p, struct any_client *client)
{
	static const struct fs_op on = {FS_OP_PAST_SET, .settings.mode = PAST_ON};
	const uint64_t seq = ++client->seq;
	struct fs_result res;

	buf_clear(&p->scratch);
	wire_put_command(&p->scratch,
	                 &(struct store_cmd){client->session, seq, seq, p->time_ns, .op = &on});
	apply(p, RAFT_ENTRY_COMMAND, p->scratch.data, p->scratch.len, &res);
	rfs_check(res.err == 0);
}

static void begin(struct pair *p, struct any_known *known, uint32_t tuning)
{
	static const struct fs_op session = {.kind = FS_OP_SESSION_OPEN, .timeout_ms = 10000};
	const struct store_cmd cmd = {.op = &session};
	static const uint8_t newest[4] = {FS_VERSION_MAX};
	struct fs_result res;

	p->tuning = tuning;
	p->is_large = tuning >= 0xf8;
	p->has_history = (tuning & 4) == 0 && (tuning & (p->is_large ? 1 : 8)) != 0;
	p->time_ns = 1000000;
	p->trace = getenv("APPLY_TRACE") != NULL;
	new_engine(&p->a);
	new_engine(&p->b);
	open_side(p, &p->a);
	open_side(p, &p->b);
	if ((tuning & 4) == 0)
		apply(p, RAFT_ENTRY_VERSION, newest, sizeof(newest), &res);
	wire_put_command(&p->scratch, &cmd);
	for (unsigned i = 0; i < ANY_SESSIONS; i++) {
		apply(p, RAFT_ENTRY_COMMAND, p->scratch.data, p->scratch.len, &res);
		any_note_result(known, FS_OP_SESSION_OPEN, &res);
	}
	if (p->has_history)
		start_history(p, &known->clients[0]);
}

static void end_side(struct side *side, const char *which)
{
	verify(side, which);
	store_close(side->s);
	engine_close(side->e);
}

void apply_any(const uint8_t *data, size_t size)
{
	struct pair *p = mem_zalloc(sizeof(*p));
	struct any_known st = {0};

	begin(p, &st, size > 0 ? data[0] : 0);
	for (size_t at = 1; at < size && p->n < (p->is_large ? LARGE_ENTRIES_MAX : ENTRIES_MAX);
	     at += ANY_RECORD_BYTES) {
		struct any_input in = {data + at,
		                       size - at < ANY_RECORD_BYTES ? size - at : ANY_RECORD_BYTES};

		do_record(p, &st, &in);
	}
	end_side(&p->a, "first");
	end_side(&p->b, "second");
	free(p->entries);
	buf_free(&p->log);
	buf_free(&p->scratch);
	buf_free(&st.data);
	free(p);
}
