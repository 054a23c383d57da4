/* Tests that a node survives a power loss that removes new file names and undoes renames, if the
 * directory was not synced after them. This program replaces fsync(2), also for RocksDB: each call
 * for a directory records the names in it. lose_power() removes or renames all others. */
#include "store_kit.h"

#include <fcntl.h>
#include <sys/syscall.h>
#include <uv.h>
#include "../../src/base/fsdir.h"
#include "../../src/node/node.h"
#include "../../src/store/snapshot.h"

/* ---- recording synced names ---- */

#define SYNCED_MAX 4096

/* A file name that was synced, with the inode numbers of its directory and of its file. */
struct synced {
	ino_t dir, ino;
	char name[64];
};

static struct synced synced[SYNCED_MAX];
static size_t n_synced;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void forget_names_of(ino_t dir)
{
	size_t kept = 0;

	for (size_t i = 0; i < n_synced; i++)
		if (synced[i].dir != dir)
			synced[kept++] = synced[i];
	n_synced = kept;
}

static void remember_names_of(int fd, ino_t dir)
{
	int again = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = again >= 0 ? fdopendir(again) : NULL;
	struct dirent *e;

	while (d != NULL && (e = readdir(d)) != NULL && n_synced < SYNCED_MAX) {
		synced[n_synced].dir = dir;
		synced[n_synced].ino = e->d_ino;
		(void)snprintf(synced[n_synced++].name, sizeof(synced[0].name), "%.63s", e->d_name);
	}
	if (d != NULL)
		(void)closedir(d);
}

/* Replaces fsync() of the C library, also for shared libraries such as RocksDB. For a directory, it
 * records which names would survive a power loss. */
int fsync(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && S_ISDIR(st.st_mode)) {
		(void)pthread_mutex_lock(&mutex);
		forget_names_of(st.st_ino);
		remember_names_of(fd, st.st_ino);
		(void)pthread_mutex_unlock(&mutex);
	}
	return (int)syscall(SYS_fsync, fd);
}

static bool was_synced(ino_t dir, const struct dirent *e)
{
	for (size_t i = 0; i < n_synced; i++)
		if (synced[i].dir == dir && synced[i].ino == e->d_ino &&
		    strncmp(synced[i].name, e->d_name, sizeof(synced[i].name) - 1) == 0)
			return true;
	return false;
}

/* Remove a file name that was not synced. If the file had a synced name before, which no other file
 * has now, the file gets this name back. Otherwise the file is deleted. */
static void undo_rename(const char *path, ino_t dir, const struct dirent *e)
{
	char from[1024], to[1024];

	(void)snprintf(from, sizeof(from), "%s/%s", path, e->d_name);
	for (size_t i = 0; i < n_synced; i++) {
		if (synced[i].dir != dir || synced[i].ino != e->d_ino)
			continue;
		(void)snprintf(to, sizeof(to), "%s/%s", path, synced[i].name);
		if (access(to, F_OK) != 0 && rename(from, to) == 0)
			return;
	}
	kit_remove_dir(from);
}

static void lose_power(const char *path)
{
	char below[1024];
	struct dirent *e;
	struct stat st;
	DIR *d = opendir(path);

	ck_assert_ptr_nonnull(d);
	ck_assert_int_eq(fstat(dirfd(d), &st), 0);
	while ((e = readdir(d)) != NULL)
		if (!was_synced(st.st_ino, e) && strcmp(e->d_name, ".") != 0 &&
		    strcmp(e->d_name, "..") != 0)
			undo_rename(path, st.st_ino, e);
	rewinddir(d);
	while ((e = readdir(d)) != NULL) {
		(void)snprintf(below, sizeof(below), "%s/%s", path, e->d_name);
		if (e->d_type == DT_DIR && strcmp(e->d_name, ".") != 0 &&
		    strcmp(e->d_name, "..") != 0)
			lose_power(below);
	}
	(void)closedir(d);
}

/* ---- directories ---- */

START_TEST(test_a_new_directory_and_those_above_it_survive)
{
	char base[256], path[512];
	struct rfs_err err = {0};

	kit_temp_dir(base);
	(void)snprintf(path, sizeof(path), "%s/a//b/c/", base);
	ck_assert_msg(fsdir_make(path, &err) == 0, "%s", err.msg);
	ck_assert_msg(fsdir_make(path, &err) == 0, "%s", err.msg);
	lose_power(base);
	ck_assert_int_eq(access(path, F_OK), 0);
	kit_remove_dir(base);
}
END_TEST

/* An earlier process has created the data directory, and was killed before it had synced the parent
 * directory. */
START_TEST(test_an_existing_directory_survives)
{
	char base[256], path[512];
	struct rfs_err err = {0};

	kit_temp_dir(base);
	(void)snprintf(path, sizeof(path), "%s/a", base);
	ck_assert_int_eq(mkdir(path, 0700), 0);
	(void)snprintf(path, sizeof(path), "%s/a/b", base);
	ck_assert_int_eq(mkdir(path, 0700), 0);
	ck_assert_msg(fsdir_make(path, &err) == 0, "%s", err.msg);
	lose_power(base);
	ck_assert_int_eq(access(path, F_OK), 0);
	kit_remove_dir(base);
}
END_TEST

START_TEST(test_a_file_in_place_of_a_directory_is_named)
{
	char base[256], path[512];
	struct rfs_err err = {0};
	int fd;

	kit_temp_dir(base);
	(void)snprintf(path, sizeof(path), "%s/file", base);
	fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
	ck_assert_int_ge(fd, 0);
	(void)close(fd);
	ck_assert_int_eq(fsdir_make(path, &err), -ENOTDIR);
	ck_assert_ptr_nonnull(strstr(err.msg, path));
	kit_remove_dir(base);
}
END_TEST

/* ---- the store ---- */

START_TEST(test_a_flushed_store_survives)
{
	struct kit k = {.time_ns = 1};
	char base[256];
	struct raft_pos durable;

	kit_temp_dir(base);
	(void)snprintf(k.dir, sizeof(k.dir), "%.200s/store", base);
	kit_open_opts(&k, &(struct store_opts){0});
	ck_assert_int_eq(kit_put(&k, "color", "blue"), 0);
	kit_commit(&k);
	ck_assert_int_eq(flush_store(k.s, &durable, &k.err), 0);
	ck_assert_uint_eq(durable.index, 1);
	store_close(k.s);
	lose_power(base);
	kit_open_opts(&k, &(struct store_opts){0});
	ck_assert_uint_eq(k.pos.index, 1);
	ck_assert_int_eq(kit_get(&k, "color"), 0);
	ck_assert(kit_data_is(&k, "blue"));
	store_close(k.s);
	kit_remove_dir(base);
}
END_TEST

static void import_color(const char *dir, struct kit *source)
{
	struct rfs_err err = {0};
	struct store_snapshot *sn;
	struct store_import *im;
	struct buf b = {0};
	int rc = 0;

	ck_assert_int_eq(store_snapshot_open(source->s, 0, &sn, &err), 0);
	ck_assert_int_eq(store_import_begin(&im, dir, &(struct store_opts){0}, &err), 0);
	while (store_snapshot_next(sn, &b, &err) > 0)
		rc = store_import_chunk(im, b.data, b.len, &err);
	ck_assert_int_eq(rc, 1);
	ck_assert_msg(store_import_finish(im, &err) == 0, "%s", err.msg);
	store_snapshot_close(sn);
	buf_free(&b);
}

START_TEST(test_a_snapshot_that_replaced_the_store_survives)
{
	struct kit source, k = {.time_ns = 1};
	char base[256];

	kit_temp_dir(base);
	(void)snprintf(k.dir, sizeof(k.dir), "%.200s/store", base);
	kit_open_memory(&source);
	ck_assert_int_eq(kit_put(&source, "color", "green"), 0);
	kit_commit(&source);
	import_color(k.dir, &source);
	ck_assert_int_eq(store_switch(k.dir, &k.err), 0);
	lose_power(base);
	kit_open_opts(&k, &(struct store_opts){0});
	ck_assert_int_eq(kit_get(&k, "color"), 0);
	ck_assert(kit_data_is(&k, "green"));
	store_close(k.s);
	kit_close(&source);
	kit_remove_dir(base);
}
END_TEST

/* ---- a node ---- */

struct life {
	uv_loop_t loop;
	raft_id leader;
	bool stopped;
};

static void on_leader(void *ctx, raft_id leader)
{
	((struct life *)ctx)->leader = leader;
}

static void on_fatal(void *, const struct rfs_err *err)
{
	ck_abort_msg("%s", err->msg);
}

static void on_stopped(void *ctx)
{
	((struct life *)ctx)->stopped = true;
}

/* Start a cluster of one node, wait until the node is the leader, and stop it. */
static void live_once(const char *dir)
{
	struct config *cfg = mem_zalloc(sizeof(*cfg));
	struct life l = {0};
	struct node_opts opts = {
	        .config = cfg, .id = 1, .on_leader = on_leader, .on_fatal = on_fatal, .ctx = &l};
	struct rfs_err err = {0};
	struct node *n;

	config_single(cfg, dir, 0);
	ck_assert_int_eq(uv_loop_init(&l.loop), 0);
	ck_assert_msg(node_start(&n, &l.loop, &opts, &err) == 0, "%s", err.msg);
	while (l.leader == 0)
		(void)uv_run(&l.loop, UV_RUN_ONCE);
	node_stop(n, on_stopped, &l);
	while (!l.stopped)
		(void)uv_run(&l.loop, UV_RUN_ONCE);
	(void)uv_run(&l.loop, UV_RUN_DEFAULT);
	ck_assert_int_eq(uv_loop_close(&l.loop), 0);
	free(cfg);
}

START_TEST(test_a_nodes_directories_survive)
{
	static const char *const names[] = {"wal/identity", "wal/state", "store/CURRENT"};
	char base[256], data[512], path[1024];

	kit_temp_dir(base);
	(void)snprintf(data, sizeof(data), "%s/not/there", base);
	live_once(data);
	lose_power(base);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		(void)snprintf(path, sizeof(path), "%s/1/%s", data, names[i]);
		ck_assert_msg(access(path, F_OK) == 0, "%s is lost", path);
	}
	live_once(data);
	kit_remove_dir(base);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("power");
	TCase *tc = tcase_create("names");

	tcase_add_test(tc, test_a_new_directory_and_those_above_it_survive);
	tcase_add_test(tc, test_an_existing_directory_survives);
	tcase_add_test(tc, test_a_file_in_place_of_a_directory_is_named);
	tcase_add_test(tc, test_a_flushed_store_survives);
	tcase_add_test(tc, test_a_snapshot_that_replaced_the_store_survives);
	tcase_add_test(tc, test_a_nodes_directories_survive);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
