/* Tests of the roster: which host may join, its limits, and how the store keeps it. */
#include "../../src/roster/callers.h"
#include "../../src/store/access.h"
#include "../../src/tls/token.h"
#include "store_kit.h"

#define NOW 1000000

static struct roster r;
static struct rfs_err err;
static char hash[ROSTER_HASH_BYTES]; /* of the latest token */

static int add_token_like(struct roster_token t)
{
	t.expires_s = NOW + 60;
	token_hash_secret(hash, t.hash);
	memcpy(hash, t.hash, sizeof(hash));
	return roster_add_token(&r, &t, NOW, &err);
}

static int add_token(enum cert_role role)
{
	return add_token_like((struct roster_token){.role = role});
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

START_TEST(test_only_a_joining_node_gets_the_name_of_a_removed_host)
{
	ck_assert(add_token(CERT_NODE) == 0 && join(&first) == 0);
	ck_assert(add_token(CERT_NODE) == 0 && join(&second) == 0);
	roster_find_node(&r, 2)->has_voted = _i == 1;
	roster_remove_host(&r, roster_find_node(&r, 1));
	ck_assert_str_eq(roster_find_node(&r, 2)->name, _i == 1 ? "host-2" : "host");
}
END_TEST

START_TEST(test_a_text_names_a_node_by_id_name_or_address)
{
	ck_assert(roster_text_names_node("2", 2, "db", "[fd00::1]:7001"));
	ck_assert(roster_text_names_node("db", 2, "db", "[fd00::1]:7001"));
	ck_assert(roster_text_names_node("fd00::1", 2, "db", "[fd00::1]:7001"));
	ck_assert(roster_text_names_node("10.0.0.1:7001", 2, "db", "10.0.0.1:7001"));
	ck_assert(!roster_text_names_node("10.0.0.1", 2, "db", "10.0.0.10:7001"));
	ck_assert(!roster_text_names_node("3", 2, "3", "a:1")); /* a number is always an id */
	ck_assert(!roster_text_names_node("", 2, "", "a:1"));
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

START_TEST(test_a_fleet_token_counts_each_host_once_and_only_an_undo_gives_a_use_back)
{
	static const struct roster_host web[] = {{.name = "web", .key = "a"},
	                                         {.name = "web", .key = "b"},
	                                         {.name = "web", .key = "c"}};

	ck_assert_int_eq(add_token_like((struct roster_token){.role = CERT_READER, .uses = 2}), 0);
	ck_assert_int_eq(join(&first), -EACCES); /* a node */
	ck_assert(join(&web[0]) == 0 && join(&web[0]) == 0);
	ck_assert(join(&web[1]) == 0 && join(&web[1]) == 0);
	ck_assert_int_eq(join(&web[2]), -EACCES);
	for (int i = 0; i < 2; i++)
		ck_assert_int_eq(roster_leave(&r, hash, "b", &err), 0);
	ck_assert_int_eq(join(&web[2]), 0);
	ck_assert_str_eq(roster_find_key(&r, "c")->name, "web-2");
	ck_assert_int_eq(roster_leave(&r, "", "a", &err), 0);
	ck_assert_int_eq(join(&web[0]), -EACCES);
	ck_assert_int_eq(join(&web[2]), 0);
}
END_TEST

START_TEST(test_a_fleet_token_is_only_for_clients_and_readers)
{
	static const struct roster_token wrong[] = {
	        {.role = CERT_NODE, .uses = 2},
	        {.role = CERT_ADMIN, .uses = 2},
	        {.role = CERT_NODE, .ephemeral_s = 60},
	        {.role = CERT_CLIENT, .uses = 2, .service = "pg"},
	        {.role = CERT_CLIENT, .uses = 2, .ephemeral_s = ROSTER_EPHEMERAL_S_MIN - 1},
	};

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		ck_assert_int_eq(add_token_like(wrong[i]), -EINVAL);
}
END_TEST

START_TEST(test_a_token_has_only_valid_groups)
{
	static const char *const wrong[] = {
	        "everyone", "web,everyone",
	        ",",        "web,",
	        ",web",     "a,,b",
	        "a b",      "a/b",
	        "\033[2J",  "a123456789b123456789c123456789d123456789e123456789f123456789g123"};
	struct roster_token t = {.role = CERT_CLIENT, .groups = "web,everyone-else,db.1"};

	ck_assert_int_eq(add_token_like(t), 0);
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		(void)snprintf(t.groups, sizeof(t.groups), "%s", wrong[i]);
		ck_assert_msg(add_token_like(t) == -EINVAL, "the groups \"%s\" are accepted",
		              wrong[i]);
	}
	ck_assert_uint_eq(r.n_tokens, 1);
}
END_TEST

static const struct roster_token for_service = {
        .role = CERT_CLIENT, .groups = "db,web", .service = "pg"};
static const struct roster_host service = {.name = "other", .key = "7"};

START_TEST(test_a_service_gets_the_name_in_its_token_or_none)
{
	char earlier[ROSTER_HASH_BYTES];

	ck_assert_int_eq(add_token_like((struct roster_token){.role = CERT_NODE, .service = "pg"}),
	                 -EINVAL);
	ck_assert_int_eq(add_token_like(for_service), 0);
	memcpy(earlier, hash, sizeof(hash));
	ck_assert(add_token_like(for_service) == 0 && join(&service) == 0 && join(&service) == 0);
	ck_assert(roster_find_name(&r, "pg")->is_service);
	ck_assert_int_eq(roster_join(&r, earlier, &(struct roster_host){.name = "pg", .key = "8"},
	                             NOW, &err),
	                 -EEXIST);
	ck_assert_int_eq(add_token_like(for_service), -EEXIST);
	ck_assert_uint_eq(r.n_hosts, 1);
}
END_TEST

START_TEST(test_the_recorded_certificate_of_a_service_only_becomes_newer)
{
	const int64_t valid_s = (int64_t)AUTHORITY_CERT_DAYS * 86400, later = NOW + 86400;
	const char authority[ROSTER_PEM_BYTES] = "next";
	const struct roster_host *h;

	ck_assert(add_token_like(for_service) == 0 && join(&service) == 0);
	h = &r.hosts[0];
	roster_note_cert(&r, "7", NOW + valid_s + 1, later);
	roster_note_cert(&r, "7", NOW, later);
	roster_note_cert(&r, "7", INT64_MIN, later);
	roster_note_cert(&r, "7", INT64_MAX, later);
	ck_assert_int_eq(h->cert_expires_s, NOW + valid_s);
	roster_note_cert(&r, "7", later + valid_s, later);
	ck_assert_int_eq(h->cert_expires_s, later + valid_s);

	ck_assert(!roster_has_old_cert(&r, h));
	roster_set_authority(&r, authority, 5);
	ck_assert(roster_has_old_cert(&r, h));
	roster_note_cert(&r, "7", later + valid_s, later);
	ck_assert(!roster_has_old_cert(&r, h));
}
END_TEST

START_TEST(test_only_a_renewal_moves_a_service_behind_newer_nodes)
{
	const int64_t valid_s = (int64_t)AUTHORITY_CERT_DAYS * 86400, later = NOW + 600;

	ck_assert(add_token_like(for_service) == 0 && join(&service) == 0);
	roster_add_host(&r, &(struct roster_host){"d", CERT_NODE, "8", .node_id = 4});
	roster_note_cert(&r, "7", NOW + valid_s + 1, later);
	ck_assert(r.hosts[0].is_service);
	roster_note_cert(&r, "7", later + valid_s, later);
	ck_assert(r.hosts[0].node_id == 4 && r.hosts[1].cert_expires_s == later + valid_s);
}
END_TEST

START_TEST(test_the_chain_keeps_the_newest_certificates_whole)
{
	char cert[ROSTER_PEM_BYTES];

	for (unsigned i = 0; i <= ROSTER_CHAIN_MAX; i++) {
		(void)snprintf(cert, sizeof(cert), "-----BEGIN %u.", i);
		roster_extend_chain(&r, cert);
	}
	ck_assert_str_eq(r.chain,
	                 "-----BEGIN 8.-----BEGIN 7.-----BEGIN 6.-----BEGIN 5.-----BEGIN 4."
	                 "-----BEGIN 3.-----BEGIN 2.-----BEGIN 1.");
	(void)snprintf(cert, sizeof(cert), "-----BEGIN %1489d", 0);
	for (unsigned i = 0; i < ROSTER_CHAIN_MAX; i++)
		roster_extend_chain(&r, cert);
	ck_assert_uint_eq(strlen(r.chain), 5 * strlen(cert));
}
END_TEST

/* Store `r` in place of `old`, as the leader does. Returns how many groups the key "7" then has. */
static size_t store_with_groups(struct kit *k, struct roster *old)
{
	struct buf b = {0}, changes = {0};
	size_t n;

	roster_encode(&r, &b);
	roster_put_group_changes(old, &r, store_access_table(k->s), true, &changes);
	ck_assert_int_eq(
	        kit_do(k, &(struct fs_op){.kind = FS_OP_ROSTER_SET,
	                                  .roster = {.old_hash = store_get_roster(k->s).hash,
	                                             .data = b.data,
	                                             .data_len = (uint32_t)b.len,
	                                             .changes = changes.data,
	                                             .changes_len = (uint32_t)changes.len}}),
	        0);
	buf_free(&b);
	buf_free(&changes);
	roster_free(old);
	roster_copy(old, &r);
	(void)access_find_groups(store_access_table(k->s), access_id_of_key("7"), &n);
	return n;
}

START_TEST(test_a_token_gives_its_groups_once_and_a_revoked_host_is_forgotten)
{
	const uint64_t id = access_id_of_key("7");
	const struct access_change leave = {ACCESS_LEAVE, {id, FS_STR("pg"), .group = FS_STR("web")}};
	struct roster old = {0};
	struct buf b = {0};
	struct kit k;

	kit_open_disk(&k);
	k.pos.index++;
	ck_assert_int_eq(store_set_version(k.s, k.pos, FS_VERSION_MAX, &k.err), 0);
	ck_assert_int_eq(add_token_like(for_service), 0);
	ck_assert_uint_eq(store_with_groups(&k, &old), 0);
	ck_assert_int_eq(join(&service), 0);
	ck_assert_uint_eq(store_with_groups(&k, &old), 2);

	access_change_put(&b, &leave);
	ck_assert_int_eq(kit_do(&k, &(struct fs_op){.kind = FS_OP_GROUPS_SET,
	                                            .groups = {b.data, (uint32_t)b.len}}),
	                 0);
	ck_assert_int_eq(join(&service), 0);
	ck_assert_uint_eq(store_with_groups(&k, &old), 1);

	roster_remove_host(&r, &r.hosts[0]);
	ck_assert_uint_eq(store_with_groups(&k, &old), 0);
	ck_assert(!access_mentions(store_access_table(k.s), id));
	kit_close(&k);
	roster_free(&old);
	buf_free(&b);
}
END_TEST

START_TEST(test_the_largest_roster_of_services_fits_into_an_operation)
{
	struct roster_host h = {.role = CERT_CLIENT,
	                        .is_service = true,
	                        .cert_expires_s = UINT32_MAX,
	                        .cert_generation = INT64_MAX};
	struct roster_token t = {.role = CERT_CLIENT, .expires_s = UINT32_MAX};
	struct buf b = {0};

	memset(h.name, 'x', sizeof(h.name) - 1);
	memset(h.key, 'x', 124); /* of P-256 */
	for (unsigned i = 0; i < ROSTER_HOSTS_MAX; i++) {
		if (i == ROSTER_HOSTS_MAX - ROSTER_NODES_MAX)
			memset(h.address, 'x', sizeof(h.address) - 1);
		roster_add_host(&r, &h);
	}
	memset(t.hash, 'x', sizeof(t.hash) - 1);
	memset(t.groups, 'x', sizeof(t.groups) - 1);
	memcpy(t.key, h.key, sizeof(t.key));
	memcpy(t.service, h.name, sizeof(t.service));
	while (r.n_tokens < ROSTER_TOKENS_MAX)
		r.tokens[r.n_tokens++] = t;
	memset(r.authority, 'x', sizeof(r.authority) - 1);
	memset(r.chain, 'x', sizeof(r.chain) - 1);
	roster_encode(&r, &b);
	ck_assert_uint_lt(b.len, FS_WRITE_BYTES_MAX - 4096);
	buf_free(&b);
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
	tcase_add_loop_test(t, test_only_a_joining_node_gets_the_name_of_a_removed_host, 0, 2);
	tcase_add_test(t, test_a_text_names_a_node_by_id_name_or_address);
	tcase_add_test(t, test_the_cluster_chooses_name_role_and_id);
	tcase_add_test(t, test_the_largest_roster_fits_into_an_entry_and_survives_a_restart);
	tcase_add_test(t,
	               test_a_fleet_token_counts_each_host_once_and_only_an_undo_gives_a_use_back);
	tcase_add_test(t, test_a_fleet_token_is_only_for_clients_and_readers);
	tcase_add_test(t, test_a_token_has_only_valid_groups);
	tcase_add_test(t, test_a_service_gets_the_name_in_its_token_or_none);
	tcase_add_test(t, test_the_recorded_certificate_of_a_service_only_becomes_newer);
	tcase_add_test(t, test_only_a_renewal_moves_a_service_behind_newer_nodes);
	tcase_add_test(t, test_the_chain_keeps_the_newest_certificates_whole);
	tcase_add_test(t, test_a_token_gives_its_groups_once_and_a_revoked_host_is_forgotten);
	tcase_add_test(t, test_the_largest_roster_of_services_fits_into_an_operation);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
