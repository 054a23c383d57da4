/* Tests connections with TLS (src/net/): which certificates each side accepts, connections that end
 * or hang during the handshake, and many connections at once. */
#include <check.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../../src/base/clock.h"
#include "../../src/net/conn_priv.h"
#include "../../src/tls/stream.h"
#include "../support/certs.h"
#include "../support/netbed.h"

#define CUT_TESTS 8 /* test i cuts the handshake after i + 1, i + 9, i + 17, … bytes */

static const char *ca;
static struct buf b;

static void setup(void)
{
	certs_setup();
	ca = certs_authority("net", "demo");
	bed_setup();
	b = (struct buf){0};
	bed.node.tls = certs_context(ca, certs_node(1));
}

static void teardown(void)
{
	bed_teardown();
	buf_free(&b);
	certs_teardown();
}

static void call_as(struct cert_name who)
{
	bed.dialler.tls = certs_context(ca, who);
	if (who.role == CERT_NODE)
		bed.dialler.hello.node_id = who.node_id;
}

/* ---- which certificates are accepted ---- */

START_TEST(test_each_end_knows_the_other_by_its_certificate)
{
	struct end *d, *a;

	call_as(certs_named(CERT_CLIENT, "alice"));
	bed_connect(&d, &a);
	ck_assert_int_eq(net_conn_peer(a->conn)->role, CERT_CLIENT);
	ck_assert_int_eq(net_conn_peer(d->conn)->role, CERT_NODE);
	ck_assert_ptr_eq(
	        strstr(net_conn_peer(a->conn)->who, "client alice of cluster demo, 127.0.0.1:"),
	        net_conn_peer(a->conn)->who);
	ck_assert(!net_conn_peer(a->conn)->plain && !net_conn_peer(d->conn)->plain);
}
END_TEST

START_TEST(test_the_certificate_determines_the_role)
{
	static const enum cert_role roles[] = {CERT_READER, CERT_CLIENT, CERT_ADMIN};

	for (unsigned i = 0; i < 3; i++) {
		struct end *d, *a;

		call_as(certs_named(roles[i], "x"));
		bed_connect(&d, &a);
		ck_assert_int_eq(net_conn_peer(a->conn)->role, roles[i]);
	}
}
END_TEST

START_TEST(test_a_client_whose_requests_are_forwarded_keeps_its_role)
{
	struct end *d, *a;

	call_as(certs_node(2));
	bed.dialler.hello.client_role = CERT_READER;
	bed_connect(&d, &a);
	ck_assert_int_eq(net_conn_peer(a->conn)->role, CERT_READER);
}
END_TEST

static struct end *expect_refusal(uint64_t to_node, const char *words)
{
	struct end *d = bed_dial(to_node);

	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(d->why.code, RFS_EIDENTITY);
	ck_assert_msg(strstr(d->why.msg, words) != NULL, "%s", d->why.msg);
	ck_assert_msg(strncmp(d->why.msg, "127.0.0.1:", 10) == 0, "%s", d->why.msg);
	bed_settle();
	ck_assert_uint_eq(d->ready + bed.n_accepted, 0);
	return d;
}

START_TEST(test_a_client_that_says_it_is_a_node_is_refused)
{
	call_as(certs_named(CERT_ADMIN, "mallory"));
	bed.dialler.hello.node_id = 2;
	expect_refusal(
	        1,
	        "the connecting program says that it is node 2, but its certificate is for admin "
	        "mallory of cluster demo");
}
END_TEST

START_TEST(test_a_client_cannot_forward_for_another_one)
{
	call_as(certs_named(CERT_CLIENT, "mallory"));
	bed.dialler.hello.node_id = 2;
	bed.dialler.hello.client_role = CERT_ADMIN;
	expect_refusal(
	        1,
	        "the connecting program says that it is node 2, but its certificate is for client "
	        "mallory of cluster demo");
}
END_TEST

START_TEST(test_a_node_that_says_it_is_another_one_is_refused)
{
	call_as(certs_node(3));
	bed.dialler.hello.node_id = 2;
	expect_refusal(1, "its certificate is for node 3");
}
END_TEST

START_TEST(test_a_client_that_expects_another_node_closes_the_connection)
{
	call_as(certs_node(2));
	expect_refusal(3, "the server's certificate is for node 1 of cluster demo, not for node 3");
}
END_TEST

START_TEST(test_a_node_must_have_the_id_in_its_certificate)
{
	bed.node.hello.node_id = 4;
	call_as(certs_named(CERT_CLIENT, "alice"));
	bed.n_accepted = 0;
	struct end *d = bed_dial(0);

	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(d->why.code, RFS_EIDENTITY);
	ck_assert_ptr_nonnull(strstr(
	        d->why.msg, "says that it is node 4, but its certificate is for another node"));
}
END_TEST

START_TEST(test_a_client_without_tls_gets_only_a_refusal)
{
	struct wire_hello_reply *r;
	struct rfs_err err;
	struct frame f;
	size_t used;
	int fd = raw_connect();
	struct wire_hello h = {WIRE_VERSION_MIN, WIRE_VERSION_MAX, .cluster = "demo"};

	wire_put(&b, FRAME_HELLO, &h);
	raw_send_buf(fd, &b);
	ck_assert(raw_read(fd, &b, SIZE_MAX));
	ck_assert_int_eq(frame_parse(b.data, b.len, &f, &used, &err), 1);
	r = wire_get(&f, &err);
	ck_assert_ptr_nonnull(r);
	ck_assert_int_eq(r->code, RFS_EIDENTITY);
	ck_assert_str_eq(r->cluster, "");
	ck_assert_uint_eq(r->node_id + r->incarnation, 0);
	ck_assert_ptr_nonnull(strstr(r->text, "accepts only TLS connections"));
	free(r);
	ck_assert_uint_eq(bed.n_accepted, 0);
	close(fd);
}
END_TEST

START_TEST(test_a_tls_client_of_a_node_without_tls_gets_a_helpful_error)
{
	struct end *d;

	bed.node.tls = NULL;
	call_as(certs_named(CERT_CLIENT, "alice"));
	d = bed_dial(0);
	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(d->why.code, RFS_EIDENTITY);
	ck_assert_ptr_nonnull(strstr(d->why.msg, "does not use TLS"));
	ck_assert_uint_eq(d->ready, 0);
}
END_TEST

/* ---- optional TLS ---- */

static struct tls_context *optional_of(struct cert_name who)
{
	struct tls_files files = certs_issue(ca, who, 30);

	return certs_load(&files, true);
}

START_TEST(test_where_tls_is_optional_all_combinations_connect)
{
	struct tls_context *node = optional_of(certs_node(5));
	struct tls_context *alice = certs_context(ca, certs_named(CERT_CLIENT, "alice"));
	struct tls_context *bob = optional_of(certs_named(CERT_CLIENT, "bob"));
	const struct {
		struct tls_context *listens, *dials;
		bool plain;
	} cases[] = {
	        {node, NULL, true},
	        {node, alice, false},
	        {node, bob, false},
	        {NULL, bob, true},
	};

	bed.node.hello.node_id = 5;
	for (unsigned i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct end *d, *a;

		bed.node.tls = cases[i].listens;
		bed.dialler.tls = cases[i].dials;
		bed_connect(&d, &a);
		ck_assert_int_eq(net_conn_peer(a->conn)->plain, cases[i].plain);
		ck_assert_int_eq(net_conn_peer(d->conn)->plain, cases[i].plain);
		bed_put_frame(net_conn_out(d->conn), 0, 100);
		net_conn_flush(d->conn);
		BED_UNTIL(a->frames == 1);
	}
}
END_TEST

START_TEST(test_a_client_that_requires_tls_never_connects_without_it)
{
	struct end *d;

	bed.node.tls = NULL;
	bed.dialler.tls = certs_context(ca, certs_named(CERT_CLIENT, "alice"));
	d = bed_dial(0);
	BED_UNTIL(d->closed == 1);
	bed_settle();
	ck_assert_uint_eq(d->ready + bed.n_accepted, 0);
}
END_TEST

/* ---- incomplete handshakes, invalid data, floods ---- */

/* Begin a TLS connection as a client, without src/net/: the handshake and the hello. Send only the
 * first `cut` bytes of it. */
static struct tls_stream *hand_stream(struct tls_context *t, int fd, size_t cut, size_t *said)
{
	struct tls_stream *s = tls_stream_new(t, false);
	struct wire_hello h = {WIRE_VERSION_MIN, WIRE_VERSION_MAX, .cluster = "demo"};
	struct buf plain, in;
	struct rfs_err err;
	bool greeted = false;
	unsigned idle_turns = 0;

	plain = (struct buf){0};
	in = (struct buf){0};
	bed_begin_wait();
	for (*said = 0;;) {
		struct buf *out = tls_stream_out(s);
		size_t n = out->len < cut - *said ? out->len : cut - *said;
		ssize_t got;

		raw_send(fd, out->data, n);
		*said += n;
		buf_consume(out, n);
		if (*said == cut || (greeted && plain.len > 0))
			break;
		got = recv(fd, buf_reserve(&in, 65536), 65536, MSG_DONTWAIT);
		if (got > 0)
			ck_assert_int_eq(tls_stream_take(s, in.data, (size_t)got, &plain, &err), 0);
		else if (idle_turns++ > 2) /* the node delays the handshake: do not spin */
			usleep(1000);
		if (tls_stream_is_ready(s) && !greeted) {
			wire_put(&b, FRAME_HELLO, &h);
			ck_assert_int_eq(tls_stream_seal(s, &b, &err), 0);
			greeted = true;
		}
		uv_run(&bed.loop, UV_RUN_NOWAIT);
	}
	buf_free(&in);
	buf_free(&plain);
	return s;
}

START_TEST(test_a_certificate_of_another_cluster_is_refused_by_both)
{
	const char *other = certs_authority("prod", "prod");
	struct tls_files ours = certs_issue(ca, certs_node(2), 30);
	struct tls_files theirs = certs_issue(other, certs_named(CERT_CLIENT, "alice"), 30);
	char cmd[4 * TLS_PATH_MAX];
	size_t said;
	int fd;

	/* Both sides trust the certificate authorities of both clusters. So only the name of the
	 * cluster in the certificate is wrong. */
	(void)snprintf(cmd, sizeof(cmd), "cat %s/ca.pem >>%s && cp %s %s", ca, theirs.ca, theirs.ca,
	               ours.ca);
	ck_assert_int_eq(system(cmd), 0);
	bed.node.tls = certs_load(&ours, false);
	bed.node.hello.node_id = 2;
	bed.dialler.tls = certs_load(&theirs, false);
	bed.dialler.hello.cluster[0] = '\0';
	expect_refusal(
	        0, "the server's certificate is for node 2 of cluster demo, not for cluster prod");
	/* if a client ignores the wrong cluster name, the node refuses the client */
	fd = raw_connect();
	tls_stream_free(hand_stream(bed.dialler.tls, fd, SIZE_MAX, &said));
	bed_settle();
	ck_assert_uint_eq(bed.n_accepted, 0);
	close(fd);
}
END_TEST

START_TEST(test_an_incomplete_handshake_of_a_client_leaves_no_connection)
{
	struct tls_context *t = certs_context(ca, certs_named(CERT_CLIENT, "hand"));
	size_t whole, said;
	int fd = raw_connect();

	tls_stream_free(hand_stream(t, fd, SIZE_MAX, &whole));
	BED_UNTIL(bed.n_accepted == 1);
	close(fd);
	BED_UNTIL(bed.accepted[0].closed == 1);
	/* The length of the handshake varies by some bytes. So stop 16 bytes before its end, so
	 * that the hello is never complete. */
	for (size_t cut = 1 + (size_t)_i; cut < whole - 16; cut += CUT_TESTS) {
		fd = raw_connect();
		tls_stream_free(hand_stream(t, fd, cut, &said));
		ck_assert_uint_eq(said, cut);
		close(fd);
		bed_settle();
		ck_assert_uint_eq(bed.n_accepted, 1);
	}
}
END_TEST

/* Act as a node that sends only the first `cut` bytes of its answer in the TLS handshake. */
static void answer_cut(struct tls_context *t, size_t cut, struct end *d, int listening,
                       size_t *said)
{
	struct tls_stream *s = tls_stream_new(t, true);
	int fd = raw_accept(listening);
	struct buf plain, in;
	struct rfs_err err;

	plain = (struct buf){0};
	in = (struct buf){0};
	bed_begin_wait();
	for (*said = 0; *said < cut && !tls_stream_is_ready(s);) {
		struct buf *out = tls_stream_out(s);
		size_t n = out->len < cut - *said ? out->len : cut - *said;
		ssize_t got;

		raw_send(fd, out->data, n);
		*said += n;
		buf_consume(out, n);
		got = recv(fd, buf_reserve(&in, 65536), 65536, MSG_DONTWAIT);
		if (got > 0)
			ck_assert_int_eq(tls_stream_take(s, in.data, (size_t)got, &plain, &err), 0);
		uv_run(&bed.loop, UV_RUN_NOWAIT);
	}
	close(fd);
	tls_stream_free(s);
	buf_free(&in);
	buf_free(&plain);
	BED_UNTIL(d->closed == 1);
	ck_assert_uint_eq(d->ready, 0);
}

START_TEST(test_an_incomplete_handshake_of_a_node_does_not_count_as_connected)
{
	struct tls_context *t = certs_context(ca, certs_node(7));
	size_t whole, said;
	uint16_t port;
	int fd = raw_listen(&port);

	call_as(certs_named(CERT_CLIENT, "alice"));
	answer_cut(t, SIZE_MAX, bed_dial_to("127.0.0.1", port, 7), fd, &whole);
	for (size_t cut = 1 + (size_t)_i; cut < whole; cut += CUT_TESTS) {
		bed.n_dialled = 0;
		memset(&bed.dialled[0], 0, sizeof(bed.dialled[0]));
		answer_cut(t, cut, bed_dial_to("127.0.0.1", port, 7), fd, &said);
	}
	close(fd);
}
END_TEST

START_TEST(test_invalid_data_that_looks_like_tls_ends_only_its_connection)
{
	struct end *d, *a;
	int fd;

	call_as(certs_named(CERT_CLIENT, "alice"));
	bed_connect(&d, &a);
	fd = raw_connect();
	raw_send(fd, "\x16\x03\x01\x00\x20 this is no hello of a client at all", 40);
	ck_assert(raw_read(fd, &b, SIZE_MAX));
	close(fd);
	bed_put_frame(net_conn_out(d->conn), 0, 10);
	net_conn_flush(d->conn);
	BED_UNTIL(a->frames == 1);
	ck_assert_uint_eq(a->closed, 0);
}
END_TEST

START_TEST(test_an_unfinished_handshake_times_out)
{
	int fd;

	bed.limits.connect_timeout_ms = 50;
	fd = raw_connect();
	raw_send(fd, "\x16\x03\x01", 3);
	ck_assert(raw_read(fd, &b, SIZE_MAX));
	close(fd);
	fd = raw_connect();
	raw_send(fd, "\x16", 1);
	ck_assert(raw_read(fd, &b, SIZE_MAX));
	close(fd);
	ck_assert_uint_eq(bed.n_accepted, 0);
}
END_TEST

START_TEST(test_unfinished_handshakes_do_not_keep_others_out)
{
	int fds[24];
	struct end *d, *a;

	bed.limits.strangers_max = 8;
	for (int i = 0; i < 24; i++) {
		fds[i] = raw_connect();
		raw_send(fds[i], "\x16\x03\x01", 3);
	}
	bed_settle();
	call_as(certs_named(CERT_CLIENT, "alice"));
	bed_connect(&d, &a);
	/* at most 8 connections without a hello may be open, so the node has closed the oldest of
	 * the 24 */
	ck_assert(raw_read(fds[0], &b, SIZE_MAX));
	for (int i = 0; i < 24; i++)
		close(fds[i]);
}
END_TEST

START_TEST(test_handshakes_that_come_at_once_take_turns)
{
	struct tls_context *t = certs_context(ca, certs_named(CERT_CLIENT, "flood"));
	enum { N = 100 };
	int fds[N], answered = 0;

	bed.limits.connect_timeout_ms = 60000; /* so that no handshake is too late */
	for (int i = 0; i < N; i++) {
		struct tls_stream *s = tls_stream_new(t, false);

		fds[i] = raw_connect();
		raw_send_buf(fds[i], tls_stream_out(s));
		tls_stream_free(s);
	}
	/* All clients connect in the same turn of the event loop, but the node completes only a few
	 * TLS handshakes in each turn. In the end, all clients are answered. */
	uv_run(&bed.loop, UV_RUN_NOWAIT);
	uv_run(&bed.loop, UV_RUN_NOWAIT);
	for (int i = 0; i < N; i++) {
		char c;

		answered += recv(fds[i], &c, 1, MSG_DONTWAIT | MSG_PEEK) == 1;
	}
	ck_assert_int_lt(answered, N / 2);
	for (int i = 0; i < N; i++) {
		ck_assert(!raw_read(fds[i], &b, 1));
		buf_clear(&b);
		close(fds[i]);
	}
}
END_TEST

START_TEST(test_no_handshake_begins_for_a_client_that_is_about_to_give_up)
{
	struct tls_context *t = certs_context(ca, certs_named(CERT_CLIENT, "late"));
	struct tls_stream *s = tls_stream_new(t, false);
	struct end *d, *a;
	int fd;

	call_as(certs_named(CERT_CLIENT, "alice"));
	bed_connect(&d, &a);
	bed.limits.connect_timeout_ms = 1000;
	for (int i = 0; i < 4; i++) /* the next handshake waits for 0.8 s */
		listener_spent(a->conn, 50000000);
	fd = raw_connect();
	raw_send_buf(fd, tls_stream_out(s));
	tls_stream_free(s);
	ck_assert(raw_read(fd, &b, SIZE_MAX));
	ck_assert_uint_eq(b.len, 0);
	close(fd);
}
END_TEST

START_TEST(test_a_handshake_that_had_to_wait_is_not_closed_to_make_room)
{
	struct tls_stream *s =
	        tls_stream_new(certs_context(ca, certs_named(CERT_CLIENT, "slow")), false);
	struct end *d, *a;
	uint64_t answered_ns;
	int fd, next;
	ssize_t got;

	call_as(certs_named(CERT_CLIENT, "alice"));
	bed_connect(&d, &a);
	bed.limits.connect_timeout_ms = 20000;
	bed.limits.strangers_max = 1;
	for (int i = 0; i < 4; i++) /* the next handshake waits for 0.8 s */
		listener_spent(a->conn, 50000000);
	fd = raw_connect();
	raw_send_buf(fd, tls_stream_out(s));
	tls_stream_free(s);
	ck_assert(!raw_read(fd, &b, 1));
	answered_ns = uv_hrtime();
	next = raw_connect();
	bed_settle();
	while ((got = recv(fd, buf_reserve(&b, 65536), 65536, MSG_DONTWAIT)) > 0)
		continue;
	/* The client has 0.5 s for its answer, which a busy machine can exceed. */
	ck_assert(got < 0 || uv_hrtime() - answered_ns > 250000000);
	close(next);
	close(fd);
}
END_TEST

START_TEST(test_a_pause_of_the_process_during_a_handshake_keeps_nobody_out)
{
	struct end *d, *a;

	call_as(certs_named(CERT_CLIENT, "alice"));
	bed_connect(&d, &a);
	listener_spent(a->conn, 60ull * 1000000000); /* the process was stopped for a minute */
	bed_connect(&d, &a);
}
END_TEST

/* Let the process run for 0.2 ms in every 10 ms. */
static void lose_the_processor(int)
{
	const int saved = errno;

	(void)usleep(10000);
	(void)ualarm(200, 0);
	errno = saved;
}

START_TEST(test_the_time_in_which_other_programs_run_keeps_nobody_out)
{
	const struct sigaction busy = {.sa_handler = lose_the_processor, .sa_flags = SA_RESTART};
	struct end *d, *a;
	uint64_t began_ns;

	call_as(certs_named(CERT_CLIENT, "alice"));
	bed.limits.connect_timeout_ms = 60000;
	ck_assert_int_eq(sigaction(SIGALRM, &busy, NULL), 0);
	began_ns = clock_thread_ns();
	(void)ualarm(200, 0);
	bed_connect(&d, &a);
	(void)ualarm(0, 0);
	ck_assert_uint_le(a->conn->listener->spent_ns, clock_thread_ns() - began_ns);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("net_tls");
	TCase *t = tcase_create("net_tls");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_each_end_knows_the_other_by_its_certificate);
	tcase_add_test(t, test_the_certificate_determines_the_role);
	tcase_add_test(t, test_a_client_that_says_it_is_a_node_is_refused);
	tcase_add_test(t, test_a_client_whose_requests_are_forwarded_keeps_its_role);
	tcase_add_test(t, test_a_client_cannot_forward_for_another_one);
	tcase_add_test(t, test_a_node_that_says_it_is_another_one_is_refused);
	tcase_add_test(t, test_a_certificate_of_another_cluster_is_refused_by_both);
	tcase_add_test(t, test_a_client_that_expects_another_node_closes_the_connection);
	tcase_add_test(t, test_a_node_must_have_the_id_in_its_certificate);
	tcase_add_test(t, test_a_client_without_tls_gets_only_a_refusal);
	tcase_add_test(t, test_a_tls_client_of_a_node_without_tls_gets_a_helpful_error);
	tcase_add_test(t, test_where_tls_is_optional_all_combinations_connect);
	tcase_add_test(t, test_a_client_that_requires_tls_never_connects_without_it);
	tcase_add_loop_test(t, test_an_incomplete_handshake_of_a_client_leaves_no_connection, 0,
	                    CUT_TESTS);
	tcase_add_loop_test(t, test_an_incomplete_handshake_of_a_node_does_not_count_as_connected,
	                    0, CUT_TESTS);
	tcase_add_test(t, test_invalid_data_that_looks_like_tls_ends_only_its_connection);
	tcase_add_test(t, test_an_unfinished_handshake_times_out);
	tcase_add_test(t, test_unfinished_handshakes_do_not_keep_others_out);
	tcase_add_test(t, test_handshakes_that_come_at_once_take_turns);
	tcase_add_test(t, test_no_handshake_begins_for_a_client_that_is_about_to_give_up);
	tcase_add_test(t, test_a_handshake_that_had_to_wait_is_not_closed_to_make_room);
	tcase_add_test(t, test_a_pause_of_the_process_during_a_handshake_keeps_nobody_out);
	tcase_add_test(t, test_the_time_in_which_other_programs_run_keeps_nobody_out);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
