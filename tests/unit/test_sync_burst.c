/* Tests when a burst of changes ends (src/sync/edits.h), in virtual time and with the default quiet time. */
#include <check.h>
#include <stdio.h>
#include "../../src/sync/edits.h"

static uint64_t now_ms;

static uint64_t read_clock(void *)
{
	return now_ms;
}

static const struct cluster_shell shell = {.now_ms = read_clock};
static struct cluster cluster = {.shell = &shell};
static const struct sync_settings settings = {.key = "app", .quiet_ms = 500, .cluster = &cluster};
static struct sync_edits edits;

static void change_file(enum store_change_kind kind, unsigned number)
{
	char path[32];

	(void)snprintf(path, sizeof(path), "app/%u", number);
	sync_edits_note(&edits, &(struct wire_event){.kind = kind, .path = fs_str_of(path)});
}

/* Each writer makes a step every 100 ms, until it has made `steps`. */
static const struct writer {
	unsigned steps;
	unsigned names; /* it begins again with the first name after this many */
	unsigned kept;  /* it removes all but this many files; 0: none */
	bool stalls;    /* it omits the last 15 of every 100 steps */
	uint64_t end_ms;
} writers[] = {
        {1, 1, .end_ms = 500},                       /* one edit */
        {600, 600, .end_ms = 64900},                 /* a copy */
        {150, 150, .stalls = true, .end_ms = 17400}, /* a copy that stalls */
        {9000, 100, .stalls = true,
         .end_ms = 29700},         /* a loop of copies: it is read in the third pause */
        {9000, 3, .end_ms = 5200}, /* a list */
        {9000, 9000, .kept = 3, .end_ms = 5300}, /* a spool that is emptied */
        {9000, 9000, .end_ms = 600000},          /* a spool that grows */
};

START_TEST(test_a_burst_ends_when_it_stops_reaching_new_files)
{
	const struct writer *w = &writers[_i];
	unsigned step = 0;

	edits = (struct sync_edits){.s = &settings};
	do {
		now_ms = 1000 + step * 100u;
		if (step < w->steps && !(w->stalls && step % 100 >= 85))
			change_file(STORE_CHANGE_MODIFY, step % w->names);
		if (w->kept != 0 && step >= w->kept)
			change_file(STORE_CHANGE_REMOVE, step - w->kept);
		if (now_ms >= edits.due_ms)
			sync_edits_review(&edits);
		step++;
	} while (edits.are_pending);
	ck_assert_uint_eq(now_ms - 1000, w->end_ms);

	/* The next change of a writer that never rests does not hold the version back. */
	now_ms += 100;
	change_file(STORE_CHANGE_MODIFY, 0);
	ck_assert_int_eq(sync_edits_are_finished(&edits), step < w->steps && !w->stalls);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("sync_burst");
	TCase *t = tcase_create("sync_burst");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_loop_test(t, test_a_burst_ends_when_it_stops_reaching_new_files, 0,
	                    sizeof(writers) / sizeof(writers[0]));
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
