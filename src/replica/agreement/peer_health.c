/* Keeps the time of each other node's last message, and its last report. */
#include "peer_health.h"

#include <stdlib.h>
#include "../../base/mem.h"
#include "../../raft/conf.h"

/* A node is considered unreachable if no message from it arrives for this time plus an election timeout. A running node
 * sends at least four periodic messages (comparison.h) in that time, or fewer on a link with slack. */
#define SILENT_MS 1000u

#define KEEP_ALIVE_MS 200u
#define REFUSED_MS    5000u /* a node whose connection was refused retries within this time */

struct peer {
	raft_id id; /* 0: this slot is unused */
	uint64_t heard_ms, reported_ms;
	uint32_t slack_ms;
	struct wire_health report; /* report.id is 0 until the first report arrives */
};

struct peer_health {
	struct core *core;
	struct peer peers[WIRE_CONTACTS_MAX];
	/* Nodes that are connected, but are not members. */
	struct node_report strangers[RAFT_MEMBERS_MAX];
	struct node_report refused[RAFT_MEMBERS_MAX];
	uint64_t keep_alive_ms; /* when the next keep-alives are due */
	bool was_paused;
};

static_assert(RAFT_MEMBERS_MAX <= WIRE_CONTACTS_MAX, "a report must hold all members");

struct peer_health *peer_health_new(struct core *core)
{
	struct peer_health *ph = mem_zalloc(sizeof(*ph));

	ph->core = core;
	return ph;
}

void peer_health_free(struct peer_health *ph)
{
	free(ph);
}

/* A new peer replaces the one that has been silent for the longest time. */
static struct peer *find_or_add_peer(struct peer_health *ph, raft_id id)
{
	struct peer *oldest = ph->peers;

	for (struct peer *p = ph->peers; p < ph->peers + WIRE_CONTACTS_MAX; p++) {
		if (p->id == id)
			return p;
		if (oldest->id != 0 && (p->id == 0 || p->heard_ms < oldest->heard_ms))
			oldest = p;
	}
	*oldest = (struct peer){.id = id};
	return oldest;
}

void peer_health_receive(struct peer_health *ph, raft_id from, const struct wire_message *m)
{
	struct peer *p = find_or_add_peer(ph, from);

	p->heard_ms = core_raft_ms(ph->core);
	if (m->type != FRAME_COMPARISON || m->comparison->health.id != from)
		return;
	p->report = m->comparison->health;
	p->reported_ms = p->heard_ms;
}

void peer_health_forget(struct peer_health *ph, raft_id id)
{
	for (struct peer *p = ph->peers; p < ph->peers + WIRE_CONTACTS_MAX; p++)
		if (p->id == id)
			*p = (struct peer){0};
}

void peer_health_reached(struct peer_health *ph, raft_id id)
{
	*core_find_report(ph->strangers, id) =
	        (struct node_report){id, .heard_ms = core_now_ms(ph->core)};
}

size_t peer_health_due_keep_alives(struct peer_health *ph, bool is_paused,
                                   raft_id ids[PEER_KEEP_ALIVES_MAX])
{
	size_t n = 0;

	if (core_now_ms(ph->core) < ph->keep_alive_ms)
		return 0;
	ph->keep_alive_ms = core_now_ms(ph->core) + KEEP_ALIVE_MS;
	if (is_paused && ph->was_paused) /* ignore short pauses, which every election causes */
		n = raft_conf_members(core_conf(ph->core), ids);
	ph->was_paused = is_paused;
	for (struct node_report *s = ph->strangers; s < ph->strangers + RAFT_MEMBERS_MAX; s++)
		if (raft_conf_is_member(core_conf(ph->core), s->id))
			*s = (struct node_report){0};
		else if (s->id != 0 && core_version_of(ph->core, s->id) != 0)
			ids[n++] = s->id;
	return n;
}

void peer_health_note_refusal(struct peer_health *ph, raft_id id)
{
	*core_find_report(ph->refused, id) =
	        (struct node_report){id, .heard_ms = core_now_ms(ph->core)};
}

bool peer_health_was_refused(struct peer_health *ph, raft_id id)
{
	const struct node_report *last = core_find_report(ph->refused, id);

	return last->id == id && core_now_ms(ph->core) - last->heard_ms < REFUSED_MS &&
	       peer_health_of(ph, id) == NULL;
}

void peer_health_set_slack(struct peer_health *ph, raft_id id, uint32_t slack_ms)
{
	for (struct peer *p = ph->peers; p < ph->peers + WIRE_CONTACTS_MAX; p++)
		if (p->id == id)
			p->slack_ms = slack_ms;
}

uint64_t peer_health_silence_ms(const struct peer_health *ph, raft_id id)
{
	for (const struct peer *p = ph->peers; p < ph->peers + WIRE_CONTACTS_MAX; p++)
		if (p->id == id)
			return core_raft_ms(ph->core) - p->heard_ms;
	return 0;
}

bool peer_health_is_recent(const struct peer_health *ph, raft_id id, uint64_t heard_ms)
{
	uint64_t limit_ms = SILENT_MS + core_opts(ph->core)->raft.election_max_ms;

	for (const struct peer *p = ph->peers; p < ph->peers + WIRE_CONTACTS_MAX; p++)
		if (p->id == id)
			limit_ms += p->slack_ms;
	return core_raft_ms(ph->core) < heard_ms + limit_ms;
}

size_t peer_health_list_heard(const struct peer_health *ph, raft_id ids[WIRE_CONTACTS_MAX])
{
	size_t n = 0;

	for (const struct peer *p = ph->peers; p < ph->peers + WIRE_CONTACTS_MAX; p++)
		if (p->id != 0 && peer_health_is_recent(ph, p->id, p->heard_ms))
			ids[n++] = p->id;
	return n;
}

const struct wire_health *peer_health_of(const struct peer_health *ph, raft_id id)
{
	for (const struct peer *p = ph->peers; p < ph->peers + WIRE_CONTACTS_MAX; p++)
		if (p->report.id == id && peer_health_is_recent(ph, id, p->reported_ms))
			return &p->report;
	return NULL;
}

bool peer_health_is_sound(const struct peer_health *ph, raft_id id)
{
	const struct wire_health *h = peer_health_of(ph, id);

	return h != NULL && !h->disk_hangs && !h->is_damaged && !h->is_diverged &&
	       !h->is_rolled_back && h->room == WIRE_ROOM_ENOUGH;
}
