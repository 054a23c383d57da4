/* Tests suspended sessions in the state machine: their stored replies, and which locks an heir gets. */
#include "lock_kit.h"
#include "../support/engine_mem.h"

#define SILENT 0u /* the sessions */
#define OTHER  1u
#define OWNER  101u

static uint64_t file;

static void setup(void)
{
	k = (struct kit){.time_ns = 1000};
	kit_open_opts(&k,
	              &(struct store_opts){.open_engine = engine_mem_open, .on_lock = note_news});
	k.pos = (struct raft_pos){.index = k.pos.index + 1, .term = 1};
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_1_3, &k.err), 0);
	open_sessions();
	file = kit_file(&k, FS_ROOT_INO, "f");
	n_news = 0;
}

static void teardown(void)
{
	kit_close(&k);
}

static int lock_byte(size_t who, uint64_t offset, uint32_t flags)
{
	return as(who, &(struct fs_op){FS_OP_LOCK, .ino = file, .lock_owner = OWNER,
	                               .lock = {.offset = offset, .size = 1},
	                               .flags = flags | FS_F_LOCK_BYTES});
}

static int unlock_all(size_t who)
{
	return as(who, &(struct fs_op){FS_OP_UNLOCK, .ino = file, .lock_owner = OWNER,
	                               .flags = FS_F_LOCK_BYTES});
}

static int append(size_t who, uint32_t flags, uint64_t token)
{
	return as(who, &(struct fs_op){FS_OP_WRITE, .ino = file, .flags = flags | FS_F_APPEND,
	                               .lock_owner = token != 0 ? OWNER : 0, .lock_token = token,
	                               .write = {.data = "x", .data_len = 1}});
}

static void suspend(void)
{
	const struct fs_op op = {FS_OP_SESSION_EXPIRE, .flags = FS_F_SUSPEND,
	                         .session = sessions[SILENT]};

	ck_assert_int_eq(kit_do(&k, &op), 0);
	kit_verify(&k);
}

/* Returns the number of inherited locks. */
static size_t open_heir(uint64_t ancestor)
{
	const struct fs_op op = {FS_OP_SESSION_OPEN, .flags = FS_F_SUSPEND, .timeout_ms = 10000,
	                         .lock_session = ancestor};
	struct fs_lock lock;
	struct reader locks;
	size_t n = 0;

	ck_assert_int_eq(kit_do(&k, &op), 0);
	sessions[SILENT] = k.res.value;
	for (locks = reader_of(k.res.data, k.res.data_len); fs_lock_next(&locks, &lock);)
		n++;
	kit_verify(&k);
	return n;
}

START_TEST(test_a_suspended_session_repeats_its_replies_and_makes_no_new_change)
{
	ck_assert_int_eq(append(SILENT, 0, 0), 0);
	suspend();
	seqs[SILENT]--;
	ck_assert_int_eq(append(SILENT, 0, 0), 0);
	ck_assert_int_eq(append(SILENT, 0, 0), RFS_ESESSION);
	ck_assert_uint_eq(k.res.value, FS_CHANGE_NOT_MADE);
	ck_assert_uint_eq(kit_attr(&k, file).size, 1);
}
END_TEST

START_TEST(test_the_heir_keeps_a_lock_and_its_token)
{
	uint64_t token;

	ck_assert_int_eq(lock_byte(SILENT, 0, 0), 0);
	token = k.res.value;
	suspend();
	ck_assert_int_eq(lock_byte(OTHER, 1, 0), 0);
	ck_assert_uint_eq(open_heir(sessions[SILENT]), 1);
	ck_assert_int_eq(lock_byte(OTHER, 0, 0), -EAGAIN);
	ck_assert_int_eq(append(SILENT, FS_F_FENCED | FS_F_LOCK_BYTES, token), 0);
}
END_TEST

START_TEST(test_a_conflicting_grant_takes_all_locks_on_the_file)
{
	uint64_t token;

	ck_assert_int_eq(lock_byte(SILENT, 0, 0), 0);
	token = k.res.value;
	ck_assert_int_eq(lock_byte(SILENT, 5, 0), 0);
	suspend();
	ck_assert_int_eq(lock_byte(OTHER, 0, FS_F_LOCK_SHARED), 0);
	ck_assert_int_eq(unlock_all(OTHER), 0);
	ck_assert_uint_eq(open_heir(sessions[SILENT]), 0);
	ck_assert_int_eq(append(SILENT, FS_F_FENCED | FS_F_LOCK_BYTES, token), -ESTALE);
}
END_TEST

START_TEST(test_a_change_during_the_suspension_ends_the_lock)
{
	ck_assert_int_eq(lock_byte(SILENT, 0, 0), 0);
	suspend();
	ck_assert_int_eq(append(OTHER, 0, 0), 0);
	ck_assert_uint_eq(open_heir(sessions[SILENT]), 0);
}
END_TEST

START_TEST(test_the_suspension_grants_the_lock_to_a_waiting_request)
{
	ck_assert_int_eq(lock_byte(SILENT, 0, 0), 0);
	ck_assert_int_eq(lock_byte(OTHER, 0, FS_F_LOCK_WAIT), RFS_EWAITING);
	suspend();
	ck_assert_uint_eq(n_news, 1);
	ck_assert_int_eq(news[0].err, 0);
	ck_assert_uint_eq(open_heir(sessions[SILENT]), 0);
}
END_TEST

START_TEST(test_a_repeated_request_gets_the_same_heir)
{
	const uint64_t ancestor = sessions[SILENT];
	uint64_t heir;

	ck_assert_int_eq(lock_byte(SILENT, 0, 0), 0);
	suspend();
	ck_assert_uint_eq(open_heir(ancestor), 1);
	heir = sessions[SILENT];
	ck_assert_uint_eq(open_heir(ancestor), 1);
	ck_assert_uint_eq(sessions[SILENT], heir);
}
END_TEST

START_TEST(test_a_change_can_demand_that_its_file_has_a_name)
{
	ck_assert_int_eq(append(SILENT, FS_F_NAMED, 0), 0);
	ck_assert_int_eq(kit_unlink(&k, FS_ROOT_INO, "f"), 0);
	ck_assert_int_eq(append(SILENT, FS_F_NAMED, 0), RFS_EPRECONDITION);
	ck_assert_int_eq(append(SILENT, 0, 0), 0);
	ck_assert_uint_eq(k.res.attr.size, 2);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store suspension");
	TCase *tc = tcase_create("suspension");

	tcase_set_timeout(tc, 60);
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_a_suspended_session_repeats_its_replies_and_makes_no_new_change);
	tcase_add_test(tc, test_the_heir_keeps_a_lock_and_its_token);
	tcase_add_test(tc, test_a_conflicting_grant_takes_all_locks_on_the_file);
	tcase_add_test(tc, test_a_change_during_the_suspension_ends_the_lock);
	tcase_add_test(tc, test_the_suspension_grants_the_lock_to_a_waiting_request);
	tcase_add_test(tc, test_a_repeated_request_gets_the_same_heir);
	tcase_add_test(tc, test_a_change_can_demand_that_its_file_has_a_name);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
