/* A client and the three nodes of a fake cluster, for tests of src/client/. Each test program
 * includes this file once. */
#ifndef RFS_TESTS_CLIENT_KIT_H
#define RFS_TESTS_CLIENT_KIT_H

#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/log.h"
#include "../../src/client/survey.h"
#include "../support/fake_cluster.h"
#include "../../src/client/uv/client_uv.h"

#define LONG_MS 20000u

/* The result of one request. */
struct got {
	unsigned calls;
	int err;
	uint64_t value;
	char data[64];
	unsigned order; /* 1 if this was the test's first callback, 2 for the second one, … */
	struct client_req *to_cancel;
};

static uv_loop_t loop;
static struct fake_cluster *f;
static struct client *client;
static struct client_opts opts;
static unsigned n_callbacks, n_lost, n_closed;
static uint64_t lost_session, run_started_ms;

/* ---- running the loop ---- */

static inline void run_begin(void)
{
	uv_update_time(&loop);
	run_started_ms = uv_now(&loop);
}

static inline uint64_t elapsed_ms(void)
{
	uv_update_time(&loop);
	return uv_now(&loop) - run_started_ms;
}

/* Run the event loop until `cond` is true. The test fails if this takes 15 s. */
#define RUN_UNTIL(cond)                                                                            \
	do {                                                                                       \
		run_begin();                                                                       \
		while (!(cond)) {                                                                  \
			ck_assert_msg(elapsed_ms() < 15000, "still false after 15 s: " #cond);     \
			(void)uv_run(&loop, UV_RUN_ONCE);                                          \
		}                                                                                  \
	} while (0)

/* ---- the client ---- */

static inline void on_session_lost(void *ctx, uint64_t session)
{
	ck_assert_ptr_eq(ctx, &opts);
	lost_session = session;
	n_lost++;
}

/* Prepare a test that creates its client later, with start(). */
static inline void setup(void)
{
	log_set_level(LOG_LEVEL_ERROR);
	n_callbacks = n_lost = n_closed = 0;
	ck_assert_int_eq(uv_loop_init(&loop), 0);
	f = fake_cluster_new(&loop, "demo", 3);
	opts = (struct client_opts){.cluster = "demo",
	                            .session_timeout_ms = 10000,
	                            .on_session_lost = on_session_lost,
	                            .ctx = &opts};
}

/* Start a client that knows the addresses of nodes `first` to `last`. */
static inline void start(uint64_t first, uint64_t last)
{
	for (uint64_t id = first; id <= last; id++)
		opts.nodes[opts.n_nodes++] = fake_address(f, id);
	client = client_new(&loop, &opts);
}

/* Prepare a test with a client that knows all nodes, and has a session timeout of one second. */
static inline void setup_started(void)
{
	setup();
	opts.session_timeout_ms = 1000;
	start(1, 3);
}

static inline void on_closed(void *)
{
	n_closed++;
	client = NULL;
}

static inline void teardown(void)
{
	if (client != NULL) {
		client_close(client, on_closed, NULL);
		RUN_UNTIL(client == NULL);
	}
	fake_cluster_free(f);
	while (uv_run(&loop, UV_RUN_NOWAIT) != 0)
		continue;
	ck_assert_int_eq(uv_loop_close(&loop), 0);
}

static inline struct client_info info(void)
{
	struct client_info i;

	client_get_info(client, &i);
	return i;
}

/* ---- requests ---- */

static inline void on_answer(void *ctx, const struct fs_result *r)
{
	struct got *g = ctx;

	g->calls++;
	g->err = r->err;
	g->value = r->value;
	g->order = ++n_callbacks;
	if (r->data_len > 0 && r->data_len < sizeof(g->data))
		memcpy(g->data, r->data, r->data_len);
	if (g->to_cancel != NULL)
		client_cancel(g->to_cancel);
	g->to_cancel = NULL;
}

static inline struct client_req *put(struct got *g, uint64_t timeout_ms)
{
	const struct fs_op op = {.kind = FS_OP_PUT,
	                         .put = {.path = FS_STR("color"), .data = "blue", .data_len = 4}};

	memset(g, 0, sizeof(*g));
	return client_submit(client, &op, timeout_ms, on_answer, g);
}

static inline struct client_req *get(struct got *g, uint64_t timeout_ms)
{
	const struct fs_op op = {.kind = FS_OP_GET, .path = FS_STR("color")};

	memset(g, 0, sizeof(*g));
	return client_submit(client, &op, timeout_ms, on_answer, g);
}

static inline void put_and_wait(void)
{
	struct got g;

	(void)put(&g, LONG_MS);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
}

static inline void get_and_wait(void)
{
	struct got g;

	(void)get(&g, LONG_MS);
	RUN_UNTIL(g.calls == 1);
	ck_assert_int_eq(g.err, 0);
}

/* ---- what the nodes have received ---- */

static inline const struct fake_seen *last_seen(uint64_t node)
{
	const struct fake_node *n = fake_node(f, node);

	ck_assert_uint_gt(n->n_seen, 0);
	return &n->seen[n->n_seen - 1];
}

static inline size_t seen(uint64_t node, enum fs_op_kind kind)
{
	const struct fake_node *n = fake_node(f, node);
	size_t count = 0;

	for (size_t i = 0; i < n->n_seen; i++)
		count += n->seen[i].kind == kind;
	return count;
}

/* ---- the program ---- */

static inline TCase *add_tcase(Suite *s, const char *name, void (*set_up)(void))
{
	TCase *t = tcase_create(name);

	tcase_add_checked_fixture(t, set_up, teardown);
	tcase_set_timeout(t, 60);
	suite_add_tcase(s, t);
	return t;
}

/* Run all tests of `s`. Returns the exit code of the program. */
static inline int run_suite(Suite *s)
{
	SRunner *runner = srunner_create(s);
	int failed;

	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed != 0;
}

#endif
