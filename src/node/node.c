/* Starts a node, and runs the turns of its event loop. */
#include "node.h"
#include "../base/shell_line.h"
#include "node_priv.h"

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "../base/file_system.h"
#include "../base/mem.h"
#include "../base/spares.h"
#include "../config/data_warning.h"
#include "../datadir/current_date.h"
#include "../datadir/placement.h"
#include "../datadir/split_files.h"
#include "../datadir/lock.h"
#include "../net/revocation.h"
#include "../tls/managed.h"
#include "host_memory.h"

#define ADDRESS_CHECK_MS 3000u
#define SAVE_DATE_MS     2000u /* see save_current_date() */
#define MEMORY_BYTES     (64u << 20) /* with few files, unless the cluster file has a size */

/* A witness may be a small machine, and its entries have no payload. */
#define WITNESS_MEMORY_BYTES  (2u << 20)
#define WITNESS_SEGMENT_BYTES (256u << 10)
#define WITNESS_FLUSH_ENTRIES 20000u

/* ---- the spare address ---- */

static int listen_on_spare(struct node *n, struct rfs_err *err)
{
	char host[CONFIG_HOST_MAX + 1];

	config_spare_host(n->config.name, n->id, host);
	if (net_listen(&n->spare, n->loop, &n->identity, &n->limits, host, n->self.port,
	               &node_accept_handler, n, err) != 0)
		return err->code;
	log_info("the mounts of this host can read at %s:%u", host, n->self.port);
	return 0;
}

/* If the address has disappeared, listen on the spare address. */
static void check_own_address(struct node *n)
{
	struct rfs_err err = {0};
	bool was_gone = n->is_address_gone;

	if (n->is_isolated || clock_mono_ms() < n->address_check_ms)
		return;
	n->address_check_ms = clock_mono_ms() + ADDRESS_CHECK_MS;
	n->is_address_gone = net_listener_is_stranded(n->listener);
	if (n->is_address_gone && !was_gone) {
		n->unlogged_missing = -EADDRNOTAVAIL;
		clone_look_for_original(n);
		if (n->spare == NULL && listen_on_spare(n, &err) != 0)
			log_warn("%s", err.msg);
	} else if (was_gone && !n->is_address_gone) {
		n->unlogged_missing = 0;
		log_info("this host has the node's address %s again",
		         config_listen_host(&n->self));
	}
}

/* ---- turns ---- */

static void on_log_news(uv_async_t *a)
{
	struct node *n = a->data;

	node_set_time(n);
	replica_poll_log(n->replica);
}

/* This only wakes the event loop. on_end_of_turn() does the work. */
static void on_turn_timer(uv_timer_t *)
{
}

/* Apply committed log entries for about NODE_TURN_APPLY_MS. Returns true if there are more. */
static bool apply_entries(struct node *n)
{
	raft_index before = outline_applied(replica_outline(n->replica)).index;
	uint64_t begin_ns = clock_mono_ns(), took_ns;
	bool more;

	do {
		more = replica_apply(n->replica);
		if (more) /* send the finished replies before applying more entries */
			conns_flush(n);
		took_ns = clock_mono_ns() - begin_ns;
	} while (more && took_ns < NODE_TURN_APPLY_MS * 1000000ull);
	if (outline_applied(replica_outline(n->replica)).index != before)
		histogram_add(&n->counts.apply, took_ns / 1000);
	return more;
}

static bool accepts_plain(const struct node *n)
{
	return n->tls == NULL || tls_context_is_optional(n->tls);
}

/* A node can be restarted without TLS after the cluster was restricted, or be down at that time. */
static void warn_if_rules_are_evadable(struct node *n)
{
	bool was_evadable = n->are_rules_evadable;

	n->are_rules_evadable = accepts_plain(n) && outline_is_restricted(replica_outline(n->replica));
	if (n->are_rules_evadable && !was_evadable)
		log_warn(
		        "the cluster is restricted, but this node accepts connections without TLS, "
		        "which may read and change everything. Set mode = \"required\" in [tls] of "
		        "%s, and restart the node",
		        n->config.path);
}

static void save_current_date(struct node *n)
{
	const struct clock_moment at = replica_last_current(n->replica);

	if (at.date_ms == 0 || at.date_ms == n->saved_date_ms ||
	    clock_mono_ms() < n->save_date_at_ms)
		return;
	current_date_write(n->dir.path, at);
	n->saved_date_ms = at.date_ms;
	n->save_date_at_ms = clock_mono_ms() + SAVE_DATE_MS;
}

static void sleep_until(struct node *n, uint64_t wake_ms)
{
	uint64_t now_ms = clock_mono_ms();

	uv_update_time(n->loop);
	(void)uv_timer_start(&n->wake, on_turn_timer, wake_ms > now_ms ? wake_ms - now_ms : 0, 0);
}

/* A commit waits longer for a follower than for this node's disk, and waking a thread takes time. So
 * send new entries before the log's writer wakes up. */
static void propose_and_send(struct node *n)
{
	wal_delay_wake_up(replica_wal(n->replica), true);
	replica_propose(n->replica);
	peers_flush(n);
	wal_delay_wake_up(replica_wal(n->replica), false);
}

/* Called when the event loop has processed all input. Messages to other nodes are sent before
 * entries are applied, so that the other nodes work at the same time. */
static void on_end_of_turn(uv_prepare_t *p)
{
	struct node *n = p->data;
	bool has_more;

	if (n->failed || n->stopping)
		return;
	node_set_time(n);
	replica_check_log_stall(n->replica, wal_stalled_ms(replica_wal(n->replica)));
	if (n->listener != NULL && net_listener_is_busy(n->listener))
		replica_note_waiting_clients(n->replica);
	propose_and_send(n);
	forwards_flush(n);
	has_more = apply_entries(n);
	node_set_time(n);
	replica_end_turn(n->replica);
	conns_flush(n);
	conns_resume(n);
	peers_flush(n);
	if (!n->failed) {
		warn_if_rules_are_evadable(n);
		check_own_address(n);
		clone_work(n);
		n->identity.last_term = replica_side_term(n->replica);
		save_current_date(n);
		api_work(n->api);
	}
	sleep_until(n, has_more ? 0 : replica_wake_ms(n->replica));
}

/* ---- start ---- */

static void init_handles(struct node *n)
{
	rfs_check(uv_async_init(n->loop, &n->log_news, on_log_news) == 0);
	(void)uv_timer_init(n->loop, &n->wake);
	(void)uv_timer_init(n->loop, &n->handover);
	(void)uv_prepare_init(n->loop, &n->end_of_turn);
	n->log_news.data = n->wake.data = n->handover.data = n->end_of_turn.data = n;
}

/* Wake the event loop. Called from the writer thread of the log. */
static void notify_log(void *ctx)
{
	uv_async_send(&((struct node *)ctx)->log_news);
}

static bool knows_peers(const struct node *n)
{
	const struct roster *roster = tls_managed_roster(n->tls);

	for (size_t i = 0; roster != NULL && i < roster->n_hosts; i++)
		if (roster->hosts[i].role == CERT_NODE && roster->hosts[i].node_id != n->id)
			return true;
	return roster == NULL && (n->config.n_nodes > 1 || n->dir.joins);
}

static int open_replica(struct node *n, struct rfs_err *err)
{
	const struct config *c = &n->config;
	struct replica_shell shell = node_shell(n);
	struct replica_opts opts = {
	        .dir = n->dir.path,
	        .log_name = DATADIR_LOG,
	        .incarnations_name = DATADIR_INCARNATIONS,
	        .lineage_name = DATADIR_LINEAGE,
	        .run = n->identity.hello.run,
	        .boot_id = moment_boot_id(),
	        .last_current = current_date_read(n->dir.path),
	        .raft = {.id = n->id,
	                 .seed = clock_random_u64(),
	                 .election_min_ms = c->election_min_ms,
	                 .election_max_ms = c->election_max_ms,
	                 .heartbeat_ms = c->heartbeat_ms},
	        .log = {.identity = {.node_id = n->id, .incarnation = clock_random_u64()},
	                .threaded = true,
	                .notify = notify_log,
	                .notify_ctx = n},
	        .session_timeout_ms = c->session_timeout_ms,
	        .protocol_version_max = c->protocol_version_max,
	        .allow_suspend = c->allow_suspend,
	        .accepts_plain = accepts_plain(n),
	        .knows_peers = knows_peers(n),
	        .starts_history = n->dir.starts_history,
	        .quota_bytes = c->quota_bytes,
	        .keep_bytes = c->keep_bytes,
	        .keep_entries = c->keep_entries,
	        .memory_bytes = c->memory_bytes,
	        .check_interval_ms = c->check_interval_s * 1000ull,
	        .events_bytes = c->events_bytes,
	};

	if (n->dir.is_witness) {
		opts.raft.is_witness = true;
		opts.memory_bytes = WITNESS_MEMORY_BYTES;
		opts.log.segment_bytes = WITNESS_SEGMENT_BYTES;
		opts.flush_entries = WITNESS_FLUSH_ENTRIES;
		opts.keep_entries = 0;
	} else if (c->memory_bytes == 0) {
		opts.memory_bytes = MEMORY_BYTES;
		opts.memory_bytes_max = host_memory_for_node(c, &n->self);
	}
	(void)snprintf(opts.log.identity.cluster, sizeof(opts.log.identity.cluster), "%s", c->name);
	(void)gethostname(opts.hostname, sizeof(opts.hostname) - 1);
	file_system_get_type(n->dir.path, opts.file_system, sizeof(opts.file_system));
	split_files_read_yield(n->dir.path, opts.yield_to);
	opts.disk_id = node_disk_id(n);
	opts.copies_on_write = file_system_may_copy_on_write(opts.file_system);
	if (strcmp(opts.file_system, "btrfs") == 0)
		shell.commit_file_system = node_commit_btrfs;
	return replica_open(&n->replica, &opts, &shell, clock_mono_ns(), clock_real_ns(), err);
}

static int accept_node(void *ctx, uint64_t id, uint64_t incarnation, struct rfs_err *err)
{
	struct node *n = ctx;

	node_set_time(n);
	return replica_accept_node(n->replica, id, incarnation, err);
}

/* The only voter cannot have missed a change of the members. It has gone back, and must keep its roster. */
static bool on_later_node(void *ctx, uint64_t id)
{
	struct node *n = ctx;

	node_set_time(n);
	replica_note_stranger(n->replica, id);
	return replica_is_diverged(n->replica);
}

static void on_revocation_change(void *node)
{
	struct node *n = node;
	const char *why = revocation_reason(n->identity.revocation);

	replica_set_revoked(n->replica, why != NULL);
	if (why == NULL)
		log_info("the cluster accepts this node's certificate again");
	else
		log_error("%s, because node %llu was removed, replaced, or left out by 'raftctl "
		          "recover'. It answers no requests any more, but its data is still in %s. "
		          "'raftctl doctor' shows how to rejoin",
		          why, ull(n->id), n->dir.path);
}

static int listen_and_identify(struct node *n, struct rfs_err *err)
{
	struct net_identity *self = &n->identity;
	int rc;

	memcpy(self->hello.cluster, n->config.name, sizeof(n->config.name));
	self->hello.node_id = n->id;
	self->hello.is_witness = n->dir.is_witness;
	self->accepts_witness = true;
	self->hello.incarnation = replica_incarnation(n->replica);
	self->hello.version_max = n->config.protocol_version_max;
	self->judge = accept_node;
	self->judge_hello = clone_check_hello;
	self->on_later_node = on_later_node;
	self->judge_ctx = n;
	node_splits_start(n);
	self->answer_enrollment =
	        n->has_roster && !self->hello.is_witness ? node_answer_enrollment : NULL;
	self->tls = n->tls;
	self->revocation =
	        revocation_start(n->loop, n->tls, n->config.tls.managed, on_revocation_change, n);
	if (revocation_reason(self->revocation) != NULL)
		on_revocation_change(n);
	self->owner = n->config.owner;
	if (n->is_isolated)
		return listen_on_spare(n, err);
	rc = net_listen(&n->listener, n->loop, self, &n->limits, config_listen_host(&n->self),
	                config_listen_port(&n->self), &node_accept_handler, n, err);
	if (rc != 0)
		return rc;
	if (n->self.port == 0)
		n->self.port = net_listener_port(n->listener);
	config_format_endpoint(n->self.host, n->self.port, n->address, sizeof(n->address));
	(void)snprintf(self->hello.address, sizeof(self->hello.address), "%s", n->address);
	replica_set_address(n->replica, n->address, n->is_address_configured);
	peers_add_listed(n);
	return 0;
}

static void log_membership(const struct node *n, bool is_added)
{
	const struct raft_conf *conf = raft_get_conf(replica_raft(n->replica));

	if (conf->n_voters == 0 && replica_is_damaged(n->replica))
		log_info("this node starts no election until a copy has brought it the list of "
		         "members");
	else if (conf->n_voters == 0 && is_added)
		log_info("this node was added again, and waits for the data from the leader");
	else if (conf->n_voters == 0 && n->has_roster)
		log_info("this node waits until the cluster adds it");
	else if (conf->n_voters == 0)
		log_info(
		        "this node waits to be added: unless that is done, run: %s",
		        SHELL_LINE("raftctl", "member", "add", shell_number(n->id).text, n->address)
		                .text);
	else if (!raft_conf_is_member(conf, n->id))
		log_warn("this node (%llu) is not a member of cluster %s, according to its log",
		         ull(n->id), n->config.name);
}

static int check_witness(const struct node *n, struct rfs_err *err)
{
	if (n->tls != NULL && tls_context_name(n->tls)->is_witness != n->dir.is_witness)
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "node %llu is a witness, but its certificate is that of a node with data. "
		        "To make the right one: %s",
		        ull(n->id),
		        SHELL_LINE("raftctl", "cert", "witness", "DIR", shell_number(n->id).text)
		                .text);
	return 0;
}

static struct node *new_node(uv_loop_t *loop, const struct node_opts *opts)
{
	const struct config_node *listed = config_node_by_id(opts->config, opts->id);
	struct node *n = mem_zalloc(sizeof(*n));

	RFS_MAGIC_SET(n, NODE_MAGIC);
	n->closing = 1;
	n->loop = loop;
	n->config = *opts->config;
	n->id = opts->id;
	n->identity.hello.run = clock_random_u64() | 1;
	n->on_fatal = opts->on_fatal;
	n->on_leader = opts->on_leader;
	n->on_takeover = opts->on_takeover;
	n->tls = opts->tls;
	n->has_roster = tls_managed_roster(n->tls) != NULL;
	n->ctx = opts->ctx;
	datadir_init(&n->dir, opts->data_dir, n->config.data_directory, n->id, opts->join);
	n->dir.is_witness = opts->is_witness || (listed != NULL && listed->is_witness) ||
	                    (n->tls != NULL && tls_context_name(n->tls)->is_witness);
	n->limits = NET_LIMITS_DEFAULT;
	n->limits.traffic = &n->traffic;
	init_handles(n);
	return n;
}

/* Let malloc return the temporary buffers of a flush to the system. With several arenas,
 * each thread that has flushed would keep that memory in its own arena. */
static void configure_malloc(void)
{
	(void)mallopt(M_ARENA_MAX, 1);
	(void)mallopt(M_MMAP_THRESHOLD, 2200 << 10); /* a little more than the largest entry */
	(void)mallopt(M_TRIM_THRESHOLD, 8 << 20);
	spares_enable();
}

static int settle_placement(const struct node *n, struct rfs_err *err)
{
	struct rfs_err warning = {0};

	if (config_data_directory_has_warning(&n->config, &warning))
		log_warn("%s", warning.msg);
	return datadir_settle_placement(&n->config, n->id, err);
}

int node_start(struct node **out, uv_loop_t *loop, const struct node_opts *opts,
               struct rfs_err *err)
{
	struct node *n = new_node(loop, opts);
	int rc = 0;

	configure_malloc();
	/* The cluster file need not name a node that has a log, because the log has its address. */
	if (!n->dir.joins && config_node_by_id(&n->config, n->id) == NULL &&
	    !datadir_has(n->dir.path, DATADIR_LOG))
		rc = rfs_err_set(err, RFS_ECONFIG, "%s: no [[node]] has id %llu", n->config.path,
		                 ull(n->id));
	if (rc == 0)
		rc = own_address_check_given(n, opts, err);
	if (rc == 0 && opts->data_dir == NULL)
		rc = settle_placement(n, err);
	if (rc == 0)
		rc = node_share_files(n, err);
	if (rc == 0)
		rc = datadir_open(&n->dir, err);
	if (rc == 0)
		rc = founders_check_start(n, err);
	if (rc == 0)
		rc = check_witness(n, err);
	if (rc == 0)
		rc = open_replica(n, err);
	if (rc == 0)
		rc = founders_check(n, err);
	if (rc == 0)
		rc = own_address_find(n, opts, err);
	if (rc == 0)
		rc = web_start(n, err);
	if (rc == 0)
		rc = node_api_start(n, err);
	if (rc == 0)
		rc = listen_and_identify(n, err);
	datadir_note_failure(n->dir.lock_fd, rc != 0 || n->is_isolated ? err : NULL);
	if (rc != 0) {
		node_stop_now(n);
		return rc;
	}
	if (!n->is_isolated) {
		log_membership(n, opts->is_added);
		own_address_log(n);
	}
	clone_look_for_original(n);
	(void)uv_prepare_start(&n->end_of_turn, on_end_of_turn);
	sleep_until(n, 0);
	*out = n;
	return 0;
}

uint16_t node_port(const struct node *n)
{
	return n->self.port;
}
