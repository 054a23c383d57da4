/* Applies logs of random commands that the releases have recorded, and compares the states. tests/samples/README.md
 * says how they were made. RELEASED_LOG=FILE tests another log.
 *
 * A log is a sequence of items: a letter, a length of 4 bytes, and this many bytes. Two releases had the number 0.1.0.
 *
 *   C  a command, the next entry of the log
 *   D  since the second 0.1.0: the checksum of the store after the last entry
 *   P  since 0.2.0: the next entry of the log, which raises the protocol version
 *   B  only the first 0.1.0: a backup after the last entry
 *   V  only the first 0.1.0: the next entry raises the protocol version to 2 */
#include <archive.h>
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include "../../src/base/fsdir.h"
#include "../../src/legacy/legacy.h"
#include "../../src/model/restore.h"
#include "../../src/model/txn.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/snapshot/chunk.h"
#include "../../src/store/snapshot.h"
#include "../../src/wire/codec.h"
#include "../support/engine_mem.h"

#define READ_BYTES (1u << 20)
/* In the log of 1.2.0, the directory "twins" has these two names. They have the same READDIR cookie. */
#define FIRST_TWIN  "lfjalmnmbmkfpaaa"
#define SECOND_TWIN "glhheepkkbmejbaa"
/* In the log of 1.3.0, two changes search the 300 nested directories below this prefix 50 times. */
#define NESTED_KEYS "deep/"

static struct rfs_err err;
static char dir[PATH_MAX];

static void make_dir(void)
{
	ck_assert_int_eq(fsdir_make_temporary("test-released-logs", dir, &err), 0);
}

static void remove_dir(void)
{
	ck_assert_int_eq(fsdir_remove_tree(dir), 0);
}

static struct buf read_log(const char *path)
{
	struct archive *a = archive_read_new();
	struct archive_entry *entry;
	struct buf all = {0};
	ssize_t got;

	if (getenv("RELEASED_LOG") != NULL)
		path = getenv("RELEASED_LOG");
	archive_read_support_filter_xz(a);
	archive_read_support_format_raw(a);
	ck_assert_msg(archive_read_open_filename(a, path, READ_BYTES) == ARCHIVE_OK, "%s", path);
	ck_assert_int_eq(archive_read_next_header(a, &entry), ARCHIVE_OK);
	while ((got = archive_read_data(a, buf_reserve(&all, READ_BYTES), READ_BYTES)) > 0)
		all.len += (size_t)got;
	ck_assert_int_eq(got, 0);
	archive_read_free(a);
	return all;
}

/* Read the next item of a recorded log. Returns the letter that gives its type, or 0 at the end. */
static uint8_t next_item(struct reader *log, struct engine_bytes *item)
{
	uint8_t letter = reader_u8(log);

	item->len = reader_u32(log);
	item->p = reader_bytes(log, item->len);
	return letter;
}

static struct store *open_empty_store(void)
{
	struct store *s;

	ck_assert_int_eq(
	        store_open(&s, NULL, &(struct store_opts){.open_engine = engine_mem_open}, &err),
	        0);
	return s;
}

static struct raft_pos next_pos(const struct store *s)
{
	return (struct raft_pos){store_applied(s).index + 1, 1};
}

static void expect_digest(struct store *s, uint64_t wanted)
{
	struct store_digest d;

	ck_assert_int_eq(store_commit(s, &err), 0);
	store_get_digest(s, &d);
	ck_assert_msg(d.value == wanted, "the state after entry %llu differs from the release's",
	              (unsigned long long)d.pos.index);
}

/* Counts the entries of a log that use each feature of protocol versions 4 to 9. */
struct replayed {
	unsigned with_job, deployments, sorting_steps;
	unsigned with_policy, drops_of_contents, mappings, staged_restores;
	unsigned passed_writers, truncated_removed_files;
	unsigned removed_colliding_names, changed_directories;
	unsigned suspensions, inherited_locks, unnamed_files, covers, claimed_ranges, stale_claims;
	unsigned limited_results, scrubs, nested_searches;
};

static bool is_staged_restore(const struct fs_op *op)
{
	struct restore_step first;
	struct reader steps;

	if (op->kind != FS_OP_RESTORE)
		return false;
	steps = reader_of(op->txn.steps, op->txn.steps_len);
	return restore_step_next(&steps, &first) && first.kind == RESTORE_STAGED;
}

static bool removes_first_twin(const struct fs_op *op)
{
	struct fs_txn_step first;
	struct reader steps;

	if (op->kind != FS_OP_TXN)
		return false;
	steps = reader_of(op->txn.steps, op->txn.steps_len);
	return fs_txn_next(&steps, &first) && first.kind == FS_TXN_DELETE &&
	       fs_str_cmp(first.key, FS_STR("twins/" FIRST_TWIN)) == 0;
}

static bool searches_nested_keys(const struct fs_op *op)
{
	return op->kind == FS_OP_ETCD_CHANGE && op->etcd.steps_len > 0 &&
	       memmem(op->etcd.steps, op->etcd.steps_len, NESTED_KEYS, strlen(NESTED_KEYS)) != NULL;
}

static void count_uses_of_version_9(struct replayed *n, const struct fs_op *op,
                                    const struct fs_result *res)
{
	const uint32_t claim = FS_F_LOCK_BYTES | FS_F_LEASED;
	const bool claims_range = op->kind == FS_OP_LOCK && (op->flags & claim) == claim;

	n->unnamed_files += res->err == RFS_EPRECONDITION && op->flags == FS_F_NAMED;
	n->stale_claims += res->err == -ESTALE && claims_range;
	n->limited_results += res->err == -EMSGSIZE && op->etcd.bytes_max != 0;
	if (res->err != 0)
		return;
	n->suspensions += op->kind == FS_OP_SESSION_EXPIRE && (op->flags & FS_F_SUSPEND) != 0;
	n->inherited_locks += op->kind == FS_OP_SESSION_OPEN && res->data_len > 0;
	n->covers += op->kind == FS_OP_LOCK && (op->flags & FS_F_COVER) != 0;
	n->claimed_ranges += claims_range;
	n->scrubs += op->kind == FS_OP_SCRUB;
	n->nested_searches += searches_nested_keys(op);
}

/* Apply a log that an earlier release has recorded, and compare the store's checksums with the recorded ones. If this
 * fails, nodes of two releases would reach different states. To fix that, make your change depend on the cluster's
 * protocol version. */
static struct replayed replay_and_compare_digests(const char *path)
{
	struct buf all = read_log(path);
	struct reader log = reader_of(all.data, all.len);
	struct store *s = open_empty_store();
	struct engine_bytes item;
	struct replayed n = {0};
	unsigned compared = 0;
	uint64_t awaited_ino = 0; /* the file for which the previous entry has made a writer wait */

	for (uint8_t letter; (letter = next_item(&log, &item)) != 0;) {
		struct fs_result res;
		struct store_cmd cmd;
		struct fs_op op;
		uint32_t version;

		if (letter == 'P') {
			ck_assert_int_eq(wire_get_version(item.p, item.len, &version, &err), 0);
			ck_assert_int_eq(store_set_version(s, next_pos(s), version, &err), 0);
			continue;
		}
		if (letter == 'D') {
			expect_digest(s, get_le64(item.p));
			compared++;
			continue;
		}
		ck_assert_int_eq(wire_get_command(item.p, item.len, &cmd, &op, &err), 0);
		ck_assert_int_eq(store_apply(s, next_pos(s), &cmd, &res, &err), 0);
		n.with_job += res.err == 0 && cmd.origin.source.job != 0;
		n.deployments += res.err == 0 && op.kind == FS_OP_DEPLOY;
		n.sorting_steps += op.kind == FS_OP_TRIM && store_has_to_sort(s);
		n.with_policy += res.err == 0 && cmd.origin.point_policy.keep != PAST_KEEP_UNKNOWN;
		n.drops_of_contents +=
		        res.err == 0 && op.kind == FS_OP_PAST_DROP && op.past.images_len > 0;
		n.mappings += res.err == 0 && op.kind == FS_OP_LOCK_MAP;
		n.staged_restores += res.err == 0 && is_staged_restore(&op);
		n.passed_writers += res.err == 0 && op.kind == FS_OP_LOCK && op.ino == awaited_ino;
		n.truncated_removed_files +=
		        res.err == 0 && op.kind == FS_OP_SETATTR && store_version(s) >= 7 &&
		        (op.attr.valid & FS_SET_SIZE) != 0 && res.attr.nlink == 0;
		if (res.err == 0 && store_version(s) >= 8) {
			n.removed_colliding_names += removes_first_twin(&op);
			n.changed_directories += op.kind == FS_OP_SETATTR && S_ISDIR(res.attr.mode);
		}
		if (store_version(s) >= 9)
			count_uses_of_version_9(&n, &op, &res);
		awaited_ino =
		        res.err == RFS_EWAITING && (op.flags & FS_F_LOCK_SHARED) == 0 ? op.ino : 0;
	}
	ck_assert_uint_gt(compared, 0);
	store_close(s);
	buf_free(&all);
	return n;
}

START_TEST(test_entries_of_protocol_version_1_do_what_they_did_in_908e144)
{
	replay_and_compare_digests("tests/samples/908e144/log.xz");
}
END_TEST

START_TEST(test_entries_of_protocol_version_3_do_what_they_did_in_0_2_0)
{
	replay_and_compare_digests("tests/samples/0.2.0/log.xz");
}
END_TEST

START_TEST(test_entries_of_protocol_version_4_do_what_they_did_in_0_3_0)
{
	const struct replayed n = replay_and_compare_digests("tests/samples/0.3.0/log.xz");

	ck_assert_uint_gt(n.with_job, 0);
	ck_assert_uint_gt(n.deployments, 0);
	ck_assert_uint_gt(n.sorting_steps, 0);
}
END_TEST

START_TEST(test_entries_of_protocol_version_5_do_what_they_did_in_0_4_0)
{
	const struct replayed n = replay_and_compare_digests("tests/samples/0.4.0/log.xz");

	ck_assert_uint_gt(n.with_policy, 0);
	ck_assert_uint_gt(n.drops_of_contents, 0);
	ck_assert_uint_gt(n.mappings, 0);
	ck_assert_uint_gt(n.staged_restores, 0);
}
END_TEST

START_TEST(test_entries_of_protocol_version_6_do_what_they_did_in_1_0_0)
{
	const struct replayed n = replay_and_compare_digests("tests/samples/1.0.0/log.xz");

	ck_assert_uint_gt(n.passed_writers, 0);
}
END_TEST

START_TEST(test_entries_of_protocol_version_7_do_what_they_did_in_1_1_0)
{
	const struct replayed n = replay_and_compare_digests("tests/samples/1.1.0/log.xz");

	ck_assert_uint_gt(n.truncated_removed_files, 0);
}
END_TEST

START_TEST(test_entries_of_protocol_version_8_do_what_they_did_in_1_2_0)
{
	const struct replayed n = replay_and_compare_digests("tests/samples/1.2.0/log.xz");

	ck_assert_uint_eq(fs_name_cookie(FS_STR(FIRST_TWIN)), fs_name_cookie(FS_STR(SECOND_TWIN)));
	ck_assert_uint_gt(n.removed_colliding_names, 0);
	ck_assert_uint_gt(n.changed_directories, 0);
}
END_TEST

START_TEST(test_entries_of_protocol_version_9_do_what_they_did_in_1_3_0)
{
	const struct replayed n = replay_and_compare_digests("tests/samples/1.3.0/log.xz");

	ck_assert_uint_gt(n.suspensions, 0);
	ck_assert_uint_gt(n.inherited_locks, 0);
	ck_assert_uint_gt(n.unnamed_files, 0);
	ck_assert_uint_gt(n.covers, 0);
	ck_assert_uint_gt(n.claimed_ranges, 0);
	ck_assert_uint_gt(n.stale_claims, 0);
	ck_assert_uint_gt(n.limited_results, 0);
	ck_assert_uint_gt(n.scrubs, 0);
	ck_assert_uint_gt(n.nested_searches, 0);
}
END_TEST

static int read_backup_chunk(void *backup, struct buf *chunk, struct rfs_err *)
{
	struct reader *r = backup;
	size_t n;

	if (reader_left(r) < CHUNK_HEAD_BYTES)
		return 0;
	n = get_le32(r->p + 4) + CHUNK_FRAME_BYTES;
	if (n > reader_left(r))
		return 0;
	buf_clear(chunk);
	buf_put(chunk, reader_bytes(r, n), n);
	return 1;
}

static int convert_backup(struct engine_bytes backup, struct store **s)
{
	static unsigned number;
	struct reader r = reader_of(backup.p, backup.len);
	struct store_snapshot_info info;
	char path[PATH_MAX + 16];
	struct buf chunk = {0};
	int rc;

	(void)snprintf(path, sizeof(path), "%s/%u", dir, number++);
	ck_assert_int_eq(read_backup_chunk(&r, &chunk, &err), 1);
	ck_assert(legacy_is_backup(chunk.data, chunk.len));
	rc = legacy_convert_backup(&chunk, path, &info, read_backup_chunk, &r, &err);
	buf_free(&chunk);
	return rc == 0 ? store_open(s, path, &(struct store_opts){0}, &err) : rc;
}

static void apply_old_command(struct store *s, uint8_t version, struct engine_bytes command)
{
	struct buf payload = {0};
	struct raft_entry e = {next_pos(s), RAFT_ENTRY_MIGRATED, 0, NULL};

	buf_put_u8(&payload, version);
	buf_put(&payload, command.p, command.len);
	e.data = payload.data;
	e.len = (uint32_t)payload.len;
	ck_assert_msg(legacy_apply(s, &e, &err) == 0, "%s", err.msg);
	buf_free(&payload);
}

/* Two nodes must agree after an upgrade. One has flushed its store before these commands, so the new release replays
 * them. The other has flushed after them, so the new release converts their result. */
START_TEST(test_replaying_commands_of_5a7681b_gives_the_same_state_as_converting_their_result)
{
	struct buf all = read_log("tests/samples/5a7681b/log.xz");
	struct reader log = reader_of(all.data, all.len);
	struct store *s = open_empty_store(), *converted = NULL;
	struct engine_bytes item;
	struct store_digest d;
	struct fs_result res;
	uint8_t version = 1;

	for (uint8_t letter; (letter = next_item(&log, &item)) != 0;) {
		if (letter == 'V') {
			version = 2;
			ck_assert_int_eq(store_apply(s, next_pos(s), NULL, &res, &err), 0);
		} else if (letter == 'C') {
			apply_old_command(s, version, item);
		} else {
			ck_assert_msg(convert_backup(item, &converted) == 0, "%s", err.msg);
			store_get_digest(converted, &d);
			expect_digest(s, d.value);
			store_close(s);
			s = converted;
		}
	}
	ck_assert_ptr_nonnull(converted);
	store_close(s);
	buf_free(&all);
}
END_TEST

START_TEST(test_a_cut_or_changed_backup_of_5a7681b_is_refused)
{
	struct buf all = read_log("tests/samples/5a7681b/log.xz");
	struct reader log = reader_of(all.data, all.len);
	struct engine_bytes backup;
	struct store *s;

	while (next_item(&log, &backup) != 'B')
		ck_assert(!log.bad);
	if (_i == 0)
		backup.len--;
	else
		all.data[(size_t)(backup.p - all.data) + backup.len / 2] ^= 1;
	ck_assert_int_eq(convert_backup(backup, &s), RFS_ECORRUPT);
	buf_free(&all);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("released_logs");
	TCase *second = tcase_create("908e144"), *first = tcase_create("5a7681b");
	TCase *third = tcase_create("0.2.0"), *fourth = tcase_create("0.3.0");
	TCase *fifth = tcase_create("0.4.0"), *sixth = tcase_create("1.0.0");
	TCase *seventh = tcase_create("1.1.0"), *eighth = tcase_create("1.2.0");
	TCase *ninth = tcase_create("1.3.0");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(ninth, test_entries_of_protocol_version_9_do_what_they_did_in_1_3_0);
	tcase_add_test(eighth, test_entries_of_protocol_version_8_do_what_they_did_in_1_2_0);
	tcase_add_test(seventh, test_entries_of_protocol_version_7_do_what_they_did_in_1_1_0);
	tcase_add_test(sixth, test_entries_of_protocol_version_6_do_what_they_did_in_1_0_0);
	tcase_add_test(fifth, test_entries_of_protocol_version_5_do_what_they_did_in_0_4_0);
	tcase_add_test(fourth, test_entries_of_protocol_version_4_do_what_they_did_in_0_3_0);
	tcase_add_test(third, test_entries_of_protocol_version_3_do_what_they_did_in_0_2_0);
	tcase_add_test(second, test_entries_of_protocol_version_1_do_what_they_did_in_908e144);
	tcase_add_checked_fixture(first, make_dir, remove_dir);
	tcase_add_test(
	        first,
	        test_replaying_commands_of_5a7681b_gives_the_same_state_as_converting_their_result);
	tcase_add_loop_test(first, test_a_cut_or_changed_backup_of_5a7681b_is_refused, 0, 2);
	suite_add_tcase(s, ninth);
	suite_add_tcase(s, eighth);
	suite_add_tcase(s, seventh);
	suite_add_tcase(s, sixth);
	suite_add_tcase(s, fifth);
	suite_add_tcase(s, fourth);
	suite_add_tcase(s, third);
	suite_add_tcase(s, second);
	suite_add_tcase(s, first);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
