/* Tests the state that a mount hands to its next process: it is complete, later releases can read it,
 * and damage is refused. The simulator and test_handover.py test mounts that continue with it. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "fuse_shell.h"
#include "../../src/model/lock_ranges.h"
#include "../../fuse/core/locks/locks.h"
#include "../../fuse/core/locks/truncation.h"
#include "../../fuse/core/ops/ops.h"
#include "../../fuse/core/requests/progress.h"
#include "../../fuse/core/handover/records.h"
#include "../../fuse/core/handover/resume.h"
#include "../../fuse/core/handover/saved_core.h"
#include "../../fuse/saved_mount.h"
#include "../../src/base/mem.h"
#include "../../src/client/client_priv.h"

#define INO     12u
#define SESSION 77u

/* The state of fill_mount() as release 1.3.0 has saved it, in hex. */
static const char state_of_1_3[] =
        "010d000000080110d00f18f60320e807580102030000000a010003070000000a056572726f72040a0000000a"
        "086e616d656c65737305130000000803100c18092001800205a802ed8301d00201060800000008041001180c"
        "2009070400000008061001080a000000080510011802200328040904000000080d10640a0f00000008051001"
        "800205a802ed8301d002010b090000000a03646972100518010d0300000008f6030e060000000a0474657874"
        "0c02000000080c0d0c00000008f5031082041864580360030f060000000a046b657074101d00000008f50310"
        "07180138325a10000000000000000000000000000000806001110400000008031801131c0000000a1a160000"
        "001206080f180c2808180f28e80730808080808020500114480000000a33084d10011801280130904e42231f"
        "0000000801104d1801308080808080203a06080f180c280840e80748016001800101900101220ce803000000"
        "000000000000003203000000";
/* The same of release 0.2.0. */
static const char state_of_0_2[] =
        "010d000000080110d00f18f60320e807580102030000000a010003070000000a056572726f72040a0000000a"
        "086e616d656c65737305130000000803100c18092001800205a802ed8301d00201060800000008041001180c"
        "2009070400000008061001080a000000080510011802200328040904000000080d10640a0f00000008051001"
        "800205a802ed8301d002010b090000000a03646972100518010d0300000008f6030e060000000a0474657874"
        "0c02000000080c0d0c00000008f5031082041864580360030f060000000a046b657074100900000008f50310"
        "0718013832110400000008031801131c0000000a1a160000001206080f180c2808180f28e807308080808080"
        "20500114320000000a30084d10011801280130904e42231f0000000801104d1801308080808080203a06080f"
        "180c280840e80748016001800101";

static struct mount_options options = {.timeout_ms = 10000};

static uint64_t read_clock(void *)
{
	return shell_ms;
}

static void never_wake(void *, uint64_t)
{
}

static void init_mount(struct mount *m, uint64_t id)
{
	const struct client_shell shell = {
	        .now_ms = read_clock, .exact_us = read_clock, .wake = never_wake};
	struct client *c = client_open(&shell, &(struct client_opts){.cache_bytes = 4096});

	mount_init(m, &(struct mount_setup){&test_shell, c, &options, "/mnt", "test", FS_ROOT_INO,
	                                    .id = id});
}

static void free_mount(struct mount *m)
{
	mount_close(m);
	mount_free(m);
	client_free(m->client);
}

static void fill_tables(struct mount *m)
{
	const struct fs_attr dir = {.ino = 5, .mode = S_IFDIR | 0755, .mtime_ns = -1};

	m->top.acl_len = 1;
	buf_printf(&m->last_error, "error");
	buf_printf(&m->last_error_nameless, "nameless");
	m->lookups[3] = (struct last_lookup){3, INO, 9, dir, .is_removed = true};
	m->found[4] = (struct found_file){4, 1, INO, 9};
	m->walks.at[0] = (struct past_walk_of_thread){5, 1, 2, 3, 4};
	reading_note_lock(m, 6);
	removed_files_add_one(&m->in_use.files, (struct removed_file){13, 100});
	kernel_inodes_add(&m->kernel_inodes, &dir);
	inode_add_name(&m->inodes, &dir, FS_ROOT_INO, FS_STR("dir"));
}

/* Fill a mount so that its saved state has a record of each kind, except one for a clean page, which is large. */
static void fill_mount(struct mount *m)
{
	const struct fs_op unlock = {FS_OP_UNLOCK, .ino = INO, .lock_owner = 8};
	struct file *f = file_new(m, INO, O_RDWR | O_TRUNC, 100);
	struct held_lock *lock = held_lock_find_or_add(f, 7, true);

	fill_tables(m);
	buf_printf(&file_new_plain(m)->text, "text");
	buf_printf(&f->reading.bytes, "kept");
	m->reading_bytes = f->reading.bytes.len;
	f->truncation = (struct truncation){TRUNCATION_FAILED, .version = 3};
	lock->token = lock->since_index = 50;
	lock_ranges_add(&lock->ranges, 0, lock_range_end(0, 0));
	pages_restore(m, f->inode, &(struct pages){.version = 3, .was_read = true});
	m->client->session.state = SESSION_OPEN;
	m->client->session.id = SESSION;
	lock_start_own_unlock(m, &unlock, 1000);
	req_number(progress_of(m->requests)->sent, SESSION);
	m->client->requests.silence = (struct silence){.has_answered = true};
}

static struct buf save_full_mount(void)
{
	struct buf state = {0};
	struct mount m;

	init_mount(&m, 1000);
	fill_mount(&m);
	saved_core_write(&m, &state);
	free_mount(&m);
	return state;
}

static struct buf decode_hex(const char *hex)
{
	struct buf bytes = {0};

	for (; *hex != '\0'; hex += 2)
		buf_put_u8(&bytes, (uint8_t)strtoul((char[]){hex[0], hex[1], '\0'}, NULL, 16));
	return bytes;
}

/* Try to load the first `n` bytes of `state`. They are copied to a buffer of exactly that size, so that a sanitizer
 * sees any read beyond them. */
static int try_to_load(const uint8_t *state, size_t n)
{
	uint8_t *copy = mem_dup(state, n);
	struct reader requests;
	struct mount m;
	int rc;

	init_mount(&m, 2000);
	rc = saved_core_load(&m, copy, n, &requests, NULL);
	if (rc != 0)
		ck_assert(client_session(m.client) == 0 && m.client->requests.by_id == NULL);
	free_mount(&m);
	free(copy);
	return rc;
}

START_TEST(test_a_loaded_core_saves_the_same_state)
{
	struct buf state = _i == 0 ? save_full_mount() : decode_hex(state_of_1_3);
	struct buf expected = save_full_mount(), again = {0};
	struct reader requests;
	struct mount m;

	init_mount(&m, 2000);
	ck_assert_int_eq(saved_core_load(&m, state.data, state.len, &requests, NULL), 0);
	resume_requests(&m, NULL, requests);
	ck_assert_uint_eq(m.client->requests.n_changes, 1);
	ck_assert_uint_eq(progress_of(m.requests)->sent->seq, 1);
	ck_assert_uint_eq(m.reading_bytes, strlen("kept"));
	saved_core_write(&m, &again);
	ck_assert_uint_eq(again.len, expected.len);
	/* The new mount must save the same records as the old one. Skip the last record, RECORD_CLIENT: it has the
	 * epoch of the cache lease, a counter that each handover raises. */
	for (struct reader r = reader_of(expected.data, expected.len);
	     reader_u8(&r) != RECORD_CLIENT;) {
		const uint32_t len = reader_u32(&r);
		const uint8_t *item = reader_bytes(&r, len);

		ck_assert_mem_eq(again.data + (item - expected.data), item, len);
	}
	free_mount(&m);
	buf_free(&state);
	buf_free(&expected);
	buf_free(&again);
}
END_TEST

START_TEST(test_open_files_keep_their_truncation_and_their_place)
{
	struct buf state = {0};
	struct reader requests;
	struct mount m;
	struct file *f;

	init_mount(&m, 1000);
	f = file_new(&m, INO, O_WRONLY | O_TRUNC, 100);
	truncation_begin(&m, f, &(struct fs_attr){.version = 7, .size = 5});
	f = file_new(&m, INO, O_RDONLY, 100);
	f->reading = (struct reading){.version = 3, .start = 1, .next = 2};
	buf_printf(&f->reading.bytes, "kept");
	m.reading_bytes = f->reading.bytes.len;
	file_new_plain(&m)->text_ino = 99;
	saved_core_write(&m, &state);
	free_mount(&m);

	init_mount(&m, 2000);
	ck_assert_int_eq(saved_core_load(&m, state.data, state.len, &requests, NULL), 0);
	f = m.truncations.pending;
	ck_assert(f != NULL && f->truncation.next == NULL && f->truncation.may_overwrite);
	ck_assert(f->truncation.version == 7 && f->truncation.size == 5);
	ck_assert(f->next->reading.start == 1 && f->next->reading.next == 2);
	ck_assert_uint_eq(m.plain_files->text_ino, 99);
	free_mount(&m);
	buf_free(&state);
}
END_TEST

START_TEST(test_the_retired_fields_of_a_truncation_of_1_3_are_skipped)
{
	/* The length; the fields 11 and 12; and 15, 17, 19 to 22, and 43. */
	struct buf item = decode_hex("18000000"
	                             "58016007"
	                             "7801880101980164a00101a80101b00107d80202");
	struct reader r = reader_of(item.data, item.len);
	struct file f;

	ck_assert(fields_next_item(&r, record_fields(RECORD_FILE), &f));
	ck_assert(f.truncation.state == TRUNCATION_PENDING && f.truncation.version == 7);
	ck_assert(!f.truncation.may_overwrite && f.reading.start == 0 && f.text_ino == 0);
	buf_free(&item);
}
END_TEST

START_TEST(test_a_core_that_is_cut_or_from_a_later_release_is_refused)
{
	struct buf state = save_full_mount();

	for (size_t n = 1; n < state.len; n++)
		ck_assert_int_eq(try_to_load(state.data, n), RFS_ECORRUPT);
	/* Give the second record an unknown kind. */
	state.data[1 + 4 + get_le32(state.data + 1)] = UINT8_MAX;
	ck_assert_int_eq(try_to_load(state.data, state.len), RFS_EVERSION);
	buf_free(&state);
}
END_TEST

START_TEST(test_no_changed_bit_crashes_the_loader)
{
	struct buf state = save_full_mount();
	size_t refused = 0;

	for (size_t bit = 0; bit < 8 * state.len; bit++) {
		state.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
		refused += try_to_load(state.data, state.len) != 0;
		state.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
	}
	ck_assert_uint_gt(refused, state.len);
	buf_free(&state);
}
END_TEST

/* Returns a reader at the item of the first record of this kind. */
static struct reader find_record(const struct buf *state, enum record_kind kind)
{
	struct reader r = reader_of(state->data, state->len);

	while (!r.bad && reader_u8(&r) != kind)
		(void)reader_bytes(&r, reader_u32(&r));
	return r;
}

START_TEST(test_a_core_suits_release_1_3_and_no_older_one)
{
	struct buf state = save_full_mount();
	struct reader r = find_record(&state, RECORD_LOCK);
	struct saved_lock lock;

	ck_assert(fields_next_item(&r, record_fields(RECORD_LOCK), &lock) && lock.has_ranges);
	ck_assert(!find_record(&state, RECORD_NEEDS_1_3).bad);
	buf_free(&state);
}
END_TEST

/* Read a whole state that names `release`, and has the core `hex`. */
static int read_state_of(const char *release, const char *hex, struct rfs_err *err)
{
	const uint32_t len = (uint32_t)strlen(release);
	struct buf state = {0}, core = decode_hex(hex);
	struct saved_mount s;
	int rc;

	buf_put(&state, "raftfsHO\1\0\0\0\0\0\0\0", 16);
	buf_put_u32(&state, len > 0 ? 2 + len : 0);
	if (len > 0)
		buf_printf(&state, "%c%c%s", 10 << 3 | 2, (int)len, release);
	buf_put(&state, core.data, core.len);
	saved_mount_finish(&state);
	rc = saved_mount_read(&s, state.data, state.len, err);
	buf_free(&state);
	buf_free(&core);
	return rc;
}

START_TEST(test_only_the_state_of_1_3_or_later_is_accepted)
{
	struct rfs_err err = {0};

	ck_assert_int_eq(read_state_of("", state_of_1_3, NULL), 0);
	ck_assert_int_eq(read_state_of("", "", NULL), 0);
	ck_assert_int_eq(read_state_of("1.10.0", state_of_1_3, NULL), 0);
	ck_assert_int_eq(read_state_of("", state_of_0_2, &err), RFS_EVERSION);
	ck_assert_ptr_nonnull(strstr(err.msg, "raftfs 1.2.0 or older"));
	ck_assert_ptr_nonnull(strstr(err.msg, "Upgrade it to 1.3.0 first, or unmount"));
	err = (struct rfs_err){0};
	ck_assert_int_eq(read_state_of("1.1.0", "", &err), RFS_EVERSION);
	ck_assert_ptr_nonnull(strstr(err.msg, "raftfs 1.1.0,"));
}
END_TEST

static void parse_options(struct mount_options *o, const char *list)
{
	char *argv[] = {"raftfs", "/mnt", "-o", (char *)list, NULL};
	struct rfs_err err = {0};

	ck_assert_msg(options_parse(o, 4, argv, true, &err) == 0, "%s", err.msg);
}

static struct buf describe_mount(const char *list)
{
	struct mount_options o;
	struct buf state = {0};

	parse_options(&o, list);
	saved_mount_begin(&state, &(struct saved_mount){.root = 5}, &o, "test");
	buf_printf(&state, "core");
	saved_mount_finish(&state);
	options_free(&o);
	return state;
}

START_TEST(test_the_checksum_covers_the_whole_state)
{
	struct buf state = describe_mount("rw");
	struct saved_mount s;

	ck_assert_int_eq(saved_mount_read(&s, state.data, state.len, NULL), 0);
	ck_assert(s.root == 5 && s.core_len == 4 && memcmp(s.core, "core", 4) == 0);
	ck_assert_str_eq(s.release, RAFTFS_VERSION);
	for (size_t i = 0; i < state.len; i++) {
		ck_assert_int_eq(saved_mount_read(&s, state.data, i, NULL), RFS_ECORRUPT);
		state.data[i] ^= 1;
		ck_assert_int_eq(saved_mount_read(&s, state.data, state.len, NULL),
		                 i >= 8 && i < 12 ? RFS_EVERSION : RFS_ECORRUPT);
		state.data[i] ^= 1;
	}
	buf_free(&state);
}
END_TEST

static const struct {
	const char *before, *after, *refusal;
} option_changes[] = {
        {"rw,nosuid,subdir=/a", "subdir=a,timeout=3,notify,read=available,cache=1M", NULL},
        {"ro,cache=off", "ro,read=local", NULL},
        {"ro,notify", "ro", "-o notify on a read-only mount"},
        {"rw", "noexec", "a flag of mount(8)"},
        {"rw", "acl", "-o acl"},
        {"rw", "default_permissions", "-o default_permissions"},
        {"rw", "context=a", "SELinux"},
        {"ro", "ro,read=local", "a cache"},
        {"rw", "cache=off", "a cache"},
        {"rw", "allow_other", "-o allow_other can"},
        {"compat32", "rw", "-o compat32"},
        {"subdir=a", "subdir=b", "-o subdir= can"},
        {"rw", "noidmap", NULL},
        {"allow_other", "allow_other,idmap", "-o idmap"},
        {"id=1", "id=2", "--id"},
        {"at=1", "at=2", "-o at="},
};

START_TEST(test_only_some_options_can_change)
{
	struct buf state = describe_mount(option_changes[_i].before);
	const char *refusal = option_changes[_i].refusal;
	struct rfs_err err = {0};
	struct mount_options o;
	struct saved_mount s;

	parse_options(&o, option_changes[_i].after);
	ck_assert_int_eq(saved_mount_read(&s, state.data, state.len, NULL), 0);
	ck_assert_int_eq(saved_mount_check_options(&s, &o, "test", &err), refusal ? -EINVAL : 0);
	ck_assert_ptr_nonnull(strstr(err.msg, refusal != NULL ? refusal : ""));
	ck_assert_int_eq(saved_mount_check_options(&s, &o, "other", &err), -EINVAL);
	options_free(&o);
	buf_free(&state);
}
END_TEST

/* Mount options, and the bytes that a handover saves for them. The last row has fields that were added
 * after release 0.2.0. */
static const struct {
	const char *list, *hex;
} first_options[] = {
        {"id=3,subdir=/a,context=b,noexec,allow_other",
         "0a0474657374120161220a2c636f6e746578743d622803300e380140015001"},
        {"at=7,acl", "0a04746573741a0137300740014801"},
        {"compat32,noidmap", "0a04746573743006500158016002"},
};

START_TEST(test_fixed_options_keep_their_format)
{
	struct buf state = describe_mount(first_options[_i].list);
	struct buf expected = decode_hex(first_options[_i].hex);
	struct mount_options o;
	struct saved_mount s;

	parse_options(&o, first_options[_i].list);
	ck_assert_int_eq(saved_mount_read(&s, state.data, state.len, NULL), 0);
	ck_assert_uint_eq(s.fixed_len, expected.len);
	ck_assert_mem_eq(s.fixed, expected.data, expected.len);
	ck_assert_int_eq(saved_mount_check_options(&s, &o, "test", NULL), 0);
	s.fixed_len--;
	ck_assert_int_eq(saved_mount_check_options(&s, &o, "test", NULL), -EINVAL);
	options_free(&o);
	buf_free(&state);
	buf_free(&expected);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_saved");
	TCase *tc = tcase_create("state");
	SRunner *r;
	int failed;

	tcase_add_loop_test(tc, test_a_loaded_core_saves_the_same_state, 0, 2);
	tcase_add_test(tc, test_open_files_keep_their_truncation_and_their_place);
	tcase_add_test(tc, test_the_retired_fields_of_a_truncation_of_1_3_are_skipped);
	tcase_add_test(tc, test_a_core_that_is_cut_or_from_a_later_release_is_refused);
	tcase_add_test(tc, test_no_changed_bit_crashes_the_loader);
	tcase_add_test(tc, test_a_core_suits_release_1_3_and_no_older_one);
	tcase_add_test(tc, test_only_the_state_of_1_3_or_later_is_accepted);
	tcase_add_test(tc, test_the_checksum_covers_the_whole_state);
	tcase_add_loop_test(tc, test_only_some_options_can_change, 0,
	                    sizeof(option_changes) / sizeof(option_changes[0]));
	tcase_add_loop_test(tc, test_fixed_options_keep_their_format, 0, 3);
	suite_add_tcase(s, tc);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
