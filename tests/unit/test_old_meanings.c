/* Stored log entries of every release must keep their meaning. test_released_logs.c replays random logs, and these
 * tests cover the old behaviour that those logs do not reach. tests/mutants/old-meanings.sh checks that the two leave
 * no gap.
 *
 * Most tests run twice: in the last protocol version without a feature, and in the first one with it. They all pass
 * with the store of 1.3.0. Never change an expected result of a released version, even if it is a bug. Nodes that
 * have applied the same log would then differ. */
#include "../../src/base/fields.h"
#include "../../src/base/minmax.h"
#include "../../src/model/deploy.h"
#include "../../src/model/restore.h"
#include "../../src/store/ages.h"
#include "../../src/store/ancestry.h"
#include "../../src/store/footprint.h"
#include "../../src/store/inodes/content.h"
#include "../../src/store/large_jobs.h"
#include "../../src/store/names/dentry.h"
#include "../../src/store/past/images.h"
#include "../../src/store/records/ancestry_record.h"
#include "../../src/store/snapshot.h"
#include "large_kit.h"
#include "past_kit.h"

#define FIRST_VERSION   1u
#define RETIRED_VERSION 2u
#define LAST_RELEASED   9u
#define UNRELEASED      UINT32_MAX

static bool is_old; /* whether the store lacks the feature of the test */
static struct store_change last_change;
static unsigned n_changes;

static void note_change(void *, const struct store_change *change)
{
	last_change = *change;
	n_changes++;
}

static void open_in_version(uint32_t version)
{
	k = (struct kit){.time_ns = 1000};
	kit_open_opts(
	        &k, &(struct store_opts){.open_engine = engine_mem_open, .on_change = note_change});
	if (version > RETIRED_VERSION) {
		k.pos = (struct raft_pos){1, 1};
		OK(store_set_version(k.s, k.pos, version, &k.err));
	}
	ck_assert_uint_eq(store_version(k.s), version > RETIRED_VERSION ? version : FIRST_VERSION);
	become("admin");
}

/* Round 0 of a test has the version before `feature`, and round 1 has the feature. */
static void open_around(uint32_t feature, int round)
{
	is_old = round == 0;
	open_in_version(is_old ? feature - 1 : feature);
}

static void open_with_history_around(uint32_t feature, int round)
{
	open_around(feature, round);
	OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_ON));
}

static void close_store(void)
{
	kit_close(&k);
	budget_free(budget);
	budget = NULL;
}

static uint64_t new_file(const char *path, const char *text)
{
	OK(put(path, text));
	return ino_of(path);
}

/* ---- operations, flags and fields that are newer than the store ---- */

/* A change that the leader has refused gets -EACCES, whatever its arguments, unless it is too new for the store. */
static void expect_first_version(const struct fs_op *op, uint32_t first, const char *what,
                                 unsigned number)
{
	const int rc = kit_apply(&k, &(struct store_cmd){.op = op, .origin.is_refused = true});

	ck_assert_msg(rc == (store_version(k.s) >= first ? -EACCES : -EINVAL),
	              "%s %u of %s gives %d in version %u", what, number, fs_op_name(op->kind), rc,
	              store_version(k.s));
}

static uint32_t first_version_of_change(unsigned kind)
{
	/* clang-format off */
	static const uint32_t versions[FS_OP_KINDS_END] = {
		[FS_OP_SESSION_OPEN] = 1, [FS_OP_SESSION_CLOSE] = 1, [FS_OP_SESSION_EXPIRE] = 1,
		[FS_OP_MKNOD] = 1, [FS_OP_LINK] = 1, [FS_OP_UNLINK] = 1, [FS_OP_RMDIR] = 1,
		[FS_OP_RENAME] = 1, [FS_OP_SETATTR] = 1, [FS_OP_SETXATTR] = 1, [FS_OP_REMOVEXATTR] = 1,
		[FS_OP_WRITE] = 1, [FS_OP_FALLOCATE] = 1, [FS_OP_COPY] = 1, [FS_OP_PUT] = 1,
		[FS_OP_DELETE] = 1, [FS_OP_TXN] = 1, [FS_OP_LOCK] = 1, [FS_OP_UNLOCK] = 1,
		[FS_OP_LOCK_CANCEL] = 1, [FS_OP_LOCK_BREAK] = 1, [FS_OP_REMOVE_OWNED] = 1,
		[FS_OP_REMOVE_EXPIRED] = 1, [FS_OP_RELEASE] = 1, [FS_OP_TRIM] = 1, [FS_OP_QUOTA_SET] = 1,
		[FS_OP_ROSTER_SET] = 1, [FS_OP_ETCD_CHANGE] = 1, [FS_OP_ETCD_GRANT] = 1,
		[FS_OP_ETCD_REVOKE] = 1,

		[FS_OP_LOCK_RESERVE] = 3, [FS_OP_FREE] = 3, [FS_OP_ACCESS_SET] = 3, [FS_OP_GROUPS_SET] = 3,
		[FS_OP_PAST_SET] = 3, [FS_OP_PAST_NAME] = 3, [FS_OP_PAST_UNNAME] = 3, [FS_OP_PAST_DROP] = 3,
		[FS_OP_PAST_DRAIN] = 3, [FS_OP_PAST_DESTROY] = 3, [FS_OP_SCRUB] = 3, [FS_OP_RESTORE] = 3,
		[FS_OP_ETCD_COMPACT] = 3,

		[FS_OP_IMPORT] = 4, [FS_OP_STAGE] = 4, [FS_OP_DEPLOY] = 4, [FS_OP_BACKUP_POLICY_SET] = 4,

		[FS_OP_LOCK_MAP] = 5,
	};
	/* clang-format on */

	return versions[kind] != 0 ? versions[kind] : UNRELEASED;
}

static uint32_t first_version_of_flag(uint32_t flag)
{
	if (flag <= FS_F_OWNED)
		return 1;
	if ((flag & (FS_F_DEFERRED | FS_F_MAPPED | FS_F_EACH | FS_F_KEEP_OWNER | FS_F_ANY_KEY)) !=
	    0)
		return 3;
	if ((flag & (FS_F_SUSPEND | FS_F_NAMED | FS_F_COVER | FS_F_HELD)) != 0)
		return 9;
	return UNRELEASED;
}

/* src/model/op_codec.c has the numbers of the fields. */
static uint32_t first_version_of_field(unsigned number)
{
	if (number < 68)
		return 1;
	if (number < 116)
		return 3;
	if (number < 120)
		return 4;
	return number == 120 ? 5 : UNRELEASED;
}

START_TEST(test_a_change_that_is_newer_than_the_store_is_rejected)
{
	open_in_version((uint32_t)_i);
	for (unsigned kind = 0; kind < FS_OP_KINDS_END; kind++)
		expect_first_version(&(struct fs_op){.kind = kind}, first_version_of_change(kind),
		                     "kind", kind);
}
END_TEST

START_TEST(test_a_flag_that_is_newer_than_the_store_is_rejected)
{
	open_in_version((uint32_t)_i);
	for (unsigned bit = 0; bit < 32; bit++)
		expect_first_version(&(struct fs_op){FS_OP_WRITE, .flags = 1u << bit},
		                     first_version_of_flag(1u << bit), "flag", bit);
}
END_TEST

/* Decode an operation whose field `number` is 1, or a string of one byte. Returns false if it has no such field. */
static bool decode_with_field(unsigned kind, unsigned number, struct buf *bytes, struct fs_op *op)
{
	for (unsigned wire_type = 0; wire_type <= 2; wire_type += 2) {
		buf_clear(bytes);
		buf_put_varint(bytes, 1 << 3);
		buf_put_varint(bytes, kind);
		buf_put_varint(bytes, number << 3 | wire_type);
		buf_put(bytes, "\1a", wire_type == 0 ? 1 : 2);
		if (fs_op_get(bytes->data, bytes->len, op, NULL) == 0)
			return true;
	}
	return false;
}

START_TEST(test_a_field_that_is_newer_than_the_store_is_rejected)
{
	struct buf bytes = {0};
	uint64_t highest = 0;
	struct fs_op op;

	open_in_version((uint32_t)_i);
	for (unsigned kind = 0; kind < FS_OP_KINDS_END; kind++) {
		if (first_version_of_change(kind) == UNRELEASED)
			continue;
		for (unsigned number = 2; number < fs_op_fields(kind).n; number++) {
			if (!decode_with_field(kind, number, &bytes, &op))
				continue;
			expect_first_version(&op,
			                     (uint32_t)max_u64(first_version_of_change(kind),
			                                       first_version_of_field(number)),
			                     "field", number);
			highest = max_u64(highest, number);
		}
	}
	ck_assert_uint_ge(highest, 120);
	buf_free(&bytes);
}
END_TEST

/* ---- version 3 ---- */

START_TEST(test_old_entries_do_not_run_the_steady_clock)
{
	open_around(FEATURE_STEADY_CLOCK, _i);
	OK(RUN(FS_OP_SETXATTR, .ino = new_file("f", ""), .xattr = {FS_STR(FS_XATTR_TTL), "5", 1}));
	ck_assert_uint_eq(store_steady_ns(k.s), is_old ? 0 : k.time_ns);
	ck_assert_int_eq(store_steady_is_behind(k.s, 3600 * SECOND_NS), !is_old);
}
END_TEST

START_TEST(test_an_old_removal_frees_a_fifo_at_once)
{
	open_around(FEATURE_FREE, _i);
	OK(kit_mknod(&k, FS_ROOT_INO, "fifo", S_IFIFO | 0644));
	OK(kit_unlink(&k, FS_ROOT_INO, "fifo"));
	ck_assert_uint_eq(store_lingering(k.s), is_old ? 0 : 1);
}
END_TEST

START_TEST(test_an_old_removal_updates_all_inodes_at_once)
{
	struct store_freeing freeing;

	open_around(FEATURE_PENDING_UNLINKS, _i);
	OK(kit_lease(&k, FS_OP_ETCD_GRANT));
	kit_put_keys(&k, "d/", "", STORE_KEYS_AT_ONCE + 10, KIT_LEASE);
	OK(kit_lease(&k, FS_OP_ETCD_REVOKE));
	store_get_freeing(k.s, &freeing);
	ck_assert_int_eq(freeing.has_pending_unlinks, !is_old);
}
END_TEST

START_TEST(test_an_old_change_has_no_author)
{
	open_around(FEATURE_AUTHORS, _i);
	as = (struct store_origin){as.caller, .has_uid = true, .uid = 1000, .author = "web1"};
	OK(put("f", ""));
	ck_assert_uint_eq(store_author_name(k.s, last_change.author).len, is_old ? 0 : 4);
	ck_assert_uint_eq(last_change.author_uid, is_old ? 0 : 1001);
}
END_TEST

START_TEST(test_an_old_fallocate_does_not_truncate_first)
{
	uint64_t ino;

	open_around(FEATURE_TRUNCATE_FIRST, _i);
	ino = new_file("f", "text");
	OK(RUN(FS_OP_FALLOCATE, FS_F_TRUNC, ino, .range.size = 2));
	ck_assert_uint_eq(kit_attr(&k, ino).size, is_old ? 4 : 2);
}
END_TEST

/* Lock a file, and unlock it so that the lock stays with the mount. Returns the token for a claim. */
static uint64_t let_lock_stay(uint64_t ino)
{
	OK(RUN(FS_OP_LOCK, .ino = ino));
	OK(RUN(FS_OP_UNLOCK, FS_F_LEASED, .ino = ino));
	return k.pos.index;
}

START_TEST(test_any_mount_may_claim_an_old_lock)
{
	uint64_t ino, token;

	open_around(FEATURE_LOCK_KEEPER, _i);
	ino = new_file("f", "");
	token = let_lock_stay(ino);
	become("admin");
	ck_assert_int_eq(RUN(FS_OP_LOCK, FS_F_LEASED, ino, .lock_token = token),
	                 is_old ? 0 : -ESTALE);
}
END_TEST

START_TEST(test_an_old_claim_must_fit_the_limit_on_locks)
{
	uint64_t ino, token;

	open_around(FEATURE_LOCK_KEEPER, _i);
	ino = new_file("f", "");
	token = let_lock_stay(ino);
	for (uint64_t i = 0; i < STORE_LOCKS_INODE_MAX; i++)
		OK(RUN(FS_OP_LOCK, FS_F_LOCK_BYTES, ino, .lock = {2 * i, 1}));
	ck_assert_int_eq(RUN(FS_OP_LOCK, FS_F_LEASED, ino, .lock_token = token),
	                 is_old ? -ENOLCK : 0);
}
END_TEST

START_TEST(test_an_old_lease_may_have_the_id_of_a_session_after_a_restore)
{
	const struct raft_pos start = {2 * ETCD_SESSION_IDS, 2};

	open_around(FEATURE_EPOCH_LEASES, _i);
	OK(store_begin_epoch(k.s, start, "members", 7, k.time_ns, &k.err));
	k.pos = store_applied(k.s);
	become("admin");
	ck_assert_int_eq(
	        RUN(FS_OP_ETCD_GRANT, .lease = {ETCD_SESSION_LEASES + start.index + 100, 10}),
	        is_old ? 0 : -EEXIST);
}
END_TEST

START_TEST(test_an_old_change_is_reported_under_one_name)
{
	uint64_t ino;

	open_around(FEATURE_ALL_NAMES, _i);
	ino = new_file("f", "");
	OK(kit_link(&k, ino, FS_ROOT_INO, "g"));
	n_changes = 0;
	OK(kit_write(&k, ino, 0, "text", 4));
	ck_assert_uint_eq(n_changes, is_old ? 1 : 2);
}
END_TEST

/* ---- version 4 ---- */

START_TEST(test_an_old_change_has_no_program)
{
	open_around(FEATURE_SOURCES, _i);
	as.source = (struct change_source){.job = 1, .command = 1, .program = "sh"};
	OK(put("f", ""));
	ck_assert_uint_eq(store_author_name(k.s, last_change.program).len, is_old ? 0 : 2);
}
END_TEST

START_TEST(test_an_old_change_that_searches_too_much_does_not_wait_for_sorting)
{
	char *path = kit_deep_path("deep", 1000);
	struct etcd_step steps[50] = {{ETCD_TXN, .n_success = 49}};

	open_around(FEATURE_SORTED, _i);
	k.s->limits.sort_from = 1;
	OK(put(path, ""));
	free(path);
	for (size_t i = 1; i < 50; i++)
		steps[i] = (struct etcd_step){ETCD_RANGE,
		                              .range = {FS_STR("deep/a"), FS_STR("deep/b")}};
	ck_assert_int_eq(run_etcd(FS_OP_ETCD_CHANGE, steps, 50), is_old ? -E2BIG : RFS_EBUSYLIMIT);
}
END_TEST

static int restore(const struct restore_step *steps, size_t n)
{
	struct buf bytes = {0};
	int rc;

	for (size_t i = 0; i < n; i++)
		restore_step_put(&bytes, &steps[i]);
	rc = RUN(FS_OP_RESTORE, .txn = {bytes.data, (uint32_t)bytes.len});
	buf_free(&bytes);
	return rc;
}

START_TEST(test_an_old_restore_may_copy_a_file_to_wider_access_rules)
{
	struct restore_step step = {RESTORE_CREATE, .key = FS_STR("wide/copy")};

	open_with_history_around(FEATURE_ZONE_MOVES, _i);
	OK(revoke_from(ACCESS_EVERYONE, "narrow"));
	OK(grant("web", ACCESS_WRITE, "wide"));
	step.point = edit("narrow/f", "secret");
	step.old_ino = ino_of("narrow/f");
	(void)edit("other", "");
	ck_assert_int_eq(restore(&step, 1), is_old ? 0 : -EBUSY);
}
END_TEST

START_TEST(test_an_old_removal_of_a_directory_with_rules_does_not_empty_all_caches)
{
	const struct fs_op op = {FS_OP_RMDIR, .entry = {FS_ROOT_INO, FS_STR("d")}};
	struct footprint f = {0};
	bool touches_all = false;

	open_around(FEATURE_ZONE_MOVES, _i);
	OK(grant("web", ACCESS_WRITE, "d"));
	store_add_footprint(k.s, k.session, &op, &f);
	for (size_t i = 0; i < f.n; i++)
		touches_all |=
		        f.items[i].object == OBJECT_ALL && f.items[i].use == FOOTPRINT_TOUCHES;
	ck_assert_int_eq(touches_all, !is_old);
	free(f.items);
}
END_TEST

START_TEST(test_an_old_write_hides_a_chunk_that_was_freed_after_the_history_went_off)
{
	static char text[STORE_INLINE_BYTES + 100];
	uint64_t point;

	open_with_history_around(FEATURE_EXACT_IMAGES, _i);
	memset(text, 'x', sizeof(text) - 1);
	point = edit("off/f", text);
	k.s->limits.freed_at_once = k.s->limits.freed_beside = 0;
	OK(kit_resize(&k, ino_of("off/f"), 0));
	OK(set_history("off", PAST_OFF));
	(void)edit("other", "");
	OK(RUN(.kind = FS_OP_TRIM));
	ck_assert(was(point, "off/f", text));
	OK(RUN(FS_OP_WRITE, .ino = ino_of("off/f"), .write = {STORE_INLINE_BYTES, "new", 3}));
	ck_assert_int_eq(was(point, "off/f", text), !is_old);
}
END_TEST

START_TEST(test_an_old_point_loses_a_file_that_cleanup_has_changed_after_it)
{
	uint64_t point;

	open_with_history_around(FEATURE_EXACT_IMAGES, _i);
	OK(kit_link(&k, new_file("f", "before"), kit_mkdir(&k, FS_ROOT_INO, "tree"), "link"));
	k.s->limits.tree_at_once = k.s->limits.tree_beside = 0;
	OK(kit_delete(&k, "tree", FS_F_RECURSIVE));
	for (unsigned i = 0; i < 100; i++) /* too quick for a point after each */
		OK(put("busy", "text"));
	point = k.pos.index;
	OK(RUN(.kind = FS_OP_TRIM)); /* removes the link */
	(void)edit("f", "after");
	ck_assert(was(point, "f", is_old ? "after" : "before"));
}
END_TEST

START_TEST(test_an_old_transaction_that_creates_and_removes_a_name_counts_as_its_removal)
{
	struct past_subject name = {RECORD_DENTRY, .first = FS_ROOT_INO};
	struct record_image image;
	struct store_slot slot;
	struct buf steps = {0};
	uint64_t removal;

	open_with_history_around(FEATURE_EXACT_IMAGES, _i);
	(void)edit("f", "text");
	OK(store_dir_lookup(k.s, FS_ROOT_INO, FS_STR("f"), &slot));
	name.second = slot.cookie;
	k.session = 0;
	for (unsigned i = 0; i < 100; i++) { /* so quick that further changes get no points */
		OK(put("f", "text"));
		OK(put("busy", "text"));
		OK(RUN(FS_OP_DELETE, .path = FS_STR("busy")));
	}
	OK(RUN(FS_OP_DELETE, .path = FS_STR("f")));
	removal = k.pos.index;
	fs_txn_put(&steps, &(struct fs_txn_step){FS_TXN_SET, .key = FS_STR("f")});
	fs_txn_put(&steps, &(struct fs_txn_step){FS_TXN_DELETE, .key = FS_STR("f")});
	OK(RUN(FS_OP_TXN, .txn = {steps.data, (uint32_t)steps.len}));
	buf_free(&steps);
	ck_assert_int_eq(
	        store_image_get(k.s, name, k.s->points->at[k.s->points->n - 1].stamp.index, &image),
	        1);
	ck_assert_uint_eq(image.removal.index, is_old ? k.pos.index : removal);
}
END_TEST

/* Import a Raft snapshot into `engine`, and close the snapshot. Returns its size in bytes, or a negative error. */
static int64_t transfer_snapshot(struct store_snapshot *snapshot, struct store_engine *engine)
{
	struct store_import *import;
	struct buf chunk = {0};
	int64_t bytes = 0;
	int rc = 0;

	OK(store_import_begin(&import, "", &(struct store_opts){.engine = engine}, &k.err));
	while (rc >= 0 && store_snapshot_next(snapshot, &chunk, &k.err) == 1) {
		rc = store_import_chunk(import, chunk.data, chunk.len, &k.err);
		bytes += (int64_t)chunk.len;
	}
	store_snapshot_close(snapshot);
	buf_free(&chunk);
	if (rc < 0) {
		store_import_abandon(import);
		return rc;
	}
	OK(store_import_finish(import, &k.err));
	return bytes;
}

/* Transfer a Raft snapshot whose sender decides about the events as in `version`. */
static int64_t transfer_events_as_in(uint32_t version)
{
	const uint32_t real_version = store_version(k.s);
	struct store_engine *engine = engine_mem_open();
	struct store_snapshot *snapshot;
	int64_t bytes;

	store_save_events(k.s);
	OK(store_snapshot_open(k.s, 0, &snapshot, &k.err));
	k.s->version = version;
	store_snapshot_add_events(snapshot);
	k.s->version = real_version;
	bytes = transfer_snapshot(snapshot, engine);
	engine_close(engine);
	return bytes;
}

START_TEST(test_an_old_raft_snapshot_has_no_events)
{
	int64_t without_events;

	open_in_version((uint32_t)_i);
	OK(ETCD(FS_OP_ETCD_CHANGE, {ETCD_PUT, .range.key = FS_STR("key")}));
	without_events = transfer_events_as_in(FEATURE_SENT_EVENTS - 1);
	ck_assert_int_gt(without_events, 0);
	if (store_version(k.s) < FEATURE_SENT_EVENTS)
		ck_assert_int_eq(transfer_events_as_in(FEATURE_SENT_EVENTS), RFS_ECORRUPT);
	else
		ck_assert_int_gt(transfer_events_as_in(FEATURE_SENT_EVENTS), without_events);
}
END_TEST

START_TEST(test_a_bare_raft_snapshot_keeps_the_version)
{
	struct store_engine *engine = engine_mem_open();
	struct store_snapshot *snapshot;
	struct store *copy;

	open_in_version((uint32_t)_i);
	OK(store_snapshot_open(k.s, 0, &snapshot, &k.err));
	store_snapshot_make_bare(snapshot, 0);
	ck_assert_int_gt(transfer_snapshot(snapshot, engine), 0);
	OK(store_open(&copy, NULL, &(struct store_opts){.engine = engine}, &k.err));
	ck_assert_uint_eq(store_version(copy), store_version(k.s));
	store_close(copy);
	engine_close(engine);
}
END_TEST

/* ---- version 5 ---- */

START_TEST(test_an_old_store_discards_the_contents_that_a_large_job_has_replaced)
{
	static char text[4000];
	char path[16];
	unsigned kept = 0;
	uint64_t point;

	open_with_history_around(FEATURE_POINT_POLICY, _i);
	OK(RUN(FS_OP_PAST_SET, .settings = {PAST_ON, .bytes_max = PAST_BYTES_MIN}));
	memset(text, 'x', sizeof(text) - 1);
	for (unsigned i = 0; i < 40; i++) {
		(void)snprintf(path, sizeof(path), "%u", i);
		OK(put(path, text));
	}
	point = edit("other", "");
	as.source = (struct change_source){.job = 1, .command = 1};
	wait_s(5);
	for (unsigned i = 0; i < 40; i++) {
		(void)snprintf(path, sizeof(path), "%u", i);
		OK(put(path, "new"));
		if (i == 4) /* the job is not large yet */
			ck_assert_int_eq(store_past_spared_bytes(k.s, k.time_ns) > 0, is_old);
	}
	wait_s(60);
	drop_some(0);
	for (unsigned i = 0; i < 40; i++) {
		(void)snprintf(path, sizeof(path), "%u", i);
		kept += was(point, path, text);
	}
	ck_assert_uint_eq(kept, is_old ? 13 : 40); /* 13 files fit the limit */
	ck_assert_int_eq(store_past_status(k.s).lost_bytes > PAST_BYTES_MIN, is_old);
}
END_TEST

START_TEST(test_an_old_drop_reports_no_loss)
{
	open_with_history_around(FEATURE_POINT_POLICY, _i);
	OK(RUN(FS_OP_PAST_DROP, .past = {.from = 1, .to = 7}));
	ck_assert_uint_eq(k.s->past.loss.bytes, is_old ? 0 : 7);
}
END_TEST

/* Apply a change of the job 0x10, for which the leader has named the owner 0x20. */
static void run_with_owner(const struct fs_op *op)
{
	const struct store_origin origin = {.source.job = 0x10,
	                                    .point_policy = {PAST_KEEP_CHANGE, .owner = 0x20}};

	OK(kit_apply(&k, &(struct store_cmd){.time_ns = k.time_ns, .op = op, .origin = origin}));
}

START_TEST(test_an_old_removed_tree_is_named_after_its_job)
{
	struct record_dentry aside;
	uint64_t dir;

	open_with_history_around(FEATURE_POINT_POLICY, _i);
	k.s->limits.tree_at_once = 0;
	OK(put("d/f", ""));
	dir = ino_of("d");
	run_with_owner(&(struct fs_op){FS_OP_DELETE, FS_F_RECURSIVE, .path = FS_STR("d")});
	ck_assert_int_eq(store_dir_get(k.s, STORE_ASIDE, dir, &aside), 1);
	ck_assert_int_eq(
	        fs_str_cmp(aside.name, kit_str(is_old ? "0000000000000010" : "0000000000000020")),
	        0);
}
END_TEST

START_TEST(test_old_chunks_that_wait_for_deletion_have_no_owner)
{
	struct record_freeing queued;
	uint8_t encoded_ino[8];
	uint64_t ino;

	open_with_history_around(FEATURE_POINT_POLICY, _i);
	k.s->limits.freed_at_once = k.s->limits.freed_beside = 0;
	ino = new_file("f", "");
	OK(kit_write(&k, ino, STORE_CHUNK_BYTES, "text", 4));
	run_with_owner(&(struct fs_op){FS_OP_DELETE, .path = FS_STR("f")});
	put_le64(encoded_ino, ino);
	run_with_owner(&(struct fs_op){FS_OP_FREE, .linger = {.inos = encoded_ino, .inos_len = 8}});
	ck_assert_int_eq(store_content_find_queued(k.s, ino, &queued), 1);
	ck_assert_uint_eq(queued.owner, is_old ? 0 : 0x20);
}
END_TEST

/* Upload a file without a name, and return its inode number. */
static uint64_t stage(const char *path, struct fs_str data)
{
	struct buf steps = {0};

	file_step_put(&steps, &(struct file_step){FILE_STEP_PUT, kit_str(path),
	                                          .mode = S_IFREG | 0644, .data = data});
	OK(RUN(FS_OP_STAGE, .txn = {steps.data, (uint32_t)steps.len}));
	buf_free(&steps);
	return k.res.attr.ino;
}

START_TEST(test_an_old_restore_does_not_replace_a_file)
{
	struct restore_step step = {RESTORE_CREATE, FS_STR("f"), .version = UINT64_MAX};

	open_with_history_around(FEATURE_LARGE_RESTORE, _i);
	step.point = edit("f", "first");
	step.ino = step.old_ino = ino_of("f");
	(void)edit("f", "second");
	ck_assert_int_eq(restore(&step, 1), is_old ? RFS_EPRECONDITION : 0);
}
END_TEST

START_TEST(test_an_old_restore_does_not_read_staged_steps)
{
	struct restore_step staged = {.kind = RESTORE_STAGED};
	struct buf plan = {0};

	open_around(FEATURE_LARGE_RESTORE, _i);
	OK(put("f", ""));
	restore_step_put(
	        &plan, &(struct restore_step){RESTORE_REMOVE, FS_STR("f"), .version = UINT64_MAX});
	staged.ino = stage("f", fs_str_of_buf(&plan));
	ck_assert_int_eq(restore(&staged, 1), is_old ? -EINVAL : 0);
	buf_free(&plan);
}
END_TEST

START_TEST(test_an_old_restore_checks_no_access_beyond_its_limit_on_steps)
{
	static struct restore_step steps[FS_TXN_STEPS_MAX + 1];

	open_around(FEATURE_LARGE_RESTORE, _i);
	OK(put("open/f", ""));
	OK(grant("web", ACCESS_WRITE, "open"));
	OK(revoke_from(ACCESS_EVERYONE, "/"));
	for (size_t i = 0; i < FS_TXN_STEPS_MAX; i++)
		steps[i] = (struct restore_step){RESTORE_MTIME, .key = FS_STR("open/f")};
	steps[FS_TXN_STEPS_MAX] = (struct restore_step){RESTORE_MTIME, .key = FS_STR("closed")};
	become("web");
	ck_assert_int_eq(restore(steps, FS_TXN_STEPS_MAX + 1), is_old ? -E2BIG : -EACCES);
}
END_TEST

START_TEST(test_each_step_of_an_old_restore_must_fit_the_quota)
{
	struct restore_step steps[] = {{RESTORE_CREATE, .key = FS_STR("d/copy")},
	                               {RESTORE_REMOVE, FS_STR("d/f"), .version = UINT64_MAX}};

	open_with_history_around(FEATURE_RESULT_QUOTA, _i);
	steps[0].point = edit("d/f", "text");
	steps[0].old_ino = ino_of("d/f");
	wait_s(5);
	OK(RUN(FS_OP_QUOTA_SET, .quota = {FS_STR("d"), .bytes_max = 6}));
	ck_assert_int_eq(restore(steps, 2), is_old ? -EDQUOT : 0);
}
END_TEST

START_TEST(test_an_old_deployment_ignores_the_spelling_of_a_key)
{
	struct store_slot slot;
	struct buf plan = {0};

	open_around(FEATURE_PLAN_SPELLING, _i);
	file_step_put(&plan,
	              &(struct file_step){FILE_STEP_PUT, FS_STR("app"), .mode = S_IFDIR | 0755});
	file_step_put(&plan, &(struct file_step){FILE_STEP_PUT, FS_STR("f"), 1, S_IFREG,
	                                         .spelling = ETCD_SLASH,
	                                         .ino = stage("app/f", FS_STR("text"))});
	OK(RUN(FS_OP_DEPLOY,
	       .deploy = {FS_STR("app"), .steps = plan.data, .steps_len = (uint32_t)plan.len}));
	buf_free(&plan);
	OK(store_dir_lookup(k.s, ino_of("app"), FS_STR("f"), &slot));
	ck_assert(slot.found);
	ck_assert_int_eq(slot.spelling == ETCD_SLASH, !is_old);
}
END_TEST

static int lock_byte(uint64_t ino, uint64_t offset, uint32_t flags)
{
	return RUN(FS_OP_LOCK, FS_F_LOCK_BYTES | flags, ino, .lock = {offset, 1});
}

/* Let a second session wait for byte 0, which the present session has locked. */
static void wait_in_other_session(uint64_t ino, uint32_t flags)
{
	const uint64_t session = k.session, seq = k.seq;

	become("admin");
	ck_assert_int_eq(lock_byte(ino, 0, FS_F_LOCK_WAIT | flags), RFS_EWAITING);
	k.session = session;
	k.seq = seq;
}

START_TEST(test_an_old_request_that_has_waited_is_granted_on_a_mapped_file)
{
	uint64_t ino;

	open_around(FEATURE_WAITING_MAPS, _i);
	ino = new_file("f", "text");
	OK(lock_byte(ino, 0, 0));
	wait_in_other_session(ino, 0);
	OK(lock_byte(ino, 2, FS_F_MAPPED));
	OK(RUN(FS_OP_UNLOCK, FS_F_LOCK_BYTES, ino, .lock = {0, 1}));
	ck_assert_int_eq(lock_byte(ino, 0, FS_F_MAPPED), is_old ? -EAGAIN : 0);
}
END_TEST

START_TEST(test_an_old_request_that_waits_forgets_its_mapping)
{
	uint64_t ino;

	open_around(FEATURE_WAITING_MAPS, _i);
	ino = new_file("f", "text");
	OK(lock_byte(ino, 0, 0));
	wait_in_other_session(ino, FS_F_MAPPED);
	k.pos.index++;
	OK(store_set_version(k.s, k.pos, FEATURE_WAITING_MAPS, &k.err));
	OK(RUN(FS_OP_UNLOCK, FS_F_LOCK_BYTES, ino, .lock = {0, 1}));
	ck_assert_int_eq(lock_byte(ino, 2, 0), is_old ? 0 : -ENOLCK);
}
END_TEST

/* ---- version 8 ---- */

START_TEST(test_an_old_store_does_not_save_its_ancestry)
{
	struct ancestry saved = {0};

	open_around(FEATURE_ANCESTRY, _i);
	ancestry_add(store_ancestry(k.s), (struct ancestor){k.pos, .digest = kit_digest(&k)});
	store_save_events(k.s);
	OK(store_ancestry_load(k.s, &saved));
	ck_assert_uint_eq(saved.n, is_old ? 0 : 1);
	ancestry_free(&saved);
}
END_TEST

START_TEST(test_any_change_of_an_old_directory_may_have_changed_its_attributes)
{
	struct store_age age;

	open_around(FEATURE_HIDDEN_CHANGES, _i);
	(void)kit_file(&k, kit_mkdir(&k, FS_ROOT_INO, "d"), "f");
	OK(store_get_age(k.s, FS_ROOT_INO, FS_STR("d"), &age));
	ck_assert_int_eq(age.rewritten_at == k.pos.index, is_old);
}
END_TEST

START_TEST(test_an_old_drop_gives_a_name_the_removal_of_another_with_its_cookie)
{
	const char *first = "lfjalmnmbmkfpaaa", *second = "glhheepkkbmejbaa";
	const struct past_subject name = {RECORD_DENTRY, FS_ROOT_INO,
	                                  fs_name_cookie(kit_str(first))};
	uint64_t with_first, first_removal, with_second, second_removal;
	struct record_image image;

	open_with_history_around(FEATURE_COLLIDING_NAMES, _i);
	with_first = edit(first, "");
	wait_s(5);
	OK(RUN(FS_OP_DELETE, .path = kit_str(first)));
	first_removal = k.pos.index;
	with_second = edit(second, "");
	wait_s(5);
	OK(RUN(FS_OP_DELETE, .path = kit_str(second)));
	second_removal = k.pos.index;
	drop(first_removal);
	drop(with_second);
	ck_assert_int_eq(store_image_get(k.s, name, with_first, &image), 1);
	ck_assert_uint_eq(image.removal.index, is_old ? second_removal : first_removal);
}
END_TEST

/* ---- version 9 ---- */

START_TEST(test_an_old_store_lets_no_mount_grant_ranges)
{
	open_around(FEATURE_KEPT_RANGES, _i);
	ck_assert_int_eq(store_ranges_are_free(k.s, new_file("f", ""), false), !is_old);
}
END_TEST

int main(void)
{
	const TTest *const in_each_version[] = {
	        test_a_change_that_is_newer_than_the_store_is_rejected,
	        test_a_flag_that_is_newer_than_the_store_is_rejected,
	        test_a_field_that_is_newer_than_the_store_is_rejected,
	        test_an_old_raft_snapshot_has_no_events,
	        test_a_bare_raft_snapshot_keeps_the_version,
	};
	const TTest *const around_a_feature[] = {
	        test_old_entries_do_not_run_the_steady_clock,
	        test_an_old_removal_frees_a_fifo_at_once,
	        test_an_old_removal_updates_all_inodes_at_once,
	        test_an_old_change_has_no_author,
	        test_an_old_fallocate_does_not_truncate_first,
	        test_any_mount_may_claim_an_old_lock,
	        test_an_old_lease_may_have_the_id_of_a_session_after_a_restore,
	        test_an_old_change_is_reported_under_one_name,
	        test_an_old_change_has_no_program,
	        test_an_old_change_that_searches_too_much_does_not_wait_for_sorting,
	        test_an_old_restore_may_copy_a_file_to_wider_access_rules,
	        test_an_old_removal_of_a_directory_with_rules_does_not_empty_all_caches,
	        test_an_old_write_hides_a_chunk_that_was_freed_after_the_history_went_off,
	        test_an_old_point_loses_a_file_that_cleanup_has_changed_after_it,
	        test_an_old_transaction_that_creates_and_removes_a_name_counts_as_its_removal,
	        test_an_old_store_discards_the_contents_that_a_large_job_has_replaced,
	        test_an_old_drop_reports_no_loss,
	        test_an_old_removed_tree_is_named_after_its_job,
	        test_old_chunks_that_wait_for_deletion_have_no_owner,
	        test_an_old_restore_does_not_replace_a_file,
	        test_an_old_restore_does_not_read_staged_steps,
	        test_an_old_restore_checks_no_access_beyond_its_limit_on_steps,
	        test_each_step_of_an_old_restore_must_fit_the_quota,
	        test_an_old_deployment_ignores_the_spelling_of_a_key,
	        test_an_old_request_that_has_waited_is_granted_on_a_mapped_file,
	        test_an_old_request_that_waits_forgets_its_mapping,
	        test_an_old_store_does_not_save_its_ancestry,
	        test_any_change_of_an_old_directory_may_have_changed_its_attributes,
	        test_an_old_drop_gives_a_name_the_removal_of_another_with_its_cookie,
	        test_an_old_store_lets_no_mount_grant_ranges,
	};
	Suite *suite = suite_create("old_meanings");
	TCase *tc = tcase_create("old_meanings"), *slow = tcase_create("slow");

	tcase_add_checked_fixture(tc, NULL, close_store);
	for (size_t i = 0; i < sizeof(in_each_version) / sizeof(in_each_version[0]); i++)
		tcase_add_loop_test(tc, in_each_version[i], FIRST_VERSION, LAST_RELEASED + 1);
	for (size_t i = 0; i < sizeof(around_a_feature) / sizeof(around_a_feature[0]); i++)
		tcase_add_loop_test(tc, around_a_feature[i], 0, 2);
	suite_add_tcase(suite, tc);
	tcase_set_timeout(slow, 120);
	tcase_add_checked_fixture(slow, NULL, close_store);
	tcase_add_loop_test(slow, test_an_old_claim_must_fit_the_limit_on_locks, 0, 2);
	suite_add_tcase(suite, slow);
	return kit_run(suite);
}
