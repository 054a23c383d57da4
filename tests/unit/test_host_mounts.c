/* Tests the list of a host's mounts, their options, and their saved copies (src/host/state). */
#include <check.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include "../../src/base/fsdir.h"
#include "../../src/host/state/host_saved_copies.h"

static struct host h;

static void set_up(void)
{
	char dir[PATH_MAX], real[PATH_MAX];

	h = (struct host){.state = HOST_READY, .mount = "/mnt/raft", .foreground = true};
	ck_assert_int_eq(fsdir_make_temporary("host-mounts", dir, NULL), 0);
	ck_assert(realpath(dir, real) != NULL && strlen(real) < sizeof(h.data_dir));
	memcpy(h.data_dir, real, strlen(real) + 1);
}

static void tear_down(void)
{
	(void)fsdir_remove_tree(h.data_dir);
}

static void add_mount(const char *path, const char *options)
{
	struct further_mount *m = &h.further[h.n_further++];

	(void)snprintf(m->path, sizeof(m->path), "%s", path);
	(void)snprintf(m->options, sizeof(m->options), "%s", options);
}

static bool has_option(const char *path, const char *text)
{
	char options[HOST_OPTIONS_BYTES];

	host_mount_options(&h, path, options);
	return strstr(options, text) != NULL;
}

static void create_file(const char *name)
{
	char path[PATH_MAX], dir[PATH_MAX];
	struct rfs_err err = {0};

	ck_assert_int_eq(fsdir_parent(host_data_path(&h, name, path), dir), 0);
	ck_assert_int_eq(fsdir_make(dir, &err), 0);
	ck_assert_int_eq(host_write_file(path, "secret", &err), 0);
}

static bool exists(const char *name)
{
	char path[PATH_MAX];

	return access(host_data_path(&h, name, path), F_OK) == 0;
}

START_TEST(test_only_read_available_without_a_node_gets_a_saved_copy)
{
	add_mount("/srv/a", "ro,read=available");
	add_mount("/srv/b", "ro,read=available,read=local");
	add_mount("/srv/c", "ro,read=available,saved=/own");
	add_mount("/srv/d", "x-read=available");
	ck_assert(has_option("/srv/a", "ro,read=available,saved=/"));
	ck_assert(has_option("/srv/a", "/saved/mounts/srv/a"));
	ck_assert(!has_option("/srv/b", "saved=") && !has_option("/srv/d", "saved="));
	ck_assert(!has_option("/srv/c", "/saved/mounts"));
	ck_assert(!has_option(h.mount, "read=") && !has_option(h.mount, "saved="));
	ck_assert(has_option("/srv/a", "allow_other") == (geteuid() == 0));
	memcpy(h.address, "a:1", sizeof("a:1"));
	ck_assert(!has_option("/srv/a", "saved="));
}
END_TEST

START_TEST(test_a_path_belongs_to_a_mount_only_by_whole_names)
{
	add_mount("/srv/a", "");
	ck_assert_str_eq(host_find_mount_around(&h, "/srv/a/b"), "/srv/a");
	ck_assert_ptr_null(host_find_mount_around(&h, "/srv/ab"));
	ck_assert(host_has_mount_at(&h, "/mnt/raft") && !host_has_mount_at(&h, "/mnt/raft/x"));
	h.is_witness = true;
	ck_assert_ptr_null(host_mount_at(&h, 0));
}
END_TEST

START_TEST(test_the_record_keeps_the_further_mounts)
{
	struct rfs_err err = {0};
	struct host loaded = {0};

	add_mount("/srv/a", "ro,context=\"a,b\"");
	h.further[0].created_dirs = 2;
	ck_assert_int_eq(host_save(&h, &err), 0);
	ck_assert_int_eq(host_load(&loaded, h.data_dir, &err), 0);
	ck_assert_uint_eq(loaded.n_further, 1);
	ck_assert_mem_eq(&loaded.further[0], &h.further[0], sizeof(h.further[0]));
	h.n_further = 0;
	ck_assert_int_eq(host_save(&h, &err), 0);
	ck_assert_int_eq(host_load(&loaded, h.data_dir, &err), 0);
	ck_assert_uint_eq(loaded.n_further, 0);
	add_mount("relative", "");
	ck_assert_int_eq(host_save(&h, &err), 0);
	ck_assert_int_eq(host_load(&loaded, h.data_dir, &err), RFS_ECORRUPT);
}
END_TEST

START_TEST(test_deleting_a_copy_keeps_the_others)
{
	struct rfs_err err = {0};

	create_file("saved/mounts/srv/a/copy");
	create_file("saved/mounts/srv/b/copy");
	ck_assert_int_eq(host_delete_saved_copy(&h, "/srv/absent/c", &err), 0);
	ck_assert_int_eq(host_delete_saved_copy(&h, "/srv/a", &err), 0);
	ck_assert(!exists("saved/mounts/srv/a") && exists("saved/mounts/srv/b/copy"));
	ck_assert_int_eq(host_delete_saved_copy(&h, "/srv/b", &err), 0);
	ck_assert(!exists("saved"));
}
END_TEST

START_TEST(test_no_copy_is_deleted_through_a_link)
{
	struct rfs_err err = {0};
	char path[PATH_MAX];

	create_file("other/mounts/srv/copy");
	create_file("other/copy");
	ck_assert_int_eq(symlink("other", host_data_path(&h, "saved", path)), 0);
	ck_assert_int_ne(host_delete_saved_copy(&h, "/srv", &err), 0);
	host_delete_old_copy(&h);
	ck_assert(exists("other/mounts/srv/copy") && exists("other/copy"));
}
END_TEST

START_TEST(test_the_old_copy_stays_while_a_mount_uses_it)
{
	char path[PATH_MAX];
	int dir;

	create_file("saved/copy");
	create_file("saved/mounts/srv/copy");
	dir = open(host_data_path(&h, "saved", path), O_RDONLY | O_DIRECTORY);
	ck_assert_int_eq(flock(dir, LOCK_EX), 0);
	host_delete_old_copy(&h);
	ck_assert(exists("saved/copy") && !host_has_unused_old_copy(&h));
	ck_assert_int_eq(close(dir), 0);
	ck_assert(host_has_unused_old_copy(&h));
	host_delete_old_copy(&h);
	ck_assert(!exists("saved/copy") && exists("saved/mounts/srv/copy"));
	ck_assert(!host_has_unused_old_copy(&h));
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("host_mounts");
	TCase *t = tcase_create("mounts");
	SRunner *runner = srunner_create(suite);
	int failed;

	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_only_read_available_without_a_node_gets_a_saved_copy);
	tcase_add_test(t, test_a_path_belongs_to_a_mount_only_by_whole_names);
	tcase_add_test(t, test_the_record_keeps_the_further_mounts);
	tcase_add_test(t, test_deleting_a_copy_keeps_the_others);
	tcase_add_test(t, test_no_copy_is_deleted_through_a_link);
	tcase_add_test(t, test_the_old_copy_stays_while_a_mount_uses_it);
	suite_add_tcase(suite, t);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
