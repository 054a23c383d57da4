/* The words that releases print for each state, and that scripts compare (docs/reference/errors.md). Add lines, but never
 * change or remove one. tests/e2e/lib/interface_states.py checks the common states with real nodes. */
#include <check.h>
#include <errno.h>
#include <sys/stat.h>
#include "../../src/client/health/view.h"
#include "../../src/client/services/watch.h"
#include "../../src/model/access.h"
#include "../../src/raft/raft.h"
#include "../../src/cluster/mount_list.h"
#include "../../src/raftctl/core/signs.h"
#include "../../src/doctor/report/report.h"
#include "../../src/cluster/dirs.h"
#include "../../src/history/reading/groups.h"
#include "../../src/sync/summary.h"

#define NODES 3u

static struct survey survey;

/* Make a survey in which all nodes work, and node 1 leads. Returns the report of node 3. */
static struct wire_health *reset_survey(void)
{
	survey = (struct survey){.n = NODES, .answered = true};
	for (raft_id id = 1; id <= NODES; id++) {
		struct survey_node *n = &survey.nodes[id - 1];
		struct wire_health *report = &n->status.reports[0];

		n->at.id = id;
		n->reachable = true;
		n->status = (struct wire_status){.node_id = id,
		                                 .term = 1,
		                                 .leader_id = 1,
		                                 .n_members = NODES,
		                                 .n_reports = 1,
		                                 .protocol_version = FS_VERSION_MAX};
		*report = (struct wire_health){.id = id, .term = 1, .leader_id = 1};
		for (raft_id peer = 1; peer <= NODES; peer++) {
			n->status.members[peer - 1] = (struct wire_member){.id = peer, .up = true};
			if (peer != id)
				report->contacts[report->n_contacts++] =
				        (struct wire_contact){.id = peer, .is_linked = true};
		}
	}
	return &survey.nodes[2].status.reports[0];
}

static const char *health_of_node_3(void)
{
	return node_health_name(view_health_of(&survey, 3));
}

START_TEST(test_each_fault_of_a_node_that_answers_keeps_its_health)
{
	reset_survey();
	ck_assert_str_eq(health_of_node_3(), "ok");
	survey.nodes[0].status.reports[0].contacts[1].lags = true;
	ck_assert_str_eq(health_of_node_3(), "catching up");
	reset_survey()->n_contacts = 0;
	ck_assert_str_eq(health_of_node_3(), "cut off");
	reset_survey()->disk_hangs = true;
	ck_assert_str_eq(health_of_node_3(), "disk hangs");
	reset_survey()->room = WIRE_ROOM_NONE;
	ck_assert_str_eq(health_of_node_3(), "disk full");
	reset_survey()->is_damaged = true;
	ck_assert_str_eq(health_of_node_3(), "damaged");
	reset_survey()->is_diverged = true;
	ck_assert_str_eq(health_of_node_3(), "diverged");
	reset_survey()->is_rolled_back = true;
	ck_assert_str_eq(health_of_node_3(), "rolled back");
}
END_TEST

START_TEST(test_each_case_of_a_node_that_does_not_answer_keeps_its_health)
{
	reset_survey();
	survey.nodes[2].reachable = false;
	survey.nodes[2].err.code = -ETIMEDOUT;
	ck_assert_str_eq(health_of_node_3(), "ok");
	survey.nodes[0].status.reports[0].n_contacts = 1; /* only node 2 still reaches node 3 */
	ck_assert_str_eq(health_of_node_3(), "cut off");
	survey.nodes[1].status.reports[0].n_contacts = 1;
	ck_assert_str_eq(health_of_node_3(), "down");
	survey.nodes[2].err.code = RFS_EIDENTITY;
	ck_assert_str_eq(health_of_node_3(), "unreachable");
}
END_TEST

START_TEST(test_each_state_of_a_mount_keeps_its_word)
{
	static const struct {
		struct wire_mount mount;
		const char *word;
	} states[] = {
	        {{.state = WIRE_MOUNT_OK}, "ok"},
	        {{.state = WIRE_MOUNT_STALE}, "stale"},
	        {{.state = WIRE_MOUNT_NO_LEADER}, "no leader"},
	        {{.state = WIRE_MOUNT_UNMOUNTED}, "unmounted"},
	        {{.state = WIRE_MOUNT_LOST}, "lost"},
	        {{.state = WIRE_MOUNT_UNKNOWN}, "unknown"},
	};

	for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
		ck_assert_str_eq(mount_state_name(&states[i].mount), states[i].word);
}
END_TEST

static void expect_result(enum finding_result result, const char *word)
{
	struct report report = {0};
	json_t *all, *finding;

	report_add(&report, result, "text");
	all = report_to_json(&report);
	finding = json_array_get(json_object_get(all, "findings"), 0);
	ck_assert_str_eq(json_string_value(json_object_get(finding, "result")), word);
	json_decref(all);
	report_clear(&report);
}

START_TEST(test_each_result_of_doctor_keeps_its_word)
{
	expect_result(FINDING_OK, "ok");
	expect_result(FINDING_SKIPPED, "skipped");
	expect_result(FINDING_WARNING, "warning");
	expect_result(FINDING_PROBLEM, "problem");
}
END_TEST

static const char *event_word(enum store_change_kind kind)
{
	return client_event_kind(&(struct wire_event){.kind = kind});
}

START_TEST(test_each_kind_of_change_keeps_its_word)
{
	ck_assert_str_eq(event_word(STORE_CHANGE_CREATE), "create");
	ck_assert_str_eq(event_word(STORE_CHANGE_MODIFY), "modify");
	ck_assert_str_eq(event_word(STORE_CHANGE_REMOVE), "remove");
	ck_assert_str_eq(event_word(STORE_CHANGE_RENAME), "rename");
	ck_assert_str_eq(event_word(STORE_CHANGE_RIGHTS), "rights");
	ck_assert_str_eq(event_word(STORE_CHANGE_SCRUB), "scrub");
	ck_assert_str_eq(history_verb_name(HISTORY_CREATED), "created");
	ck_assert_str_eq(history_verb_name(HISTORY_CHANGED), "changed");
	ck_assert_str_eq(history_verb_name(HISTORY_REMOVED), "removed");
	ck_assert_str_eq(history_verb_name(HISTORY_ATTRIBUTES), "attributes");
	ck_assert_str_eq(history_verb_name(HISTORY_RENAMED), "renamed");
	ck_assert_str_eq(history_verb_name(HISTORY_MOVED_AWAY), "renamed");
}
END_TEST

START_TEST(test_each_role_right_and_mode_keeps_its_word)
{
	ck_assert_str_eq(raft_role_name(RAFT_LEADER), "leader");
	ck_assert_str_eq(raft_role_name(RAFT_FOLLOWER), "follower");
	ck_assert_str_eq(raft_role_name(RAFT_CANDIDATE), "candidate");
	ck_assert_str_eq(raft_role_name(RAFT_PRE_CANDIDATE), "pre-candidate");
	ck_assert_str_eq(access_level_name(ACCESS_NONE), "none");
	ck_assert_str_eq(access_level_name(ACCESS_READ), "read");
	ck_assert_str_eq(access_level_name(ACCESS_WRITE), "write");
	ck_assert_str_eq(past_mode_name(PAST_INHERIT), "inherit");
	ck_assert_str_eq(past_mode_name(PAST_ON), "on");
	ck_assert_str_eq(past_mode_name(PAST_METADATA), "metadata");
	ck_assert_str_eq(past_mode_name(PAST_OFF), "off");
}
END_TEST

START_TEST(test_each_type_of_file_keeps_its_word)
{
	ck_assert_str_eq(file_type_name(S_IFREG), "file");
	ck_assert_str_eq(file_type_name(S_IFDIR), "directory");
	ck_assert_str_eq(file_type_name(S_IFLNK), "symlink");
	ck_assert_str_eq(file_type_name(S_IFIFO), "fifo");
	ck_assert_str_eq(file_type_name(S_IFSOCK), "socket");
	ck_assert_str_eq(file_type_name(S_IFCHR), "character device");
	ck_assert_str_eq(file_type_name(S_IFBLK), "block device");
}
END_TEST

START_TEST(test_each_cause_of_a_poor_link_keeps_its_word)
{
	ck_assert_str_eq(wire_link_fault_name(WIRE_LINK_DROPS_LARGE), "drops large packets");
	ck_assert_str_eq(wire_link_fault_name(WIRE_LINK_BREAKS), "keeps breaking");
	ck_assert_str_eq(wire_link_fault_name(WIRE_LINK_LOSES), "loses packets");
	ck_assert_str_eq(wire_link_fault_name(WIRE_LINK_SLOW), "too slow");
}
END_TEST

/* Check what `recover` and `takeover` report about a node whose status request ended with `code`. */
static void expect_seen(int code, bool has_accepted, const char *word)
{
	struct cluster closed = {0};
	const struct ctl ctl = {.cluster = &closed};
	json_t *others = json_array();

	reset_survey();
	survey.n = 1;
	survey.nodes[0].reachable = code == 0;
	survey.nodes[0].err.code = code;
	survey.nodes[0].has_accepted = has_accepted;
	signs_report(&ctl, &survey, 2, others);
	ck_assert_str_eq(json_string_value(json_object_get(json_array_get(others, 0), "seen")),
	                 word);
	json_decref(others);
}

START_TEST(test_each_finding_about_another_node_keeps_its_word)
{
	expect_seen(0, true, "answers");
	expect_seen(RFS_EIDENTITY, true, "rejects");
	expect_seen(-ETIMEDOUT, true, "stalls");
	expect_seen(-ECONNRESET, true, "hangs up");
	expect_seen(-ECONNREFUSED, false, "port closed");
	expect_seen(-ETIMEDOUT, false, "nothing");
}
END_TEST

/* tests/e2e/lib/interface_rollouts.py checks the other results with real hosts. */
START_TEST(test_a_forged_report_keeps_its_word)
{
	ck_assert_str_eq(sync_result_name(SYNC_HOST_FORGED), "forged");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("released_values");
	TCase *tc = tcase_create("1.0.0"), *since_1_1 = tcase_create("1.1.0");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_test(tc, test_each_fault_of_a_node_that_answers_keeps_its_health);
	tcase_add_test(tc, test_each_case_of_a_node_that_does_not_answer_keeps_its_health);
	tcase_add_test(tc, test_each_state_of_a_mount_keeps_its_word);
	tcase_add_test(tc, test_each_result_of_doctor_keeps_its_word);
	tcase_add_test(tc, test_each_kind_of_change_keeps_its_word);
	tcase_add_test(tc, test_each_role_right_and_mode_keeps_its_word);
	tcase_add_test(tc, test_each_type_of_file_keeps_its_word);
	suite_add_tcase(s, tc);
	tcase_add_test(since_1_1, test_each_cause_of_a_poor_link_keeps_its_word);
	tcase_add_test(since_1_1, test_each_finding_about_another_node_keeps_its_word);
	tcase_add_test(since_1_1, test_a_forged_report_keeps_its_word);
	suite_add_tcase(s, since_1_1);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
