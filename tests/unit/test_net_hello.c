/* Tests the handshake (hello) that begins each connection (src/net/hello.c): what each side learns, and what it
 * refuses. */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../support/netbed.h"

static struct buf b;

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

START_TEST(test_after_the_hello_each_side_knows_the_other)
{
	struct end *d, *a;
	char name[64];

	bed.dialler = (struct net_identity){
	        .hello = {.cluster = "demo", .node_id = 2, .incarnation = 22}};
	d = bed_dial(1);
	BED_UNTIL(d->ready == 1);
	a = &bed.accepted[0];
	ck_assert_uint_eq(a->ready, 1);
	ck_assert_uint_eq(d->peer_id, 1);
	ck_assert_uint_eq(d->peer_incarnation, 11);
	ck_assert_uint_eq(a->peer_id, 2);
	ck_assert_uint_eq(a->peer_incarnation, 22);
	(void)snprintf(name, sizeof(name), "127.0.0.1:%u", bed.port);
	ck_assert_str_eq(net_conn_peer(d->conn)->name, name);
	ck_assert_int_eq(strncmp(net_conn_peer(a->conn)->name, "127.0.0.1:", 10), 0);
}
END_TEST

START_TEST(test_a_client_without_a_cluster_name_accepts_any_cluster)
{
	struct end *d;

	bed.dialler.hello.cluster[0] = '\0';
	d = bed_dial(0);
	BED_UNTIL(d->ready == 1);
	ck_assert_uint_eq(bed.accepted[0].peer_id, 0);
}
END_TEST

START_TEST(test_the_connection_of_a_node_that_forwards_is_its_clients)
{
	struct end *d, *a;

	bed.dialler.hello.node_id = 2;
	bed.dialler.hello.client_role = CERT_READER;
	memcpy(bed.dialler.hello.client_name, "client alice", 13);
	bed_connect(&d, &a);
	ck_assert_uint_eq(a->peer_id, 0);
	ck_assert(!net_conn_peer(a->conn)->wants_leader);
	ck_assert_int_eq(net_conn_peer(a->conn)->role, CERT_READER);
	ck_assert_ptr_nonnull(
	        strstr(net_conn_peer(a->conn)->who, "client alice through node 2 at 127."));
}
END_TEST

START_TEST(test_a_client_can_ask_for_the_leader)
{
	struct end *d, *a;

	bed.dialler.hello.forward = true;
	bed_connect(&d, &a);
	ck_assert(net_conn_peer(a->conn)->wants_leader);
}
END_TEST

static void expect_refusal(uint64_t to_node, int code, const char *words)
{
	struct end *d = bed_dial(to_node);

	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(d->why.code, code);
	ck_assert_msg(strstr(d->why.msg, words) != NULL, "%s", d->why.msg);
	ck_assert_msg(strncmp(d->why.msg, "127.0.0.1:", 10) == 0, "%s", d->why.msg);
	ck_assert_uint_eq(d->ready, 0);
	bed_settle();
	ck_assert_uint_eq(bed.n_accepted, 0);
}

START_TEST(test_another_cluster_is_refused_with_both_names)
{
	memcpy(bed.dialler.hello.cluster, "other", 6);
	expect_refusal(
	        0, RFS_EIDENTITY,
	        "this node belongs to cluster \"demo\", the connecting program to \"other\"");
}
END_TEST

START_TEST(test_only_nodes_can_forward_and_only_once)
{
	static const struct {
		uint64_t node_id;
		bool forward;
		uint32_t client_role;
	} wrong[] = {{0, false, CERT_CLIENT},
	             {2, false, CERT_NODE + 1},
	             {2, true, 0},
	             {2, true, CERT_CLIENT}};

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		bed.dialler.hello.node_id = wrong[i].node_id;
		bed.dialler.hello.forward = wrong[i].forward;
		bed.dialler.hello.client_role = (enum cert_role)wrong[i].client_role;
		expect_refusal(0, RFS_EPROTO, "invalid combination of forwarding fields");
	}
}
END_TEST

START_TEST(test_a_connection_for_another_node_is_refused)
{
	expect_refusal(3, RFS_EIDENTITY, "this is node 1, not node 3");
}
END_TEST

START_TEST(test_a_second_node_of_the_same_id_is_refused)
{
	bed.dialler.hello.node_id = 1;
	expect_refusal(0, RFS_EIDENTITY, "this node and the connecting one both have the id 1");
}
END_TEST

/* Decode the frame `f`, which must be the reply to a connection's hello. */
static struct wire_hello_reply decode_reply(const struct frame *f)
{
	struct rfs_err err = {0};
	struct wire_hello_reply *got = wire_get(f, &err), r;

	ck_assert_uint_eq(f->type, FRAME_HELLO_REPLY);
	ck_assert_ptr_nonnull(got);
	r = *got;
	free(got);
	return r;
}

static struct wire_hello_reply read_refusal(int fd)
{
	struct rfs_err err = {0};
	struct frame f;
	size_t used;

	ck_assert_msg(raw_read(fd, &b, SIZE_MAX),
	              "the node must close the connection after its answer");
	ck_assert_int_eq(frame_parse(b.data, b.len, &f, &used, &err), 1);
	ck_assert_uint_eq(used, b.len);
	return decode_reply(&f);
}

START_TEST(test_without_a_common_version_the_connection_is_refused_with_a_reason)
{
	struct wire_hello h = {.version_min = WIRE_VERSION_MAX + 1,
	                       .version_max = WIRE_VERSION_MAX + 2,
	                       .cluster = "demo"};
	struct wire_hello_reply r;
	int fd = raw_connect();

	wire_put(&b, FRAME_HELLO, &h);
	raw_send_buf(fd, &b);
	r = read_refusal(fd);
	ck_assert_int_eq(r.code, RFS_EVERSION);
	ck_assert_ptr_nonnull(strstr(r.text, "versions 9 to 10, the connecting program 11 to 12"));
	close(fd);
}
END_TEST

START_TEST(test_the_highest_common_version_is_chosen)
{
	struct wire_hello h = {.version_min = 0, .version_max = UINT32_MAX, .cluster = "demo"};
	struct wire_hello_reply r;
	int fd = raw_connect();

	wire_put(&b, FRAME_HELLO, &h);
	raw_send_buf(fd, &b);
	BED_UNTIL(bed.n_accepted == 1);
	ck_assert(!raw_read(fd, &b, FRAME_HEADER_BYTES + 1));
	r = decode_reply(&(struct frame){FRAME_HELLO_REPLY, b.data + FRAME_HEADER_BYTES,
	                                 (uint32_t)b.len - FRAME_HEADER_BYTES});
	ck_assert_int_eq(r.code, 0);
	ck_assert_uint_eq(r.version, WIRE_VERSION_MAX);
	close(fd);
}
END_TEST

static void expect_version(uint32_t version)
{
	struct end *d, *a;

	bed_connect(&d, &a);
	ck_assert_uint_eq(net_conn_peer(d->conn)->version, version);
	ck_assert_uint_eq(net_conn_peer(a->conn)->version, version);
}

START_TEST(test_each_side_can_be_limited_to_an_older_version)
{
	expect_version(WIRE_VERSION_MAX);
	bed.dialler.hello.version_max = bed.node.hello.version_max = 10;
	expect_version(10);
	bed.dialler.hello.version_max = 9;
	expect_version(9);
	bed.dialler.hello.version_max = 10;
	bed.node.hello.version_max = 9;
	expect_version(9);
	bed.dialler.hello.version_max = 9;
	expect_version(9);
}
END_TEST

START_TEST(test_a_node_that_does_not_support_the_clusters_version_is_refused)
{
	bed.node.peer_version_min = bed.node.hello.version_max = 10;
	bed.dialler.hello.version_max = 9;
	bed.dialler.hello.node_id = 2;
	expect_refusal(
	        0, RFS_EVERSION,
	        "the cluster uses protocol version 10, the connecting program supports 9 to 9");
	bed.dialler.hello.version_max = 10;
	expect_version(10);
	bed.dialler.hello.version_max = 9;
	bed.dialler.hello.node_id = 0;
	/* Unlike a node, a client need not support the cluster's protocol version. */
	expect_version(9);
}
END_TEST

START_TEST(test_a_node_refuses_peers_that_do_not_support_its_clusters_version)
{
	bed.node.hello.version_max = 9;
	bed.dialler.hello.node_id = 2;
	bed.dialler.peer_version_min = bed.dialler.hello.version_max = 10;
	expect_refusal(
	        1, RFS_EVERSION,
	        "this node supports protocol versions 9 to 9, the connecting program 10 to 10");
}
END_TEST

/* Send a hello as an old or pinned program does, and return the code of the answer. */
static int greet_as_old_program(uint64_t node_id, uint32_t version_max)
{
	struct wire_hello h = {1, version_max, "demo", node_id, .incarnation = node_id};
	struct wire_hello_reply r;
	int fd = raw_connect();

	buf_clear(&b);
	wire_put(&b, FRAME_HELLO, &h);
	raw_send_buf(fd, &b);
	(void)raw_read(fd, &b, FRAME_HEADER_BYTES + 1);
	r = decode_reply(&(struct frame){FRAME_HELLO_REPLY, b.data + FRAME_HEADER_BYTES,
	                                 (uint32_t)b.len - FRAME_HEADER_BYTES});
	ck_assert(r.code == 0 || strstr(r.text, "runs a release before raftfs 1.3.0") != NULL);
	close(fd);
	return r.code;
}

START_TEST(test_only_the_release_before_this_one_is_accepted)
{
	for (uint32_t version = 1; version <= WIRE_VERSION_MIN; version++) {
		const int expected = version < WIRE_VERSION_MIN ? RFS_EVERSION : 0;

		ck_assert_int_eq(greet_as_old_program(0, version), expected);
		ck_assert_int_eq(greet_as_old_program(2, version), expected);
	}
}
END_TEST

/* Answer the hello of a connection with `r`. If `code` is 0, the connecting side must accept this.
 * Otherwise it must close the connection, and report this error with `words` in its message. */
static void expect_judgement(const struct wire_hello_reply *r, uint64_t to_node, int code,
                             const char *words)
{
	uint16_t port;
	int server = raw_listen(&port), fd;
	struct end *d = bed_dial_to("127.0.0.1", port, to_node);

	fd = raw_accept(server);
	wire_put(&b, FRAME_HELLO_REPLY, r);
	raw_send_buf(fd, &b);
	BED_UNTIL(d->ready + d->closed > 0);
	ck_assert_int_eq(d->why.code, code);
	if (code != 0)
		ck_assert_msg(strstr(d->why.msg, words) != NULL, "%s", d->why.msg);
	ck_assert_uint_eq(d->ready, code == 0);
	close(fd);
	close(server);
}

START_TEST(test_the_connecting_side_checks_the_hello_reply)
{
	struct wire_hello_reply good = {WIRE_VERSION_MIN, "demo", 3, .incarnation = 33}, r = good;

	expect_judgement(&r, 3, 0, "");
	expect_judgement(&r, 0, 0, "");
	expect_judgement(&r, 2, RFS_EIDENTITY, "is node 3, not node 2");
	memcpy(r.cluster, "other", 6);
	expect_judgement(&r, 3, RFS_EIDENTITY, "belongs to cluster \"other\", not \"demo\"");
	r = good;
	r.version = 11;
	expect_judgement(&r, 3, RFS_EVERSION, "version 11");
	r.version = 8;
	expect_judgement(&r, 3, RFS_EVERSION, "version 8");
	r.code = RFS_EVERSION;
	expect_judgement(&r, 3, RFS_EVERSION, "the node runs a release before raftfs 1.3.0");
	r = good;
	r.code = -EPERM;
	memcpy(r.text, "not\x1b[31myou", 12);
	expect_judgement(&r, 3, -EPERM, "refused: not?[31myou");
}
END_TEST

static void expect_bad_answer(struct buf *answer, int code, const char *words)
{
	uint16_t port;
	int server = raw_listen(&port), fd;
	struct end *d = bed_dial_to("127.0.0.1", port, 0);

	fd = raw_accept(server);
	raw_send_buf(fd, answer);
	BED_UNTIL(d->closed == 1);
	ck_assert_int_eq(d->why.code, code);
	ck_assert_msg(strstr(d->why.msg, words) != NULL, "%s", d->why.msg);
	ck_assert_uint_eq(d->ready, 0);
	close(fd);
	close(server);
}

START_TEST(test_an_invalid_hello_reply_ends_the_connection)
{
	size_t start;

	wire_put(&b, FRAME_KEEP_ALIVE, &(uint64_t){1});
	expect_bad_answer(&b, RFS_EPROTO,
	                  "received a frame of type 6 instead of the answer to a hello");
	start = frame_begin(&b);
	buf_put(&b, "\xff", 1);
	frame_end(&b, start, FRAME_HELLO_REPLY);
	expect_bad_answer(&b, RFS_ECORRUPT, "a message of 1 bytes is incomplete or damaged");
	buf_put(&b, "SSH-2.0-OpenSSH_9.2\r\n", 21);
	expect_bad_answer(&b, RFS_EPROTO, "exceeds the limit of 8388608");
}
END_TEST

/* Connect, and send the bytes at `p` instead of a hello. The node must close this connection, and
 * no other one. */
static void expect_strangers_end(const void *p, size_t n)
{
	struct end *d, *a;
	int fd;

	bed_connect(&d, &a);
	fd = raw_connect();
	raw_send(fd, p, n);
	ck_assert(raw_read(fd, &b, SIZE_MAX));
	ck_assert_uint_eq(b.len, 0);
	close(fd);
	bed_put_frame(net_conn_out(d->conn), 0, 100);
	net_conn_flush(d->conn);
	BED_UNTIL(a->frames == 1);
	ck_assert(a->in_order);
	ck_assert_uint_eq(bed.n_accepted, 1);
}

START_TEST(test_garbage_ends_only_the_connection_it_came_by)
{
	static const char http[] = "GET / HTTP/1.1\r\nHost: me\r\n\r\n";

	expect_strangers_end(http, sizeof(http));
}
END_TEST

START_TEST(test_a_first_frame_that_is_no_hello_ends_the_connection)
{
	struct buf frame = {0};

	wire_put(&frame, FRAME_KEEP_ALIVE, &(uint64_t){1});
	expect_strangers_end(frame.data, frame.len);
	buf_free(&frame);
}
END_TEST

START_TEST(test_a_hello_that_cannot_be_read_ends_the_connection)
{
	struct buf frame = {0};
	size_t start = frame_begin(&frame);

	buf_put(&frame, "\xff\xff\xff", 3);
	frame_end(&frame, start, FRAME_HELLO);
	expect_strangers_end(frame.data, frame.len);
	buf_free(&frame);
}
END_TEST

START_TEST(test_a_large_first_frame_ends_the_connection_at_once)
{
	expect_strangers_end("\x00\x00\x10\x00\x01\x00\x00\x00", 8);
}
END_TEST

START_TEST(test_a_connection_without_a_hello_is_closed)
{
	int fd;

	bed.limits.connect_timeout_ms = 30;
	fd = raw_connect();
	ck_assert(raw_read(fd, &b, SIZE_MAX));
	close(fd);
}
END_TEST

START_TEST(test_invalid_connections_cannot_flood_the_log)
{
	FILE *log = tmpfile();
	char line[1500];
	unsigned lines = 0;

	ck_assert_ptr_nonnull(log);
	ck_assert_int_ge(dup2(fileno(log), STDERR_FILENO), 0);
	for (int i = 0; i < 100; i++) {
		int fd = raw_connect();

		raw_send(fd, "garbage!", 8);
		ck_assert(raw_read(fd, &b, SIZE_MAX));
		close(fd);
	}
	ck_assert_int_eq(fseek(log, 0, SEEK_SET), 0);
	while (fgets(line, sizeof(line), log) != NULL) {
		ck_assert_ptr_nonnull(strstr(line, "connection from 127.0.0.1:"));
		ck_assert_ptr_nonnull(strstr(line, "exceeds the limit of 8388608"));
		lines++;
	}
	ck_assert_uint_eq(lines, 1);
	fclose(log);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("net_hello");
	TCase *t = tcase_create("net_hello");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 30);
	tcase_add_test(t, test_after_the_hello_each_side_knows_the_other);
	tcase_add_test(t, test_a_client_without_a_cluster_name_accepts_any_cluster);
	tcase_add_test(t, test_another_cluster_is_refused_with_both_names);
	tcase_add_test(t, test_the_connection_of_a_node_that_forwards_is_its_clients);
	tcase_add_test(t, test_a_client_can_ask_for_the_leader);
	tcase_add_test(t, test_only_nodes_can_forward_and_only_once);
	tcase_add_test(t, test_a_connection_for_another_node_is_refused);
	tcase_add_test(t, test_a_second_node_of_the_same_id_is_refused);
	tcase_add_test(t, test_without_a_common_version_the_connection_is_refused_with_a_reason);
	tcase_add_test(t, test_the_highest_common_version_is_chosen);
	tcase_add_test(t, test_only_the_release_before_this_one_is_accepted);
	tcase_add_test(t, test_each_side_can_be_limited_to_an_older_version);
	tcase_add_test(t, test_a_node_that_does_not_support_the_clusters_version_is_refused);
	tcase_add_test(t, test_a_node_refuses_peers_that_do_not_support_its_clusters_version);
	tcase_add_test(t, test_the_connecting_side_checks_the_hello_reply);
	tcase_add_test(t, test_an_invalid_hello_reply_ends_the_connection);
	tcase_add_test(t, test_garbage_ends_only_the_connection_it_came_by);
	tcase_add_test(t, test_a_first_frame_that_is_no_hello_ends_the_connection);
	tcase_add_test(t, test_a_hello_that_cannot_be_read_ends_the_connection);
	tcase_add_test(t, test_a_large_first_frame_ends_the_connection_at_once);
	tcase_add_test(t, test_a_connection_without_a_hello_is_closed);
	tcase_add_test(t, test_invalid_connections_cannot_flood_the_log);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
