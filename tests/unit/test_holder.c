/* Tests which renewals extend the deadlines of a lock (src/client/holder.h). */
#include <check.h>
#include "../../src/client/client_priv.h"
#include "../../src/client/holder.h"

#define SESSION_MS 10000u
#define START_MS   1000u
#define KILL_MS    (START_MS + SESSION_MS * 8 / 10)

struct call {
	struct fs_op op;
	client_cb cb;
	void *ctx;
};

static struct client client;
static struct holder holder;
static struct call calls[16];
static size_t n_calls;
static uint64_t now_ms;

/* Stubs for the client. */
static const struct client_opts opts = {.session_timeout_ms = SESSION_MS};

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters): stubs */
/* clang-format off */
static uint64_t get_time(void *ctx) { return now_ms * 1000; }
static uint64_t get_random(void *ctx) { return 7; }
const struct client_opts *client_get_opts(const struct client *c) { return &opts; }
uint64_t client_session(const struct client *c) { return 3; }
uint64_t client_slack_ms(const struct client *c) { return 10 * SESSION_MS; }
void client_cancel(struct client_req *r) {}
void client_abandon_lock(struct client_req *r) {}
void session_keep_alive_now(struct session *s) {}
void session_give_up(struct session *s) {}
/* clang-format on */

struct client_req *client_submit(struct client *c, const struct fs_op *op, uint64_t timeout_ms,
                                 client_cb cb, void *ctx)
{
	static struct client_req request;

	ck_assert_uint_lt(n_calls, sizeof(calls) / sizeof(calls[0]));
	calls[n_calls++] = (struct call){*op, cb, ctx};
	return &request;
}
/* NOLINTEND(misc-unused-parameters) */

static void answer(const struct call *c)
{
	c->cb(c->ctx, &(struct fs_result){.value = SESSION_MS, .attr.ino = holder.ino});
}

static void set_up(void)
{
	client.core.shell = (struct client_shell){.exact_us = get_time, .random = get_random};
	holder = (struct holder){&client, "lock", .ino = 5, .timeout_ms = SESSION_MS};
	now_ms = START_MS;
	n_calls = 0;
	(void)holder_begin(&holder);
	for (size_t i = 0; i < n_calls; i++) {
		ck_assert(!fs_op_is_held_renewal(&calls[i].op));
		answer(&calls[i]);
	}
	ck_assert_int_eq(holder.state, HOLDER_HOLDING);
	ck_assert_uint_eq(holder.deadlines.kill_ms, KILL_MS);
}

static const struct call *renew_at(uint64_t ms)
{
	now_ms = ms;
	holder_work(&holder);
	ck_assert_int_eq(calls[n_calls - 1].op.kind, FS_OP_ETCD_LEASE);
	return &calls[n_calls - 1];
}

START_TEST(test_an_early_renewal_counts_only_before_the_deadline)
{
	const struct call *c = renew_at(START_MS + 3000);

	ck_assert_uint_eq(c->op.flags, FS_F_HELD);
	now_ms = _i == 0 ? KILL_MS - 1 : KILL_MS;
	answer(c);
	ck_assert_uint_eq(holder.deadlines.kill_ms, _i == 0 ? KILL_MS + 3000 : KILL_MS);
}
END_TEST

START_TEST(test_a_renewal_after_the_deadline_is_an_ordinary_read)
{
	const struct call *c = renew_at(KILL_MS);

	ck_assert_uint_eq(c->op.flags, 0);
	answer(c);
	ck_assert_uint_gt(holder.deadlines.kill_ms, KILL_MS);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("holder");
	TCase *t = tcase_create("holder");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, set_up, NULL);
	tcase_add_loop_test(t, test_an_early_renewal_counts_only_before_the_deadline, 0, 2);
	tcase_add_test(t, test_a_renewal_after_the_deadline_is_an_ordinary_read);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
