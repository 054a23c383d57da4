/* The methods that describe the node and the cluster. */
#include <microhttpd.h>
#include <stdio.h>
#include "../base/log.h"
#include "methods.h"

/* Clients choose paths and features by the version, so it is that of the imitated etcd. */
#define ETCD_SERVER_VERSION  "3.4.23"
#define ETCD_CLUSTER_VERSION "3.4.0"
#define HEALTH_TIMEOUT_MS    1000u

void method_version(struct call *c)
{
	struct emitter *e = &c->answer.text;

	emit_begin_answer(e);
	emit_text(e, 1, "etcdserver", ETCD_SERVER_VERSION);
	emit_text(e, 2, "etcdcluster", ETCD_CLUSTER_VERSION);
	emit_end_answer(e);
}

static void answer_health(struct call *c)
{
	buf_printf(&c->answer.text.bytes, "{\"health\":\"%s\"}",
	           c->result.err == 0 ? "true" : "false");
	if (c->result.err != 0)
		exchange_set_http_status(c->exchange, MHD_HTTP_SERVICE_UNAVAILABLE, false);
}

/* A node is healthy if it can answer a linearizable read. */
void method_health(struct call *c)
{
	c->timeout_ms = HEALTH_TIMEOUT_MS;
	call_read(c, answer_health);
}

void method_status(struct call *c)
{
	struct replica *r = c->api->opts.replica;
	struct wire_status st = {0};
	struct emitter *e;

	(void)body_next(&c->body);
	replica_get_status(r, &st);
	e = call_begin_answer(c, st.applied);
	emit_text(e, 2, "version", ETCD_SERVER_VERSION);
	emit_number(e, 3, "dbSize", st.store_bytes + st.log_bytes);
	emit_number(e, 4, "leader", st.leader_id);
	emit_number(e, 5, "raftIndex", st.commit);
	emit_number(e, 6, "raftTerm", st.term);
	emit_number(e, 7, "raftAppliedIndex", st.applied);
	if (st.leader_id == 0) {
		emit_begin_list(e, "errors");
		emit_text(e, 8, NULL, "etcdserver: no leader");
		emit_end_list(e);
	}
	emit_number(e, 9, "dbSizeInUse", st.store_bytes + st.log_bytes);
	emit_flag(e, 10, "isLearner",
	          raft_conf_is_learner(raft_get_conf(replica_raft(r)), st.node_id));
	emit_end_answer(e);
}

static void emit_urls(struct emitter *e, uint32_t number, const char *name, const char *scheme,
                      const char *address)
{
	char url[WIRE_TEXT_MAX + 16];

	if (address[0] == '\0')
		return;
	(void)snprintf(url, sizeof(url), "%s://%s", scheme, address);
	emit_begin_list(e, name);
	emit_text(e, number, NULL, url);
	emit_end_list(e);
}

static void emit_member(const struct api_opts *opts, struct emitter *e, const struct wire_member *m)
{
	char name[32], address[WIRE_TEXT_MAX];
	size_t member;

	(void)snprintf(name, sizeof(name), "node%llu", ull(m->id));
	opts->get_address(opts->ctx, m->id, address);
	member = emit_begin(e, 2, NULL);
	emit_number(e, 1, "ID", m->id);
	emit_text(e, 2, "name", name);
	emit_urls(e, 3, "peerURLs", "raftfs", m->address);
	emit_urls(e, 4, "clientURLs", opts->tls != NULL ? "https" : "http", address);
	emit_flag(e, 5, "isLearner", m->learner);
	emit_end(e, member);
}

void method_members(struct call *c)
{
	struct emitter *e = call_begin_answer(c, 0);
	struct wire_status st = {0};

	(void)body_next(&c->body);
	replica_get_status(c->api->opts.replica, &st);
	emit_begin_list(e, "members");
	for (size_t i = 0; i < st.n_members; i++)
		emit_member(&c->api->opts, e, &st.members[i]);
	emit_end_list(e);
	emit_end_answer(e);
}

void method_authenticate(struct call *c)
{
	(void)body_next(&c->body);
	api_error_set(&c->error, API_PRECONDITION, "etcdserver: authentication is not enabled");
}
