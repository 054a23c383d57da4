/* Tests when a mount raises IN_CLOSE_WRITE for a file that another mount has written. To decide that, the mount asks
 * the leader which files are open for writing. */
#include "rights_kit.h"

#include "../../fuse/notify/closes.h"
#include "../../src/replica/clients/writers.h"

#define START_MS 1000000u

static struct writers *table;
static struct closes closes;
/* The paths for which IN_CLOSE_WRITE was raised, each followed by a space. */
static struct buf raised;
static uint64_t now_ms, ino, writer;
/* The watching mount has received all changes up to this log index. */
static uint64_t received = 100;

static void setup(void)
{
	open_as_admin();
	OK(put("d/f", ""));
	ino = ino_of("d/f");
	writer = k.session;
	table = writers_new();
	writers_begin(table, START_MS);
	now_ms = START_MS + WRITERS_GRACE_MS;
}

static void teardown(void)
{
	kit_close(&k);
	writers_free(table);
	closes_clear(&closes);
	buf_free(&raised);
}

/* Let the leader handle a mount's `message` about which files are open for writing, and free the message. The message
 * is sent with the certificate in the global `as`. */
static int send_message(struct buf *message, uint64_t seen, struct buf *answer)
{
	const struct writers_context c = {k.s, now_ms, as.caller, true};
	const struct fs_op op = {.kind = FS_OP_IN_USE,
	                         .linger = {writer, seen, message->data, (uint32_t)message->len}};
	int rc;

	ck_assert(writers_is_message(&op));
	rc = writers_handle(table, &c, &op, answer);
	buf_free(message);
	return rc;
}

static int report_closed(uint64_t seen)
{
	struct buf message = {0};

	buf_put_u8(&message, WRITERS_REPORT);
	return send_message(&message, seen, NULL);
}

static void report_open(uint64_t seen, uint64_t closed_index)
{
	struct buf message = {0};

	buf_put_u8(&message, WRITERS_REPORT);
	for (uint64_t other = 3; other-- > 0;) { /* unsorted */
		buf_put_u64(&message, ino + other);
		buf_put_u64(&message, other == 0 ? closed_index : seen);
	}
	OK(send_message(&message, seen, NULL));
}

static void change(const char *path, uint64_t index)
{
	const struct closed_file file = {.ino = ino, .path = kit_str(path)};

	ck_assert(closes_add(&closes, &file, writer, index));
}

static void move(uint64_t moved, const char *from, const char *to, uint64_t index)
{
	closes_rename(&closes, kit_str(from),
	              &(struct closed_file){.ino = moved, .path = kit_str(to)}, index);
}

static void note_event(void *, const struct closed_file *file)
{
	buf_printf(&raised, "%.*s ", (int)file->path.len, file->path.p);
}

static void ask_leader(struct buf *answer)
{
	struct buf question = {0};

	(void)closes_put_question(&closes, now_ms, &question);
	OK(send_message(&question, 0, answer));
}

static const char *events_of(struct buf *answer)
{
	buf_clear(&raised);
	closes_take_answer(&closes, reader_of(answer->data, answer->len),
	                   (struct closes_now){now_ms, received}, note_event, NULL);
	buf_put_u8(&raised, 0);
	buf_free(answer);
	return (const char *)raised.data;
}

static const char *events_after(uint64_t ms)
{
	struct buf answer = {0};

	now_ms += ms;
	ask_leader(&answer);
	return events_of(&answer);
}

START_TEST(test_one_event_follows_the_close)
{
	OK(report_closed(9));
	change("f", 10);
	/* No IN_CLOSE_WRITE yet. The writer's report of a close covers only log index 9, and the change came after
	 * that. */
	ck_assert_str_eq(events_after(1000), "");
	report_open(10, 9);
	change("f", 11);
	ck_assert_str_eq(events_after(1000), "");
	OK(report_closed(11));
	ck_assert_str_eq(events_after(0), "f ");
	ck_assert_uint_eq(closes.n, 0);
}
END_TEST

START_TEST(test_a_close_counts_although_the_file_is_open_again)
{
	change("f", 10);
	change("f", 11);
	report_open(11, 10);
	ck_assert_str_eq(events_after(0), "f ");
	ck_assert_str_eq(events_after(0), "");
	report_open(11, 11);
	ck_assert_str_eq(events_after(0), "f ");
	OK(report_closed(11));
	ck_assert_str_eq(events_after(0), "f ");
}
END_TEST

START_TEST(test_an_answer_does_not_cover_later_changes)
{
	struct buf answer = {0};

	change("f", 10);
	OK(report_closed(10));
	ask_leader(&answer);
	change("f", 11);
	change("link", 11);
	ck_assert_str_eq(events_of(&answer), "f ");
	OK(report_closed(11));
	ck_assert_str_eq(events_after(0), "f link ");
}
END_TEST

START_TEST(test_an_event_waits_a_moment_for_changes_that_are_on_their_way)
{
	change("f", received);
	OK(report_closed(received + 1));
	ck_assert_str_eq(events_after(0), "");
	if (_i == 0)
		change("f", ++received);
	ck_assert_str_eq(events_after(_i == 0 ? 0 : CLOSES_DOUBT_MS), "f ");
	ck_assert_uint_eq(closes.n, 0);
}
END_TEST

START_TEST(test_a_silent_session_has_a_moment_and_more_with_a_new_leader)
{
	change("f", 10);
	ck_assert_str_eq(events_after(0), "");
	ck_assert_str_eq(events_after(CLOSES_DOUBT_MS - 1), "");
	ck_assert_str_eq(events_after(1), "f ");
	change("f", 11);
	writers_begin(table, now_ms);
	ck_assert_str_eq(events_after(WRITERS_GRACE_MS - 1), "");
	ck_assert_str_eq(events_after(1), "");
	ck_assert_str_eq(events_after(CLOSES_DOUBT_MS), "f ");
}
END_TEST

START_TEST(test_an_open_file_counts_as_closed_without_reports_or_without_its_session)
{
	change("f", 10);
	report_open(10, 9);
	ck_assert_str_eq(events_after(WRITERS_EXPIRY_MS - 1), "");
	ck_assert_str_eq(events_after(1), "");
	ck_assert_str_eq(events_after(CLOSES_DOUBT_MS), "f ");
	change("f", 11);
	report_open(11, 9);
	OK(RUN(.kind = FS_OP_SESSION_CLOSE));
	ck_assert_str_eq(events_after(0), "f ");
	ck_assert_int_eq(report_closed(11), -EACCES);
}
END_TEST

START_TEST(test_files_that_stay_open_are_asked_about_less_often)
{
	struct buf question = {0};

	for (unsigned n = 0; n < CLOSES_HELD_PER_S; n++) {
		buf_clear(&question);
		buf_printf(&question, "%u", n);
		change((const char *)question.data, 10);
	}
	report_open(10, 9);
	ck_assert_str_eq(events_after(0), "");
	ck_assert_str_eq(events_after(CLOSES_DOUBT_MS), "");
	ck_assert_uint_eq(closes.n_held, CLOSES_HELD_PER_S);
	change("7", 11);
	ck_assert_uint_eq(closes_put_question(&closes, now_ms + 900, &question), 1);
	ck_assert_uint_eq(closes_put_question(&closes, now_ms + 1000, &question), closes.n);
	buf_free(&question);
}
END_TEST

START_TEST(test_an_older_leader_closes_all_files)
{
	struct buf answer = {0};

	change("f", 10);
	ask_leader(&answer);
	buf_clear(&answer);
	ck_assert_str_eq(events_of(&answer), "f ");
	ck_assert_uint_eq(closes.n, 0);
}
END_TEST

START_TEST(test_a_caller_neither_reports_for_others_nor_learns_of_hidden_files)
{
	change("f", 10);
	report_open(10, 9);
	become("web");
	ck_assert_int_eq(report_closed(10), -EACCES);
	ck_assert_str_eq(events_after(0), "");
	OK(revoke_from(ACCESS_EVERYONE, "/"));
	ck_assert_str_eq(events_after(0), "f ");
}
END_TEST

START_TEST(test_unknown_and_oversized_messages_are_refused)
{
	struct buf message = {0};

	buf_put_u8(&message, _i == 0 ? WRITERS_QUESTION + 1 : WRITERS_REPORT);
	for (unsigned n = 0; _i == 1 && n < 2 * (WRITERS_PAIRS_MAX + 1); n++)
		buf_put_u64(&message, n);
	ck_assert_int_eq(send_message(&message, 0, NULL), -EINVAL);
}
END_TEST

START_TEST(test_events_follow_renames_and_exchanges)
{
	change("a/f", 10);
	change("ab/f", 10);
	move(ino, "a/f", "a/g", 11);
	move(ino + 1, "a", "b", 12);
	move(ino + 2, "b", "a", 12);
	change("b/g", 13);
	OK(report_closed(13));
	ck_assert_str_eq(events_after(0), "ab/f b/g ");
}
END_TEST

START_TEST(test_waiting_and_postponed_events_survive_a_handover)
{
	struct buf saved = {0};

	change("f", 10);
	change("f", 12);
	ck_assert(closes_add_again(&closes, &(struct closed_file){.path = FS_STR("busy")}));
	closes_save(&closes, &saved);
	closes_clear(&closes);
	buf_put_u8(&saved, 0);
	closes_load(&closes, reader_of(saved.data, saved.len));
	buf_free(&saved);
	report_open(12, 9);
	ck_assert_str_eq(events_after(0), "busy ");
	OK(report_closed(11));
	ck_assert_str_eq(events_after(0), "f ");
	ck_assert_uint_eq(closes.n, 1);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("writers");
	TCase *c = tcase_create("writers");

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_set_timeout(c, 60);
	tcase_add_test(c, test_one_event_follows_the_close);
	tcase_add_test(c, test_a_close_counts_although_the_file_is_open_again);
	tcase_add_test(c, test_an_answer_does_not_cover_later_changes);
	tcase_add_loop_test(c, test_an_event_waits_a_moment_for_changes_that_are_on_their_way, 0,
	                    2);
	tcase_add_test(c, test_a_silent_session_has_a_moment_and_more_with_a_new_leader);
	tcase_add_test(c,
	               test_an_open_file_counts_as_closed_without_reports_or_without_its_session);
	tcase_add_test(c, test_files_that_stay_open_are_asked_about_less_often);
	tcase_add_test(c, test_an_older_leader_closes_all_files);
	tcase_add_test(c, test_a_caller_neither_reports_for_others_nor_learns_of_hidden_files);
	tcase_add_loop_test(c, test_unknown_and_oversized_messages_are_refused, 0, 2);
	tcase_add_test(c, test_events_follow_renames_and_exchanges);
	tcase_add_test(c, test_waiting_and_postponed_events_survive_a_handover);
	suite_add_tcase(s, c);
	return kit_run(s);
}
