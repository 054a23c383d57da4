/* Facts about messages and degraded links (facts.h). */
#include "../../src/raft/raft_priv.h"
#include "../../src/replica/replica_priv.h"
#include "connections.h"
#include "facts.h"
#include "lines.h"

#define SLOW_KBIT_S 512u
/* A line counts as full if packets wait longer than this in its queue. */
#define FULL_LINE_US 400000u
#define LONG_LINE_US 30000u /* a line with at least this delay counts as having jitter */
#define LARGE_BYTES  16384u
#define SILENCE_MS   400u

/* ---- messages ---- */

/* If the next event delivers a message of this type from `from` to `v`, returns that message. Otherwise returns
 * NULL. */
static const struct wire_message *peek_message(const struct sim_node *v,
                                               const struct sim_node *from, enum frame_type type)
{
	const struct sim_event *e = v->sim->n_heap > 0 ? v->sim->heap[0].event : NULL;

	if (e == NULL || e->kind != SIM_MESSAGE || e->who != v->at || !node_takes_part(v))
		return NULL;
	return e->message->from_at == from->at && e->message->wire.type == type ? &e->message->wire
	                                                                        : NULL;
}

static bool gets_comparison(const struct sim_node *v, const struct sim_node *other)
{
	return peek_message(v, other, FRAME_COMPARISON) != NULL;
}

static bool gets_old_address(const struct sim_node *v, const struct sim_node *other)
{
	const struct wire_message *m = peek_message(v, other, FRAME_ADDRESSES);

	return m != NULL && strcmp(m->addresses->own, node_address(other)) != 0;
}

/* ---- lines ---- */

static struct sim_line line_of(const struct sim_node *v)
{
	return v->sim->lines != NULL ? v->sim->lines->at[v->at] : (struct sim_line){0};
}

static bool has_slow_line(const struct sim_node *v)
{
	return line_of(v).kbit_s != 0 && line_of(v).kbit_s <= SLOW_KBIT_S;
}

static bool has_faster_line(const struct sim_node *v, const struct sim_node *other)
{
	return line_of(other).kbit_s != 0 &&
	       (line_of(v).kbit_s == 0 || line_of(v).kbit_s > line_of(other).kbit_s);
}

static bool has_full_line(const struct sim_node *v)
{
	return line_of(v).out_until_us > v->sim->now_us + FULL_LINE_US;
}

static bool has_jitter(const struct sim_node *v)
{
	return line_of(v).delay_us >= LONG_LINE_US;
}

static bool sends_large_entry(const struct sim_node *v, const struct sim_node *other)
{
	struct raft_peer_status peer;

	return facts_node_runs(v) && raft_get_peer(v->raft, other->id, &peer) &&
	       peer.inflight_bytes >= LARGE_BYTES;
}

static bool hurries_handover(const struct sim_node *v, const struct sim_node *other)
{
	return facts_node_runs(v) && v->raft->transfer == other->id && v->raft->transfer_hurries;
}

static bool has_probed_speed(const struct sim_node *v, const struct sim_node *other)
{
	return v->sim->lines != NULL &&
	       peers_links.facts(&v->sim->nodes[v->at], other->id).idle_kbit_s != 0;
}

static bool has_part_of_frame(const struct sim_node *v, const struct sim_node *other)
{
	return v->sim->lines != NULL &&
	       peers_links.arrived_bytes(&v->sim->nodes[v->at], other->id) > 0;
}

static bool misses_heartbeats(const struct sim_node *v, const struct sim_node *other)
{
	return facts_node_runs(v) && node_leads(other) &&
	       peer_health_silence_ms(v->replica->peer_health, other->id) > SILENCE_MS;
}

static struct wire_link find_report(const struct sim_node *v, const struct sim_node *other)
{
	struct wire_health health = {0};

	if (facts_node_runs(v))
		peer_links_get_health(v->replica->peer_links, &health);
	for (size_t i = 0; i < health.n_links; i++)
		if (health.links[i].id == other->id && health.links[i].is_present)
			return health.links[i];
	return (struct wire_link){0};
}

static bool reports_heavy_loss(const struct sim_node *v, const struct sim_node *other)
{
	const struct wire_link report = find_report(v, other);

	return report.fault == WIRE_LINK_LOSES && report.is_unreliable;
}

static bool reports_breaks(const struct sim_node *v, const struct sim_node *other)
{
	return find_report(v, other).fault == WIRE_LINK_BREAKS;
}

const struct fact link_facts[] = {
        {"$ is connected to $", .of_pair = connection_is_up},
        {"$ is cut off from $", .of_pair = connection_is_blocked},
        {"$ gets a comparison from $", .of_pair = gets_comparison},
        {"$ gets an old address from $", .of_pair = gets_old_address},
        {"$ has a slow line", .of_node = has_slow_line},
        {"$ has a faster line than $", .of_pair = has_faster_line},
        {"$ has a full line", .of_node = has_full_line},
        {"$ has jitter", .of_node = has_jitter},
        {"$ sends a large entry to $", .of_pair = sends_large_entry},
        {"$ hurries a handover to $", .of_pair = hurries_handover},
        {"$ has probed its speed to $", .of_pair = has_probed_speed},
        {"$ has part of a frame from $", .of_pair = has_part_of_frame},
        {"$ misses the heartbeats of $", .of_pair = misses_heartbeats},
        {"$ reports heavy loss to $", .of_pair = reports_heavy_loss},
        {"$ reports breaks to $", .of_pair = reports_breaks},
        {0},
};
