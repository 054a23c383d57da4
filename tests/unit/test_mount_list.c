/* Tests the reports that mounts send: how a node stores them, and how raftctl merges and prints them. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/fields.h"
#include "../../src/base/mem.h"
#include "../../src/raftctl/admin/host_table.h"
#include "../../src/raftctl/admin/status_screen.h"
#include "../../src/raftctl/core/layout.h"
#include "../../src/cluster/mount_list.h"
#include "../../src/replica/clients/mount_table.h"
#include "../../src/status/facts.h"
#include "../support/own_reports.h"

static struct mount_table *nodes[2];
static struct roster roster;
static struct mount_list list;
static struct buf text;
static char conns[2 * MOUNT_TABLE_MAX]; /* dummies whose pointers serve as the ids of connections */

static void setup(void)
{
	nodes[0] = mount_table_new(0);
	nodes[1] = mount_table_new(0);
}

static void teardown(void)
{
	mount_table_free(nodes[0]);
	mount_table_free(nodes[1]);
	roster_free(&roster);
	free(list.at);
	list = (struct mount_list){0};
	buf_free(&text);
}

static bool report(size_t node, size_t conn, const char *host, const char *mount_point,
                   enum wire_mount_state state, uint64_t now_ms)
{
	struct wire_mount m = {.state = state, .host = "forged", .silent_ms = 999999};

	(void)snprintf(m.mount_point, sizeof(m.mount_point), "%s", mount_point);
	return mount_table_take_report(nodes[node], &conns[conn], host, &m, now_ms);
}

static bool report_numbered(size_t conn, size_t host)
{
	char name[32], mount_point[32];

	(void)snprintf(name, sizeof(name), "host%zu", host);
	(void)snprintf(mount_point, sizeof(mount_point), "/mnt/%zu", conn);
	return report(0, conn, name, mount_point, WIRE_MOUNT_OK, 0);
}

/* Do what `raftctl status` does, and return the number of mounts. */
static size_t fetch(const char *only_host, uint64_t now_ms)
{
	static const struct survey no_nodes;
	struct buf bytes = {0};
	struct wire_mount m;
	struct reader r;

	for (size_t i = 0; i < 2; i++)
		mount_table_put_list(nodes[i], roster.n_hosts > 0 ? &roster : NULL, only_host,
		                     now_ms, &bytes);
	r = reader_of(bytes.data, bytes.len);
	for (list.n = 0; fields_next_item(&r, &wire_mount_fields, &m); list.at[list.n++] = m)
		list.at = mem_grow(list.at, &list.cap, list.n + 1, sizeof(m));
	buf_free(&bytes);
	mount_list_merge(&list, roster.n_hosts > 0);
	buf_clear(&text);
	host_table_put(&no_nodes, &list, false, &text);
	buf_put_u8(&text, 0);
	return list.n;
}

static const char *only_state(uint64_t now_ms)
{
	ck_assert_uint_eq(fetch(NULL, now_ms), 1);
	return mount_state_name(&list.at[0]);
}

#define assert_shown(part) ck_assert_msg(strstr((char *)text.data, part) != NULL, "%s", text.data)

START_TEST(test_a_mount_is_lost_when_no_node_hears_from_it)
{
	report(0, 0, "web", "/mnt", WIRE_MOUNT_STALE, 1000);
	report(1, 0, "web", "/mnt", WIRE_MOUNT_STALE, 999);
	mount_table_conn_lost(nodes[0], &conns[0]);
	ck_assert_str_eq(only_state(999 + MOUNT_LOST_MS), "stale");
	ck_assert_str_eq(list.at[0].host, "web");
	ck_assert_str_eq(only_state(301000), "lost");
	assert_shown("lost: last seen 5 min ago");
	ck_assert_uint_eq(fetch(NULL, 1001 + MOUNT_FORGET_MS), 0);
}
END_TEST

START_TEST(test_an_unmounted_mount_is_shown_only_if_its_host_should_have_one)
{
	/* The first node only hears that the mount works; only the second one hears of the unmount. */
	report(0, 0, "web", "/mnt", WIRE_MOUNT_OK, 0);
	report(1, 0, "web", "/mnt", WIRE_MOUNT_UNMOUNTED, 5000);
	ck_assert_uint_eq(fetch(NULL, 60000), 0);
	roster_add_host(&roster, &(struct roster_host){.name = "web", .key = "web"});
	ck_assert_str_eq(only_state(60000), "unmounted");
	report(1, 1, "web", "/other", WIRE_MOUNT_OK, 60000);
	ck_assert_str_eq(only_state(60000), "ok");
}
END_TEST

START_TEST(test_the_end_of_a_process_does_not_hide_its_successor)
{
	report(0, 0, "web", "/mnt", WIRE_MOUNT_OK, 0);
	report(0, 1, "web", "/mnt", WIRE_MOUNT_OK, 1);
	report(0, 0, "web", "/mnt", WIRE_MOUNT_UNMOUNTED, 2);
	mount_table_conn_lost(nodes[0], &conns[0]);
	ck_assert_str_eq(only_state(3), "ok");
}
END_TEST

static void report_run(size_t node, size_t run, uint64_t now_ms)
{
	const struct wire_mount m = {.mount_point = "/mnt", .run = run};

	ck_assert(mount_table_take_report(nodes[node], &conns[run], "web", &m, now_ms));
}

START_TEST(test_clones_are_listed_while_they_run_and_a_restart_leaves_no_lost_mount)
{
	for (size_t i = 0; i < 4; i++)
		report_run(i % 2, 1 + i / 2, 0);
	ck_assert_uint_eq(fetch(NULL, 1), 2);
	for (size_t i = 0; i < 4; i++)
		mount_table_conn_lost(nodes[i % 2], &conns[1 + i / 2]);
	ck_assert_str_eq(only_state(2), "lost");
	report_run(0, 3, 3);
	ck_assert_str_eq(only_state(4), "ok");
}
END_TEST

START_TEST(test_the_mount_from_before_a_loss_of_power_is_no_clone)
{
	report_run(0, 1, 0);
	report_run(0, 2, MOUNT_HEARD_MS);
	ck_assert_str_eq(only_state(MOUNT_HEARD_MS), "ok");
}
END_TEST

START_TEST(test_the_status_of_a_diverged_node_that_answers_alone)
{
	static struct survey s = {.n = 1, .answered = true};
	struct wire_status *st = &s.nodes[0].status;
	struct verdict v;

	s.nodes[0].at.id = st->node_id = 1;
	s.nodes[0].reachable = st->is_diverged = true;
	st->last = st->n_members = 1;
	st->members[0] = (struct wire_member){.id = 1, .name = "web", .clone_at = "10.0.0.13"};
	roster_add_host(&roster, &(struct roster_host){.name = "web", .key = "web"});
	roster_add_host(&roster, &(struct roster_host){.name = "silent", .key = "silent"});
	report(0, 0, "web", "/mnt", WIRE_MOUNT_STALE, 0);
	ck_assert_uint_eq(fetch(NULL, 0), 2);
	buf_clear(&text);
	verdict_begin(&v, survey_derive_reports(&s));
	host_table_judge_mounts(&s, &list, &v);
	host_table_put(&s, &list, false, &text);
	verdict_put_text(&v, &text);
	verdict_end(&v);
	assert_shown("2 of 2 mounts are not ok");
	assert_shown("stale: reads fail");
	assert_shown("a clone of node 1 (web) is running on 10.0.0.13");
}
END_TEST

START_TEST(test_the_roster_adds_silent_hosts_and_removes_those_that_have_left)
{
	roster_add_host(&roster, &(struct roster_host){.name = "name", .key = "web"});
	roster_add_host(&roster, &(struct roster_host){.name = "patroni", .is_service = true});
	report(0, 0, "gone", "/mnt", WIRE_MOUNT_OK, 0);
	ck_assert_str_eq(only_state(9000), "unknown");
	assert_shown("no report for at least 9 s");
	ck_assert_uint_eq(fetch("other", 9000), 0);
	/* The mount has reported to one node; the other has restarted since, and knows nothing of it. */
	report(0, 1, "web", "/mnt", WIRE_MOUNT_OK, 0);
	ck_assert_str_eq(only_state(9000), "lost");
	ck_assert_str_eq(list.at[0].host, "name");
	ck_assert_uint_eq(fetch("other", 9000), 0);
}
END_TEST

START_TEST(test_the_table_is_bounded_for_a_connection_a_host_and_all_hosts)
{
	size_t conn = 0;

	report(0, 0, "host0", "/earlier", WIRE_MOUNT_OK, 0);
	for (; conn < MOUNT_TABLE_HOST_MAX; conn++)
		ck_assert(report_numbered(conn, 0));
	ck_assert(!report_numbered(conn, 0));
	for (; conn < MOUNT_TABLE_MAX; conn++)
		ck_assert(report_numbered(conn, conn));
	ck_assert(!report_numbered(conn, conn));
	mount_table_conn_lost(nodes[0], &conns[MOUNT_TABLE_MAX - 1]);
	/* A host at its limit must not displace the entries of other hosts. */
	ck_assert(!report_numbered(conn, 0));
	ck_assert(report_numbered(conn, conn));
	ck_assert_uint_eq(fetch(NULL, 0), MOUNT_TABLE_MAX);
}
END_TEST

START_TEST(test_the_text_stays_short_and_printable_and_shows_faults_first)
{
	for (size_t conn = 0; conn < 500; conn++)
		report_numbered(conn, conn);
	report(0, 500, "zulu", "/a\033[2J\n\tb\xff", WIRE_MOUNT_NO_LEADER, 0);
	ck_assert_uint_eq(fetch(NULL, 0), 501);
	assert_shown("mount\nzulu ");
	assert_shown("/a\\x1b[2J\\n\\tb\\xff");
	assert_shown("and 489 more mounts, 489 of them ok");
	ck_assert_uint_lt(text.len, 1500);
}
END_TEST

/* Put the screen of `raftctl status` into `text`, check its width, and return its number of lines. */
static size_t show_screen(bool shows_all)
{
	static const struct survey no_nodes;
	const struct terminal t = {.is_for_person = true, .columns = 80};
	size_t lines = 0;
	struct verdict v;

	buf_clear(&text);
	verdict_begin(&v, &no_nodes);
	status_screen_put(&(struct status_screen){&t, &no_nodes, &list, &v, "", shows_all, false},
	                  &text);
	verdict_end(&v);
	buf_put_u8(&text, 0);
	for (const char *at = (const char *)text.data; *at != '\0'; at = strchr(at, '\n') + 1) {
		ck_assert_uint_le(layout_measure(at, strcspn(at, "\n")), 80);
		lines++;
	}
	ck_assert_ptr_null(strchr((const char *)text.data, '\033'));
	return lines;
}

START_TEST(test_fifty_hosts_fit_on_one_screen_with_the_faults_first)
{
	for (size_t i = 0; i < 50; i++) {
		char name[64];

		(void)snprintf(name, sizeof(name), "東京東京東京東京東京東京東京東京\033-web-%02zu",
		               i);
		report(0, i, name, "/mnt/a/long/path/to/the/shared/directory",
		       i == 49 ? WIRE_MOUNT_NO_LEADER : WIRE_MOUNT_OK, 0);
		if (i == 49)
			report(0, 50, name, "/second", WIRE_MOUNT_OK, 0);
	}
	ck_assert_uint_eq(fetch(NULL, 0), 51);
	ck_assert_uint_le(show_screen(false), 24);
	assert_shown("-web-49      -  client  -      1/2 no leader");
	assert_shown("and 38 more hosts, 38 of them ok");
	ck_assert_uint_gt(show_screen(true), 100);
	assert_shown("-web-48      -  client");
}
END_TEST

static void report_waiting(size_t conn, const char *host, uint32_t calls, const char *programs)
{
	struct wire_mount m = {.mount_point = "/mnt", .run = conn, .waiting_calls.n = calls};

	(void)snprintf(m.waiting_calls.programs, sizeof(m.waiting_calls.programs), "%s", programs);
	ck_assert(mount_table_take_report(nodes[0], &conns[conn], host, &m, 0));
}

/* Put the first node's metrics of mounts into `text`, and return the number of mounts that they name. */
static size_t show_metrics(void)
{
	struct buf bytes = {};
	size_t named = 0;

	mount_table_put_list(nodes[0], NULL, NULL, 0, &bytes);
	buf_clear(&text);
	facts_put_mount_metrics(&text, &bytes);
	buf_free(&bytes);
	for (const char *at = (const char *)text.data; (at = strstr(at, "mount_host=")) != NULL;
	     at++)
		named++;
	return named;
}

START_TEST(test_the_metrics_name_a_mount_only_while_its_calls_wait)
{
	report_waiting(0, "idle", 0, "");
	report_waiting(1, "web", 3, "nginx, cron");
	ck_assert_uint_eq(show_metrics(), 1);
	assert_shown("\nraftfs_waiting_calls{mount_host=\"web\",mount_point=\"/mnt\","
	             "programs=\"nginx, cron\"} 3\n");
	mount_table_conn_lost(nodes[0], &conns[1]);
	ck_assert_uint_eq(show_metrics(), 0);
	assert_shown("\nraftfs_waiting_calls 0\n");
}
END_TEST

START_TEST(test_the_name_of_a_program_cannot_break_the_metrics)
{
	report_waiting(0, "web", 1, "a\"} 1\n\\\xff");
	ck_assert_uint_eq(show_metrics(), 1);
	assert_shown("programs=\"a\\\"} 1\\\\n\\\\\\\\xff\"} 1\n");
}
END_TEST

START_TEST(test_the_samples_of_waiting_calls_are_unique_and_bounded)
{
	report_waiting(0, "clone", 1, "nginx");
	report_waiting(1, "clone", 2, "nginx");
	ck_assert_uint_eq(show_metrics(), 1);
	assert_shown("programs=\"nginx\"} 3\n");
	for (size_t i = 0; i < FACTS_WAITING_MOUNTS_MAX + 4; i++) {
		char host[32];

		(void)snprintf(host, sizeof(host), "host%zu", i);
		report_waiting(2 + i, host, 2, "cron");
	}
	ck_assert_uint_eq(show_metrics(), FACTS_WAITING_MOUNTS_MAX);
	assert_shown("\nraftfs_waiting_calls 10\n");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("mount_list");
	TCase *c = tcase_create("mount_list");
	SRunner *r = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_set_timeout(c, 60);
	tcase_add_test(c, test_a_mount_is_lost_when_no_node_hears_from_it);
	tcase_add_test(c, test_an_unmounted_mount_is_shown_only_if_its_host_should_have_one);
	tcase_add_test(c, test_the_end_of_a_process_does_not_hide_its_successor);
	tcase_add_test(c, test_clones_are_listed_while_they_run_and_a_restart_leaves_no_lost_mount);
	tcase_add_test(c, test_the_mount_from_before_a_loss_of_power_is_no_clone);
	tcase_add_test(c, test_the_status_of_a_diverged_node_that_answers_alone);
	tcase_add_test(c, test_the_roster_adds_silent_hosts_and_removes_those_that_have_left);
	tcase_add_test(c, test_the_table_is_bounded_for_a_connection_a_host_and_all_hosts);
	tcase_add_test(c, test_the_text_stays_short_and_printable_and_shows_faults_first);
	tcase_add_test(c, test_fifty_hosts_fit_on_one_screen_with_the_faults_first);
	tcase_add_test(c, test_the_metrics_name_a_mount_only_while_its_calls_wait);
	tcase_add_test(c, test_the_name_of_a_program_cannot_break_the_metrics);
	tcase_add_test(c, test_the_samples_of_waiting_calls_are_unique_and_bounded);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
