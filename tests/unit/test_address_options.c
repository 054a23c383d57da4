/* Tests how --listen and --advertise change a node's addresses. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include "../../src/config/address_options.h"
#include "../../src/config/page_address.h"

/* `before` and `after` are a node's addresses before and after the options are applied: the announced address, followed
 * by the listening address if that differs. No machine has an address in 192.0.2.0/24. */
static const struct {
	const char *before, *listen, *advertise;
	/* The expected addresses. For invalid options, this is instead the option that the error message must name. */
	const char *after;
} cases[] = {
        {"", "10.0.0.1", NULL, "10.0.0.1:7001"},
        {"", NULL, "192.0.2.7", "192.0.2.7:7001 0.0.0.0:7001"},
        {"", NULL, "192.0.2.7:7005", "192.0.2.7:7005 0.0.0.0:7005"},
        {"", "0.0.0.0", "192.0.2.7:7005", "192.0.2.7:7005 0.0.0.0:7001"},
        {"", "10.0.0.1:7002", "192.0.2.7", "192.0.2.7:7002 10.0.0.1:7002"},
        {"", "::", "fd00::7", "[fd00::7]:7001 [::]:7001"},
        {"", "10.0.0.1", "10.0.0.1", "10.0.0.1:7001"},
        {"10.0.0.1:7002", "10.0.0.2", NULL, "10.0.0.2:7002"},
        {"10.0.0.1:7002", NULL, "192.0.2.7", "192.0.2.7:7002 10.0.0.1:7002"},
        {"192.0.2.7:7002", NULL, "192.0.2.7", "192.0.2.7:7002 0.0.0.0:7002"},
        {"127.0.0.1:7002", NULL, "127.0.0.1", "127.0.0.1:7002"},
        {"192.0.2.7:7005 10.0.0.1:7001", "0.0.0.0", NULL, "192.0.2.7:7005 0.0.0.0:7001"},
        {"192.0.2.7:7005 10.0.0.1:7001", NULL, "192.0.2.8", "192.0.2.8:7005 10.0.0.1:7001"},
        {"192.0.2.7:7005 127.0.0.1:7001", NULL, "127.0.0.1:7001", "127.0.0.1:7001"},
        {"", "0.0.0.0", NULL, "--listen"},
        {"", "a b", "192.0.2.7", "--listen"},
        {"", NULL, "0.0.0.0", "--advertise"},
        {"", NULL, "", "--advertise"},
        {"", NULL, "192.0.2.7:0", "--advertise"},
};

static struct config_node parse_node(const char *text)
{
	struct config_node node = {.port = 7001};
	char announced[64] = "", listener[64] = "";

	(void)sscanf(text, "%63s %63s", announced, listener);
	(void)config_parse_endpoint(announced, node.host, &node.port);
	(void)config_parse_listen(listener, node.listen_host, &node.listen_port);
	return node;
}

START_TEST(test_the_options_give_the_expected_addresses)
{
	const struct address_options given = {cases[_i].listen, cases[_i].advertise};
	const struct config_node wanted = parse_node(cases[_i].after);
	struct config_node node = parse_node(cases[_i].before);
	struct rfs_err err = {0};
	const int rc = address_options_apply(given, &node, &err);

	if (cases[_i].after[0] == '-') {
		ck_assert_int_eq(rc, RFS_ECONFIG);
		ck_assert_ptr_eq(strstr(err.msg, cases[_i].after), err.msg);
		return;
	}
	ck_assert_int_eq(rc, 0);
	ck_assert_str_eq(node.host, wanted.host);
	ck_assert_uint_eq(node.port, wanted.port);
	ck_assert_str_eq(node.listen_host, wanted.listen_host);
	ck_assert_uint_eq(node.listen_port, wanted.listen_port);
}
END_TEST

START_TEST(test_the_api_is_announced_only_if_it_shares_the_listener)
{
	static const char *const hosts[][2] = {{"10.0.0.1", "192.0.2.7:2379"},
	                                       {"0.0.0.0", "192.0.2.7:2379"},
	                                       {"10.5.0.1", "10.5.0.1:2379"},
	                                       {"127.0.0.1", "127.0.0.1:2379"}};
	struct config_node node = parse_node("192.0.2.7:7005 10.0.0.1:7001");
	char address[CONFIG_PAGE_ADDRESS_BYTES];

	node.api_port = 2379;
	for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++) {
		(void)snprintf(node.api_host, sizeof(node.api_host), "%s", hosts[i][0]);
		config_api_address(&node, address);
		ck_assert_str_eq(address, hosts[i][1]);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("address_options");
	TCase *t = tcase_create("address_options");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_loop_test(t, test_the_options_give_the_expected_addresses, 0,
	                    sizeof(cases) / sizeof(cases[0]));
	tcase_add_test(t, test_the_api_is_announced_only_if_it_shares_the_listener);
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
