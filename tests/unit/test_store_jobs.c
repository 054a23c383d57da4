/* Tests which versions the history keeps if it knows from which job (terminal or script) each change comes, and what
 * that costs. */
#include <xxhash.h>
#include "../../src/store/records/versions.h"
#include "../../src/store/snapshot.h"
#include "past_kit.h"

#define MS_NS 1000000ull
#define DAY_S 86400ull
#define FILES 500u
/* History points that one file gets before it counts as busy (constantly changing). */
#define FILE_POINTS 128u
/* The history points that the changes in one directory get before it counts as constantly changing. */
#define DIR_POINTS 1366u
/* The extra history points that each job (terminal or script) gets for a file that already changes constantly. */
#define GUEST_POINTS 32u
/* The history points that all jobs of a "storm" get together. A storm is one program that starts many short jobs in
 * quick succession. */
#define STORM_POINTS 72u

enum { PERSON = 1, SCRIPT, BUSY, RIVAL, FIRST_NEW_JOB };

static uint64_t next_job = FIRST_NEW_JOB;

/* ---- changes ---- */

/* Begin a new user command, such as one `rm -r`. The test's next changes are labelled with that command and with
 * `host`, `job` and `program`. Returns this label. */
static struct store_origin start(const char *host, uint64_t job, const char *program)
{
	static uint32_t n_commands;

	as.source = (struct change_source){job, ++n_commands, .user = "root"};
	(void)snprintf(as.source.program, sizeof(as.source.program), "%s", program);
	(void)snprintf(as.author, sizeof(as.author), "%s", host);
	return as;
}

static uint64_t write_as(const char *host, uint64_t job, const char *program, const char *path,
                         const char *text)
{
	(void)start(host, job, program);
	OK(put(path, text));
	return k.pos.index;
}

static void wait_ms(uint64_t ms)
{
	k.time_ns += ms * MS_NS;
}

static void make_dir(const char *name)
{
	OK(RUN(FS_OP_MKNOD, .create = {FS_ROOT_INO, kit_str(name), S_IFDIR | 0755}));
}

static void delete_path(const char *path, uint32_t flags)
{
	OK(RUN(FS_OP_DELETE, flags, .path = kit_str(path)));
}

static const char *app_file(unsigned i)
{
	static char path[32];

	(void)snprintf(path, sizeof(path), "app/%u", i);
	return path;
}

/* Make so many changes in the job SCRIPT that its further changes no longer get a history point each. */
static void make_script_long(void)
{
	(void)start("web1", SCRIPT, "cp");
	for (unsigned i = 0; i < 100; i++) {
		char path[32];

		(void)snprintf(path, sizeof(path), "early%u", i);
		OK(put(path, "x"));
	}
}

/* Write all files of app/ in one user command, or remove them if `text` is NULL. If `beside` is not NULL, call it after
 * each file. */
static void deploy(const char *program, const char *text, void (*beside)(void))
{
	const struct store_origin command = start("web1", SCRIPT, program);

	for (unsigned i = 0; i < FILES; i++) {
		as = command;
		if (text != NULL)
			OK(put(app_file(i), text));
		else
			delete_path(app_file(i), 0);
		if (beside != NULL)
			beside();
	}
}

static void write_status_in_script(void)
{
	wait_ms(1);
	(void)write_as("web1", SCRIPT, "bash", "status", "busy");
}

static void write_status_in_new_job(void)
{
	wait_ms(1);
	(void)write_as("web1", next_job++, "sh", "status", "busy");
}

static void fight_once(void)
{
	wait_ms(10);
	(void)write_as("web1", BUSY, "sh", "status", "one");
	(void)write_as("web2", RIVAL, "sh", "status", "two");
}

static void (*const loads[])(void) = {write_status_in_script, write_status_in_new_job, fight_once};

/* ---- the history ---- */

static uint64_t n_points(void)
{
	return store_past_status(k.s).n_points;
}

static void check_app_has_been(const char *text)
{
	struct store_point p;
	unsigned n = 0;

	for (size_t i = 0; n < FILES && store_get_point(k.s, i, &p); i++)
		for (n = 0; n < FILES && was(p.index, app_file(FILES - 1 - n), text);)
			n++;
	ck_assert_msg(n == FILES, "no point has all files with '%s'", text);
}

static bool has_been(const char *path, const char *text)
{
	struct store_point p;

	for (size_t i = 0; store_get_point(k.s, i, &p); i++)
		if (was(p.index, path, text))
			return true;
	return false;
}

static void trim(uint64_t bytes_max)
{
	trim_to(30 * DAY_S, bytes_max);
}

static void add_to_log(void *log, const struct past_change *c)
{
	buf_printf(log, "%.*s %c%.*s%s, ", (int)c->stamp.program.len, c->stamp.program.p,
	           c->before.ino == 0  ? '+'
	           : c->after.ino == 0 ? '-'
	                               : '~',
	           (int)c->path.len, c->path.p, c->is_sampled ? " (sampled)" : "");
}

/* Check that the history lists the changes `expected` for `path`, the newest first. */
static void check_log(const char *path, const char *expected)
{
	struct buf log = {0};

	(void)list_changes(
	        (struct fs_op){.flags = FS_F_EACH, .past = {.path = kit_str(path), .to = PAST_NOW}},
	        add_to_log, &log);
	buf_put_u8(&log, 0);
	ck_assert_str_eq((const char *)log.data, expected);
	buf_free(&log);
}

/* ---- which versions are kept ---- */

START_TEST(test_a_deployment_keeps_its_versions_beside_each_load)
{
	uint64_t before;

	for (unsigned i = 0; i < 10000; i++)
		loads[_i]();
	before = n_points();
	(void)start("web1", SCRIPT, "mkdir");
	make_dir("app");
	deploy("rsync", "first", loads[_i]);
	deploy("git", "second", loads[_i]);
	deploy("rm", NULL, loads[_i]);
	check_app_has_been("first");
	check_app_has_been("second");
	check_log(app_file(400), "rm -app/400, git ~app/400, rsync +app/400, ");
	ck_assert_uint_lt(n_points() - before, 100);
}
END_TEST

START_TEST(test_a_script_that_removes_its_new_files_at_once_keeps_them)
{
	make_dir("app");
	deploy("cp", "first", NULL);
	(void)start("web1", SCRIPT, "rm");
	for (unsigned i = FILES; i-- > 0;)
		delete_path(app_file(i), 0);
	check_app_has_been("first");
}
END_TEST

START_TEST(test_a_terminal_does_not_run_out_of_points)
{
	char text[16];

	make_dir("app");
	for (unsigned round = 0; round < 90; round++) {
		wait_s(3);
		(void)snprintf(text, sizeof(text), "%u", round);
		(void)start("web1", PERSON, "git");
		for (unsigned i = 0; i < 70; i++)
			OK(put(app_file(i), text));
	}
	for (unsigned round = 0; round < 89; round++) {
		(void)snprintf(text, sizeof(text), "%u", round);
		ck_assert_msg(has_been(app_file(69), text), "version %u is lost", round);
	}
}
END_TEST

START_TEST(test_a_persons_version_of_a_busy_file_is_kept_for_good)
{
	for (unsigned i = 0; i < 10000; i++)
		loads[_i]();
	(void)write_as("web1", PERSON, "vim", "status", "edited");
	for (unsigned i = 0; i < 100; i++)
		loads[_i]();
	wait_s(2 * DAY_S);
	trim(PAST_BYTES_DEFAULT);
	ck_assert(has_been("status", "edited"));
}
END_TEST

START_TEST(test_a_storm_of_jobs_on_new_files_takes_no_version_of_another_program)
{
	make_dir("app");
	for (unsigned i = 0; i < 10000; i++) {
		/* Each write comes from a new client: it has its own session and its own job. */
		k.session = k.seq = 0;
		OK(RUN(FS_OP_SESSION_OPEN, .timeout_ms = 10000));
		k.session = k.res.value;
		(void)write_as("web1", next_job++, "storm", app_file(i), "x");
	}
	ck_assert_uint_le(n_points(), DIR_POINTS + 2 * STORM_POINTS);
	(void)write_as("web1", PERSON, "sh", "conf", "good");
	(void)write_as("web1", SCRIPT, "sh", "conf", "bad");
	(void)write_as("web1", SCRIPT, "sh", "conf", "worse");
	check_log("conf", "sh ~conf, sh ~conf, sh +conf, ");
}
END_TEST

START_TEST(test_a_job_that_floods_a_directory_keeps_its_versions_of_another_file_there)
{
	make_dir("app");
	for (unsigned i = 0; i < 4 * DIR_POINTS; i++)
		(void)write_as("web1", SCRIPT, "sh", i % 1500 == 0 ? "app/conf" : app_file(i), "x");
	check_log("app/conf", "sh ~app/conf, sh ~app/conf, sh ~app/conf, sh +app/conf, ");
}
END_TEST

START_TEST(test_a_job_that_rewrites_large_files_keeps_its_versions_of_a_small_one)
{
	static char large[30000];

	memset(large, 'x', sizeof(large) - 1);
	make_dir("app");
	for (unsigned i = 0; i < 1000; i++)
		(void)write_as("web1", SCRIPT, "sh", i % 250 == 0 ? "app/conf" : app_file(i % 30),
		               i % 250 == 0 ? "x" : large);
	check_log("app/conf", "sh ~app/conf, sh ~app/conf, sh ~app/conf, sh +app/conf, ");
}
END_TEST

START_TEST(test_two_long_commands_keep_each_others_versions)
{
	struct store_origin first;

	make_script_long();
	first = as;
	(void)start("web2", RIVAL, "rsync");
	make_dir("app");
	for (unsigned i = 0; i < 100; i++)
		OK(put(app_file(i), "of rsync"));
	as = first;
	OK(put(app_file(99), "of cp"));
	ck_assert(has_been(app_file(99), "of rsync"));
}
END_TEST

START_TEST(test_slow_edits_are_kept_after_a_storm_of_the_same_program)
{
	make_dir("app");
	for (unsigned i = 0; i < 10000; i++)
		(void)write_as("web1", next_job++, "sh", app_file(i), "x");
	for (unsigned i = 0; i < 3; i++) {
		wait_s(1);
		(void)write_as("web1", next_job++, "sh", "conf", app_file(i));
	}
	check_log("conf", "sh ~conf, sh ~conf, sh +conf, ");
}
END_TEST

START_TEST(test_small_versions_of_protocol_4_outlast_large_ones)
{
	static char large[16000];
	uint64_t good;

	kit_close(&k);
	kit_open_memory(&k);
	k.pos = (struct raft_pos){1, 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_0_3, &k.err));
	become("admin");
	OK(RUN(FS_OP_PAST_SET, .settings = {PAST_ON, .bytes_max = 1 << 20}));
	good = write_as("web1", PERSON, "vim", "conf", "good");
	(void)write_as("web1", PERSON, "vim", "conf", "bad");
	memset(large, 'x', sizeof(large) - 1);
	for (unsigned i = 0; i < 200; i++) {
		wait_s(5);
		if (i == 50) {
			k.pos.index++;
			OK(store_set_version(k.s, k.pos, FS_VERSION_0_4, &k.err));
		}
		(void)write_as("web1", next_job++, "dd", "big", large);
		trim(1 << 20);
	}
	ck_assert(was(good, "conf", "good"));
	ck_assert_uint_le(store_past_status(k.s).bytes, 1 << 20);
}
END_TEST

/* ---- attributing each change to the right user command ---- */

START_TEST(test_a_name_that_is_removed_and_made_again_has_both_changes)
{
	(void)write_as("web1", PERSON, "vim", "f", "old");
	make_script_long();
	(void)start("web1", SCRIPT, "away");
	if (_i == 0)
		delete_path("f", 0);
	else
		OK(RUN(FS_OP_RENAME,
		       .entry = {FS_ROOT_INO, FS_STR("f"), FS_ROOT_INO, FS_STR("g")}));
	(void)write_as("web1", SCRIPT, "tee", "f", "new");
	check_log("f", "tee +f, away -f, vim +f, ");
}
END_TEST

START_TEST(test_a_directory_and_its_files_have_their_own_commands)
{
	make_script_long();
	(void)start("web1", SCRIPT, "mkdir");
	make_dir("d");
	(void)write_as("web1", SCRIPT, "tee", "d/a", "x");
	(void)start("web1", SCRIPT, "chmod");
	OK(RUN(FS_OP_SETATTR, .ino = ino_of("d"), .attr = {.mode = 0700, .valid = FS_SET_MODE}));
	(void)write_as("web1", SCRIPT, "cp", "d/b", "x");
	check_log("d", "cp +d/b, chmod ~d, tee +d/a, mkdir +d, ");
}
END_TEST

START_TEST(test_an_empty_directory_is_a_version)
{
	make_script_long();
	(void)start("web1", SCRIPT, "mkdir");
	make_dir("d");
	(void)start("web1", SCRIPT, "rmdir");
	OK(RUN(FS_OP_RMDIR, .entry = {FS_ROOT_INO, FS_STR("d")}));
	check_log("d", "rmdir -d, mkdir +d, ");
}
END_TEST

START_TEST(test_a_recursive_delete_keeps_the_versions_in_the_tree)
{
	struct store_origin deleting;

	make_dir("d");
	for (unsigned i = 0; i < 100; i++)
		(void)write_as("web2", BUSY, "sh", "d/f", "busy");
	make_script_long();
	(void)write_as("web2", BUSY, "sh", "d/f", "last");
	deleting = start("web1", SCRIPT, "raftctl");
	OK(put("other", "x"));
	as = deleting;
	delete_path("d", FS_F_RECURSIVE);
	ck_assert(has_been("d/f", "last"));
}
END_TEST

/* The log entry that overwrites "f" first does background cleanup, which frees a hard link of "f" in a removed tree. */
START_TEST(test_a_version_is_kept_if_cleanup_changes_its_file_in_the_same_entry)
{
	struct store_origin replacing;

	make_dir("d");
	OK(put("f", "first"));
	OK(RUN(FS_OP_LINK, .ino = ino_of("f"), .entry = {ino_of("d"), FS_STR("link")}));
	k.s->limits.tree_at_once = k.s->limits.tree_beside = 0;
	delete_path("d", FS_F_RECURSIVE);
	for (unsigned i = 0; i < 100; i++)
		(void)write_as("web2", BUSY, "sh", "f", "busy");
	make_script_long();
	replacing = start("web1", SCRIPT, "sh");
	OK(put("other", "x"));
	(void)write_as("web2", BUSY, "sh", "f", "last");
	k.s->limits.tree_beside = 1;
	as = replacing;
	if (_i == 0)
		OK(put("f", "next"));
	else
		delete_path("f", 0);
	ck_assert(has_been("f", "last"));
}
END_TEST

START_TEST(test_jobs_and_older_clients_keep_each_others_versions)
{
	for (unsigned i = 0; i < 100; i++)
		(void)write_as("old", 0, "", "status", "busy");
	make_script_long();
	(void)write_as("old", 0, "", "status", "of the old client");
	(void)write_as("web1", SCRIPT, "tee", "status", "of the job");
	(void)write_as("old", 0, "", "status", "busy");
	ck_assert(has_been("status", "of the old client"));
	ck_assert(has_been("status", "of the job"));
}
END_TEST

/* ---- limits on the growth of the history ---- */

START_TEST(test_a_fight_of_five_minutes_is_bounded)
{
	for (unsigned i = 0; i < 30000; i++)
		fight_once();
	ck_assert_uint_le(n_points(), FILE_POINTS + 2 * GUEST_POINTS + 20);
	ck_assert_uint_lt(store_past_status(k.s).bytes, 1 << 20);
}
END_TEST

START_TEST(test_a_producer_and_a_consumer_are_bounded)
{
	make_dir("app");
	for (unsigned i = 0; i < 10000; i++) {
		wait_ms(30);
		(void)write_as("web1", BUSY, "producer", app_file(i), "task");
		(void)start("web2", RIVAL, "consumer");
		delete_path(app_file(i), 0);
	}
	ck_assert_uint_le(n_points(), DIR_POINTS);
	ck_assert_uint_lt(store_past_status(k.s).bytes, 1 << 20);
}
END_TEST

/* Two hosts, one after the other, each start thousands of short jobs (terminals or scripts). The leader counts the
 * history points of each job in a table. The first host fills that table, and the history must stay small when the
 * second host follows. */
START_TEST(test_storms_of_new_jobs_are_bounded)
{
	for (unsigned i = 0; i < 10000; i++) {
		wait_ms(10);
		(void)write_as(i < 5000 ? "web1" : "web2", next_job++, "sh", "status", "x");
	}
	ck_assert_uint_le(n_points(), FILE_POINTS + 2 * STORM_POINTS);
	ck_assert_uint_lt(store_past_status(k.s).bytes, 2 << 20);
}
END_TEST

START_TEST(test_a_directory_that_is_rewritten_pays_for_its_bytes)
{
	static char text[16000];

	memset(text, 'x', sizeof(text) - 1);
	(void)write_as("web1", BUSY, "rsync", "conf", text);
	(void)write_as("web1", BUSY, "rsync", "conf", "bad");
	make_dir("app");
	for (unsigned round = 0; round < 40; round++) {
		wait_ms(1100);
		(void)start("web1", BUSY, "rsync");
		for (unsigned i = 0; i < 200; i++)
			OK(put(app_file(i), text));
		trim(16 << 20);
	}
	ck_assert_uint_le(store_past_status(k.s).bytes, 16 << 20);
	ck_assert(has_been("conf", text));
}
END_TEST

START_TEST(test_a_cron_job_does_not_displace_the_versions_of_people)
{
	char text[16];

	for (unsigned run = 0; run < 14 * 720; run++) {
		wait_s(120);
		(void)write_as("web1", next_job++, "sh", "stamp", "by cron");
		if (run % 720 != 0)
			continue;
		(void)snprintf(text, sizeof(text), "day %u", run / 720);
		(void)write_as("web1", PERSON, "vim", "conf", text);
		(void)write_as("web1", PERSON, "vim", "stamp", text);
		trim(PAST_BYTES_DEFAULT);
	}
	ck_assert(has_been("stamp", "day 0"));
	trim(store_past_status(k.s).bytes / 2);
	for (unsigned day = 0; day < 14; day++) {
		(void)snprintf(text, sizeof(text), "day %u", day);
		ck_assert_msg(has_been("conf", text) && (day < 8 || has_been("stamp", text)), "%s",
		              text);
	}
}
END_TEST

/* ---- what the store writes to disk ---- */

static void open_on_disk(void)
{
	kit_open_disk(&k);
	raise_version();
	become("admin");
	OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_ON));
}

static struct store *copy_by_snapshot(const char *dir)
{
	struct store_snapshot *snapshot;
	struct store_import *import;
	struct buf chunk = {0};
	struct store *copy;

	OK(store_snapshot_open(k.s, 65536, &snapshot, &k.err));
	OK(store_import_begin(&import, dir, &(struct store_opts){0}, &k.err));
	while (store_snapshot_next(snapshot, &chunk, &k.err) == 1)
		ck_assert_int_ge(store_import_chunk(import, chunk.data, chunk.len, &k.err), 0);
	OK(store_import_finish(import, &k.err));
	store_snapshot_close(snapshot);
	buf_free(&chunk);
	OK(store_switch(dir, &k.err));
	OK(store_open(&copy, dir, &(struct store_opts){0}, &k.err));
	return copy;
}

/* The history must stay the same in two stores: k.s, which restarts, and k.twin, which is copied from a Raft snapshot.
 * The test kit compares their checksums after each log entry. */
START_TEST(test_stamps_survive_a_restart_and_a_snapshot)
{
	char base[256], dir[300];
	struct record_past past;

	kit_close(&k);
	open_on_disk();
	(void)write_as("web1", PERSON, "vim", "f", "old");
	for (unsigned i = 0; i < 1200; i++)
		fight_once();
	make_script_long();
	(void)start("web1", SCRIPT, "rm");
	delete_path("f", 0);
	past = k.s->past;
	kit_temp_dir(base);
	(void)snprintf(dir, sizeof(dir), "%s/store", base);
	k.twin = copy_by_snapshot(dir);
	kit_commit(&k);
	kit_reopen_disk(&k);
	ck_assert_mem_eq(&k.s->past, &past, sizeof(past));
	ck_assert_mem_eq(&k.twin->past, &past, sizeof(past));
	(void)write_as("web1", SCRIPT, "tee", "f", "new");
	for (unsigned i = 0; i < 100; i++)
		fight_once();
	check_log("f", "tee +f, rm -f, vim +f, ");
	store_close(k.twin);
	kit_remove_dir(base);
}
END_TEST

/* The two expected hashes come from the code before protocol version 4. The first is the store's checksum, which covers
 * the inodes and the whole history. */
START_TEST(test_protocol_3_writes_the_records_that_it_always_has)
{
	const struct record_key key = record_past_key(RECORD_PAST, 0, 0, 0);
	struct engine_bytes m;

	kit_close(&k);
	kit_open_memory(&k);
	k.pos = (struct raft_pos){1, 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err));
	become("admin");
	OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_ON));
	make_dir("app");
	deploy("rsync", "first", fight_once);
	wait_s(70);
	deploy("rm", NULL, write_status_in_new_job);
	delete_path("app", FS_F_RECURSIVE);
	fight_once();
	kit_commit(&k);
	ck_assert_int_eq(engine_get(k.s->e, record_key_bytes(&key), &m, NULL), 1);
	ck_assert_uint_eq(kit_digest(&k), 0xb2ed555e06e543c3ull);
	ck_assert_uint_eq(XXH3_64bits(m.p, m.len), 0xdade655cca5aa8ebull);
}
END_TEST

/* The two expected hashes come from release 0.3.0. */
START_TEST(test_protocol_4_writes_the_records_that_it_always_has)
{
	const struct record_key key = record_past_key(RECORD_PAST, 0, 0, 0);
	struct engine_bytes m;

	kit_close(&k);
	kit_open_memory(&k);
	k.pos = (struct raft_pos){1, 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_0_3, &k.err));
	become("admin");
	OK(RUN(FS_OP_PAST_SET, .settings = {PAST_ON, .bytes_max = PAST_BYTES_MIN}));
	make_dir("app");
	deploy("rsync", "first", NULL);
	deploy("git", "second", fight_once);
	wait_s(70);
	deploy("cp", "third", write_status_in_new_job);
	delete_path("app", FS_F_RECURSIVE);
	for (unsigned i = 0; i < 100; i++) {
		fight_once();
		drop_some(0);
	}
	kit_commit(&k);
	ck_assert_int_eq(engine_get(k.s->e, record_key_bytes(&key), &m, NULL), 1);
	ck_assert_uint_eq(kit_digest(&k), 0x38b24da15640c124);
	ck_assert_uint_eq(XXH3_64bits(m.p, m.len), 0x8e4343e37a257dda);
}
END_TEST

START_TEST(test_jobs_go_on_while_the_history_is_turned_off_and_on)
{
	make_script_long();
	delete_path("early99", 0);
	OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_OFF));
	(void)write_as("web1", SCRIPT, "cp", "f", "unseen");
	(void)write_as("web2", RIVAL, "cp", "f", "first");
	drop(0);
	ck_assert_uint_eq(store_past_status(k.s).bytes, 0);
	OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_ON));
	(void)write_as("web1", SCRIPT, "tee", "f", "second");
	(void)write_as("web2", RIVAL, "sed", "f", "third");
	check_log("f", "sed ~f, tee ~f, ");
	ck_assert(has_been("f", "first"));
}
END_TEST

static void teardown(void)
{
	kit_close(&k);
}

int main(void)
{
	const int n_loads = sizeof(loads) / sizeof(loads[0]);
	Suite *suite = suite_create("store_jobs");
	TCase *tc = tcase_create("jobs");

	tcase_set_timeout(tc, 120);
	tcase_add_checked_fixture(tc, open_with_history, teardown);
	tcase_add_loop_test(tc, test_a_deployment_keeps_its_versions_beside_each_load, 0, n_loads);
	tcase_add_test(tc, test_a_script_that_removes_its_new_files_at_once_keeps_them);
	tcase_add_test(tc, test_a_terminal_does_not_run_out_of_points);
	tcase_add_loop_test(tc, test_a_persons_version_of_a_busy_file_is_kept_for_good, 0, n_loads);
	tcase_add_test(tc, test_a_storm_of_jobs_on_new_files_takes_no_version_of_another_program);
	tcase_add_loop_test(tc, test_a_name_that_is_removed_and_made_again_has_both_changes, 0, 2);
	tcase_add_test(tc, test_a_directory_and_its_files_have_their_own_commands);
	tcase_add_test(tc, test_an_empty_directory_is_a_version);
	tcase_add_test(tc, test_a_recursive_delete_keeps_the_versions_in_the_tree);
	tcase_add_loop_test(
	        tc, test_a_version_is_kept_if_cleanup_changes_its_file_in_the_same_entry, 0, 2);
	tcase_add_test(tc, test_jobs_and_older_clients_keep_each_others_versions);
	tcase_add_test(tc, test_a_fight_of_five_minutes_is_bounded);
	tcase_add_test(tc, test_a_producer_and_a_consumer_are_bounded);
	tcase_add_test(tc, test_storms_of_new_jobs_are_bounded);
	tcase_add_test(tc, test_a_directory_that_is_rewritten_pays_for_its_bytes);
	tcase_add_test(tc, test_a_cron_job_does_not_displace_the_versions_of_people);
	tcase_add_test(tc, test_stamps_survive_a_restart_and_a_snapshot);
	tcase_add_test(tc, test_protocol_3_writes_the_records_that_it_always_has);
	tcase_add_test(tc,
	               test_a_job_that_floods_a_directory_keeps_its_versions_of_another_file_there);
	tcase_add_test(tc, test_a_job_that_rewrites_large_files_keeps_its_versions_of_a_small_one);
	tcase_add_test(tc, test_two_long_commands_keep_each_others_versions);
	tcase_add_test(tc, test_slow_edits_are_kept_after_a_storm_of_the_same_program);
	tcase_add_test(tc, test_small_versions_of_protocol_4_outlast_large_ones);
	tcase_add_test(tc, test_protocol_4_writes_the_records_that_it_always_has);
	tcase_add_test(tc, test_jobs_go_on_while_the_history_is_turned_off_and_on);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
