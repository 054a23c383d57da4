/* If `raftctl recover` has left this node out, logs how many of its changes the recovered cluster lacks, and stores
 * that for `raftctl doctor`. The status cannot carry it, because no program of a revoked host can ask the node. */
#include "../datadir/split_files.h"
#include "../raft/conf.h"
#include "../replica/agreement/split.h"
#include "node_priv.h"

static bool may_take_over(const struct node *n, raft_id id)
{
	return raft_conf_may_take_over(raft_get_conf(replica_raft(n->replica)), id);
}

static void on_recovery(void *node, uint64_t id, const struct wire_recovery *at)
{
	struct node_recovery *known = &((struct node *)node)->recovery;

	if (at->last.index == 0 && may_take_over(node, id))
		known->is_takeover = true;
	/* If several nodes were recovered, keep the one with the newest log, so that the report does not alternate. */
	if (at->last.term != known->at.last.term ? at->last.term > known->at.last.term
	                                         : at->last.index > known->at.last.index)
		*known = (struct node_recovery){.of = id, .at = *at};
}

void recovery_start(struct node *n)
{
	n->identity.recovery = split_files_read_recovery(n->dir.path);
	n->identity.on_recovery = on_recovery;
	n->identity.last_term = raft_get_status(replica_raft(n->replica)).last.term;
}

static void save_split(const struct node *n, const struct split *s)
{
	struct rfs_err err;

	if (split_files_write(n->dir.path, s, &err) != 0)
		log_warn("'raftctl doctor' will not know of the recovery: %s", err.msg);
}

void recovery_work(struct node *n)
{
	struct node_recovery *r = &n->recovery;
	const struct raft_pos last = raft_get_status(replica_raft(n->replica)).last;
	struct split s;

	n->identity.last_term = last.term;
	if ((r->of == 0 && !r->is_takeover) || !replica_has_given_up(n->replica) ||
	    r->counted == last.index)
		return;
	r->counted = last.index;
	if (r->of == 0) { /* the node that has taken over has not answered since this one started */
		if (split_files_read(n->dir.path).recovered == 0)
			save_split(n, &(struct split){.is_takeover = true});
		return;
	}
	s = split_measure(replica_wal(n->replica), last, r->of, &r->at);
	s.is_takeover = s.recovered != 0 && may_take_over(n, r->of);
	save_split(n, &s);
	if (split_has_changes(&s) && !n->dir.is_witness)
		log_error("node %llu was recovered without this node, and lacks %s%llu of its "
		          "changes, those after log entry %llu. 'raftctl doctor' on this host "
		          "shows how to keep them",
		          ull(s.recovered), s.is_partial ? "at least " : "", ull(s.changes),
		          ull(s.common));
}
