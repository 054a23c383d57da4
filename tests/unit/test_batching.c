/* Tests when the leader waits for more changes before it proposes them. */
#include "../../src/replica/requests/batching.h"
#include "store_kit.h"

#define NOW (100 * BATCHING_WAIT_NS)
#define OLD (NOW - BATCHING_WAIT_NS)

/* In each case, the previous proposal had `before` changes. */
static const struct {
	const char *what;
	uint64_t before;
	struct batching_load load;
	bool waits;
} cases[] = {
        {"a single client", 1, {1, 10, NOW, 0, NOW}, false},
        {"a few clients", 7, {1, 10, NOW, 6, NOW}, false},
        {"one of many clients is missing", 16, {15, 10, NOW, 0, NOW}, true},
        {"all clients are there", 16, {16, 10, NOW, 0, NOW}, false},
        {"a second group of clients", 8, {8, 10, NOW, 8, OLD}, true},
        {"a slow disk", 8, {8, 10, OLD, 8, OLD}, false},
        {"the other clients have stopped", 16, {1, 10, NOW, 0, OLD}, false},
        {"many changes", 256, {64, 10, NOW, 0, NOW}, false},
        {"a large change", 16, {1, 1u << 20, NOW, 0, NOW}, false},
};

START_TEST(test_the_leader_waits_only_for_clients_that_are_likely_to_come)
{
	struct batching b = {0};

	ck_assert_uint_eq(
	        batching_wait_until(&b, &(struct batching_load){.queued = cases[_i].before}, OLD),
	        0);
	ck_assert_msg(batching_wait_until(&b, &cases[_i].load, NOW) ==
	                      (cases[_i].waits ? NOW + BATCHING_WAIT_NS : 0),
	              "%s", cases[_i].what);
}
END_TEST

START_TEST(test_the_last_remaining_client_waits_only_once)
{
	struct batching b = {.expected = 16};

	ck_assert_uint_eq(batching_wait_until(&b, &(struct batching_load){1, 10, OLD, 0, OLD}, NOW),
	                  0);
	ck_assert_uint_eq(batching_wait_until(&b, &(struct batching_load){1, 10, NOW, 0, NOW}, NOW),
	                  0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("batching");
	TCase *tc = tcase_create("batching");

	tcase_add_loop_test(tc, test_the_leader_waits_only_for_clients_that_are_likely_to_come, 0,
	                    sizeof(cases) / sizeof(cases[0]));
	tcase_add_test(tc, test_the_last_remaining_client_waits_only_once);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
