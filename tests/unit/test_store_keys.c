/* Tests files as keys of etcd's API: ranges, transactions, revisions, owners and the history. */
#include "../../src/base/check.h"
#include "../../src/store/check.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/snapshot.h"
#include "../../src/store/watch_backlog.h"
#include "../support/any_op.h"
#include "../support/rng.h"
#include "store_kit.h"

#define SECOND 1000000000ull

#define KEY(text)      .range.key = kit_str(text)
#define ALL            .range = {FS_STR("\0"), FS_STR("\0")}
#define PUT(key, text) ETCD_PUT, KEY(key), .value = kit_str(text)
#define STEPS(...)                                                                                 \
	(const struct etcd_step[])                                                                 \
	{                                                                                          \
		__VA_ARGS__,                                                                       \
		{                                                                                  \
			0                                                                          \
		}                                                                                  \
	}
#define CHANGE(...) kit_do(&k, make_request(FS_OP_ETCD_CHANGE, STEPS(__VA_ARGS__)))
#define READ(...)   kit_read(&k, make_request(FS_OP_ETCD_READ, STEPS(__VA_ARGS__)))
#define OK(call)    ck_assert_int_eq(call, 0)

static struct kit k;
static struct store_engine *engine;
static struct buf request, text;

static void open_store(void)
{
	kit_open_opts(&k, &(struct store_opts){.engine = engine, .events_bytes = 16u << 20});
}

static void setup(void)
{
	k = (struct kit){.time_ns = 1000};
	engine = engine_mem_open();
	open_store();
}

static void teardown(void)
{
	kit_close(&k);
	engine_close(engine);
}

static const struct fs_op *make_request(enum fs_op_kind kind, const struct etcd_step *steps)
{
	static struct fs_op op;

	for (buf_clear(&request); steps->kind != 0; steps++)
		etcd_step_put(&request, steps);
	op = (struct fs_op){kind, .etcd = {request.data, (uint32_t)request.len}};
	return &op;
}

/* The last result as text. Each key is "path=value create,mod,version". */
static const char *result(void)
{
	struct reader r = reader_of(k.res.data, k.res.data_len);
	struct etcd_result step;
	struct etcd_key key;

	for (buf_clear(&text); etcd_result_next(&r, &step); buf_printf(&text, "]")) {
		buf_printf(&text, "[%d%s%s", (int)step.count, step.succeeded ? " yes" : "",
		           step.more ? " more" : "");
		for (; step.n_keys > 0 && etcd_key_next(&r, &key); step.n_keys--)
			buf_printf(&text, " %.*s=%.*s %d,%d,%d", (int)key.path.len, key.path.p,
			           (int)key.value.len, key.value.len > 0 ? key.value.p : "",
			           (int)key.create_revision, (int)key.mod_revision,
			           (int)key.version);
	}
	buf_put_u8(&text, 0);
	return (const char *)text.data;
}

static const char *all_keys(void)
{
	OK(READ({ETCD_RANGE, ALL}));
	return result();
}

static int set_xattr(uint64_t ino, const char *name, const char *value)
{
	return kit_do(&k,
	              &(struct fs_op){FS_OP_SETXATTR, .ino = ino,
	                              .xattr = {kit_str(name), value, (uint32_t)strlen(value)}});
}

static int lease_op(enum fs_op_kind kind, uint64_t id)
{
	return kit_do(&k, &(struct fs_op){kind, .lease = {id, 10}});
}

static void put_many(unsigned count, uint64_t lease)
{
	char path[32];

	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(path, sizeof(path), "many/%u", i);
		rfs_check(CHANGE({PUT(path, ""), .lease = lease}) == 0);
	}
}

/* ---- requests ---- */

START_TEST(test_keys_are_in_the_byte_order_of_their_whole_paths)
{
	OK(CHANGE({ETCD_TXN, .n_success = 3}, {PUT("a0", "z")}, {PUT("/a/b", "x")},
	          {PUT("a-", "y")}));
	ck_assert_str_eq(all_keys(), "[3 a-=y 1,1,1 a/b=x 1,1,1 a0=z 1,1,1]");
	OK(READ({ETCD_RANGE, ALL, .target = ETCD_VALUE, .limit = 1, .keys_only = true}));
	ck_assert_str_eq(result(), "[3 more a/b= 1,1,1]");
}
END_TEST

START_TEST(test_comparisons_see_the_old_state_and_ranges_the_new_one)
{
	OK(CHANGE({ETCD_TXN, .n_success = 2}, {PUT("a", "x")},
	          {ETCD_TXN, .n_compare = 1, .n_success = 1, .n_failure = 1},
	          {ETCD_COMPARE, KEY("a"), .target = ETCD_CREATE}, {ETCD_RANGE, KEY("a")},
	          {PUT("b", "")}));
	ck_assert_str_eq(result(), "[0 yes][0][0 yes][1 a=x 1,1,1]");
}
END_TEST

START_TEST(test_a_request_that_fails_changes_nothing)
{
	uint64_t digest = kit_digest(&k);
	struct history_event e;

	ck_assert_int_eq(CHANGE({ETCD_TXN, .n_success = 2}, {PUT("a", "")}, {PUT("a/b", "")}),
	                 -ENOTDIR);
	ck_assert_uint_eq(k.res.value, 3);
	ck_assert_int_eq(CHANGE({PUT("a", ""), .lease = 7}), -ESRCH);
	ck_assert_int_eq(CHANGE({ETCD_TXN, .n_success = 2}, {PUT("a", "")}), -EINVAL);
	ck_assert_int_eq(READ({PUT("a", "")}), -EROFS);
	ck_assert_int_eq(CHANGE({ETCD_RANGE, ALL, .revision = 1}), -ESTALE);
	ck_assert_uint_eq(kit_digest(&k), digest);
	ck_assert(!store_history_get(k.s, store_history_find(k.s, 0), &e));
}
END_TEST

START_TEST(test_a_read_may_have_changes_in_a_branch_that_it_does_not_execute)
{
	const struct etcd_step old = {ETCD_RANGE, KEY("a"), .revision = 1};

	OK(CHANGE({PUT("a", "old")}));
	OK(CHANGE({PUT("a", "new")}));
	OK(READ({ETCD_TXN, .n_success = 1, .n_failure = 1}, {ETCD_RANGE, KEY("a")},
	        {PUT("a", "")}));
	ck_assert_int_eq(READ({ETCD_TXN, .n_success = 1, .n_failure = 1}, {PUT("a", "")}, old),
	                 -EROFS);
	ck_assert_int_eq(READ({ETCD_TXN, .n_success = 2}, {ETCD_DELETE, ALL}, old), -ESTALE);
	ck_assert_str_eq(all_keys(), "[1 a=new 1,2,2]");
}
END_TEST

/* Begin a store that has the protocol version 8 if `is_old` is set, and otherwise the newest one. */
static void set_version(bool is_old)
{
	k.pos = (struct raft_pos){1, 1};
	OK(store_set_version(k.s, k.pos, is_old ? FS_VERSION_1_2 : FS_VERSION_MAX, &k.err));
}

START_TEST(test_a_change_whose_result_exceeds_its_own_limit_changes_nothing)
{
	struct fs_op op;

	set_version(_i == 1);
	OK(CHANGE({PUT("a", "a value of more than 20 bytes")}));
	op = *make_request(FS_OP_ETCD_CHANGE, STEPS({ETCD_DELETE, ALL, .prev_kv = true}));
	op.etcd.bytes_max = 20;
	ck_assert_int_eq(kit_do(&k, &op), _i == 1 ? 0 : -EMSGSIZE);
	ck_assert_int_eq(kit_lookup(&k, FS_ROOT_INO, "a"), _i == 1 ? -ENOENT : 0);
}
END_TEST

/* In both shapes, the keys and their directories are far fewer than ETCD_SEARCHED_MAX. */
START_TEST(test_nested_and_long_keys_are_deleted_by_their_prefix)
{
	static const struct {
		unsigned keys, dirs, name_bytes;
	} shapes[] = {{3000, 10, 1}, {1100, 16, 240}};
	const unsigned keys = shapes[_i / 2].keys;
	const bool is_old = _i % 2 == 1;
	struct buf path = {0};

	set_version(is_old);
	for (unsigned i = 0; i < keys; i++) {
		buf_clear(&path);
		buf_printf(&path, "jobs/%u", i);
		for (unsigned depth = 0; depth < shapes[_i / 2].dirs; depth++)
			buf_printf(&path, "/%0*u", (int)shapes[_i / 2].name_bytes, depth);
		rfs_check(CHANGE({ETCD_PUT, .range.key = fs_str_of_buf(&path)}) == 0);
	}
	buf_free(&path);
	ck_assert_int_eq(CHANGE({ETCD_TXN, .n_success = 2},
	                        {ETCD_DELETE, .range = {FS_STR("jobs/"), FS_STR("jobs0")}},
	                        {PUT("done", "")}),
	                 is_old ? -E2BIG : 0);
	ck_assert_int_eq(kit_lookup(&k, FS_ROOT_INO, "jobs"), is_old ? 0 : -ENOENT);
}
END_TEST

START_TEST(test_a_scrub_erases_only_replies_with_values)
{
	const struct etcd_step steps[] = {{ETCD_RANGE, KEY("a"), .keys_only = true},
	                                  {PUT("b", ""), .prev_kv = true},
	                                  {ETCD_RANGE, KEY("a")}};

	set_version(_i == 1);
	OK(kit_put(&k, "a", "secret"));
	kit_open_session(&k);
	for (unsigned i = 0; i < 3; i++) {
		const uint64_t session = k.session;

		OK(CHANGE({ETCD_TXN, .n_success = 2}, {PUT("c", "")}, steps[i]));
		k.session = 0;
		OK(kit_do(&k, &(struct fs_op){.kind = FS_OP_SCRUB}));
		k.session = session;
		k.seq--;
		OK(CHANGE({ETCD_TXN, .n_success = 2}, {PUT("c", "")}, steps[i]));
		ck_assert_int_eq(k.res.data_len == 0, _i == 1 || i == 2);
	}
}
END_TEST

START_TEST(test_a_repeated_request_gets_its_first_result)
{
	OK(kit_put(&k, "a", "old"));
	kit_open_session(&k);
	for (int i = 0; i < 2; i++, k.seq--) {
		OK(CHANGE({PUT("a", "new"), .prev_kv = true}));
		ck_assert_str_eq(result(), "[0 a=old 1,1,1]");
		ck_assert_uint_eq(k.res.index, 3);
	}
}
END_TEST

START_TEST(test_values_and_renames_change_revisions_but_chmod_does_not)
{
	OK(kit_put(&k, "d/a", "x"));
	OK(kit_write(&k, 3, 0, "y", 1));
	OK(kit_do(&k, &(struct fs_op){FS_OP_SETATTR, .ino = 3, .attr.valid = FS_SET_MODE}));
	ck_assert_str_eq(all_keys(), "[1 d/a=y 1,2,2]");
	OK(kit_put(&k, "new", "z"));
	OK(kit_rename(&k, FS_ROOT_INO, "new", 2, "a", 0));
	ck_assert_str_eq(all_keys(), "[1 d/a=z 1,5,3]");
	OK(kit_rename(&k, FS_ROOT_INO, "d", FS_ROOT_INO, "e", 0));
	ck_assert_str_eq(all_keys(), "[1 e/a=z 6,6,1]");
	OK(kit_put(&k, "e/a", "x"));
	ck_assert_str_eq(all_keys(), "[1 e/a=x 6,7,2]");
}
END_TEST

START_TEST(test_only_directories_from_a_put_vanish_with_their_last_key)
{
	uint64_t top = kit_mkdir(&k, FS_ROOT_INO, "top");

	OK(CHANGE({PUT("top/a/b/c", "")}));
	ck_assert_int_eq(CHANGE({PUT("top/a", "")}), -EISDIR);
	OK(CHANGE({ETCD_DELETE, KEY("top/a/b/c")}));
	ck_assert_int_eq(kit_lookup(&k, top, "a"), -ENOENT);
	ck_assert_int_eq(CHANGE({PUT("top", "")}), -EISDIR);
	OK(CHANGE({PUT("top/a/b", "")}));
	OK(kit_lookup(&k, top, "a"));
	OK(kit_unlink(&k, k.res.attr.ino, "b"));
	OK(kit_lookup(&k, top, "a")); /* `rm -r` needs it */
	OK(CHANGE({PUT("top/a", "")}));
}
END_TEST

START_TEST(test_many_keys_need_a_reader_and_are_deleted_as_a_tree)
{
	struct history_event e;
	struct store *reader;

	OK(lease_op(FS_OP_ETCD_GRANT, 7));
	put_many(FS_OWNED_MAX, 7);
	ck_assert_int_eq(CHANGE({PUT("many/more", ""), .lease = 7}), -EMFILE);
	ck_assert_int_eq(flush_store(k.s, &(struct raft_pos){0}, NULL), 0);
	OK(CHANGE({PUT("many/more", "")}));
	ck_assert_int_eq(READ({ETCD_RANGE, ALL, .limit = 1}), -E2BIG);
	ck_assert_int_eq(CHANGE({ETCD_DELETE, ALL}), -E2BIG);
	kit_commit(&k);
	reader = store_reader_open(k.s);
	OK(CHANGE({ETCD_DELETE, .range = {FS_STR("/many/"), FS_STR("/many0")}}));
	ck_assert_str_eq(result(), "[16385]");
	ck_assert(store_history_get(k.s, store_history_find(k.s, k.pos.index), &e));
	ck_assert(e.kind == HISTORY_GAP && fs_str_cmp(e.key.path, FS_STR("many/")) == 0);
	OK(lease_op(FS_OP_ETCD_REVOKE, 7));
	ck_assert_str_eq(all_keys(), "[0]");
	OK(store_read(reader, make_request(FS_OP_ETCD_READ, STEPS({ETCD_RANGE, ALL, .limit = 1})),
	              &k.res, NULL));
	ck_assert_str_eq(result(), "[16385 more many/0= 2,2,1]");
	store_reader_close(reader);
}
END_TEST

/* ---- owners ---- */

START_TEST(test_a_session_takes_only_its_own_files_with_it)
{
	OK(lease_op(FS_OP_ETCD_GRANT, 7));
	ck_assert_int_eq(lease_op(FS_OP_ETCD_GRANT, 7), -EEXIST);
	put_many(3, 7);
	OK(CHANGE({PUT("many/0", "free")}));
	kit_open_session(&k);
	OK(kit_do(&k, &(struct fs_op){FS_OP_PUT, FS_F_OWNED, .put.path = FS_STR("many/1")}));
	OK(kit_link(&k, k.res.attr.ino, FS_ROOT_INO, "link"));
	ck_assert_int_eq(kit_link(&k, k.res.attr.ino, FS_ROOT_INO, "third"), -EMLINK);
	OK(lease_op(FS_OP_ETCD_REVOKE, 7));
	ck_assert_str_eq(all_keys(), "[3 link= 9,9,1 many/0=free 3,6,2 many/1= 4,8,2]");
	OK(kit_do(&k, &(struct fs_op){.kind = FS_OP_SESSION_CLOSE}));
	ck_assert_str_eq(all_keys(), "[1 many/0=free 3,6,2]");
}
END_TEST

START_TEST(test_a_write_saves_a_file_whose_removal_is_already_proposed)
{
	const struct fs_op expire = {FS_OP_REMOVE_EXPIRED, .ino = kit_file(&k, FS_ROOT_INO, "f")};
	uint64_t ino;

	ck_assert_uint_eq(store_get_expired(k.s, k.time_ns, &ino, 1), 0);
	ck_assert_int_eq(set_xattr(expire.ino, FS_XATTR_TTL, "5s"), -EINVAL);
	OK(set_xattr(expire.ino, FS_XATTR_TTL, "5"));
	ck_assert_uint_eq(store_get_expired(k.s, k.time_ns += 4 * SECOND, &ino, 1), 0);
	ck_assert_uint_eq(store_get_expired(k.s, k.time_ns += SECOND, &ino, 1), 1);
	OK(kit_write(&k, ino, 0, "x", 1));
	ck_assert_int_eq(kit_do(&k, &expire), -ENOENT);
	k.time_ns += 5 * SECOND;
	OK(kit_do(&k, &expire));
	ck_assert_str_eq(all_keys(), "[0]");
}
END_TEST

/* ---- the history ---- */

START_TEST(test_a_damaged_history_is_reported)
{
	const struct record_key part = record_key(RECORD_HISTORY, 0, 1);
	const uint8_t event_without_keys[] = {HISTORY_PUT, 0, 0};
	struct store *reopened;

	OK(kit_put(&k, "a", "x"));
	OK(flush_store(k.s, &(struct raft_pos){0}, NULL));
	engine_put(engine, record_key_bytes(&part), (struct engine_bytes){event_without_keys, 3});
	ck_assert_int_eq(store_open(&reopened, "", &(struct store_opts){.engine = engine}, NULL),
	                 RFS_ECORRUPT);
}
END_TEST

/* Copy the value of a part of the saved history to `b`. */
static void read_part(uint64_t part, struct buf *b)
{
	const struct record_key key = record_key(RECORD_HISTORY, 0, part);
	struct engine_bytes value;

	ck_assert_int_eq(engine_get(engine, record_key_bytes(&key), &value, NULL), 1);
	buf_clear(b);
	buf_put(b, value.p, value.len);
}

static void write_part(uint64_t part, const struct buf *b)
{
	const struct record_key key = record_key(RECORD_HISTORY, 0, part);

	engine_put(engine, record_key_bytes(&key), (struct engine_bytes){b->data, b->len});
	engine_commit(engine);
	OK(engine_flush(engine, NULL));
}

static int check_store(void)
{
	struct store_check *check = store_check_open(k.s);
	const int rc = store_check_continue(check, UINT64_MAX, NULL);

	store_check_close(check);
	return rc;
}

static int read_snapshot_for_node(void)
{
	struct store_snapshot *snapshot;
	int rc;

	OK(store_snapshot_open(k.s, 0, &snapshot, NULL));
	store_snapshot_add_events(snapshot);
	do {
		buf_clear(&text);
		rc = store_snapshot_next(snapshot, &text, NULL);
	} while (rc == 1);
	store_snapshot_close(snapshot);
	return rc;
}

/* The events still decode: a value has another byte, or with `_i`, the last flush is lost in one part. */
START_TEST(test_a_changed_history_does_not_match_its_digest)
{
	struct store *reopened;
	struct buf part = {0};

	k.pos = (struct raft_pos){k.pos.index + 1, 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_MAX, NULL));
	OK(kit_put(&k, "a", "first"));
	OK(flush_store(k.s, &(struct raft_pos){0}, NULL));
	read_part(1, &part);
	if (_i == 0)
		*(char *)memmem(part.data, part.len, "first", 5) = 'F';
	else
		OK(kit_put(&k, "a", "second"));
	OK(flush_store(k.s, &(struct raft_pos){0}, NULL));
	OK(check_store());
	OK(read_snapshot_for_node());
	write_part(1, &part);
	ck_assert_int_eq(check_store(), RFS_ECORRUPT);
	ck_assert_int_eq(read_snapshot_for_node(), RFS_ECORRUPT);
	ck_assert_int_eq(store_open(&reopened, "", &(struct store_opts){.engine = engine}, NULL),
	                 RFS_ECORRUPT);
	buf_free(&part);
}
END_TEST

START_TEST(test_the_history_is_bounded_and_large_values_evict_no_events)
{
	static char large[FS_WRITE_BYTES_MAX];
	struct history_event e;

	memset(large, 'x', sizeof(large) - 1);
	for (int i = 0; i < 10; i++)
		OK(CHANGE({PUT("large", large)}));
	ck_assert_uint_eq(store_history_start(k.s), 1);
	ck_assert(store_history_get(k.s, store_history_find(k.s, 1), &e) && e.lacks_value);
	ck_assert(store_history_get(k.s, store_history_find(k.s, 10), &e) && !e.lacks_value);
	large[STORE_INLINE_BYTES] = '\0';
	for (int i = 0; i < 3100; i++)
		OK(kit_put(&k, "small", large));
	ck_assert_uint_gt(store_history_start(k.s), 1000);
	ck_assert_uint_le(store_history_reach(k.s).bytes, 16u << 20);
}
END_TEST

/* What a client knows that has only watched the events. The keys are sorted. */
static struct watched {
	char *path;
	struct etcd_key key; /* without its strings */
	uint32_t value_len;  /* UINT32_MAX: not known */
} watched[4096];
static size_t n_watched;

static void check_key(const struct watched *w, const struct etcd_key *key, bool has_value)
{
	rfs_check(fs_str_cmp(kit_str(w->path), key->path) == 0);
	rfs_check(w->key.create_revision == key->create_revision &&
	          w->key.mod_revision == key->mod_revision);
	rfs_check(w->key.version == key->version && w->key.lease == key->lease);
	rfs_check(!has_value || w->value_len == UINT32_MAX || w->value_len == key->value.len);
}

static void take_event(const struct history_event *e)
{
	struct watched *w = watched;
	size_t after = n_watched;

	rfs_check(e->kind != HISTORY_GAP && e->key.mod_revision == k.pos.index);
	for (; after > 0 && fs_str_cmp(kit_str(w->path), e->key.path) < 0; after--)
		w++;
	if (e->prev.version != 0) {
		check_key(w, &e->prev, !e->lacks_prev_value);
		free(w->path);
		memmove(w, w + 1, --after * sizeof(*w));
		n_watched--;
	}
	if (e->kind == HISTORY_PUT) {
		memmove(w + 1, w, after * sizeof(*w));
		*w = (struct watched){mem_strndup(e->key.path.p, e->key.path.len), e->key,
		                      e->lacks_value ? UINT32_MAX : e->key.value.len};
		n_watched++;
	}
}

static void check_range(const char *from, const char *end)
{
	const struct etcd_range range = {kit_str(from),
	                                 .end = end[0] != 0 ? kit_str(end) : FS_STR("\0")};
	char path[FS_PATH_BYTES_MAX + 2];
	struct etcd_result step;
	struct etcd_key key;
	struct reader r;

	rfs_check(READ({ETCD_RANGE, range, .keys_only = true}) == 0);
	r = reader_of(k.res.data, k.res.data_len);
	rfs_check(etcd_result_next(&r, &step));
	for (size_t i = 0; i < n_watched; i++) {
		(void)snprintf(path, sizeof(path), "%s%s", from[0] == '/' ? "/" : "",
		               watched[i].path);
		if (strcmp(path, from) < 0 || (end[0] != 0 && strcmp(path, end) >= 0))
			continue;
		rfs_check(etcd_key_next(&r, &key));
		check_key(&watched[i], &key, false);
	}
	rfs_check(reader_left(&r) == 0);
}

static void check_random_range(struct rng *rng)
{
	char bounds[2][6] = {""};

	for (size_t i = rng_below(rng, 6); i-- > 0;) {
		bounds[0][i] = "aabb///0."[rng_below(rng, 9)];
		bounds[1][i] = rng_permille(rng, 700) ? bounds[0][i] : "abc/00"[rng_below(rng, 7)];
	}
	check_range(bounds[0], bounds[1]);
}

START_TEST(test_a_client_that_watches_knows_what_ranges_return)
{
	struct any_known known = {.dirs = {FS_ROOT_INO}, .has_only_paths = true};
	struct rng rng = {(uint64_t)_i};
	struct history_event e;
	unsigned events = 0;

	for (unsigned step = 1; step <= 3600; step++) {
		const struct fs_op op = any_random_op(&known, any_random_change(&rng), &rng);

		k.s->limits.tree_at_once = k.s->limits.tree_beside = 1 + (unsigned)_i % 2 * 60;
		if (!store_session_known(k.s, k.session))
			kit_open_session(&k);
		k.time_ns += SECOND / 10;
		if (op.kind == FS_OP_QUOTA_SET) /* hardly any later change would fit */
			continue;
		(void)kit_do(&k, &op);
		any_note_result(&known, op.kind, &k.res);
		(void)kit_lookup(&k, FS_ROOT_INO, step % 2 == 0 ? "a" : "b");
		any_note_result(&known, FS_OP_LOOKUP, &k.res);
		if (step % 100 == 0) {
			kit_close(&k);
			open_store();
		}
		for (uint64_t i = store_history_find(k.s, k.pos.index);
		     store_history_get(k.s, i, &e); i++, events++)
			take_event(&e);
		check_range("", "");
		check_random_range(&rng);
	}
	ck_assert_uint_gt(events, 400);
	buf_free(&known.data);
	while (n_watched > 0)
		free(watched[--n_watched].path);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store keys");
	TCase *tc = tcase_create("keys");

	tcase_set_timeout(tc, 60);
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_keys_are_in_the_byte_order_of_their_whole_paths);
	tcase_add_test(tc, test_comparisons_see_the_old_state_and_ranges_the_new_one);
	tcase_add_test(tc, test_a_request_that_fails_changes_nothing);
	tcase_add_test(tc, test_a_read_may_have_changes_in_a_branch_that_it_does_not_execute);
	tcase_add_loop_test(tc, test_a_change_whose_result_exceeds_its_own_limit_changes_nothing, 0,
	                    2);
	tcase_add_loop_test(tc, test_nested_and_long_keys_are_deleted_by_their_prefix, 0, 4);
	tcase_add_loop_test(tc, test_a_scrub_erases_only_replies_with_values, 0, 2);
	tcase_add_test(tc, test_a_repeated_request_gets_its_first_result);
	tcase_add_test(tc, test_values_and_renames_change_revisions_but_chmod_does_not);
	tcase_add_test(tc, test_only_directories_from_a_put_vanish_with_their_last_key);
	tcase_add_test(tc, test_many_keys_need_a_reader_and_are_deleted_as_a_tree);
	tcase_add_test(tc, test_a_session_takes_only_its_own_files_with_it);
	tcase_add_test(tc, test_a_write_saves_a_file_whose_removal_is_already_proposed);
	tcase_add_test(tc, test_the_history_is_bounded_and_large_values_evict_no_events);
	tcase_add_test(tc, test_a_damaged_history_is_reported);
	tcase_add_loop_test(tc, test_a_changed_history_does_not_match_its_digest, 0, 2);
	tcase_add_loop_test(tc, test_a_client_that_watches_knows_what_ranges_return, 0, 12);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
