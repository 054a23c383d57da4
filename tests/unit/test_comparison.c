/* Tests how a rolled-back node treats the *reporter*: a peer that reported the rollback, but that is not a member
 * according to the node's own log. Also tests when a node believes a peer that reports a conflict. */
#include <check.h>
#include <stdlib.h>
#include "../../src/replica/agreement/comparison.h"
#include "../../src/replica/keyring.h"
#include "../../src/roster/roster.h"

enum { OWN = 1, REPORTER = 4 };

static struct lineage_records records;
static struct roster roster;
static struct comparison *cm;
static struct raft_abstention abstention;
static raft_id polled;
static uint64_t challenge;

/* Stubs for core.c and related files. They model a sole voter whose log was rolled back to entry 10. */
static const struct raft_conf conf = {.voters = {OWN}, .n_voters = 1};
static const struct replica_opts opts = {.protocol_version_max = FS_VERSION_MAX};

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters): stubs */
/* clang-format off */
static const struct roster *get_roster(void *ctx) { return &roster; }
static void fill(void *ctx, struct wire_comparison *m) {}
static const struct replica_keyring keyring = {.roster = get_roster};
static const struct replica_shell shell = {.keyring = &keyring};

const struct raft_conf *core_conf(const struct core *c) { return &conf; }
const struct replica_opts *core_opts(const struct core *c) { return &opts; }
const struct replica_shell *core_shell(const struct core *c) { return &shell; }
struct raft_status core_status(const struct core *c) { return (struct raft_status){.term = 2, .last = {10, 2}, .is_term_durable = true}; }
raft_id core_id(const struct core *c) { return OWN; }
raft_index core_applied(const struct core *c) { return 10; }
const char *core_damage(const struct core *c) { return NULL; }
uint64_t core_date_ns(const struct core *c) { return 0; }
uint64_t core_now_ms(const struct core *c) { return 1; }
bool core_is_diverged(const struct core *c) { return false; }
bool core_is_inactive(const struct core *c) { return false; }
void core_set_diverged(struct core *c, bool is_diverged) {}
const struct outline *core_outline(const struct core *c) { return NULL; }
struct raft *core_raft(const struct core *c) { return NULL; }
uint32_t core_version_of(const struct core *c, raft_id id) { return FS_VERSION_MAX; }
void core_send(const struct core *c, raft_id to, const struct wire_message *m) { polled = to; challenge = m->comparison->challenge; }
int core_step(struct core *c, struct raft_event ev) { abstention = ev.abstention; return 0; }
uint64_t outline_epoch(const struct outline *o) { return 0; }
uint32_t outline_version(const struct outline *o) { return FS_VERSION_MAX; }
raft_term raft_term_at(const struct raft *r, raft_index index) { return 0; }
bool raft_get_peer(const struct raft *r, raft_id id, struct raft_peer_status *st) { return false; }
void checking_repeat_soon(struct checking *ck) {}
struct lineage_records *lineage_file_records(struct lineage_file *lf) { return &records; }
void lineage_file_work(struct lineage_file *lf, bool is_urgent) {}
void lineage_file_require(struct lineage_file *lf) {}
bool lineage_file_is_pending(const struct lineage_file *lf) { return false; }
void lineage_get_fingerprint(const struct lineage *l, struct wire_fingerprint *f) {}
enum lineage_result lineage_compare(const struct lineage *l, const struct wire_fingerprint *f) { return LINEAGE_SAME; }
raft_index lineage_find_conflict(const struct lineage *l, const struct ancestry *snapshot) { return 0; }
/* clang-format on */
/* NOLINTEND(misc-unused-parameters) */

static void set_up(void)
{
	static struct roster_host hosts[] = {{.role = CERT_NODE, .node_id = OWN, .has_voted = true},
	                                     {.role = CERT_NODE, .node_id = REPORTER}};

	roster = (struct roster){.hosts = hosts, .n_hosts = 2};
	records = (struct lineage_records){
	        .peers = {{REPORTER, .ours = {.term = 3, .held = {20, 3}}}}, .n_peers = 1};
	polled = 0;
	log_set_level(LOG_LEVEL_OFF);
	cm = comparison_new(NULL, NULL, NULL, NULL, fill, NULL);
}

static void tear_down(void)
{
	comparison_free(cm);
}

START_TEST(test_the_node_polls_the_reporter_and_waits_for_it)
{
	comparison_work(cm, false, 0);
	ck_assert_uint_eq(polled, REPORTER);
	ck_assert_uint_eq(abstention.term, RAFT_TERM_NEVER);
}
END_TEST

START_TEST(test_only_the_report_of_a_removed_reporter_counts)
{
	roster.n_hosts = 1;
	comparison_work(cm, false, 0);
	ck_assert_uint_eq(polled, 0);
	ck_assert_uint_eq(abstention.term, 3);
	ck_assert_uint_eq(abstention.floor.index, 20);
}
END_TEST

START_TEST(test_a_reported_conflict_counts_once_the_peer_has_heard_from_this_node)
{
	struct wire_comparison m = {.challenge = 7, .differs_at = 5};

	comparison_begin(cm);
	comparison_receive(cm, REPORTER, 1, &m);
	ck_assert_uint_eq(records.peers[0].differs_at, 0);
	ck_assert(!comparison_admits(cm, REPORTER));
	m.echo = challenge;
	comparison_receive(cm, REPORTER, 1, &m);
	ck_assert_uint_eq(records.peers[0].differs_at, 5);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("comparison");
	TCase *c = tcase_create("comparison");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(c, set_up, tear_down);
	tcase_add_test(c, test_the_node_polls_the_reporter_and_waits_for_it);
	tcase_add_test(c, test_only_the_report_of_a_removed_reporter_counts);
	tcase_add_test(c, test_a_reported_conflict_counts_once_the_peer_has_heard_from_this_node);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
