/* Tests the text of the file .raft/last_error in a mount. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../fuse/core/state/last_error.h"
#include "../../src/base/err.h"

static struct buf text;

static const struct client_info *two_nodes(void)
{
	static struct client_info c = {
	        .leader = 2,
	        .nodes = {{.id = 1, .host = "127.0.0.1", .port = 7001},
	                  {.id = 2, .host = "::1", .port = 7002}},
	        .node_up = {true, false},
	        .n_nodes = 2,
	        .last_error = "node 2 at [::1]:7002: connection refused",
	};

	return &c;
}

static bool says(const char *part)
{
	return memmem(text.data, text.len, part, strlen(part)) != NULL;
}

START_TEST(test_the_text_names_the_request_the_outcome_and_the_nodes)
{
	struct failed_request f = {.op = "write",
	                           .name = "color",
	                           .ino = 12,
	                           .pid = 77,
	                           .is_change = true,
	                           .code = RFS_ENOQUORUM,
	                           .timeout_ms = 10000};

	last_error_format(&text, &f, two_nodes());
	ck_assert(says(
	        "write of \"color\" (inode 12) for process 77: no answer within 10000 ms; the "
	        "change was certainly not made; tried node 1 at 127.0.0.1:7001 (connected), node 2 "
	        "at [::1]:7002 (not reachable, probably the leader); last error of the client: "
	        "node 2 at [::1]:7002: connection refused"));
	f.code = RFS_EUNKNOWN;
	last_error_format(&text, &f, two_nodes());
	ck_assert(says("may still be made"));
	f.is_change = false;
	f.code = RFS_ENOQUORUM;
	last_error_format(&text, &f, two_nodes());
	ck_assert(says("nothing was read"));
	f.code = RFS_ESESSION;
	last_error_format(&text, &f, two_nodes());
	ck_assert(says("session ended"));
}
END_TEST

START_TEST(test_a_refusal_names_the_right_and_the_path_on_one_line)
{
	struct failed_request f = {
	        .op = "open", .code = -EACCES, .right = "write", .where = FS_STR("/a\nb")};

	last_error_format(&text, &f, two_nodes());
	ck_assert(says("lacks the right write for \"/a\\nb\";") && !says("tried node"));
	f.right = NULL;
	last_error_format(&text, &f, two_nodes());
	ck_assert(says("the role of the mount's certificate"));
}
END_TEST

START_TEST(test_any_name_gives_one_line)
{
	struct failed_request f = {.op = "lookup", .name = "a\nb\x7f\xff", .code = RFS_ENOQUORUM};

	last_error_format(&text, &f, two_nodes());
	ck_assert(says("\"a\\nb\\x7f\\xff\""));
	ck_assert(memchr(text.data, '\n', text.len) == NULL);
}
END_TEST

START_TEST(test_only_missing_answers_are_reported)
{
	ck_assert(last_error_is_for(RFS_ENOQUORUM));
	ck_assert(last_error_is_for(RFS_EUNKNOWN));
	ck_assert(!last_error_is_for(-2));
	ck_assert(!last_error_is_for(0));
	ck_assert(!last_error_is_for(RFS_ESHUTDOWN));
	ck_assert(!last_error_is_for(RFS_EWAITING));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_last_error");
	TCase *t = tcase_create("last_error");
	SRunner *r;
	int failed;

	tcase_add_test(t, test_the_text_names_the_request_the_outcome_and_the_nodes);
	tcase_add_test(t, test_a_refusal_names_the_right_and_the_path_on_one_line);
	tcase_add_test(t, test_any_name_gives_one_line);
	tcase_add_test(t, test_only_missing_answers_are_reported);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
