/* Sends writes through the pacer and a model of TCP with slow start (src/wire/link/window.h). The socket buffer is
 * unlimited, as with a proxy. */
#include <check.h>
#include <string.h>
#include "../../src/base/minmax.h"
#include "../../src/wire/link/pacer.h"
#include "../../src/wire/link/quality.h"

#define TCP_FIRST_BYTES 14480u
#define RING_MS         1024u
#define FAST            125000u /* bytes per millisecond: 1 Gbit/s */
#define SLOW            32u     /* 256 kbit/s */
#define CONNECTIONS     4u

struct connection {
	struct pacer sender, receiver;
	struct quality qualities[2];
	struct buf frames, socket, answers[RING_MS];
	uint64_t cwnd, in_flight, arrived, acks[RING_MS];
	unsigned n_open; /* writes that have not arrived */
};

static struct connection all[CONNECTIONS];
static struct uplink uplinks[2];
static uint64_t now_ms, round_trip_ms, bytes_per_ms, most_queued;
static unsigned n_used;
static bool paces;

static void begin(uint64_t distance_ms, uint64_t speed, unsigned n)
{
	now_ms = 10000;
	round_trip_ms = distance_ms;
	bytes_per_ms = speed;
	n_used = n;
	paces = true;
	most_queued = 0;
	memset(uplinks, 0, sizeof(uplinks));
	for (struct connection *c = all; c < all + n; c++) {
		*c = (struct connection){.sender.window.uplink = &uplinks[0],
		                         .receiver.window.uplink = &uplinks[1],
		                         .cwnd = TCP_FIRST_BYTES};
		window_expect_round_trip(&c->sender.window, distance_ms);
	}
}

static void teardown(void)
{
	for (struct connection *c = all; c < all + n_used; c++) {
		pacer_free(&c->sender);
		pacer_free(&c->receiver);
		buf_free(&c->frames);
		buf_free(&c->socket);
		for (unsigned i = 0; i < RING_MS; i++)
			buf_free(&c->answers[i]);
	}
}

/* Returns how many of the `len` bytes were whole frames. */
static size_t receive(struct connection *c, struct pacer *p, struct buf *in, size_t len,
                      struct buf *out)
{
	size_t at = 0, used;

	for (struct frame f; at < len && frame_parse(in->data + at, len - at, &f, &used, NULL) == 1;
	     at += used) {
		struct buf whole = {0};

		c->n_open -= pacer_receive(p, &f, &whole, out, now_ms, NULL) == 1;
		buf_free(&whole);
	}
	buf_consume(in, at);
	return at;
}

static void sample(struct quality *q, const struct pacer *p)
{
	struct link_facts facts = {1, .is_accepted = true,
	                           .round_trip_ms = (uint32_t)round_trip_ms};

	pacer_get_facts(p, &facts);
	if (now_ms % QUALITY_SAMPLE_MS == 0)
		quality_sample(q, &facts, now_ms);
}

/* Simulate one millisecond, in which the connection may send `room` bytes. Data arrives immediately, and replies take
 * the whole round-trip time. Returns the number of bytes sent. */
static uint64_t step(struct connection *c, uint64_t room)
{
	const size_t now = now_ms % RING_MS, later = (now_ms + round_trip_ms) % RING_MS;
	uint64_t n;

	c->in_flight -= c->acks[now];
	c->cwnd += c->acks[now];
	c->acks[now] = 0;
	(void)receive(c, &c->sender, &c->answers[now], c->answers[now].len, &c->socket);
	if (!paces)
		buf_move(&c->socket, &c->frames);
	while (pacer_send(&c->sender, &c->frames, &c->socket, now_ms))
		continue;
	n = min_u64(min_u64(c->socket.len - c->arrived, c->cwnd - c->in_flight), room);
	c->in_flight += n;
	c->acks[later] += n;
	c->arrived += n;
	c->arrived -= receive(c, &c->receiver, &c->socket, c->arrived, &c->answers[later]);
	sample(&c->qualities[0], &c->sender);
	sample(&c->qualities[1], &c->receiver);
	return n;
}

static void pass_time(uint64_t ms)
{
	for (; ms > 0; ms--, now_ms++) {
		uint64_t room = bytes_per_ms, queued = 0;

		for (unsigned i = 0; i < n_used; i++) {
			struct connection *c = &all[(now_ms + i) % n_used];

			room -= step(c, room);
			queued += c->socket.len - c->arrived;
		}
		most_queued = max_u64(most_queued, queued);
	}
}

/* Send a frame on each connection. Returns the time until all have arrived. */
static uint64_t write_all(size_t bytes)
{
	const uint64_t began_ms = now_ms;

	for (struct connection *c = all; c < all + n_used; c++) {
		const size_t start = frame_begin(&c->frames);

		memset(buf_reserve(&c->frames, bytes), 0xff, bytes);
		c->frames.len += bytes;
		frame_end(&c->frames, start, FRAME_REQUEST);
		c->n_open++;
	}
	for (const struct connection *c = all; c < all + n_used; c++)
		while (c->n_open > 0)
			pass_time(1);
	return now_ms - began_ms;
}

static void check_fault(enum wire_link_fault fault)
{
	ck_assert_uint_eq(quality_report(&all->qualities[0], 1).fault, fault);
	ck_assert_uint_eq(quality_report(&all->qualities[1], 1).fault, fault);
}

/* After a pause, Cubic begins its slow start again, and BBR does not. */
static uint64_t time_writes_after_pauses(size_t bytes, bool is_cubic)
{
	uint64_t sum_ms = 0;

	for (unsigned i = 0; i < 20; i++) {
		pass_time(800);
		all->cwnd = is_cubic ? TCP_FIRST_BYTES : all->cwnd;
		sum_ms += write_all(bytes) + round_trip_ms;
	}
	return sum_ms;
}

START_TEST(test_a_fast_link_is_as_fast_as_without_a_pacer_and_is_not_called_slow)
{
	static const unsigned distances_ms[] = {1, 30, 100, 300}, sizes[] = {10000, 90000, 1000000};
	uint64_t took_ms[2];

	for (unsigned with = 0; with < 2; with++) {
		teardown();
		begin(distances_ms[_i % 4], FAST, 1);
		paces = with;
		took_ms[with] = time_writes_after_pauses(sizes[_i / 4 % 3], _i >= 12);
	}
	ck_assert_uint_le(took_ms[1], took_ms[0] * 102 / 100 + 20);
	check_fault(WIRE_LINK_GOOD);
}
END_TEST

START_TEST(test_connections_share_a_slow_link_with_a_short_queue)
{
	const unsigned n = _i % 2 == 0 ? 1 : CONNECTIONS;

	begin(_i < 2 ? 1 : 200, SLOW, n);
	(void)write_all(100000);
	ck_assert_uint_le(most_queued, (n + 2) * TCP_FIRST_BYTES);
	pass_time(60000);
	most_queued = 0;
	ck_assert_uint_le(write_all(300000), n * 300000 / SLOW * 6 / 5);
	ck_assert_uint_le(most_queued, 1000 * SLOW);
	check_fault(WIRE_LINK_SLOW);
}
END_TEST

START_TEST(test_only_one_untried_link_bursts_although_marks_are_in_flight)
{
	begin(200, SLOW, CONNECTIONS);
	for (struct connection *c = all; c < all + n_used; c++)
		pacer_probe(&c->sender, LINK_PROBE_ONE_WAY, 0, &c->socket, now_ms);
	(void)write_all(TCP_FIRST_BYTES);
	ck_assert_uint_le(most_queued, (CONNECTIONS - 1) * TCP_FIRST_BYTES);
}
END_TEST

START_TEST(test_limited_links_do_not_burst_together_after_a_pause)
{
	begin(200, SLOW, CONNECTIONS);
	(void)write_all(100000);
	pass_time(10000);
	most_queued = 0;
	(void)write_all(10000);
	ck_assert_uint_le(most_queued, CONNECTIONS * 4096);
}
END_TEST

START_TEST(test_a_link_that_has_become_fast_is_no_longer_limited)
{
	begin(30, SLOW, 1);
	(void)write_all(100000);
	bytes_per_ms = FAST;
	pass_time(2000);
	(void)write_all(100000);
	pass_time(2000);
	ck_assert_uint_lt(write_all(100000), 30);
}
END_TEST

START_TEST(test_both_ends_see_progress_on_a_link_that_has_become_slow_during_a_pause)
{
	begin(30, FAST, 1);
	(void)write_all(1000000);
	pass_time(5000);
	bytes_per_ms = SLOW;
	(void)write_all(300000);
	ck_assert_uint_gt(all->qualities[0].progress_ms, now_ms - 3000);
	ck_assert_uint_gt(all->qualities[1].progress_ms, now_ms - 3000);
}
END_TEST

START_TEST(test_a_burst_into_a_link_that_has_become_slow_extends_the_timeouts_at_once)
{
	struct window w = {.uplink = &(struct uplink){0},
	                   .peak_bytes = 1000000,
	                   .round_trip_ms = 2,
	                   .n_marks = 1,
	                   .n_receipts = 1};
	struct receipt r;

	for (w.sent = 5000; w.sent < 250000; w.sent += 5000)
		window_add_mark(&w, 1000);
	w.uplink->loaded_ms = 1000;
	ck_assert(window_take_receipt(&w, _i == 0 ? 1003 : 1080, &r));
	ck_assert_uint_eq(w.burst_queue_ms / 1000, _i == 0 ? 0 : 3);
}
END_TEST

/* The first packet is lost, so all receipts arrive together after its retransmission. */
START_TEST(test_a_lost_packet_at_the_start_of_a_write_does_not_enlarge_the_window)
{
	struct window w = {.uplink = &(struct uplink){0}};
	struct receipt r;

	window_expect_round_trip(&w, 20);
	w.n_marks = w.n_receipts = (uint64_t)_i; /* the write is the first one, or a later one */
	window_update(&w, false, 1000);
	while (window_room_bytes(&w) > 0) {
		w.sent += window_piece_bytes(&w);
		window_add_mark(&w, 1000);
	}
	window_update(&w, true, 1600);
	while (window_take_receipt(&w, 1600, &r))
		continue;
	ck_assert_uint_le(window_room_bytes(&w), TCP_FIRST_BYTES);
}
END_TEST

START_TEST(test_the_window_grows_after_the_route_has_become_longer)
{
	begin(1, FAST, CONNECTIONS);
	(void)write_all(100000);
	round_trip_ms = 400;
	ck_assert_uint_lt(write_all(2000000), 20 * round_trip_ms);
}
END_TEST

START_TEST(test_a_probe_tells_a_slow_link_from_a_fast_one)
{
	begin(30, _i == 0 ? SLOW : FAST, 1);
	pacer_probe(&all->sender, LINK_PROBE_SPEED, 1448, &all->socket, now_ms);
	pass_time(1000);
	ck_assert_uint_gt(all->qualities[0].facts.idle_kbit_s, _i == 0 ? 200 : 8000);
	ck_assert_uint_le(all->qualities[0].facts.idle_kbit_s, bytes_per_ms * 8);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("link_window");
	TCase *t = tcase_create("link_window");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_loop_test(
	        t, test_a_fast_link_is_as_fast_as_without_a_pacer_and_is_not_called_slow, 0, 24);
	tcase_add_loop_test(t, test_connections_share_a_slow_link_with_a_short_queue, 0, 4);
	tcase_add_test(t, test_only_one_untried_link_bursts_although_marks_are_in_flight);
	tcase_add_test(t, test_limited_links_do_not_burst_together_after_a_pause);
	tcase_add_test(t, test_a_link_that_has_become_fast_is_no_longer_limited);
	tcase_add_test(t,
	               test_both_ends_see_progress_on_a_link_that_has_become_slow_during_a_pause);
	tcase_add_loop_test(
	        t, test_a_lost_packet_at_the_start_of_a_write_does_not_enlarge_the_window, 0, 2);
	tcase_add_test(t, test_the_window_grows_after_the_route_has_become_longer);
	tcase_add_loop_test(t, test_a_probe_tells_a_slow_link_from_a_fast_one, 0, 2);
	tcase_add_loop_test(
	        t, test_a_burst_into_a_link_that_has_become_slow_extends_the_timeouts_at_once, 0,
	        2);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
