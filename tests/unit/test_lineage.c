/* Tests whether a node recognizes the state of another node as one of its own earlier states, and so can tell a lagging
 * node from a diverged one. */
#include "store_kit.h"
#include "../../src/replica/agreement/lineage.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/records/ancestry_record.h"
#include "../../src/store/snapshot.h"

/* A stub for the replica's core.c: a node whose log is empty, as after a compaction. */
struct core {
	struct kit kit;
	struct lineage_records records;
	struct lineage *lineage;
	struct raft *raft;
};

struct store *core_store(const struct core *c)
{
	return c->kit.s;
}

const struct outline *core_outline(const struct core *c)
{
	static const bool is_paused = false;
	static struct outline *latest;

	outline_free(latest);
	latest = outline_new(&c->kit.s, &is_paused);
	return latest;
}

raft_index core_applied(const struct core *c)
{
	return store_applied(c->kit.s).index;
}

const char *core_damage(const struct core *)
{
	return NULL;
}

bool core_is_witness(const struct core *)
{
	return false;
}

struct raft *core_raft(const struct core *c)
{
	return c->raft;
}

struct raft_status core_status(const struct core *c)
{
	return raft_get_status(c->raft);
}

struct wal *core_wal(const struct core *)
{
	return NULL;
}

const struct raft_conf *core_conf(const struct core *)
{
	static const struct raft_conf conf = {.voters = {1, 2}, .n_voters = 2};

	return &conf;
}

static struct core one, other;

/* Simulate a restart with an old protocol version: the node keeps its terms, and loses its ancestry. */
static void restart(struct core *c)
{
	ancestry_free(store_ancestry(c->kit.s));
	lineage_free(c->lineage);
	c->lineage = lineage_new(c, &c->records);
	lineage_note_store(c->lineage);
}

/* Apply `n` entries of `term`, each with the payload `command`. They do not change any file. */
static void apply(struct core *c, raft_term term, unsigned n, const char *command)
{
	for (unsigned i = 0; i < n; i++) {
		const struct raft_pos before = store_applied(c->kit.s);
		const struct raft_entry e = {.pos = {before.index + 1, term},
		                             .kind = RAFT_ENTRY_COMMAND,
		                             .data = command,
		                             .len = (uint32_t)strlen(command)};

		ck_assert_int_eq(store_apply(c->kit.s, e.pos, NULL, &c->kit.res, &c->kit.err), 0);
		lineage_note_applied(c->lineage, before, &e);
	}
}

static void open_node(struct core *c)
{
	const struct raft_opts opts = {.id = 1,
	                               .election_min_ms = 1,
	                               .election_max_ms = 1,
	                               .heartbeat_ms = 1,
	                               .append_bytes_max = 1,
	                               .inflight_msgs_max = 1};

	kit_open_memory(&c->kit);
	c->raft = raft_new(&opts, &(struct raft_recovered){0}, 0);
	restart(c);
	apply(c, 1, 10, "common");
}

static void close_node(struct core *c)
{
	lineage_free(c->lineage);
	raft_free(c->raft);
	store_close(c->kit.s);
}

static void setup(void)
{
	open_node(&one);
	open_node(&other);
}

static void teardown(void)
{
	close_node(&one);
	close_node(&other);
}

static enum lineage_result look_for_other(void)
{
	struct wire_fingerprint f;

	lineage_get_fingerprint(other.lineage, &f);
	return lineage_compare(one.lineage, &f);
}

START_TEST(test_a_node_that_is_behind_is_no_contradiction)
{
	apply(&one, 1, 5, "common");
	ck_assert_int_eq(look_for_other(), LINEAGE_SAME);
	apply(&one, 3, 2 * ANCESTRY_WINDOW, "later");
	ck_assert_int_eq(look_for_other(), LINEAGE_COVERED);
	for (raft_term term = 4; term < 4 + LINEAGE_TERMS_MAX; term++)
		apply(&one, term, 1, "later");
	ck_assert_int_eq(look_for_other(), LINEAGE_UNKNOWN);
}
END_TEST

START_TEST(test_a_node_that_is_ahead_is_no_contradiction)
{
	apply(&other, 2, 1, "later");
	ck_assert_int_eq(look_for_other(), LINEAGE_UNKNOWN);
}
END_TEST

START_TEST(test_another_digest_is_found)
{
	struct wire_fingerprint f;

	lineage_get_fingerprint(other.lineage, &f);
	f.digest++;
	ck_assert_int_eq(lineage_compare(one.lineage, &f), LINEAGE_OTHER);
}
END_TEST

START_TEST(test_a_longer_term_is_found_after_a_restart)
{
	apply(&other, 1, 1, "lost");
	apply(&one, 2, 50, "after the rollback");
	restart(&one);
	ck_assert_int_eq(look_for_other(), LINEAGE_OTHER);
}
END_TEST

START_TEST(test_a_shorter_term_is_found_after_a_restart)
{
	apply(&other, 2, 1, "after the rollback");
	apply(&one, 1, 50, "lost");
	restart(&one);
	ck_assert_int_eq(look_for_other(), LINEAGE_OTHER);
}
END_TEST

START_TEST(test_two_terms_with_one_number_are_told_apart)
{
	apply(&other, 2, 5, "lost");
	apply(&one, 2, 50, "after the rollback");
	restart(&one);
	ck_assert_int_eq(look_for_other(), LINEAGE_OTHER);
}
END_TEST

/* Two branches of a fork can use the same term number, so nodes give each term an id from its first command. A node
 * that has installed a Raft snapshot may have missed that command. */
START_TEST(test_a_node_that_has_missed_the_start_of_a_term_has_no_id_for_it)
{
	apply(&one, 2, 1, "first");
	apply(&one, 2, 5, "second");
	apply(&other, 2, 1, "first");
	other.records.n_terms = 0;
	restart(&other);
	apply(&other, 2, 5, "second");
	ck_assert_int_eq(look_for_other(), LINEAGE_SAME);
}
END_TEST

static void note_peer_at(raft_index index)
{
	one.records.peers[0] = (struct peer_record){.id = 2, .theirs.held = {index, 1}};
	one.records.n_peers = 1;
}

START_TEST(test_the_digests_near_an_absent_member_stay)
{
	note_peer_at(3);
	apply(&one, 1, 10 * ANCESTRY_WINDOW, "common");
	ck_assert_int_eq(look_for_other(), LINEAGE_SAME);
	ck_assert_uint_lt(store_ancestry(one.kit.s)->n, (size_t)3 * ANCESTRY_WINDOW);
}
END_TEST

START_TEST(test_a_snapshot_shows_a_fork_far_from_all_anchors)
{
	apply(&one, 1, 10 * ANCESTRY_WINDOW, "common");
	apply(&other, 1, 2 * ANCESTRY_WINDOW, "common");
	ck_assert_uint_eq(lineage_find_conflict(other.lineage, store_ancestry(one.kit.s)), 0);
	other.kit.pos = store_applied(other.kit.s);
	(void)kit_mkdir(&other.kit, FS_ROOT_INO, "lost");
	apply(&other, 1, 1000, "lost");
	ck_assert_int_eq(look_for_other(), LINEAGE_COVERED);
	ck_assert_uint_eq(lineage_find_conflict(other.lineage, store_ancestry(one.kit.s)),
	                  core_applied(&other));
}
END_TEST

static size_t count_saved_ancestors(struct store *s)
{
	struct ancestry loaded = {0};
	size_t n;

	store_save_events(s);
	ck_assert_int_eq(store_ancestry_load(s, &loaded), 0);
	for (n = 0; n < loaded.n; n++) {
		const struct ancestor *a = &loaded.at[n], *b = &store_ancestry(s)->at[n];

		if (a->pos.index != b->pos.index || a->pos.term != b->pos.term ||
		    a->digest != b->digest || a->entry_id != b->entry_id)
			ck_abort_msg("ancestor %zu differs", n);
	}
	ancestry_free(&loaded);
	return n;
}

START_TEST(test_the_records_follow_the_ancestry_through_its_thinning)
{
	one.kit.s->version = FEATURE_ANCESTRY - 1;
	ck_assert_uint_eq(count_saved_ancestors(one.kit.s), 0);
	one.kit.s->version = FEATURE_ANCESTRY;
	for (raft_term term = 2; term < 12; term++) {
		apply(&one, term, 5000, "later");
		ck_assert_uint_eq(count_saved_ancestors(one.kit.s), store_ancestry(one.kit.s)->n);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("lineage");
	TCase *t = tcase_create("lineage");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_a_node_that_is_behind_is_no_contradiction);
	tcase_add_test(t, test_a_node_that_is_ahead_is_no_contradiction);
	tcase_add_test(t, test_another_digest_is_found);
	tcase_add_test(t, test_a_longer_term_is_found_after_a_restart);
	tcase_add_test(t, test_a_shorter_term_is_found_after_a_restart);
	tcase_add_test(t, test_two_terms_with_one_number_are_told_apart);
	tcase_add_test(t, test_a_node_that_has_missed_the_start_of_a_term_has_no_id_for_it);
	tcase_add_test(t, test_the_digests_near_an_absent_member_stay);
	tcase_add_test(t, test_a_snapshot_shows_a_fork_far_from_all_anchors);
	tcase_add_test(t, test_the_records_follow_the_ancestry_through_its_thinning);
	suite_add_tcase(s, t);
	return kit_run(s);
}
