/* Tests which mount options raftfs passes to the kernel through libfuse. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../fuse/kernel_mount.h"

#define COMMON "fsname=raftfs:demo,subtype=raftfs,max_read=1048576"

static int parse(struct mount_options *o, const char *list)
{
	char *argv[] = {"raftfs", "/mnt", "-o", (char *)list, NULL};

	return options_parse(o, 4, argv, true, NULL);
}

START_TEST(test_libfuse_gets_and_accepts_the_options_for_the_kernel)
{
	static const struct {
		const char *given;
		bool has_selinux;
		const char *passed;
	} cases[] = {
	        {"noatime,atime,ro,rw,nosymfollow,symfollow", true, ""},
	        {"dev,ro,noatime,suid,nosuid", true, ",ro,dev,noatime"},
	        {"context=u:r:t:s0,ro", true, ",ro,context=u:r:t:s0"},
	        {"fscontext=\"u:r:t:s0:c1,c2\",ro,defcontext=a\\b,rootcontext=\"x\"", true,
	         ",ro,fscontext=\"u:r:t:s0:c1\\,c2\",defcontext=a\\\\b,rootcontext=\"x\""},
	        {"context=\"u:r:t:s0:c1,ro,c2\"", false, ""},
	        {"x-note=\"a,ro\",X-mount.mkdir,user=anna,subdir=\"a,noexec,x-b\"", true, NULL},
	};
	static const struct fuse_lowlevel_ops ops;
	struct mount_options o;
	char *argv[] = {"raftfs", "-o", NULL, NULL};
	struct fuse_args args = FUSE_ARGS_INIT(3, argv);
	struct fuse_session *session;

	ck_assert_int_eq(parse(&o, cases[_i].given), 0);
	argv[2] = kernel_mount_options(&(struct kernel_mount){&o, "demo", "/mnt"},
	                               cases[_i].has_selinux);
	if (cases[_i].passed != NULL) {
		ck_assert_mem_eq(argv[2], COMMON, strlen(COMMON));
		ck_assert_str_eq(argv[2] + strlen(COMMON), cases[_i].passed);
	} else {
		ck_assert_str_eq(o.subdir, "\"a");
		ck_assert_uint_eq(o.flags, MS_NOSUID | MS_NODEV | MS_NOEXEC);
	}
	session = fuse_session_new(&args, &ops, sizeof(ops), NULL);
	ck_assert_ptr_nonnull(session);
	fuse_session_destroy(session);
	fuse_opt_free_args(&args);
	free(argv[2]);
	options_free(&o);
}
END_TEST

START_TEST(test_a_label_with_wrong_quotes_is_refused)
{
	static const char *const lists[] = {"context=", "context=\"\"", "context=\"a,ro",
	                                    "context=a\"", "context=\"a\"b"};
	struct mount_options o;

	ck_assert_int_eq(parse(&o, lists[_i]), -EINVAL);
	options_free(&o);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_kernel_mount");
	TCase *t = tcase_create("fuse_kernel_mount");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_loop_test(t, test_libfuse_gets_and_accepts_the_options_for_the_kernel, 0, 6);
	tcase_add_loop_test(t, test_a_label_with_wrong_quotes_is_refused, 0, 5);
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
