/* Tests the ring buffer that keeps the store's checksum after each of the latest log entries. */
#include "store_kit.h"
#include "../../src/replica/agreement/digests.h"

static struct digests ring; /* needs no reset, because each test runs in its own process */

static uint64_t change_and_record(struct kit *k, const char *name)
{
	struct store_digest now;

	(void)kit_mkdir(k, FS_ROOT_INO, name);
	digests_record(&ring, k->s);
	store_get_digest(k->s, &now);
	return now.value;
}

static bool has_digest(raft_index index, uint64_t wanted)
{
	uint64_t found = 0;

	if (!digests_find(&ring, index, &found))
		return false;
	ck_assert_uint_eq(found, wanted);
	return true;
}

START_TEST(test_a_digest_is_found_until_its_slot_is_used_again)
{
	struct kit k;
	uint64_t digest;
	raft_index index;

	kit_open_memory(&k);
	digest = change_and_record(&k, "a");
	index = store_applied(k.s).index;
	ck_assert(!has_digest(index + 1, 0));
	for (unsigned i = 0; i < DIGESTS_MAX; i++) {
		ck_assert(has_digest(index, digest));
		ck_assert_int_eq(kit_apply(&k, NULL), 0);
		digests_record(&ring, k.s);
	}
	ck_assert(!has_digest(index, digest));
	store_close(k.s);
}
END_TEST

START_TEST(test_entries_that_a_snapshot_has_skipped_have_no_digest)
{
	struct kit k;
	uint64_t digest;
	raft_index skipped;

	kit_open_memory(&k);
	(void)change_and_record(&k, "a");
	(void)kit_mkdir(&k, FS_ROOT_INO, "b");
	skipped = store_applied(k.s).index;
	digest = change_and_record(&k, "c");
	ck_assert(!has_digest(skipped, 0));
	ck_assert(has_digest(store_applied(k.s).index, digest));
	store_close(k.s);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("digests");
	TCase *t = tcase_create("digests");

	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_a_digest_is_found_until_its_slot_is_used_again);
	tcase_add_test(t, test_entries_that_a_snapshot_has_skipped_have_no_digest);
	suite_add_tcase(s, t);
	return kit_run(s);
}
