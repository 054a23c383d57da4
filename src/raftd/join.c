/* Lets a node join a running cluster, or replace its lost data with a copy from other nodes. */
#include "join.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>
#include "../base/fsdir.h"
#include "../base/network/listen.h"
#include "../base/log.h"
#include "../client/health/view.h"
#include "../client/survey.h"
#include "../client/uv/client_uv.h"
#include "../datadir/datadir.h"
#include "../datadir/learner_mark.h"
#include "../datadir/lock.h"
#include "../datadir/paths.h"

#define ASK_MS   1000u
#define ADMIN_MS 30000u

/* ---- a client that blocks until it has an answer ---- */

struct asker {
	uv_loop_t loop;
	struct client *client;
	bool done;
	int code;
	char text[WIRE_TEXT_MAX];
	struct wire_status status;
};

static void asker_open(struct asker *a, const struct client_opts *opts)
{
	(void)uv_loop_init(&a->loop);
	a->client = client_new(&a->loop, opts);
}

static void asker_close(struct asker *a)
{
	client_close(a->client, NULL, NULL);
	(void)uv_run(&a->loop, UV_RUN_DEFAULT);
	(void)uv_loop_close(&a->loop);
}

static void on_admin(void *ctx, int code, const char *text)
{
	struct asker *a = ctx;

	a->done = true;
	a->code = code;
	(void)snprintf(a->text, sizeof(a->text), "%s", text);
}

/* ---- join ---- */

/* Ask a node for its status until it answers and knows the members of its cluster. */
static void ask_until_answered(struct asker *a, const struct config_node *node,
                               const char *endpoint)
{
	bool said = false;

	for (;;) {
		struct survey *s = survey_start(a->client, node, 1, ASK_MS, 0, NULL, NULL);
		const struct survey_node *answer = &s->nodes[0];

		s->timeout_ms_max = ADMIN_MS;
		while (!answer->done)
			(void)uv_run(&a->loop, UV_RUN_ONCE);
		a->status = answer->status;
		if (!said && a->status.n_members == 0)
			log_info("waiting for %s to describe the cluster: %s", endpoint,
			         answer->reachable ? "that node is not in a cluster yet"
			                           : answer->err.msg);
		survey_end(s);
		if (a->status.n_members > 0)
			return;
		said = true;
		uv_sleep(ASK_MS);
		uv_update_time(&a->loop);
	}
}

static int write_cluster_file(const struct wire_status *st, const struct config_tls *tls,
                              const char *path, struct rfs_err *err)
{
	char temporary[PATH_MAX];
	FILE *f = fsdir_new_file(path, temporary, err);

	if (f == NULL)
		return err->code;
	(void)fprintf(f,
	              "# Written by 'raftd --join'. Later changes of members are not added here.\n"
	              "[cluster]\nname = \"%s\"\n\n"
	              "[raft]\nelection_timeout_ms = { min = %u, max = %u }\n"
	              "heartbeat_interval_ms = %u\n\n"
	              "[client]\nsession_timeout_ms = %u\n",
	              st->cluster, st->election_min_ms, st->election_max_ms, st->heartbeat_ms,
	              st->session_timeout_ms);
	for (size_t i = 0; i < st->n_members && i < CONFIG_NODES_MAX; i++) {
		char host[CONFIG_HOST_MAX + 1];
		uint16_t port;

		if (config_parse_endpoint(st->members[i].address, host, &port) == 0)
			(void)fprintf(f,
			              "\n[[node]]\nid = %" PRIu64 "\nhost = \"%s\"\nport = %u\n%s",
			              st->members[i].id, host, port,
			              st->members[i].is_witness ? "witness = true\n" : "");
	}
	if (tls->on)
		(void)fprintf(f, "\n[tls]\nca = '%s'\ncert = '%s'\nkey = '%s'\n", tls->ca,
		              tls->cert, tls->key);
	else if (tls->is_off)
		(void)fprintf(f, "\n[tls]\nmode = \"off\"\n");
	return fsdir_finish_file(f, temporary, path, 0, err);
}

/* Whether the paths of the TLS files can be written as literal strings of TOML, which have no
 * escapes. */
static bool can_quote_paths(const struct config_tls *tls)
{
	const char *const paths[] = {tls->ca, tls->cert, tls->key};

	for (size_t i = 0; i < 3; i++)
		for (const char *p = paths[i]; *p != '\0'; p++)
			if (*p == '\'' || (unsigned char)*p < 0x20 || *p == 0x7f)
				return false;
	return true;
}

int join_config(struct config *cfg, const char *endpoint, raft_id id, const char *dir,
                struct rfs_err *err)
{
	static struct asker a;
	struct client_opts opts = {.n_nodes = 1};
	char path[DATADIR_PATH_MAX];
	int rc;

	if (access(datadir_path(path, dir, DATADIR_CLUSTER_FILE), F_OK) == 0)
		return config_load(cfg, path, err);
	if (config_parse_endpoint(endpoint, opts.nodes[0].host, &opts.nodes[0].port) != 0)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--join needs HOST:PORT of a node, but is \"%s\"", endpoint);
	if (!can_quote_paths(&cfg->tls))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--ca, --cert, --key: the path must not contain single quotes "
		                   "or control characters");
	if (config_tls_node(cfg, id, &opts.tls, err) != 0 || fsdir_make(dir, err) != 0) {
		tls_context_free(opts.tls);
		return err->code;
	}
	asker_open(&a, &opts);
	ask_until_answered(&a, &opts.nodes[0], endpoint);
	asker_close(&a);
	tls_context_free(opts.tls);
	/* A node that has answered on a network without TLS belongs to a cluster that was opened on purpose. */
	cfg->tls.is_off = !listen_is_loopback(opts.nodes[0].host);
	rc = write_cluster_file(&a.status, &cfg->tls, path, err);
	return rc == 0 ? config_load(cfg, path, err) : rc;
}

/* ---- rebuild ---- */

static int ask_cluster(struct asker *a, const struct wire_admin *what)
{
	a->done = false;
	client_admin(a->client, NULL, what, ADMIN_MS, on_admin, a);
	while (!a->done)
		(void)uv_run(&a->loop, UV_RUN_ONCE);
	if (a->code == 0)
		log_info("%s", a->text);
	return a->code;
}

/* The settings from --join are no data. If they cannot be kept, the next start asks for them again. */
static void keep_cluster_file(const char *old_dir, const char *dir)
{
	char from[DATADIR_PATH_MAX], to[DATADIR_PATH_MAX];

	if (datadir_has(old_dir, DATADIR_CLUSTER_FILE) &&
	    fsdir_make_one(dir, &(struct rfs_err){0}) == 0 &&
	    link(datadir_path(from, old_dir, DATADIR_CLUSTER_FILE),
	         datadir_path(to, dir, DATADIR_CLUSTER_FILE)) != 0)
		log_warn("cannot keep %s: %s", to, rfs_strerror(-errno));
}

static int rename_damaged_data(const char *dir, struct rfs_err *err)
{
	char to[PATH_MAX];
	int rc = datadir_set_aside(dir, to, err);

	if (rc == 0) {
		log_info("the old data is in %s. Delete it when the node has caught up, and "
		         "'raftctl split' lists nothing", to);
		keep_cluster_file(to, dir);
	}
	return rc == -ENOENT ? 0 : rc;
}

/* A node that fails only because its address is gone must keep its data. */
static int check_rebuild_address(const char *host, struct rfs_err *err)
{
	if (listen_probe(host) == 0)
		return 0;
	return rfs_err_set(
	        err, RFS_ECONFIG,
	        "nothing was rebuilt, because this host does not have the node's address "
	        "%s. A new address needs no rebuild: put it into the cluster file, and "
	        "start the node",
	        host);
}

static bool is_node_heard(struct asker *a, const struct client_opts *opts, raft_id id)
{
	struct survey *s;
	bool is_heard = false;

	uv_update_time(&a->loop);
	s = survey_start(a->client, opts->nodes, opts->n_nodes, ASK_MS, ASK_MS, NULL, NULL);
	while (s->pending > 0)
		(void)uv_run(&a->loop, UV_RUN_ONCE);
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++) {
		const struct wire_member *m = survey_member_of(&n->status, id);

		is_heard |= (n->reachable && n->at.id == id) || (m != NULL && m->run != 0);
	}
	survey_end(s);
	return is_heard;
}

/* The node of this host is stopped. The others may still report it for a moment after a power loss. */
static int check_no_original(struct asker *a, const struct client_opts *opts, raft_id id,
                             struct rfs_err *err)
{
	for (unsigned i = 0; is_node_heard(a, opts, id); i++) {
		if (i == 2)
			return rfs_err_set(err, RFS_ECONFIG,
			                   "nothing was rebuilt, because another process runs as node "
			                   "%llu. Is this host a clone?",
			                   ull(id));
		uv_sleep(ASK_MS);
	}
	return 0;
}

/* Set add->learner, if the node is a member. Returns false if no node with a leader has answered. */
static bool find_role(struct asker *a, const struct client_opts *opts, uint64_t timeout_ms,
                      struct wire_admin *add)
{
	struct survey *s =
	        survey_start(a->client, opts->nodes, opts->n_nodes, timeout_ms, ASK_MS, NULL, NULL);
	const struct wire_status *st;
	const struct wire_member *m;
	bool is_known;

	while (s->pending > 0)
		(void)uv_run(&a->loop, UV_RUN_ONCE);
	st = view_members(s);
	is_known = st != NULL && st->leader_id != 0;
	if (st != NULL && (m = survey_member_of(st, add->member)) != NULL)
		add->learner = m->learner && !m->promote;
	survey_end(s);
	return is_known;
}

/* Remove the node of `add` from the cluster, and add it again in the same role. */
static int replace_member(struct asker *a, const struct client_opts *opts, bool is_managed,
                          struct wire_admin *add, const char *dir, struct rfs_err *err)
{
	const raft_id id = add->member;
	int rc = 0;

	if (is_managed)
		rc = ask_cluster(a, &(struct wire_admin){.kind = WIRE_ADMIN_EXPECT, .member = id});
	/* Adding a node that is a member changes nothing, but waits for a leader. */
	if (rc == 0 && !find_role(a, opts, ASK_MS, add) &&
	    ((rc = ask_cluster(a, add)) == 0 || rc == -EEXIST)) {
		(void)find_role(a, opts, ADMIN_MS, add);
		rc = 0;
	}
	if (rc == 0 && learner_mark_set(dir, add->learner, err) != 0)
		return err->code;
	if (rc == 0)
		rc = ask_cluster(a, &(struct wire_admin){.kind = WIRE_ADMIN_REMOVE, .member = id});
	if (rc == 0 || rc == -ENOENT)
		rc = ask_cluster(a, add);
	if (rc != 0)
		return rfs_err_set(err, rc, "the cluster cannot replace node %llu: %s", ull(id),
		                   a->text[0] != '\0' ? a->text : rfs_strerror(rc));
	return learner_mark_set(dir, false, err);
}

int join_rebuild(const struct config *cfg, const struct config_node *self, const char *dir,
                 struct tls_context *tls, struct rfs_err *err)
{
	static struct asker a;
	const raft_id id = self->id;
	struct wire_admin add = {.kind = WIRE_ADMIN_ADD,
	                         .member = id,
	                         .learner = learner_mark_exists(dir),
	                         .is_witness = datadir_has(dir, DATADIR_WITNESS) || self->is_witness};
	struct client_opts opts = {.tls = tls, .owner = cfg->owner};
	int rc = datadir_check_unused(dir, err);

	config_format_endpoint(self->host, self->port, add.address, sizeof(add.address));
	if (rc == 0)
		rc = check_rebuild_address(config_listen_host(self), err);
	if (rc != 0)
		return rc;
	for (size_t i = 0; i < cfg->n_nodes; i++)
		if (cfg->nodes[i].id != id)
			opts.nodes[opts.n_nodes++] = cfg->nodes[i];
	memcpy(opts.cluster, cfg->name, sizeof(opts.cluster));
	if (opts.n_nodes == 0)
		return rfs_err_set(err, -EINVAL, "cannot rebuild the node: %s lists no other node",
		                   cfg->path);
	asker_open(&a, &opts);
	rc = check_no_original(&a, &opts, id, err);
	if (rc == 0)
		rc = replace_member(&a, &opts, cfg->tls.managed[0] != '\0', &add, dir, err);
	asker_close(&a);
	return rc == 0 ? rename_damaged_data(dir, err) : rc;
}
