/* Tests of the roster: which host may join, its limits, and how the store keeps it. */
#include "../../src/tls/token.h"
#include "store_kit.h"

#define NOW 1000000

static struct roster r;
static struct rfs_err err;
static char hash[ROSTER_HASH_BYTES]; /* of the latest token */

static int add_token(enum cert_role role)
{
	struct roster_token t = {.role = role, .expires_s = NOW + 60};

	token_hash_secret(hash, t.hash);
	memcpy(hash, t.hash, sizeof(hash));
	return roster_add_token(&r, &t, NOW, &err);
}

static int join(const struct roster_host *wish)
{
	return roster_join(&r, hash, wish, NOW, &err);
}

static void teardown(void)
{
	roster_free(&r);
}

static const struct roster_host first = {.name = "host", .key = "1", .address = "a:1"};
static const struct roster_host second = {.name = "host", .key = "2", .address = "b:1"};

START_TEST(test_only_the_first_host_may_repeat_its_request_and_only_until_it_is_removed)
{
	ck_assert_int_eq(add_token(CERT_NODE), 0);
	ck_assert_int_eq(roster_join(&r, hash, &first, NOW + 60, &err), -EACCES);
	ck_assert_int_eq(join(&first), 0);
	ck_assert_int_eq(join(&first), 0);
	ck_assert_int_eq(join(&second), -EACCES);
	ck_assert_uint_eq(r.n_hosts, 1);
	roster_remove_host(&r, &r.hosts[0]);
	ck_assert_int_eq(join(&first), -EACCES);
}
END_TEST

START_TEST(test_the_cluster_chooses_name_role_and_id)
{
	const struct roster_host greedy = {
	        .name = "web", .key = "3", .role = CERT_NODE, .node_id = 9};

	ck_assert(add_token(CERT_NODE) == 0 && join(&first) == 0);
	ck_assert(add_token(CERT_NODE) == 0 && join(&second) == 0);
	ck_assert_str_eq(roster_find_node(&r, 2)->name, "host-2");
	roster_remove_host(&r, roster_find_node(&r, 2));
	ck_assert(add_token(CERT_NODE) == 0 && join(&second) == 0);
	ck_assert_uint_eq(roster_find_key(&r, "2")->node_id, 3);

	ck_assert(add_token(CERT_READER) == 0 && join(&greedy) == 0);
	ck_assert(roster_lists(&r, &(struct cert_name){.role = CERT_READER, .name = "web"}, "3"));
	ck_assert(!roster_lists(&r, &(struct cert_name){.role = CERT_ADMIN, .name = "web"}, "3"));
	ck_assert(!roster_lists(&r, &(struct cert_name){.role = CERT_NODE, .node_id = 1}, "2"));
}
END_TEST

static int store_bytes(struct kit *k, const struct buf *b, uint64_t old_hash)
{
	return kit_do(k, &(struct fs_op){.kind = FS_OP_ROSTER_SET,
	                                 .roster = {old_hash, b->data, (uint32_t)b->len}});
}

START_TEST(test_the_largest_roster_fits_into_an_entry_and_survives_a_restart)
{
	struct roster_host h = {0};
	struct store_roster stored;
	struct buf b = {0};
	uint64_t old_hash;
	struct kit k;

	for (unsigned i = 0; i <= ROSTER_HOSTS_MAX; i++) {
		(void)snprintf(h.name, sizeof(h.name), "%-63u", i);
		(void)snprintf(h.key, sizeof(h.key), "%-127u", i);
		memset(strchr(h.name, ' '), 'x', strlen(strchr(h.name, ' ')));
		ck_assert_int_eq(add_token(CERT_CLIENT), 0);
		ck_assert_int_eq(join(&h), i < ROSTER_HOSTS_MAX ? 0 : -E2BIG);
	}
	roster_encode(&r, &b);
	roster_free(&r);
	ck_assert_uint_lt(b.len, FS_WRITE_BYTES_MAX - 65536);

	kit_open_disk(&k);
	ck_assert_int_eq(store_bytes(&k, &b, 0), 0);
	ck_assert_int_eq(store_bytes(&k, &b, 0), RFS_EPRECONDITION);
	old_hash = store_get_roster(k.s).hash;
	kit_commit(&k);
	kit_reopen_disk(&k);
	stored = store_get_roster(k.s);
	ck_assert_int_eq(roster_decode(&r, stored.data, stored.len - 1, &err), RFS_ECORRUPT);
	ck_assert_int_eq(roster_decode(&r, stored.data, stored.len, &err), 0);
	ck_assert_uint_eq(r.n_hosts, ROSTER_HOSTS_MAX);
	b.len = 10;
	ck_assert_int_eq(store_bytes(&k, &b, old_hash), 0);
	kit_verify(&k);
	kit_close(&k);
	buf_free(&b);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("roster");
	TCase *t = tcase_create("roster");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_test(
	        t, test_only_the_first_host_may_repeat_its_request_and_only_until_it_is_removed);
	tcase_add_test(t, test_the_cluster_chooses_name_role_and_id);
	tcase_add_test(t, test_the_largest_roster_fits_into_an_entry_and_survives_a_restart);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
