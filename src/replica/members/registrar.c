/* Proposes new rosters, and keeps the roster in line with the members of the cluster. */
#include "registrar.h"

#include <stdio.h>
#include <stdlib.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../roster/callers.h"
#include "../../roster/introductions.h"
#include "../../roster/known_date.h"
#include "../../store/access.h"

#define GRACE_S          300   /* for a join or a rebuild whose deadline cannot be right */
#define RETRY_MS         1000u /* pause before a failed proposal is repeated */
#define CHECK_MS         1000u /* interval of the check for expired hosts and authorities */
#define NO_KEY_MS        3000u /* how long a leader waits for the authority's key */
#define AUTHORITY_LEFT_S (365 * 86400) /* replace an authority that expires within this time */

/* The state of this leader at the time `at_ms`. */
struct registrar_moment {
	raft_term term;
	uint64_t roster_hash;
	raft_index conf_index;
	uint64_t at_ms;
};

struct registrar {
	struct core *core;
	struct changes *changes;
	struct members *members;
	struct trust *trust;
	struct registrar_moment proposed; /* when this leader last proposed a roster */
	struct registrar_moment checked;  /* when the roster last agreed with the members */
	uint64_t no_key_since_ms; /* 0: this node has the authority's key, or does not lead */
};

struct registrar *registrar_new(struct core *core, struct changes *changes, struct members *members,
                                struct trust *trust)
{
	struct registrar *rg = mem_zalloc(sizeof(*rg));

	rfs_check(trust != NULL);
	rg->core = core;
	rg->changes = changes;
	rg->members = members;
	rg->trust = trust;
	return rg;
}

void registrar_free(struct registrar *rg)
{
	free(rg);
}

static struct registrar_moment get_moment(const struct registrar *rg)
{
	const struct raft_status st = core_status(rg->core);

	return (struct registrar_moment){.term = st.term,
	                                 .roster_hash = trust_applied_hash(rg->trust),
	                                 .conf_index = st.conf_index,
	                                 .at_ms = core_now_ms(rg->core)};
}

/* ---- proposing ---- */

/* Whether a roster may still follow the one that trust.h has. */
static bool is_proposal_pending(const struct registrar *rg)
{
	return changes_have_roster(rg->changes) ||
	       store_get_roster(core_store(rg->core)).hash != trust_applied_hash(rg->trust);
}

/* Whether the last proposal is recent, and has had no effect yet. */
static bool must_wait_to_retry(const struct registrar *rg)
{
	const struct registrar_moment now = get_moment(rg);

	return rg->proposed.term == now.term && rg->proposed.roster_hash == now.roster_hash &&
	       now.at_ms - rg->proposed.at_ms < RETRY_MS;
}

/* Whether this node leads, and no change of the roster or of the members is in progress. */
static bool can_propose(const struct registrar *rg)
{
	const struct raft_status st = core_status(rg->core);

	return st.role == RAFT_LEADER && !core_is_inactive(rg->core) && !must_wait_to_retry(rg) &&
	       outline_applied(core_outline(rg->core)).term == st.term && st.conf_index <= st.commit &&
	       core_conf(rg->core)->n_old == 0 && !core_is_mid_entry(rg->core) && !is_proposal_pending(rg) &&
	       !core_has_old_protocol(rg->core);
}

/* Whether a promotion of the learner `id` waits for its probe. It goes ahead even if the learner falls behind again. */
static bool is_being_promoted(const struct registrar *rg, raft_id id)
{
	const struct raft_conf *next;
	raft_index index;

	for (size_t i = 0; (next = members_get_probe(rg->members, i, &index)) != NULL; i++)
		if (raft_conf_is_voter(next, id))
			return true;
	return false;
}

/* Whether `h` is a learner that becomes a voter next. It gets the authority's key before its vote, because nodes that
 * have missed its join accept it only with a proof from that key. */
static bool is_next_voter(const struct registrar *rg, const struct roster_host *h)
{
	const struct raft_conf *conf = core_conf(rg->core);
	struct raft_peer_status ps;

	if (h->is_witness || !raft_conf_is_learner(conf, h->node_id))
		return false;
	if (is_being_promoted(rg, h->node_id))
		return true;
	return !raft_conf_is_standby(conf, h->node_id) &&
	       raft_get_peer(core_raft(rg->core), h->node_id, &ps) && ps.caught_up;
}

static bool is_standby_with_data(const struct registrar *rg, const struct roster_host *h)
{
	struct raft_peer_status ps;

	return raft_conf_is_standby(core_conf(rg->core), h->node_id) &&
	       raft_get_peer(core_raft(rg->core), h->node_id, &ps) &&
	       ps.match >= core_status(rg->core).conf_index;
}

/* A standby counts too, because a switchover can give it a vote at any time. */
static bool next_voter_lacks_key(const struct registrar *rg)
{
	const struct raft_conf *conf = core_conf(rg->core);

	for (unsigned i = 0; i < conf->n_learners; i++) {
		const struct roster_host *h =
		        roster_find_node(trust_applied(rg->trust), conf->learners[i]);

		if (h != NULL && !h->has_stood_by && is_standby_with_data(rg, h))
			return true;
		if (h != NULL && is_next_voter(rg, h) &&
		    !(roster_may_know_key(h) && trust_can_sign(rg->trust)))
			return true;
	}
	return false;
}

/* Whether this leader has found that the applied roster agrees with the present members. */
static bool is_checked(const struct registrar *rg)
{
	const struct registrar_moment now = get_moment(rg);

	return rg->checked.term == now.term && rg->checked.roster_hash == now.roster_hash &&
	       rg->checked.conf_index == now.conf_index && !next_voter_lacks_key(rg);
}

bool registrar_is_idle(const struct registrar *rg)
{
	return can_propose(rg) && is_checked(rg);
}

int registrar_report_busy(struct rfs_err *err)
{
	return rfs_err_set(err, RFS_EBUSYLIMIT,
	                   "the cluster has no leader, or is still changing its list of hosts");
}

int registrar_check_ready(const struct registrar *rg, struct rfs_err *err)
{
	if (!core_leads(rg->core))
		return rfs_err_set(err, RFS_ENOTLEADER, "node %llu is not the leader",
		                   ull(core_id(rg->core)));
	if (!registrar_is_idle(rg) || !trust_can_sign(rg->trust))
		return registrar_report_busy(err);
	return 0;
}

static int create_authority(struct registrar *rg, struct roster *next, struct rfs_err *err)
{
	char cert[ROSTER_PEM_BYTES];

	if (trust_prepare_authority(rg->trust, cert, err) != 0)
		return err->code;
	log_info("creating a new certificate authority; all tokens become invalid");
	roster_set_authority(next, cert, core_date_ns(rg->core));
	trust_extend_chain(rg->trust, next);
	return 0;
}

static size_t count_lasting_clients(const struct roster *r)
{
	size_t n = 0;

	for (size_t i = 0; i < r->n_hosts; i++)
		n += r->hosts[i].role != CERT_NODE && r->hosts[i].ephemeral_s == 0;
	return n;
}

int registrar_propose_if_changed(struct registrar *rg, struct roster *next, struct rfs_err *err)
{
	struct fs_op op = {.kind = FS_OP_ROSTER_SET,
	                   .roster.old_hash = trust_applied_hash(rg->trust)};
	SCOPED(buf_free) struct buf b = {0}, groups = {0};

	if (roster_equal(next, trust_applied(rg->trust)))
		return 0;
	rfs_check(can_propose(rg));
	if (next->authority[0] == '\0' && create_authority(rg, next, err) != 0)
		return err->code;
	next->version++;
	if (count_lasting_clients(next) != count_lasting_clients(trust_applied(rg->trust)))
		next->clients_version = next->version;
	roster_encode(next, &b);
	op.roster.data = b.data;
	op.roster.data_len = (uint32_t)b.len;
	roster_put_group_changes(trust_applied(rg->trust), next, store_access_table(core_store(rg->core)),
	                         store_version(core_store(rg->core)) >= FS_VERSION_2_0, &groups);
	op.roster.changes = groups.data;
	op.roster.changes_len = (uint32_t)groups.len;
	changes_add_own(rg->changes, &op);
	rg->proposed = get_moment(rg);
	return registrar_report_busy(err);
}

/* ---- following the members ---- */

/* Whether the roster on this host's disk is from a side that this node's recovery has outranked. */
static bool has_losers_roster(const struct registrar *rg)
{
	const struct split_record *saved = &trust_in_use(rg->trust)->split;

	return saved->n_epochs > 0 &&
	       split_outranks(split_rank_of(&trust_applied(rg->trust)->split),
	                      split_rank_of(saved));
}

/* Begin with the roster on this host's disk. That is needed in a new cluster, and after `raftctl
 * restore` or `recover`. The other nodes stay listed for a while, so that they can be rebuilt. After a split they
 * do not: the old site must be locked out, and must not get the new key. */
static void start_from_saved_roster(const struct registrar *rg, struct roster *next)
{
	const struct raft_conf *conf = core_conf(rg->core);
	const struct roster_host *own = roster_find_node(trust_in_use(rg->trust), core_id(rg->core));
	const bool has_taken_over = (own != NULL && own->is_standby) || has_losers_roster(rg);

	roster_copy(next, trust_in_use(rg->trust));
	next->split = trust_applied(rg->trust)->split;
	if (next->version != 0)
		next->authority[0] = '\0';
	for (size_t i = 0; i < next->n_hosts; i++) {
		struct roster_host *h = &next->hosts[i];
		bool missing = h->role == CERT_NODE && !raft_conf_is_member(conf, h->node_id);

		missing &= split_find_node(next->split.nodes, next->split.n_nodes,
		                           &(struct split_node){.id = h->node_id}) == NULL;
		h->expected_until_s =
		        missing && !has_taken_over ? trust_date_s(rg->trust) + ROSTER_JOIN_S : 0;
		h->expected_after = 0;
	}
}

/* A standby gets the authority's key only when it has the data. Until then, its join can be undone without a new
 * authority. */
static void follow_standby(const struct registrar *rg, struct roster_host *h)
{
	h->is_standby = raft_conf_is_standby(core_conf(rg->core), h->node_id);
	h->has_stood_by |= is_standby_with_data(rg, h);
}

static void introduce_host(const struct registrar *rg, struct roster *next,
                           const struct roster_host *h)
{
	const struct replica_shell *sh = core_shell(rg->core);

	if (h->node_id != core_id(rg->core))
		introductions_add(next, h, sh->keyring->own_key(sh->ctx), sh->keyring->sign_report,
		                  sh->ctx);
}

/* Update the host `h`, which has a node, from the committed members. May remove the host. */
static void follow_member(const struct registrar *rg, struct roster *next, struct roster_host *h)
{
	const struct raft_conf *conf = core_conf(rg->core);
	const struct raft_member *m = raft_conf_member(conf, h->node_id);
	const bool was_introduced = roster_may_know_key(h);
	bool expected = h->expected_until_s > trust_date_s(rg->trust);

	/* After a leader with a wrong date, a removed node could otherwise keep its certificate for years. */
	if (h->expected_until_s > trust_date_s(rg->trust) + 2 * (int64_t)ROSTER_JOIN_S)
		h->expected_until_s = trust_date_s(rg->trust) + GRACE_S;
	if (!raft_conf_is_member(conf, h->node_id)) {
		if (expected)
			h->expected_after = 0;
		else
			roster_remove_host(next, h);
		return;
	}
	if (!expected || h->expected_after == 0) {
		h->expected_until_s = 0;
		h->expected_after = 0;
	}
	h->has_voted = h->has_voted || raft_conf_is_voter(conf, h->node_id);
	follow_standby(rg, h);
	h->has_stood_by |= is_next_voter(rg, h);
	if (!was_introduced && roster_may_know_key(h))
		introduce_host(rg, next, h);
	if (m != NULL)
		(void)snprintf(h->address, sizeof(h->address), "%s", m->address);
}

/* Remove a learner whose host has undone its `raftctl join`. Without such a learner, the check is
 * complete. Returns whether it has proposed new members. */
static bool check_learners(struct registrar *rg)
{
	struct raft_conf conf = *core_conf(rg->core);

	for (unsigned i = 0; i < conf.n_learners; i++) {
		if (roster_find_node(trust_applied(rg->trust), conf.learners[i]) != NULL)
			continue;
		conf.learners[i] = conf.learners[--conf.n_learners];
		return members_change(rg->members, &conf) == 0;
	}
	rg->checked = get_moment(rg);
	return false;
}

/* A new certificate authority is needed if the present one expires soon, is not valid yet, or its key is lost. The key
 * is lost if the leader that created it died before sending it to another node. */
static bool needs_new_authority(const struct registrar *rg, const struct roster *r)
{
	const struct replica_keyring *keyring = core_shell(rg->core)->keyring;
	const int64_t now_s = trust_date_s(rg->trust);
	const int64_t left_s = keyring->authority_expiry_s(r->authority) - now_s;
	uint64_t since_ms = rg->no_key_since_ms;

	return (since_ms != 0 && core_now_ms(rg->core) - since_ms >= NO_KEY_MS) ||
	       left_s < AUTHORITY_LEFT_S ||
	       (left_s > AUTHORITY_VALID_S && now_s >= KNOWN_DATE_MIN_S);
}

/* Returns whether it has proposed a change of the roster or of the members. */
static bool check_roster(struct registrar *rg)
{
	struct rfs_err err = {0};
	struct roster next;
	int rc;

	if (trust_is_applied_old(rg->trust))
		start_from_saved_roster(rg, &next);
	else
		roster_copy(&next, trust_applied(rg->trust));
	for (size_t i = next.n_hosts; i-- > 0;)
		if (next.hosts[i].role == CERT_NODE)
			follow_member(rg, &next, &next.hosts[i]);
	trust_remove_absent_hosts(rg->trust, &next);
	trust_note_service_certs(rg->trust, &next);
	if (needs_new_authority(rg, &next))
		next.authority[0] = '\0';
	rc = registrar_propose_if_changed(rg, &next, &err);
	roster_free(&next);
	if (rc == 0)
		return check_learners(rg);
	if (rc != RFS_EBUSYLIMIT)
		log_error("%s", err.msg);
	return rc == RFS_EBUSYLIMIT;
}

bool registrar_work(struct registrar *rg)
{
	uint64_t now_ms = core_now_ms(rg->core);

	if (!core_leads(rg->core) || trust_can_sign(rg->trust))
		rg->no_key_since_ms = 0;
	else if (rg->no_key_since_ms == 0)
		rg->no_key_since_ms = now_ms;
	if (!can_propose(rg) || (is_checked(rg) && now_ms - rg->checked.at_ms < CHECK_MS))
		return false;
	return check_roster(rg);
}
