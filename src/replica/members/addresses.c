/* Chooses the addresses at which this node looks for the others. addresses.h explains how. */
#include "addresses.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"

#define SHARE_MS 1000u
/* After this long without a leader, a node assumes that its list of members may be outdated. */
#define SEARCH_MS  2000u
#define ROUTES_MAX (2u * RAFT_MEMBERS_MAX) /* a node also connects to nodes that are not members */
#define CONTACTS_MAX       RAFT_MEMBERS_MAX
#define ADDRESS_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:[]%"

static_assert(WIRE_MEMBERS_MAX >= RAFT_MEMBERS_MAX, "all members must fit into a message");
static_assert(REPLICA_PRESUMED_MAX >= RAFT_MEMBERS_MAX + ROUTES_MAX, "all known nodes must fit");

typedef char address_text[RAFT_ADDRESS_MAX + 1];

/* The sources of another node's address, in the order in which they are tried. The address in the log is first, because
 * a node behind a proxy or NAT announces an address that the others should not use. */
enum source {
	FROM_LOG,
	FROM_NODE,
	FROM_RUMOR,
	FROM_FILE,
	/* This and the following values index addresses.contacts: addresses at which some node runs, but it is not
	 * known which one. */
	FROM_CONTACT,
	SOURCES = FROM_CONTACT + CONTACTS_MAX,
};

/* The known addresses of one other node. An address is "" if it is unknown. */
struct route {
	raft_id id;
	address_text announced; /* the address that the node has announced for itself */
	bool is_configured;     /* that node has read `announced` from its own cluster file */
	address_text rumor;     /* where this node or a third one has last reached that node */
	address_text listed;    /* the address in this node's cluster file */
	address_text dialed;    /* the address of the current connection or last attempt */
	unsigned next;          /* the enum source to try next */
	bool is_connected;
};

struct addresses {
	struct core *core;
	struct incarnations *incarnations;
	struct members *members;
	bool is_configured;      /* this node's own address comes from its cluster file */
	address_text reached_at; /* where another node has last reached this one */
	struct route routes[ROUTES_MAX];
	address_text contacts[CONTACTS_MAX]; /* addresses of nodes whose ids are unknown */
	size_t n_contacts;
	uint64_t share_at_ms;
	uint64_t search_at_ms; /* 0 while this node knows a leader */
};

struct addresses *addresses_new(struct core *core, struct incarnations *incarnations,
                                struct members *members)
{
	struct addresses *as = mem_zalloc(sizeof(*as));

	as->core = core;
	as->incarnations = incarnations;
	as->members = members;
	return as;
}

void addresses_free(struct addresses *as)
{
	free(as);
}

/* ---- addresses and routes ---- */

static bool is_same(const char *a, const char *b)
{
	return strcmp(a, b) == 0;
}

/* Copy an address. Returns false, and copies nothing, if `from` would not be valid in a Raft configuration. */
static bool copy_address(address_text to, const char *from)
{
	size_t n = strspn(from, ADDRESS_CHARACTERS);

	if (from[n] != '\0' || n > RAFT_ADDRESS_MAX || strchr(from, ':') == NULL)
		return false;
	memmove(to, from, n + 1);
	return true;
}

static bool is_member(const struct addresses *as, raft_id id)
{
	return raft_conf_is_member(core_conf(as->core), id);
}

static const char *recorded_address(const struct addresses *as, raft_id id)
{
	const struct raft_member *m = raft_conf_member(core_conf(as->core), id);

	return m != NULL ? m->address : "";
}

/* Returns the index of node `id` in as->routes, or ROUTES_MAX if it has no entry. */
static size_t find_route(const struct addresses *as, raft_id id)
{
	size_t i = 0;

	while (i < ROUTES_MAX && as->routes[i].id != id)
		i++;
	return i;
}

/* Find or create the entry for the addresses of node `id`. If the table is full, replace the entry of a node that is
 * not a member. */
static struct route *get_route(struct addresses *as, raft_id id)
{
	size_t i = find_route(as, id);

	if (i < ROUTES_MAX)
		return &as->routes[i];
	i = find_route(as, 0);
	for (size_t k = 0; i == ROUTES_MAX; k++) {
		rfs_check(k < ROUTES_MAX);
		if (!is_member(as, as->routes[k].id))
			i = k;
	}
	as->routes[i] = (struct route){.id = id};
	return &as->routes[i];
}

void addresses_set_own(struct addresses *as, const char *address, bool is_configured)
{
	core_set_address(as->core, address);
	as->is_configured = is_configured;
}

void addresses_add_listed(struct addresses *as, raft_id id, const char *address)
{
	if (id == 0 && as->n_contacts < CONTACTS_MAX)
		as->n_contacts += copy_address(as->contacts[as->n_contacts], address);
	else if (id != 0 && id != core_id(as->core))
		(void)copy_address(get_route(as, id)->listed, address);
}

const char *addresses_get_listed(const struct addresses *as, raft_id id)
{
	const size_t i = find_route(as, id);

	return i < ROUTES_MAX ? as->routes[i].listed : "";
}

/* ---- connecting ---- */

/* Whether this node's list of members may be missing or outdated, while no leader can find this node to correct it. */
static bool is_searching(const struct addresses *as)
{
	return (as->search_at_ms != 0 && core_now_ms(as->core) >= as->search_at_ms) ||
	       (core_conf(as->core)->n_voters == 0 && core_damage(as->core) != NULL);
}

size_t addresses_presume_members(const struct addresses *as, raft_id ids[REPLICA_PRESUMED_MAX])
{
	size_t n = 0;

	if (!is_searching(as))
		return 0;
	for (; n < incarnations_count(as->incarnations); n++)
		ids[n] = incarnations_id_at(as->incarnations, n);
	for (const struct route *rt = as->routes; rt < as->routes + ROUTES_MAX; rt++)
		if (rt->id != 0 && incarnations_of(as->incarnations, rt->id) == 0)
			ids[n++] = rt->id;
	return n;
}

static bool may_be_member(const struct addresses *as, raft_id id)
{
	raft_id ids[REPLICA_PRESUMED_MAX];

	for (size_t i = addresses_presume_members(as, ids); i-- > 0;)
		if (ids[i] == id)
			return true;
	return is_member(as, id);
}

static const char *address_from(const struct addresses *as, const struct route *rt, unsigned source)
{
	rfs_check(source < SOURCES);
	switch (source) {
	case FROM_LOG: return recorded_address(as, rt->id);
	case FROM_NODE: return rt->announced;
	case FROM_RUMOR: return rt->rumor;
	case FROM_FILE: return rt->listed;
	default: return as->contacts[source - FROM_CONTACT];
	}
}

static bool belongs_to_other_node(const struct addresses *as, const char *address)
{
	for (const struct route *rt = as->routes; rt < as->routes + ROUTES_MAX; rt++)
		if (rt->is_connected && is_same(rt->dialed, address))
			return true;
	return is_same(address, core_address_of(as->core, core_id(as->core)));
}

/* Whether member `id` was added but has never connected. For such a member, this node tries only the addresses that the
 * administrator specified, in the log or as a contact, because a removed node with the same id may still run at the
 * other addresses. With managed certificates that cannot do harm, because the roster has the new member's key.
 *
 * A non-voter that has no leader tries all addresses. Its log may be so old that the current leader appears in it as a
 * newly added member, while that leader considers this node newly added too. */
static bool is_newcomer(const struct addresses *as, raft_id id)
{
	if (core_shell(as->core)->keyring != NULL ||
	    (is_searching(as) && !raft_conf_is_voter(core_conf(as->core), core_id(as->core))))
		return false;
	return core_status(as->core).conf_index != 0 && is_member(as, id) &&
	       incarnations_find(as->incarnations, id) == 0;
}

static bool may_use_source(const struct addresses *as, const struct route *rt, unsigned source)
{
	return source == FROM_LOG || source >= FROM_CONTACT || !is_newcomer(as, rt->id);
}

static bool is_worth_trying(const struct addresses *as, const struct route *rt, unsigned source)
{
	const char *address = address_from(as, rt, source);

	if (address[0] == '\0' || !may_use_source(as, rt, source))
		return false;
	for (unsigned earlier = 0; earlier < source; earlier++)
		if (is_same(address, address_from(as, rt, earlier)) &&
		    may_use_source(as, rt, earlier))
			return false;
	return source == FROM_LOG || !belongs_to_other_node(as, address);
}

/* Returns the first source of an address, from `source` on, that is worth trying. Returns SOURCES if there is none. */
static unsigned find_source(const struct addresses *as, const struct route *rt, unsigned source)
{
	rfs_check(source <= SOURCES);
	while (source < SOURCES && !is_worth_trying(as, rt, source))
		source++;
	return source;
}

bool addresses_has_untried(struct addresses *as, raft_id id)
{
	const struct route *rt = get_route(as, id);

	return rt->next != FROM_LOG && find_source(as, rt, rt->next) < SOURCES;
}

const char *addresses_next(struct addresses *as, raft_id id)
{
	struct route *rt = get_route(as, id);
	unsigned source;

	rt->is_connected = false;
	rt->dialed[0] = '\0';
	source = find_source(as, rt, rt->next);
	if (source == SOURCES)
		source = find_source(as, rt, FROM_LOG);
	if (source < SOURCES)
		(void)snprintf(rt->dialed, sizeof(rt->dialed), "%s", address_from(as, rt, source));
	rt->next = source < SOURCES ? source + 1 : FROM_LOG;
	return rt->dialed;
}

void addresses_reached(struct addresses *as, raft_id id)
{
	struct route *rt = get_route(as, id);

	rt->is_connected = copy_address(rt->rumor, rt->dialed);
	rt->next = FROM_LOG;
	as->share_at_ms = 0;
}

void addresses_lost(struct addresses *as, raft_id id)
{
	struct route *rt = get_route(as, id);

	/* If the address in the log has worked, forget the one that the other node has announced. Otherwise this node
	 * might reconnect to the announced address while the other node restarts, and mistake that for a move. */
	if (rt->is_connected && is_same(rt->dialed, recorded_address(as, id)))
		rt->announced[0] = '\0';
	rt->is_connected = false;
}

void addresses_forget_announced(struct addresses *as, raft_id id)
{
	get_route(as, id)->announced[0] = '\0';
}

/* ---- what other nodes say ---- */

static void take_rumor(struct addresses *as, raft_id id, const char *address)
{
	struct route *rt = get_route(as, id);

	if (!rt->is_connected)
		(void)copy_address(rt->rumor, address);
}

/* Whether the sender may announce a new address for node `id`. A node that has lost its data (and so has a new
 * incarnation) may not: it is no longer the member with that id. */
static bool speaks_for_member(const struct addresses *as, raft_id id, uint64_t incarnation)
{
	return !is_member(as, id) || incarnations_find(as->incarnations, id) == incarnation;
}

bool addresses_take_hello(struct addresses *as, raft_id id, uint64_t incarnation,
                          const char *address)
{
	struct route *rt = get_route(as, id);
	bool has_left = rt->is_connected && is_same(rt->announced, rt->dialed);

	if (!speaks_for_member(as, id, incarnation)) {
		take_rumor(as, id, address);
		return false;
	}
	if (is_same(rt->announced, address) || !copy_address(rt->announced, address))
		return false;
	rt->is_configured = false;
	if (has_left) {
		rt->is_connected = false;
		rt->next = FROM_NODE;
	} else if (rt->next > FROM_NODE) {
		rt->next = FROM_LOG;
	}
	return has_left;
}

void addresses_take_hint(struct addresses *as, raft_id id, const char *address)
{
	take_rumor(as, id, address);
}

void addresses_receive(struct addresses *as, raft_id from, uint64_t incarnation,
                       const struct wire_addresses *m)
{
	struct route *rt = get_route(as, from);

	/* m->own, the sender's own address, may be outdated: the sender may have announced a newer one when it
	 * connected. So accept m->own only if the sender has announced no address yet, or if this node is connected to
	 * m->own. */
	if (rt->announced[0] == '\0' || (rt->is_connected && is_same(rt->dialed, m->own)))
		(void)addresses_take_hello(as, from, incarnation, m->own);
	if (speaks_for_member(as, from, incarnation) && is_same(rt->announced, m->own))
		rt->is_configured = m->is_configured;
	for (const struct wire_address *a = m->reached; a < m->reached + m->n_reached; a++) {
		if (a->id == core_id(as->core))
			(void)copy_address(as->reached_at, a->address);
		else if (is_member(as, a->id) || (a->id != 0 && is_searching(as)))
			take_rumor(as, a->id, a->address);
	}
}

void addresses_share(struct addresses *as)
{
	struct wire_addresses *m;

	if (core_status(as->core).leader != 0)
		as->search_at_ms = 0;
	else if (as->search_at_ms == 0)
		as->search_at_ms = core_now_ms(as->core) + SEARCH_MS;
	if (core_now_ms(as->core) < as->share_at_ms || members_is_removed(as->members))
		return;
	as->share_at_ms = core_now_ms(as->core) + SHARE_MS;
	m = &(struct wire_addresses){.is_configured = as->is_configured};
	(void)copy_address(m->own, core_address_of(as->core, core_id(as->core)));
	for (const struct route *rt = as->routes; rt < as->routes + ROUTES_MAX; rt++) {
		if (!rt->is_connected || !may_be_member(as, rt->id) ||
		    m->n_reached == WIRE_MEMBERS_MAX)
			continue;
		m->reached[m->n_reached].id = rt->id;
		(void)copy_address(m->reached[m->n_reached++].address, rt->dialed);
	}
	for (const struct wire_address *a = m->reached; a < m->reached + m->n_reached; a++)
		core_send(as->core, a->id,
		          &(struct wire_message){.type = FRAME_ADDRESSES, .addresses = m});
}

/* ---- the log ---- */

/* Returns the address that the log should have for member `id`. Normally that is the address which the log has already.
 * The address that the member announces replaces it in two cases: it comes from the member's cluster file, or the
 * member was reached at another address than the one in the log. */
static const char *true_address(const struct addresses *as, raft_id id)
{
	const char *recorded = recorded_address(as, id);
	size_t i = find_route(as, id);
	const struct route *rt = i < ROUTES_MAX ? &as->routes[i] : NULL;

	if (id == core_id(as->core))
		return as->is_configured || (as->reached_at[0] != '\0' &&
		                             !is_same(as->reached_at, recorded))
		               ? core_address_of(as->core, id)
		               : recorded;
	if (rt == NULL || !rt->is_connected || rt->announced[0] == '\0')
		return recorded;
	return rt->is_configured || !is_same(rt->dialed, recorded) ? rt->announced : recorded;
}

const char *addresses_of(const struct addresses *as, raft_id id)
{
	return id == core_id(as->core) ? core_address_of(as->core, id) : true_address(as, id);
}

static const struct raft_member *find_moved_member(const struct addresses *as)
{
	const struct raft_conf *conf = core_conf(as->core);

	for (const struct raft_member *m = conf->members; m < conf->members + conf->n_members; m++)
		if (is_member(as, m->id) && !is_same(m->address, true_address(as, m->id)))
			return m;
	return NULL;
}

void addresses_record(struct addresses *as)
{
	const struct raft_member *m = core_leads(as->core) ? find_moved_member(as) : NULL;
	struct raft_member old;
	struct raft_conf next;

	if (m == NULL)
		return;
	old = *m;
	next = *core_conf(as->core);
	rfs_check(raft_conf_set_member(&next, m->id, true_address(as, m->id), m->promote));
	/* This fails while another membership change is in progress. A later call then tries again. */
	if (members_change(as->members, &next) == 0)
		log_info("node %llu has moved from %s to %s", ull(old.id), old.address,
		         recorded_address(as, old.id));
}
