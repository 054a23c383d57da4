/* Tests in which order the pacer sends frames over a slow link, and which input it rejects (src/wire/link/pacer.h). */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/raft/raft.h"
#include "../../src/wire/codec.h"
#include "../../src/wire/link/pacer.h"

#define LARGE 100000u

static struct pacer sender, receiver;
static struct buf frames, there, back;
static struct buf arrived; /* one letter per received frame, in order of arrival */
static uint64_t now_ms;
static size_t most_on_the_way;
static char data[LARGE];

static void setup(void)
{
	static struct uplink uplink;

	uplink = (struct uplink){0};
	sender = receiver = (struct pacer){.window.uplink = &uplink};
	now_ms = 1000;
	most_on_the_way = 0;
	for (size_t i = 0; i < LARGE; i++)
		data[i] = (char)(i % 251);
}

static void teardown(void)
{
	pacer_free(&sender);
	pacer_free(&receiver);
	buf_free(&frames);
	buf_free(&there);
	buf_free(&back);
	buf_free(&arrived);
}

static void put_reply(uint64_t letter, uint32_t len)
{
	wire_put(&frames, FRAME_REPLY,
	         &(struct wire_reply){.id = letter, .result = {.data = data, .data_len = len}});
}

static void put_append(char letter, raft_index after, uint32_t len)
{
	const struct raft_entry entry = {.data = data, .len = len};

	wire_put(&frames, FRAME_RAFT,
	         &(struct raft_msg){RAFT_MSG_APPEND, .pos.index = after, .round = (uint64_t)letter,
	                            .n = len > 0, .entries = &entry});
}

static void note_arrival(const struct frame *f)
{
	void *decoded = wire_get(f, NULL);
	const struct wire_message m = {.any = decoded};

	ck_assert_ptr_nonnull(decoded);
	if (f->type == FRAME_REPLY)
		ck_assert_int_eq(memcmp(m.reply->result.data, data, m.reply->result.data_len), 0);
	buf_printf(&arrived, "%c", (char)(f->type == FRAME_REPLY ? m.reply->id : m.raft->round));
	free(decoded);
}

/* Pass the first frame of `in` to the pacer. Returns the size of that frame. */
static size_t take_one(struct pacer *p, struct buf *in, struct buf *out)
{
	struct buf whole = {0};
	struct frame f;
	size_t used;
	int rc;

	ck_assert_int_eq(frame_parse(in->data, in->len, &f, &used, NULL), 1);
	rc = pacer_receive(p, &f, &whole, out, now_ms, NULL);
	ck_assert_int_ge(rc, 0);
	if (rc > 0)
		note_arrival(&f);
	buf_free(&whole);
	buf_consume(in, used);
	return used;
}

static void take_all(struct pacer *p, struct buf *in, struct buf *out)
{
	while (in->len > 0)
		(void)take_one(p, in, out);
}

static void send_all(void)
{
	while (pacer_send(&sender, &frames, &there, now_ms))
		continue;
}

static const char *carry_all(uint64_t bytes_per_ms)
{
	do {
		send_all();
		ck_assert_uint_gt(there.len, 0);
		if (there.len > most_on_the_way)
			most_on_the_way = there.len;
		now_ms += take_one(&receiver, &there, &back) / bytes_per_ms;
		take_all(&sender, &back, &there);
	} while (sender.backlog.bytes + there.len > 0);
	ck_assert_uint_eq(pacer_incomplete_bytes(&receiver), 0);
	return (const char *)arrived.data;
}

START_TEST(test_only_a_slow_link_lets_frames_pass_bulk_data)
{
	put_reply('a' | WIRE_ID_BULK, LARGE);
	put_reply('b', LARGE / 4);
	put_reply('c', 1);
	ck_assert_str_eq(carry_all(_i == 0 ? 32 : 100000), _i == 0 ? "bca" : "abc");
	ck_assert_int_eq(sender.moved_bytes > 0, _i == 0);
	ck_assert_int_eq(receiver.moved_bytes > 0, _i == 0);
}
END_TEST

START_TEST(test_bulk_data_passes_nothing_and_fills_no_buffer)
{
	put_reply('a', LARGE);
	put_reply('b' | WIRE_ID_BULK, 5000);
	ck_assert_str_eq(carry_all(32), "ab");
	ck_assert_uint_lt(most_on_the_way, 32 * 1000);
}
END_TEST

START_TEST(test_only_the_latest_heartbeat_without_a_position_passes_entries)
{
	put_append('a', 1, LARGE);
	put_append('b', 2, 0);
	put_append('c', 0, 0);
	put_append('d', 0, 0);
	ck_assert_str_eq(carry_all(32), "dab");
}
END_TEST

START_TEST(test_a_frame_can_be_dropped_after_its_first_pieces)
{
	put_append('a', 1, LARGE);
	send_all();
	backlog_drop_appends(&sender.backlog);
	put_append('b', 1, LARGE);
	ck_assert_str_eq(carry_all(32), "b");
}
END_TEST

START_TEST(test_a_small_reply_does_not_wait_for_the_receipts_of_bulk_data)
{
	put_reply('a' | WIRE_ID_BULK, LARGE);
	send_all();
	put_reply('b', 100);
	now_ms += BACKLOG_CONGESTED_MS;
	send_all();
	take_all(&receiver, &there, &back);
	ck_assert_pstr_eq((const char *)arrived.data, "b");
}
END_TEST

START_TEST(test_the_window_grows_after_the_route_has_become_longer)
{
	unsigned rounds = 0;

	for (unsigned i = 0; i < 10; i++)
		put_reply('a', LARGE);
	do {
		send_all();
		now_ms += rounds++ < 2 ? 50 : 500;
		take_all(&receiver, &there, &back);
		take_all(&sender, &back, &there);
	} while (sender.backlog.bytes > 0);
	ck_assert_uint_lt(rounds, 30);
}
END_TEST

START_TEST(test_data_that_saturates_the_link_counts_as_load_at_the_receiver_too)
{
	static struct uplink of_receiver;

	of_receiver = (struct uplink){0};
	receiver.window.uplink = &of_receiver;
	put_reply('a', LARGE);
	(void)carry_all(_i == 0 ? 32 : 100000);
	ck_assert_int_eq(of_receiver.loaded_ms != 0, _i == 0);
}
END_TEST

static const struct frame bad_frames[] = {
        {FRAME_RECEIPT, (const uint8_t *)"", 0},
        {FRAME_PIECE, (const uint8_t *)"\1", 1},
        {FRAME_PIECE, (const uint8_t *)"\3\1x", 3},
        {FRAME_PIECE, (const uint8_t *)"\1\0x", 3},
        {FRAME_PIECE, (const uint8_t *)"\1\1\377\377\377\377", 6},
};

START_TEST(test_a_bad_frame_is_refused)
{
	struct frame f = bad_frames[_i];

	ck_assert_int_eq(pacer_receive(&receiver, &f, &frames, &back, now_ms, NULL), RFS_EPROTO);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("link_pacer");
	TCase *t = tcase_create("link_pacer");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, test_only_a_slow_link_lets_frames_pass_bulk_data, 0, 2);
	tcase_add_test(t, test_bulk_data_passes_nothing_and_fills_no_buffer);
	tcase_add_test(t, test_only_the_latest_heartbeat_without_a_position_passes_entries);
	tcase_add_test(t, test_a_frame_can_be_dropped_after_its_first_pieces);
	tcase_add_test(t, test_a_small_reply_does_not_wait_for_the_receipts_of_bulk_data);
	tcase_add_test(t, test_the_window_grows_after_the_route_has_become_longer);
	tcase_add_loop_test(t, test_data_that_saturates_the_link_counts_as_load_at_the_receiver_too,
	                    0, 2);
	tcase_add_loop_test(t, test_a_bad_frame_is_refused, 0,
	                    sizeof(bad_frames) / sizeof(bad_frames[0]));
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
