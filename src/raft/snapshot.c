/* Snapshots and log compaction (section 7): which peers need a snapshot, what an installed snapshot
 * does to the log, and the effects of compacting the log. The caller creates, transfers and stores
 * the snapshots.
 *
 * A peer needs a snapshot if the leader's log no longer contains the next entry for it, or if the
 * peer does not have the base of that log. It then receives only heartbeats. They contain the
 * position of the base, which the peer rejects. This ends when the caller reports the end of the
 * transfer, or when the peer accepts a heartbeat, which shows that it has the base. */
#include "raft_priv.h"

#include <errno.h>
#include "../base/check.h"
#include "../base/mem.h"

/* ---- leader ---- */

void raft_snapshot_begin(struct raft *r, struct raft_peer *p)
{
	raft_leader_probe(r, p, r->log.base.index + 1);
	p->probe_sent = true; /* send only heartbeats: the peer would reject a probe */
	p->snapshot = true;
	if (p->leave_ms != 0)
		return; /* a node that was removed from the cluster gets no snapshot */
	r->snapshot_to = mem_grow(r->snapshot_to, &r->cap_snapshot_to, r->n_snapshot_to + 1,
	                          sizeof(raft_id));
	r->snapshot_to[r->n_snapshot_to++] = p->id;
	raft_note(r, RAFT_NOTE_SNAPSHOT)->peer = p->id;
}

/* The transfer of a snapshot to node `id` has ended. Send a probe to learn what the node has. */
void raft_snapshot_status(struct raft *r, raft_id id, struct raft_pos pos)
{
	struct raft_peer *p = raft_peer_find(r, id);

	if (r->role != RAFT_LEADER || p == NULL || !p->snapshot)
		return;
	raft_leader_probe(r, p, pos.index + 1);
	/* If the transfer failed, wait for the next heartbeat. The peer would reject an immediate
	 * probe, and the next transfer would begin at once. */
	p->probe_sent = pos.index == 0;
}

void raft_log_was_cut(struct raft *r, struct raft_pos pos)
{
	if (pos.index <= r->log.base.index)
		return;
	rfs_check(pos.index <= r->commit && pos.index <= r->log.durable);
	rfs_check(raft_log_term(&r->log, pos.index) == pos.term);
	raft_log_cut(&r->log, pos);
	raft_member_cut(r, pos.index);
	if (r->role != RAFT_LEADER)
		return;
	for (size_t i = 0; i < r->n_peers; i++) {
		struct raft_peer *p = &r->peers[i];

		if (p->id == r->opts.id || p->next > pos.index)
			continue;
		if (p->replicating)
			raft_snapshot_begin(r, p);
		else
			p->next = pos.index + 1;
	}
}

/* ---- receiver ---- */

enum raft_snapshot_fate raft_snapshot_fate(const struct raft *r, struct raft_pos pos)
{
	const bool is_needed = r->lacks_state ? pos.index >= r->log.base.index
	                                      : pos.index > r->commit && pos.index > r->applied;

	if (!is_needed || pos.term == 0 || pos.term > r->term || pos.index >= RAFT_NUMBER_MAX)
		return RAFT_SNAPSHOT_USELESS;
	if (raft_log_term(&r->log, pos.index) == pos.term)
		return RAFT_SNAPSHOT_KEEP_LOG;
	return r->role == RAFT_LEADER ? RAFT_SNAPSHOT_USELESS : RAFT_SNAPSHOT_DROP_LOG;
}

/* A log that does not contain `pos` may be dropped: the snapshot contains its committed entries up
 * to `pos`, and its other entries are not committed or conflict with the snapshot. */
int raft_snapshot_installed(struct raft *r, struct raft_pos pos, const struct raft_conf *conf,
                            raft_index conf_index)
{
	enum raft_snapshot_fate fate = raft_snapshot_fate(r, pos);

	if (fate == RAFT_SNAPSHOT_USELESS)
		return -ESTALE;
	if (fate == RAFT_SNAPSHOT_DROP_LOG) {
		raft_log_reset(&r->log, pos);
		if (r->verified > pos.index)
			r->verified = pos.index;
		raft_member_reset(r, conf, conf_index);
	} else if (r->lacks_state && conf != NULL) { /* the node may have started without one */
		raft_member_set_oldest(r, conf, conf_index);
	}
	r->lacks_state = false;
	raft_commit_to(r, pos.index);
	if (r->handed < pos.index)
		r->handed = pos.index;
	raft_note(r, RAFT_NOTE_INSTALLED)->index = pos.index;
	r->ack_owed = true; /* tell the leader at once that this node has the snapshot */
	raft_follower_log_durable(r);
	return 0;
}
