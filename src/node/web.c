/* The HTTP server of a node: serves the status page, metrics for Prometheus and health checks. */
#include "web.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "../metrics/events.h"
#include "../metrics/expo.h"
#include "../net/revocation.h"
#include "../replica/refusal.h"

#define SECOND_MS 1000u
#define MARGIN_MS 5u /* wait a little longer: a timer may fire a millisecond early */

static const uint8_t page_html[] = {
#embed "../metrics/page.html"
};

/* ---- paths ---- */

/* Only web pages of this cluster's nodes may read the status, no other web sites. */
static const char *allowed_origin(const struct node *n, const char *origin)
{
	char address[CONFIG_PAGE_ADDRESS_BYTES], local[CONFIG_PAGE_ADDRESS_BYTES];
	const char *from = strncmp(origin, "http://", 7) == 0 ? origin + 7 : "";

	for (size_t i = 0; from[0] != '\0' && i < n->config.n_nodes; i++) {
		config_page_address(&n->config.nodes[i], address);
		(void)snprintf(local, sizeof(local), "localhost:%u",
		               (unsigned)n->config.nodes[i].metrics_port);
		if (strcmp(from, address) == 0 ||
		    (strncmp(address, "127.0.0.1:", 10) == 0 && strcmp(from, local) == 0))
			return origin;
	}
	return NULL;
}

/* The Content-Security-Policy of the web page: it may load no other resources, and connect only to
 * this cluster's nodes. */
static const char *page_policy(const struct node *n, char *out, size_t size)
{
	char address[CONFIG_PAGE_ADDRESS_BYTES];
	size_t used;

	used = (size_t)snprintf(out, size,
	                        "default-src 'none'; style-src 'unsafe-inline'; script-src "
	                        "'unsafe-inline'; img-src data:; base-uri 'none'; form-action "
	                        "'none'; frame-ancestors 'none'; connect-src 'self'");
	for (size_t i = 0; i < n->config.n_nodes && used + CONFIG_PAGE_ADDRESS_BYTES + 8 < size;
	     i++) {
		config_page_address(&n->config.nodes[i], address);
		if (address[0] != '\0')
			used += (size_t)snprintf(out + used, size - used, " http://%s", address);
	}
	return out;
}

/* Another web site can point its own name at 127.0.0.1 (DNS rebinding). The browser then lets that
 * site read the answers, but sends the site's name as the host. */
static bool is_for_another_site(const struct node *n, const struct http_request *rq)
{
	char host[CONFIG_HOST_MAX + 1], with_port[CONFIG_PAGE_ADDRESS_BYTES];
	uint16_t port;

	if (!n->has_roster || !config_host_is_loopback(n->self.metrics_host) || rq->host[0] == '\0')
		return false;
	(void)snprintf(with_port, sizeof(with_port), "%s:80", rq->host);
	return (config_parse_endpoint(rq->host, host, &port) != 0 &&
	        config_parse_endpoint(with_port, host, &port) != 0) ||
	       !config_host_is_loopback(host);
}

static void serve_health(const struct node *n, struct http_answer *a)
{
	const bool is_diverged = !n->failed && !n->stopping && replica_is_diverged(n->replica);

	a->status = n->failed || is_diverged ? 503 : 200;
	buf_printf(&a->body, "%s\n", n->failed ? "failed" : is_diverged ? refusal_fault(n->replica) : "ok");
}

/* Most other causes also leave the node without a leader, so that one comes last. */
static const char *explain_unready(struct node *n)
{
	struct wire_status st = {0};

	if (revocation_reason(n->identity.revocation) != NULL)
		return revocation_reason(n->identity.revocation);
	if (refusal_fault(n->replica) != NULL)
		return refusal_fault(n->replica);
	if (n->is_isolated || n->is_address_gone)
		return "isolated: this host does not have the node's address; run: raftctl doctor";
	replica_get_status(n->replica, &st);
	if (strcmp(st.role, "removed") == 0)
		return "removed: this node is no longer a member of the cluster";
	if (strcmp(st.role, "waiting") == 0)
		return "waiting: this node waits to be added to a cluster";
	if (st.disk_hangs)
		return "disk hangs: a write to the disk has failed or has not returned; run: raftctl doctor";
	if (st.is_rolled_back)
		return "rolled back: this node has gone back in time, and no leader is known";
	if (st.is_witness)
		return "no leader is known; a witness cannot lead, so a node with all data must be up and reachable";
	return "no leader is known; a majority of the nodes must be up and reachable";
}

static void serve_ready(struct node *n, struct http_answer *a)
{
	struct raft_status st;

	if (node_is_ready(n)) {
		st = raft_get_status(replica_raft(n->replica));
		buf_printf(&a->body, "ready: %s\n", raft_role_name(st.role));
		return;
	}
	a->status = 503;
	buf_printf(&a->body, "not ready: %s\n", explain_unready(n));
}

static void serve_page(struct node *n, struct http_answer *a)
{
	static char policy[8192];

	a->type = "text/html; charset=utf-8";
	a->policy = page_policy(n, policy, sizeof(policy));
	buf_put(&a->body, page_html, sizeof(page_html));
}

static void serve_web(void *ctx, const struct http_request *rq, struct http_answer *a)
{
	struct node_web *w = ctx;
	struct node *n = w->node;

	if (strcmp(rq->path, "/health") == 0) {
		serve_health(n, a);
	} else if (n->failed || n->stopping) {
		a->status = 503;
		buf_printf(&a->body, n->failed ? "failed\n" : "stopping\n");
	} else if (strcmp(rq->path, "/metrics") == 0) {
		a->type = EXPO_CONTENT_TYPE;
		report_metrics(n, &a->body);
	} else if (strcmp(rq->path, "/ready") == 0) {
		serve_ready(n, a);
	} else if (is_for_another_site(n, rq)) {
		a->status = 403;
		buf_printf(&a->body, "open this page as localhost or 127.0.0.1; a proxy must send "
		                     "one of them as the Host header\n");
	} else if (strcmp(rq->path, "/") == 0) {
		serve_page(n, a);
	} else if (strcmp(rq->path, "/api/status") == 0) {
		a->type = "application/json";
		a->allow_origin = allowed_origin(n, rq->origin);
		report_status(w, strtoull(http_query(rq, "since"), NULL, 10),
		              strtoull(http_query(rq, "events"), NULL, 10), &a->body);
	} else {
		a->status = 404;
		buf_printf(&a->body,
		           "not found; available are /, /metrics, /health, /ready, /api/status\n");
	}
}

static int start_listening(struct node_web *w, struct rfs_err *err)
{
	const struct node *n = w->node;
	char address[CONFIG_PAGE_ADDRESS_BYTES];
	int rc = http_start(&w->http, n->loop, n->self.metrics_host, n->self.metrics_port,
	                    serve_web, w, err);

	config_page_address(&n->self, address);
	if (rc == 0)
		log_info("metrics and a web page at http://%s/", address);
	/* Do not repeat the lookup of an unknown host name: it would block the node each time. */
	w->retries = rc == -EADDRINUSE || rc == -EADDRNOTAVAIL;
	return rc;
}

/* ---- samples ---- */

static void on_second(uv_timer_t *t);

/* Sample the counters at the beginning of each second, so that all nodes do it at the same time. */
static void await_second(struct node_web *w)
{
	uint64_t into_ms = clock_real_ns() / 1000000u % SECOND_MS;

	(void)uv_timer_start(&w->second, on_second, SECOND_MS + MARGIN_MS - into_ms, 0);
}

static void on_second(uv_timer_t *t)
{
	struct node_web *w = t->data;
	struct node *n = w->node;
	uint64_t now_ms = clock_mono_ms();
	struct replica_counts c;
	struct history_totals now;
	struct rfs_err err = {0};

	if (n->failed || n->stopping)
		return;
	if (w->retries)
		(void)start_listening(w, &err);
	overview_tick(&w->overview, n);
	replica_get_counts(n->replica, &c);
	now = (struct history_totals){
	        .writes = c.commit.count,
	        .reads = c.read.count + c.local_reads,
	        .bytes = c.change_bytes,
	        .commit = c.commit,
	        .read = c.read,
	};
	await_second(w);
	wal_get_syncs(replica_wal(n->replica), &now.sync);
	history_take(&w->history, &now, clock_real_ns() / 1000000000u, now_ms - w->sampled_ms);
	w->sampled_ms = now_ms;
}

/* ---- start and stop ---- */

int web_start(struct node *n, struct rfs_err *err)
{
	struct rfs_err why = {0};
	struct node_web *w;

	if (n->self.metrics_port == 0)
		return 0;
	w = mem_zalloc(sizeof(*w));
	w->node = n;
	w->sampled_ms = clock_mono_ms();
	if (start_listening(w, &why) != 0) {
		/* With a roster, the page is on by default, so it must not stop the node. */
		if (!n->has_roster) {
			free(w);
			*err = why;
			return why.code;
		}
		log_warn("%s. The node runs without metrics and web page%s. To use another "
		         "address, set metrics_port or metrics_host in %s",
		         why.msg, w->retries ? ", and keeps trying" : "", n->config.path);
	}
	events_listen(n->has_roster);
	(void)uv_timer_init(n->loop, &w->second);
	w->second.data = w;
	await_second(w);
	w->rollouts = rollouts_new(n);
	n->web = w;
	return 0;
}

static void on_timer_closed(uv_handle_t *h)
{
	free(h->data);
}

void web_stop(struct node *n)
{
	if (n->web == NULL)
		return;
	overview_stop(&n->web->overview, n);
	rollouts_stop(n->web->rollouts);
	if (n->web->http != NULL)
		http_stop(n->web->http);
	uv_close((uv_handle_t *)&n->web->second, on_timer_closed);
	n->web = NULL;
}
