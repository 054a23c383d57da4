/* The methods that describe the node and the cluster. They need no right. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/un.h>
#include "../../base/log.h"
#include "../../config/page_address.h"
#include "../../datadir/paths.h"
#include "methods.h"

/* Clients choose paths and features by the version, so it is that of the imitated etcd.
 * kubeadm 1.34 refuses earlier ones, and kube-apiserver sends progress requests from 3.5.13 on. */
#define ETCD_SERVER_VERSION  "3.5.24"
#define ETCD_CLUSTER_VERSION "3.5.0"
#define URL_BYTES            (WIRE_TEXT_MAX + 16)

/* ---- the node ---- */

void method_version(struct call *c)
{
	struct emitter *e = &c->answer.text;

	emit_begin_answer(e);
	emit_text(e, 1, "etcdserver", ETCD_SERVER_VERSION);
	emit_text(e, 2, "etcdcluster", ETCD_CLUSTER_VERSION);
	emit_end_answer(e);
}

static void emit_errors(struct emitter *e, const struct wire_status *st)
{
	const char *no_leader = st->leader_id == 0 ? "etcdserver: no leader" : NULL;
	bool has_errors = no_leader != NULL;
	char alarm[64];

	for (size_t i = 0; i < st->n_members; i++)
		has_errors |= st->members[i].is_full;
	if (!has_errors)
		return;
	emit_begin_list(e, "errors");
	if (no_leader != NULL)
		emit_text(e, 8, NULL, no_leader);
	for (size_t i = 0; i < st->n_members; i++) {
		if (!st->members[i].is_full)
			continue;
		(void)snprintf(alarm, sizeof(alarm), "memberID:%llu alarm:NOSPACE ",
		               ull(st->members[i].id));
		emit_text(e, 8, NULL, alarm);
	}
	emit_end_list(e);
}

void method_status(struct call *c)
{
	struct replica *r = c->api->opts.replica;
	struct wire_status st = {0};
	struct emitter *e;
	uint64_t bytes;

	(void)body_next(&c->body);
	replica_get_status(r, &st);
	bytes = st.store_bytes + st.log_bytes;
	e = call_begin_answer(c, st.applied);
	emit_text(e, 2, "version", ETCD_SERVER_VERSION);
	emit_number(e, 3, "dbSize", bytes);
	emit_number(e, 4, "leader", st.leader_id);
	emit_number(e, 5, "raftIndex", st.commit);
	emit_number(e, 6, "raftTerm", st.term);
	emit_number(e, 7, "raftAppliedIndex", st.applied);
	emit_errors(e, &st);
	emit_number(e, 9, "dbSizeInUse", bytes);
	emit_flag(e, 10, "isLearner",
	          raft_conf_is_learner(raft_get_conf(replica_raft(r)), st.node_id));
	/* The fields of etcd 3.6. A node has no quota, so it reports the size at which its disk would be full. */
	emit_text(e, 11, "storageVersion", ETCD_CLUSTER_VERSION);
	emit_number(e, 12, "dbSizeQuota", bytes + st.disk_free - MIN(st.disk_reserve, st.disk_free));
}

/* ---- the members ---- */

/* Whether `api_address` is a loopback address of a member on another machine. A client of this
 * node would reach its own machine with it. */
static bool is_out_of_reach(const struct config_node *self, const struct wire_member *m,
                            const char *api_address)
{
	char host[CONFIG_HOST_MAX + 1];
	uint16_t port;

	return m->id != self->id && config_parse_endpoint(api_address, host, &port) == 0 &&
	       config_host_is_loopback(host) &&
	       config_parse_endpoint(m->address, host, &port) == 0 &&
	       !config_host_is_loopback(host) && strcmp(host, self->host) != 0;
}

/* Returns false if this node has no Unix socket, or none that a URL can name. */
static bool get_socket_url(const struct api_opts *opts, char url[URL_BYTES])
{
	struct sockaddr_un a;

	if (opts->tls != NULL || opts->data_dir[0] != '/' ||
	    snprintf(a.sun_path, sizeof(a.sun_path), "%s/" DATADIR_API_SOCKET, opts->data_dir) >=
	            (int)sizeof(a.sun_path))
		return false;
	(void)snprintf(url, URL_BYTES, "unix://%s", a.sun_path);
	return true;
}

/* Clients such as Vault replace their endpoints by these URLs. So a node without a port names its
 * Unix socket. Returns false if the member has no URL that a client of this node can use. */
static bool get_client_url(const struct api_opts *opts, const struct wire_member *m,
                           char url[URL_BYTES])
{
	char address[WIRE_TEXT_MAX];

	opts->get_address(opts->ctx, m->id, address);
	if (address[0] != '\0') {
		(void)snprintf(url, URL_BYTES, "%s://%s", opts->tls != NULL ? "https" : "http",
		               address);
		return !is_out_of_reach(opts->self, m, address);
	}
	return m->id == opts->self->id && get_socket_url(opts, url);
}

static void emit_url(struct emitter *e, uint32_t number, const char *name, const char *url)
{
	emit_begin_list(e, name);
	emit_text(e, number, NULL, url);
	emit_end_list(e);
}

static void emit_member(const struct api_opts *opts, struct emitter *e, const struct wire_member *m)
{
	const size_t begin = emit_begin(e, 2, NULL);
	char name[32], url[URL_BYTES];

	(void)snprintf(name, sizeof(name), "node%llu", ull(m->id));
	(void)snprintf(url, sizeof(url), "raftfs://%s", m->address);
	emit_number(e, 1, "ID", m->id);
	emit_text(e, 2, "name", name);
	if (m->address[0] != '\0')
		emit_url(e, 3, "peerURLs", url);
	if (get_client_url(opts, m, url))
		emit_url(e, 4, "clientURLs", url);
	emit_flag(e, 5, "isLearner", m->learner);
	emit_end(e, begin);
}

static void answer_members(struct call *c)
{
	struct wire_status st = {0};
	struct emitter *e;

	if (!call_check_result(c))
		return;
	replica_get_status(c->api->opts.replica, &st);
	e = call_begin_answer(c, 0);
	emit_begin_list(e, "members");
	for (size_t i = 0; i < st.n_members; i++)
		if (!st.members[i].is_witness)
			emit_member(&c->api->opts, e, &st.members[i]);
	emit_end_list(e);
}

void method_members(struct call *c)
{
	if (body_flag(body_next(&c->body), 1, "linearizable"))
		call_read(c, answer_members);
	else
		answer_members(c);
}

/* With this answer, clients continue without their password. */
void method_authenticate(struct call *c)
{
	(void)body_next(&c->body);
	api_error_set(&c->error, API_PRECONDITION, "etcdserver: authentication is not enabled");
}

void method_auth_status(struct call *c)
{
	(void)body_next(&c->body);
	(void)call_begin_answer(c, api_applied(c->api));
}
