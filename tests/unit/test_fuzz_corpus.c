/* Repeats the inputs with which the fuzzers fuzz_apply and fuzz_node have found errors, and those
 * from which fuzz_api_conn starts. Also tries requests that are too long, and random log entries.
 * Unlike the fuzzers, it needs no clang. */
#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../support/any_op.h"
#include "../support/apply_any.h"
#include "../support/echo_api.h"
#include "../support/node_any.h"
#include "../support/rng.h"

static void replay_file(const char *corpus, const char *name,
                        void (*run)(const uint8_t *data, size_t size))
{
	static uint8_t bytes[1 << 16];
	char path[512];
	size_t n;
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s/%s", corpus, name);
	f = fopen(path, "rb");
	ck_assert_ptr_nonnull(f);
	n = fread(bytes, 1, sizeof(bytes), f);
	ck_assert(n > 0 && feof(f));
	(void)fclose(f);
	/* if the process aborts, the last printed path is the input that caused it */
	(void)fprintf(stderr, "%s\n", path);
	run(bytes, n);
}

static void replay_all(const char *corpus, void (*run)(const uint8_t *data, size_t size))
{
	DIR *d = opendir(corpus);
	const struct dirent *e;
	unsigned n = 0;

	ck_assert_msg(d != NULL, "%s: run this in the top directory of the sources", corpus);
	while ((e = readdir(d)) != NULL) {
		if (e->d_name[0] == '.')
			continue;
		replay_file(corpus, e->d_name, run);
		n++;
	}
	(void)closedir(d);
	ck_assert_uint_gt(n, 0);
}

START_TEST(test_entries_that_once_failed_give_equal_stores)
{
	replay_all("tests/fuzz/corpus/fuzz_apply", apply_any);
}
END_TEST

START_TEST(test_connections_of_the_api_leave_nothing_behind)
{
	replay_all("tests/fuzz/corpus/fuzz_api_conn", echo_api_run_bytes);
}
END_TEST

START_TEST(test_frames_that_once_stopped_a_node_no_longer_do)
{
	replay_all("tests/fuzz/corpus/fuzz_node", node_any);
	node_any_end();
}
END_TEST

START_TEST(test_a_request_that_is_too_long_is_refused_and_others_go_on)
{
	static char bytes[3 << 20];
	const struct fs_str name = {bytes, sizeof(bytes)}, key = FS_STR("key");
	const struct {
		struct fs_op op;
		int rc;
	} wrong[] = {
	        {{.kind = FS_OP_PUT, .put = {.path = name}}, -ENAMETOOLONG},
	        {{.kind = FS_OP_RENAME,
	          .entry = {.parent = 1, .new_parent = 1, .name = key, .new_name = name}},
	         -ENAMETOOLONG},
	        {{.kind = FS_OP_PUT,
	          .put = {.path = key, .data = bytes, .data_len = sizeof(bytes)}},
	         -EFBIG},
	        {{.kind = FS_OP_LOOKUP, .entry = {.parent = 1, .name = name}}, -ENAMETOOLONG},
	        {{.kind = FS_OP_GETXATTR,
	          .ino = 1,
	          .xattr = {.name = key, .value = bytes, .value_len = sizeof(bytes)}},
	         -EFBIG},
	};

	memset(bytes, 'x', sizeof(bytes));
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		ck_assert_int_eq(node_any_call(&wrong[i].op).err, wrong[i].rc);
		ck_assert_int_eq(
		        node_any_call(&(struct fs_op){.kind = FS_OP_PUT, .put = {.path = key}}).err,
		        0);
	}
	node_any_end();
}
END_TEST

START_TEST(test_random_entries_give_equal_stores)
{
	static uint8_t bytes[1 + 100 * ANY_RECORD_BYTES];

	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct rng rng = {seed};

		for (size_t i = 0; i < sizeof(bytes); i++) {
			size_t at = i % ANY_RECORD_BYTES;
			uint64_t mask =
			        at == 1 || at == 2 ? UINT64_MAX : rng_next(&rng) & rng_next(&rng);

			bytes[i] = (uint8_t)(rng_next(&rng) & mask);
		}
		apply_any(bytes, sizeof(bytes));
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuzz_corpus");
	TCase *t = tcase_create("corpus");
	SRunner *r;
	int failed;

	tcase_add_test(t, test_entries_that_once_failed_give_equal_stores);
	tcase_add_test(t, test_connections_of_the_api_leave_nothing_behind);
	tcase_add_test(t, test_frames_that_once_stopped_a_node_no_longer_do);
	tcase_add_test(t, test_a_request_that_is_too_long_is_refused_and_others_go_on);
	tcase_add_test(t, test_random_entries_give_equal_stores);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
