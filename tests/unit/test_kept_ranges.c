/* Tests the fcntl(2) locks that a client grants itself (src/client/caches/kept_ranges.h). No loop runs, so the test sees
 * each request in the outbox, and answers it. */
#include <errno.h>
#include "../../src/client/caches/cache.h"
#include "../../src/client/client_priv.h"
#include "client_kit.h"

#define INO       5u
#define EXCLUSIVE FS_F_LOCK_BYTES
#define SHARED    (FS_F_LOCK_BYTES | FS_F_LOCK_SHARED)

static struct kept_ranges kept;
static struct kept_terms terms;
static const struct client_locker newcomer = {.has_no_locks = true};

static void begin_with_right(uint32_t mode)
{
	kept = (struct kept_ranges){.requests = &client->requests, .index = 7};
	terms = (struct kept_terms){cache_new(1u << 20), .now_ms = 1000, .until_ms = 9000};
	cache_add_result(terms.cache, &(struct fs_op){FS_OP_UNLOCK, mode | FS_F_LEASED, .ino = INO},
	                 &(struct fs_result){.index = 7});
}

static void end_test(void)
{
	kept_ranges_clear(&kept);
	cache_free(terms.cache);
	req_drop_all(&client->requests);
}

static struct fs_op range_op(enum fs_op_kind kind, uint32_t mode, uint64_t owner, uint64_t offset,
                             uint64_t size)
{
	return (struct fs_op){kind, mode, INO, .lock_owner = owner, .lock = {offset, size}};
}

/* Returns the result of the request, or 1 if the leader must answer it. */
static int ask(struct fs_op op)
{
	struct fs_result res;

	return kept_ranges_answer(&kept, &terms, &op, &newcomer, &res) ? res.err : 1;
}

/* Do a turn, and answer the first request that the client has made itself. Returns that; FS_OP_NONE: there is none. */
static struct fs_op answer_next(int err)
{
	struct client_req *r;
	struct fs_op op;

	kept_ranges_work(&kept, &terms);
	DL_SEARCH_SCALAR(client->requests.lists[REQ_OUTBOX], r, owner, REQ_CLAIMS_LOCK);
	if (r == NULL)
		return (struct fs_op){FS_OP_NONE};
	op = *r->op;
	req_drop(r);
	kept_ranges_take_result(&kept, &terms, &op, err);
	return op;
}

static void submit_exclusive(struct got *g, uint64_t owner)
{
	const struct fs_op op = range_op(FS_OP_LOCK, EXCLUSIVE, owner, 0, 10);
	struct client_req *r = client_submit(client, &op, LONG_MS, on_answer, g);

	*g = (struct got){0};
	client_set_has_no_locks(r);
	req_move(r, REQ_OUTBOX);
}

static void lock_under_cover(uint64_t owner)
{
	struct got g;

	submit_exclusive(&g, owner);
	ck_assert_uint_eq(answer_next(0).flags, FS_F_LOCK_BYTES | FS_F_COVER);
	kept_ranges_work(&kept, &terms);
	ck_assert_uint_eq(g.calls, 1);
	ck_assert_int_eq(g.err, 0);
}

START_TEST(test_a_recall_claims_each_part_of_a_converted_range_before_it_releases_the_cover)
{
	const uint64_t wanted[][3] = {{EXCLUSIVE, 0, 2}, {EXCLUSIVE, 6, 4}, {SHARED, 2, 2}};

	begin_with_right(EXCLUSIVE);
	lock_under_cover(1);
	ck_assert_int_eq(ask(range_op(FS_OP_LOCK, SHARED, 1, 2, 4)), 0);
	ck_assert_int_eq(ask(range_op(FS_OP_UNLOCK, EXCLUSIVE, 1, 4, 2)), 0);
	ck_assert_int_eq(ask(range_op(FS_OP_LOCK, SHARED, 2, 5, 2)), -EAGAIN);
	kept_ranges_note_drop(&kept, &terms, object_of_all_ranges(INO));
	for (size_t i = 0; i < 3; i++) {
		const struct fs_op claim = answer_next(0);

		ck_assert_uint_eq(claim.flags, wanted[i][0] | FS_F_LEASED);
		ck_assert_uint_eq(claim.lock.offset, wanted[i][1]);
		ck_assert_uint_eq(claim.lock.size, wanted[i][2]);
	}
	ck_assert_int_eq(answer_next(0).kind, FS_OP_UNLOCK);
	ck_assert(kept_ranges_are_recalling(&kept));
	ck_assert_int_eq(answer_next(0).kind, FS_OP_NONE);
	ck_assert(!kept_ranges_are_recalling(&kept));
	end_test();
}
END_TEST

START_TEST(test_an_idle_cover_is_released_and_the_right_stays)
{
	begin_with_right(EXCLUSIVE);
	lock_under_cover(1);
	ck_assert_int_eq(ask(range_op(FS_OP_UNLOCK, EXCLUSIVE, 1, 0, 0)), 0);
	ck_assert_int_eq(answer_next(0).kind, FS_OP_NONE);
	terms.now_ms = kept_ranges_due_ms(&kept, &terms);
	ck_assert_uint_le(terms.now_ms, 1100);
	ck_assert_int_eq(answer_next(0).kind, FS_OP_UNLOCK);
	ck_assert_int_eq(answer_next(0).kind, FS_OP_NONE);
	lock_under_cover(2);
	end_test();
}
END_TEST

START_TEST(test_shared_locks_do_not_keep_a_cover)
{
	begin_with_right(EXCLUSIVE);
	lock_under_cover(1);
	ck_assert_int_eq(ask(range_op(FS_OP_UNLOCK, EXCLUSIVE, 1, 0, 0)), 0);
	for (terms.now_ms = 1010; terms.now_ms <= 1100; terms.now_ms += 10) {
		ck_assert_int_eq(ask(range_op(FS_OP_LOCK, SHARED, 1, 0, 0)), 0);
		ck_assert_int_eq(ask(range_op(FS_OP_UNLOCK, SHARED, 1, 0, 0)), 0);
	}
	ck_assert_int_eq(answer_next(0).kind, FS_OP_UNLOCK);
	end_test();
}
END_TEST

START_TEST(test_after_a_refused_cover_the_request_goes_to_the_leader)
{
	const struct fs_op op = range_op(FS_OP_LOCK, EXCLUSIVE, 1, 0, 10);
	struct got g;

	begin_with_right(EXCLUSIVE);
	submit_exclusive(&g, 1);
	ck_assert_int_eq(answer_next(-EAGAIN).kind, FS_OP_LOCK);
	ck_assert(!kept_ranges_may_send(&kept, &terms, &op));
	ck_assert_int_eq(answer_next(0).kind, FS_OP_UNLOCK);
	ck_assert_int_eq(answer_next(0).kind, FS_OP_NONE);
	ck_assert(kept_ranges_may_send(&kept, &terms, &op));
	ck_assert_uint_eq(g.calls, 0);
	end_test();
}
END_TEST

START_TEST(test_a_write_without_an_answer_ends_the_cover)
{
	const struct fs_op write = {FS_OP_WRITE, .ino = INO};
	struct client_req *r;
	struct got g;

	begin_with_right(EXCLUSIVE);
	lock_under_cover(1);
	r = client_submit(client, &write, LONG_MS, on_answer, &g);
	client_bind_to_session(r);
	req_number(r, 3);
	r->maybe = true;
	ck_assert_int_eq(ask(range_op(FS_OP_UNLOCK, EXCLUSIVE, 1, 0, 0)), 1);
	client_cancel(r);
	ck_assert_int_eq(ask(range_op(FS_OP_UNLOCK, EXCLUSIVE, 1, 0, 0)), 1);
	ck_assert_uint_eq(answer_next(0).flags, EXCLUSIVE | FS_F_LEASED);
	end_test();
}
END_TEST

START_TEST(test_the_shared_right_allows_only_a_limited_number_of_shared_locks)
{
	uint64_t n = 0;

	begin_with_right(SHARED);
	ck_assert_int_eq(ask(range_op(FS_OP_LOCK, EXCLUSIVE, 1, 0, 1)), 1);
	while (n < 1000 && ask(range_op(FS_OP_LOCK, SHARED, 1, 2 * n, 1)) == 0)
		n++;
	ck_assert_uint_eq(n, 64);
	end_test();
}
END_TEST

/* Rule K7 of docs/internals/leases.md. */
START_TEST(test_after_the_cache_lease_a_read_waits_for_the_claim_of_its_lock)
{
	const struct fs_op read = {FS_OP_READ, .ino = INO}, other = {FS_OP_READ, .ino = INO + 1};
	struct client_lease lease = client->lease;

	begin_with_right(SHARED);
	ck_assert_int_eq(ask(range_op(FS_OP_LOCK, SHARED, 1, 0, 10)), 0);
	lease.ranges = kept;
	lease.cache = terms.cache;
	lease.until_ms = UINT64_MAX;
	ck_assert(lease_may_send(&lease, &read));
	lease.until_ms = 0;
	ck_assert(!lease_may_send(&lease, &read));
	ck_assert(lease_may_send(&lease, &other));
	end_test();
}
END_TEST

int main(void)
{
	Suite *s = suite_create("kept ranges");
	TCase *t = add_tcase(s, "ranges", setup_started);

	tcase_add_test(
	        t,
	        test_a_recall_claims_each_part_of_a_converted_range_before_it_releases_the_cover);
	tcase_add_test(t, test_an_idle_cover_is_released_and_the_right_stays);
	tcase_add_test(t, test_shared_locks_do_not_keep_a_cover);
	tcase_add_test(t, test_after_a_refused_cover_the_request_goes_to_the_leader);
	tcase_add_test(t, test_a_write_without_an_answer_ends_the_cover);
	tcase_add_test(t, test_the_shared_right_allows_only_a_limited_number_of_shared_locks);
	tcase_add_test(t, test_after_the_cache_lease_a_read_waits_for_the_claim_of_its_lock);
	return run_suite(s);
}
