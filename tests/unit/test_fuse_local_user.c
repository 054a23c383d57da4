/* Tests which permissions a mode or an access control list gives to a user of the mount's host. */
#include <unistd.h>
#include "../../fuse/core/state/local_user.h"
#include "acl_kit.h"

enum { OWNER = 1, USER = 2, FILE_GROUP = 10, TEAM = 11, OTHER_GROUP = 12, UNKNOWN = 0 };

static const struct {
	const char *list;
	uint32_t mode, uid, supplementary;
	bool may;
} cases[] = {
        {NULL, 0500, OWNER, OTHER_GROUP, true},
        {NULL, 0455, OWNER, FILE_GROUP, false},
        {NULL, 0750, USER, FILE_GROUP, true},
        {NULL, 0750, USER, OTHER_GROUP, false},
        {NULL, 0750, USER, UNKNOWN, false},
        {NULL, 0705, USER, FILE_GROUP, false},
        {NULL, 0705, USER, OTHER_GROUP, true},
        {NULL, 0705, USER, UNKNOWN, false},
        {NULL, 0755, USER, UNKNOWN, true},
        {NULL, 0711, USER, OTHER_GROUP, false},
        {"u::rwx,u:2:r-x,g::---,m::r-x,o::---", 0750, USER, OTHER_GROUP, true},
        {"u::rwx,u:2:r-x,g::---,m::r--,o::r-x", 0745, USER, OTHER_GROUP, false},
        {"u::rwx,u:2:---,g::r-x,m::r-x,o::r-x", 0755, USER, FILE_GROUP, false},
        {"u::rwx,u:3:r-x,g::---,m::r-x,o::---", 0750, USER, FILE_GROUP, false},
        {"u::rwx,g::---,g:11:r-x,m::r-x,o::---", 0750, USER, TEAM, true},
        {"u::rwx,g::r-x,g:11:---,m::r-x,o::r-x", 0755, USER, TEAM, false},
        {"u::rwx,g::r-x,g:11:---,m::r-x,o::r-x", 0755, USER, UNKNOWN, false},
        {"u::rwx,g::r--,g:2:--x,m::r-x,o::r-x", 0755, USER, FILE_GROUP, false},
        {"u::rwx,g::---,g:2:r-x,m::r-x,o::---", 0750, USER, FILE_GROUP, true},
};

START_TEST(test_a_user_may_list_a_directory_only_if_linux_allows_it)
{
	const struct fs_attr dir = {
	        .mode = S_IFDIR | cases[_i].mode, .uid = OWNER, .gid = FILE_GROUP};
	const struct acl list = acl_kit_of(cases[_i].list != NULL ? cases[_i].list : "");
	struct local_user user = {.uid = cases[_i].uid,
	                          .gid = cases[_i].uid,
	                          .has_groups = cases[_i].supplementary != UNKNOWN};

	if (user.has_groups)
		buf_put(&user.groups, &cases[_i].supplementary, sizeof(uint32_t));
	ck_assert_int_eq(local_user_may(&user, &dir, &list, R_OK | X_OK), cases[_i].may);
	buf_free(&user.groups);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_local_user");
	TCase *t = tcase_create("local_user");
	SRunner *r;
	int failed;

	tcase_add_loop_test(t, test_a_user_may_list_a_directory_only_if_linux_allows_it, 0,
	                    (int)(sizeof(cases) / sizeof(cases[0])));
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
