/* Tests that a function can pause on a stack of its own, and that nothing remains of that stack (src/base/fiber.h). */
#include <check.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include "../../src/base/fiber.h"

struct counter {
	struct fiber *fiber;
	int count;
	char *frame; /* an address in the fiber's stack */
};

static void count_to_two(void *counter)
{
	struct counter *c = counter;

	c->frame = __builtin_frame_address(0);
	c->count++;
	fiber_pause(c->fiber);
	c->count++;
}

START_TEST(test_a_function_continues_where_it_has_paused)
{
	struct counter c = {.fiber = fiber_new()};

	ck_assert(!fiber_start(c.fiber, count_to_two, &c));
	ck_assert_int_eq(c.count, 1);
	ck_assert(fiber_resume(c.fiber));
	ck_assert_int_eq(c.count, 2);
	fiber_free(c.fiber);
}
END_TEST

/* AddressSanitizer keeps the red zones of a stack after munmap(2), and would report the next user of these addresses. */
START_TEST(test_the_stack_of_a_freed_fiber_can_be_used_again)
{
	const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
	struct counter c = {.fiber = fiber_new()};
	char *page;

	ck_assert(!fiber_start(c.fiber, count_to_two, &c) && fiber_resume(c.fiber));
	page = c.frame - (uintptr_t)c.frame % page_bytes;
	fiber_free(c.fiber);
	ck_assert_ptr_eq(mmap(page, page_bytes, PROT_READ | PROT_WRITE,
	                      MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, -1, 0),
	                 page);
	memset(page, 1, page_bytes);
	ck_assert_int_eq(munmap(page, page_bytes), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fiber");
	TCase *t = tcase_create("fiber");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(t, test_a_function_continues_where_it_has_paused);
	tcase_add_test(t, test_the_stack_of_a_freed_fiber_can_be_used_again);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
