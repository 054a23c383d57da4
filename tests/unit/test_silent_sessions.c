/* Tests when a leader proposes the end of a silent session (src/replica/requests/sessions.h). */
#include <check.h>
#include "../../src/replica/requests/ending_leases.h"
#include "../../src/replica/requests/sessions.h"
#include "../../src/replica/requests/suspensions.h"
#include "../../src/store/footprint.h"

#define SESSION    3u
#define TIMEOUT_MS 1000u
#define ROUND      7u

static struct sessions *ss;
static uint64_t now_ms;
static unsigned n_proposed;

/* Stubs that model a leader with one session. */
#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters): stubs */
/* clang-format off */
bool core_leads(const struct core *c) { return true; }
bool core_is_up_to_date(const struct core *c) { return true; }
uint64_t core_now_ms(const struct core *c) { return now_ms; }
uint64_t core_led_since_ms(const struct core *c) { return 0; }
uint64_t core_steady_ns(const struct core *c) { return 0; }
raft_index core_applied(const struct core *c) { return SESSION; }
struct raft_status core_status(const struct core *c) { return (struct raft_status){0}; }
const struct replica_opts *core_opts(const struct core *c) { return NULL; }
const struct outline *core_outline(const struct core *c) { return NULL; }
struct wal *core_wal(const struct core *c) { return NULL; }
struct store *core_store(const struct core *c) { return NULL; }
void changes_add_own(struct changes *ch, const struct fs_op *op) { n_proposed++; }
bool changes_take_refused_session_end(struct changes *ch) { return false; }
void suspensions_load(struct suspensions *su) {}
void suspensions_clear(struct suspensions *su) {}
void suspensions_note_applied(struct suspensions *su, const struct fs_op *op) {}
void suspensions_expire(struct suspensions *su) {}
uint64_t outline_find_permitted_lease(const struct outline *o, struct fs_caller caller, const struct fs_op *op) { return 0; }
uint64_t outline_session_timeout_ms(const struct outline *o, uint64_t id) { return 0; }
void store_each_session(struct store *s, void (*each)(void *ctx, uint64_t id, uint64_t timeout_ms), void *ctx) { each(ctx, SESSION, TIMEOUT_MS); }
size_t store_get_expired(struct store *s, uint64_t now_ns, uint64_t *inos, size_t max) { return 0; }
bool store_session_known(const struct store *s, uint64_t id) { return true; }
bool store_session_caches(const struct store *s, uint64_t id) { return false; }
bool store_session_has_client(const struct store *s, uint64_t id) { return false; }
uint64_t store_session_timeout_ms(const struct store *s, uint64_t id) { return TIMEOUT_MS; }
uint64_t store_session_of_lease(const struct store *s, uint64_t lease) { return 0; }
/* clang-format on */
/* NOLINTEND(misc-unused-parameters) */

static void set_up(void)
{
	now_ms = 1;
	n_proposed = 0;
	ss = sessions_new(NULL, NULL);
	sessions_begin(ss);
	ck_assert(!sessions_find_silent(ss));
	now_ms += TIMEOUT_MS + 1;
	ck_assert(sessions_find_silent(ss));
	sessions_expire_after(ss, ROUND);
}

static void tear_down(void)
{
	sessions_free(ss);
}

START_TEST(test_a_silent_session_ends_only_after_a_later_round)
{
	sessions_expire(ss, ROUND - 1);
	ck_assert_uint_eq(n_proposed, 0);
	sessions_expire_after(ss, ROUND + 1); /* the first round still counts */
	sessions_expire(ss, ROUND);
	ck_assert_uint_eq(n_proposed, 1);
}
END_TEST

/* A new leader may have been elected after the round, and before the session became silent again. */
START_TEST(test_a_round_does_not_count_for_a_later_silence)
{
	sessions_heard(ss, SESSION);
	now_ms += TIMEOUT_MS + 1;
	sessions_expire(ss, ROUND);
	ck_assert_uint_eq(n_proposed, 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("silent_sessions");
	TCase *t = tcase_create("silent_sessions");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_a_silent_session_ends_only_after_a_later_round);
	tcase_add_test(t, test_a_round_does_not_count_for_a_later_silence);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
