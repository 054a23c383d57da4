/* Collects the status of this node for `raftctl status` and the metrics. Asks no other node. */
#include "replica_priv.h"

#include <stdio.h>
#include "../base/check.h"
#include "../raft/conf.h"

#define STORE_BYTES_MS 2000u /* how often to measure the size of the state machine on disk */
#define MARK_MS        3000u /* a follower that lacks entries of this age is catching up */

static void copy_text(char *to, size_t size, const char *from)
{
	(void)snprintf(to, size, "%s", from);
}

static bool is_old_voter(const struct raft_conf *conf, raft_id id)
{
	for (size_t i = 0; i < conf->n_old; i++)
		if (conf->old[i] == id)
			return true;
	return false;
}

/* While such a voter lags, the witness may get entries that it lacks. */
static bool lags_beside_witness(const struct raft_conf *conf, const struct raft_peer_status *ps)
{
	return raft_conf_witness(conf) != 0 && raft_conf_witness(conf) != ps->id &&
	       raft_conf_is_voter(conf, ps->id) && !ps->keeps_up;
}

static void fill_member(struct replica *r, struct wire_status *st, raft_id id)
{
	const struct replica_shell *sh = core_shell(r->core);
	const struct raft_conf *conf = core_conf(r->core);
	const struct raft_member *rm = raft_conf_member(conf, id);
	const struct roster_host *host =
	        r->trust != NULL ? roster_find_node(trust_in_use(r->trust), id) : NULL;
	struct wire_member *m = &st->members[st->n_members++];
	struct raft_peer_status ps;

	m->id = id;
	m->learner = !raft_conf_is_voter(conf, id);
	m->promote = m->learner && rm != NULL && rm->promote;
	m->only_old = !m->learner && !raft_conf_stays_voter(conf, id);
	m->only_new = !m->learner && conf->n_old > 0 && !is_old_voter(conf, id);
	m->up = id == core_id(r->core) || core_version_of(r->core, id) != 0;
	m->is_refused = (!m->up && sh->is_refused != NULL && sh->is_refused(sh->ctx, id)) || peer_health_was_refused(r->peer_health, id);
	m->is_witness = id == raft_conf_witness(conf);
	m->is_preferred = rm != NULL && rm->is_preferred;
	standby_lag_get_status(r->standby_lag, m);
	m->is_full = space_is_full_at(r->space, id);
	m->disk_error = disk_health_error_of(r->disk_health, id);
	snapshots_get_status(r->snapshots, m);
	runs_get_status(r->runs, m);
	if (host != NULL)
		copy_text(m->name, sizeof(m->name), host->name);
	copy_text(m->address, sizeof(m->address), addresses_of(r->addresses, id));
	if (!raft_get_peer(core_raft(r->core), id, &ps))
		return;
	m->match = ps.match;
	m->lags = lags_beside_witness(conf, &ps);
	/* A connection to a host without power stays open for seconds, so check for answers too. */
	if (id != core_id(r->core) && !peer_health_is_recent(r->peer_health, id, ps.heard_ms))
		m->up = false;
}

/* Describe node `id`, which this node hears. */
static struct wire_contact describe_contact(struct replica *r, raft_id id)
{
	const struct wire_health *theirs = peer_health_of(r->peer_health, id);
	const struct raft_conf *conf = core_conf(r->core);
	struct wire_contact c = {.id = id};
	struct raft_peer_status ps;

	c.is_linked = core_version_of(r->core, id) != 0 &&
	              comparison_is_linked(r->comparison, id) &&
	              (theirs == NULL || wire_find_contact(theirs, core_id(r->core)) != NULL);
	if (!raft_get_peer(core_raft(r->core), id, &ps))
		return c;
	c.is_linked &= peer_health_is_recent(r->peer_health, id, ps.heard_ms);
	c.lags = ps.snapshot || (ps.match != 0 && ps.match < r->commit_marks[1]) ||
	         lags_beside_witness(conf, &ps);
	return c;
}

/* The lowest index that the cluster's present configuration can have. A rebuilt node that catches up passes through
 * configurations that mean its former self. The one that adds it again then lies beyond its log. */
static raft_index find_least_conf_index(const struct replica *r, const struct raft_status *rs)
{
	const struct raft_member *own = raft_conf_member(core_conf(r->core), rs->id);

	if (own != NULL && own->incarnation != 0 && own->incarnation != r->opts.raft.incarnation)
		return rs->last.index + 1;
	return rs->conf_index;
}

void replica_get_health(void *replica, struct wire_health *h)
{
	struct replica *r = replica;
	const struct raft_status rs = core_status(r->core);
	raft_id heard[WIRE_CONTACTS_MAX];

	RFS_MAGIC_CHECK(r, REPLICA_MAGIC);
	*h = (struct wire_health){.id = rs.id,
	                          .last = rs.last,
	                          .term = rs.term,
	                          .leader_id = rs.leader,
	                          .conf_index = find_least_conf_index(r, &rs),
	                          .room = space_room(r->space),
	                          .disk_hangs = disk_health_is_unusable(r->disk_health),
	                          .is_damaged = replica_is_damaged(r),
	                          .is_diverged = replica_is_diverged(r),
	                          .is_rolled_back = comparison_is_rolled_back(r->comparison),
	                          .needs_witness = raft_needs_witness(core_raft(r->core)),
	                          .behind_ms = standby_lag_ms(r->standby_lag, rs.id),
	                          .is_lag_estimate = standby_lag_is_estimate(r->standby_lag, rs.id),
	                          .n_contacts = peer_health_list_heard(r->peer_health, heard)};
	for (size_t i = 0; i < h->n_contacts; i++)
		h->contacts[i] = describe_contact(r, heard[i]);
	peer_links_get_health(r->peer_links, h);
}

static void fill_reports(struct replica *r, struct wire_status *st)
{
	struct wire_health *own = &st->reports[0];

	replica_get_health(r, own);
	st->n_reports = 1;
	for (size_t i = 0; i < own->n_contacts; i++) {
		const struct wire_health *theirs = peer_health_of(r->peer_health, own->contacts[i].id);

		if (theirs != NULL)
			st->reports[st->n_reports++] = *theirs;
	}
}

static void fill_members(struct replica *r, struct wire_status *st)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(core_conf(r->core), ids);

	for (size_t i = 0; i < n && st->n_members < WIRE_MEMBERS_MAX; i++)
		fill_member(r, st, ids[i]);
}

static const char *role_name(const struct replica *r, enum raft_role role)
{
	if (members_is_removed(r->members))
		return "removed";
	if (core_conf(r->core)->n_voters == 0)
		return "waiting";
	return core_is_witness(r->core) ? "witness" : raft_role_name(role);
}

static uint64_t store_bytes(struct replica *r)
{
	uint64_t now = core_now_ms(r->core);

	if (r->store_bytes_ms == 0 || now - r->store_bytes_ms >= STORE_BYTES_MS) {
		r->store_bytes = outline_disk_bytes(core_outline(r->core));
		r->store_bytes_ms = now;
	}
	return r->store_bytes;
}

static_assert(HISTOGRAM_CLASSES < WIRE_CLASSES_MAX,
               "a status message must hold one more number than there are histogram classes");

static void fill_load(struct replica *r, struct wire_status *st)
{
	struct replica_counts counts;
	uint64_t above;

	replica_get_counts(r, &counts);
	above = counts.commit.count;
	for (unsigned i = 0; i < HISTOGRAM_CLASSES; i++) {
		st->commit_classes[i] = counts.commit.in_class[i];
		above -= counts.commit.in_class[i];
	}
	st->commit_classes[HISTOGRAM_CLASSES] = above;
	st->n_commit_classes = HISTOGRAM_CLASSES + 1;
	st->reads = counts.reads + counts.local_reads;
	st->leases = counts.leases;
	st->clients = clients_connected(r->clients);
	st->store_bytes = store_bytes(r);
	space_get_status(r->space, st);
	slow_disk_get_status(r->slow_disk, st);
}

bool replica_was_current(const struct replica *r)
{
	return reads_was_current(r->reads);
}

struct clock_moment replica_last_current(const struct replica *r)
{
	return standby_lag_last_current(r->standby_lag);
}

bool replica_is_damaged(const struct replica *r)
{
	return core_damage(r->core) != NULL;
}

bool replica_is_diverged(const struct replica *r)
{
	return core_is_diverged(r->core);
}

bool replica_refuses_reads(const struct replica *r)
{
	return replica_is_damaged(r) || replica_is_diverged(r) || runs_is_clone(r->runs) ||
	       core_is_witness(r->core);
}

bool replica_is_busy(const struct replica *r)
{
	return core_is_mid_entry(r->core) && r->was_mid_entry &&
	       core_now_ms(r->core) - r->mid_entry_ms >= WIRE_BUSY_MS;
}

/* The leader drops whole points, so a history at its limit is somewhat smaller than the limit. */
static void fill_history(const struct replica *r, struct wire_status *st)
{
	const uint64_t of_disk = space_stable_bytes(r->space) / PAST_DISK_PART;
	struct past_status *h = &st->history;

	*h = outline_totals(core_outline(r->core)).history;
	if (of_disk != 0 && of_disk < h->bytes_max)
		h->bytes_max = of_disk;
	st->is_history_short =
	        h->n_points > 0 &&
	        (h->bytes >= h->bytes_max / 10 * 9 || h->n_points >= PAST_POINTS_MAX) &&
	        (uint64_t)h->oldest_ns / 1000000u + h->keep_s * 1000 > st->date_ms;
}

void replica_mark_commit(struct replica *r)
{
	if (core_now_ms(r->core) - r->marked_ms < MARK_MS)
		return;
	r->marked_ms = core_now_ms(r->core);
	r->commit_marks[1] = r->commit_marks[0];
	r->commit_marks[0] = core_status(r->core).commit;
}

void replica_get_status(struct replica *r, struct wire_status *st)
{
	struct raft_status rs = core_status(r->core);
	const struct replica_opts *o = &r->opts;
	struct store_digest digest;
	const struct outline_totals totals = outline_totals(core_outline(r->core));

	outline_get_digest(core_outline(r->core), &digest);
	st->node_id = core_id(r->core);
	st->incarnation = r->opts.raft.incarnation;
	st->run = o->run;
	st->date_ms = core_date_ns(r->core) / 1000000u;
	st->uptime_ms = core_now_ms(r->core) - r->started_ms;
	copy_text(st->address, sizeof(st->address), core_address_of(r->core, core_id(r->core)));
	copy_text(st->cluster, sizeof(st->cluster), r->opts.log.identity.cluster);
	copy_text(st->version, sizeof(st->version), RAFTFS_VERSION);
	copy_text(st->role, sizeof(st->role), role_name(r, rs.role));
	copy_text(st->hostname, sizeof(st->hostname), o->hostname);
	copy_text(st->file_system, sizeof(st->file_system), o->file_system);
	st->disk_reserve = space_reserve_bytes(r->space);
	st->term = rs.term;
	st->leader_id = rs.leader;
	if (rs.leader != 0)
		copy_text(st->leader_address, sizeof(st->leader_address),
		          addresses_of(r->addresses, rs.leader));

	st->log_first = rs.base.index + 1;
	st->log_bytes = wal_disk_bytes(core_wal(r->core));
	st->last = rs.last.index;
	st->last_term = rs.last.term;
	st->durable = rs.durable;
	st->commit = rs.commit;
	st->earlier_commit = r->commit_marks[1];
	st->disk_hangs = disk_health_is_unusable(r->disk_health);
	st->is_busy = replica_is_busy(r);
	st->applied = digest.pos.index;
	st->is_witness = core_is_witness(r->core);
	st->needs_witness = raft_needs_witness(core_raft(r->core));
	st->digest = st->is_witness ? 0 : digest.value;
	st->sessions = totals.counts.sessions;
	st->inodes = totals.counts.inodes;
	st->is_at_quota = fs_quota_lacks_bytes(&totals.quota) || fs_quota_lacks_inodes(&totals.quota);
	st->checked_s = checking_last_good_s(r->checking);
	repair_get_status(r->repair, st);
	st->scrubbed = outline_scrubbed(core_outline(r->core));
	if (st->scrubbed != 0 || st->repairs != 0 || r->had_set_aside)
		outline_find_set_aside(core_outline(r->core), st->set_aside, sizeof(st->set_aside));

	st->protocol_version = outline_version(core_outline(r->core));
	st->protocol_version_max = o->protocol_version_max;
	st->lists_mounts = st->answers_top = st->sends_deltas = true; /* clients of release 1.3.0 check these */
	st->accepts_plain = o->accepts_plain;
	st->is_restricted = outline_is_restricted(core_outline(r->core));
	st->cluster_id = st->is_witness ? 0 : outline_cluster_id(core_outline(r->core));
	st->has_seen_acl = outline_has_seen_acl(core_outline(r->core));
	st->election_min_ms = o->raft.election_min_ms;
	st->election_max_ms = o->raft.election_max_ms;
	st->heartbeat_ms = o->raft.heartbeat_ms;
	st->session_timeout_ms = o->session_timeout_ms;
	st->conf_index = rs.conf_index;
	st->conf_joint = core_conf(r->core)->n_old > 0;
	fill_members(r, st);
	fill_reports(r, st);
	comparison_get_status(r->comparison, st);
	ledger_get_status(r->ledger, &st->split);
	st->split.has_stopped = fencing_has_winner(r->fencing);
	cloned_sides_get_status(r->cloned_sides, &st->split.copy);
	fill_load(r, st);
	fill_history(r, st);
}

void replica_get_counts(const struct replica *r, struct replica_counts *out)
{
	*out = *core_counts(r->core);
	out->waiting = changes_proposed(r->changes);
	leases_get_counts(r->leases, &out->leases);
}

void replica_put_mounts(const struct replica *r, struct buf *out)
{
	mount_table_put_list(r->mounts, r->trust != NULL ? trust_in_use(r->trust) : NULL, NULL,
	                     core_now_ms(r->core), out);
}

bool replica_find_digest(struct replica *r, raft_index index, uint64_t *digest)
{
	return lineage_find_digest(r->lineage, index, digest);
}

const struct raft *replica_raft(const struct replica *r)
{
	return core_raft(r->core);
}

struct wal *replica_wal(const struct replica *r)
{
	return core_wal(r->core);
}

struct store *replica_store(const struct replica *r)
{
	return core_store(r->core);
}

const struct outline *replica_outline(const struct replica *r)
{
	return core_outline(r->core);
}

uint64_t replica_incarnation(const struct replica *r)
{
	return r->opts.raft.incarnation;
}
