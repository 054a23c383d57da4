/* Tests when a mount reads ahead (fuse/core/open_files/read_ahead.h). */
#include <check.h>
#include <stdlib.h>
#include "../../fuse/core/open_files/read_ahead.h"

#define KIB 1024ull
#define MIB (KIB * KIB)

struct reader_model {
	struct read_ahead ahead;
	uint64_t room, ms_per_read;
	bool loses_cache;
	uint64_t now_ms, cached_from, cached_until;
	uint64_t requests, bytes;
};

static void read_at(struct reader_model *m, uint64_t offset, uint64_t size)
{
	read_ahead_note_read(&m->ahead, offset, size, m->now_ms);
	if (m->loses_cache || offset < m->cached_from || offset + size > m->cached_until) {
		if (read_ahead_is_due(&m->ahead))
			size = read_ahead_choose(&m->ahead, m->room, m->now_ms);
		m->cached_from = offset;
		m->cached_until = offset + size;
		m->requests++;
		m->bytes += size;
	}
	m->now_ms += m->ms_per_read;
}

static struct reader_model read_20_mib(struct reader_model m, uint64_t size)
{
	for (uint64_t offset = 0; offset < 20 * MIB; offset += size)
		read_at(&m, offset, size);
	return m;
}

START_TEST(test_a_sequential_reader_soon_gets_a_mib_with_each_request)
{
	const uint64_t sizes[] = {64 * KIB, 100000, 128 * KIB};
	const struct reader_model m =
	        read_20_mib((struct reader_model){.room = 8 * MIB, .ms_per_read = 1}, sizes[_i]);

	ck_assert_uint_le(m.requests, 25);
}
END_TEST

START_TEST(test_random_reads_fetch_only_their_own_bytes)
{
	const uint64_t sizes[] = {4 * KIB, 64 * KIB, 300 * KIB}, reads_in_a_row[] = {60, 4, 2};
	struct reader_model m = {.room = 8 * MIB};

	for (uint64_t place = 20; place > 0; place--)
		for (uint64_t i = 0; i < reads_in_a_row[_i]; i++)
			read_at(&m, place * MIB + i * sizes[_i], sizes[_i]);
	ck_assert_uint_eq(m.bytes, 20 * reads_in_a_row[_i] * sizes[_i]);
}
END_TEST

START_TEST(test_nothing_is_read_ahead_on_a_slow_link_or_without_a_cache)
{
	const struct reader_model models[] = {{.room = 8 * MIB, .ms_per_read = 4000}, {.room = 0}};

	ck_assert_uint_eq(read_20_mib(models[_i], 128 * KIB).requests, 160);
}
END_TEST

START_TEST(test_a_cache_that_loses_the_bytes_wastes_little)
{
	const struct reader_model m =
	        read_20_mib((struct reader_model){.room = 8 * MIB, .loses_cache = true}, 128 * KIB);

	ck_assert_uint_le(m.bytes, 22 * MIB);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_read_ahead");
	TCase *c = tcase_create("fuse_read_ahead");
	SRunner *runner = srunner_create(s);
	int failed;

	tcase_add_loop_test(c, test_a_sequential_reader_soon_gets_a_mib_with_each_request, 0, 3);
	tcase_add_loop_test(c, test_random_reads_fetch_only_their_own_bytes, 0, 3);
	tcase_add_loop_test(c, test_nothing_is_read_ahead_on_a_slow_link_or_without_a_cache, 0, 2);
	tcase_add_test(c, test_a_cache_that_loses_the_bytes_wastes_little);
	suite_add_tcase(s, c);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
