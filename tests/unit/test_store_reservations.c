/* Tests reservations of flock(2) locks in the state machine. After an unlock, a mount may keep the lock cached, and
 * grant it again without asking the leader. If that mount stops answering, one of its processes may hold the lock. So
 * the leader reserves the lock for the mount, and other clients must wait. */
#include "lock_kit.h"
#include "../../src/store/footprint.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/sessions/lock_table.h"
#include "../support/engine_mem.h"

#define KEEPER 0u /* sessions */
#define OTHER  1u
#define OWNER  7u

static uint64_t file, token;

static int lock_as(size_t who, uint32_t flags)
{
	return as(who, &(struct fs_op){.kind = FS_OP_LOCK,
	                               .flags = flags,
	                               .ino = file,
	                               .lock_owner = OWNER,
	                               .lock_token = (flags & FS_F_LEASED) != 0 ? token : 0});
}

static int unlock_as(size_t who, uint32_t flags)
{
	const struct fs_op op = {FS_OP_UNLOCK, flags, file, .lock_owner = OWNER};

	return as(who, &op);
}

static int write_with_token(size_t who)
{
	const struct fs_op op = {FS_OP_WRITE,         FS_F_FENCED,         file,
	                         .lock_owner = OWNER, .lock_token = token, .write = {0, "x", 1}};

	return as(who, &op);
}

static int do_as_leader(const struct fs_op *op)
{
	int err = kit_do(&k, op);

	kit_verify(&k);
	return err;
}

static int reserve(void)
{
	return do_as_leader(&(struct fs_op){FS_OP_LOCK_RESERVE, .ino = file, .lock_token = token});
}

static void end_reservations(size_t who)
{
	const struct fs_op op = {FS_OP_LOCK_RESERVE, FS_F_LOCK_UNDO, .session = sessions[who]};

	ck_assert_int_eq(do_as_leader(&op), 0);
}

static void end_session(size_t who)
{
	const struct fs_op op = {FS_OP_SESSION_EXPIRE, .session = sessions[who]};

	ck_assert_int_eq(do_as_leader(&op), 0);
}

static void let_lock_stay(void)
{
	ck_assert_int_eq(lock_as(KEEPER, 0), 0);
	ck_assert_int_eq(unlock_as(KEEPER, FS_F_LEASED), 0);
	token = k.pos.index;
}

static void raise_version(void)
{
	k.pos.index++;
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err), 0);
}

static void setup(void)
{
	k = (struct kit){.time_ns = 1000};
	kit_open_opts(&k,
	              &(struct store_opts){.open_engine = engine_mem_open, .on_lock = note_news});
	open_sessions();
	file = kit_file(&k, FS_ROOT_INO, "f");
	n_news = 0;
}

static void teardown(void)
{
	kit_close(&k);
}

static void reserve_and_let_other_wait(void)
{
	raise_version();
	let_lock_stay();
	ck_assert_int_eq(reserve(), 0);
	ck_assert_int_eq(lock_as(OTHER, FS_F_LOCK_SHARED), -EAGAIN);
	ck_assert_int_eq(lock_as(OTHER, FS_F_LOCK_SHARED | FS_F_LOCK_WAIT), RFS_EWAITING);
}

static void check_other_has_lock(void)
{
	ck_assert_uint_eq(n_news, 1);
	ck_assert_uint_eq(news[0].session, sessions[OTHER]);
	ck_assert_int_eq(news[0].err, 0);
}

START_TEST(test_a_claim_replaces_the_reservation_and_keeps_its_token)
{
	reserve_and_let_other_wait();
	ck_assert_int_eq(write_with_token(KEEPER), 0);
	ck_assert_int_eq(write_with_token(OTHER), -ESTALE);
	ck_assert_int_eq(lock_as(OTHER, FS_F_LEASED), -ESTALE);
	ck_assert_int_eq(lock_as(KEEPER, FS_F_LEASED), 0);
	end_reservations(KEEPER);
	ck_assert_int_eq(write_with_token(KEEPER), 0);
	ck_assert_uint_eq(n_news, 0);
	ck_assert_int_eq(unlock_as(KEEPER, 0), 0);
	check_other_has_lock();
}
END_TEST

START_TEST(test_a_shared_claim_lets_shared_requests_in)
{
	reserve_and_let_other_wait();
	ck_assert_int_eq(lock_as(KEEPER, FS_F_LEASED | FS_F_LOCK_SHARED), 0);
	check_other_has_lock();
}
END_TEST

START_TEST(test_the_leader_ends_the_reservations_of_one_session)
{
	reserve_and_let_other_wait();
	end_reservations(OTHER);
	ck_assert_int_eq(as(KEEPER, &(struct fs_op){FS_OP_UNLOCK, .ino = file}), 0);
	ck_assert_uint_eq(n_news, 0);
	end_reservations(KEEPER);
	check_other_has_lock();
	ck_assert_int_eq(write_with_token(KEEPER), -ESTALE);
	ck_assert_int_eq(lock_as(KEEPER, FS_F_LEASED), -ESTALE);
}
END_TEST

START_TEST(test_a_reservation_ends_with_its_session)
{
	reserve_and_let_other_wait();
	end_session(KEEPER);
	check_other_has_lock();
}
END_TEST

START_TEST(test_a_reservation_does_not_block_its_own_mount)
{
	raise_version();
	let_lock_stay();
	ck_assert_int_eq(reserve(), 0);
	ck_assert_int_eq(lock_as(KEEPER, 0), 0);
	ck_assert_uint_eq(store_locks_count(k.s), 1);
}
END_TEST

START_TEST(test_a_late_reservation_locks_nothing)
{
	raise_version();
	let_lock_stay();
	ck_assert_int_eq(lock_as(OTHER, 0), 0);
	ck_assert_int_eq(unlock_as(OTHER, FS_F_LEASED), 0);
	ck_assert_int_eq(reserve(), -ESTALE);
	let_lock_stay();
	end_session(KEEPER);
	ck_assert_int_eq(reserve(), 0);
	ck_assert_uint_eq(store_locks_count(k.s), 0);
	ck_assert(!store_lock_stays(k.s, file, token));
}
END_TEST

START_TEST(test_an_unlock_of_version_1_records_no_keeper)
{
	struct store_staying_lock lock;

	let_lock_stay();
	ck_assert_int_eq(reserve(), -EINVAL);
	raise_version();
	ck_assert(store_get_staying_lock(k.s, file, &lock));
	ck_assert_uint_eq(lock.keeper, 0);
	ck_assert_int_eq(reserve(), -ESTALE);
	ck_assert_int_eq(lock_as(KEEPER, FS_F_LEASED), 0);
}
END_TEST

START_TEST(test_a_claim_succeeds_although_its_session_has_too_many_locks)
{
	struct lock_holder *h;

	raise_version();
	let_lock_stay();
	ck_assert_int_eq(reserve(), 0);
	h = lock_holder_find(k.s, sessions[KEEPER]);
	h->n += STORE_LOCKS_SESSION_MAX;
	ck_assert_int_eq(lock_as(KEEPER, FS_F_LEASED), 0);
	ck_assert_int_eq(lock_as(KEEPER, FS_F_LOCK_BYTES), -ENOLCK);
	h->n -= STORE_LOCKS_SESSION_MAX;
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_reservations");
	TCase *t = tcase_create("store_reservations");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_a_claim_replaces_the_reservation_and_keeps_its_token);
	tcase_add_test(t, test_a_shared_claim_lets_shared_requests_in);
	tcase_add_test(t, test_the_leader_ends_the_reservations_of_one_session);
	tcase_add_test(t, test_a_reservation_ends_with_its_session);
	tcase_add_test(t, test_a_reservation_does_not_block_its_own_mount);
	tcase_add_test(t, test_a_late_reservation_locks_nothing);
	tcase_add_test(t, test_an_unlock_of_version_1_records_no_keeper);
	tcase_add_test(t, test_a_claim_succeeds_although_its_session_has_too_many_locks);
	suite_add_tcase(s, t);
	return kit_run(s);
}
