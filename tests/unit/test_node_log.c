/* Tests a node whose log has correct checksums, but contains a command that cannot be decoded. */
#include "store_kit.h"

#include <uv.h>
#include "../../src/node/node.h"
#include "../../src/wal/wal.h"
#include "../../src/wire/codec.h"

/* Entries 1 and 2 are puts, and entry 3 is invalid. */
static void write_log(const char *dir)
{
	const struct wal_opts opts = {
	        .identity = {.cluster = "local", .node_id = 1, .incarnation = 1},
	        .segment_bytes = 65536};
	const struct fs_op put = {FS_OP_PUT, .put = {FS_STR("key"), "x", 1}};
	struct wal_recovered recovered;
	struct rfs_err err = {0};
	struct buf command = {0};
	struct wal *w;

	wire_put_command(&command, &(struct store_cmd){.op = &put});
	ck_assert_msg(wal_open(&w, dir, &opts, &recovered, &err) == 0, "%s", err.msg);
	wal_set_state(w, 1, 1, 1);
	for (raft_index i = 1; i <= 3; i++) {
		const struct raft_entry e = {.pos = {i, 1},
		                             .kind = RAFT_ENTRY_COMMAND,
		                             .data = command.data,
		                             .len = (uint32_t)command.len - (i == 3)};

		wal_append(w, &e, 1, 1);
	}
	wal_close(w);
	buf_free(&command);
}

static void on_fatal(void *failure, const struct rfs_err *err)
{
	*(struct rfs_err *)failure = *err;
	uv_stop(uv_default_loop());
}

static struct rfs_err run_node_until_it_fails(const char *dir)
{
	struct config *config = mem_zalloc(sizeof(*config));
	struct rfs_err failure = {0};
	const struct node_opts opts = {
	        .config = config, .id = 1, .data_dir = dir, .on_fatal = on_fatal, .ctx = &failure};
	struct node *n;
	uv_loop_t *loop = uv_default_loop();

	config_single(config, dir, 0);
	ck_assert_msg(node_start(&n, loop, &opts, &failure) == 0, "%s", failure.msg);
	(void)uv_run(loop, UV_RUN_DEFAULT);
	node_stop(n, NULL, NULL);
	(void)uv_run(loop, UV_RUN_DEFAULT);
	ck_assert_int_eq(uv_loop_close(loop), 0);
	free(config);
	return failure;
}

START_TEST(test_a_node_applies_the_entries_before_an_invalid_command_and_then_names_it)
{
	char dir[256], path[512];
	struct rfs_err err;
	struct store *s;

	kit_temp_dir(dir);
	(void)snprintf(path, sizeof(path), "%s/wal", dir);
	write_log(path);
	err = run_node_until_it_fails(dir);
	ck_assert_msg(err.code == RFS_ECORRUPT && strstr(err.msg, "log entry 3: ") != NULL, "%s",
	              err.msg);
	(void)snprintf(path, sizeof(path), "%s/store", dir);
	ck_assert_int_eq(store_open(&s, path, &(struct store_opts){0}, &err), 0);
	ck_assert_uint_eq(store_applied(s).index, 2);
	store_close(s);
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
	suite_add_tcase(s, tc);
	return kit_run(s);
}
