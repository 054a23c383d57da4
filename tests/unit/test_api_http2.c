/* Tests HTTP/2 and gRPC's framing in etcd's API, and their limits. The clock moves only when a test moves it. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "../../src/api/transport/conn_priv.h"
#include "../../src/api/transport/http2.h"
#include "../../src/api/transport/http2_head.h"
#include "../support/echo_api.h"
#include "../support/grpc_client.h"

#define MIB         (1u << 20)
#define CLIENTS_MAX 24u
#define WIDE_WINDOW (1u << 30)

static struct echo_api *server;
static struct grpc_client *clients[CLIENTS_MAX], *client;
static unsigned n_clients;
static uint64_t now_ms = 1000000;

/* Replace clock_gettime(3), so that the tests control CLOCK_BOOTTIME, which src/base/clock.c reads. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int clock_gettime(clockid_t id, struct timespec *t)
{
	if (id != CLOCK_BOOTTIME)
		return (int)syscall(SYS_clock_gettime, id, t);
	*t = (struct timespec){(time_t)(now_ms / 1000), (long)(now_ms % 1000) * 1000000};
	return 0;
}

static bool turn(void)
{
	bool is_busy = false;

	for (unsigned i = 0; i < n_clients; i++)
		is_busy |= grpc_client_turn(clients[i]);
	return echo_api_turn(server) || is_busy;
}

/* Run the server and the clients until they have nothing more to do. */
static void settle(void)
{
	for (unsigned quiet = 0; quiet < 3;)
		quiet = turn() ? 0 : quiet + 1;
}

static void pass_time(uint64_t ms)
{
	settle();
	now_ms += ms;
	settle();
}

static struct grpc_client *add_client(uint32_t window)
{
	clients[n_clients++] = grpc_client_new(echo_api_connect(server), window);
	settle();
	return clients[n_clients - 1];
}

static void start(void)
{
	server = echo_api_new(CLIENTS_MAX);
	client = add_client(WIDE_WINDOW);
}

static void stop(void)
{
	if (server != NULL)
		echo_api_free(server);
	while (n_clients > 0)
		grpc_client_free(clients[--n_clients]);
}

static struct grpc_call *open_call(const char *path)
{
	return grpc_call_new(client, path, NULL, NULL);
}

static struct grpc_call *call_once(struct grpc_client *c, uint32_t bytes)
{
	struct grpc_call *call = grpc_call_new(c, "/once", NULL, NULL);

	grpc_call_send_message(call, bytes);
	grpc_call_end(call);
	return call;
}

static void assert_header(const struct grpc_call *call, const char *line)
{
	ck_assert_msg(grpc_call_has_header(call, line), "no '%s' in:%s", line, call->headers.data);
}

static void assert_ended(const struct grpc_call *call, const char *line)
{
	assert_header(call, line);
	ck_assert(call->is_closed && call->reset_code == NGHTTP2_NO_ERROR);
}

static void assert_echoed(const struct grpc_call *call)
{
	ck_assert_uint_eq(call->received.len, call->to_send.len);
	ck_assert(memcmp(call->received.data, call->to_send.data, call->to_send.len) == 0);
}

static void assert_usable(struct grpc_client *c)
{
	const struct grpc_call *call = call_once(c, 10);

	settle();
	assert_ended(call, "grpc-status: 0");
	assert_echoed(call);
}

/* ---- messages and headers ---- */

START_TEST(test_a_stream_carries_messages_of_any_size_however_they_are_split)
{
	static const uint32_t sizes[] = {0, 1, 16379, 65530, 65531, 3, 2 * MIB, 0, 200000, 7};
	struct grpc_call *call = open_call("/echo");

	for (const char *p = "\0\0\0\0\2ab", *end = p + 7; p < end; p++) {
		grpc_call_send_raw(call, p, 1);
		settle();
	}
	assert_echoed(call);
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
		grpc_call_send_message(call, sizes[i]);
	for (uint32_t i = 0; i < 20000; i++)
		grpc_call_send_message(call, i % 7);
	settle();
	assert_echoed(call);
	ck_assert(!call->is_closed);
	grpc_call_end(call);
	settle();
	assert_ended(call, "grpc-status: 0");
}
END_TEST

START_TEST(test_an_error_has_an_escaped_text_and_its_detail)
{
	const struct grpc_call *call = open_call("/unknown");

	settle();
	assert_ended(call, "grpc-status: 7");
	assert_header(call, "grpc-message: %20100%25 %C3%A4%0A");
	assert_header(call, "grpc-status-details-bin: CAcSCSAxMDAlIMOkCho4Ci90eXBlLmdvb2dsZWFwaXMu"
	                    "Y29tL2dvb2dsZS5wcm90b2J1Zi5TdHJpbmdWYWx1ZRIFCgN3aHk=");
}
END_TEST

START_TEST(test_the_method_learns_whether_the_client_needs_a_leader)
{
	const struct grpc_call *with = grpc_call_new(client, "/leader", "hasleader", "true");
	const struct grpc_call *without = open_call("/leader");

	settle();
	ck_assert_mem_eq(with->received.data, "\0\0\0\0\3yes", 8);
	ck_assert_mem_eq(without->received.data, "\0\0\0\0\2no", 7);
}
END_TEST

START_TEST(test_a_bad_message_is_refused_from_its_prefix_and_ends_only_its_stream)
{
	struct grpc_call *large = open_call("/once"), *compressed = open_call("/echo");
	struct grpc_call *odd = open_call("/once"), *cut = open_call("/once");

	settle();
	grpc_call_send_prefix(large, 0, 2 * MIB + 1);
	grpc_call_send_prefix(compressed, 1, 10);
	grpc_call_send_prefix(odd, 2, 10);
	grpc_call_send_prefix(cut, 0, 10);
	grpc_call_end(cut);
	assert_usable(client);
	assert_ended(large, "grpc-status: 8");
	assert_header(large,
	              "grpc-message: grpc: received message larger than max (2097153 vs. 2097152)");
	assert_ended(compressed, "grpc-status: 12");
	assert_header(compressed, "grpc-accept-encoding: identity");
	assert_ended(odd, "grpc-status: 13");
	assert_ended(cut, "grpc-status: 13");
	ck_assert_uint_eq(server->n_open, 0);
}
END_TEST

START_TEST(test_large_headers_and_web_pages_reach_no_method)
{
	static char value[20000];
	const struct grpc_call *page = grpc_call_new(client, "/once", "origin", "null"), *large;

	memset(value, 'x', sizeof(value) - 1);
	large = grpc_call_new(client, "/once", "large", value);
	settle();
	assert_ended(page, "grpc-status: 7");
	ck_assert_uint_eq(large->reset_code, NGHTTP2_ENHANCE_YOUR_CALM);
	ck_assert_uint_eq(server->n_begun, 0);
	assert_usable(client);
}
END_TEST

START_TEST(test_json_works_over_http2_within_its_limit)
{
	struct grpc_call *call = grpc_call_new(client, "/once?a=b", "content-type", "text/plain");
	struct grpc_call *large = grpc_call_new(client, "/once", "content-type", "text/plain");

	grpc_call_send_filler(call, MIB);
	grpc_call_end(call);
	grpc_call_send_filler(large, 3 * MIB);
	settle();
	assert_ended(call, "content-type: application/json");
	assert_echoed(call);
	assert_ended(large, ":status: 429");
}
END_TEST

/* ---- time ---- */

START_TEST(test_timeouts_are_parsed_in_all_units_and_rounded_up)
{
	static const struct {
		const char *text;
		uint64_t ms;
	} good[] = {{"1n", 1},    {"2001u", 3},   {"0m", 0},
	            {"7S", 7000}, {"2M", 120000}, {"99999999H", 99999999 * 3600000ull}};
	static const char *const bad[] = {"", "S", "5", "5s", "5SS", "-5S", "123456789S"};
	uint64_t ms;

	for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
		ck_assert_msg(grpc_parse_timeout(good[i].text, &ms) && ms == good[i].ms, "%s",
		              good[i].text);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ck_assert_msg(!grpc_parse_timeout(bad[i], &ms), "%s", bad[i]);
}
END_TEST

START_TEST(test_a_deadline_or_a_cancellation_closes_the_exchange)
{
	const struct grpc_call *soon = grpc_call_new(client, "/hold", "grpc-timeout", "200m");
	const struct grpc_call *later = grpc_call_new(client, "/hold", "grpc-timeout", "400m");
	const struct grpc_call *past = grpc_call_new(client, "/leader", "grpc-timeout", "0n");
	const struct grpc_call *bad = grpc_call_new(client, "/hold", "grpc-timeout", "soon");
	const struct grpc_call *unread =
	        grpc_call_new(add_client(0), "/size/100", "grpc-timeout", "200m");
	struct grpc_call *canceled = open_call("/hold");

	pass_time(199);
	assert_ended(past, "grpc-status: 4");
	assert_ended(bad, "grpc-status: 13");
	ck_assert_uint_eq(server->n_open, 4);
	pass_time(100);
	assert_ended(soon, "grpc-status: 4");
	ck_assert_uint_eq(unread->reset_code, NGHTTP2_CANCEL);
	ck_assert(!later->is_closed);
	pass_time(200);
	assert_ended(later, "grpc-status: 4");
	grpc_call_cancel(canceled);
	settle();
	ck_assert_uint_eq(server->n_open, 0);
}
END_TEST

START_TEST(test_stalled_requests_time_out_but_idle_streams_and_connections_stay)
{
	struct grpc_client *idle = add_client(WIDE_WINDOW);
	struct grpc_call *stream = open_call("/echo"), *silent = open_call("/once");
	struct grpc_call *cut = open_call("/echo");
	const struct grpc_call *unread = call_once(add_client(0), 10);

	grpc_call_send_prefix(cut, 0, 10);
	pass_time(29000);
	ck_assert_uint_eq(server->n_open, 4);
	pass_time(2000);
	assert_ended(silent, "grpc-status: 4");
	assert_ended(cut, "grpc-status: 4");
	ck_assert(!unread->is_closed);
	pass_time(24 * 3600000ull);
	ck_assert_uint_eq(unread->reset_code, NGHTTP2_INTERNAL_ERROR);
	grpc_call_send_message(stream, 1);
	assert_usable(idle);
	assert_echoed(stream);
}
END_TEST

/* ---- fairness and memory ---- */

START_TEST(test_a_huge_answer_does_not_hold_up_other_streams)
{
	struct grpc_client *other = add_client(WIDE_WINDOW);
	const struct grpc_call *huge = open_call("/size/20000000"), *same, *another;

	while (huge->received.len < MIB)
		(void)turn();
	same = call_once(client, 10);
	another = call_once(other, 10);
	while (!same->is_closed || !another->is_closed)
		(void)turn();
	ck_assert_uint_lt(huge->received.len, 2ull * MIB);
	settle();
	assert_ended(huge, "grpc-status: 0");
	ck_assert_uint_eq(huge->received.len, 20000000 + GRPC_PREFIX_BYTES);
}
END_TEST

START_TEST(test_a_client_waits_while_its_messages_or_the_answers_are_not_taken)
{
	struct grpc_call *held = open_call("/hold");
	struct grpc_call *unread = grpc_call_new(add_client(0), "/echo", NULL, NULL);

	for (int i = 0; i < 1000; i++) {
		grpc_call_send_message(held, 1000);
		grpc_call_send_message(unread, 1000);
	}
	assert_usable(client);
	ck_assert_uint_lt(held->sent, 140000);
	ck_assert_uint_lt(unread->sent, 160000);
	ck_assert_int_eq(
	        nghttp2_session_set_local_window_size(unread->client->session, 0, unread->id, 9999),
	        0);
	settle();
	assert_echoed(unread);
}
END_TEST

START_TEST(test_many_large_requests_take_turns_in_bounded_memory)
{
	const struct grpc_call *calls[60];
	size_t peak = 0;

	for (size_t i = 0; i < 60; i++)
		calls[i] = call_once(client, MIB);
	for (size_t i = 0; i < 60; i++) {
		while (!calls[i]->is_closed) {
			(void)turn();
			peak = server->api.requests.bytes > peak ? server->api.requests.bytes
			                                         : peak;
		}
		assert_ended(calls[i], "grpc-status: 0");
		assert_echoed(calls[i]);
	}
	/* The server holds at most ten requests of 1 MiB: five that it is answering, and five that it is receiving. */
	ck_assert_uint_lt(peak, 11ull * MIB);
}
END_TEST

static void announce_large_messages(struct grpc_client *c)
{
	for (int i = 0; i < 50; i++)
		grpc_call_send_prefix(grpc_call_new(c, "/once", NULL, NULL), 0, 2 * MIB);
	settle();
}

START_TEST(test_one_slow_sender_delays_nobody_and_many_lose_their_memory)
{
	struct grpc_call *oldest = open_call("/once");
	struct grpc_client *other = add_client(WIDE_WINDOW);
	const struct grpc_call *large;

	grpc_call_send_prefix(oldest, 0, 2 * MIB);
	announce_large_messages(client);
	large = call_once(other, MIB);
	settle();
	assert_echoed(large);

	for (int i = 0; i < 14; i++)
		announce_large_messages(add_client(WIDE_WINDOW));
	ck_assert_uint_lt(server->api.requests.bytes, 37ull * MIB);
	assert_usable(other);
	large = call_once(other, MIB);
	pass_time(BUDGET_STALLED_MS - 100);
	ck_assert(!large->is_closed && !oldest->is_closed);
	grpc_call_send_filler(oldest, 100);
	pass_time(200);
	assert_echoed(large);
	ck_assert_uint_eq(oldest->reset_code, NGHTTP2_REFUSED_STREAM);
}
END_TEST

START_TEST(test_a_burst_of_large_requests_waits_and_none_fails)
{
	static struct grpc_call *calls[1200];

	for (size_t i = 0; i < 1200; i++)
		calls[i] = call_once(client, 70000);
	settle();
	for (size_t i = 0; i < 1200; i++)
		assert_ended(calls[i], "grpc-status: 0");
}
END_TEST

START_TEST(test_a_request_waits_for_memory_without_a_time_limit)
{
	struct grpc_call *slow[4];
	const struct grpc_call *waiting;

	for (size_t i = 0; i < 4; i++)
		grpc_call_send_prefix(slow[i] = open_call("/once"), 0, 2 * MIB);
	settle();
	waiting = call_once(client, MIB);
	for (int round = 0; round < 5; round++) {
		pass_time(20000);
		for (size_t i = 0; i < 4; i++)
			grpc_call_send_filler(slow[i], 20000);
	}
	ck_assert(!waiting->is_closed);
	grpc_call_cancel(slow[0]);
	settle();
	assert_echoed(waiting);
}
END_TEST

START_TEST(test_a_request_may_begin_before_the_client_knows_its_window)
{
	const struct grpc_call *call;

	clients[n_clients++] = grpc_client_new(echo_api_connect(server), WIDE_WINDOW);
	call = call_once(clients[1], 100000);
	settle();
	assert_echoed(call);
}
END_TEST

START_TEST(test_a_stream_ends_after_ten_minutes_in_which_it_is_not_read)
{
	struct grpc_call *unread = grpc_call_new(add_client(0), "/echo", NULL, NULL);

	pass_time(3600000);
	grpc_call_send_message(unread, 10);
	pass_time(599000);
	ck_assert(!unread->is_closed);
	pass_time(2000);
	ck_assert_uint_eq(unread->reset_code, NGHTTP2_INTERNAL_ERROR);
}
END_TEST

/* Sends a request of HTTP/1, and never reads the answer. */
static int send_json(const char *path)
{
	const int fd = echo_api_connect(server);

	ck_assert_int_gt(dprintf(fd, "POST %s HTTP/1.1\r\nContent-Length: 0\r\n\r\n", path), 0);
	settle();
	return fd;
}

START_TEST(test_json_waits_for_its_answer_and_has_ten_minutes_to_read_it)
{
	const int waiting = send_json("/wait"), unread = send_json("/size/9000000");

	pass_time(599000);
	ck_assert_uint_eq(server->n_open, 2);
	pass_time(2000);
	ck_assert_uint_eq(server->n_open, 1);
	(void)close(waiting);
	pass_time(31000);
	ck_assert_uint_eq(server->n_open, 0);
	(void)close(unread);
}
END_TEST

START_TEST(test_smaller_messages_together_are_bounded_too)
{
	const struct grpc_call *first = NULL;

	for (size_t i = 0; i < 8500; i++) {
		struct grpc_call *call;

		if (i % 4000 == 0)
			client = add_client(WIDE_WINDOW);
		call = open_call("/once");
		first = first != NULL ? first : call;
		grpc_call_send_prefix(call, 0, 8100);
		grpc_call_send_filler(call, 8000);
	}
	settle();
	ck_assert_uint_eq(first->reset_code, NGHTTP2_REFUSED_STREAM);
	ck_assert_uint_eq(server->n_open, 64 * MIB / (8000 + GRPC_PREFIX_BYTES));
	assert_usable(client);
}
END_TEST

/* ---- numbers of streams, frames and connections ---- */

START_TEST(test_streams_are_limited_for_a_connection_and_for_the_node)
{
	struct grpc_client *late = add_client(WIDE_WINDOW);
	const struct grpc_call *refused;

	for (int i = 0; i < 4; i++) {
		client = add_client(WIDE_WINDOW);
		for (int j = 0; j < 4100; j++)
			(void)open_call("/hold");
		settle();
		ck_assert_uint_eq(server->n_open, 4096ull * (unsigned)(i + 1));
	}
	assert_usable(late);
	client = late;
	(void)open_call("/hold");
	(void)open_call("/hold");
	refused = open_call("/hold");
	settle();
	ck_assert_uint_eq(refused->reset_code, NGHTTP2_REFUSED_STREAM);
	ck_assert_uint_eq(server->n_open, 4 * 4096 + 2);
}
END_TEST

static void open_and_cancel(unsigned n)
{
	struct grpc_call *call;

	for (unsigned i = 0; i < n; i++)
		(void)open_call("/hold");
	settle();
	for (call = client->calls; n > 0 && !client->got_goaway; n--, call = call->next)
		grpc_call_cancel(call);
	settle();
}

START_TEST(test_a_client_may_cancel_all_its_streams_but_not_without_end)
{
	open_and_cancel(4096);
	assert_usable(client);
	for (int i = 0; i < 100 && !client->got_goaway; i++)
		open_and_cancel(4096);
	ck_assert(client->got_goaway);
}
END_TEST

static void send_frames(const struct grpc_client *c, const void *frame, size_t bytes, unsigned n)
{
	struct buf all = {0};

	for (; n > 0; n--)
		buf_put(&all, frame, bytes);
	ck_assert_int_eq(send(c->fd, all.data, all.len, MSG_NOSIGNAL), (ssize_t)all.len);
	buf_free(&all);
	settle();
}

START_TEST(test_pings_are_answered_but_floods_of_frames_end_the_connection)
{
	static const uint8_t ping[17] = {0, 0, 8, NGHTTP2_PING};
	static const uint8_t settings[9] = {0, 0, 0, NGHTTP2_SETTINGS};
	struct grpc_client *pings = add_client(0), *changes = add_client(0);
	struct grpc_client *deaf = add_client(WIDE_WINDOW);

	for (int i = 0; i < 20; i++)
		send_frames(client, ping, sizeof(ping), 100);
	ck_assert_uint_eq(client->pongs, 2000);
	send_frames(pings, ping, sizeof(ping), 3000);
	send_frames(changes, settings, sizeof(settings), 3000);
	ck_assert(pings->has_ended && changes->has_ended);
	ck_assert_uint_eq(pings->goaway_code, NGHTTP2_ENHANCE_YOUR_CALM);

	deaf->is_deaf = true;
	(void)grpc_call_new(deaf, "/size/9000000", NULL, NULL);
	settle();
	ck_assert_uint_eq(server->n_open, 1);
	send_frames(deaf, ping, sizeof(ping), 500);
	ck_assert_uint_eq(server->n_open, 0);
	assert_usable(client);
}
END_TEST

/* The server must keep fewer than 5000 frames in its send queue. Above that, nghttp2 1.71 closes the connection as soon
 * as it receives more data. */
START_TEST(test_fewer_than_5000_frames_are_queued_for_a_client_that_pauses)
{
	const struct grpc_call *large, *last;
	unsigned canceled = 0;

	client->is_deaf = true;
	large = open_call("/size/9000000");
	settle();
	/* For each call, the server queues a HEADERS frame, and RST_STREAM when the call times out. */
	for (int i = 0; i < 4000; i++)
		(void)grpc_call_new(client, "/size/10", "grpc-timeout", "1S");
	pass_time(2000);
	ck_assert_uint_eq(server->n_open, 1);
	ck_assert_uint_lt(http2_count_queued_frames(server->api.conns->by_id->http2), 5000);

	last = call_once(client, 10);
	settle();
	ck_assert_uint_eq(server->n_begun, 4002);
	client->is_deaf = false;
	settle();
	assert_ended(large, "grpc-status: 0");
	assert_ended(last, "grpc-status: 0");
	for (const struct grpc_call *call = client->calls; call != NULL; call = call->next)
		canceled += call->is_closed && call->reset_code == NGHTTP2_CANCEL;
	ck_assert_uint_eq(canceled, 4000);
}
END_TEST

START_TEST(test_an_answer_is_sent_after_all_answers_before_it_were_canceled)
{
	struct grpc_call *calls[1000];
	const struct grpc_call *last;

	client->is_deaf = true;
	calls[0] = open_call("/size/9000000");
	settle();
	for (int i = 1; i < 1000; i++)
		calls[i] = open_call("/unknown");
	last = open_call("/unknown");
	settle();
	for (int i = 0; i < 1000; i++)
		grpc_call_cancel(calls[i]);
	settle();
	client->is_deaf = false;
	settle();
	assert_ended(last, "grpc-status: 7");
}
END_TEST

#define RESET_FRAME(id) 0, 0, 4, NGHTTP2_RST_STREAM, 0, 0, 0, 0, id, 0, 0, 0, NGHTTP2_CANCEL

START_TEST(test_a_reset_of_a_stream_that_is_not_open_yet_is_ignored_however_it_is_split)
{
	static const uint8_t frames[13 + 17] = {RESET_FRAME(101), 0, 0, 8, NGHTTP2_PING};
	struct grpc_call *stream = open_call("/echo");

	settle();
	for (size_t cut = 0; cut < sizeof(frames); cut++) {
		send_frames(client, frames, cut, cut > 0);
		send_frames(client, frames + cut, sizeof(frames) - cut, 1);
		ck_assert_uint_eq(client->pongs, cut + 1);
	}
	for (size_t i = 0; i < sizeof(frames); i++)
		send_frames(client, frames + i, 1, 1);
	ck_assert_uint_eq(client->pongs, sizeof(frames) + 1);
	grpc_call_send_raw(stream, "\0\0\0\0\15", GRPC_PREFIX_BYTES);
	/* Inside a gRPC message, these bytes must not be parsed as a frame. */
	grpc_call_send_raw(stream, frames, 13);
	assert_usable(client);
	assert_echoed(stream);
	ck_assert(!stream->is_closed && !client->got_goaway);
}
END_TEST

START_TEST(test_a_reset_that_is_malformed_or_within_headers_ends_the_connection)
{
	static const struct {
		size_t bytes;
		uint8_t frames[32];
	} bad[] = {
	        {13, {RESET_FRAME(0)}},
	        {13, {RESET_FRAME(2)}},
	        {14, {0, 0, 5, NGHTTP2_RST_STREAM, 0, 0, 0, 0, 1}},
	        {22, {0, 0, 0, NGHTTP2_HEADERS, 0, 0, 0, 0, 1, RESET_FRAME(3)}},
	        {31,
	         {0, 0, 0, NGHTTP2_HEADERS, 0, 0, 0, 0, 1, 0, 0, 0, NGHTTP2_CONTINUATION, 0, 0, 0,
	          0, 1, RESET_FRAME(3)}},
	};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		client = add_client(WIDE_WINDOW);
		send_frames(client, bad[i].frames, bad[i].bytes, 1);
		ck_assert_msg(client->got_goaway, "case %zu", i);
	}
}
END_TEST

START_TEST(test_resets_of_streams_that_are_not_open_yet_count_as_cancellations)
{
	static const uint8_t reset[] = {0, 0, 4, NGHTTP2_RST_STREAM, 0, 0x7f, 0, 0, 1,
	                                0, 0, 0, NGHTTP2_CANCEL};

	open_and_cancel(4096);
	for (int i = 0; i < 3; i++)
		send_frames(client, reset, sizeof(reset), 4096);
	pass_time(1000);
	send_frames(client, reset, sizeof(reset), 4096);
	assert_usable(client);
	send_frames(client, reset, sizeof(reset), 1);
	ck_assert_uint_eq(client->goaway_code, NGHTTP2_ENHANCE_YOUR_CALM);
}
END_TEST

START_TEST(test_an_idle_connection_makes_room_unless_it_has_a_stream)
{
	struct grpc_call *stream = open_call("/echo"), *last = NULL;

	pass_time(1);
	while (n_clients < CLIENTS_MAX - 2) {
		(void)add_client(WIDE_WINDOW);
		pass_time(1);
	}
	ck_assert_int_eq(echo_api_connect(server), -1);
	pass_time(500);
	assert_usable(add_client(WIDE_WINDOW));
	ck_assert(clients[1]->got_goaway && clients[1]->has_ended && !clients[2]->has_ended);
	for (unsigned i = 2; i < n_clients; i++)
		last = grpc_call_new(clients[i], "/hold", NULL, NULL);
	grpc_call_send_message(stream, 1);
	settle();
	assert_echoed(stream);
	assert_ended(last, "grpc-message: no room");
}
END_TEST

START_TEST(test_a_server_that_stops_names_the_last_request_that_it_has_seen)
{
	const struct grpc_call *seen = open_call("/hold"), *unseen;

	settle();
	unseen = open_call("/hold");
	(void)grpc_client_turn(client);
	echo_api_free(server);
	server = NULL;
	(void)grpc_client_turn(client);
	ck_assert(client->got_goaway && client->goaway_code == NGHTTP2_NO_ERROR);
	ck_assert_int_eq(client->goaway_last_id, seen->id);
	ck_assert_uint_eq(unseen->reset_code, NGHTTP2_REFUSED_STREAM);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("api_http2");
	TCase *t = tcase_create("http2");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(t, start, stop);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_a_stream_carries_messages_of_any_size_however_they_are_split);
	tcase_add_test(t, test_an_error_has_an_escaped_text_and_its_detail);
	tcase_add_test(t, test_the_method_learns_whether_the_client_needs_a_leader);
	tcase_add_test(t, test_a_bad_message_is_refused_from_its_prefix_and_ends_only_its_stream);
	tcase_add_test(t, test_large_headers_and_web_pages_reach_no_method);
	tcase_add_test(t, test_json_works_over_http2_within_its_limit);
	tcase_add_test(t, test_timeouts_are_parsed_in_all_units_and_rounded_up);
	tcase_add_test(t, test_a_deadline_or_a_cancellation_closes_the_exchange);
	tcase_add_test(t, test_stalled_requests_time_out_but_idle_streams_and_connections_stay);
	tcase_add_test(t, test_a_huge_answer_does_not_hold_up_other_streams);
	tcase_add_test(t, test_a_client_waits_while_its_messages_or_the_answers_are_not_taken);
	tcase_add_test(t, test_many_large_requests_take_turns_in_bounded_memory);
	tcase_add_test(t, test_one_slow_sender_delays_nobody_and_many_lose_their_memory);
	tcase_add_test(t, test_a_burst_of_large_requests_waits_and_none_fails);
	tcase_add_test(t, test_a_request_waits_for_memory_without_a_time_limit);
	tcase_add_test(t, test_a_request_may_begin_before_the_client_knows_its_window);
	tcase_add_test(t, test_a_stream_ends_after_ten_minutes_in_which_it_is_not_read);
	tcase_add_test(t, test_json_waits_for_its_answer_and_has_ten_minutes_to_read_it);
	tcase_add_test(t, test_smaller_messages_together_are_bounded_too);
	tcase_add_test(t, test_streams_are_limited_for_a_connection_and_for_the_node);
	tcase_add_test(t, test_a_client_may_cancel_all_its_streams_but_not_without_end);
	tcase_add_test(t, test_pings_are_answered_but_floods_of_frames_end_the_connection);
	tcase_add_test(t, test_fewer_than_5000_frames_are_queued_for_a_client_that_pauses);
	tcase_add_test(t, test_an_answer_is_sent_after_all_answers_before_it_were_canceled);
	tcase_add_test(
	        t, test_a_reset_of_a_stream_that_is_not_open_yet_is_ignored_however_it_is_split);
	tcase_add_test(t, test_a_reset_that_is_malformed_or_within_headers_ends_the_connection);
	tcase_add_test(t, test_resets_of_streams_that_are_not_open_yet_count_as_cancellations);
	tcase_add_test(t, test_an_idle_connection_makes_room_unless_it_has_a_stream);
	tcase_add_test(t, test_a_server_that_stops_names_the_last_request_that_it_has_seen);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
