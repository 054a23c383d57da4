/* Tests what `raftctl doctor` concludes from facts, and above all what it never advises. */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../src/base/mem.h"
#include "../../src/cluster/old_hosts.h"
#include "../../src/datadir/paths.h"
#include "../../src/doctor/diagnose/diagnose.h"
#include "../../src/doctor/gather/gather.h"
#include "../support/own_reports.h"

#define NODES                  3
#define SET_TEXT(field, value) (void)snprintf(field, sizeof(field), "%s", value)

static struct facts *f;
static struct node_facts *own;
static struct survey survey;
static struct report report;
static struct buf text;

/* Set the answers of the nodes. `states` has one character for each node; node 1 is on this host. 'L': the
 * node leads. '+': it has data. '0': it has no data. '-': it does not answer. 'c': it is stopped, but its
 * host is up. 'r': it refuses this host. 's': it accepts the connection, and then stalls. */
static void set_nodes(const char *states)
{
	const char *leader = strchr(states, 'L');
	struct wire_status st = {.term = 1,
	                         .n_members = NODES,
	                         .uptime_ms = 99000,
	                         .version = RAFTFS_VERSION,
	                         .protocol_version = FS_VERSION_MAX,
	                         .backup.enabled_s = 1,
	                         .leader_id = leader != NULL ? (raft_id)(leader - states) + 1 : 0};

	survey = (struct survey){.n = NODES};
	for (size_t i = 0; i < NODES; i++)
		st.members[i] = (struct wire_member){
		        .id = i + 1, .match = 9, .up = strchr("L+", states[i]) != NULL};
	for (size_t i = 0; i < NODES; i++) {
		struct survey_node *n = &survey.nodes[i];

		n->survey = &survey;
		n->at.id = st.node_id = i + 1;
		(void)snprintf(n->at.host, sizeof(n->at.host), "host%zu", i + 1);
		n->reachable = strchr("L+0", states[i]) != NULL;
		n->has_accepted = states[i] == 's';
		survey.answered |= n->reachable;
		st.last = st.commit = st.applied = states[i] == '0' ? 0 : 9;
		if (n->reachable)
			n->status = st;
		else
			n->err.code = states[i] == 'r'   ? RFS_EIDENTITY
			              : states[i] == 'c' ? -ECONNREFUSED
			                                 : -ETIMEDOUT;
	}
	own->lock.is_held = survey.nodes[0].reachable;
}

static void set_mount_status(const char *lines)
{
	char *status = mem_printf("version: " RAFTFS_VERSION "\n%s", lines);

	mount_status_parse(&f->mounts->status, status);
	free(status);
}

/* Set up the facts of a healthy host that `raftctl init` has created with systemd services. */
static void set_up(void)
{
	f = mem_zalloc(sizeof(*f));
	f->has_record = f->has_services = true;
	f->host = (struct host){.state = HOST_READY,
	                        .origin = "init",
	                        .id = 1,
	                        .address = "host1:7001",
	                        .data_dir = HOST_DEFAULT_DATA_DIR,
	                        .mount = HOST_DEFAULT_MOUNT};
	SET_TEXT(f->config_path, "/etc/raftfs/cluster.toml");
	SET_TEXT(f->cfg.tls.managed, "/var/lib/raftfs/tls");
	own = &f->nodes[f->n_nodes++];
	*own = (struct node_facts){
	        .at.id = 1,
	        .data_dir = "/data",
	        .user = 7,
	        .user_name = "raftfs",
	        .unit = {.name = "raftd@1.service", .state = "running", .at_boot = "enabled"}};
	f->mounts = mem_zalloc(sizeof(*f->mounts));
	f->n_mounts = 1;
	f->mounts->is_of_host = true;
	f->mounts->unit = (struct unit_facts){
	        .name = "raftfs@m.service", .state = "running", .at_boot = "enabled"};
	f->survey = &survey;
	set_mount_status("");
	set_nodes("+L+");
}

static void tear_down(void)
{
	facts_free(f);
	report_clear(&report);
	buf_free(&text);
}

static bool mentions(const struct advice *a, const char *words)
{
	bool is_found = a->command != NULL && strstr(a->command, words) != NULL;

	for (size_t i = 0; i < a->n_remarks && (a->command == NULL || a->is_elsewhere); i++)
		is_found |= strstr(a->remarks[i], words) != NULL;
	return is_found;
}

/* Each problem must come with steps that solve it. No step may be `raftctl status`, because that command advises
 * doctor, and the user would go in a circle. */
static void check_each_finding_has_a_way_out(void)
{
	for (size_t i = 0; i < report.n_findings; i++) {
		const struct finding *found = &report.findings[i];

		ck_assert_msg(found->n_steps > 0 || found->result < FINDING_WARNING,
		              "a finding without steps in:\n%.1500s", (const char *)text.data);
		for (size_t k = 0; k < found->n_steps; k++)
			ck_assert_msg(!mentions(&found->steps[k], "raftctl status"),
			              "status is advised in:\n%.1500s", (const char *)text.data);
	}
}

static void run(void)
{
	report_clear(&report);
	buf_clear(&text);
	survey_derive_reports(&survey);
	diagnose(f, &report);
	report_put_text(&report, &text);
	check_each_finding_has_a_way_out();
}

static bool says(const char *words)
{
	return strstr((const char *)text.data, words) != NULL;
}

/* Whether a finding with these words is a problem, and not only a warning. */
static bool is_problem(const char *words)
{
	for (size_t i = 0; i < report.n_findings; i++)
		if (report.findings[i].result == FINDING_PROBLEM &&
		    strstr(report.findings[i].text, words) != NULL)
			return true;
	return false;
}

/* Whether the report advises a command with these words, without any condition. */
static bool insists_on(const char *words)
{
	for (size_t i = 0; i < report.n_findings; i++) {
		for (size_t k = 0; k < report.findings[i].n_steps; k++) {
			const struct advice *a = &report.findings[i].steps[k];

			if (a->only_if.kind == IF_NONE && mentions(a, words))
				return true;
		}
	}
	return false;
}

/* Whether the report advises `command`, with an explanation that has this beginning. */
static bool explains(const char *command, const char *beginning)
{
	for (size_t i = 0; i < report.n_findings; i++) {
		for (size_t k = 0; k < report.findings[i].n_steps; k++) {
			const struct advice *a = &report.findings[i].steps[k];

			if (a->command != NULL && strcmp(a->command, command) == 0 &&
			    a->n_remarks > 0 && text_has_prefix(a->remarks[0], beginning))
				return true;
		}
	}
	return false;
}

#define ASSERT(condition)                                                                          \
	ck_assert_msg(condition, "%s in:\n%.1500s", #condition, (const char *)text.data)

static void expect_one_problem(const char *cause, const char *command)
{
	run();
	ASSERT(report.n_problems == 1 && says(cause) && says(command));
}

START_TEST(test_a_healthy_host_has_no_findings)
{
	run();
	ASSERT(report.n_problems == 0 && report.n_warnings == 0);
}
END_TEST

START_TEST(test_a_node_in_a_restart_loop_is_a_problem_although_its_process_exists)
{
	own->starts = 3;
	survey.nodes[0].status.uptime_ms = 100;
	expect_one_problem("exits after each start", "journalctl -n 30 -u raftd@1.service");
	set_nodes("cL+");
	own->lock.is_held = true;
	expect_one_problem("exits after each start", "journalctl");
	own->lock.failure = (struct rfs_err){-EIO, .msg = "fsync"};
	expect_one_problem("has failed: fsync", "dmesg");
	ASSERT(says("raftctl rebuild") && !insists_on("rebuild"));
	own->lock.failure.code = RFS_ECORRUPT;
	expect_one_problem("is damaged", "next: raftctl rebuild");
	/* Now the node is still starting, perhaps with repaired files, so doctor must not insist on a rebuild. */
	own->starts = 0;
	expect_one_problem("has failed", "raftctl rebuild");
	ASSERT(!insists_on("rebuild"));
	own->busy_port = 2379;
	expect_one_problem("is using its port 2379", "ss -ltnp");
	SET_TEXT(own->foreign_file, "/data/wal");
	expect_one_problem("is using its port 2379", "ss -ltnp");
	own->busy_port = 0;
	expect_one_problem("/data/wal does not belong to the user raftfs", "chown -R 7");
}
END_TEST

START_TEST(test_a_slow_restart_loop_is_a_warning)
{
	own->unit.restarts = 40;
	survey.nodes[0].status.uptime_ms = 20000;
	run();
	ASSERT(report.n_problems == 0 && says("restarts by systemd: 40"));
}
END_TEST

START_TEST(test_a_new_address_hides_its_effects_and_needs_no_rebuild)
{
	set_nodes("---");
	set_mount_status("stale: since 1\n");
	own->lacks_address = true;
	expect_one_problem("no longer has the address", "raftctl move");
	ASSERT(report.n_warnings == 0 && !says("rebuild") && !says("recover"));
}
END_TEST

START_TEST(test_a_running_command_gets_no_advice_but_to_wait)
{
	f->host.state = HOST_UNFINISHED;
	SET_TEXT(f->host.origin, "join host2:7001");
	f->origin = host_origin_of(&f->host);
	expect_one_problem("was interrupted", "next: raftctl join host2:7001 TOKEN");
	f->is_revoked = true;
	expect_one_problem("was interrupted", "next: raftctl leave");
	f->is_revoked = false;
	f->is_being_changed = true;
	expect_one_problem("is still running", "next: raftctl doctor");
	f->host.state = HOST_READY;
	run();
	ASSERT(report.n_problems == 0);
	set_nodes("0L+");
	expect_one_problem("another raftctl", "next: raftctl doctor");
	ASSERT(!says("rebuild"));
}
END_TEST

START_TEST(test_a_removed_host_rejoins_only_with_proof)
{
	set_nodes("+rr");
	expect_one_problem("reject this host", "raftctl rejoin");
	ASSERT(!insists_on("raftctl rejoin") && says("restored from a backup"));
	set_nodes("+Lr");
	expect_one_problem("cannot reach node 3", "on host3 without this host");
	ASSERT(!insists_on("raftctl rejoin") && !insists_on("leave"));
	ASSERT(says("raftctl rejoin") && !says("raftctl leave") && !says("--replace"));
	set_nodes("+rr");
	f->is_revoked = true;
	expect_one_problem("has removed or replaced", "raftctl rejoin");
	ASSERT(insists_on("raftctl rejoin") && !says("raftctl leave"));
}
END_TEST

START_TEST(test_a_silent_host_is_replaced_only_if_no_node_hears_it)
{
	set_nodes("+L-");
	expect_one_problem("cannot reach node 3", "--replace 3");
	survey.nodes[0].status.members[2].up = true;
	expect_one_problem("cannot reach node 3", "firewall");
	ASSERT(!says("--replace"));
}
END_TEST

START_TEST(test_a_recovery_counts_the_voters_that_only_its_own_node_knows)
{
	static const raft_id voters[] = {1, 2, 3};

	set_nodes("-s+");
	survey.nodes[2].status.members[1].learner = true;
	ck_assert_int_eq(
	        refusal_of_recovery(survey_derive_reports(&survey), 1, &(struct rfs_err){0}), 0);
	ck_assert_int_eq(refusal_of_offline_recovery(survey_derive_reports(&survey), 1, voters, 3,
	                                             &(struct rfs_err){0}),
	                 -EBUSY);
	set_nodes("-sc");
	ck_assert_int_eq(refusal_of_offline_recovery(survey_derive_reports(&survey), 1, voters, 3,
	                                             &(struct rfs_err){0}),
	                 0);
}
END_TEST

START_TEST(test_a_node_that_accepts_connections_is_not_lost)
{
	static const struct {
		const char *states;
		int refusal;
	} rows[] = {{"+ss", -EBUSY}, {"+s-", -EBUSY}, {"+sr", -EBUSY}, {"+sc", 0}};

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		set_nodes(rows[i].states);
		ck_assert_int_eq(refusal_of_recovery(survey_derive_reports(&survey), 1,
		                                     &(struct rfs_err){0}),
		                 rows[i].refusal);
		run();
		ASSERT(!says("raftctl recover"));
	}
	set_nodes("+Ls");
	expect_one_problem("MTU black hole", "ping ");
	ASSERT(says("frozen") && !says("--replace"));
}
END_TEST

START_TEST(test_only_the_newest_survivor_is_recovered)
{
	set_nodes("+--");
	set_mount_status("stale: since 1\n");
	expect_one_problem("no majority", "runuser -u raftfs -- raftctl recover /data");
	/* Now the cluster has five nodes, of which two are running. */
	set_nodes("++-");
	for (size_t i = 0; i < 2; i++) {
		survey.nodes[survey.n++] =
		        (struct survey_node){.at.id = 4 + i, .err.code = -ETIMEDOUT};
		survey.nodes[i].status.members[3].id = 4;
		survey.nodes[i].status.members[4].id = 5;
		survey.nodes[i].status.n_members = 5;
	}
	expect_one_problem("no majority", "--keep 2");
	survey.nodes[1].status.last++;
	expect_one_problem("no majority", "raftctl doctor");
	ASSERT(explains("raftctl doctor", "on host2"));
	ASSERT(!says("raftctl recover"));
}
END_TEST

static void let_node_diverge(size_t i)
{
	survey.nodes[i].status.is_diverged = true;
	survey.nodes[i].status.leader_id = 0;
	survey.nodes[i].status.last_change = (struct wire_change){1, "a\033b", "web1"};
	for (size_t k = 0; k < NODES; k++) {
		survey.nodes[k].status.members[i].differs = k != i;
		/* A leader gets no answers from a diverged node, and so reports it as down. */
		survey.nodes[k].status.members[i].up = survey.nodes[k].status.leader_id != k + 1;
	}
}

START_TEST(test_a_diverged_node_is_saved_before_the_user_chooses_a_side)
{
	let_node_diverge(0);
	expect_one_problem("a\\x1bb, by web1", "raftctl rebuild");
	ASSERT(insists_on("--from-data /data") && !insists_on("rebuild") && !insists_on("recover"));
	ASSERT(explains("systemctl stop raftd@3", "on host3") && says("--keep 2,3"));

	set_nodes("+L+");
	let_node_diverge(2);
	expect_one_problem("node 3 differs", "raftctl doctor");
	ASSERT(explains("raftctl doctor", "on host3"));
	ASSERT(!says("rebuild") && !says("recover"));

	set_nodes("++-");
	let_node_diverge(0);
	let_node_diverge(1);
	expect_one_problem("no majority agrees", "raftctl doctor");
	ASSERT(explains("raftctl doctor", "on host3"));
	ASSERT(!says("rebuild") && !insists_on("recover") && says("--keep 2\n"));
}
END_TEST

START_TEST(test_a_stale_mount_beside_a_diverged_node_promises_no_reads)
{
	set_nodes("+--");
	set_mount_status("stale: since noon\n");
	run();
	ASSERT(says("reads may return old data"));
	let_node_diverge(0);
	run();
	ASSERT(says("reads fail") && !says("may return old data"));
}
END_TEST

START_TEST(test_a_data_directory_without_a_host_needs_init_or_join)
{
	f->has_record = false;
	f->survey = NULL;
	f->config_err.code = -EISDIR;
	SET_TEXT(f->config_path, "/srv/my d");
	expect_one_problem("is not set up", "raftctl join ADDRESS TOKEN --data-dir /srv/my\\ d");
	ASSERT(says("raftctl init") && !says("editor"));
}
END_TEST

START_TEST(test_an_address_that_leads_to_another_member_needs_move)
{
	set_nodes("+Lr");
	f->answers_instead[2] = 2;
	expect_one_problem("but node 2 responds at that address", "raftctl move");
	ASSERT(!says("recovered") && !insists_on("--replace"));
	set_nodes("+-r");
	f->answers_instead[2] = 1;
	run();
	ASSERT(says("but node 1 responds at that address") && !says("reject this host") &&
	       !says("was recovered"));
}
END_TEST

START_TEST(test_a_rolled_back_node_with_a_leader_is_a_warning)
{
	survey.nodes[2].status.is_rolled_back = true;
	run();
	ASSERT(report.n_problems == 0 && says("node 3 was rolled back, for example") &&
	       says("2 of 3"));
	ASSERT(says("only if it hears from all voters"));
}
END_TEST

START_TEST(test_a_learner_ahead_of_rolled_back_voters_is_recovered)
{
	set_nodes("+++");
	for (size_t i = 0; i < NODES; i++)
		survey.nodes[i].status.members[0].learner = true;
	survey.nodes[2].status.is_rolled_back = true;
	run();
	ASSERT(!says("is a learner and cannot lead"));
	survey.nodes[0].status.last++;
	run();
	ASSERT(says("Recovering node 1 keeps") && says("--keep 2\n") &&
	       !insists_on("raftctl recover"));
	survey.nodes[0].status.is_damaged = true;
	run();
	ASSERT(!says("raftctl recover /data"));
}
END_TEST

START_TEST(test_a_stopped_node_is_rebuilt_only_while_the_winning_side_works)
{
	f->has_record = false;
	own->fence = (struct fence_facts){.has_stopped = true, .founder = 2, .is_filed = true};
	set_nodes("cL+");
	run();
	ASSERT(insists_on("--rebuild"));
	set_nodes("c--");
	run();
	ASSERT(!says("--rebuild") && !insists_on("systemctl stop") && insists_on("on host2"));
	ASSERT(says("shows how to rebuild the node") && says("raftctl recover"));
}
END_TEST

START_TEST(test_a_host_rejoins_in_its_former_role)
{
	set_nodes("+rr");
	f->is_revoked = true;
	f->node_role = SPLIT_STANDBY;
	expect_one_problem("has removed or replaced", "raftctl token --role standby");
	f->node_role = SPLIT_VOTER;
	expect_one_problem("has removed or replaced", "raftctl token\n");
	f->nodes[0].fence.role = SPLIT_STANDBY; /* after a takeover */
	expect_one_problem("has removed or replaced", "raftctl token --role standby");
}
END_TEST

START_TEST(test_an_incomplete_saved_copy_is_reported)
{
	set_mount_status("saved: /s\nsaved_filling: yes\n");
	run();
	ASSERT(report.n_problems == 0 && report.n_warnings == 1 && says("still being filled"));
	set_mount_status(
	        "saved: /s\nsaved_limit_bytes: 1048576\nsaved_too_small: yes\nsaved_lacks: 3\n");
	expect_one_problem("is missing 3", "systemctl edit raftfs@m.service");
	ASSERT(says("add saved_max=2 to"));
	set_mount_status("saved: /s\nsaved_error: No space\n");
	expect_one_problem("No space", "df -h /s");
}
END_TEST

/* Returns a second mount, as `raftctl mount add /srv/web -o OPTIONS` creates it. */
static struct mount_facts *add_further_mount(const char *options, const char *status)
{
	struct mount_facts *m;

	f->host.further[f->host.n_further++] = (struct further_mount){.path = "/srv/web"};
	SET_TEXT(f->host.further[0].options, options);
	f->mounts = mem_realloc(f->mounts, ++f->n_mounts * sizeof(*f->mounts));
	m = &f->mounts[1];
	*m = f->mounts[0];
	SET_TEXT(m->path, "/srv/web");
	SET_TEXT(m->unit.name, "raftfs@srv-web.service");
	mount_status_parse(&m->status, status);
	return m;
}

START_TEST(test_a_further_mount_gets_the_advice_for_its_own_unit)
{
	struct mount_facts *m = add_further_mount("ro", "version: " RAFTFS_VERSION "\n");

	SET_TEXT(m->unit.at_boot, "disabled");
	expect_one_problem("not enabled", "systemctl enable raftfs@srv-web.service");
	m->code = -ENOENT;
	SET_TEXT(m->unit.state, "dead");
	expect_one_problem("/srv/web is not mounted", "systemctl restart raftfs@srv-web.service");
	ASSERT(says("raftctl mount remove"));
}
END_TEST

START_TEST(test_a_further_mount_is_added_again_for_a_larger_copy)
{
	(void)add_further_mount("ro,read=available", "version: " RAFTFS_VERSION
	                                             "\nsaved: /s\nsaved_limit_bytes: 1048576\n"
	                                             "saved_too_small: yes\nsaved_lacks: 3\n");
	expect_one_problem("is missing 3", "raftctl mount remove /srv/web");
	ASSERT(says("raftctl mount add /srv/web -o ro,read=available,saved_max=2"));
}
END_TEST

static void expect_one_warning(const char *words, const char *step)
{
	run();
	ASSERT(report.n_problems == 0 && report.n_warnings == 1 && says(words) && says(step));
}

START_TEST(test_an_ignored_option_is_removed_where_it_is_stored)
{
	static const char *const warning = "ignores its stored option read=available";

	set_mount_status("ignored_option: read=available\n");
	expect_one_warning(warning, "systemctl edit raftfs@m.service");
	f->has_old_drop_in = true;
	expect_one_warning(warning, "raftctl upgrade");
	f->has_old_drop_in = f->has_services = false;
	f->host.foreground = f->is_supervised = true;
	expect_one_warning(warning, "--foreground");
	f->mounts->is_of_host = false;
	f->mounts->is_in_fstab = true;
	expect_one_warning(warning, "/etc/fstab");
}
END_TEST

START_TEST(test_a_saved_copy_without_a_mount_is_reported)
{
	f->has_unused_old_copy = true;
	expect_one_warning("/var/lib/raftfs/saved still has", "raftctl upgrade");
}
END_TEST

START_TEST(test_only_whole_lines_of_the_status_of_a_mount_count)
{
	set_mount_status(
	        "reads: local\nstale: since 1\nsubdir: leader: none\nsaved_index: 1\nleader");
	run();
	ASSERT(report.n_problems == 0 && report.n_warnings == 0 && !says("saved copy"));
	set_mount_status("leader: none");
	expect_one_problem("cannot reach a leader", ".raft/status");
}
END_TEST

START_TEST(test_old_nodes_are_named_and_never_taken_for_hung)
{
	set_nodes("rrr");
	own->lock.is_held = true;
	for (size_t i = 0; i < NODES; i++)
		(void)rfs_err_set(&survey.nodes[i].err, RFS_EVERSION, "runs an old release");
	expect_one_problem("runs an old release", "raftctl upgrade --help");

	set_nodes("+L+");
	for (size_t i = 0; i < NODES; i++) {
		survey.nodes[i].status.protocol_version = FS_VERSION_MIN - 1;
		SET_TEXT(survey.nodes[i].status.version, FS_RELEASE_MIN);
	}
	expect_one_problem("still uses protocol version 8", "raftctl upgrade --help");

	set_nodes("rL+");
	own->lock.is_held = true;
	(void)rfs_err_set(&survey.nodes[0].err, RFS_EVERSION, "runs an old release");
	run();
	ASSERT(says("runs an old release") && !says("is hung") && !says("upgrade --help"));
}
END_TEST

#define NOON_MS (12 * 3600 * 1000)

/* Set the reply of a node whose clock is `offset_ms` ahead. The request takes `there_ms`, and the reply `back_ms`. */
static void set_clock(raft_id id, int offset_ms, int there_ms, int back_ms)
{
	struct survey_node *n = &survey.nodes[id - 1];

	n->asked_date_ms = NOON_MS;
	n->status.date_ms = (uint64_t)(NOON_MS + there_ms + offset_ms);
	n->answered_date_ms = (uint64_t)(NOON_MS + there_ms + back_ms);
}

static void expect_findings(size_t n_problems, size_t n_warnings, const char *words)
{
	run();
	ASSERT(report.n_problems == n_problems && report.n_warnings == n_warnings);
	ck_assert_msg(says(words), "%s is not in:\n%.2500s", words, (const char *)text.data);
}

START_TEST(test_a_clock_offset_is_shown_then_a_warning_then_a_problem)
{
	set_clock(1, 0, 0, 0);
	set_clock(2, 21, 0, 0);
	expect_findings(
	        0, 0,
	        "all responding nodes: node 1 is within 1 ms; node 2, the leader, is 20 to 22 ms "
	        "ahead; node 3 has not sent its time");
	set_clock(2, 50, 1, 1);
	expect_findings(0, 1, "node 2, the leader, is 48 to 52 ms ahead");
	ASSERT(says("file times do not match"));
	ASSERT(explains("timedatectl set-ntp true", "on this host, then on host2"));
	set_clock(2, -2000, 0, 0);
	expect_findings(0, 1, "node 2, the leader, is 1999 to 2001 ms behind");
	set_clock(2, -2002, 0, 0);
	expect_findings(1, 0, "this host is 2 s ahead of that of node 2");
	set_clock(3, 50, 0, 0);
	expect_findings(1, 1, "after a change of leader");
}
END_TEST

START_TEST(test_only_a_node_that_can_lead_skews_file_times)
{
	static const char harmless[] = "no clock offset affects file times";

	set_clock(3, 500, 0, 0);
	expect_findings(0, 1, "node 3 is 499 to 501 ms ahead");
	f->host.is_witness = true;
	run();
	ASSERT(says(harmless));
	f->host.is_witness = false;
	for (size_t i = 0; i < NODES; i++)
		survey.nodes[i].status.members[2].learner = true;
	run();
	ASSERT(says(harmless));
	for (size_t i = 0; i < NODES; i++)
		survey.nodes[i].status.members[2].promote = true;
	run();
	ASSERT(says("after a change of leader"));
	for (size_t i = 0; i < NODES; i++)
		survey.nodes[i].status.members[2].is_witness = true;
	run();
	ASSERT(says(harmless));
}
END_TEST

START_TEST(test_slow_replies_and_impossible_dates_cause_no_clock_warning)
{
	set_clock(1, 0, 3000, 0);
	set_clock(2, 0, 0, 3000);
	set_clock(3, 0, 0, -3000); /* this host's clock was set back before the reply came */
	expect_findings(
	        0, 0,
	        "node 1 is within 3001 ms; node 2, the leader, is within 3001 ms; node 3 has not");
	set_clock(3, 0, 0, 0);
	survey.nodes[2].status.date_ms = UINT64_MAX;
	run();
	ASSERT(says("node 3 has not sent its time"));
}
END_TEST

START_TEST(test_several_replies_narrow_a_clock_offset_until_a_clock_is_set)
{
	set_clock(2, 50, 300, 1);
	clock_offset_add_reply(&f->clocks[1], &survey.nodes[1]);
	set_clock(2, 50, 1, 300);
	clock_offset_add_reply(&f->clocks[1], &survey.nodes[1]);
	expect_findings(0, 1, "is 48 to 52 ms ahead");
	set_clock(2, 0, 2, 2);
	clock_offset_add_reply(&f->clocks[1], &survey.nodes[1]);
	expect_findings(0, 0, "node 2, the leader, is within 3 ms");
}
END_TEST

START_TEST(test_an_overdue_backup_is_a_problem_unless_another_host_has_one)
{
	survey.nodes[0].status.date_ms = survey.nodes[0].asked_date_ms =
	        survey.nodes[0].answered_date_ms = 3 * 86400 * 1000;
	expect_one_problem("has not run for", "raftctl backups on");
	survey.nodes[1].status.backup.good_s = 1;
	run();
	ASSERT(report.n_problems == 0 && report.n_warnings == 1);
	survey.nodes[1].status.date_ms = survey.nodes[1].asked_date_ms =
	        survey.nodes[1].answered_date_ms = survey.nodes[0].status.date_ms;
	/* The last good backup has a date in the future. */
	survey.nodes[1].status.backup.good_s = 365 * 86400;
	run();
	ASSERT(report.n_problems > 0 && says("timestamp in the future"));
}
END_TEST

START_TEST(test_an_old_copy_is_a_problem_unless_another_host_has_one)
{
	struct survey_node *n = &survey.nodes[0];

	n->status.date_ms = n->asked_date_ms = n->answered_date_ms = 3 * 86400 * 1000;
	n->status.backup.good_s = 3 * 86400;
	n->status.backup.copy = (struct wire_copy_report){1, 86400, .target = "far:away"};
	expect_one_problem("36 hours was copied to far:away", "raftctl backups now");
	survey.nodes[1].status.backup.copy = (struct wire_copy_report){1, 86401, .target = "b:"};
	run();
	ASSERT(report.n_problems == 0 && report.n_warnings == 1);
	n->status.backup.copy.good_s = 2 * 86400;
	run();
	ASSERT(report.n_problems == 0 && report.n_warnings == 0);
}
END_TEST

/* Let doctor observe the cluster for three seconds. `step` changes the nodes' status before each observation. */
static void watch(void (*step)(struct wire_status *own, struct wire_status *leader))
{
	f->n_progress = 0;
	for (uint64_t now_ms = 1000; now_ms <= 4000; now_ms += 500) {
		step(&survey.nodes[0].status, &survey.nodes[1].status);
		survey_derive_reports(&survey);
		(void)gather_progress(f, now_ms);
	}
}

static void only_append(struct wire_status *st, struct wire_status *leader)
{
	leader->applied = leader->commit = st->commit = st->durable = ++leader->last;
}

static void catch_up_slowly(struct wire_status *st, struct wire_status *leader)
{
	leader->applied = leader->commit = leader->last += 100;
	st->applied++;
}

static void send_snapshot(struct wire_status *, struct wire_status *leader)
{
	leader->members[0].snapshot_sent++;
}

static void stand_still(struct wire_status *, struct wire_status *)
{
}

START_TEST(test_a_node_that_is_behind_is_a_problem_unless_it_advances)
{
	struct wire_status *leader = &survey.nodes[1].status;

	survey.nodes[2].status.applied = 9999;
	watch(only_append);
	expect_one_problem("node 1 has made no progress for 3 s", "systemctl restart");
	ASSERT(!insists_on("rebuild"));
	watch(catch_up_slowly);
	run();
	ASSERT(report.n_problems == 0);
	leader->members[0].snapshot = leader->members[0].learner = true;
	watch(send_snapshot);
	run();
	ASSERT(report.n_problems == 0);
	watch(stand_still);
	expect_one_problem("node 1 has made no progress", "snapshot");
	set_nodes("+L+");
	leader->last++;
	watch(stand_still);
	expect_one_problem("node 2 has made no progress", "raftctl doctor");
	ASSERT(explains("raftctl doctor", "on host2"));
	set_nodes("+L+");
	leader->members[2].learner = leader->members[2].promote = true;
	watch(stand_still);
	expect_one_problem("node 3 has made no progress", "on host3");
}
END_TEST

START_TEST(test_a_node_that_answers_but_does_not_work_is_a_problem)
{
	survey.nodes[0].status.disk_hangs = true;
	expect_one_problem("hangs", "dmesg");
	set_nodes("+++");
	expect_one_problem("there is no leader", "journalctl");
	set_nodes("+L+");
	own->is_paused = true;
	own->lock.pid = 77;
	expect_one_problem("a signal has stopped", "next: kill -CONT 77");
}
END_TEST

START_TEST(test_any_missing_connections_are_a_problem)
{
	for (unsigned down = 1; down < 1u << (NODES * NODES); down++) {
		if ((down & 0x111) != 0)
			continue; /* skip the cases in which a node cannot reach itself */
		set_nodes("+L+");
		for (unsigned i = 0; i < NODES * NODES; i++)
			survey.nodes[i / NODES].status.members[i % NODES].up = (down >> i & 1) == 0;
		run();
		ASSERT(report.n_problems > 0);
	}
}
END_TEST

START_TEST(test_the_host_with_blocked_outgoing_connections_is_named)
{
	survey.nodes[2].status.members[0].up = survey.nodes[2].status.members[1].up = false;
	survey.nodes[1].status.members[2].up = false;
	expect_one_problem("(node 3, host3) cannot open", "nft list ruleset");
	ASSERT(explains("nft list ruleset", "on host3"));
	set_nodes("+--");
	f->heard_node = 2;
	expect_one_problem("this host (node 1", "nft list ruleset");
	ASSERT(!says("recover") && says("other nodes may have one") && !says("1 of 3 voters"));
	/* Traffic from host 2 does not prove a firewall problem: it may come from that host's mount while its node is
	 * stopped. */
	set_nodes("+c-");
	expect_one_problem("no majority", "on host2");
	set_nodes("+cc");
	expect_one_problem("no majority", "on host2");
	ASSERT(says("raftctl recover") && !insists_on("nft"));
}
END_TEST

START_TEST(test_a_hanging_disk_that_has_room_again_is_not_called_full)
{
	survey.nodes[0].status.room = WIRE_ROOM_NONE;
	own->disk = (struct disk_facts){
	        .total_bytes = 1u << 30, .free_bytes = 1u << 29, .code = -ETIMEDOUT};
	expect_one_problem("the disk is hung", "dmesg");
}
END_TEST

START_TEST(test_the_leader_of_an_earlier_recovery_leaves_nobody_out)
{
	struct wire_status *leader = &survey.nodes[1].status;

	leader->term = RAFT_RECOVERY_TERM_STEP + 1;
	leader->members[0] = leader->members[--leader->n_members];
	run();
	ASSERT(says("node 1 is no longer a member"));
	survey.nodes[0].status.term = 2 * RAFT_RECOVERY_TERM_STEP + 1;
	run();
	ASSERT(!says("is no longer a member"));
}
END_TEST

START_TEST(test_a_lost_quorum_comes_before_a_node_that_was_left_out)
{
	f->outsider = (struct config_node){.id = 4, .host = "host4"};
	expect_one_problem("excluded node 4", "raftctl doctor");
	set_nodes("+--");
	expect_one_problem("no majority", "raftctl recover");
	ASSERT(says("excluded node 4"));
}
END_TEST

START_TEST(test_the_links_of_a_new_member_count_although_it_calls_itself_removed)
{
	SET_TEXT(survey.nodes[2].status.role, "removed");
	survey.nodes[1].status.conf_index = 5;
	survey.nodes[0].status.members[2].up = false;
	run();
	ASSERT(says("node 1 cannot reach node 3"));
}
END_TEST

START_TEST(test_an_old_address_in_a_removed_node_is_not_blamed_on_a_firewall)
{
	struct wire_member *dialed = &survey.nodes[2].status.members[0];

	for (size_t i = 0; i < 2; i++) {
		survey.nodes[i].status.n_members = 2;
		survey.nodes[i].status.conf_index = 5;
	}
	dialed->up = false;
	run();
	ASSERT(says("node 3 cannot reach node 1"));
	SET_TEXT(dialed->address, "old:7001");
	run();
	ASSERT(!says("cannot reach"));
}
END_TEST

START_TEST(test_a_refusal_is_not_blamed_on_a_firewall)
{
	for (size_t i = 0; i < 2; i++)
		survey.nodes[2].status.members[i] =
		        (struct wire_member){.id = i + 1, .is_refused = true};
	survey.nodes[1].status.members[2].up = false;
	expect_one_problem("one of them rejects", "journalctl -t raftd -n 30");
	ASSERT(explains("journalctl -t raftd -n 30", "on host3"));
	ASSERT(!says("nft"));
}
END_TEST

START_TEST(test_recover_is_not_offered_on_a_node_with_a_later_term_but_an_older_log)
{
	set_nodes("++-");
	for (size_t i = 0; i < 2; i++) {
		struct wire_status *st = &survey.nodes[i].status;

		st->members[st->n_members++] = (struct wire_member){.id = 4};
		st->term = 9 - i;
		st->last_term = 2 + i;
	}
	survey.nodes[survey.n] = survey.nodes[2];
	survey.nodes[survey.n++].at.id = 4;
	expect_one_problem("no majority", "on host2");
	ASSERT(!says("raftctl recover"));
	survey.nodes[0].status.last_term = 4;
	run();
	ASSERT(says("raftctl recover"));
}
END_TEST

START_TEST(test_only_a_leader_before_version_0_3_sends_no_copy)
{
	survey.nodes[2].status.is_damaged = true;
	SET_TEXT(survey.nodes[1].status.version, "0.2.0");
	expect_one_problem("is damaged", "upgrade node 2");
	SET_TEXT(survey.nodes[1].status.version, "0.10.0");
	expect_one_problem("is damaged", "has received an intact copy");
}
END_TEST

START_TEST(test_a_damaged_store_that_can_get_no_copy_is_not_the_first_problem)
{
	set_nodes("+L-");
	survey.nodes[0].status.is_damaged = true;
	run();
	ASSERT(says("First solve the other problems") && !is_problem("is damaged"));
	set_nodes("+L+");
	for (size_t i = 0; i < NODES; i++)
		survey.nodes[i].status.members[0].learner = true;
	survey.nodes[0].status.is_damaged = true;
	survey.nodes[0].status.members[1].up = survey.nodes[1].status.members[0].up = false;
	run();
	ASSERT(says("First solve the other problems") && !is_problem("is damaged"));
}
END_TEST

START_TEST(test_a_rebuild_that_full_disks_prevent_begins_on_their_hosts)
{
	own->fence = (struct fence_facts){
	        .has_stopped = true, .is_member = true, .founder = 2, .is_filed = true};
	set_nodes("cL+");
	run();
	ASSERT(says("raftctl rebuild") && !says("on host3"));
	survey.nodes[2].status.room = WIRE_ROOM_ENOUGH - 1;
	run();
	ASSERT(says("it is not possible now") && explains("raftctl doctor", "on host3"));
}
END_TEST

START_TEST(test_a_stopped_side_may_continue_on_a_node_that_rejects_this_host)
{
	own->fence = (struct fence_facts){
	        .has_stopped = true, .founder = 2, .companions = {3}, .n_companions = 1};
	set_nodes("c-r");
	run();
	ASSERT(says("continue there if 'raftctl recover' refuses"));
	set_nodes("c-+");
	run();
	ASSERT(says("raftctl recover") && !says("continue there"));
}
END_TEST

START_TEST(test_the_saved_sides_are_deleted_last_and_only_on_a_condition)
{
	survey.nodes[0].status.is_diverged = true;
	expect_one_problem("differs from that of the majority", "mkdir -p -m 700 /data.sides-9");
	ASSERT(says("# deletes the backups of both sides, which contain all secrets\n") &&
	       says("next: rm -r /data.sides-9\nok"));
	ASSERT(!insists_on("rm -r /data.sides-9"));
}
END_TEST

START_TEST(test_a_stopped_node_that_has_diverged_is_started_first)
{
	set_nodes("cL+");
	survey.nodes[1].status.members[0].differs = true;
	run();
	ASSERT(says("serves no requests") && !explains("raftctl doctor", "on host1"));
	ASSERT(strstr(strstr((const char *)text.data, "serves no requests"),
	              "next: systemctl restart"));
	ASSERT(explains("raftctl doctor", "run this again once node 1 responds"));
}
END_TEST

START_TEST(test_a_newer_version_comes_from_packages_or_the_archive)
{
	SET_TEXT(survey.nodes[1].status.version, "99.0.0");
	run();
	ASSERT(says("apt install") && says("./install.sh"));
	set_nodes("cL+");
	own->lock.failure.code = RFS_EVERSION;
	expect_one_problem("apt install", "./install.sh");
	f->cfg.protocol_version_max = FS_VERSION_MAX - 1;
	expect_one_problem("editor", "Remove protocol_version_max");
	ASSERT(!says("apt install"));
}
END_TEST

static struct wire_mount *add_mount(const char *host, const char *release,
                                    enum wire_mount_state state)
{
	struct mount_list *list = &f->all_mounts;
	struct wire_mount *m;

	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(*list->at));
	m = &list->at[list->n++];
	*m = (struct wire_mount){.mount_point = "/m", .state = state};
	SET_TEXT(m->host, host);
	SET_TEXT(m->hostname, host);
	SET_TEXT(m->version, release);
	return m;
}

START_TEST(test_hosts_whose_mounts_need_the_upgrade_are_named)
{
	SET_TEXT(f->hostname, "own");
	SET_TEXT(f->mounts->path, "/m");
	(void)add_mount("current", RAFTFS_VERSION, WIRE_MOUNT_OK);
	(void)add_mount("gone", "0.3.0", WIRE_MOUNT_LOST);
	(void)add_mount("newer", "99.0.0", WIRE_MOUNT_OK);
	(void)add_mount("own", "0.3.0", WIRE_MOUNT_OK);
	run();
	ASSERT(!says("need to be upgraded"));
	(void)add_mount("web\033", "0.3.0", WIRE_MOUNT_OK);
	SET_TEXT(add_mount("web\033", "0.3.0", WIRE_MOUNT_OK)->mount_point, "/second");
	(void)add_mount("www", "0.4.0", WIRE_MOUNT_STALE);
	run();
	ASSERT(says("(/m, 0.3.0), www (/m, 0.4.0)") && explains("raftctl upgrade", "on each"));
	ASSERT(!says("\033") && !says("/second") && report.n_problems == 0);
	for (char host[] = "xa"; host[1] <= 'k'; host[1]++)
		(void)add_mount(host, "0.4.0", WIRE_MOUNT_OK);
	run();
	ASSERT(says("xh (/m, 0.4.0), and 3 more"));
}
END_TEST

static bool is_never_own(const struct wire_mount *, const void *)
{
	return false;
}

START_TEST(test_upgrade_names_older_and_silent_hosts_once)
{
	struct old_hosts hosts = {0};

	set_nodes("+L-");
	SET_TEXT(survey.nodes[0].status.version, "0.4.0");
	SET_TEXT(survey.nodes[1].status.version, "0.4.0");
	SET_TEXT(survey.nodes[1].status.hostname, "beta");
	(void)add_mount("beta", "0.4.0", WIRE_MOUNT_OK);
	(void)add_mount("quiet", "", WIRE_MOUNT_UNKNOWN);
	(void)add_mount("web", "0.3.0", WIRE_MOUNT_OK);
	old_hosts_add_nodes(&hosts, &survey, 1);
	old_hosts_add_mounts(&hosts, &survey, &f->all_mounts, is_never_own, NULL);
	ck_assert_str_eq((const char *)hosts.older.text.data,
	                 "beta (node 2, 0.4.0), web (/m, 0.3.0)");
	ck_assert_str_eq((const char *)hosts.unknown.text.data, "host3 (node 3), quiet");
	old_hosts_free(&hosts);
}
END_TEST

static void check_advice_is_safe(const char *states, bool is_damaged)
{
	bool has_leader = strchr(states, 'L') != NULL,
	     has_own_data = strchr("L+", states[0]) != NULL;
	int others = (strchr("L+", states[1]) != NULL) + (strchr("L+", states[2]) != NULL);

	set_nodes(states);
	own->lock.failure.code = is_damaged ? RFS_ECORRUPT : 0;
	run();
	ASSERT((report.n_problems == 0) == (has_leader && has_own_data && others == 2));
	ASSERT(!insists_on("recover") && !insists_on("leave") && !insists_on("--replace") &&
	       !insists_on("--restore"));
	ASSERT(says("raftctl rebuild") ==
	       (has_leader && others == 2 && (is_damaged || states[0] == '0')));
	if (says("raftctl recover"))
		ASSERT(!has_leader && has_own_data && others == 0 && strchr(states, 'r') == NULL);
	if (says("--restore"))
		ASSERT(!has_own_data && others == 0 && strchr(states, 'r') == NULL);
}

START_TEST(test_no_state_of_three_nodes_gets_harmful_advice)
{
	static const char letters[] = "L+0-cr";

	for (unsigned i = 0; i < 6 * 6 * 6; i++) {
		const char states[] = {letters[i % 6], letters[i / 6 % 6], letters[i / 36], '\0'};

		if (states[0] == 'r' || strchr(states, 'L') != strrchr(states, 'L'))
			continue;
		check_advice_is_safe(states, false);
		if (states[0] == 'c')
			check_advice_is_safe(states, true);
	}
}
END_TEST

START_TEST(test_the_advice_to_leave_says_what_happens_to_the_data)
{
	f->has_damaged_roster = true;
	run();
	ASSERT(explains("raftctl leave --force", "deletes the data") && !says("deletes nothing"));
	f->nodes[0].may_have_only_copy = true;
	run();
	ASSERT(explains("raftctl leave --force", "renames the data"));
	f->host.state = HOST_REMOVED;
	run();
	ASSERT(explains("raftctl leave", "deletes the data") && !says("renames"));
}
END_TEST

START_TEST(test_a_step_on_this_host_changes_the_examined_cluster)
{
	struct report aimed = {.cluster_options = "--cluster test.toml"};
	struct buf shown = {0};

	report_add(&aimed, FINDING_PROBLEM, "two nodes are lost");
	report_elsewhere(&aimed, STEP_FIX, SHELL_LITERAL("raftctl member remove 3"), "there");
	report_explained(&aimed, STEP_FIX,
	                 report_on_cluster(&aimed, SHELL_LITERAL("raftctl member remove 2")),
	                 "on Sunday");
	/* Scripts recognize a command for another host by its comment, whatever the words are. */
	json_t *all = report_to_json(&aimed);
	json_t *steps =
	        json_object_get(json_array_get(json_object_get(all, "findings"), 0), "steps");
	ck_assert_str_eq(json_string_value(json_object_get(json_array_get(steps, 0), "command")),
	                 "raftctl member remove 3  # there");
	ck_assert_str_eq(json_string_value(json_object_get(json_array_get(steps, 1), "command")),
	                 "raftctl member remove 2 --cluster test.toml");
	report_put_text(&aimed, &shown);
	buf_put_u8(&shown, 0);
	ck_assert_ptr_nonnull(strstr((char *)shown.data, "remove 2 --cluster test.toml\n"));
	ck_assert_ptr_nonnull(strstr((char *)shown.data, "remove 3\n"));
	buf_free(&shown);
	json_decref(all);
	report_clear(&aimed);
}
END_TEST

static enum repair_failure read_repair_failure(const char *dir, const struct rfs_err *written)
{
	struct datadir_lock_state state;

	ck_assert_int_eq(datadir_probe_lock(dir, &state), 0);
	ck_assert_str_eq(state.failure.msg, written->msg);
	return state.failure.repair_failure;
}

START_TEST(test_only_an_old_lock_file_is_judged_by_its_message)
{
	struct rfs_err err = {RFS_ECORRUPT, .msg = REPAIR_FAILED REPAIR_WHOLE_LOG,
	                      .repair_failure = REPAIR_NEEDS_COPY};
	char dir[] = "/tmp/raftfs-lock-XXXXXX", path[DATADIR_PATH_MAX];
	int fd;

	ck_assert_int_eq(datadir_lock_for_node(mkdtemp(dir), &fd, NULL), 0);
	datadir_note_failure(fd, &err);
	ck_assert_int_eq(read_repair_failure(dir, &err), REPAIR_NEEDS_COPY);
	/* The file of an earlier release ends with the message. */
	ck_assert_int_eq(ftruncate(fd, lseek(fd, 0, SEEK_END) - 2), 0);
	ck_assert_int_eq(read_repair_failure(dir, &err), REPAIR_HAS_WHOLE_LOG);
	ck_assert(close(fd) == 0 && unlink(datadir_path(path, dir, DATADIR_LOCK)) == 0 &&
	          rmdir(dir) == 0);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("diagnose");
	TCase *tc = tcase_create("diagnose");
	SRunner *runner = srunner_create(suite);
	int failed;

	tcase_add_checked_fixture(tc, set_up, tear_down);
	tcase_add_test(tc, test_a_healthy_host_has_no_findings);
	tcase_add_test(tc, test_only_an_old_lock_file_is_judged_by_its_message);
	tcase_add_test(tc, test_a_host_rejoins_in_its_former_role);
	tcase_add_test(tc, test_a_node_in_a_restart_loop_is_a_problem_although_its_process_exists);
	tcase_add_test(tc, test_a_slow_restart_loop_is_a_warning);
	tcase_add_test(tc, test_a_new_address_hides_its_effects_and_needs_no_rebuild);
	tcase_add_test(tc, test_a_running_command_gets_no_advice_but_to_wait);
	tcase_add_test(tc, test_a_removed_host_rejoins_only_with_proof);
	tcase_add_test(tc, test_a_silent_host_is_replaced_only_if_no_node_hears_it);
	tcase_add_test(tc, test_only_the_newest_survivor_is_recovered);
	tcase_add_test(tc, test_a_recovery_counts_the_voters_that_only_its_own_node_knows);
	tcase_add_test(tc, test_a_node_that_accepts_connections_is_not_lost);
	tcase_add_test(tc, test_a_diverged_node_is_saved_before_the_user_chooses_a_side);
	tcase_add_test(tc, test_a_stale_mount_beside_a_diverged_node_promises_no_reads);
	tcase_add_test(tc, test_a_data_directory_without_a_host_needs_init_or_join);
	tcase_add_test(tc, test_an_address_that_leads_to_another_member_needs_move);
	tcase_add_test(tc, test_a_rolled_back_node_with_a_leader_is_a_warning);
	tcase_add_test(tc, test_a_learner_ahead_of_rolled_back_voters_is_recovered);
	tcase_add_test(tc, test_an_incomplete_saved_copy_is_reported);
	tcase_add_test(tc, test_a_further_mount_gets_the_advice_for_its_own_unit);
	tcase_add_test(tc, test_a_further_mount_is_added_again_for_a_larger_copy);
	tcase_add_test(tc, test_an_ignored_option_is_removed_where_it_is_stored);
	tcase_add_test(tc, test_a_saved_copy_without_a_mount_is_reported);
	tcase_add_test(tc, test_old_nodes_are_named_and_never_taken_for_hung);
	tcase_add_test(tc, test_only_whole_lines_of_the_status_of_a_mount_count);
	tcase_add_test(tc, test_a_clock_offset_is_shown_then_a_warning_then_a_problem);
	tcase_add_test(tc, test_only_a_node_that_can_lead_skews_file_times);
	tcase_add_test(tc, test_slow_replies_and_impossible_dates_cause_no_clock_warning);
	tcase_add_test(tc, test_several_replies_narrow_a_clock_offset_until_a_clock_is_set);
	tcase_add_test(tc, test_an_overdue_backup_is_a_problem_unless_another_host_has_one);
	tcase_add_test(tc, test_an_old_copy_is_a_problem_unless_another_host_has_one);
	tcase_add_test(tc, test_a_node_that_is_behind_is_a_problem_unless_it_advances);
	tcase_add_test(tc, test_a_node_that_answers_but_does_not_work_is_a_problem);
	tcase_add_test(tc, test_any_missing_connections_are_a_problem);
	tcase_add_test(tc, test_the_host_with_blocked_outgoing_connections_is_named);
	tcase_add_test(tc, test_a_hanging_disk_that_has_room_again_is_not_called_full);
	tcase_add_test(tc, test_the_leader_of_an_earlier_recovery_leaves_nobody_out);
	tcase_add_test(tc, test_a_lost_quorum_comes_before_a_node_that_was_left_out);
	tcase_add_test(tc, test_the_links_of_a_new_member_count_although_it_calls_itself_removed);
	tcase_add_test(tc, test_an_old_address_in_a_removed_node_is_not_blamed_on_a_firewall);
	tcase_add_test(tc, test_a_refusal_is_not_blamed_on_a_firewall);
	tcase_add_test(tc,
	               test_recover_is_not_offered_on_a_node_with_a_later_term_but_an_older_log);
	tcase_add_test(tc, test_the_saved_sides_are_deleted_last_and_only_on_a_condition);
	tcase_add_test(tc, test_a_stopped_node_that_has_diverged_is_started_first);
	tcase_add_test(tc, test_a_newer_version_comes_from_packages_or_the_archive);
	tcase_add_test(tc, test_hosts_whose_mounts_need_the_upgrade_are_named);
	tcase_add_test(tc, test_upgrade_names_older_and_silent_hosts_once);
	tcase_add_test(tc, test_only_a_leader_before_version_0_3_sends_no_copy);
	tcase_add_test(tc, test_a_damaged_store_that_can_get_no_copy_is_not_the_first_problem);
	tcase_add_test(tc, test_a_rebuild_that_full_disks_prevent_begins_on_their_hosts);
	tcase_add_test(tc, test_a_stopped_side_may_continue_on_a_node_that_rejects_this_host);
	tcase_add_test(tc, test_no_state_of_three_nodes_gets_harmful_advice);
	tcase_add_test(tc, test_the_advice_to_leave_says_what_happens_to_the_data);
	tcase_add_test(tc, test_a_step_on_this_host_changes_the_examined_cluster);
	tcase_add_test(tc, test_a_stopped_node_is_rebuilt_only_while_the_winning_side_works);
	suite_add_tcase(suite, tc);
	srunner_run_all(runner, CK_ENV);
	failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
