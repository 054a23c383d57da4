/* Creates and closes a client, and passes each public function of client.h on to the part that implements it. */
#include "client.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "batch.h"
#include "caches/cache.h"
#include "caches/redundant.h"
#include "client_priv.h"
#include "sessions/lock.h"

#define CLIENT_SESSION_MS_DEFAULT 10000u /* the default of client_opts.session_timeout_ms */

/* ---- creating and closing ---- */

static void connect_parts(struct client *c)
{
	struct client_core *core = &c->core;
	struct requests *requests = &c->requests;
	struct leader *leader = &c->leader;
	struct links *links = &c->links;

	links_init(links, core);
	*requests = (struct requests){.core = core, .links = links};
	c->nearest = (struct nearest){core, links, .requests = requests};
	c->chosen = (struct chosen){core, .requests = requests};
	*leader = (struct leader){core, links, requests, .heard_ms = CLIENT_NEVER,
	                          .no_target_since_ms = client_now(core)};
	c->crowd = (struct crowd){core, requests, .leader = leader};
	c->session = (struct session){core, requests, .leader = leader};
	c->lease = (struct client_lease){core, requests, leader, .session = &c->session};
	c->local_cache = (struct local_cache){core, .nearest = &c->nearest};
	c->renewal = (struct renewal){core, .links = links};
	c->courier = (struct courier){core, .links = links};
	c->presence = (struct presence){core, links, leader, .session = &c->session};
	c->admins = (struct admins){core, links, .leader = leader};
	c->watches = (struct client_watches){core, links, leader, &c->crowd, .chosen = &c->chosen};
	c->backups = (struct client_backups){core, links, leader, .chosen = &c->chosen};
	c->surveys = (struct surveys){core, .links = links};
	c->scouts = (struct scouts){core, .links = links};
	c->route = (struct route){core,        requests,    leader,
	                          &c->crowd,   &c->nearest, &c->chosen,
	                          &c->session, &c->lease,   .local_cache = &c->local_cache};
}

struct client *client_open(const struct client_shell *shell, const struct client_opts *opts)
{
	struct client *c = mem_zalloc(sizeof(*c));

	rfs_check(opts->n_nodes <= CONFIG_NODES_MAX);
	RFS_MAGIC_SET(c, CLIENT_MAGIC);
	c->core.shell = *shell;
	c->core.opts = *opts;
	/* A client whose certificate has the role "reader" always gets the default session timeout. It holds no locks,
	 * and the leader would refuse it a long timeout. */
	if (opts->session_timeout_ms == 0 || opts->is_reader)
		c->core.opts.session_timeout_ms = CLIENT_SESSION_MS_DEFAULT;
	connect_parts(c);
	lease_start(&c->lease);
	courier_start(&c->courier);
	local_cache_start(&c->local_cache);
	client_schedule(&c->core);
	return c;
}

void client_close(struct client *c, void (*closed)(void *ctx), void *ctx)
{
	struct client_req *r, *next;

	RFS_MAGIC_CHECK(c, CLIENT_MAGIC);
	rfs_check(c->core.closing == CLOSE_NOT);
	c->core.closing = CLOSE_ASKED;
	c->closed = closed;
	c->closed_ctx = ctx;
	HASH_ITER (hh, c->requests.by_id, r, next) {
		if (r->owner == REQ_OF_CALLER)
			req_end(r, RFS_ESHUTDOWN);
		else
			req_drop(r);
	}
	surveys_end_all(&c->surveys);
	scouts_end_all(&c->scouts);
	watch_end_all(&c->watches);
	backup_end_all(&c->backups);
	presence_end(&c->presence);
	session_close(&c->session);
	client_schedule(&c->core);
}

void client_declare_session_empty(struct client *c)
{
	c->session.is_empty = true;
}

void client_free(struct client *c)
{
	void (*closed)(void *ctx) = c->closed;
	void *ctx = c->closed_ctx;

	RFS_MAGIC_CHECK(c, CLIENT_MAGIC);
	c->core.closing = CLOSE_SHUT;
	req_drop_all(&c->requests);
	admin_free_all(&c->admins);
	surveys_end_all(&c->surveys);
	scouts_end_all(&c->scouts);
	watch_end_all(&c->watches);
	watch_work(&c->watches);
	backup_end_all(&c->backups);
	backup_work(&c->backups);
	links_free(&c->links);
	lease_free(&c->lease);
	local_cache_free(&c->local_cache);
	c->magic = 0;
	free(c);
	if (closed != NULL)
		closed(ctx);
}

void client_list_nodes(struct client *c, const struct config_node *nodes, size_t n)
{
	if (c->core.closing == CLOSE_NOT)
		scouts_set(&c->scouts, nodes, n);
}

/* ---- requests ---- */

struct client_req *client_submit(struct client *c, const struct fs_op *op, uint64_t timeout_ms,
                                 client_cb cb, void *ctx)
{
	struct client_req *r;
	int rc;

	RFS_MAGIC_CHECK(c, CLIENT_MAGIC);
	rfs_check(c->core.closing != CLOSE_SHUT);
	r = req_new(&c->requests, op, REQ_OF_CALLER);
	r->client = c;
	r->cb = cb;
	r->ctx = ctx;
	rc = c->core.closing != CLOSE_NOT ? RFS_ESHUTDOWN : fs_op_check_lengths(op);
	if (rc != 0) {
		req_end(r, rc);
		return r;
	}
	req_set_deadline(r, timeout_ms);
	req_move(r, req_is_change(r) && c->session.state != SESSION_OPEN ? REQ_PARKED : REQ_OUTBOX);
	client_schedule(&c->core);
	return r;
}

void client_cancel(struct client_req *r)
{
	RFS_MAGIC_CHECK(r, CLIENT_REQ_MAGIC);
	req_drop(r);
}

const struct fs_op *client_get_op(const struct client_req *r)
{
	RFS_MAGIC_CHECK(r, CLIENT_REQ_MAGIC);
	return r->op;
}

bool client_may_have_effect(const struct client_req *r)
{
	if (r->where == REQ_DONE)
		return r->err != RFS_ENOQUORUM;
	return r->open_mask != 0 || r->maybe;
}

void client_take_over(struct client_req *r, uint64_t timeout_ms, void *ctx)
{
	RFS_MAGIC_CHECK(r, CLIENT_REQ_MAGIC);
	r->ctx = ctx;
	if (r->where != REQ_DONE)
		req_set_deadline(r, timeout_ms);
	client_schedule(&r->client->core);
}

void client_add_to_batch(struct client_req *r)
{
	r->is_in_batch = true;
}

void client_restart_batch(struct client *c)
{
	c->route.batch_restart_ms = client_now(&c->core);
}

void client_expire(struct client_req *r)
{
	RFS_MAGIC_CHECK(r, CLIENT_REQ_MAGIC);
	if (r->where != REQ_DONE && r->waits_for == 0) /* a queued lock request has no deadline */
		route_time_out(&r->client->route, r);
}

void client_interrupt_lock(struct client_req *r)
{
	RFS_MAGIC_CHECK(r, CLIENT_REQ_MAGIC);
	lock_interrupt(&r->client->session, r);
}

void client_abandon_lock(struct client_req *r)
{
	RFS_MAGIC_CHECK(r, CLIENT_REQ_MAGIC);
	lock_abandon(&r->client->session, r);
}

/* ---- the cache ---- */

bool client_answer_cached(struct client *c, const struct fs_op *op, struct fs_result *res)
{
	return c->core.revoked == NULL &&
	       (lease_answer(&c->lease, op, res) || local_cache_answer(&c->local_cache, op, res));
}

bool client_find_name(struct client *c, uint64_t object, struct fs_attr *attr)
{
	struct cache *cache = c->core.revoked == NULL ? lease_valid_cache(&c->lease) : NULL;

	return cache != NULL && cache_find_entry(cache, object, attr);
}

bool client_look_up_ahead(struct client *c, const struct fs_op *op, struct fs_result *res)
{
	return c->core.revoked == NULL && lease_look_up_ahead(&c->lease, op, res);
}

bool client_answer_lapsed(struct client *c, const struct fs_op *op, struct fs_result *res)
{
	return c->core.revoked == NULL && lease_answer_lapsed(&c->lease, op, res);
}

bool client_answer_ranges(struct client *c, const struct fs_op *op, const struct client_locker *who,
                          struct fs_result *res)
{
	return c->core.revoked == NULL && lease_answer_ranges(&c->lease, op, who, res);
}

void client_set_has_no_locks(struct client_req *r)
{
	r->has_no_locks = true;
}

bool client_doubts_ranges(const struct client *c, uint64_t ino)
{
	return lease_doubts_ranges(&c->lease, ino);
}

void client_put_shared_marks(const struct client *c, struct buf *fence)
{
	kept_ranges_put_marks(&c->lease.ranges, fence);
}

void client_bind_to_session(struct client_req *r)
{
	r->is_bound = true;
}

void client_on_unclaimed(struct client *c, client_unclaimed_cb cb, void *ctx)
{
	c->lease.on_unclaimed = cb;
	c->lease.on_unclaimed_ctx = ctx;
}

bool client_alters_nothing(struct client *c, const struct fs_op *op)
{
	struct cache *cache = lease_valid_cache(&c->lease);

	/* The nodes reject a late change only after a later one. So that one must be sent. */
	if (cache == NULL || c->core.revoked != NULL || req_may_apply_late(&c->requests))
		return false;
	return redundant_is_proven(cache, op);
}

uint64_t client_room_to_read_ahead(struct client *c, const struct fs_op *read)
{
	struct cache *cache = lease_valid_cache(&c->lease);

	/* NOLINTNEXTLINE(misc-redundant-expression): two headers define the same number */
	static_assert(CLIENT_READ_AHEAD_BYTES_MIN == CACHE_LARGE_READ_BYTES,
	              "the cache must make room for it");
	return cache != NULL ? cache_room_to_read_ahead(cache, read) : 0;
}

uint64_t client_outage_ms(const struct client *c)
{
	const uint64_t ms = silence_ms(&c->requests.silence, client_now(&c->core));

	return ms == UINT64_MAX ? ms : min_u64(ms, client_restart_age_ms(c));
}

bool client_leader_is_busy(const struct client *c)
{
	return c->leader.busy_ms != 0 &&
	       client_now(&c->core) - c->leader.busy_ms <= 2 * (uint64_t)WIRE_BUSY_MS;
}

uint64_t client_restart_age_ms(const struct client *c)
{
	const uint64_t at_ms = leader_restart_ms(&c->leader);

	return at_ms != 0 ? client_now(&c->core) - at_ms : UINT64_MAX;
}

uint64_t client_slack_ms(const struct client *c)
{
	return links_slack_ms(&c->links);
}

bool client_is_moving(const struct client *c)
{
	return c->leader.target != NULL && link_is_moving(c->leader.target);
}

void client_allow_passing(struct client_req *r)
{
	r->is_bulk = true;
}

void client_allow_delta(struct client_req *r, const struct buf *summary)
{
	r->summary = summary;
}

uint64_t client_lease_until_ms(const struct client *c)
{
	return c->lease.until_ms;
}

void client_set_uid(struct client_req *r, uint32_t uid)
{
	r->origin.has_uid = true;
	r->origin.uid = uid;
}

void client_set_source(struct client_req *r, const struct change_source *source)
{
	r->origin.source = *source;
}

void client_set_lock_origin(struct client *c, uint64_t ino, uint32_t uid,
                            const struct change_source *source)
{
	lease_find_lock(&c->lease, ino)->origin =
	        (struct store_origin){.has_uid = true, .uid = uid, .source = *source};
}

void client_act_for(struct client_req *r, struct fs_caller caller, const char *author)
{
	r->origin.caller = caller;
	(void)snprintf(r->origin.author, sizeof(r->origin.author), "%s", author);
}

void client_allow_caching(struct client_req *r)
{
	r->may_cache = true;
}

void client_set_background(struct client_req *r)
{
	rfs_check(!req_is_change(r));
	r->is_background = true;
}

bool client_is_in_crowd(const struct client *c)
{
	return crowd_surrounds(&c->leader);
}

void client_ask_leader(struct client_req *r)
{
	r->needs_leader = true;
}

void client_on_drop(struct client *c, client_drop_cb cb, void *ctx)
{
	c->lease.on_drop = cb;
	c->lease.on_drop_ctx = ctx;
}

void client_hold_confirmations(struct client *c, bool hold)
{
	c->lease.holds_reports = hold;
	if (client_caches(&c->core))
		client_schedule(&c->core);
}

/* ---- requests that are not file operations ---- */

void client_admin(struct client *c, const struct config_node *node, const struct wire_admin *what,
                  uint64_t timeout_ms, client_admin_cb cb, void *ctx)
{
	admin_start(&c->admins, node, what, timeout_ms, NULL, cb, ctx);
}

void client_admin_roster(struct client *c, const struct wire_admin *what, uint64_t timeout_ms,
                         struct buf *roster, client_admin_cb cb, void *ctx)
{
	admin_start(&c->admins, NULL, what, timeout_ms, roster, cb, ctx);
}

void client_list_mounts(struct client *c, const struct config_node *node, uint64_t timeout_ms,
                        struct buf *list, client_admin_cb cb, void *ctx)
{
	const struct wire_admin what = {.kind = WIRE_ADMIN_MOUNTS};

	admin_start(&c->admins, node, &what, timeout_ms, list, cb, ctx);
}

void client_set_mount(struct client *c, const struct wire_mount *mount)
{
	presence_set(&c->presence, mount);
}

void client_ask_top(struct client *c, const struct config_node *node, uint64_t timeout_ms,
                    struct buf *report, client_admin_cb cb, void *ctx)
{
	const struct wire_admin what = {.kind = WIRE_ADMIN_TOP};

	admin_start(&c->admins, node, &what, timeout_ms, report, cb, ctx);
}

void client_on_top(struct client *c, client_top_cb cb, void *ctx)
{
	c->presence.on_top = cb;
	c->presence.on_top_ctx = ctx;
}

void client_on_waiting_calls(struct client *c, client_waiting_calls_cb cb, void *ctx)
{
	c->presence.on_waiting_calls = cb;
	c->presence.on_waiting_calls_ctx = ctx;
}

void client_set_lost_locks(struct client *c, const struct wire_lost_locks *locks)
{
	c->presence.lost_locks = *locks;
}

struct client_watch *client_watch(struct client *c, const struct client_watch_opts *opts,
                                  client_watch_cb cb, void *ctx)
{
	return watch_start(&c->watches, opts, cb, ctx);
}

struct client_backup *client_backup(struct client *c, uint64_t min_index, uint64_t timeout_ms,
                                    client_backup_cb cb, void *ctx)
{
	return backup_start(&c->backups, min_index, timeout_ms, cb, ctx);
}

struct survey *survey_start(struct client *c, const struct config_node *nodes, size_t n,
                            uint64_t timeout_ms, uint64_t grace_ms, void (*done)(void *ctx),
                            void *ctx)
{
	/* Connect to all nodes now, because a survey is often followed by more requests to each node. */
	links_dial_others(&c->links);
	return surveys_start(&c->surveys, nodes, n, timeout_ms, grace_ms, done, ctx);
}

void survey_be_sparing(struct client *c)
{
	c->surveys.is_sparing = true;
}

void survey_end_all(struct client *c)
{
	surveys_end_all(&c->surveys);
}

/* ---- settings ---- */

void client_choose(struct client *c, const struct config_node *node)
{
	chosen_set(&c->chosen, node != NULL ? link_of_node(&c->links, node) : NULL);
}

void client_set_fails_refused(struct client *c, bool on)
{
	c->core.opts.fails_refused = on;
	client_schedule(&c->core);
}

void client_prepare_session(struct client *c)
{
	session_prepare(&c->session);
}

void client_set_holds_locks(struct client *c, bool holds)
{
	session_set_holds_locks(&c->session, holds);
}

bool client_set_session_timeout(struct client *c, uint32_t timeout_ms)
{
	if (c->session.state != SESSION_NONE)
		return false;
	c->core.opts.session_timeout_ms = timeout_ms;
	return true;
}

/* ---- information ---- */

const struct client_opts *client_get_opts(const struct client *c)
{
	return &c->core.opts;
}

uint32_t client_protocol_version(const struct client *c)
{
	uint32_t version = c->core.protocol_version;

	return version > FS_VERSION_MIN ? version : FS_VERSION_MIN;
}

uint64_t client_session(const struct client *c)
{
	return c->session.id;
}

bool client_is_resuming(const struct client *c)
{
	return session_is_resuming(&c->session);
}

static void put_node(struct client_info *info, const struct link *l)
{
	struct config_node *n;

	/* Show a node only once, even if the caller has given two addresses of it. */
	for (size_t i = 0; i < info->n_nodes && l->id != 0; i++) {
		if (info->nodes[i].id == l->id) {
			info->node_up[i] = info->node_up[i] || l->up;
			return;
		}
	}
	n = &info->nodes[info->n_nodes];
	n->id = l->id;
	n->port = l->port;
	memcpy(n->host, l->host, sizeof(n->host));
	info->node_up[info->n_nodes++] = l->up;
}

void client_get_info(const struct client *c, struct client_info *info)
{
	const struct link *leader = c->leader.target != NULL ? c->leader.target : c->links.hinted;

	memset(info, 0, sizeof(*info));
	info->cluster = c->links.cluster;
	info->session = client_session(c);
	if (c->leader.target == &c->links.forward) {
		info->leader_through = c->links.forward.through;
		leader = link_find(&c->links, c->links.forward.id, "", 0);
	}
	if (leader != NULL) {
		info->leader = leader->id;
		memcpy(info->leader_address, leader->address, sizeof(info->leader_address));
	}
	info->worst_link = links_find_worst(&c->links);
	info->leader_seen_ms = c->leader.heard_ms == CLIENT_NEVER
	                               ? UINT64_MAX
	                               : client_now(&c->core) - c->leader.heard_ms;
	info->connected = c->leader.target != NULL;
	info->leader_version = info->connected ? c->leader.target->cluster_version : 0;
	info->inflight = c->requests.n_changes;
	info->caches = client_caches(&c->core);
	if (info->caches)
		info->cache = lease_get_counts(&c->lease);
	else if (c->local_cache.cache != NULL)
		info->cache = local_cache_get_counts(&c->local_cache);
	info->retries = c->route.retries;
	info->reconnects = c->links.reconnects;
	for (size_t i = 0; i < c->links.n; i++)
		put_node(info, c->links.nodes[i]);
	info->chosen = c->chosen.link != NULL ? c->chosen.link->id : 0;
	info->chosen_ready = c->chosen.link != NULL && c->chosen.link->usable;
	info->passed_on = c->chosen.passed_on;
	memcpy(info->passed_on_why, c->chosen.passed_on_why, sizeof(info->passed_on_why));
	info->refused = links_refused(&c->links);
	info->finds_only_strangers = info->refused != 0;
	for (size_t i = 0; i < c->links.n; i++)
		if (c->links.nodes[i]->refused != 0 && !c->links.nodes[i]->is_stranger)
			info->finds_only_strangers = false;
	memcpy(info->last_error, info->refused != 0 ? c->links.refusal : c->core.last_error,
	       sizeof(info->last_error));
	info->is_revoked = c->core.revoked != NULL;
	if (info->is_revoked)
		(void)snprintf(info->last_error, sizeof(info->last_error), "%s", c->core.revoked);
}
