/* The cache of read=local (src/client/local_cache.h), with replies that a node makes from a real store
 * (src/replica/clients/changed_objects.h). */
#include "../../src/client/cache.h"
#include "../../src/client/local_cache.h"
#include "../../src/replica/clients/changed_objects.h"
#include "rights_kit.h"

#define ROOT FS_ROOT_INO

static struct changed_objects *node;
static struct client_core core;
static struct links links;
static struct requests requests;
static struct nearest nearest;
static struct local_cache lc;
static struct fs_caller caller;
static uint64_t clock_ms, dropped[64];
static size_t n_dropped;

static uint64_t now_ms(void *ctx)
{
	(void)ctx;
	return clock_ms;
}

static uint64_t exact_us(void *ctx)
{
	return now_ms(ctx) * 1000;
}

static void on_drop(void *ctx, uint64_t object, bool is_revoked)
{
	(void)ctx;
	ck_assert(!is_revoked);
	dropped[n_dropped++ % 64] = object;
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
	clock_ms = 1000000;
	core = (struct client_core){.shell = {.now_ms = now_ms, .exact_us = exact_us},
	                            .scheduled = true};
	requests = (struct requests){.core = &core, .links = &links};
	lc = (struct local_cache){&core, &requests, &nearest, cache_new(1u << 20),
	                          .on_drop = on_drop};
	node = changed_objects_new();
	changed_objects_note_request(node, k.s, clock_ms);
	OK(put("dir/a", "1"));
	OK(put("dir/b", "2"));
	OK(put("secret/key", "3"));
}

static void teardown(void)
{
	req_drop_all(&requests);
	cache_free(lc.cache);
	changed_objects_free(node);
	kit_close(&k);
}

/* ---- the node ---- */

static void record(const struct fs_op *op)
{
	const struct raft_entry e = {.pos = {k.pos.index + 1, 1}, .kind = RAFT_ENTRY_COMMAND};

	changed_objects_add(node, k.s, &e, &(struct store_cmd){.op = op}, clock_ms);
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

/* The reply to `op`, if the node believes that the client knows the state at `after`. */
static struct wire_reply reply_to(const struct fs_op *op, uint64_t after)
{
	struct wire_reply reply = {0};

	OK(store_read_as(k.s, caller, op, &reply.result, NULL));
	changed_objects_grant(node, k.s, caller, op, &reply);
	changed_objects_list(node, k.s, caller, after, &reply);
	return reply;
}

/* ---- the client ---- */

static void receive(struct fs_op op, const struct wire_reply *reply)
{
	n_dropped = 0;
	local_cache_take_reply(&lc, &(struct client_req){.op = &op, .may_cache = true}, reply);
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

/* Returns whether the client has sent a poll. */
static bool send_poll(void)
{
	local_cache_work(&lc);
	if (requests.by_id == NULL)
		return false;
	req_drop(requests.by_id);
	return true;
}

static void answer_poll(void)
{
	const struct wire_reply reply =
	        reply_to(&(struct fs_op){FS_OP_GETATTR, .ino = ROOT}, lc.index);

	n_dropped = 0;
	local_cache_take_reply(&lc, NULL, &reply);
	local_cache_poll_ended(&lc, 0);
}

static void poll_node(void)
{
	clock_ms += LOCAL_CACHE_POLL_MS;
	ck_assert(send_poll());
	answer_poll();
}

static void fill(struct fs_op op)
{
	overwrite("other"); /* the node has missed the entries of the test's other helpers */
	(void)hits(op);
	read_from_node(op);
	poll_node();
	ck_assert(hits(op));
}

static uint64_t name_object(const char *dir, const char *name)
{
	const struct fs_op op = lookup(dir, name);

	return object_of_name(op.entry.parent, op.entry.name);
}

/* ---- one state ---- */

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
	ck_assert_uint_eq(nearest.index_seen, k.pos.index);
}
END_TEST

START_TEST(test_void_entries_and_decisions_drop_nothing)
{
	struct raft_entry e = {.kind = _i == 0 ? RAFT_ENTRY_TENTATIVE : RAFT_ENTRY_DECISION};

	fill(lookup("dir", "a"));
	k.pos.index++;
	e.pos = k.pos;
	changed_objects_add(node, k.s, &e, NULL, clock_ms);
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
	reply = reply_to(&op,
	                 _i == 0 ? lc.index + 1 : 1); /* a lost reply; a list that is too old */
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
	poll_node();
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
	poll_node();
	ck_assert(hits(lookup("dir", "a")));
	nearest.index_seen++; /* as after a handover */
	ck_assert(!hits(lookup("dir", "a")));
}
END_TEST

/* ---- age ---- */

START_TEST(test_the_age_counts_from_sending_the_poll)
{
	const struct fs_op op = lookup("dir", "a");

	fill(op);
	clock_ms += LOCAL_CACHE_POLL_MS - 1;
	ck_assert(!send_poll());
	clock_ms++;
	ck_assert(send_poll());
	clock_ms += LOCAL_CACHE_FRESH_MS - LOCAL_CACHE_POLL_MS - 1;
	ck_assert(hits(op) && !send_poll());
	clock_ms++;
	ck_assert(!hits(op));
	answer_poll();
	ck_assert(send_poll());
	clock_ms += LOCAL_CACHE_POLL_MS - 1;
	ck_assert(hits(op));
	clock_ms++;
	ck_assert(!hits(op));
}
END_TEST

START_TEST(test_an_unused_cache_sends_no_polls_and_keeps_its_contents)
{
	const struct fs_op op = lookup("dir", "a");

	fill(op);
	for (unsigned ms = LOCAL_CACHE_POLL_MS; ms < LOCAL_CACHE_IDLE_MS; ms += LOCAL_CACHE_POLL_MS)
		poll_node();
	clock_ms += 3 * LOCAL_CACHE_POLL_MS;
	ck_assert(!send_poll() && local_cache_due(&lc) == CLIENT_NEVER);
	ck_assert(!hits(op));
	poll_node();
	ck_assert(hits(op));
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
	clock_ms += CHANGED_OBJECTS_IDLE_MS + 1;
	overwrite("dir/a");
	changed_objects_note_request(node, k.s, clock_ms);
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
	poll_node();
	ck_assert_uint_eq(n_dropped, 0);
	overwrite("dir/new");
	poll_node();
	ck_assert(was_dropped(name_object("dir", "new")) && hits(lookup("dir", "a")));
	overwrite("hidden"); /* the mount sees some names of the root */
	poll_node();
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
	poll_node();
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
	poll_node();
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
	tcase_add_test(c, test_an_overtaken_reply_is_not_cached);
	tcase_add_test(c, test_a_reported_change_stops_the_cache_until_it_has_the_change);
	tcase_add_test(c, test_the_age_counts_from_sending_the_poll);
	tcase_add_test(c, test_an_unused_cache_sends_no_polls_and_keeps_its_contents);
	tcase_add_test(c, test_a_node_sends_no_list_that_is_incomplete);
	tcase_add_test(c, test_a_name_in_a_future_directory_is_not_cached);
	tcase_add_test(c, test_a_list_has_nothing_of_closed_directories);
	tcase_add_test(c, test_a_change_of_rights_drops_everything);
	tcase_add_test(c, test_a_removed_directory_drops_its_names_for_a_limited_mount);
	suite_add_tcase(s, c);
	return kit_run(s);
}
