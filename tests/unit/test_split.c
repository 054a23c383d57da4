/* Tests where the log of a left-out node parts from that of a recovered one, and how many changes follow. */
#include <check.h>
#include "../../src/model/command.h"
#include "../../src/replica/agreement/split.h"
#include "../support/walkit.h"

/* The log has the entries 11 to 15 of term 2, and 16 to 20 of term 4. Entry 19 repeats the request of
 * entry 18, and entry 20 changes no file. */
static void fill_log(struct walkit *k)
{
	walkit_init(k, 1, 1u << 20);
	ck_assert_int_eq(walkit_open(k), 0);
	walkit_term(k, 4);
	walkit_run(k);
	ck_assert_int_eq(wal_reset(k->w, (struct raft_pos){10, 2}, &k->err), 0);
	for (raft_index i = 11; i <= 20; i++) {
		const struct fs_op op = {i < 20 ? FS_OP_DELETE : FS_OP_LOCK_BREAK,
		                         .path = FS_STR("a")};
		struct raft_entry e = {.pos = {i, i <= 15 ? 2 : 4}, .kind = RAFT_ENTRY_COMMAND};
		struct buf b = {0};

		wire_put_command(
		        &b, &(struct store_cmd){.session = 1, .seq = i - (i == 19), .op = &op});
		e.data = b.data;
		e.len = (uint32_t)b.len;
		wal_append(k->w, &e, 1, 1);
		walkit_run(k);
		buf_free(&b);
	}
}

static const struct {
	struct raft_pos recovered;
	struct split wanted;
} rows[] = {
        {{12, 2}, {3, 12, 6, false, false}},
        {{10, 2}, {3, 10, 8, false, false}},
        {{25, 4}, {3, 20, 0, false, false}},
        {{30, 2}, {3, 15, 3, false, false}}, /* a leader that was cut off has appended entries */
        {{17, 3}, {3, 15, 3, false, false}},
        {{8, 2}, {3, 8, 8, true, false}},
        {{8, 1}, {3, 5, 8, true, false}}, /* only the applied entries are certainly common */
        {{99, RAFT_RECOVERY_TERM_STEP}, {0}},
};

START_TEST(test_changes_count_from_the_last_common_entry)
{
	struct walkit k;
	struct split s;

	fill_log(&k);
	s = split_measure(k.w, (struct raft_pos){20, 4}, 3,
	                  &(struct wire_recovery){rows[_i].recovered, 5});
	ck_assert_uint_eq(s.recovered, rows[_i].wanted.recovered);
	ck_assert_uint_eq(s.common, rows[_i].wanted.common);
	ck_assert_uint_eq(s.changes, rows[_i].wanted.changes);
	ck_assert(s.is_partial == rows[_i].wanted.is_partial);
	walkit_free(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("split");
	TCase *t = tcase_create("split");
	SRunner *runner = srunner_create(s);
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, test_changes_count_from_the_last_common_entry, 0,
	                    sizeof(rows) / sizeof(rows[0]));
	suite_add_tcase(s, t);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed != 0;
}
