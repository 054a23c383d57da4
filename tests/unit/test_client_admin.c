/* Tests the deadline of an administrative request. The fake nodes do not answer such requests, so the test does. */
#include "client_kit.h"
#include "../../src/client/client_priv.h"
#include "../../src/wire/last_copy.h"

#define TIMEOUT_MS 600000u

static uint64_t request_id;

static void on_admin(void *, int, const char *)
{
}

/* Ask the client to repeat its request, wait until it has done so, and return the request's deadline. */
static uint64_t refuse_with(const char *text)
{
	struct wire_admin_reply reply = {.id = request_id, .code = RFS_EBUSYLIMIT};

	(void)snprintf(reply.text, sizeof(reply.text), "%s", text);
	admin_take_reply(&client->admins, link_find(&client->links, 1, "", 0), &reply);
	RUN_UNTIL(admin_due(&client->admins) > client_now(&client->core) + TIMEOUT_MS / 2);
	client_turn(client);
	return admin_due(&client->admins);
}

START_TEST(test_only_the_progress_of_a_store_check_extends_the_deadline)
{
	struct config_node node;
	uint64_t first, extended;

	start(1, 3);
	put_and_wait();
	node = fake_address(f, 1);
	client_admin(client, &node, &(struct wire_admin){.kind = WIRE_ADMIN_REMOVE, .member = 2},
	             TIMEOUT_MS, on_admin, NULL);
	request_id = client->core.last_id;
	client_turn(client);
	first = refuse_with("busy");
	ck_assert_uint_eq(refuse_with("still busy"), first);
	extended = refuse_with(LAST_COPY_IS_CHECKED " (step 1)");
	ck_assert_uint_gt(extended, first);
	ck_assert_uint_eq(refuse_with(LAST_COPY_IS_CHECKED " (step 1)"), extended);
	ck_assert_uint_gt(refuse_with(LAST_COPY_IS_CHECKED " (step 2)"), extended);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("client, administrative requests");
	TCase *t = add_tcase(s, "admin", setup);

	tcase_add_test(t, test_only_the_progress_of_a_store_check_extends_the_deadline);
	return run_suite(s);
}
