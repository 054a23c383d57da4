/* Tests the rules by which a node stops serving after a split. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/replica/splits/standing.h"

static struct split_report own, news;

/* The side after `steps` recoveries, with the one member `id`. */
static struct split_side side_of(unsigned steps, raft_id id)
{
	return (struct split_side){.rank = {steps * RAFT_RECOVERY_TERM_STEP + 3, steps * 1000ull},
	                           .members = {{id, .incarnation = id}},
	                           .n_members = 1};
}

static void begin_report(struct split_report *r, unsigned steps, raft_id id)
{
	*r = (struct split_report){.sender = {id, .incarnation = id}, .side = side_of(steps, id)};
	standing_normalize(r);
}

/* This node is on side 1. Unless it serves, side 3 has won. */
static void begin_in(enum standing standing)
{
	static const enum standing_event causes[] = {[STANDING_PRESUMES] = STANDING_ON_RUMOUR,
	                                             [STANDING_DEFEATED] = STANDING_ON_DEFEAT,
	                                             [STANDING_YIELDED] = STANDING_ON_CHOICE};
	const struct split_side winner = side_of(3, 30);

	begin_report(&own, 1, 10);
	if (standing != STANDING_SERVES)
		standing_apply(&own, causes[standing], &winner,
		               standing == STANDING_PRESUMES ? "" : "key");
	ck_assert_int_eq(standing_of(&own), standing);
}

/* The sender serves on side `steps`. With `is_choice`, it is on this node's side, and has yielded to that one. */
static void make_news(unsigned steps, bool is_choice)
{
	const struct split_side side = side_of(steps, steps * 10ull);

	begin_report(&news, is_choice ? 1 : steps, is_choice ? 11 : steps * 10ull);
	if (is_choice)
		standing_apply(&news, STANDING_ON_CHOICE, &side, "key");
}

static const struct {
	enum standing before;
	unsigned side;
	bool is_choice;
	struct standing_facts facts;
	enum standing_event event;
} rows[] = {
        {STANDING_SERVES, 2, false, {.is_trusted = true}, STANDING_ON_DEFEAT},
        {STANDING_SERVES, 0, false, {.is_trusted = true}, STANDING_NO_NEWS},
        {STANDING_SERVES, 2, false, {0}, STANDING_NO_NEWS},
        {STANDING_SERVES, 2, false, {.has_given_up = true}, STANDING_ON_RUMOUR},
        {STANDING_SERVES, 2, false, {.is_trusted = true, .is_copy = true}, STANDING_NO_NEWS},
        {STANDING_SERVES, 2, true, {.is_trusted = true, .is_copy = true}, STANDING_ON_CHOICE},
        {STANDING_SERVES, 0, true, {.is_trusted = true}, STANDING_ON_CHOICE},
        {STANDING_SERVES, 0, true, {.has_given_up = true}, STANDING_NO_NEWS},
        {STANDING_PRESUMES, 2, false, {.has_given_up = true}, STANDING_NO_NEWS},
        {STANDING_PRESUMES, 2, false, {.is_trusted = true}, STANDING_ON_DEFEAT},
        {STANDING_DEFEATED, 2, false, {.is_trusted = true}, STANDING_NO_NEWS},
        {STANDING_DEFEATED, 3, false, {0}, STANDING_ON_UPDATE},
        {STANDING_DEFEATED, 4, false, {.has_given_up = true}, STANDING_NO_NEWS},
        {STANDING_DEFEATED, 4, false, {.is_trusted = true}, STANDING_ON_DEFEAT},
        {STANDING_YIELDED, 4, false, {.is_trusted = true}, STANDING_ON_DEFEAT},
        {STANDING_YIELDED, 4, false, {.is_trusted = true, .is_rejoining = true}, STANDING_NO_NEWS},
};

START_TEST(test_a_report_has_the_expected_meaning)
{
	begin_in(rows[_i].before);
	make_news(rows[_i].side, rows[_i].is_choice);
	ck_assert_int_eq(standing_judge(&own, &news, &rows[_i].facts), rows[_i].event);
}
END_TEST

/* standing_apply() asserts the table and the invariants. */
START_TEST(test_no_report_leads_to_an_impossible_transition)
{
	for (unsigned bits = 0; bits < 5 * 32; bits++) {
		const struct standing_facts facts = {bits & 1, bits & 2, bits & 4, bits & 8};
		enum standing_event event;

		begin_in((enum standing)_i);
		make_news(bits / 32, bits & 16);
		event = standing_judge(&own, &news, &facts);
		if (event != STANDING_NO_NEWS)
			standing_apply(&own, event, standing_claim_of(&news),
			               facts.is_trusted ? "key" : "");
		if (_i == STANDING_SERVES && !facts.is_trusted)
			ck_assert(!standing_is_decided(&own));
		if (_i >= STANDING_DEFEATED)
			ck_assert(standing_is_decided(&own));
	}
}
END_TEST

START_TEST(test_a_node_that_serves_again_says_so)
{
	uint64_t serial;

	begin_in(STANDING_DEFEATED);
	serial = own.sender.serial;
	standing_apply(&own, STANDING_ON_COPY, NULL, NULL);
	ck_assert_int_eq(own.sender.state, SPLIT_SERVES);
	ck_assert_uint_gt(own.sender.serial, serial);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("standing");
	TCase *tc = tcase_create("standing");
	SRunner *runner = srunner_create(s);
	int failed;

	tcase_add_loop_test(tc, test_a_report_has_the_expected_meaning, 0,
	                    sizeof(rows) / sizeof(rows[0]));
	tcase_add_loop_test(tc, test_no_report_leads_to_an_impossible_transition, 0,
	                    STANDING_COUNT);
	tcase_add_test(tc, test_a_node_that_serves_again_says_so);
	suite_add_tcase(s, tc);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
