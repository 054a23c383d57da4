/* Tests how many database records the common kinds of write read and write, with the history on. */
#include "../../src/base/log.h"
#include "past_kit.h"

#define ROUNDS 20000u

static const struct write_case {
	const char *name;
	unsigned n_keys;
	size_t size;
	/* How many database records the store may read (gets_max) and write (puts_max) for ten writes of a client. */
	uint64_t gets_max, puts_max;
} cases[] = {
        {"small values", 100, 16, 27, 25},
        {"new keys", ROUNDS, 16, 58, 77},
        {"large values", 20, 65535, 163, 193},
};

START_TEST(test_a_write_stays_within_its_budget)
{
	static char text[65536];
	const struct write_case *c = &cases[_i];
	uint64_t gets = k.s->e->gets, puts = k.s->e->puts;
	char path[32];

	memset(text, 'x', c->size);
	text[c->size] = '\0';
	for (unsigned i = 0; i < ROUNDS; i++) {
		as.source = (struct change_source){1 + i % 16, i + 1, .program = "busy"};
		k.time_ns += SECOND_NS / 10000;
		(void)snprintf(path, sizeof(path), "app/%u", i % c->n_keys);
		OK(put(path, text));
	}
	gets = (k.s->e->gets - gets) * 10 / ROUNDS;
	puts = (k.s->e->puts - puts) * 10 / ROUNDS;
	ck_assert_msg(gets <= c->gets_max && puts <= c->puts_max,
	              "ten writes of %s read %llu records, and write %llu", c->name, ull(gets),
	              ull(puts));
}
END_TEST

static void teardown(void)
{
	kit_close(&k);
}

int main(void)
{
	Suite *suite = suite_create("store_work");
	TCase *tc = tcase_create("work");

	tcase_add_checked_fixture(tc, open_with_history, teardown);
	tcase_add_loop_test(tc, test_a_write_stays_within_its_budget, 0,
	                    sizeof(cases) / sizeof(cases[0]));
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
