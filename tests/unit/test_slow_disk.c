/* Tests src/replica/disk/slow_disk.c and disk_health.c on the nodes of the simulator, in virtual time. This file
 * replaces the simulator's disks and faults: each node's syncs take the time that a test chooses. */
#include <errno.h>
#include "store_kit.h"
#include "../sim/mount.h"
#include "../sim/node.h"

#define MS      1000ull
#define SECONDS 1000000ull
#define FAST_US 300u
#define NEVER   UINT64_MAX

/* These globals need no reset, because each test runs in its own process. */
static struct sim *sim;
static struct {
	uint64_t min_us, max_us, busy_until_us;
	unsigned cpu_wait_percent;
} disks[SIM_NODES_MAX];
static uint64_t leader_penalty_us; /* extra time for each sync on whichever node is the leader */
static struct {
	uint64_t pause_us; /* the pause between two writes of the test's client */
	uint64_t ended_us, began_us, took_us;
	/* The node that handles the running write; NULL: no write is in progress. */
	struct sim_node *at;
	raft_index index;
} writer;

static struct sim_node *find_leader(void)
{
	for (unsigned i = 0; i < sim->plan.nodes; i++)
		if (node_leads(&sim->nodes[i]))
			return &sim->nodes[i];
	return NULL;
}

static struct sim_node *follower(unsigned n)
{
	return &sim->nodes[(find_leader()->at + 1 + n) % sim->plan.nodes];
}

static struct wire_status status_of(const struct sim_node *v)
{
	struct wire_status st = {0};

	replica_get_status(v->replica, &st);
	return st;
}

static void set_disk(const struct sim_node *v, uint64_t min_us, uint64_t max_us)
{
	disks[v->at].min_us = min_us;
	disks[v->at].max_us = max_us;
}

static void set_all_disks(uint64_t min_us, uint64_t max_us)
{
	for (unsigned i = 0; i < sim->plan.nodes; i++)
		set_disk(&sim->nodes[i], min_us, max_us);
}

/* Simulate a node's disk: write the log at once, but report completion only after the sync time that the test has
 * chosen. */
static void run_disk(struct sim_node *v)
{
	const uint64_t syncs = memfs_calls(v->disk, MEMFS_FDATASYNC);
	uint64_t us;

	if (!v->up || sim->now_us <= disks[v->at].busy_until_us || !wal_work(v->wal))
		return;
	us = rng_between(&sim->rng, disks[v->at].min_us, disks[v->at].max_us) +
	     (node_leads(v) ? leader_penalty_us : 0);
	if (memfs_calls(v->disk, MEMFS_FDATASYNC) > syncs)
		wal_note_sync(v->wal, us, us * disks[v->at].cpu_wait_percent / 100);
	disks[v->at].busy_until_us = sim->now_us + us;
	node_post(v, us, SIM_POLL);
	node_post(v, us + 1, SIM_WAKE);
}

static void run_writer(void)
{
	if (writer.at != NULL && !node_leads(writer.at))
		writer.at = NULL;
	if (writer.at != NULL && store_applied(writer.at->store).index >= writer.index) {
		writer.took_us = sim->now_us - writer.began_us;
		writer.ended_us = sim->now_us;
		writer.at = NULL;
	}
	if (writer.at != NULL || sim->now_us - writer.ended_us < writer.pause_us)
		return;
	writer.at = find_leader();
	if (writer.at == NULL)
		return;
	writer.began_us = sim->now_us;
	writer.index = raft_get_status(writer.at->raft).last.index + 1;
	node_propose(writer.at, &(struct fs_op){FS_OP_TRIM, .age_ms = UINT64_MAX});
}

static void run_for(uint64_t us)
{
	const uint64_t end_us = sim->now_us + us;

	if (sigsetjmp(sim->failed, 1) != 0)
		ck_abort_msg("%s", sim->message);
	while (sim->heap[0].at_us <= end_us) {
		struct sim_event *e = sim->heap[0].event;

		if (e->kind == SIM_DISK) /* run_disk() does this work, so cancel the event */
			e->number = 0;
		sim_step(sim);
		run_writer();
		for (unsigned i = 0; i < sim->plan.nodes; i++)
			run_disk(&sim->nodes[i]);
	}
	sim->now_us = end_us;
}

static void start(unsigned nodes, uint64_t delay_us, uint64_t pause_us, int seed)
{
	log_set_level(LOG_LEVEL_ERROR);
	sim = sim_new((uint64_t)seed + 1, &(struct sim_plan){.nodes = nodes,
	                                                     .founders = nodes,
	                                                     .delay_min_us = delay_us,
	                                                     .delay_max_us = delay_us,
	                                                     .disk_max_us = 1,
	                                                     .job_us = 1,
	                                                     .idle_disks = 1,
	                                                     .session_ms = 10000,
	                                                     .segment_bytes = 1u << 20,
	                                                     .uncommitted_bytes = 1u << 20,
	                                                     .chunk_bytes = 4096,
	                                                     .check_step_bytes = 32768,
	                                                     .keep_entries = 100000});
	sim->calm = true;
	writer.pause_us = pause_us;
	sim_start_nodes(sim);
	set_all_disks(FAST_US, FAST_US);
	run_for(10 * SECONDS + rng_below(&sim->rng, 3 * SECONDS));
	ck_assert_ptr_nonnull(find_leader());
	sim->totals.elections = 0;
}

static uint64_t time_next_write(void)
{
	const uint64_t pause_us = writer.pause_us;

	writer.at = NULL;
	writer.took_us = writer.pause_us = 0;
	run_writer();
	run_disk(writer.at);
	writer.pause_us = NEVER;
	while (writer.took_us == 0)
		run_for(MS);
	writer.pause_us = pause_us;
	return writer.took_us;
}

static const uint64_t pauses_us[] = {20 * MS, SECONDS, NEVER};

START_TEST(test_writes_are_fast_ten_seconds_after_the_leaders_disk_became_slow)
{
	static const uint64_t slow_us[] = {8 * MS, 20 * MS, 300 * MS, 1200 * MS};
	struct sim_node *slow;

	start(_i % 2 == 0 ? 3 : 5, 100, pauses_us[_i / 2 % 3], _i);
	slow = find_leader();
	set_disk(slow, slow_us[_i / 6], slow_us[_i / 6]);
	run_for(10 * SECONDS);
	ck_assert_ptr_ne(find_leader(), slow);
	ck_assert_uint_le(time_next_write(), 2 * (FAST_US + 200));
	run_for(20 * SECONDS);
	ck_assert_uint_eq(sim->totals.elections, 1);
	ck_assert(status_of(slow).is_disk_slow && !status_of(find_leader()).is_disk_slow);
	set_disk(slow, FAST_US, FAST_US);
	run_for(15 * SECONDS);
	ck_assert(!status_of(slow).is_disk_slow);
}
END_TEST

START_TEST(test_an_idle_leader_hands_over_although_its_last_writes_were_acknowledged_late)
{
	struct sim_node *slow;

	start(3, 100, SECONDS, _i);
	slow = find_leader();
	set_all_disks(100 * MS, 100 * MS);
	for (int i = 0; i <= _i; i++)
		ck_assert_uint_ge(time_next_write(), 100 * MS);
	writer.pause_us = NEVER;
	run_for(SECONDS);
	set_all_disks(FAST_US, FAST_US);
	set_disk(slow, 30 * MS, 30 * MS);
	run_for(10 * SECONDS);
	ck_assert_ptr_ne(find_leader(), slow);
}
END_TEST

START_TEST(test_the_leader_stays_if_all_disks_are_slow)
{
	start(3, 100, pauses_us[_i % 3], _i);
	set_all_disks(200 * MS, 400 * MS);
	run_for(120 * SECONDS);
	ck_assert(status_of(find_leader()).is_disk_slow);
	ck_assert_uint_eq(sim->totals.elections, 0);
}
END_TEST

START_TEST(test_the_leader_stays_if_every_quorum_has_a_slow_disk)
{
	start(3, 100, SECONDS, _i);
	set_disk(find_leader(), 50 * MS, 50 * MS);
	set_disk(follower(0), 50 * MS, 50 * MS);
	run_for(60 * SECONDS);
	ck_assert_uint_eq(sim->totals.elections, 0);
}
END_TEST

START_TEST(test_the_leader_stays_if_the_disks_are_noisy)
{
	start(3, 100, pauses_us[_i % 3], _i);
	set_all_disks(FAST_US, 30 * MS);
	run_for(120 * SECONDS);
	ck_assert_uint_eq(sim->totals.elections, 0);
}
END_TEST

START_TEST(test_the_leader_stays_after_short_stalls)
{
	start(3, 100, pauses_us[_i % 3], _i);
	for (unsigned i = 0; i < 5; i++) {
		set_disk(find_leader(), 400 * MS, 400 * MS);
		run_for(2 * SECONDS);
		set_all_disks(FAST_US, FAST_US);
		run_for(12 * SECONDS);
		ck_assert(!status_of(find_leader()).is_disk_slow);
	}
	ck_assert_uint_eq(sim->totals.elections, 0);
}
END_TEST

START_TEST(test_the_leader_stays_if_the_network_is_slower_than_its_disk)
{
	start(3, _i == 0 ? 20 * MS : 100, SECONDS, _i);
	sim->plan.delay_min_us = sim->plan.delay_max_us = 20 * MS;
	run_for(10 * SECONDS);
	set_disk(find_leader(), 20 * MS, 20 * MS);
	run_for(60 * SECONDS);
	ck_assert(status_of(find_leader()).is_disk_slow);
	ck_assert_uint_eq(sim->totals.elections, 0);
}
END_TEST

START_TEST(test_handovers_become_rare_if_leading_makes_a_disk_slow)
{
	start(3, 100, SECONDS, _i);
	leader_penalty_us = 50 * MS;
	run_for(600 * SECONDS);
	sim->totals.elections = 0;
	run_for(300 * SECONDS);
	ck_assert_uint_le(sim->totals.elections, 4);
}
END_TEST

static void transfer_to(raft_id id)
{
	struct sim_node *leader = find_leader();

	node_begin_turn(leader);
	ck_assert_int_eq(replica_transfer(leader->replica, id), 0);
	node_end_turn(leader);
	run_for(500 * MS);
}

START_TEST(test_a_slow_follower_leads_only_on_request_and_not_for_long)
{
	struct sim_node *slow;

	start(5, 100, 500 * MS, _i);
	slow = follower(0);
	set_disk(slow, 15 * MS, 15 * MS);
	run_for(10 * SECONDS);
	ck_assert(status_of(slow).is_disk_slow);
	/* The first writes are still slow, because the leader delays its messages to followers that the
	 * majority did not need. */
	writer.pause_us = MS;
	run_for(200 * MS);
	writer.pause_us = NEVER;
	run_for(2 * MS);
	ck_assert_uint_le(time_next_write(), 2 * (FAST_US + 200));
	for (unsigned i = 0; i < 10; i++) {
		transfer_to(0);
		ck_assert_ptr_ne(find_leader(), slow);
	}
	transfer_to(slow->id);
	ck_assert_ptr_eq(find_leader(), slow);
	run_for(2 * SECONDS);
	ck_assert_ptr_ne(find_leader(), slow);
	node_crash(find_leader(), END_KILL);
	run_for(900 * MS);
	ck_assert(find_leader() != NULL && find_leader() != slow);
}
END_TEST

START_TEST(test_a_leader_that_waits_for_a_processor_hands_over_and_names_that_cause)
{
	struct sim_node *slow;

	start(3, 100, SECONDS, _i);
	slow = find_leader();
	set_disk(slow, 80 * MS, 80 * MS);
	disks[slow->at].cpu_wait_percent = 95;
	run_for(10 * SECONDS);
	ck_assert(find_leader() != slow && status_of(slow).lacks_cpu);
	disks[slow->at].cpu_wait_percent = 10;
	run_for(10 * SECONDS);
	ck_assert(status_of(slow).is_disk_slow && !status_of(slow).lacks_cpu);
}
END_TEST

static uint64_t count_writes(const struct sim_node *v, uint64_t us)
{
	const uint64_t before = memfs_calls(v->disk, MEMFS_PWRITE);

	run_for(us);
	return memfs_calls(v->disk, MEMFS_PWRITE) - before;
}

START_TEST(test_idle_nodes_write_as_rarely_as_the_manual_says)
{
	uint64_t writes;

	start(_i == 0 ? 3 : 1, 100, NEVER, _i);
	run_for(60 * SECONDS);
	writes = count_writes(follower(0), 600 * SECONDS);
	ck_assert_uint_ge(writes, 9);
	ck_assert_uint_le(writes, 10);
	ck_assert_uint_le(count_writes(find_leader(), 60 * SECONDS), 20);
}
END_TEST

START_TEST(test_a_node_survives_a_failed_probe_and_counts_again_after_a_good_one)
{
	static const int errors[] = {-EIO, -ENOSPC, -EDQUOT};
	const bool is_full = errors[_i / 2] != -EIO;
	struct wire_status leader;
	struct sim_node *v;

	start(3, 100, NEVER, _i);
	run_for(20 * SECONDS);
	v = follower(0);
	memfs_fail(v->disk, _i % 2 == 0 ? MEMFS_PWRITE : MEMFS_FDATASYNC, 1, errors[_i / 2]);
	for (unsigned i = 0; i < 650 && !memfs_fired(v->disk); i++)
		run_for(100 * MS);
	run_for(SECONDS);
	leader = status_of(find_leader());
	ck_assert(status_of(v).disk_hangs == !is_full && leader.members[v->at].is_full == is_full);
	ck_assert_int_eq(leader.members[v->at].disk_error, is_full ? 0 : -EIO);
	run_for(3 * SECONDS);
	leader = status_of(find_leader());
	ck_assert(!status_of(v).disk_hangs && !leader.members[v->at].is_full);
	ck_assert_int_eq(leader.members[v->at].disk_error, 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("slow_disk");
	TCase *t = tcase_create("slow_disk");

	tcase_set_timeout(t, 120);
	tcase_add_loop_test(t, test_writes_are_fast_ten_seconds_after_the_leaders_disk_became_slow,
	                    0, 24);
	tcase_add_loop_test(
	        t, test_an_idle_leader_hands_over_although_its_last_writes_were_acknowledged_late,
	        0, 3);
	tcase_add_loop_test(t, test_the_leader_stays_if_all_disks_are_slow, 0, 9);
	tcase_add_test(t, test_the_leader_stays_if_every_quorum_has_a_slow_disk);
	tcase_add_loop_test(t, test_the_leader_stays_if_the_disks_are_noisy, 0, 6);
	tcase_add_loop_test(t, test_the_leader_stays_after_short_stalls, 0, 6);
	tcase_add_loop_test(t, test_the_leader_stays_if_the_network_is_slower_than_its_disk, 0, 2);
	tcase_add_test(t, test_handovers_become_rare_if_leading_makes_a_disk_slow);
	tcase_add_loop_test(t, test_a_slow_follower_leads_only_on_request_and_not_for_long, 0, 12);
	tcase_add_test(t, test_a_leader_that_waits_for_a_processor_hands_over_and_names_that_cause);
	tcase_add_loop_test(t, test_idle_nodes_write_as_rarely_as_the_manual_says, 0, 2);
	tcase_add_loop_test(
	        t, test_a_node_survives_a_failed_probe_and_counts_again_after_a_good_one, 0, 6);
	suite_add_tcase(s, t);
	return kit_run(s);
}
