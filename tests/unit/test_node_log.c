/* Tests a node and the offline tools with prepared logs: a command that cannot be decoded, and tentative
 * entries. */
#include "store_kit.h"

#include <uv.h>
#include "../../src/datadir/replay.h"
#include "../../src/node/node.h"
#include "../../src/wal/wal.h"
#include "../../src/wire/codec.h"

static struct wal *open_log(const char *dir)
{
	const struct wal_opts opts = {
	        .identity = {.cluster = "local", .node_id = 1, .incarnation = 1},
	        .segment_bytes = 65536};
	struct wal_recovered recovered;
	struct rfs_err err = {0};
	char path[512];
	struct wal *w;

	(void)snprintf(path, sizeof(path), "%s/wal", dir);
	ck_assert_msg(wal_open(&w, path, &opts, &recovered, &err) == 0, "%s", err.msg);
	return w;
}

/* Each character is an entry. p: a put, whose key is the digit of its index; t: a tentative put;
 * !: an invalid command; +, -: the decision that the entry two places before is valid, or void. */
static void write_log(const char *dir, const char *entries, raft_index commit)
{
	struct wal *w = open_log(dir);

	wal_set_state(w, 1, 1, 1);
	for (raft_index i = 1; i <= strlen(entries); i++) {
		const char what = entries[i - 1], key = (char)('0' + i);
		const struct fs_op put = {FS_OP_PUT, .put = {{&key, 1}, "x", 1}};
		struct raft_entry e = {
		        {i, 1}, .kind = what == 't' ? RAFT_ENTRY_TENTATIVE : RAFT_ENTRY_COMMAND};
		struct buf payload = {0};

		if (what == '+' || what == '-') {
			e.kind = RAFT_ENTRY_DECISION;
			buf_put_u64(&payload, i - 2);
			buf_put_u8(&payload, what == '+');
		} else {
			wire_put_command(&payload, &(struct store_cmd){.op = &put});
		}
		e.data = payload.data;
		e.len = (uint32_t)payload.len - (what == '!');
		wal_append(w, &e, 1, 1);
		buf_free(&payload);
	}
	wal_set_commit(w, commit);
	wal_close(w);
}

static struct store *open_store(const char *dir)
{
	char path[512];
	struct store *s;

	(void)snprintf(path, sizeof(path), "%s/store", dir);
	ck_assert_int_eq(store_open(&s, path, &(struct store_opts){0}, NULL), 0);
	return s;
}

static void check_keys(struct store *s, const char *wanted)
{
	for (char key = '1'; key <= '9'; key++) {
		struct fs_result res;

		ck_assert_int_eq(
		        store_read(s,
		                   &(struct fs_op){FS_OP_LOOKUP, .entry = {FS_ROOT_INO, {&key, 1}}},
		                   &res, NULL),
		        0);
		ck_assert_msg((res.err == 0) == (strchr(wanted, key) != NULL), "key %c: %d", key,
		              res.err);
	}
}

static struct node *node;

static void check_not_closing(uv_handle_t *handle, void *)
{
	ck_assert_msg(!uv_is_closing(handle), "the node has stopped within its own call");
}

static void on_fatal(void *failure, const struct rfs_err *err)
{
	*(struct rfs_err *)failure = *err;
	node_stop(node, NULL, NULL);
	uv_walk(uv_default_loop(), check_not_closing, NULL);
}

static struct rfs_err run_node_until_it_fails(const char *dir)
{
	struct config *config = mem_zalloc(sizeof(*config));
	struct rfs_err failure = {0};
	const struct node_opts opts = {
	        .config = config, .id = 1, .data_dir = dir, .on_fatal = on_fatal, .ctx = &failure};
	uv_loop_t *loop = uv_default_loop();

	config_single(config, dir, 0);
	ck_assert_msg(node_start(&node, loop, &opts, &failure) == 0, "%s", failure.msg);
	(void)uv_run(loop, UV_RUN_DEFAULT);
	ck_assert_int_eq(uv_loop_close(loop), 0);
	free(config);
	return failure;
}

START_TEST(test_a_node_applies_the_entries_before_an_invalid_command_and_then_names_it)
{
	char dir[256];
	struct rfs_err err;
	struct store *s;

	kit_temp_dir(dir);
	write_log(dir, "pp!", 0);
	err = run_node_until_it_fails(dir);
	ck_assert_msg(err.code == RFS_ECORRUPT && strstr(err.msg, "log entry 3: ") != NULL, "%s",
	              err.msg);
	s = open_store(dir);
	ck_assert_uint_eq(store_applied(s).index, 2);
	store_close(s);
	kit_remove_dir(dir);
}
END_TEST

/* Entry 1 is void, entry 2 is valid, and the decision about entry 5 is lost. The node ends at entry 7. */
#define TENTATIVE_LOG "tt-+tp!"

/* With _i 1, the node had applied all valid commands before it restarted. */
START_TEST(test_a_node_skips_only_the_tentative_entries_that_were_declared_void)
{
	char dir[256];
	struct store *s;

	kit_temp_dir(dir);
	write_log(dir, TENTATIVE_LOG, _i == 1 ? 6 : 0);
	ck_assert_ptr_nonnull(strstr(run_node_until_it_fails(dir).msg, "log entry 7: "));
	s = open_store(dir);
	check_keys(s, "256");
	store_close(s);
	kit_remove_dir(dir);
}
END_TEST

START_TEST(test_the_offline_tools_skip_the_same_entries)
{
	char dir[256];
	struct store *s;
	struct wal *w;

	kit_temp_dir(dir);
	write_log(dir, TENTATIVE_LOG, 0);
	w = open_log(dir);
	s = open_store(dir);
	ck_assert_int_eq(replay_log(s, w, 6, &(struct rfs_err){0}), 0);
	check_keys(s, "256");
	store_close(s);
	wal_close(w);
	kit_remove_dir(dir);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("node_log");
	TCase *tc = tcase_create("node_log");

	tcase_set_timeout(tc, 60);
	tcase_add_test(tc,
	               test_a_node_applies_the_entries_before_an_invalid_command_and_then_names_it);
	tcase_add_loop_test(
	        tc, test_a_node_skips_only_the_tentative_entries_that_were_declared_void, 0, 2);
	tcase_add_test(tc, test_the_offline_tools_skip_the_same_entries);
	suite_add_tcase(s, tc);
	return kit_run(s);
}
