/* Tests which addresses a node dials when its list of members is lost or outdated. */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/replica/members/addresses.h"

/* Stubs for core.c, incarnations.c and members.c. They model node 1, which was connected to node 3 in the past. */
struct core {
	struct raft_conf conf;
	const char *damage;
	raft_index conf_index;
	uint64_t now_ms;
};

static struct core core;
static struct addresses *as;
static struct wire_addresses sent;

#pragma GCC diagnostic ignored "-Wunused-parameter"
/* NOLINTBEGIN(misc-unused-parameters): stubs */
/* clang-format off */
const struct raft_conf *core_conf(const struct core *c) { return &c->conf; }
const struct replica_shell *core_shell(const struct core *)
{
	static const struct replica_shell without_certificates;

	return &without_certificates;
}

const char *core_damage(const struct core *c) { return c->damage; }
raft_id core_id(const struct core *c) { return 1; }
bool core_leads(const struct core *c) { return false; }
uint64_t core_now_ms(const struct core *c) { return c->now_ms; }
struct raft_status core_status(const struct core *c) { return (struct raft_status){.conf_index = c->conf_index}; }
const char *core_address_of(const struct core *c, raft_id id) { return "new:1"; }
void core_set_address(struct core *c, const char *address) {}
uint32_t core_version_of(const struct core *c, raft_id id) { return FS_VERSION_MAX; }
void core_send(const struct core *c, raft_id to, const struct wire_message *m) { sent = *m->addresses; }
size_t incarnations_count(const struct incarnations *in) { return 1; }
raft_id incarnations_id_at(const struct incarnations *in, size_t i) { return 3; }
uint64_t incarnations_of(const struct incarnations *in, raft_id id) { return id == 3; }
uint64_t incarnations_find(const struct incarnations *in, raft_id id) { return id == 3; }
bool members_is_removed(const struct members *ms) { return false; }
int members_change(struct members *ms, const struct raft_conf *conf) { return 0; }
/* clang-format on */
/* NOLINTEND(misc-unused-parameters) */

static void set_up(void)
{
	core = (struct core){.damage = "a record is missing"};
	as = addresses_new(&core, NULL, NULL);
	addresses_add_listed(as, 1, "new:1");
	addresses_add_listed(as, 2, "listed:2");
}

static void tear_down(void)
{
	addresses_free(as);
}

START_TEST(test_known_nodes_are_presumed_members_only_while_the_list_is_lost)
{
	raft_id ids[REPLICA_PRESUMED_MAX];

	ck_assert_uint_eq(addresses_presume_members(as, ids), 2);
	ck_assert(ids[0] == 3 && ids[1] == 2);
	core.conf = (struct raft_conf){.voters = {1, 2}, .n_voters = 2};
	ck_assert_uint_eq(addresses_presume_members(as, ids), 0);
	core = (struct core){0}; /* a new node, which waits to be added */
	ck_assert_uint_eq(addresses_presume_members(as, ids), 0);
}
END_TEST

START_TEST(test_addresses_of_presumed_members_are_learned_and_shared)
{
	const struct wire_addresses m = {"listed:2", .reached = {{3, "moved:3"}}, .n_reached = 1};

	addresses_receive(as, 2, 1, &m);
	ck_assert_str_eq(addresses_next(as, 3), "moved:3");
	addresses_reached(as, 3);
	addresses_share(as);
	ck_assert_str_eq(sent.reached[0].address, "moved:3");
}
END_TEST

static bool is_dialed(raft_id id, const char *address)
{
	for (int i = 0; i < 10; i++)
		if (strcmp(addresses_next(as, id), address) == 0)
			return true;
	return false;
}

START_TEST(test_a_new_member_is_dialed_at_a_contact_but_not_at_an_old_address)
{
	core = (struct core){.conf = {.voters = {1, 2}, .n_voters = 2}, .conf_index = 5};
	addresses_add_listed(as, 0, "contact:9");
	ck_assert(is_dialed(2, "contact:9") && !is_dialed(2, "listed:2"));
}
END_TEST

START_TEST(test_a_learner_without_a_leader_dials_a_new_member_everywhere)
{
	core = (struct core){
	        .conf = {.voters = {2}, .n_voters = 1, .learners = {1}, .n_learners = 1},
	        .conf_index = 5};
	addresses_share(as);
	ck_assert(!is_dialed(2, "listed:2"));
	core.now_ms = 60000;
	ck_assert(is_dialed(2, "listed:2"));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("addresses");
	TCase *c = tcase_create("addresses");
	SRunner *r;
	int failed;

	tcase_add_checked_fixture(c, set_up, tear_down);
	tcase_add_test(c, test_known_nodes_are_presumed_members_only_while_the_list_is_lost);
	tcase_add_test(c, test_addresses_of_presumed_members_are_learned_and_shared);
	tcase_add_test(c, test_a_new_member_is_dialed_at_a_contact_but_not_at_an_old_address);
	tcase_add_test(c, test_a_learner_without_a_leader_dials_a_new_member_everywhere);
	suite_add_tcase(s, c);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
