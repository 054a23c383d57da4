/* Tests that the faults of a process are not blamed on its link, and how long a fault is remembered
 * (src/wire/link/quality.h). */
#include <check.h>
#include "../../src/wire/link/quality.h"

static struct quality quality;
static struct link_facts facts;
static uint64_t now_ms, n_connections;

static void setup(void)
{
	quality = (struct quality){0};
	now_ms = 1000;
}

/* Advance the clock by `ms`. While the connection works, each sample has 5 packets. Every `loss_every`th sample loses
 * one of them; 0 means no loss. */
static struct wire_link pass_time(uint64_t ms, unsigned loss_every)
{
	for (uint64_t i = 1; i <= ms / QUALITY_SAMPLE_MS; i++) {
		if (facts.is_proven && !facts.is_retransmitting) {
			facts.acked_bytes += 500;
			facts.packets += 5;
			facts.lost_packets += loss_every != 0 && i % loss_every == 0;
		}
		quality_sample(&quality, &facts, now_ms += QUALITY_SAMPLE_MS);
	}
	return quality_report(&quality, 2);
}

static void connect_to(uint64_t run)
{
	facts = (struct link_facts){++n_connections, .run = run, .is_accepted = true,
	                            .is_proven = run != 0};
}

START_TEST(test_outages_count_but_restarts_do_not)
{
	for (uint64_t i = 0; i < 4; i++) {
		facts = (struct link_facts){0};
		ck_assert_uint_eq(pass_time(3000, 0).fault, WIRE_LINK_GOOD);
		connect_to(_i == 0 ? 7 : 7 + i);
		(void)pass_time(3000, 0);
	}
	ck_assert_uint_eq(pass_time(0, 0).fault, _i == 0 ? WIRE_LINK_BREAKS : WIRE_LINK_GOOD);
}
END_TEST

START_TEST(test_a_link_with_rare_breaks_counts_between_them)
{
	for (unsigned i = 0; i < 4; i++) {
		facts = (struct link_facts){0};
		(void)pass_time(_i == 0 ? 3000 : 60000, 0);
		connect_to(7);
		(void)pass_time(60000, 0);
	}
	ck_assert(pass_time(0, 0).is_present);
	ck_assert_int_eq(pass_time(0, 0).is_unreliable, _i == 1);
}
END_TEST

START_TEST(test_hung_connections_count_only_if_packets_are_missing)
{
	for (unsigned i = 0; i < 3; i++) {
		connect_to(0);
		facts.has_had_gap = _i == 0;
		(void)pass_time(2000, 0);
	}
	ck_assert_uint_eq(pass_time(0, 0).fault, _i == 0 ? WIRE_LINK_DROPS_LARGE : WIRE_LINK_GOOD);
}
END_TEST

START_TEST(test_packets_lost_in_an_outage_are_no_sign_of_a_small_mtu)
{
	connect_to(7);
	facts.is_retransmitting = true;
	(void)pass_time(1500, 0);
	facts = (struct link_facts){.connection = ++n_connections};
	(void)pass_time(1000, 0);
	for (unsigned i = 0; i < 3; i++) { /* the link is back, but the process is paused */
		connect_to(0);
		ck_assert_uint_eq(pass_time(2000, 0).fault, WIRE_LINK_GOOD);
	}
}
END_TEST

START_TEST(test_a_fault_is_remembered_for_a_quarter_of_an_hour)
{
	connect_to(7);
	ck_assert_uint_eq(pass_time(60000, 100).fault, WIRE_LINK_GOOD);
	ck_assert(pass_time(60000, 5).is_present && !pass_time(0, 0).is_unreliable);
	ck_assert(pass_time(30000, 1).is_unreliable);
	ck_assert(!pass_time(21000, 0).is_present && quality_slack_ms(&quality) == 0);
	ck_assert_uint_eq(pass_time(14 * 60000, 0).fault, WIRE_LINK_LOSES);
	ck_assert_uint_eq(pass_time(60000, 0).fault, WIRE_LINK_GOOD);
}
END_TEST

START_TEST(test_a_dead_host_gets_no_slack)
{
	connect_to(7);
	(void)pass_time(5000, 0);
	facts.is_retransmitting = true;
	ck_assert(pass_time(1000, 0).slack_ms == 0 && !quality_is_stuck(&quality));
	ck_assert(pass_time(1000, 0).slack_ms == 0 && quality_is_stuck(&quality));
}
END_TEST

START_TEST(test_a_blocked_handshake_ends_however_slow_its_first_packet_was)
{
	for (unsigned i = 0; i < 2; i++) {
		connect_to(0);
		facts.round_trip_ms = 1300;
		facts.is_retransmitting = true;
		(void)pass_time(4500, 0);
		ck_assert(!quality_is_handshake_stuck(&quality));
		(void)pass_time(QUALITY_SAMPLE_MS, 0);
		ck_assert(quality_is_handshake_stuck(&quality));
	}
	ck_assert_uint_eq(pass_time(0, 0).fault, WIRE_LINK_DROPS_LARGE);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("link_quality");
	TCase *t = tcase_create("link_quality");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, setup, NULL);
	tcase_add_loop_test(t, test_outages_count_but_restarts_do_not, 0, 2);
	tcase_add_loop_test(t, test_a_link_with_rare_breaks_counts_between_them, 0, 2);
	tcase_add_loop_test(t, test_hung_connections_count_only_if_packets_are_missing, 0, 2);
	tcase_add_test(t, test_packets_lost_in_an_outage_are_no_sign_of_a_small_mtu);
	tcase_add_test(t, test_a_fault_is_remembered_for_a_quarter_of_an_hour);
	tcase_add_test(t, test_a_dead_host_gets_no_slack);
	tcase_add_test(t, test_a_blocked_handshake_ends_however_slow_its_first_packet_was);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
