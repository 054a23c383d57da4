/* Writes a log message for each notice of the Raft algorithm. */
#include "node_priv.h"

static void log_leader_change(struct node *n, const struct raft_notice *note)
{
	const struct node_peer *p = peer_by_id(n, note->peer);

	if (note->peer == 0)
		log_info("no leader known in term %llu", ull(note->term));
	else if (note->peer == n->id)
		log_info("leader of term %llu is this node", ull(note->term));
	else
		log_info("leader of term %llu is node %llu%s%s", ull(note->term), ull(note->peer),
		         p != NULL ? " at " : "", p != NULL ? p->address : "");
	node_leader_changed(n, note->peer);
}

static void log_role(struct node *n, const struct raft_notice *note)
{
	const char *was = raft_role_name(note->was), *is = raft_role_name(note->role);

	switch (note->role) {
	case RAFT_PRE_CANDIDATE:
		log_info("role: %s -> %s, asking for pre-votes for term %llu", was, is,
		         ull(note->term + 1));
		break;
	case RAFT_CANDIDATE:
		n->counts.elections++;
		log_info("role: %s -> %s, asking for votes in term %llu", was, is, ull(note->term));
		break;
	case RAFT_LEADER:
		n->counts.terms_led++;
		log_info("role: %s -> %s, term %llu, %u of %u votes", was, is, ull(note->term),
		         note->votes, note->voters);
		break;
	case RAFT_FOLLOWER: log_info("role: %s -> %s, term %llu", was, is, ull(note->term)); break;
	}
}

void event_log_notice(struct node *n, const struct raft_notice *note)
{
	unsigned long long peer = note->peer, term = note->term, index = note->index;
	const char *pre = note->pre ? "pre-" : "";
	const char *joint = note->text != NULL ? " (joint)" : "";

	switch (note->kind) {
	case RAFT_NOTE_ROLE: log_role(n, note); break;
	case RAFT_NOTE_TERM: log_info("received a message with the newer term %llu", term); break;
	case RAFT_NOTE_VOTE_GRANTED:
		log_info("%svote given to node %llu for term %llu", pre, peer, term);
		break;
	case RAFT_NOTE_VOTE_REFUSED:
		log_info("%svote refused to node %llu for term %llu: %s", pre, peer, term,
		         note->text);
		break;
	case RAFT_NOTE_VOTE_RECEIVED:
		log_info("node %llu %s its %svote for term %llu to this node", peer,
		         note->text != NULL ? "refused" : "gave", pre, term);
		break;
	case RAFT_NOTE_LEADER: log_leader_change(n, note); break;
	case RAFT_NOTE_QUORUM_LOST:
		log_warn("majority lost in term %llu: too few nodes have answered; stepping down",
		         term);
		break;
	case RAFT_NOTE_TRUNCATE:
		log_info("log: the leader has replaced the uncommitted entries from entry %llu on",
		         index);
		break;
	case RAFT_NOTE_CONF:
		log_info("the membership configuration of log entry %llu is in force%s", index,
		         joint);
		break;
	case RAFT_NOTE_CONF_COMMITTED:
		log_info("the membership configuration of log entry %llu is committed%s", index,
		         joint);
		break;
	case RAFT_NOTE_SNAPSHOT:
		n->counts.snapshots_needed++;
		log_info("node %llu needs a snapshot, because the log no longer has its next entry",
		         peer);
		break;
	case RAFT_NOTE_INSTALLED:
		n->counts.snapshots_installed++;
		log_info("snapshot installed: it contains the state after log entry %llu", index);
		break;
	case RAFT_NOTE_REMOVED:
		log_info("this node is no member any more, according to node %llu and log entry "
		         "%llu",
		         peer, index);
		break;
	case RAFT_NOTE_CAUGHT_UP: log_info("node %llu has caught up", peer); break;
	case RAFT_NOTE_TOO_SLOW:
		log_warn("node %llu stays a learner: clients write faster than it receives the log",
		         peer);
		break;
	case RAFT_NOTE_TRANSFER: log_info("transferring the leadership to node %llu", peer); break;
	case RAFT_NOTE_TRANSFER_END:
		if (note->text == NULL)
			log_info("transferred the leadership to node %llu", peer);
		else
			log_warn("the leadership transfer to node %llu failed: %s", peer,
			         note->text);
		break;
	case RAFT_NOTE_PROTOCOL:
		if (log_limit_allows(&n->bad_frames, "log messages that say that a node or client "
		                                     "sent a damaged, refused or wrong message"))
			log_warn("ignored a message of node %llu that violates the protocol: %s",
			         peer, note->text);
		break;
	}
}
