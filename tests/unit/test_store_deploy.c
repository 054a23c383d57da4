/* Tests the path patterns of `raftctl deploy`, and that the store executes all steps of a deployment or none. */
#include "../../src/model/deploy.h"
#include "../../src/store/names/dentry.h"
#include "past_kit.h"

#define N_OF(array)            (sizeof(array) / sizeof((array)[0]))
#define DIR(depth, name)       {FILE_STEP_PUT, FS_STR(name), depth, .mode = S_IFDIR | 0755}
#define FILE_(depth, name, at) {FILE_STEP_PUT, FS_STR(name), depth, S_IFREG, .ino = (at)}
#define REMOVE(at, name)       {FILE_STEP_REMOVE, FS_STR(name), .depth = (at)}
#define DEPLOY(...)                                                                                \
	deploy((struct file_step[]){__VA_ARGS__}, N_OF(((struct file_step[]){__VA_ARGS__})))

static void teardown(void)
{
	kit_close(&k);
}

static uint64_t stage(const char *path, const char *text)
{
	struct buf b = {0};

	file_step_put(&b, &(struct file_step){FILE_STEP_PUT, kit_str(path), .mode = S_IFREG | 0644,
	                                      .data = kit_str(text)});
	OK(RUN(FS_OP_STAGE, .txn = {b.data, (uint32_t)b.len}));
	buf_free(&b);
	return k.res.attr.ino;
}

/* Deploy to a directory that does not exist. The check for concurrent changes then passes, so only the steps are
 * tested. */
static int deploy(const struct file_step *steps, size_t n)
{
	struct buf b = {0};
	int rc;

	for (size_t i = 0; i < n; i++)
		file_step_put(&b, &steps[i]);
	rc = RUN(FS_OP_DEPLOY, .deploy = {FS_STR("app/none"), .steps = b.data, (uint32_t)b.len});
	buf_free(&b);
	return rc;
}

START_TEST(test_patterns_match_the_last_names_or_the_whole_path)
{
	static const struct {
		const char *pattern, *path;
		bool matches;
	} rows[] = {{"*.pid", "a/b.pid", true}, {"*.pid", "b.pidx", false}, {"*.pid", ".pid", true},
	            {"/a", "a", true},          {"/a", "b/a", false},       {"b/a", "c/b/a", true},
	            {"b/a", "cb/a", false},     {"b/a", "a", false},        {"/*", "a/b", false},
	            {"a/", "a", false},         {"a*b*c", "abxbcc", true},  {"a?", "a", false},
	            {"[a-c]x", "bx", true},     {"[!a-c]x", "bx", false},   {"[]]", "]", true},
	            {"[a", "[a", true},         {"[a-]", "-", true},        {"a*", "a", true}};

	for (size_t i = 0; i < N_OF(rows); i++)
		ck_assert_msg(deploy_excludes(kit_str(rows[i].pattern), kit_str(rows[i].path),
		                              false, &(uint64_t){0}) == rows[i].matches,
		              "%s and %s", rows[i].pattern, rows[i].path);
	ck_assert(deploy_excludes(FS_STR("x\0a/\0"), FS_STR("b/a"), true, &(uint64_t){0}));
}
END_TEST

START_TEST(test_a_wrong_step_prevents_the_steps_before_it)
{
	const uint64_t point = edit("app/a", "old"), a = stage("app/a", "new");

	OK(put("app/sub/x", "old"));
	ck_assert_int_eq(DEPLOY(DIR(0, "app"), FILE_(1, "a", a), FILE_(1, "b", a)), -EINVAL);
	ck_assert_int_eq(DEPLOY(DIR(0, "app"), FILE_(1, "a", a), REMOVE(1, "a")), -EINVAL);
	ck_assert_int_eq(DEPLOY(DIR(0, "app"), FILE_(1, "a", a), DIR(2, "below")), -EINVAL);
	ck_assert_int_eq(DEPLOY(DIR(0, "app"), FILE_(1, "a", a), REMOVE(1, "sub")),
	                 RFS_EPRECONDITION);
	ck_assert_int_eq(DEPLOY(DIR(0, "app"), FILE_(1, "a", a), REMOVE(1, "z")),
	                 RFS_EPRECONDITION);
	ck_assert_int_eq(DEPLOY(DIR(0, "app"), FILE_(1, "a", ino_of("app/sub/x"))),
	                 RFS_EPRECONDITION);
	ck_assert(get("app/a") == 0 && kit_data_is(&k, "old"));
	OK(DEPLOY(DIR(0, "app"), FILE_(1, "a", a), REMOVE(1, "sub"), REMOVE(2, "x")));
	ck_assert(get("app/a") == 0 && kit_data_is(&k, "new") && was(point, "app/a", "old"));
}
END_TEST

START_TEST(test_too_many_new_names_with_one_hash_are_refused)
{
	char name[16];

	k.s->limits.dentry_hash_mask = 1;
	for (unsigned i = 1; i < STORE_DENTRY_ORDINALS; i++) {
		(void)snprintf(name, sizeof(name), "app/%u", i);
		OK(put(name, ""));
	}
	ck_assert_int_eq(DEPLOY(DIR(0, "app"), DIR(1, "a"), DIR(1, "b")), -ENOSPC);
	OK(DEPLOY(DIR(0, "app"), DIR(1, "a")));
}
END_TEST

START_TEST(test_no_step_reaches_a_closed_directory_or_another_zone)
{
	OK(put("closed/file", "secret"));
	OK(put("shown/file", "text"));
	OK(grant("caller", ACCESS_WRITE, "app"));
	OK(grant("caller", ACCESS_WRITE, "other"));
	OK(grant("caller", ACCESS_READ, "shown"));
	OK(revoke_from("everyone", "/"));
	become("caller");
	ck_assert_int_eq(DEPLOY(DIR(0, "closed"), REMOVE(1, "file")), -EACCES);
	ck_assert_int_eq(DEPLOY(DIR(0, "shown"), REMOVE(1, "file")), -EACCES);
	ck_assert_int_eq(DEPLOY(DIR(0, "shown"), DIR(1, "new")), -EACCES);
	ck_assert_int_eq(DEPLOY(REMOVE(0, "app")), -EBUSY);
	ck_assert_int_eq(DEPLOY(DIR(0, "app"), FILE_(1, "a", stage("other/a", ""))),
	                 RFS_EPRECONDITION);
	OK(DEPLOY(DIR(0, "app"), FILE_(1, "a", stage("app/a", ""))));
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("store_deploy");
	TCase *tc = tcase_create("deploy");

	tcase_add_checked_fixture(tc, open_with_history, teardown);
	tcase_add_test(tc, test_patterns_match_the_last_names_or_the_whole_path);
	tcase_add_test(tc, test_a_wrong_step_prevents_the_steps_before_it);
	tcase_add_test(tc, test_too_many_new_names_with_one_hash_are_refused);
	tcase_add_test(tc, test_no_step_reaches_a_closed_directory_or_another_zone);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
