/* read=local: which names the kernel keeps, when a path is walked again, and which replies wait. */
#include <errno.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../fuse/core/held_replies.h"
#include "../../fuse/core/kernel_cache.h"
#include "../../fuse/core/local_names.h"
#include "../../fuse/core/saved_core.h"
#include "../../src/model/object.h"
#include "../../src/client/client_priv.h"
#include "fuse_shell.h"

#define DIR_INO  5u
#define FILE_INO 7u
#define TID      100

static struct mount_options options;
static struct mount_shell shell;
static struct mount m;
static struct fs_attr attr;
static struct buf written;

static void write_reply(struct mount *mount, const void *reply, size_t len)
{
	(void)mount;
	buf_put(&written, reply, len);
}

static uint64_t read_clock(void *ctx)
{
	(void)ctx;
	return shell_ms;
}

static void never_wake(void *ctx, uint64_t at_ms)
{
	(void)ctx;
	(void)at_ms;
}

static void setup(void)
{
	const struct client_shell clocks = {
	        .now_ms = read_clock, .exact_us = read_clock, .wake = never_wake};
	struct client *c =
	        client_open(&clocks, &(struct client_opts){.read_local = true, .cache_bytes = 1});

	c->route.protocol_version = FS_VERSION_MAX;
	options = (struct mount_options){.read = READ_LOCAL, .cache_bytes = 1};
	shell = test_shell;
	shell.kernel = (struct mount_kernel){.now_ms = now_ms, .write_reply = write_reply};
	attr = (struct fs_attr){.ino = FILE_INO, .mode = S_IFREG};
	mount_init(&m, &(struct mount_setup){&shell, c, &options, .root = FS_ROOT_INO});
}

static void teardown(void)
{
	mount_free(&m);
	client_free(m.client);
	buf_free(&written);
}

static struct request lookup_of(uint64_t parent, const char *name)
{
	struct request r = {.mount = &m,
	                    .caller = TID,
	                    .parent = parent,
	                    .args.op.kind = FS_OP_LOOKUP,
	                    .name_changes = m.local_names.n_changes};

	memcpy(r.name, name, strlen(name));
	return r;
}

/* Returns whether the kernel may keep the name after the last of `n` lookups. */
static bool look_up(const char *name, unsigned n)
{
	const struct request r = lookup_of(DIR_INO, name);
	bool is_kept = false;

	while (n-- > 0) {
		local_names_note_lookup(&r, attr.ino);
		is_kept = local_names_may_keep(&r, &attr);
	}
	return is_kept;
}

static void change(const char *name)
{
	local_names_drop(&m, object_of_name(DIR_INO, fs_str_of(name)));
}

/* ---- which names the kernel keeps ---- */

START_TEST(test_a_name_is_kept_while_it_is_used_often)
{
	ck_assert(!look_up("a", LOCAL_NAMES_LOOKUPS - 1));
	shell_ms += LOCAL_NAMES_GAP_MS;
	ck_assert(look_up("a", 1));
	shell_ms += LOCAL_NAMES_GAP_MS + 1;
	ck_assert(!look_up("a", LOCAL_NAMES_LOOKUPS - 1));
	shell_ms += LOCAL_NAMES_GAP_MS;
	change("a");
	ck_assert(!look_up("a", LOCAL_NAMES_LOOKUPS - 1) && look_up("a", 1));
	attr = (struct fs_attr){0};
	ck_assert(!look_up("a", LOCAL_NAMES_LOOKUPS - 1) && look_up("a", 1));
}
END_TEST

START_TEST(test_a_kept_name_that_has_changed_is_not_kept_for_a_while)
{
	ck_assert(look_up("a", LOCAL_NAMES_LOOKUPS));
	if (_i == 0)
		change("a");
	else
		local_names_drop(&m, OBJECT_ALL);
	shell_ms += LOCAL_NAMES_CALM_MS - 1;
	ck_assert(!look_up("a", LOCAL_NAMES_LOOKUPS));
	ck_assert_int_eq(look_up("b", LOCAL_NAMES_LOOKUPS), _i == 0);
	shell_ms++;
	ck_assert(look_up("a", 1));
}
END_TEST

START_TEST(test_closed_directories_and_owned_files_and_old_clusters_keep_no_name)
{
	attr.limit = _i == 0 ? ACCESS_STAT : 0;
	attr.owner = _i == 1;
	m.client->route.protocol_version = _i == 2 ? FS_VERSION_MIN : FS_VERSION_MAX;
	ck_assert(!look_up("a", LOCAL_NAMES_LOOKUPS));
}
END_TEST

START_TEST(test_the_table_is_limited)
{
	char name[16];

	(void)look_up("first", LOCAL_NAMES_LOOKUPS);
	for (unsigned i = 0; i < LOCAL_NAMES_MAX; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		(void)look_up(name, 1);
	}
	ck_assert(!look_up("first", 1));
}
END_TEST

/* ---- walking again ---- */

START_TEST(test_an_open_is_repeated_once_if_its_name_has_changed)
{
	(void)look_up("a", 1);
	ck_assert(!local_names_must_reopen(&m, TID, FILE_INO));
	change("a");
	attr.ino++;
	(void)look_up("a", 1); /* by another thread */
	ck_assert(local_names_must_reopen(&m, TID, FILE_INO));
	ck_assert(!local_names_may_be_old(&m, TID) && local_names_may_be_old(&m, TID + 1));
	ck_assert(!local_names_must_reopen(&m, TID, FILE_INO));
	ck_assert(local_names_may_be_old(&m, TID));
	shell_ms += 1000; /* now the file can only be opened without a name */
	ck_assert(!local_names_must_reopen(&m, TID, FILE_INO));
}
END_TEST

static void look_up_directory(void)
{
	const struct request r = lookup_of(FS_ROOT_INO, "dir");

	local_names_note_lookup(&r, DIR_INO);
}

static void change_directory_name(void)
{
	local_names_drop(&m, object_of_name(FS_ROOT_INO, FS_STR("dir")));
}

START_TEST(test_a_missing_name_is_looked_up_again_only_after_an_old_name_to_a_changed_directory)
{
	struct request r;

	look_up_directory();
	(void)look_up("a", 1);
	r = lookup_of(DIR_INO, "a");
	change("a");
	local_names_drop(&m, DIR_INO);
	ck_assert(!local_names_must_walk_again(&r));
	change_directory_name();
	ck_assert(local_names_must_walk_again(&r));
	r = lookup_of(DIR_INO, "a");
	ck_assert(!local_names_must_walk_again(&r));
	m.kernel_cache.hold_until_ms = 1;
	ck_assert(local_names_must_walk_again(&r));
	local_names_note_estale(&m, TID);
	ck_assert(!local_names_must_walk_again(&r));
	local_names_note_opened(&m, TID);
	shell_ms += 1000;
	ck_assert(!local_names_must_walk_again(&r));
}
END_TEST

START_TEST(test_an_earlier_step_of_the_walk_can_reveal_the_old_name)
{
	const struct request readlink = {
	        .mount = &m, .caller = TID, .args.op.kind = FS_OP_READLINK};
	struct request r;

	look_up_directory();
	change_directory_name();
	r = lookup_of(FS_ROOT_INO, "target");
	r.is_cached = true;
	ck_assert(!local_names_must_walk_again(&r));
	local_names_note_answer(&readlink);
	ck_assert(local_names_must_walk_again(&r));
	shell_ms += 1000;
	ck_assert(!local_names_must_walk_again(&r));
}
END_TEST

START_TEST(test_estale_waits_for_the_lookup_that_follows_a_revalidation)
{
	struct request r = lookup_of(DIR_INO, "a");

	kernel_inodes_add(&m.kernel_inodes, &attr);
	inode_add_name(&m.inodes, &attr, DIR_INO, FS_STR("a"));
	m.kernel_cache.hold_until_ms = 1;
	ck_assert(!local_names_must_walk_again(&r));
	m.kernel_cache.hold_until_ms = 0;
	r.is_cached = true;
	ck_assert(local_names_must_walk_again(&r));
}
END_TEST

/* ---- replies that wait ---- */

static bool is_reply_held(void)
{
	struct fuse_out_header head = {.len = sizeof(head) + 4, .unique = 2};

	return held_replies_take(&m, (struct iovec[]){{&head, sizeof(head)}, {"data", 4}}, 2);
}

static bool is_answer_held(void)
{
	bool is_held;

	held_replies_begin(&m);
	is_held = is_reply_held();
	held_replies_end(&m);
	return is_held;
}

START_TEST(test_only_answers_of_nodes_wait_and_only_until_the_name_has_expired)
{
	ck_assert(!is_answer_held());
	m.kernel_cache.until_ms = shell_ms + LOCAL_TIMEOUT_MS; /* as after a handover */
	kernel_cache_start(&m);
	ck_assert(is_answer_held() && is_answer_held() && !is_reply_held());
	ck_assert(m.client->local_cache.is_paused);
	options.read = READ_LINEARIZABLE;
	ck_assert(!is_answer_held());
	while (written.len == 0)
		run_timer(&m, MOUNT_TIMER_KERNEL_CACHE);
	ck_assert_uint_ge(shell_ms, m.kernel_cache.until_ms);
	ck_assert_uint_eq(written.len, 2 * (sizeof(struct fuse_out_header) + 4));
}
END_TEST

START_TEST(test_the_next_process_writes_held_replies_unless_they_are_damaged)
{
	struct buf saved = {0};
	struct reader requests;

	m.kernel_cache.hold_until_ms = 1;
	ck_assert(is_answer_held());
	ck_assert(!held_replies_load(&m, m.held_replies.data, m.held_replies.len - 1));
	saved_core_write(&m, &saved);
	teardown();
	setup();
	ck_assert_int_eq(saved_core_load(&m, saved.data, saved.len, &requests, NULL), 0);
	mount_begin(&m);
	run_timer(&m, MOUNT_TIMER_KERNEL_CACHE);
	ck_assert_uint_eq(written.len, sizeof(struct fuse_out_header) + 4);
	buf_free(&saved);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_local_names");
	TCase *c = tcase_create("fuse_local_names");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_set_timeout(c, 30);
	tcase_add_test(c, test_a_name_is_kept_while_it_is_used_often);
	tcase_add_loop_test(c, test_a_kept_name_that_has_changed_is_not_kept_for_a_while, 0, 2);
	tcase_add_loop_test(
	        c, test_closed_directories_and_owned_files_and_old_clusters_keep_no_name, 0, 3);
	tcase_add_test(c, test_the_table_is_limited);
	tcase_add_test(c, test_an_open_is_repeated_once_if_its_name_has_changed);
	tcase_add_test(
	        c,
	        test_a_missing_name_is_looked_up_again_only_after_an_old_name_to_a_changed_directory);
	tcase_add_test(c, test_an_earlier_step_of_the_walk_can_reveal_the_old_name);
	tcase_add_test(c, test_estale_waits_for_the_lookup_that_follows_a_revalidation);
	tcase_add_test(c, test_only_answers_of_nodes_wait_and_only_until_the_name_has_expired);
	tcase_add_test(c, test_the_next_process_writes_held_replies_unless_they_are_damaged);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
