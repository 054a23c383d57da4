/* Tests the modes and owners that a node chooses for new keys. */
#include <check.h>
#include <unistd.h>
#include "../../src/api/methods/new_keys.h"
#include "../../src/model/etcd.h"

static struct config config = {.key_mode = 0600, .key_uid = CONFIG_NO_ID, .key_gid = CONFIG_NO_ID};

static struct fs_op choose_modes(enum etcd_step_kind kind)
{
	struct fs_op op = {.kind = FS_OP_ETCD_CHANGE};
	struct buf steps = {0};

	etcd_step_put(&steps, &(struct etcd_step){kind, .range.key = FS_STR("a")});
	op.etcd.steps = steps.data;
	op.etcd.steps_len = (uint32_t)steps.len;
	new_keys_set_modes(&op, &config);
	buf_free(&steps);
	return op;
}

START_TEST(test_with_tls_private_keys_belong_to_root_and_not_to_the_user_of_the_node)
{
	const uid_t before = geteuid(), user = before != 0 ? before : 7;

	ck_assert_int_eq(seteuid(user), 0);
	ck_assert_uint_eq(choose_modes(ETCD_PUT).etcd.uid, user);
	config.tls.on = true;
	ck_assert_uint_eq(choose_modes(ETCD_PUT).etcd.uid, 0);
	ck_assert_int_eq(seteuid(before), 0);
}
END_TEST

START_TEST(test_only_a_put_has_a_mode)
{
	ck_assert_uint_eq(choose_modes(ETCD_PUT).etcd.mode, 0600);
	ck_assert_uint_eq(choose_modes(ETCD_DELETE).etcd.mode, 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("api_new_keys");
	SRunner *runner = srunner_create(s);
	TCase *tc = tcase_create("modes");
	int failed;

	tcase_add_test(tc,
	               test_with_tls_private_keys_belong_to_root_and_not_to_the_user_of_the_node);
	tcase_add_test(tc, test_only_a_put_has_a_mode);
	suite_add_tcase(s, tc);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? 0 : 1;
}
