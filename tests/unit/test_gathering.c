/* Tests when a client waits for further changes, so that it can send them together. */
#include "../../src/client/nodes/gathering.h"
#include "store_kit.h"

#define NOW      1000u
#define MANY     GATHERING_WRITERS_MIN
#define FULL     GATHERING_CHANGES_MAX
#define DEADLINE (NOW + GATHERING_WAIT_MS)

static struct fs_op write_op = {.kind = FS_OP_WRITE};
static struct client_req requests[2 * FULL];
static struct gathering g;

static void reply(unsigned n, uint64_t now_ms)
{
	while (n-- > 0)
		gathering_note_reply(&g, &(struct client_req){.op = &write_op}, now_ms);
}

static struct client_req *make_outbox(unsigned n)
{
	for (unsigned i = 0; i < n; i++)
		requests[i] = (struct client_req){.op = &write_op,
		                                  .next = i + 1 < n ? &requests[i + 1] : NULL};
	return n > 0 ? requests : NULL;
}

static bool holds(unsigned n, uint64_t now_ms)
{
	return gathering_holds(&g, make_outbox(n), now_ms);
}

static void setup(void)
{
	g = (struct gathering){0};
}

START_TEST(test_few_writers_never_wait)
{
	for (unsigned i = 0; i < 3 * MANY; i++) {
		reply(i == 0 ? MANY - 1 : 1, NOW);
		ck_assert(!holds(1, NOW));
	}
}
END_TEST

START_TEST(test_changes_wait_until_all_writers_are_back)
{
	reply(MANY, NOW);
	ck_assert(!holds(0, NOW));
	ck_assert_uint_eq(g.until_ms, 0);
	ck_assert(holds(1, NOW));
	ck_assert(holds(MANY - 1, DEADLINE - 1));
	ck_assert(!holds(MANY, DEADLINE - 1));
	ck_assert(!holds(1, DEADLINE - 1));
}
END_TEST

START_TEST(test_a_full_message_is_sent_and_the_other_writers_are_still_expected)
{
	reply(FULL + MANY, NOW);
	ck_assert(holds(FULL - 1, NOW));
	ck_assert(!holds(FULL, NOW));
	ck_assert(holds(MANY - 1, NOW));
	ck_assert(!holds(MANY, NOW));
}
END_TEST

START_TEST(test_later_replies_do_not_prolong_the_wait_and_the_last_writer_waits_once)
{
	reply(FULL, NOW);
	ck_assert(holds(1, NOW));
	reply(1, DEADLINE - 1);
	ck_assert(holds(1, DEADLINE - 1));
	ck_assert_uint_eq(g.until_ms, DEADLINE);
	ck_assert(!holds(1, DEADLINE));
	reply(1, DEADLINE);
	ck_assert(!holds(1, DEADLINE));
}
END_TEST

START_TEST(test_old_replies_delay_nothing)
{
	reply(FULL, NOW);
	reply((unsigned)_i, DEADLINE);
	ck_assert(!holds(1, DEADLINE));
}
END_TEST

START_TEST(test_reads_locks_retries_and_large_writes_are_sent_at_once)
{
	struct fs_op ops[] = {{.kind = FS_OP_LOOKUP},
	                      {.kind = FS_OP_UNLOCK},
	                      {.kind = FS_OP_WRITE, .write = {.data_len = GATHERING_BYTES_MAX}},
	                      {.kind = FS_OP_WRITE}};
	struct client_req *outbox = make_outbox(2);

	reply(FULL, NOW);
	ck_assert(gathering_holds(&g, outbox, NOW));
	outbox[1].op = &ops[_i];
	outbox[1].sent = _i == 3;
	ck_assert(!gathering_holds(&g, outbox, NOW));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("gathering");
	TCase *tc = tcase_create("gathering");

	tcase_add_checked_fixture(tc, setup, NULL);
	tcase_add_test(tc, test_few_writers_never_wait);
	tcase_add_test(tc, test_changes_wait_until_all_writers_are_back);
	tcase_add_test(tc, test_a_full_message_is_sent_and_the_other_writers_are_still_expected);
	tcase_add_test(tc,
	               test_later_replies_do_not_prolong_the_wait_and_the_last_writer_waits_once);
	tcase_add_loop_test(tc, test_old_replies_delay_nothing, 0, 2);
	tcase_add_loop_test(tc, test_reads_locks_retries_and_large_writes_are_sent_at_once, 0, 4);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
