/* Tests connections to host names while the resolver is slow, hangs or fails. This program has its
 * own getaddrinfo(3), and asks no name server. */
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../src/base/network/local_host.h"
#include "../support/netbed.h"

#define CONNECT_MS 500u

/* ---- the resolver ---- */

static atomic_int queries;
static atomic_int error;    /* the error with which a lookup of the host name "node" fails, or 0 */
static atomic_bool is_down; /* while this is set, a lookup of the host name "node" hangs */

struct address {
	struct addrinfo info;
	struct sockaddr_in in;
};

/* The C library's declarations use reserved names for the parameters.
 * NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

/* The test's resolver. Every host name resolves to 127.0.0.1; the name "two" resolves to 127.0.0.2 first. */
int getaddrinfo(const char *name, const char *, const struct addrinfo *, struct addrinfo **result)
{
	const bool is_node = strcmp(name, "node") == 0;
	const unsigned n = strcmp(name, "two") == 0 ? 2 : 1;
	struct address *list;

	queries++;
	if (strcmp(name, "slow") == 0)
		(void)usleep(2 * CONNECT_MS * 1000);
	while (strncmp(name, "hangs", 5) == 0 || (is_node && is_down))
		(void)usleep(10000);
	if (is_node && error != 0)
		return error;
	list = calloc(n, sizeof(*list));
	for (unsigned i = 0; i < n; i++) {
		list[i].in = (struct sockaddr_in){.sin_family = AF_INET,
		                                  .sin_addr = {htonl(INADDR_LOOPBACK + n - 1 - i)}};
		list[i].info = (struct addrinfo){.ai_family = AF_INET,
		                                 .ai_socktype = SOCK_STREAM,
		                                 .ai_addrlen = sizeof(list[i].in),
		                                 .ai_addr = (struct sockaddr *)&list[i].in,
		                                 .ai_next = i + 1 < n ? &list[i + 1].info : NULL};
	}
	*result = &list->info;
	return 0;
}

void freeaddrinfo(struct addrinfo *list)
{
	free(list);
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

static void setup(void)
{
	bed_setup();
	bed.limits.connect_timeout_ms = CONNECT_MS;
	queries = 0;
}

/* Returns 0 if the connection becomes ready, and otherwise its error. */
static int connect_to(const char *host)
{
	const struct end *d = bed_dial_to(host, bed.port, 1);

	BED_UNTIL(d->ready + d->closed > 0);
	return d->why.code;
}

/* ---- tests ---- */

START_TEST(test_a_lookup_may_take_longer_than_connecting)
{
	ck_assert_int_eq(connect_to("slow"), 0);
}
END_TEST

START_TEST(test_names_that_hang_have_one_query_each_and_delay_no_other_name)
{
	for (int i = 0; i < 12; i++) {
		char name[32];

		(void)snprintf(name, sizeof(name), "hangs-%d", i % 4);
		net_conn_close(bed_dial_to(name, bed.port, 1)->conn);
		BED_UNTIL(bed.dialled[i].closed == 1);
	}
	ck_assert_int_eq(connect_to("node"), 0);
	while (queries < 5)
		(void)usleep(1000);
	ck_assert_int_eq(queries, 5);
}
END_TEST

START_TEST(test_the_last_addresses_are_used_until_a_lookup_gives_others)
{
	error = EAI_NONAME;
	ck_assert_int_eq(connect_to("node"), -EHOSTUNREACH);
	error = 0;
	ck_assert_int_eq(connect_to("node"), 0);
	error = EAI_AGAIN;
	ck_assert_int_eq(connect_to("node"), 0);
	is_down = true;
	ck_assert_int_eq(connect_to("node"), 0);
	error = EAI_NONAME;
	is_down = false;
	/* Keep connecting until two more lookups have begun. They run one at a time, so at least one has then
	 * failed. */
	for (const int before = queries; queries < before + 2; (void)usleep(100000))
		ck_assert_int_eq(connect_to("node"), 0);
	ck_assert_int_eq(connect_to("node"), 0);
	error = 0;
	ck_assert_int_eq(connect_to("node"), 0);
}
END_TEST

/* Linux does not answer a connection while the queue of the listening socket is full. */
START_TEST(test_the_next_address_is_tried_if_the_first_one_is_silent)
{
	const struct sockaddr_in at = {.sin_family = AF_INET,
	                               .sin_port = htons(bed.port),
	                               .sin_addr = {htonl(INADDR_LOOPBACK + 1)}};
	int silent = socket(AF_INET, SOCK_STREAM, 0), queued = socket(AF_INET, SOCK_STREAM, 0);

	ck_assert_int_eq(bind(silent, (const struct sockaddr *)&at, sizeof(at)), 0);
	ck_assert_int_eq(listen(silent, 0), 0);
	ck_assert_int_eq(connect(queued, (const struct sockaddr *)&at, sizeof(at)), 0);
	ck_assert_int_eq(connect_to("two"), 0);
	(void)close(queued);
	(void)close(silent);
}
END_TEST

START_TEST(test_this_machine_is_found_among_names_that_hang)
{
	static const char *const hosts[] = {"hangs-1", "node", "hangs-2"};
	bool here[3];

	local_hosts_find(hosts, 3, here, NULL);
	ck_assert(!here[0] && here[1] && !here[2]);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("net_lookup");
	TCase *t = tcase_create("net_lookup");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_set_timeout(t, 30);
	tcase_add_checked_fixture(t, setup, bed_teardown);
	tcase_add_test(t, test_a_lookup_may_take_longer_than_connecting);
	tcase_add_test(t, test_names_that_hang_have_one_query_each_and_delay_no_other_name);
	tcase_add_test(t, test_the_last_addresses_are_used_until_a_lookup_gives_others);
	tcase_add_test(t, test_the_next_address_is_tried_if_the_first_one_is_silent);
	tcase_add_test(t, test_this_machine_is_found_among_names_that_hang);
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
