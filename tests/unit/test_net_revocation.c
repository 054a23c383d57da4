/* Tests which answers of a node to a connection's handshake prove that this host's certificate is revoked, and how long
 * the host then believes that. */
#include <check.h>
#include <stdlib.h>
#include <unistd.h>
#include "../../src/base/fsdir.h"
#include "../../src/base/mem.h"
#include "../../src/net/revocation.h"
#include "../../src/tls/host_files.h"
#include "../../src/tls/managed.h"

#define OWN_VERSION 5u

static char dir[PATH_MAX], proof[TLS_PATH_MAX];
static uv_loop_t loop;
static struct tls_context *tls;
static struct revocation *revocation;
static uint64_t generation;
static unsigned n_changes;
static struct rfs_err err;

static void count_change(void *)
{
	n_changes++;
}

static void restart(void)
{
	revocation_stop(revocation);
	revocation = revocation_start(&loop, tls, dir, count_change, NULL);
}

static void take_own_roster(uint64_t version)
{
	struct roster r;

	roster_copy(&r, tls_managed_roster(tls));
	r.version = version;
	ck_assert(tls_managed_take_roster(tls, &r));
	roster_free(&r);
}

static void set_up(void)
{
	const struct roster_host first = {.name = "a", .node_id = 1, .address = "127.0.0.1:1"};
	static struct tls_opts opts;

	ck_assert_int_eq(fsdir_make_temporary("raftfs-revocation", dir, &err), 0);
	ck_assert_int_eq(host_files_create_cluster(dir, "demo", &first, &err), 0);
	(void)snprintf(opts.managed_dir, sizeof(opts.managed_dir), "%s", dir);
	ck_assert(host_files_path(dir, HOST_CA_FILE, opts.files.ca, &err) == 0 &&
	          host_files_path(dir, HOST_CERT_FILE, opts.files.cert, &err) == 0 &&
	          host_files_path(dir, HOST_KEY_FILE, opts.files.key, &err) == 0 &&
	          host_files_path(dir, HOST_REVOKED_FILE, proof, &err) == 0);
	ck_assert_msg(tls_context_new(&tls, &opts, &err) == 0, "%s", err.msg);
	generation = tls_managed_roster(tls)->generation;
	take_own_roster(OWN_VERSION);
	ck_assert_int_eq(uv_loop_init(&loop), 0);
	revocation = NULL;
	n_changes = 0;
	restart();
}

static void tear_down(void)
{
	revocation_stop(revocation);
	(void)uv_run(&loop, UV_RUN_DEFAULT);
	ck_assert_int_eq(uv_loop_close(&loop), 0);
	tls_context_free(tls);
	ck_assert_int_eq(fsdir_remove_tree(dir), 0);
}

static bool is_revoked(void)
{
	return revocation_reason(revocation) != NULL;
}

enum answer { ACCEPTS, LACKS_KEY, REFUSES_OTHERWISE };

/* Simulate a node's answer to this host's hello. Returns whether the host then considers its certificate revoked. */
static bool hear(enum answer answer, uint64_t roster_generation, uint64_t roster_version)
{
	const struct wire_hello_reply reply = {.code = answer == ACCEPTS ? 0 : RFS_EIDENTITY,
	                                       .roster_generation = roster_generation,
	                                       .roster_version = roster_version,
	                                       .is_unlisted = answer == LACKS_KEY};

	revocation_note_reply(revocation, &reply, "node", 0);
	return is_revoked();
}

START_TEST(test_only_a_later_roster_without_the_key_is_a_proof)
{
	/* A node of an older release refuses a host without saying which roster of certificates it has. That does not
	 * prove a revocation. */
	ck_assert(!hear(REFUSES_OTHERWISE, 0, 0));
	ck_assert(!hear(REFUSES_OTHERWISE, generation, OWN_VERSION + 1));
	/* A node with an older roster of certificates may not know yet that this host has joined. Its refusal does not
	 * prove a revocation. */
	ck_assert(!hear(LACKS_KEY, generation, OWN_VERSION - 1));
	ck_assert(!hear(LACKS_KEY, generation - 1, OWN_VERSION + 1));
	/* A restore from a backup raises the roster's generation, but not its version. A refusal with such a roster
	 * does not prove a revocation either. */
	ck_assert(!hear(LACKS_KEY, generation + 1, OWN_VERSION));
	ck_assert(!hear(ACCEPTS, generation, OWN_VERSION + 2));
	ck_assert(!hear(LACKS_KEY, generation, OWN_VERSION + 1));
	ck_assert_int_ne(access(proof, F_OK), 0);
	ck_assert(hear(LACKS_KEY, generation + 1, OWN_VERSION + 3));
}
END_TEST

START_TEST(test_the_term_of_a_recovery_is_a_proof_even_with_an_older_roster)
{
	struct wire_hello_reply reply = {.code = RFS_EIDENTITY,
	                                 .roster_generation = generation,
	                                 .roster_version = OWN_VERSION - 1,
	                                 .is_unlisted = true,
	                                 .last_term = 9};

	revocation_note_reply(revocation, &reply, "node", 5);
	ck_assert(!is_revoked());
	reply.last_term += RAFT_RECOVERY_TERM_STEP;
	revocation_note_reply(revocation, &reply, "node", 0); /* a new node has no log yet */
	ck_assert(!is_revoked());
	revocation_note_reply(revocation, &reply, "node", 5);
	ck_assert(is_revoked());
}
END_TEST

START_TEST(test_a_node_that_may_serve_a_rival_side_revokes_nothing)
{
	const raft_term term = RAFT_RECOVERY_TERM_STEP + 1;
	const struct wire_hello_reply reply = {.code = RFS_EIDENTITY,
	                                       .roster_generation = generation + 1,
	                                       .roster_version = OWN_VERSION + 9,
	                                       .is_unlisted = true,
	                                       .last_term = term + 1};
	struct roster r;

	roster_copy(&r, tls_managed_roster(tls));
	r.version++;
	r.split.nodes[r.split.n_nodes++] = (struct split_node){.id = 4, .key = "rival"};
	ck_assert(tls_managed_take_roster(tls, &r));
	roster_free(&r);
	revocation_note_reply(revocation, &reply, "rival", term);
	ck_assert(!is_revoked());
	revocation_note_reply(revocation, &reply, "member", term);
	ck_assert(is_revoked());
}
END_TEST

START_TEST(test_a_revocation_outlasts_restarts_and_nodes_with_old_rosters)
{
	ck_assert(hear(LACKS_KEY, generation, OWN_VERSION + 2));
	restart();
	ck_assert(is_revoked());
	ck_assert(hear(ACCEPTS, 0, 0));
	ck_assert(hear(ACCEPTS, generation, OWN_VERSION + 1));
	ck_assert(!hear(ACCEPTS, generation, OWN_VERSION + 3));
	ck_assert(!hear(LACKS_KEY, generation, OWN_VERSION + 2));
}
END_TEST

START_TEST(test_a_new_roster_on_the_host_ends_a_revocation)
{
	ck_assert(hear(LACKS_KEY, generation, OWN_VERSION + 1));
	take_own_roster(OWN_VERSION + 2);
	restart();
	ck_assert(!is_revoked());
	ck_assert_int_ne(access(proof, F_OK), 0);
}
END_TEST

START_TEST(test_a_proof_about_another_key_is_ignored)
{
	char *line = mem_printf("%llu 99 other\n", (unsigned long long)generation);
	const char *const texts[] = {line, "", "1", "\xff\n"};

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		ck_assert_int_eq(host_files_write(dir, HOST_REVOKED_FILE, texts[i], &err), 0);
		restart();
		ck_assert(!is_revoked());
	}
	free(line);
}
END_TEST

static void end_wait(uv_timer_t *timer)
{
	if (n_changes == 2)
		uv_close((uv_handle_t *)timer, NULL);
}

START_TEST(test_the_other_programs_of_the_host_are_notified)
{
	struct revocation *other = revocation_start(&loop, tls, dir, count_change, NULL);
	uv_timer_t timer;

	ck_assert(hear(LACKS_KEY, generation, OWN_VERSION + 1));
	ck_assert_uint_eq(n_changes, 0);
	ck_assert(uv_timer_init(&loop, &timer) == 0 &&
	          uv_timer_start(&timer, end_wait, 0, 10) == 0);
	(void)uv_run(&loop, UV_RUN_DEFAULT);
	ck_assert_ptr_nonnull(revocation_reason(other));
	revocation_stop(other);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("net_revocation");
	TCase *t = tcase_create("revocation");
	SRunner *r;
	int failed;

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_only_a_later_roster_without_the_key_is_a_proof);
	tcase_add_test(t, test_the_term_of_a_recovery_is_a_proof_even_with_an_older_roster);
	tcase_add_test(t, test_a_node_that_may_serve_a_rival_side_revokes_nothing);
	tcase_add_test(t, test_a_revocation_outlasts_restarts_and_nodes_with_old_rosters);
	tcase_add_test(t, test_a_new_roster_on_the_host_ends_a_revocation);
	tcase_add_test(t, test_a_proof_about_another_key_is_ignored);
	tcase_add_test(t, test_the_other_programs_of_the_host_are_notified);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
