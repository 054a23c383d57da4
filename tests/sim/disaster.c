/* Splits a cluster, and lets each site act on its own. */
#include "disaster.h"

#include "../../src/base/mem.h"
#include "../../src/client/health/standbys.h"
#include "../../src/raft/conf.h"
#include "certs.h"
#include "moves.h"
#include "splits.h"

#define ALL_SITES  ((1u << DISASTER_SITES) - 1)
#define EVENTS_MAX 12u
#define NOTICE_US  1200000u /* the time that the nodes need to notice a failed link */

static uint64_t draw(const struct sim *s, uint64_t n)
{
	return rng_below(&s->admin->rng, n);
}

static unsigned site_of(const struct sim_node *v)
{
	return v->sim->disaster->site_of[v->at];
}

static unsigned nodes_at(const struct sim *s, unsigned sites)
{
	unsigned nodes = 0;

	FOR_EACH_NODE (s, v)
		nodes |= (sites >> site_of(v) & 1) << v->at;
	return nodes;
}

/* ---- links ---- */

static void set_reach(struct sim *s, unsigned site, unsigned sites)
{
	s->disaster->reach[site] = sites |= 1u << site;
	sim_trace(s, "disaster: the nodes %#x reach the nodes %#x", nodes_at(s, 1u << site),
	          nodes_at(s, sites));
	FOR_EACH_NODE (s, v)
		if (site_of(v) == site)
			admin_host_of(v)->cuts = nodes_at(s, ~sites);
	admin_wait(s, 0);
}

static void set_writers_reach(struct sim *s, unsigned site, unsigned sites)
{
	struct sim_host *h = s->disaster->writers[site].host;

	sim_trace(s, "disaster: %s reaches the nodes %#x", h->name, nodes_at(s, sites));
	h->firewall = nodes_at(s, ~sites);
	tcp_break_all(h);
}

static void cut_site_off(struct sim_node *v)
{
	for (unsigned site = 0; site < DISASTER_SITES; site++)
		set_reach(v->sim, site,
		          site == site_of(v) ? 0
		                             : v->sim->disaster->reach[site] & ~(1u << site_of(v)));
}

static void heal_one_way(struct sim_node *v)
{
	set_reach(v->sim, site_of(v), ALL_SITES);
	disaster_check_news(v->sim);
}

static void heal_for_client(struct sim_node *v)
{
	set_writers_reach(v->sim, site_of(v), ALL_SITES);
	disaster_check_news(v->sim);
}

static void heal_all_links(struct sim_node *v)
{
	for (unsigned site = 0; site < DISASTER_SITES; site++)
		set_reach(v->sim, site, ALL_SITES);
}

/* ---- machines ---- */

static void switch_host_off(struct sim_node *v)
{
	if (v->up)
		admin_switch_off(v, MACHINE_OFF);
}

static void reboot_site(struct sim_node *v)
{
	FOR_EACH_NODE (v->sim, other) {
		if (site_of(other) != site_of(v))
			continue;
		switch_host_off(other);
		admin_start_node(other);
	}
}

static bool has_other_copy(const struct sim_node *v)
{
	FOR_EACH_NODE (v->sim, other)
		if (other != v && other->up && !node_is_witness(other) && !other->lost_before &&
		    !admin_host_of(other)->was_removed)
			return true;
	return false;
}

static void lose_host(struct sim_node *v)
{
	if (!has_other_copy(v) && EXCUSED(ADMIN_HAS_NO_BACKUP))
		return;
	sim_trace(v->sim, "disaster: host %u is lost for good", v->at + 1);
	admin_switch_off(v, MACHINE_LOST);
	admin_forget_lost_writes(v->sim);
}

static void fill_disk(struct sim_node *v)
{
	if (!v->up)
		return;
	sim_trace(v->sim, "disaster: host %u has a full disk for a while", v->at + 1);
	disk_fill(v, 0);
	heal_all_links(v);
	admin_wait(v->sim, draw(v->sim, 3 * NOTICE_US));
	disk_empty(v);
}

static void move_host(struct sim_node *v)
{
	if (!v->up)
		return;
	if (v->sim->admin->is_impatient)
		moves_move_unchecked(v);
	else
		moves_move_node(v);
}

/* ---- what the administrators of the sites do ---- */

static void continue_here(struct sim_node *v)
{
	unsigned kept = 0;

	admin_wait(v->sim, NOTICE_US);
	if (!v->up || node_is_witness(v) || !raft_conf_is_member(&v->conf_now, v->id))
		return;
	if (raft_conf_may_take_over(&v->conf_now, v->id) && draw(v->sim, 8) > 0) {
		(void)admin_take_over(v);
		return;
	}
	FOR_EACH_NODE (v->sim, other)
		if (other->up && site_of(other) == site_of(v) && draw(v->sim, 4) > 0)
			kept |= 1u << other->at;
	admin_stop_node(v);
	(void)admin_recover(v, kept);
	admin_start_node(v);
}

static void remove_silent_members(struct sim_node *on)
{
	FOR_EACH_NODE (on->sim, v)
		if (on->up && !node_is_witness(on) && raft_conf_is_member(&on->conf_now, v->id) &&
		    on->sim->blocked[on->at][v->at])
			(void)admin_remove(on, v);
}

static void add_spare_host(struct sim_node *on)
{
	struct sim_node *leader = on->up ? admin_ask_for_leader(on) : NULL;

	FOR_EACH_NODE (on->sim, v) {
		if (leader == NULL || admin_host_of(v)->state < MACHINE_LOST ||
		    node_is_witness(v) || site_of(v) != site_of(leader) ||
		    raft_conf_is_member(&leader->conf_now, v->id))
			continue;
		(void)admin_join_at(leader, v, draw(on->sim, 2) == 0);
		return;
	}
}

static void switch_over(struct sim_node *to)
{
	struct wire_admin ask = {.kind = WIRE_ADMIN_SWITCH};

	FOR_EACH_NODE (to->sim, v)
		if (site_of(v) == site_of(to) && !node_is_witness(v) &&
		    raft_conf_is_member(&to->conf_now, v->id))
			ask.members[ask.n_members++] = v->id;
	if (to->up)
		(void)admin_request(admin_ask_for_leader(to), &ask);
}

static void (*const events[])(struct sim_node *v) = {
        continue_here,
        continue_here,
        continue_here,
        remove_silent_members,
        remove_silent_members,
        add_spare_host,
        add_spare_host,
        switch_over,
        move_host,
        lose_host,
        switch_host_off,
        reboot_site,
        cut_site_off,
        heal_one_way,
        heal_for_client,
        heal_all_links,
};

static void (*const losses[])(struct sim_node *v) = {
        continue_here, continue_here, lose_host, lose_host, remove_silent_members,
};

static void cause_event(struct sim_node *v)
{
	const size_t n = sizeof(events) / sizeof(events[0]);
	const uint64_t i = draw(v->sim, n + (v->sim->plan.disaster == DISASTER_WITH_FAULTS));

	if (v->sim->plan.disaster == DISASTER_OF_LOSSES)
		losses[draw(v->sim, sizeof(losses) / sizeof(losses[0]))](v);
	else
		(i < n ? events[i] : fill_disk)(v);
}

/* ---- the phases ---- */

/* Assign the nodes to the sites, and start the writers. The last node is always at site 1. In a quarter of the runs,
 * there is no switchover to site 0, so all sites keep their voters. */
/* Returns true in `n` of `of` calls. */
static bool deploys(struct sim *s, uint64_t n, uint64_t of)
{
	return s->plan.only_appends == 0 && draw(s, of) < n;
}

static void build_sites(struct sim *s)
{
	const uint64_t n_main = rng_between(&s->admin->rng, s->plan.witness != 0 ? SIM_WITNESS : 1,
	                                    s->plan.nodes - 1);

	for (uint64_t i = n_main; i < s->plan.nodes; i++)
		s->disaster->site_of[i] = i + 1 == s->plan.nodes || draw(s, 2) == 0 ? 1 : 2;
	FOR_EACH_NODE (s, v)
		if (certs_is_outside(v))
			admin_switch_off(v, MACHINE_BLANK);
	heal_all_links(s->nodes);
	disaster_start_writers(s);
	if (deploys(s, 3, 4))
		disaster_deploy(s->nodes);
	if (s->plan.nodes > SIM_WITNESS + 1 && draw(s, 2) == 0)
		(void)admin_leave(&s->nodes[SIM_WITNESS], false);
	if (draw(s, 4) > 0)
		switch_over(s->nodes);
	admin_wait(s, NOTICE_US);
}

/* Cut the links between the sites, and let the last node take over or recover. Site 2 is cut off later than site 1, so
 * it has the newer data. */
static void split_cluster(struct sim *s)
{
	struct sim_node *survivor = &s->nodes[s->plan.nodes - 1];
	const bool joins_standbys = draw(s, 2) == 0;

	cut_site_off(survivor);
	admin_wait(s, draw(s, NOTICE_US));
	for (unsigned site = 0; site < DISASTER_SITES; site++) {
		set_reach(s, site, site != 0 && joins_standbys ? ALL_SITES & ~1u : 0);
		set_writers_reach(s, site, draw(s, 6) == 0 ? ALL_SITES : s->disaster->reach[site]);
	}
	FOR_EACH_NODE (s, v)
		if (v != survivor && draw(s, site_of(v) == 0 ? 6 : 3) == 0)
			switch_host_off(v);
	continue_here(survivor);
}

static void begin_faults(struct sim *s)
{
	s->calm = false;
	s->plan.drop = draw(s, 3) == 0 ? draw(s, 50) : 0;
	s->plan.duplicate = draw(s, 3) == 0 ? draw(s, 100) : 0;
	s->plan.slow_message = draw(s, 3) == 0 ? draw(s, 50) : 0;
	s->plan.install_crash = draw(s, 3) == 0 ? 500 : 0;
}

static void end_faults(struct sim *s)
{
	s->calm = true;
	FOR_EACH_NODE (s, v)
		if (v->dying)
			switch_host_off(v);
	heal_all_links(s->nodes);
	for (unsigned site = 0; site < DISASTER_SITES; site++)
		set_writers_reach(s, site, ALL_SITES);
}

void disaster_run(struct sim *s)
{
	s->disaster = mem_zalloc(sizeof(*s->disaster));
	certs_note_skipped(s, DISASTER_DATE_S);
	admin_begin(s);
	build_sites(s);
	if (s->plan.disaster == DISASTER_WITH_FAULTS)
		begin_faults(s);
	split_cluster(s);
	if (deploys(s, 1, 2)) {
		disaster_deploy(s->nodes);
		disaster_deploy(&s->nodes[s->plan.nodes - 1]);
	}
	for (uint64_t n = draw(s, EVENTS_MAX); n > 0; n--) {
		struct sim_node *v = &s->nodes[draw(s, s->plan.nodes)];

		admin_wait(s, draw(s, draw(s, 3) == 0 ? 50000 : NOTICE_US));
		cause_event(v);
		if (deploys(s, 1, 8))
			disaster_deploy(v);
	}
	end_faults(s);
	s->disaster->think_us *= 4;
	admin_wait(s, NOTICE_US);
	disaster_check_news(s);
	admin_follow_advice(s);
	disaster_await_writers(s);
	admin_check_writes(s);
	disaster_check_deployment(s);
}
