/* Tests the check that `raftctl history off DIR` makes before it asks the cluster. */
#include "../../src/history/settings.h"
#include "past_kit.h"

static unsigned requests, moves_at;
static uint64_t from_dir, to_dir;

static void answer_op(void *, const struct fs_op *op, struct fs_result *res)
{
	if (++requests == moves_at)
		OK(kit_rename(&k, from_dir, "moving", to_dir, "moving", 0));
	(void)run(op);
	*res = k.res;
}

/* `_i / 2` requests precede the move, and `_i % 2` chooses its direction. */
START_TEST(test_a_directory_that_moves_during_the_check_causes_no_refusal)
{
	struct cluster cluster = cluster_of_answers(answer_op, NULL);
	uint64_t file, dirs[2];

	open_with_history();
	OK(put("app/a/file", "x"));
	OK(put("app/b/file", "x"));
	file = ino_of("app/a/file");
	dirs[0] = ino_of("app/a");
	dirs[1] = ino_of("app/b");
	from_dir = dirs[_i % 2];
	to_dir = dirs[1 - _i % 2];
	OK(kit_link(&k, file, kit_mkdir(&k, from_dir, "moving"), "link"));
	requests = 0;
	moves_at = (unsigned)_i / 2 + 1;
	OK(history_check_new_zone(&cluster, ino_of("app")));
	moves_at = 0;
	OK(kit_link(&k, file, FS_ROOT_INO, "outside"));
	ck_assert_int_eq(history_check_new_zone(&cluster, ino_of("app")), -EXDEV);
	cluster_drop_replies(&cluster);
	kit_close(&k);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("new_zone");
	TCase *tc = tcase_create("check");

	tcase_add_loop_test(tc, test_a_directory_that_moves_during_the_check_causes_no_refusal, 0,
	                    16);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
