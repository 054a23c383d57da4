/* Tests connections (src/net/): connecting, listening, and closing. */
#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>
#include "../support/netbed.h"
#include "../../src/base/clock.h"
#include "../../src/base/retry.h"

static struct buf b;

/* This program wraps getaddrinfo(3) with the linker's --wrap. One host name then has two addresses,
 * and no program listens on the first one. This function makes one address. */
static struct addrinfo *address_new(const char *ip, struct addrinfo *next)
{
	struct sockaddr_in *in;
	struct addrinfo *a = calloc(1, sizeof(*a) + sizeof(*in));

	in = (struct sockaddr_in *)(a + 1);
	in->sin_family = AF_INET;
	ck_assert_int_eq(inet_pton(AF_INET, ip, &in->sin_addr), 1);
	*a = (struct addrinfo){.ai_family = AF_INET,
	                       .ai_socktype = SOCK_STREAM,
	                       .ai_addrlen = sizeof(*in),
	                       .ai_addr = (struct sockaddr *)in,
	                       .ai_next = next};
	return a;
}

typeof(getaddrinfo) __real_getaddrinfo, __wrap_getaddrinfo;

int __wrap_getaddrinfo(const char *node, const char *service, const struct addrinfo *hints,
                       struct addrinfo **res)
{
	if (node != NULL && strcmp(node, "two-addresses") == 0) {
		*res = address_new("127.0.0.2", address_new("127.0.0.1", NULL));
		return 0;
	}
	return __real_getaddrinfo(node, service, hints, res);
}

static void setup(void)
{
	bed_setup();
	b = (struct buf){0};
}

static void teardown(void)
{
	bed_teardown();
	buf_free(&b);
}

/* ---- connecting ---- */

START_TEST(test_connecting_to_a_closed_port_is_refused)
{
	uint16_t port;
	struct end *d;

	close(raw_listen(&port));
	d = bed_dial_to("127.0.0.1", port, 0);
	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(d->why.code, -ECONNREFUSED);
	ck_assert_ptr_nonnull(strstr(d->why.msg, "Connection refused"));
}
END_TEST

START_TEST(test_connecting_to_a_silent_host_times_out)
{
	uint16_t port;
	int server = raw_listen(&port);
	struct end *d;

	bed.limits.connect_timeout_ms = 30;
	d = bed_dial_to("127.0.0.1", port, 0);
	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(d->why.code, -ETIMEDOUT);
	ck_assert_ptr_nonnull(strstr(d->why.msg, "within 30 ms (while waiting for its hello)"));
	close(server);
}
END_TEST

START_TEST(test_connections_do_not_time_out_because_the_loop_was_busy)
{
	struct end *d;

	bed.limits.connect_timeout_ms = 300;
	uv_update_time(&bed.loop);
	while (uv_hrtime() / 1000000 < uv_now(&bed.loop) + 500)
		; /* keep the event loop busy, as a node does while it recovers its log */
	d = bed_dial(0);
	BED_UNTIL(d->ready + d->closed > 0);
	ck_assert_msg(d->ready == 1, "%s", d->why.msg);
}
END_TEST

START_TEST(test_host_names_are_looked_up_and_every_address_tried)
{
	static const char *const hosts[] = {"localhost", "two-addresses"};

	for (int i = 0; i < 2; i++) {
		struct end *d = bed_dial_to(hosts[i], bed.port, 1);

		BED_UNTIL(d->ready + d->closed > 0);
		ck_assert_msg(d->ready == 1, "%s", d->why.msg);
	}
}
END_TEST

START_TEST(test_connecting_fails_if_all_addresses_refuse)
{
	uint16_t port;
	struct end *d;

	close(raw_listen(&port));
	d = bed_dial_to("two-addresses", port, 0);
	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(d->why.code, -ECONNREFUSED);
}
END_TEST

START_TEST(test_a_failed_name_lookup_is_reported)
{
	char large[400];
	struct end *d[2];

	memset(large, 'x', sizeof(large) - 1);
	large[sizeof(large) - 1] = '\0';
	d[0] = bed_dial_to(large, 7001, 0);
	d[1] = bed_dial_to("no such name", 7001, 0);
	for (int i = 0; i < 2; i++) {
		BED_UNTIL(d[i]->closed == 1);
		ck_assert_int_eq(d[i]->why.code, -EHOSTUNREACH);
		ck_assert_ptr_nonnull(strstr(d[i]->why.msg, "cannot look up the host name"));
	}
}
END_TEST

START_TEST(test_ipv6_addresses_stand_in_brackets)
{
	struct net_listener *v4 = bed.listener;
	struct rfs_err err = {0};
	struct end *d;
	char name[64];

	if (net_listen(&bed.listener, &bed.loop, &bed.node, &bed.limits, "::1", 0,
	               &bed_accept_handler, &bed, &err) != 0) {
		bed.listener = v4; /* this host has no IPv6 */
		return;
	}
	d = bed_dial_to("::1", net_listener_port(bed.listener), 0);
	BED_UNTIL(d->ready == 1);
	(void)snprintf(name, sizeof(name), "[::1]:%u", net_listener_port(bed.listener));
	ck_assert_str_eq(net_conn_peer(d->conn)->name, name);
	bed_close_listener();
	BED_UNTIL(bed.listener_done);
	bed.listener_done = false;
	bed.listener = v4;
}
END_TEST

/* Closes a connection at a special moment: after the callbacks of a turn of libuv's loop, but
 * before libuv closes handles. */
struct closer {
	uv_check_t check;
	struct end *end;
	int turns;
};

static void closer_on_check(uv_check_t *check)
{
	struct closer *k = check->data;

	if (k->turns-- > 0 || k->end->conn == NULL)
		return;
	net_conn_close(k->end->conn);
	net_conn_close(k->end->conn);
	ck_assert_uint_eq(k->end->closed, 0);
	uv_check_stop(check);
}

START_TEST(test_closing_before_ready_calls_on_close_once_without_an_error)
{
	static const char *const hosts[] = {"127.0.0.1", "localhost", "two-addresses"};
	struct closer k = {.turns = _i / 3};

	ck_assert_int_eq(uv_check_init(&bed.loop, &k.check), 0);
	k.check.data = &k;
	k.end = bed_dial_to(hosts[_i % 3], bed.port, 0);
	if (_i < 3)
		net_conn_close(k.end->conn);
	ck_assert_int_eq(uv_check_start(&k.check, closer_on_check), 0);
	/* run the event loop; when the connection is ready, do not wait for further events */
	while (k.end->closed == 0)
		uv_run(&bed.loop, k.end->ready ? UV_RUN_NOWAIT : UV_RUN_ONCE);
	ck_assert_int_eq(k.end->why.code, 0);
	ck_assert_str_eq(k.end->why.msg, "");
	uv_close((uv_handle_t *)&k.check, NULL);
	bed_settle();
}
END_TEST

/* ---- listening ---- */

START_TEST(test_an_address_in_use_is_named_and_leaves_nothing_behind)
{
	struct net_listener *l = NULL;
	struct rfs_err err = {0};
	char words[64];

	ck_assert_int_eq(net_listen(&l, &bed.loop, &bed.node, &bed.limits, "127.0.0.1", bed.port,
	                            &bed_accept_handler, &bed, &err),
	                 -EADDRINUSE);
	(void)snprintf(words, sizeof(words),
	               "cannot listen on 127.0.0.1:%u: Address already in use", bed.port);
	ck_assert_str_eq(err.msg, words);
	ck_assert_ptr_null(l);
	ck_assert_int_eq(net_listen(&l, &bed.loop, &bed.node, &bed.limits, "192.0.2.1", 0,
	                            &bed_accept_handler, &bed, &err),
	                 -EADDRNOTAVAIL);
	ck_assert_int_eq(net_listen(&l, &bed.loop, &bed.node, &bed.limits, "no such name", 0,
	                            &bed_accept_handler, &bed, &err),
	                 -EHOSTUNREACH);
}
END_TEST

START_TEST(test_all_addresses_and_host_names_can_be_listened_on)
{
	static const char *const hosts[] = {"", "0.0.0.0", "localhost"};
	struct net_listener *first = bed.listener;

	for (int i = 0; i < 3; i++) {
		struct rfs_err err = {0};
		struct end *d;

		ck_assert_msg(net_listen(&bed.listener, &bed.loop, &bed.node, &bed.limits, hosts[i],
		                         0, &bed_accept_handler, &bed, &err) == 0,
		              "%s", err.msg);
		d = bed_dial_to(i == 2 ? "localhost" : "127.0.0.1", net_listener_port(bed.listener),
		                1);
		BED_UNTIL(d->ready + d->closed > 0);
		ck_assert_msg(d->ready == 1, "%s", d->why.msg);
		bed_close_listener();
		BED_UNTIL(bed.listener_done);
		bed.listener_done = false;
	}
	bed.listener = first;
}
END_TEST

START_TEST(test_closing_a_listener_ends_its_connections_first)
{
	struct end *d[3], *a[3];
	int fd;

	for (int i = 0; i < 3; i++)
		bed_connect(&d[i], &a[i]);
	/* when the listener closes this connection, it calls no callback, because the connection
	 * has not sent a hello */
	fd = raw_connect();
	bed_settle();
	bed_close_listener();
	BED_UNTIL(bed.listener_done);
	for (int i = 0; i < 3; i++) {
		ck_assert_uint_eq(a[i]->closed, 1);
		ck_assert_int_eq(a[i]->why.code, 0);
		BED_UNTIL(d[i]->closed == 1);
		ck_assert_int_eq(d[i]->why.code, -EPIPE);
	}
	ck_assert(raw_read(fd, &b, SIZE_MAX));
	close(fd);
}
END_TEST

START_TEST(test_a_client_beyond_the_limit_is_refused_with_a_reason_but_nodes_can_connect)
{
	struct end *d[3], *a[2], *node;

	bed.limits.clients_max = 2;
	bed_connect(&d[0], &a[0]);
	bed_connect(&d[1], &a[1]);
	d[2] = bed_dial(0);
	BED_UNTIL(d[2]->closed == 1);
	ck_assert_uint_eq(d[2]->ready, 0);
	ck_assert_int_eq(d[2]->why.code, RFS_EBUSYLIMIT);
	ck_assert_ptr_nonnull(strstr(d[2]->why.msg, "refused: this node already has 2 clients"));
	ck_assert_uint_eq(d[0]->closed + d[1]->closed, 0);
	bed.dialler.hello.node_id = 2;
	node = bed_dial(1);
	BED_UNTIL(node->ready == 1);
	bed.dialler.hello.node_id = 0;
	/* the node accepts at most two clients; when one closes its connection, another one can
	 * connect */
	net_conn_close(d[0]->conn);
	BED_UNTIL(a[0]->closed == 1);
	bed_connect(&d[0], &a[0]);
}
END_TEST

START_TEST(test_a_returning_node_replaces_the_oldest_connection_of_nodes)
{
	struct end *d[3];

	bed.limits.nodes_max = 2;
	bed.dialler.hello.node_id = 2;
	for (int i = 0; i < 3; i++) {
		d[i] = bed_dial(1);
		BED_UNTIL(d[i]->ready == 1);
	}
	BED_UNTIL(d[0]->closed == 1);
	ck_assert_uint_eq(d[1]->closed + d[2]->closed, 0);
}
END_TEST

START_TEST(test_connections_without_a_hello_do_not_keep_others_out)
{
	struct end *d, *a;
	int fds[24];

	bed.limits.strangers_max = 8;
	bed.limits.connect_timeout_ms = 60000;
	for (int i = 0; i < 24; i++)
		fds[i] = raw_connect();
	bed_settle();
	bed_connect(&d, &a);
	/* at most 8 connections without a hello may be open, so the node has closed the oldest of
	 * the 24 */
	ck_assert(raw_read(fds[0], &b, SIZE_MAX));
	for (int i = 0; i < 24; i++)
		close(fds[i]);
}
END_TEST

START_TEST(test_many_simultaneous_connections_are_accepted_in_turns)
{
	struct end *d[12];

	bed.limits.strangers_max = 2;
	for (int i = 0; i < 12; i++)
		d[i] = bed_dial(0);
	for (int i = 0; i < 12; i++) {
		BED_UNTIL(d[i]->ready + d[i]->closed > 0);
		ck_assert_msg(d[i]->ready == 1, "%s", d[i]->why.msg);
	}
}
END_TEST

START_TEST(test_connections_wait_while_there_are_no_descriptors)
{
	struct wire_hello h = {.version_min = WIRE_VERSION_MIN,
	                       .version_max = WIRE_VERSION_MAX,
	                       .cluster = "demo"};
	struct rlimit old, low;
	struct end *d, *a;
	int fds[4];

	bed_connect(&d, &a);
	ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &old), 0);
	for (int i = 0; i < 4; i++)
		fds[i] = raw_connect();
	low = old;
	low.rlim_cur = (rlim_t)fds[3] + 1;
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &low), 0);
	bed_settle();
	ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &old), 0);
	ck_assert_uint_eq(d->closed, 0);
	/* the node accepts the waiting connections as soon as it has free file descriptors */
	for (int i = 0; i < 4; i++) {
		wire_put(&b, FRAME_HELLO, &h);
		raw_send_buf(fds[i], &b);
		ck_assert(!raw_read(fds[i], &b, FRAME_HEADER_BYTES));
		buf_clear(&b);
		close(fds[i]);
	}
}
END_TEST

/* ---- closing ---- */

START_TEST(test_the_peers_end_is_reported)
{
	struct end *d, *a;

	bed_connect(&d, &a);
	net_conn_close(a->conn);
	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(a->why.code, 0);
	ck_assert_int_eq(d->why.code, -EPIPE);
	ck_assert_ptr_nonnull(strstr(d->why.msg, "closed by the peer"));
}
END_TEST

START_TEST(test_backoff_doubles_between_its_bounds)
{
	uint32_t ms, span = 0, seen_max = 0;

	ck_assert_uint_eq(retry_ms(&span, 50, 1000, clock_random_u64()), 50);
	for (uint32_t top = 100; top <= 800; top *= 2) {
		ms = retry_ms(&span, 50, 1000, clock_random_u64());
		ck_assert(ms >= top / 2 && ms <= top);
	}
	for (int i = 0; i < 1000; i++) {
		ms = retry_ms(&span, 50, 1000, clock_random_u64());
		ck_assert(ms >= 500 && ms <= 1000);
		seen_max = ms > seen_max ? ms : seen_max;
	}
	ck_assert_uint_gt(seen_max, 900);
	span = 0;
	ck_assert_uint_eq(retry_ms(&span, 50, 1000, clock_random_u64()), 50);
	span = 0;
	for (int i = 0; i < 5; i++)
		ck_assert_uint_ge(retry_ms(&span, UINT32_MAX - 1, UINT32_MAX, clock_random_u64()),
		                  UINT32_MAX - 1);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("net");
	TCase *t = tcase_create("net");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 30);
	tcase_add_test(t, test_connecting_to_a_closed_port_is_refused);
	tcase_add_test(t, test_connecting_to_a_silent_host_times_out);
	tcase_add_test(t, test_connections_do_not_time_out_because_the_loop_was_busy);
	tcase_add_test(t, test_host_names_are_looked_up_and_every_address_tried);
	tcase_add_test(t, test_connecting_fails_if_all_addresses_refuse);
	tcase_add_test(t, test_a_failed_name_lookup_is_reported);
	tcase_add_test(t, test_ipv6_addresses_stand_in_brackets);
	tcase_add_loop_test(t, test_closing_before_ready_calls_on_close_once_without_an_error, 0,
	                    24);
	tcase_add_test(t, test_an_address_in_use_is_named_and_leaves_nothing_behind);
	tcase_add_test(t, test_all_addresses_and_host_names_can_be_listened_on);
	tcase_add_test(t, test_closing_a_listener_ends_its_connections_first);
	tcase_add_test(
	        t, test_a_client_beyond_the_limit_is_refused_with_a_reason_but_nodes_can_connect);
	tcase_add_test(t, test_a_returning_node_replaces_the_oldest_connection_of_nodes);
	tcase_add_test(t, test_connections_without_a_hello_do_not_keep_others_out);
	tcase_add_test(t, test_many_simultaneous_connections_are_accepted_in_turns);
	tcase_add_test(t, test_connections_wait_while_there_are_no_descriptors);
	tcase_add_test(t, test_the_peers_end_is_reported);
	tcase_add_test(t, test_backoff_doubles_between_its_bounds);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
