/* Changes of the cluster's members (joint consensus, section 6) and learners (thesis 4.2).
 *
 * The configuration in force is the latest one in the log, committed or not. If its entry is
 * truncated, the previous configuration is in force again. `confs` contains all configurations from
 * the log's base on, in order. confs[0] cannot be truncated: it is at or below the base, or was
 * given when the node started.
 *
 * A change of the voters takes two entries. The first has both sets of voters. Once it is
 * committed, the leader appends the second, which has only the new voters; if the leader fails in
 * between, the next leader does so. A change that keeps the voters takes one entry. A change can
 * begin only if the latest configuration is committed and not joint, and if an entry of the
 * leader's own term is committed. Otherwise an uncommitted configuration of an earlier leader could
 * still take effect.
 *
 * A node may start an election if it is a voter in the latest configuration, or in one of the
 * earlier ones that may still be in force because no later one is known to be committed. The second
 * rule is needed when the only node with the latest entry is not a voter in it. The other voters
 * may need its vote, but its log is longer than theirs, so it cannot vote for them. So it must
 * become leader itself. It does not count itself in a quorum, like a leader that removes itself.
 *
 * A node that was removed while it was down still believes that it is a voter. When it asks for
 * pre-votes, the answers (PRE_VOTE_RESP) report the removal, and it starts no more elections. */
#include "raft_priv.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/err.h"
#include "../base/mem.h"

/* For this many election timeouts, the leader still sends entries to a removed node, so that the
 * node learns of its removal. */
#define LEAVING_TIMEOUTS 4u

static struct raft_conf_at *latest_conf(struct raft *r)
{
	return &r->confs[r->n_confs - 1];
}

raft_index raft_conf_index(const struct raft *r)
{
	return r->confs[r->n_confs - 1].index;
}

static bool latest_conf_is_committed(const struct raft *r)
{
	return raft_conf_index(r) <= r->commit;
}

/* ---- peers ---- */

static void update_peer(struct raft *r, struct raft_peer *old, struct raft_peer *p, raft_id id)
{
	if (old != NULL) {
		*p = *old;
		old->id = 0;
		if (p->leave_ms == 0)
			return;
		/* The node was removed and is added again. It may have lost its disk in between,
		 * so its old progress does not count. */
		p->leave_ms = 0;
		raft_leader_start_peer(r, p);
		return;
	}
	*p = (struct raft_peer){.id = id, .vote = RAFT_VOTE_PENDING};
	if (r->role == RAFT_LEADER)
		raft_leader_start_peer(r, p);
}

/* Add removed nodes to `peers` if this node leads: it still sends entries to them for a while. */
static size_t keep_removed_peers(struct raft *r, struct raft_peer *peers, size_t n)
{
	for (size_t i = 0; i < r->n_peers; i++) {
		struct raft_peer *old = &r->peers[i];

		if (old->id == 0)
			continue;
		if (r->role != RAFT_LEADER || old->id == r->opts.id) {
			free(old->flight);
			continue;
		}
		if (old->leave_ms == 0)
			old->leave_ms = r->now_ms + LEAVING_TIMEOUTS * r->opts.election_max_ms;
		peers[n++] = *old;
	}
	return n;
}

/* Make r->peers match r->conf: all members and, at a leader, recently removed nodes. */
static void update_peers(struct raft *r)
{
	raft_id ids[3 * RAFT_MEMBERS_MAX];
	size_t n = raft_conf_members(&r->conf, ids);
	struct raft_peer *peers = mem_calloc(n + r->n_peers + 1, sizeof(*peers));

	for (size_t i = 0; i < n; i++) {
		update_peer(r, raft_peer_find(r, ids[i]), &peers[i], ids[i]);
		peers[i].is_witness = ids[i] == raft_conf_witness(&r->conf);
		peers[i].is_standby = raft_conf_is_standby(&r->conf, ids[i]);
	}
	n = keep_removed_peers(r, peers, n);
	free(r->peers);
	r->peers = peers;
	r->n_peers = n;
}

void raft_member_drop_removed(struct raft *r, bool all)
{
	size_t n = 0;

	for (size_t i = 0; i < r->n_peers; i++) {
		struct raft_peer *p = &r->peers[i];

		if (p->leave_ms != 0 && (all || r->now_ms >= p->leave_ms))
			free(p->flight);
		else
			r->peers[n++] = *p;
	}
	r->n_peers = n;
}

/* ---- the configuration in force ---- */

static void note_conf(struct raft *r, enum raft_notice_kind kind, const struct raft_conf_at *at)
{
	struct raft_notice *n = raft_note(r, kind);

	n->index = at->index;
	n->text = at->conf.n_old > 0 ? "joint" : NULL;
}

static void apply_latest_conf(struct raft *r)
{
	r->conf = latest_conf(r)->conf;
	update_peers(r);
	note_conf(r, RAFT_NOTE_CONF, latest_conf(r));
}

static void push_conf(struct raft *r, raft_index index, const struct raft_conf *c)
{
	r->confs = mem_grow(r->confs, &r->cap_confs, r->n_confs + 1, sizeof(*r->confs));
	r->confs[r->n_confs++] = (struct raft_conf_at){index, *c};
}

static bool push_conf_of_entry(struct raft *r, const struct raft_entry *e)
{
	struct raft_conf c;

	if (e->kind != RAFT_ENTRY_CONFIG || e->pos.index <= r->confs[0].index)
		return true;
	if (!raft_conf_decode(&c, e->data, e->len))
		return false;
	push_conf(r, e->pos.index, &c);
	return true;
}

bool raft_member_init(struct raft *r, const struct raft_recovered *rec)
{
	push_conf(r, rec->conf_index, &rec->conf);
	for (size_t i = 0; i < rec->n; i++)
		if (!push_conf_of_entry(r, &rec->entries[i]))
			return false;
	r->conf = latest_conf(r)->conf;
	update_peers(r);
	r->conf_told = latest_conf_is_committed(r) ? raft_conf_index(r) : r->commit;
	return true;
}

void raft_member_free(struct raft *r)
{
	for (size_t i = 0; i < r->n_peers; i++)
		free(r->peers[i].flight);
	free(r->peers);
	free(r->confs);
}

void raft_member_truncated(struct raft *r, raft_index from)
{
	size_t n = r->n_confs;

	while (n > 1 && r->confs[n - 1].index >= from)
		n--;
	if (n == r->n_confs)
		return;
	r->n_confs = n;
	apply_latest_conf(r);
}

void raft_member_appended(struct raft *r, const struct raft_entry *entries, size_t n)
{
	size_t had = r->n_confs;

	for (size_t i = 0; i < n; i++)
		rfs_check(push_conf_of_entry(r, &entries[i])); /* the entry was checked before */
	if (r->n_confs > had)
		apply_latest_conf(r);
}

/* The log now begins after `base`: delete the configurations that were replaced up to there. */
void raft_member_cut(struct raft *r, raft_index base)
{
	size_t drop = 0;

	while (drop + 1 < r->n_confs && r->confs[drop + 1].index <= base)
		drop++;
	r->n_confs -= drop;
	memmove(r->confs, r->confs + drop, r->n_confs * sizeof(*r->confs));
}

void raft_member_reset(struct raft *r, const struct raft_conf *conf, raft_index index)
{
	raft_index was = raft_conf_index(r);

	r->n_confs = 1;
	if (conf != NULL)
		r->confs[0] = (struct raft_conf_at){index, *conf};
	r->conf_told = raft_conf_index(r);
	if (raft_conf_index(r) != was || !raft_conf_same(&r->conf, &latest_conf(r)->conf))
		apply_latest_conf(r);
}

void raft_member_set_oldest(struct raft *r, const struct raft_conf *conf, raft_index index)
{
	if (index > r->log.base.index)
		return;
	r->confs[0] = (struct raft_conf_at){index, *conf};
	if (r->n_confs == 1)
		apply_latest_conf(r);
}

const struct raft_conf *raft_get_conf_at(const struct raft *r, raft_index index, raft_index *at)
{
	for (size_t n = r->n_confs; n > 0; n--) {
		if (r->confs[n - 1].index > index)
			continue;
		if (at != NULL)
			*at = r->confs[n - 1].index;
		return &r->confs[n - 1].conf;
	}
	return NULL;
}

raft_index raft_member_removed_at(const struct raft *r, raft_id id)
{
	raft_index at = 0;
	const struct raft_conf *c = raft_get_conf_at(r, r->commit, &at);

	return c == NULL || raft_conf_is_member(c, id) ? 0 : at;
}

/* A removed node starts no elections until its log has configuration `index` or a later one. */
void raft_member_told_removed(struct raft *r, raft_id peer, raft_index index)
{
	struct raft_notice *n;

	if (index <= raft_conf_index(r) || index <= r->removed_at)
		return;
	r->removed_at = index;
	n = raft_note(r, RAFT_NOTE_REMOVED);
	n->peer = peer;
	n->index = index;
	raft_become_follower(r, r->term, 0);
}

/* Whether the configuration in force means the node that had this id before it lost its data. A node
 * passes through such configurations while it catches up. If it were the only voter in one of them,
 * it could elect itself, although it lacks committed entries. */
static bool means_former_self(const struct raft *r)
{
	const struct raft_member *m = raft_conf_member(&r->conf, r->opts.id);

	return m != NULL && m->incarnation != 0 && r->opts.incarnation != 0 &&
	       m->incarnation != r->opts.incarnation;
}

bool raft_may_stand(const struct raft *r)
{
	return raft_may_ask(r) && !raft_abstains(r, r->term + 1, raft_log_last(&r->log));
}

bool raft_may_ask(const struct raft *r)
{
	if (r->opts.is_witness || (r->stalled && raft_transfer_possible(r)))
		return false;
	if (r->term < r->abstention.term)
		return false;
	if (r->removed_at > raft_conf_index(r) || means_former_self(r))
		return false;
	for (size_t n = r->n_confs; n > 0; n--) {
		if (raft_conf_is_voter(&r->confs[n - 1].conf, r->opts.id))
			return true;
		if (r->confs[n - 1].index <= r->commit)
			return false;
	}
	return false;
}

/* ---- changing the configuration ---- */

static void append_conf(struct raft *r, const struct raft_conf *c)
{
	struct raft_pos last = raft_log_last(&r->log);

	r->conf_entry = (struct raft_entry){
	        .pos = {last.index + 1, r->term},
	        .kind = RAFT_ENTRY_CONFIG,
	        .len = (uint32_t)raft_conf_encode(c, r->conf_bytes),
	        .data = r->conf_bytes,
	};
	raft_append(r, &r->conf_entry, 1);
}

int raft_member_change(struct raft *r, const struct raft_conf *target)
{
	struct raft_conf next;

	if (r->role != RAFT_LEADER)
		return RFS_ENOTLEADER;
	if (target->n_old != 0 || raft_conf_fault(target) != NULL)
		return -EINVAL;
	if (r->commit < r->term_start)
		return -EAGAIN;
	if (!latest_conf_is_committed(r) || r->conf.n_old > 0 || r->transfer != 0)
		return -EBUSY;
	if (!raft_conf_enter(&next, &r->conf, target))
		return -E2BIG;
	if (raft_conf_same(&next, &r->conf))
		return -EALREADY;
	append_conf(r, &next);
	return 0;
}

static void note_committed_confs(struct raft *r)
{
	for (size_t i = 0; i < r->n_confs; i++)
		if (r->confs[i].index > r->conf_told && r->confs[i].index <= r->commit) {
			note_conf(r, RAFT_NOTE_CONF_COMMITTED, &r->confs[i]);
			r->conf_told = r->confs[i].index;
		}
}

void raft_member_advance(struct raft *r)
{
	struct raft_conf next;

	note_committed_confs(r);
	if (r->role != RAFT_LEADER || !latest_conf_is_committed(r) || r->commit < r->term_start)
		return;
	if (r->conf.n_old > 0) {
		raft_conf_leave(&next, &r->conf);
		append_conf(r, &next);
	} else if (!raft_conf_is_voter(&r->conf, r->opts.id)) {
		/* This leader is no longer a voter. It asks a voter to start an election, so that
		 * the others need not wait for the election timeout. */
		raft_transfer_leave(r);
		raft_become_follower(r, r->term, 0);
	}
}

/* ---- learners ---- */

/* A round ends when a learner has the entry that was the log's last one when the round began. If it
 * is shorter than an election timeout, the learner has caught up: making it a voter delays commits
 * by less than that. After this many longer rounds in a row, the leader reports a slow learner. */
#define ROUNDS_MAX 10u

static void start_learner_round(struct raft *r, struct raft_peer *p)
{
	p->round_target = raft_log_last(&r->log).index;
	p->round_since_ms = r->now_ms;
}

void raft_learner_start(struct raft *r, struct raft_peer *p)
{
	p->caught_up = false;
	p->rounds = 0;
	start_learner_round(r, p);
}

void raft_learner_acked(struct raft *r, struct raft_peer *p)
{
	bool was = p->caught_up;

	if (p->match < p->round_target || !raft_conf_is_learner(&r->conf, p->id))
		return;
	p->caught_up = r->now_ms - p->round_since_ms < r->opts.election_min_ms;
	if (p->caught_up) {
		p->rounds = 0;
		if (!was)
			raft_note(r, RAFT_NOTE_CAUGHT_UP)->peer = p->id;
	} else if (++p->rounds == ROUNDS_MAX) {
		raft_note(r, RAFT_NOTE_TOO_SLOW)->peer = p->id;
		p->rounds = 0;
	}
	start_learner_round(r, p);
}

bool raft_learner_caught_up(const struct raft *r, const struct raft_peer *p)
{
	return p->caught_up && raft_conf_is_learner(&r->conf, p->id) &&
	       r->now_ms - p->round_since_ms < r->opts.election_max_ms;
}
