/* Tests the client's cache for the mount option read=local (src/client/caches/local_cache.h). The replies come from the real
 * node code (src/replica/clients/changed_objects.h) and a real store. */
#include "../../src/client/caches/cache.h"
#include "../../src/client/caches/local_cache.h"
#include "../../src/replica/clients/changed_objects.h"
#include "rights_kit.h"

#define ROOT FS_ROOT_INO

static struct changed_objects node;
static struct client_core core;
static struct nearest nearest;
static struct local_cache lc;
static struct fs_caller caller;
static uint64_t clock_us, reply_delay_us;
static uint64_t dropped[64]; /* the cached objects that the last reply has invalidated */
static size_t n_dropped;

static uint64_t exact_us(void *)
{
	return clock_us;
}

static bool was_dropped(uint64_t object)
{
	for (size_t i = 0; i < n_dropped; i++)
		if (dropped[i] == object)
			return true;
	return false;
}

static void setup(void)
{
	open_as_admin();
	clock_us = 1000000000;
	core = (struct client_core){.shell.exact_us = exact_us};
	lc = (struct local_cache){&core, &nearest, .cache = cache_new(1u << 20)};
	changed_objects_note_request(&node, k.s, clock_us / 1000);
	OK(put("dir/a", "1"));
	OK(put("dir/b", "2"));
	OK(put("secret/key", "3"));
}

static void teardown(void)
{
	cache_free(lc.cache);
	changed_objects_clear(&node);
	kit_close(&k);
}

/* ---- the node ---- */

static void record(const struct fs_op *op)
{
	const struct raft_entry e = {.pos = {k.pos.index + 1, 1}, .kind = RAFT_ENTRY_COMMAND};

	changed_objects_add(&node, k.s, &e, &(struct store_cmd){.op = op}, clock_us / 1000);
}

static int change(const struct fs_op *op)
{
	record(op);
	return run(op);
}

static void overwrite(const char *path)
{
	OK(change(&(struct fs_op){FS_OP_PUT, .put = {kit_str(path), "new", 3}}));
}

/* Returns the node's reply to `op`. It lists what has changed after the log index `after`, so that the client can
 * invalidate it. */
static struct wire_reply reply_to(const struct fs_op *op, uint64_t after)
{
	struct wire_reply reply = {0};

	OK(store_read_as(k.s, caller, op, &reply.result, NULL));
	changed_objects_grant(&node, k.s, caller, op, &reply);
	changed_objects_list(&node, k.s, caller, after, &reply);
	return reply;
}

/* ---- the client ---- */

static void receive(struct fs_op op, const struct wire_reply *reply)
{
	const struct client_req r = {.op = &op, .may_cache = true, .first_sent_us = clock_us};
	struct reader list = reader_of(reply->changed.objects, reply->changed.objects_len);

	n_dropped = 0;
	if (reply->changed.after == 0 || reply->changed.after > lc.index)
		dropped[n_dropped++] = OBJECT_ALL;
	while (reader_left(&list) > 0 && n_dropped < 64)
		dropped[n_dropped++] = reader_u64(&list);
	clock_us += reply_delay_us;
	local_cache_take_reply(&lc, &r, reply);
}

static struct fs_op lookup(const char *dir, const char *name)
{
	return (struct fs_op){FS_OP_LOOKUP,
	                      .entry = {dir != NULL ? ino_of(dir) : ROOT, kit_str(name)}};
}

static bool hits(struct fs_op op)
{
	return local_cache_answer(&lc, &op, &(struct fs_result){0});
}

static void read_from_node(struct fs_op op)
{
	const struct wire_reply reply = reply_to(&op, lc.index);

	receive(op, &reply);
}

static void ask_node(void)
{
	read_from_node((struct fs_op){FS_OP_GETATTR, .ino = ROOT});
}

static void fill(struct fs_op op)
{
	/* The cache can only be filled if the node's reply lists the recent changes. The node sends that list only if
	 * record() has seen the newest log entry. Other test helpers bypass record(), so first make a change that calls
	 * it. */
	overwrite("other");
	read_from_node(op);
	ck_assert(hits(op));
}

static uint64_t name_object(const char *dir, const char *name)
{
	const struct fs_op op = lookup(dir, name);

	return object_of_name(op.entry.parent, op.entry.name);
}

/* ---- the cache always shows a single state ---- */

START_TEST(test_any_reply_drops_exactly_what_has_changed)
{
	fill(lookup("dir", "a"));
	fill(lookup("dir", "b"));
	fill(lookup("dir", "absent"));
	overwrite("dir/a");
	overwrite("dir/absent");
	ck_assert(hits(lookup("dir", "a")) && hits(lookup("dir", "absent")));
	read_from_node(lookup(NULL, "secret"));
	ck_assert(!hits(lookup("dir", "a")) && !hits(lookup("dir", "absent")));
	ck_assert(hits(lookup("dir", "b")));
	ck_assert(was_dropped(ino_of("dir/a")) && was_dropped(name_object("dir", "absent")));
}
END_TEST

START_TEST(test_void_entries_and_decisions_drop_nothing)
{
	struct raft_entry e = {.kind = _i == 0 ? RAFT_ENTRY_TENTATIVE : RAFT_ENTRY_DECISION};

	fill(lookup("dir", "a"));
	k.pos.index++;
	e.pos = k.pos;
	changed_objects_add(&node, k.s, &e, NULL, clock_us / 1000);
	ck_assert_int_eq(store_apply(k.s, k.pos, NULL, &k.res, &k.err), 0);
	read_from_node(lookup(NULL, "secret"));
	ck_assert_uint_eq(lc.index, k.pos.index);
	ck_assert(hits(lookup("dir", "a")));
}
END_TEST

START_TEST(test_a_reply_after_a_gap_drops_everything)
{
	const struct fs_op op = lookup("dir", "b");
	struct wire_reply reply;

	fill(lookup("dir", "a"));
	overwrite("dir/a");
	overwrite("other");
	/* Two kinds of gap: with _i == 0, an earlier reply was lost. Otherwise the node's list of changes does not
	 * reach back far enough. */
	reply = reply_to(&op, _i == 0 ? lc.index + 1 : 1);
	receive(op, &reply);
	ck_assert(was_dropped(OBJECT_ALL) && !hits(lookup("dir", "a")) && hits(op));
}
END_TEST

START_TEST(test_an_overtaken_reply_is_not_cached)
{
	const struct fs_op op = lookup("dir", "absent");
	struct wire_reply old;

	fill(lookup("dir", "a"));
	old = reply_to(&op, lc.index);
	overwrite("dir/absent");
	ask_node();
	receive(op, &old);
	ck_assert(old.grant.result && !hits(op));
}
END_TEST

START_TEST(test_a_reported_change_stops_the_cache_until_it_has_the_change)
{
	struct wire_event e = {0};

	fill(lookup("dir", "a"));
	overwrite("other");
	e.index = k.pos.index;
	local_cache_note_events(&lc, &(struct wire_events){.events = &e, .n = 1});
	ck_assert(!hits(lookup("dir", "a")));
	ask_node();
	ck_assert(hits(lookup("dir", "a")));
	/* The client knows of a newer state than its cache has, as after a mount was handed over to a new process. */
	nearest.index_seen = lc.index + 1;
	ck_assert(!hits(lookup("dir", "a")));
}
END_TEST

START_TEST(test_the_reply_to_a_change_grants_its_inode_unless_it_is_a_repetition)
{
	const struct fs_op read = lookup("dir", "a"), op = {FS_OP_SETATTR, .ino = ino_of("dir/a"),
	                                                    .attr.valid = FS_SET_MTIME_NOW};
	struct wire_reply reply = {0};

	fill(read);
	OK(change(&op));
	reply.result = k.res;
	if (_i == 1)
		overwrite("dir/a");
	changed_objects_grant_changed(&node, k.s, caller, op.ino, &reply);
	changed_objects_list(&node, k.s, caller, lc.index, &reply);
	receive(op, &reply);
	ck_assert(was_dropped(op.ino) && hits(read) == (_i == 0));
}
END_TEST

/* ---- expiry of the cache ---- */

START_TEST(test_the_cache_answers_only_for_a_moment_after_a_reply_and_keeps_its_contents)
{
	const struct fs_op op = lookup("dir", "a");

	fill(op);
	clock_us += LOCAL_CACHE_FRESH_US - 1;
	ck_assert(hits(op));
	clock_us++;
	ck_assert(!hits(op));
	ask_node();
	ck_assert(hits(op));
}
END_TEST

START_TEST(test_a_reply_that_has_waited_does_not_let_the_cache_answer)
{
	const struct fs_op op = lookup("dir", "a");

	fill(op);
	reply_delay_us = LOCAL_CACHE_REPLY_US_MAX;
	ask_node();
	ck_assert(!hits(op));
}
END_TEST

/* ---- the node's limits ---- */

static bool has_list_after(uint64_t after)
{
	return reply_to(&(struct fs_op){FS_OP_GETATTR, .ino = ROOT}, after).changed.after != 0;
}

START_TEST(test_a_node_sends_no_list_that_is_incomplete)
{
	uint64_t first;

	overwrite("dir/a");
	first = k.pos.index;
	for (unsigned i = 0; i < CHANGED_OBJECTS_LISTED_MAX + 1; i++)
		overwrite("dir/a");
	ck_assert(!has_list_after(first) && has_list_after(first + 1));
	OK(put("dir/b", "as from a snapshot"));
	ck_assert(!has_list_after(k.pos.index - 1));
	overwrite("dir/a");
	ck_assert(!has_list_after(k.pos.index - 2) && has_list_after(k.pos.index - 1));
	clock_us += 1000ull * (CHANGED_OBJECTS_IDLE_MS + 1);
	overwrite("dir/a");
	changed_objects_note_request(&node, k.s, clock_us / 1000);
	ck_assert(!has_list_after(k.pos.index - 1));
}
END_TEST

START_TEST(test_a_name_in_a_future_directory_is_not_cached)
{
	const struct fs_op op = {FS_OP_LOOKUP, .entry = {1000, FS_STR("a")}};

	ck_assert(!reply_to(&op, 0).grant.result);
}
END_TEST

/* ---- rights ---- */

static void limit_to_dir(void)
{
	OK(revoke_from(ACCESS_EVERYONE, ""));
	OK(grant("web", ACCESS_READ, "dir"));
	caller = (struct fs_caller){id_of("web"), true};
	fill(lookup("dir", "a"));
}

START_TEST(test_a_list_has_nothing_of_closed_directories)
{
	limit_to_dir();
	overwrite("secret/key");
	overwrite("secret/new");
	ask_node();
	ck_assert_uint_eq(n_dropped, 0);
	overwrite("dir/new");
	ask_node();
	ck_assert(was_dropped(name_object("dir", "new")) && hits(lookup("dir", "a")));
	/* Create a name in the root that the mount may not see. The node must not reveal it, so it invalidates the
	 * whole cache. */
	overwrite("hidden");
	ask_node();
	ck_assert(n_dropped == 1 && was_dropped(OBJECT_ALL));
}
END_TEST

START_TEST(test_a_change_of_rights_drops_everything)
{
	const struct fs_op op = {FS_OP_ACCESS_SET,
	                         .access = {FS_STR("dir"), FS_ACCESS_REVOKE, ACCESS_NONE,
	                                    id_of("web"), FS_STR("web")}};

	limit_to_dir();
	OK(change(&op));
	ask_node();
	read_from_node(lookup("dir", "a"));
	ck_assert(!hits(lookup("dir", "a")));
}
END_TEST

START_TEST(test_a_removed_directory_drops_its_names_for_a_limited_mount)
{
	const struct fs_op op = {FS_OP_DELETE, FS_F_RECURSIVE, .path = FS_STR("dir/sub")};
	struct fs_op name;

	OK(put("dir/sub/file", "4"));
	limit_to_dir();
	name = lookup("dir/sub", "file");
	fill(name);
	OK(change(&op));
	ask_node();
	ck_assert(was_dropped(OBJECT_ALL) && !hits(name));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("local_cache");
	TCase *c = tcase_create("local_cache");

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_set_timeout(c, 60);
	tcase_add_test(c, test_any_reply_drops_exactly_what_has_changed);
	tcase_add_loop_test(c, test_void_entries_and_decisions_drop_nothing, 0, 2);
	tcase_add_loop_test(c, test_a_reply_after_a_gap_drops_everything, 0, 2);
	tcase_add_loop_test(
	        c, test_the_reply_to_a_change_grants_its_inode_unless_it_is_a_repetition, 0, 2);
	tcase_add_test(c, test_an_overtaken_reply_is_not_cached);
	tcase_add_test(c, test_a_reported_change_stops_the_cache_until_it_has_the_change);
	tcase_add_test(
	        c, test_the_cache_answers_only_for_a_moment_after_a_reply_and_keeps_its_contents);
	tcase_add_test(c, test_a_reply_that_has_waited_does_not_let_the_cache_answer);
	tcase_add_test(c, test_a_node_sends_no_list_that_is_incomplete);
	tcase_add_test(c, test_a_name_in_a_future_directory_is_not_cached);
	tcase_add_test(c, test_a_list_has_nothing_of_closed_directories);
	tcase_add_test(c, test_a_change_of_rights_drops_everything);
	tcase_add_test(c, test_a_removed_directory_drops_its_names_for_a_limited_mount);
	suite_add_tcase(s, c);
	return kit_run(s);
}
