/* Tests the command line of raftfs. */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../fuse/option_changes.h"
#include "../../fuse/options.h"

#define ARGC(argv) ((int)(sizeof(argv) / sizeof((argv)[0]) - 1))

static struct mount_options o;
static struct rfs_err err;

static int parse(int argc, char *const argv[], bool is_root)
{
	err = (struct rfs_err){0};
	return options_parse(&o, argc, argv, is_root, &err);
}

static int parse_o(const char *list)
{
	char *argv[] = {"raftfs", "/mnt", "-o", (char *)list, NULL};

	return parse(ARGC(argv), argv, true);
}

static void teardown(void)
{
	options_free(&o);
}

START_TEST(test_a_mountpoint_alone_is_enough)
{
	char *argv[] = {"raftfs", "/mnt/raft", NULL};

	ck_assert_int_eq(parse(ARGC(argv), argv, true), 0);
	ck_assert_str_eq(o.mountpoint, "/mnt/raft");
	ck_assert_ptr_null(o.cluster);
	ck_assert_uint_eq(o.id, 0);
	ck_assert_uint_eq(o.timeout_ms, 10000);
	ck_assert(!o.foreground && !o.allow_other && !o.check_permission);
	ck_assert_uint_eq(o.flags, MS_NOSUID | MS_NODEV);
}
END_TEST

START_TEST(test_options_may_come_before_and_after_the_mountpoint)
{
	char *argv[] = {"raftfs", "-f", "--cluster",   "c.toml", "/mnt",
	                "--id",   "3",  "--log-level", "debug",  NULL};

	ck_assert_int_eq(parse(ARGC(argv), argv, true), 0);
	ck_assert_str_eq(o.mountpoint, "/mnt");
	ck_assert_str_eq(o.cluster, "c.toml");
	ck_assert_uint_eq(o.id, 3);
	ck_assert(o.foreground);
	ck_assert(o.level_given && o.level == LOG_LEVEL_DEBUG);
}
END_TEST

START_TEST(test_mount_options_of_several_lists_add_up)
{
	char *argv[] = {
	        "raftfs", "/mnt", "-o", "timeout=2.5,noexec,,ro", "-oallow_other,logfile=/l", NULL};

	ck_assert_int_eq(parse(ARGC(argv), argv, true), 0);
	ck_assert_uint_eq(o.timeout_ms, 2500);
	ck_assert(o.allow_other && o.check_permission);
	ck_assert_str_eq(o.logfile, "/l");
	ck_assert_uint_eq(o.flags, MS_NOSUID | MS_NODEV | MS_NOEXEC | MS_RDONLY);
}
END_TEST

START_TEST(test_the_kernel_checks_modes_unless_only_root_enters)
{
	char *argv[] = {"raftfs", "/mnt", NULL};

	ck_assert_int_eq(parse(ARGC(argv), argv, false), 0);
	ck_assert(o.check_permission);
	options_free(&o);
	ck_assert_int_eq(parse_o("default_permissions"), 0);
	ck_assert(o.check_permission && !o.allow_other);
}
END_TEST

START_TEST(test_owners_modes_and_subtree_are_taken)
{
	ck_assert_int_eq(parse_o("uid=7,gid=8,umask=027,subdir=/app/db/,ro,read=local,id=3"), 0);
	ck_assert(o.view.has_uid && o.view.has_gid && o.view.has_mode);
	ck_assert_uint_eq(o.view.uid, 7);
	ck_assert_uint_eq(o.view.gid, 8);
	ck_assert_uint_eq(o.view.mode, 0750);
	ck_assert_str_eq(o.subdir, "/app/db");
	ck_assert(o.read == READ_LOCAL);
	ck_assert_uint_eq(o.id, 3);
	options_free(&o);
	ck_assert_int_eq(parse_o("subdir=/,read=linearizable,sync,ro,notify,rw"), 0);
	ck_assert(o.notify && !o.ro && !o.acl);
	ck_assert_ptr_null(o.subdir);
	ck_assert(o.read == READ_LINEARIZABLE && !o.view.has_uid);
}
END_TEST

START_TEST(test_read_available_has_options_of_its_own)
{
	static const char *const wrong[] = {"patience=2",
	                                    "saved=/s",
	                                    "read=local,saved_max=1",
	                                    "read=available,patience=0",
	                                    "read=available,saved=",
	                                    "read=available,saved_max=0",
	                                    "read=available,saved_max=512K",
	                                    "read=available,saved_max=4G",
	                                    "read=available,saved_max=4001"};

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		if (parse_o(wrong[i]) == 0)
			ck_assert(o.ignores_copy_options && options_refuse_ignored(&o, &err) == -EINVAL);
		options_free(&o);
	}
	ck_assert_int_eq(parse_o("ro,read=available"), 0);
	ck_assert(o.read == READ_AVAILABLE && o.patience_ms == 1000 && o.saved == NULL);
	options_free(&o);
	ck_assert_int_eq(parse_o("patience=0.1,saved=/s,saved_max=7,read=available,ro"), 0);
	ck_assert(o.patience_ms == 100 && o.saved_max_mib == 7);
	ck_assert_str_eq(o.saved, "/s");
	options_free(&o);
	ck_assert_int_eq(setenv("HOME", "/home/ann", 1), 0);
	ck_assert_int_eq(parse_o("saved=~/s,saved_max=1.5G,read=available,ro"), 0);
	ck_assert_uint_eq(o.saved_max_mib, 1536);
	ck_assert_str_eq(o.saved, "/home/ann/s");
}
END_TEST

START_TEST(test_a_writable_mount_ignores_the_options_for_old_data)
{
	ck_assert_int_eq(parse_o("ro,read=available,patience=5,saved=/s,saved_max=7,rw"), 0);
	ck_assert(o.read == READ_LINEARIZABLE && o.saved == NULL && o.patience_ms == 1000);
	ck_assert_str_eq(o.ignored_option, "read=available");
	ck_assert_int_eq(options_refuse_ignored(&o, &err), -EINVAL);
	ck_assert_ptr_nonnull(strstr(err.msg, "use -o ro,read=available"));
	options_free(&o);
	ck_assert_int_eq(parse_o("saved=/s,saved_max=7"), 0);
	ck_assert(o.ignores_copy_options && o.saved == NULL && o.ignored_option == NULL);
	options_free(&o);
	ck_assert_int_eq(parse_o("read=local"), 0);
	ck_assert(o.read == READ_LINEARIZABLE && options_need_lease(&o));
	ck_assert_int_eq(options_refuse_ignored(&o, &err), -EINVAL);
	ck_assert_ptr_nonnull(strstr(err.msg, "cache=off"));
	options_free(&o);
	ck_assert_int_eq(parse_o("read=local,at=5"), 0);
	ck_assert(o.read == READ_LOCAL);
	ck_assert_int_eq(options_refuse_ignored(&o, &err), 0);
}
END_TEST

START_TEST(test_mount_raftfs_expects_a_cluster_file_first)
{
	char *argv[] = {"mount.raftfs", "/c.toml", "/mnt", "-s",     "-n", "-v",
	                "-o",           "rw,zz",   "-t",   "raftfs", NULL};
	char *found[] = {"mount.raftfs", "none", "/mnt", "-f", NULL};
	char *unknown[] = {"mount.raftfs", "/c.toml", "/mnt", "-o", "rw,zz", NULL};

	ck_assert_int_eq(options_parse_helper(&o, ARGC(argv), argv, true, &err), 0);
	ck_assert_str_eq(o.cluster, "/c.toml");
	ck_assert_str_eq(o.source, "/c.toml");
	ck_assert_str_eq(o.mountpoint, "/mnt");
	ck_assert_uint_eq(o.flags, MS_NOSUID | MS_NODEV);
	ck_assert(!o.fake);
	options_free(&o);
	ck_assert_int_eq(options_parse_helper(&o, ARGC(found), found, true, &err), 0);
	ck_assert_ptr_null(o.cluster);
	ck_assert(o.fake && !o.foreground);
	options_free(&o);
	ck_assert_int_eq(options_parse_helper(&o, ARGC(unknown), unknown, true, &err), -EINVAL);
	ck_assert_ptr_nonnull(strstr(err.msg, "-o zz"));
}
END_TEST

START_TEST(test_options_of_fstab_are_ignored)
{
	ck_assert_int_eq(parse_o("defaults,_netdev,nofail,x-systemd.requires=raftd.service"), 0);
	ck_assert_uint_eq(o.flags, MS_NOSUID | MS_NODEV);
}
END_TEST

#define N64 "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static const struct {
	const char *list, *named;
} bad_lists[] = {
        {"bogus", "-o bogus"},
        {"timeout=", "-o timeout="},
        {"timeout=0", "-o timeout=0"},
        {"timeout=-1", "-o timeout=-1"},
        {"timeout=2x", "-o timeout=2x"},
        {"timeout=nan", "-o timeout=nan"},
        {"timeout=1e9", "timeout=1e9"},
        {"commit=never", "-o commit=never"},
        {"acl,umask=022", "-o acl and umask="},
        {"uid=1,acl", "-o acl and uid="},
        {"gid=1,acl", "-o acl and gid="},
        {"logfile=", "logfile="},
        {"ro,rw2", "-o rw2"},
        {"uid=root", "-o uid=root"},
        {"gid=4294967295", "-o gid=4294967295"},
        {"umask=8", "-o umask=8"},
        {"umask=1000", "-o umask=1000"},
        {"subdir=", "-o subdir="},
        {"subdir=a//b", "-o subdir=a//b: a name in this key is empty"},
        {"subdir=a/" N64 N64 N64 N64, "the key is too long"},
        {"read=", "-o read="},
        {"id=0", "-o id=0"},
        {"timeout", "-o timeout: needs a value"},
        {"remount,ro", "-o remount"},
};

START_TEST(test_a_bad_mount_option_is_refused_by_name)
{
	ck_assert_int_eq(parse_o(bad_lists[_i].list), -EINVAL);
	ck_assert_ptr_nonnull(strstr(err.msg, bad_lists[_i].named));
}
END_TEST

static const struct {
	char *argv[5];
	const char *named;
} bad_lines[] = {
        {{"raftfs", NULL}, "mountpoint"},
        {{"raftfs", "", NULL}, "mountpoint"},
        {{"raftfs", "a", "b", NULL}, "b"},
        {{"raftfs", "a", "--id", "0", NULL}, "--id 0"},
        {{"raftfs", "a", "--id", "-1", NULL}, "--id -1"},
        {{"raftfs", "a", "--id", "2147483648", NULL}, "--id 2147483648"},
        {{"raftfs", "a", "--cluster", NULL}, "--cluster needs"},
        {{"raftfs", "a", "-o", NULL}, "-o needs"},
        {{"raftfs", "a", "--zz", NULL}, "--zz"},
        {{"raftfs", "-q", "a", NULL}, "-q"},
        {{"raftfs", "a", "--log-level", "loud", NULL}, "loud"},
};

START_TEST(test_a_bad_command_line_is_refused_by_name)
{
	int argc = 0;

	while (bad_lines[_i].argv[argc] != NULL)
		argc++;
	ck_assert_int_eq(parse(argc, bad_lines[_i].argv, true), -EINVAL);
	ck_assert_msg(strstr(err.msg, bad_lines[_i].named) != NULL, "\"%s\" does not name %s",
	              err.msg, bad_lines[_i].named);
}
END_TEST

START_TEST(test_help_and_version_need_no_mountpoint)
{
	char *help[] = {"raftfs", "--help", NULL}, *version[] = {"raftfs", "--version", NULL};

	ck_assert_int_eq(parse(ARGC(help), help, true), 0);
	ck_assert(o.help);
	options_free(&o);
	ck_assert_int_eq(parse(ARGC(version), version, true), 0);
	ck_assert(o.version);
}
END_TEST

START_TEST(test_each_row_may_change_or_has_a_field_of_its_own)
{
	bool is_used[FIXED_END] = {[FIXED_CLUSTER] = true};

	for (const struct option_row *row = option_rows; row->words != NULL; row++) {
		ck_assert(row->help != NULL || row->fixed == row[1].fixed);
		ck_assert((row->fixed == FIXED_FLAGS) == (row->type == OPTION_FLAG));
		if (row->fixed == OPTION_MAY_CHANGE)
			continue;
		ck_assert_msg(row->fixed > 0 && row->fixed < FIXED_END && !is_used[row->fixed],
		              "%s needs a new number, or OPTION_MAY_CHANGE", row->words[0]);
		is_used[row->fixed] = row->fixed != FIXED_FLAGS && row->fixed != FIXED_LEASE;
	}
}
END_TEST

/* Whether the option makes a difference if it is added to `base`. False if it is refused there. */
static bool is_noticed(const char *base, const char *word, const char *value)
{
	struct mount_options before;
	char list[128];
	bool noticed;

	ck_assert_int_eq(parse_o(base), 0);
	before = o;
	(void)snprintf(list, sizeof(list), "%s,%.*s%s", base, (int)strcspn(word, "=") + 1, word,
	               strchr(word, '=') != NULL ? value : "");
	noticed = parse_o(list) == 0 && options_find_change(&before, &o).name != NULL;
	ck_assert_ptr_null(options_find_change(&before, &before).name);
	options_free(&before);
	options_free(&o);
	return noticed;
}

START_TEST(test_a_remount_notices_each_option_that_has_an_effect)
{
	for (const struct option_row *row = option_rows; row->words != NULL; row++) {
		const char *word = row->words[0];

		if (row->type == OPTION_IGNORED || row->flag == MS_RDONLY ||
		    strcmp(word, "commit=write") == 0)
			continue;
		ck_assert_msg(is_noticed("suid,dev", word, "7") ||
		                      is_noticed("ro,read=available", word, "7") ||
		                      is_noticed("ro,read=available", word, "local") ||
		                      is_noticed("defaults", word, "off"),
		              "option_changes.c lacks %s", word);
	}
}
END_TEST

START_TEST(test_calls_wait_for_ever_unless_a_timeout_is_given)
{
	ck_assert_int_eq(parse_o(""), 0);
	ck_assert(options_waits_for_ever(&o));
	options_free(&o);
	ck_assert_int_eq(parse_o("timeout=3"), 0);
	ck_assert(o.timeout_ms == 3000 && !options_waits_for_ever(&o));
	options_free(&o);
	ck_assert_int_eq(parse_o("timeout=3,hard"), 0);
	ck_assert(options_waits_for_ever(&o));
}
END_TEST

START_TEST(test_giving_the_default_of_the_help_changes_nothing)
{
	uint8_t before[sizeof(o)];
	char word[64];

	ck_assert_int_eq(parse_o(""), 0);
	buf_free(&o.list);
	memcpy(before, &o, sizeof(o));
	for (const struct option_row *row = option_rows; row->words != NULL; row++) {
		if (row->parse == NULL || row->help == NULL ||
		    strcmp(row->default_text, "none") == 0)
			continue;
		(void)snprintf(word, sizeof(word), "%.*s=%s", (int)strcspn(row->words[0], "="),
		               row->words[0], row->default_text);
		ck_assert_int_eq(options_parse_list(&o, word, &err), 0);
		buf_free(&o.list); /* it has the options as text */
		ck_assert_msg(memcmp(before, (uint8_t *)&o, sizeof(o)) == 0,
		              "%s is not the default", word);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuse_options");
	TCase *t = tcase_create("options");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_test(t, test_a_mountpoint_alone_is_enough);
	tcase_add_test(t, test_options_may_come_before_and_after_the_mountpoint);
	tcase_add_test(t, test_mount_options_of_several_lists_add_up);
	tcase_add_test(t, test_the_kernel_checks_modes_unless_only_root_enters);
	tcase_add_test(t, test_options_of_fstab_are_ignored);
	tcase_add_test(t, test_owners_modes_and_subtree_are_taken);
	tcase_add_test(t, test_read_available_has_options_of_its_own);
	tcase_add_test(t, test_a_writable_mount_ignores_the_options_for_old_data);
	tcase_add_test(t, test_mount_raftfs_expects_a_cluster_file_first);
	tcase_add_loop_test(t, test_a_bad_mount_option_is_refused_by_name, 0,
	                    (int)(sizeof(bad_lists) / sizeof(bad_lists[0])));
	tcase_add_loop_test(t, test_a_bad_command_line_is_refused_by_name, 0,
	                    (int)(sizeof(bad_lines) / sizeof(bad_lines[0])));
	tcase_add_test(t, test_help_and_version_need_no_mountpoint);
	tcase_add_test(t, test_each_row_may_change_or_has_a_field_of_its_own);
	tcase_add_test(t, test_a_remount_notices_each_option_that_has_an_effect);
	tcase_add_test(t, test_calls_wait_for_ever_unless_a_timeout_is_given);
	tcase_add_test(t, test_giving_the_default_of_the_help_changes_nothing);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
