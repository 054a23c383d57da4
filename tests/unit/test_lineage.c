/* Tests whether a node recognizes the state of another node as one of its own earlier states, and so can tell a lagging
 * node from a diverged one. */
#include "store_kit.h"
#include "../../src/replica/agreement/digests.h"
#include "../../src/replica/agreement/lineage.h"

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

const char *core_damage(const struct core *c)
{
	(void)c;
	return NULL;
}

bool core_is_witness(const struct core *c)
{
	(void)c;
	return false;
}

struct raft *core_raft(const struct core *c)
{
	return c->raft;
}

static struct core one, other;

/* Simulate a restart: the node keeps what it has saved about its earlier states, and loses the checksums of the latest
 * ones. */
static void restart(struct core *c)
{
	lineage_free(c->lineage);
	c->lineage = lineage_new(c, &c->records);
	(void)lineage_note_store(c->lineage);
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
	apply(&one, 3, DIGESTS_MAX, "later");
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

START_TEST(test_a_pinned_digest_outlasts_a_restart)
{
	struct peer_record *peer = &one.records.peers[one.records.n_peers++];
	struct wire_fingerprint f;

	lineage_get_fingerprint(other.lineage, &f);
	ck_assert(lineage_pin_digest(one.lineage, peer, f.pos.index));
	apply(&one, 1, 5, "common");
	restart(&one);
	ck_assert(!lineage_pin_digest(one.lineage, peer, f.pos.index + 1));
	ck_assert_int_eq(lineage_compare_peer(one.lineage, peer, &f), LINEAGE_SAME);
	f.digest++;
	ck_assert_int_eq(lineage_compare_peer(one.lineage, peer, &f), LINEAGE_OTHER);
	f.pos.index++;
	ck_assert_int_eq(lineage_compare_peer(one.lineage, peer, &f), LINEAGE_COVERED);
}
END_TEST

START_TEST(test_the_pin_of_a_state_that_a_crash_has_undone_proves_nothing)
{
	struct peer_record *peer = &one.records.peers[one.records.n_peers++];
	const struct wire_fingerprint undone = {.pos = {12, 1}, .digest = 77};

	peer->pin = (struct pinned_digest){undone.pos.index, undone.digest};
	ck_assert(lineage_note_store(one.lineage));
	ck_assert_int_eq(lineage_compare_peer(one.lineage, peer, &undone), LINEAGE_UNKNOWN);
	apply(&one, 1, 5, "common");
	restart(&one);
	ck_assert_int_eq(lineage_compare_peer(one.lineage, peer, &undone), LINEAGE_OTHER);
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
	tcase_add_test(t, test_a_pinned_digest_outlasts_a_restart);
	tcase_add_test(t, test_the_pin_of_a_state_that_a_crash_has_undone_proves_nothing);
	suite_add_tcase(s, t);
	return kit_run(s);
}
