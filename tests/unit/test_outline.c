/* Tests what the rest of a replica can see of the state machine while it has applied only a part of an entry. */
#include "store_kit.h"

#include <signal.h>
#include "../../src/base/fiber.h"
#include "../../src/replica/core/core.h"

static struct kit kit;
static struct core *core;
static struct fiber *fiber;

static void pause_entry(void *)
{
	if (fiber_is_running(fiber))
		core_pause_entry(core, fiber);
}

static int open_store(void *, const struct store_opts *opts, struct store **out, struct rfs_err *)
{
	kit_open_opts(&kit, opts);
	*out = kit.s;
	return 0;
}

static void create_four_inodes(void *)
{
	ck_assert_int_eq(kit_put(&kit, "a/b/c/d", "text"), 0);
}

static void begin_entry(void)
{
	static const struct replica_opts opts = {.dir = ""};
	static const struct store_opts store_opts = {
	        .open_engine = engine_mem_open, .on_slice_end = pause_entry, .slice_records = 1};

	fiber = fiber_new();
	core = core_new(&opts, &(struct replica_shell){.store_open = open_store}, &store_opts, NULL,
	                NULL);
	ck_assert_int_eq(core_open_store(core, NULL), 0);
	core_freeze_outline(core);
	ck_assert(!fiber_start(fiber, create_four_inodes, NULL));
}

START_TEST(test_the_outline_counts_nothing_of_a_paused_entry)
{
	begin_entry();
	do {
		ck_assert_uint_eq(outline_totals(core_outline(core)).counts.inodes, 1);
		ck_assert_uint_eq(outline_epoch(core_outline(core)), 0);
	} while (!fiber_resume(fiber));
	ck_assert_uint_eq(outline_totals(core_outline(core)).counts.inodes, 5);
	ck_assert_ptr_eq(core_store(core), kit.s);
	core_stop(core);
	core_free(core, &kit.s);
	kit_close(&kit);
	fiber_free(fiber);
}
END_TEST

START_TEST(test_the_store_is_out_of_reach_during_a_pause)
{
	begin_entry();
	(void)core_store(core);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("outline");
	TCase *tc = tcase_create("outline");

	tcase_add_test(tc, test_the_outline_counts_nothing_of_a_paused_entry);
	tcase_add_test_raise_signal(tc, test_the_store_is_out_of_reach_during_a_pause, SIGABRT);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
