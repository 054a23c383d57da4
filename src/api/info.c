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
	struct buf *b = &c->answer.text;

	emit_raw(b, NULL, "{");
	emit_text(b, "etcdserver", ETCD_SERVER_VERSION);
	emit_text(b, "etcdcluster", ETCD_CLUSTER_VERSION);
	emit_end(b, "}");
}

static void answer_health(struct call *c)
{
	buf_printf(&c->answer.text, "{\"health\":\"%s\"}", c->result.err == 0 ? "true" : "false");
	if (c->result.err != 0)
		c->http_status = MHD_HTTP_SERVICE_UNAVAILABLE;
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
	struct buf *b;

	(void)body_next(&c->body);
	replica_get_status(r, &st);
	b = call_begin_answer(c, st.applied);
	emit_text(b, "version", ETCD_SERVER_VERSION);
	emit_number(b, "dbSize", st.store_bytes + st.log_bytes);
	emit_number(b, "leader", st.leader_id);
	emit_number(b, "raftIndex", st.commit);
	emit_number(b, "raftTerm", st.term);
	emit_number(b, "raftAppliedIndex", st.applied);
	if (st.leader_id == 0)
		emit_raw(b, "errors", "[\"etcdserver: no leader\"]");
	emit_number(b, "dbSizeInUse", st.store_bytes + st.log_bytes);
	emit_flag(b, "isLearner", raft_conf_is_learner(raft_get_conf(replica_raft(r)), st.node_id));
	emit_end(b, "}");
}

static void emit_urls(struct buf *b, const char *name, const char *scheme, const char *address)
{
	char url[WIRE_TEXT_MAX + 16];

	if (address[0] == '\0')
		return;
	(void)snprintf(url, sizeof(url), "%s://%s", scheme, address);
	emit_raw(b, name, "[");
	emit_text(b, NULL, url);
	emit_end(b, "]");
}

static void emit_member(const struct api_opts *opts, struct buf *b, const struct wire_member *m)
{
	char name[32], address[WIRE_TEXT_MAX];

	(void)snprintf(name, sizeof(name), "node%llu", ull(m->id));
	opts->get_address(opts->ctx, m->id, address);
	emit_raw(b, NULL, "{");
	emit_number(b, "ID", m->id);
	emit_text(b, "name", name);
	emit_urls(b, "peerURLs", "raftfs", m->address);
	emit_urls(b, "clientURLs", opts->tls != NULL ? "https" : "http", address);
	emit_flag(b, "isLearner", m->learner);
	emit_end(b, "}");
}

void method_members(struct call *c)
{
	struct buf *b = call_begin_answer(c, 0);
	struct wire_status st = {0};

	(void)body_next(&c->body);
	replica_get_status(c->api->opts.replica, &st);
	emit_raw(b, "members", "[");
	for (size_t i = 0; i < st.n_members; i++)
		emit_member(&c->api->opts, b, &st.members[i]);
	emit_end(b, "]}");
}

void method_authenticate(struct call *c)
{
	(void)body_next(&c->body);
	api_error_set(&c->error, API_PRECONDITION, "etcdserver: authentication is not enabled");
}
