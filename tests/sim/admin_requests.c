/* Sends single requests of the simulated administrator, and runs the simulation until the replies arrive. */
#include <stdlib.h>
#include <string.h>
#include "../../src/base/check.h"
#include "../../src/cluster/admin.h"
#include "machines.h"
#include "watch.h"

#define POLL_US 50000u

struct sim_node *admin_leader_of(struct sim_node *v)
{
	FOR_EACH_NODE (v->sim, leader)
		if (node_leads(leader) && !node_leads(v) &&
		    watch_epoch_of(leader) == watch_epoch_of(v))
			return leader;
	return v;
}

static int ask_node(struct sim_node *to, const struct wire_admin *ask)
{
	const struct config_node at = host_node(to->sim, to->at);
	struct sim_host *h = to->sim->admin->raftctl;
	char text[WIRE_TEXT_MAX];
	struct blocking b;
	int rc;

	h->firewall = 0;
	host_boot_at(h, to);
	blocking_begin(&b, h, RAFTCTL_TIMEOUT_MS / 5);
	rc = cluster_admin(&b.cluster, &at, ask, text);
	blocking_end(&b);
	sim_trace(to->sim, "raftctl: the answer is %d: %s", rc, text);
	return rc;
}

int admin_request(struct sim_node *to, const struct wire_admin *ask)
{
	const uint64_t deadline_us =
	        to != NULL ? to->sim->now_us + RAFTCTL_TIMEOUT_MS * 1000ull : 0;
	int rc = RFS_ENOQUORUM;

	while (to != NULL && to->sim->now_us < deadline_us) {
		rc = ask_node(admin_leader_of(to), ask);
		if (rc != RFS_ENOTLEADER && rc != RFS_EBUSYLIMIT && rc != RFS_EUNKNOWN &&
		    rc != RFS_ENOQUORUM)
			break;
		admin_wait(to->sim, POLL_US);
	}
	return rc;
}

/* ---- certificates ---- */

static int try_to_enroll(struct sim_node *leader, struct cert_host *h, const char *token,
                         bool leaves)
{
	struct wire_enrollment ask = {.leaves = leaves, .node_id = h->identity->node_id};
	struct replica_enrollment e = {
	        .ask = &ask, .key = h->identity->key, .from = "a host", .is_address_valid = true};
	struct buf answer = {0};
	struct wire_message m;
	struct frame f;
	int rc = 0;

	if (h->kept_name[0] != '\0')
		(void)snprintf(ask.name, sizeof(ask.name), "%s", h->kept_name);
	else
		(void)snprintf(ask.name, sizeof(ask.name), "host%u", h->at + 1);
	(void)snprintf(ask.address, sizeof(ask.address), "%s",
	               h->node != NULL ? node_address(h->node) : "");
	(void)snprintf(e.token_hash, sizeof(e.token_hash), "%s", token);
	node_begin_turn(leader);
	replica_enroll(leader->replica, &e, &answer);
	node_end_turn(leader);
	rfs_check(frame_parse(answer.data, answer.len, &f, &(size_t){0}, NULL) == 1);
	m.any = wire_get(&f, NULL);
	if (f.type == FRAME_ROSTER)
		keyring_take_roster(h, m.roster);
	else if ((rc = m.admin_reply->code) != RFS_EBUSYLIMIT && rc != 0)
		sim_trace(h->sim, "raftctl: cannot join: %s", m.admin_reply->text);
	free((void *)m.any);
	buf_free(&answer);
	return rc;
}

int admin_ask_for_cert(struct sim_node *leader, struct cert_host *h, const char *token, bool leaves)
{
	int rc = RFS_EBUSYLIMIT;

	for (uint64_t us = 0;
	     (rc == RFS_EBUSYLIMIT || rc == RFS_ENOTLEADER) && us < RAFTCTL_TIMEOUT_MS * 1000ull;
	     us += POLL_US) {
		admin_wait(h->sim, POLL_US);
		if (admin_leader_of(leader)->up)
			rc = try_to_enroll(admin_leader_of(leader), h, token, leaves);
	}
	if (rc == 0 && admin_leader_of(leader)->up)
		watch_roster_follow(admin_leader_of(leader));
	return rc;
}

int admin_add_token(struct sim_node *leader, const struct cert_host *h, bool is_standby,
                    char token[ROSTER_HASH_BYTES])
{
	struct wire_admin add = {.kind = WIRE_ADMIN_TOKEN_ADD,
	                         .role = h->node != NULL ? CERT_NODE : CERT_CLIENT,
	                         .is_witness = cert_host_is_witness(h),
	                         .learner = is_standby,
	                         .period_ms = DAY_S * 1000};

	(void)snprintf(add.name, sizeof(add.name), "f%07x%056d",
	               (unsigned)++h->sim->certs->n_requests & 0xffff, 0);
	memcpy(token, add.name, ROSTER_HASH_BYTES);
	return admin_request(leader, &add);
}

/* If an earlier `raftctl join` of `h` was interrupted, revoke the certificate that it left in the roster. A real host
 * would join with a new node id, but a simulated machine always has the same one. */
static void revoke_interrupted_join(struct sim_node *leader, const struct cert_host *h)
{
	struct wire_admin revoke = {.kind = WIRE_ADMIN_CERT_REVOKE};
	const struct roster_host *listed;

	if (h->identity == NULL || h->node == NULL)
		return;
	listed = roster_find_node(&cert_host_of(leader)->roster, h->node->id);
	if (listed == NULL || (h->node->has_started && listed->expected_until_s == 0))
		return;
	(void)snprintf(revoke.name, sizeof(revoke.name), "%.63s", listed->name);
	(void)admin_request(leader, &revoke);
}

bool admin_enroll_with(struct sim_node *leader, struct cert_host *h, bool is_standby,
                       char token[ROSTER_HASH_BYTES])
{
	revoke_interrupted_join(leader, h);
	if (admin_add_token(leader, h, is_standby, token) != 0)
		return false;
	keyring_reset(h);
	return admin_ask_for_cert(leader, h, token, false) == 0;
}

bool admin_enroll(struct sim_node *leader, struct cert_host *h, bool is_standby)
{
	return admin_enroll_with(leader, h, is_standby, (char[ROSTER_HASH_BYTES]){0});
}
