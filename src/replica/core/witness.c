/* Decides which messages a witness (a voter without data) may receive and send. */
#include "witness.h"

#include <string.h>

static bool is_public(enum raft_entry_kind kind)
{
	return kind == RAFT_ENTRY_NOOP || kind == RAFT_ENTRY_CONFIG || kind == RAFT_ENTRY_VERSION ||
	       kind == RAFT_ENTRY_WITHHELD;
}

void witness_redact_entry(struct raft_entry *e)
{
	if (!is_public(e->kind))
		*e = (struct raft_entry){.pos = e->pos, .kind = RAFT_ENTRY_WITHHELD};
}

void witness_redact_comparison(struct wire_comparison *m)
{
	m->state = (struct wire_fingerprint){.pos = m->state.pos};
}

void witness_redact_status(const struct wire_status *all, struct wire_status *st)
{
#define KEEP(field) memcpy(&st->field, &all->field, sizeof(st->field))
	*st = (struct wire_status){.is_withheld = true};
	KEEP(id), KEEP(node_id), KEEP(incarnation), KEEP(run), KEEP(uptime_ms), KEEP(date_ms);
	KEEP(address), KEEP(hostname), KEEP(cluster), KEEP(version);
	KEEP(protocol_version), KEEP(protocol_version_max), KEEP(election_min_ms),
	        KEEP(election_max_ms);
	KEEP(heartbeat_ms), KEEP(session_timeout_ms);
	KEEP(role), KEEP(term), KEEP(leader_id), KEEP(leader_address);
	KEEP(last), KEEP(last_term), KEEP(durable), KEEP(commit), KEEP(earlier_commit),
	        KEEP(applied);
	KEEP(members), KEEP(n_members), KEEP(conf_index), KEEP(conf_joint);
	KEEP(is_witness), KEEP(needs_witness), KEEP(reports), KEEP(n_reports), KEEP(split);
	KEEP(room), KEEP(disk_hangs), KEEP(is_damaged), KEEP(is_diverged), KEEP(is_rolled_back);
#undef KEEP
}

bool witness_may_get(const struct wire_message *m)
{
	for (size_t i = 0; m->type == FRAME_RAFT && i < m->raft->n; i++)
		if (!is_public(m->raft->entries[i].kind))
			return false;
	if (m->type == FRAME_ROSTER)
		return m->roster->authority_key[0] == '\0';
	return m->type != FRAME_SNAPSHOT || m->snapshot->is_bare;
}

bool witness_is_only_receiver(const struct wire_message *m)
{
	for (size_t i = 0; m->type == FRAME_RAFT && i < m->raft->n; i++)
		if (m->raft->entries[i].kind == RAFT_ENTRY_WITHHELD)
			return true;
	return m->type == FRAME_SNAPSHOT && m->snapshot->is_bare;
}

bool replica_may_witness_send(const struct wire_message *m)
{
	if (m->type == FRAME_RAFT)
		return m->raft->kind == RAFT_MSG_PRE_VOTE_RESP ||
		       m->raft->kind == RAFT_MSG_VOTE_RESP || m->raft->kind == RAFT_MSG_APPEND_RESP;
	return m->type == FRAME_SNAPSHOT_ACK || m->type == FRAME_COMPARISON ||
	       m->type == FRAME_ROOM || m->type == FRAME_ADDRESSES;
}
