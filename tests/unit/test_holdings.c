/* Tests the leader's table of cached objects, and its list of grants that a mount has not confirmed. */
#include <check.h>
#include <malloc.h>
#include <stdlib.h>
#include "../../src/replica/leases/holdings.h"
#include "../../src/replica/leases/unseen_grants.h"

#define MOUNTS  200u
#define OBJECTS 2000u

START_TEST(test_a_fleet_needs_less_than_a_byte_for_each_cached_object)
{
	static struct holdings mounts[MOUNTS];
	const size_t bytes_before = mallinfo2().uordblks;
	struct held_objects t = {0};

	for (unsigned m = 0; m < MOUNTS; m++)
		for (uint64_t number = 1; number <= OBJECTS; number++)
			ck_assert(holdings_add(&mounts[m], &t, number));
	ck_assert_uint_eq(held_objects_count(&t), OBJECTS);
	ck_assert_uint_eq(t.n_holdings, (uint64_t)MOUNTS * OBJECTS);
	ck_assert_uint_lt(mallinfo2().uordblks - bytes_before, (size_t)MOUNTS * OBJECTS);
	for (unsigned m = 0; m < MOUNTS; m++)
		ck_assert_uint_eq(holdings_clear(&mounts[m], &t), 0);
	held_objects_free(&t);
}
END_TEST

START_TEST(test_a_revoked_object_ends_with_its_last_holder_and_passes_on_no_holder)
{
	struct holdings a = {0}, b = {0};
	struct held_objects t = {0};
	struct held_object *o;

	ck_assert(holdings_add(&a, &t, 7) && holdings_add(&a, &t, 8) && holdings_add(&b, &t, 7));
	ck_assert(!holdings_add(&b, &t, 7));
	ck_assert_uint_eq(t.by_age->number, 8);
	o = held_objects_find(&t, 7);
	held_objects_set_revoked(&t, o);
	ck_assert_uint_eq(t.n_holdings, 1);
	ck_assert_uint_eq(holdings_remove(&a, &t, o), 0);
	ck_assert_uint_eq(holdings_clear(&b, &t), 1);
	ck_assert_ptr_null(held_objects_find(&t, 7));

	ck_assert(holdings_add(&b, &t, 9));
	ck_assert_uint_eq(t.n_slots, 2);
	ck_assert(!holdings_have(&a, held_objects_find(&t, 9)));
	ck_assert_uint_eq(holdings_clear(&a, &t) + holdings_clear(&b, &t), 0);
	held_objects_free(&t);
}
END_TEST

START_TEST(test_a_report_that_was_overtaken_is_not_believed)
{
	struct unseen_grants u = {0};

	unseen_grants_add(&u, 7, 5);
	unseen_grants_add(&u, 8, 6);
	ck_assert(unseen_grants_may_have(&u, 8, 5) && !unseen_grants_may_have(&u, 7, 5));
	unseen_grants_confirm(&u, 6);
	ck_assert(unseen_grants_may_have(&u, 8, 5) && !unseen_grants_may_have(&u, 8, 6));
	unseen_grants_free(&u);
}
END_TEST

START_TEST(test_a_mount_that_confirms_nothing_takes_little_memory_and_is_not_believed)
{
	struct unseen_grants u = {0};

	for (uint64_t serial = 1; serial <= 100000; serial++)
		unseen_grants_add(&u, serial, serial);
	ck_assert_uint_le(u.cap, 1024);
	ck_assert(unseen_grants_may_have(&u, 1, 0) && !unseen_grants_may_have(&u, 1, 100000));
	unseen_grants_free(&u);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("holdings");
	TCase *t = tcase_create("holdings");
	SRunner *r;
	int failed;

	tcase_add_test(t, test_a_fleet_needs_less_than_a_byte_for_each_cached_object);
	tcase_add_test(t, test_a_revoked_object_ends_with_its_last_holder_and_passes_on_no_holder);
	tcase_add_test(t, test_a_report_that_was_overtaken_is_not_believed);
	tcase_add_test(t,
	               test_a_mount_that_confirms_nothing_takes_little_memory_and_is_not_believed);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
