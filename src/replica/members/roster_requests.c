/* Answers hosts that join or leave, and administrators who change tokens or revoke hosts. */
#include "roster_requests.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../base/shell_line.h"
#include "../core/witness.h"

struct roster_requests {
	struct core *core;
	struct trust *trust; /* NULL: the cluster does not manage its certificates */
	struct registrar *registrar;
	struct log_limit refusals;
};

struct roster_requests *roster_requests_new(struct core *core, struct trust *trust,
                                            struct registrar *registrar)
{
	struct roster_requests *rr = mem_zalloc(sizeof(*rr));

	rfs_check((trust == NULL) == (registrar == NULL));
	rr->core = core;
	rr->trust = trust;
	rr->registrar = registrar;
	return rr;
}

void roster_requests_free(struct roster_requests *rr)
{
	free(rr);
}

static void set_outcome(const struct roster_requests *rr, struct wire_admin_reply *reply,
                        const struct rfs_err *err)
{
	raft_id leader = core_status(rr->core).leader;

	reply->code = err->code;
	if (err->code != 0)
		(void)snprintf(reply->text, sizeof(reply->text), "%.255s", err->msg);
	if (err->code == RFS_ENOTLEADER) {
		reply->leader_id = leader;
		(void)snprintf(reply->leader_address, sizeof(reply->leader_address), "%s",
		               core_address_of(rr->core, leader));
	}
}

/* ---- hosts that join or leave ---- */

static int join_host(const struct roster_requests *rr, struct roster *next,
                     const struct replica_enrollment *e, struct rfs_err *err)
{
	const struct roster *applied = trust_applied(rr->trust);
	struct roster_host applicant = {.node_id = e->ask->node_id,
	                                .joined_after = core_applied(rr->core)};

	if (e->ask->address[0] != '\0' && !e->is_address_valid)
		return rfs_err_set(err, -EINVAL, "the address of the new node is not HOST:PORT");
	(void)snprintf(applicant.key, sizeof(applicant.key), "%s", e->key);
	memcpy(applicant.name, e->ask->name, sizeof(applicant.name));
	memcpy(applicant.address, e->ask->address, sizeof(applicant.address));
	if (roster_join(next, e->token_hash, &applicant, trust_date_s(rr->trust), err) != 0)
		return err->code;
	/* If the host replaces a node, check that this node exists. Do that only after the token was accepted, because
	 * the error message reveals the names of the nodes. */
	return e->ask->replaces[0] != '\0' && roster_find_key(applied, e->key) == NULL
	               ? roster_check_node_named(applied, e->ask->replaces, err)
	               : 0;
}

/* Whether to answer the request `e` even while the list of hosts is being changed for another host. This matters only
 * if the list already has the change that `e` asks for. Otherwise, if many hosts joined together, each would wait for
 * its certificate until all had joined. */
static bool can_answer_at_once(const struct roster_requests *rr, const struct replica_enrollment *e)
{
	const struct roster_host *h = roster_find_key(trust_applied(rr->trust), e->key);

	return e->ask->leaves ||
	       (h != NULL && h->token_id != 0 && core_leads(rr->core) && trust_can_sign(rr->trust));
}

/* Followers check the request too, so that only a host with a valid token learns who leads. */
static int enroll_host(struct roster_requests *rr, const struct replica_enrollment *e,
                       struct rfs_err *err)
{
	const struct roster *applied = trust_applied(rr->trust);
	struct roster next;
	int rc;

	if (core_status(rr->core).leader == 0 || trust_is_applied_old(rr->trust) ||
	    trust_is_behind_store(rr->trust))
		return registrar_report_busy(err);
	roster_copy(&next, applied);
	rc = e->ask->leaves ? roster_leave(&next, e->token_hash, e->key, err)
	                    : join_host(rr, &next, e, err);
	if (rc == 0 && !(can_answer_at_once(rr, e) && roster_equal(&next, applied)))
		rc = registrar_check_ready(rr->registrar, err);
	if (rc == 0)
		rc = registrar_propose_if_changed(rr->registrar, &next, err);
	roster_free(&next);
	return rc;
}

void roster_requests_enroll(struct roster_requests *rr, const struct replica_enrollment *e,
                            struct buf *out)
{
	struct wire_admin_reply reply = {0};
	struct rfs_err err = {0};
	int rc = enroll_host(rr, e, &err);

	if (rc == 0 && !e->ask->leaves) {
		const struct roster_host *h = roster_find_key(trust_applied(rr->trust), e->key);

		log_info("host %s joined with the role %s, from %s", h->name,
		         cert_role_name(h->role), e->from);
		trust_put_welcome(rr->trust, h, e->from, out);
		return;
	}
	if (rc != 0 && rc != RFS_EBUSYLIMIT && rc != RFS_ENOTLEADER &&
	    log_limit_allows(&rr->refusals, "messages about refused hosts"))
		log_warn("refused host %s at %s: %s",
		         cert_word_ok(e->ask->name) ? e->ask->name : "without a name", e->from,
		         err.msg);
	set_outcome(rr, &reply, &err);
	wire_put(out, FRAME_ADMIN_REPLY, &reply);
}

/* ---- administration ---- */

static_assert(WIRE_TEXT_MAX == ROSTER_GROUPS_BYTES, "a token must hold the groups of a request");

static int add_token(const struct roster_requests *rr, struct roster *next,
                     const struct wire_admin *ask, struct rfs_err *err)
{
	const int64_t now_s = trust_date_s(rr->trust);
	struct roster_token t = {.role = (enum cert_role)ask->role,
	                         .is_witness = ask->is_witness,
	                         .is_standby = ask->learner,
	                         .uses = ask->uses,
	                         .ephemeral_s = ask->ephemeral_s,
	                         .created_s = now_s,
	                         .expires_s = now_s + (int64_t)(ask->period_ms / 1000)};

	if (ask->is_witness && core_conf(rr->core)->n_voters < 2)
		return rfs_err_set(err, -EINVAL, WITNESS_NEEDS_TWO);
	memcpy(t.hash, ask->name, sizeof(t.hash));
	memcpy(t.groups, ask->groups, sizeof(t.groups));
	memcpy(t.service, ask->service, sizeof(t.service));
	return roster_find_token(next, t.hash) != NULL ? 0 : roster_add_token(next, &t, now_s, err);
}

static int revoke_host(const struct roster_requests *rr, struct roster *next, const char *name,
                       struct rfs_err *err)
{
	struct roster_host *h = roster_find_name(next, name);

	if (h == NULL)
		return rfs_err_set(
		        err, -ENOENT,
		        "there is no host or service named %s. 'raftctl cert list' shows all names",
		        name);
	if (h->role == CERT_NODE && raft_conf_is_member(core_conf(rr->core), h->node_id))
		return rfs_err_set(
		        err, -EBUSY,
		        "the node on host %s is a member of the cluster. To remove the member and "
		        "revoke its certificate, run '%s'",
		        name,
		        SHELL_LINE("raftctl", "member", "remove", shell_number(h->node_id).text)
		                .text);
	roster_remove_host(next, h);
	return 0;
}

static int change_roster(const struct roster_requests *rr, struct roster *next,
                         const struct wire_admin *ask, struct rfs_err *err)
{
	int64_t now_s = trust_date_s(rr->trust);

	switch (ask->kind) {
	case WIRE_ADMIN_TOKEN_ADD: return add_token(rr, next, ask, err);
	case WIRE_ADMIN_TOKEN_REVOKE: return roster_revoke_token(next, ask->name, err);
	case WIRE_ADMIN_CERT_REVOKE: return revoke_host(rr, next, ask->name, err);
	case WIRE_ADMIN_EXPECT:
		return roster_expect_node(next, ask->member, core_applied(rr->core), now_s, err);
	case WIRE_ADMIN_ADD: return roster_check_node(next, ask->member, err);
	case WIRE_ADMIN_ROSTER:
	case WIRE_ADMIN_PROMOTE:
	case WIRE_ADMIN_REMOVE:
	case WIRE_ADMIN_TRANSFER:
	case WIRE_ADMIN_MOUNTS:
	case WIRE_ADMIN_TOP:
	case WIRE_ADMIN_SWITCH:
	case WIRE_ADMIN_PREFER:
	case WIRE_ADMIN_SPLIT_LOST:
	case WIRE_ADMIN_SPLIT_MERGED:
	case WIRE_ADMIN_SPLIT_DISCARD:
	case WIRE_ADMIN_TAKE_OVER:
	case WIRE_ADMIN_SUSPEND: break;
	}
	return 0;
}

static void administer(struct roster_requests *rr, struct replica_client *from,
                       const struct wire_admin *ask, struct rfs_err *err)
{
	struct roster next;
	int rc;

	rfs_check(core_leads(rr->core) && client_has_right(from, FS_RIGHT_ADMIN));
	roster_copy(&next, trust_applied(rr->trust));
	rc = change_roster(rr, &next, ask, err);
	/* If the client retries a removal that already succeeded, the token or host is gone. That is not an error. */
	if (rc == -ENOENT && from->roster_request == ask->id)
		*err = (struct rfs_err){0};
	else if (rc == 0 && registrar_propose_if_changed(rr->registrar, &next, err) != 0)
		from->roster_request = ask->id;
	roster_free(&next);
}

bool roster_requests_answer_admin(struct roster_requests *rr, struct members *members,
                                  struct replica_client *c, const struct wire_admin *ask)
{
	/* A request to change the Raft members is rejected with RFS_EBUSYLIMIT until the list of permitted hosts
	 * matches the current members. The client then retries. */
	bool of_members = ask->kind == WIRE_ADMIN_ADD || ask->kind == WIRE_ADMIN_PROMOTE ||
	                  ask->kind == WIRE_ADMIN_REMOVE || ask->kind == WIRE_ADMIN_SWITCH ||
	                  ask->kind == WIRE_ADMIN_PREFER;
	bool of_roster = ask->kind >= WIRE_ADMIN_ROSTER && ask->kind <= WIRE_ADMIN_EXPECT;
	struct wire_admin_reply reply = {.id = ask->id};
	struct rfs_err err = {0};
	bool is_executed = false;

	if (!client_has_right(c,
	                      FS_RIGHT_ADMIN)) /* administration.c refuses and logs the request */
		return false;
	if (!of_roster && !(of_members && rr->trust != NULL))
		return false;
	if (rr->trust == NULL)
		(void)rfs_err_set(&err, -EOPNOTSUPP,
		                  "this cluster has no tokens and no list of certificates, because "
		                  "'raftctl init' did not create it");
	else
		is_executed = registrar_check_ready(rr->registrar, &err) == 0;
	if (is_executed)
		administer(rr, c, ask, &err);
	if (err.code == 0 && of_members)
		return false;
	if (is_executed && ask->kind != WIRE_ADMIN_ROSTER)
		members_renew_nonce(members);
	if (err.code == 0) {
		const struct store_roster stored = store_get_roster(core_store(rr->core));

		reply.roster = stored.data;
		reply.roster_len = (uint32_t)stored.len;
		(void)snprintf(reply.text, sizeof(reply.text), "the roster is up to date");
	}
	set_outcome(rr, &reply, &err);
	client_send(c, &(struct wire_message){.type = FRAME_ADMIN_REPLY, .admin_reply = &reply});
	return true;
}
