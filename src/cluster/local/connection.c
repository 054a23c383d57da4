/* Finds the cluster, and runs the event loop of its client. */
#include "connection.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/check.h"
#include "../../base/clock.h"
#include "../../base/files.h"
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "../../base/process/inherited.h"
#include "../../client/batch.h"
#include "../../client/uv/client_uv.h"
#include "../../client/uv/local_source.h"
#include "../../tls/host_files.h"
#include "../../tls/managed.h"

/* How often to check for Ctrl-C: poll(2) does not notice a signal that arrives just before it. */
#define INTERRUPT_TURN_MS 100
/* If poll(2) returns this much too late, the process was stopped, as by Ctrl-Z. */
#define STOPPED_MS 500u
/* With a shorter --timeout, there is no time to wait for a former leader that is silent now. */
#define LIKELY_LEADER_TIMEOUT_MS_MIN 1000u

static bool has_left_lookup;

/* ---- which cluster ---- */

/* Find the single node that a raftfs without a cluster file runs on this machine. The file
 * `endpoint` has its address. `none` says why there is no cluster file, for the error message. */
static int find_embedded(struct connection *c, const struct rfs_err *none, struct rfs_err *err)
{
	char dir[CONFIG_PATH_MAX], path[CONFIG_PATH_MAX + 16], line[CONFIG_HOST_MAX + 16];
	int n;

	if (config_embedded_dir(dir, err) != 0)
		return err->code;
	(void)snprintf(path, sizeof(path), "%s/endpoint", dir);
	n = (int)files_read_start(path, line, sizeof(line));
	if (n == -ENOENT)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s, and no raftfs runs a node of its own on this machine "
		                   "(there is no %s). Name the cluster: raftctl --cluster FILE "
		                   "..., or raftctl --endpoint HOST:PORT ...",
		                   none->msg, path);
	if (n < 0)
		return rfs_err_set(err, n, "%s: %s", path, rfs_strerror(n));
	line[strcspn(line, "\n")] = '\0';
	if (config_parse_endpoint(line, c->cluster.nodes[0].host, &c->cluster.nodes[0].port) != 0)
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "%s: does not contain HOST:PORT. Restart raftfs, which writes this file",
		        path);
	c->cluster.nodes[0].id = 0;
	c->cluster.n_nodes = 1;
	return 0;
}

static int find_nodes(struct connection *c, const struct connection_target *to, struct config *cfg,
                      struct rfs_err *err)
{
	bool has_endpoints = to->n_endpoints > 0;
	char path[CONFIG_PATH_MAX];
	struct rfs_err none = {0};
	int rc = config_find(to->file, path, &none);

	if (rc == -ENOENT && !has_endpoints)
		return find_embedded(c, &none, err);
	if (rc == 0)
		rc = config_load(cfg, path, &none);
	if (rc == -EISDIR && to->data_dir != NULL)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--data-dir %s: no cluster.toml can be read there",
		                   to->data_dir);
	if (rc != 0 && rc != -ENOENT) {
		if (!has_endpoints || to->file != NULL) {
			*err = none;
			return rc;
		}
		/* --endpoint needs no cluster file, so a broken default file is no error. */
		dialog_warn(c->dialog, "the cluster file is ignored: %s", none.msg);
	}
	if (!has_endpoints || to->file != NULL)
		memcpy(c->cluster.name, cfg->name, sizeof(c->cluster.name));
	if (!has_endpoints) {
		(void)snprintf(c->host_record, sizeof(c->host_record), "%.*s/" HOST_RECORD_FILE,
		               (int)(strrchr(path, '/') - path), path);
		c->cluster.n_nodes = config_get_all_nodes(cfg, c->cluster.nodes, CONFIG_NODES_MAX);
		c->cluster.own_id = cfg->own_id;
		return 0;
	}
	/* The nodes of --endpoint may belong to another cluster than the cluster file. */
	memcpy(c->cluster.nodes, to->endpoints, to->n_endpoints * sizeof(*c->cluster.nodes));
	c->cluster.n_nodes = to->n_endpoints;
	cfg->name[0] = '\0';
	cfg->session_timeout_ms = 0; /* the default */
	/* With the path of a file without [tls], config_tls_override() would ignore $RAFTFS_CA. */
	if (!cfg->tls.on)
		cfg->path[0] = '\0';
	return 0;
}

/* The files of a host are closed to ordinary users, and may even look as if they were missing. */
static void advise_certificate(const struct connection_target *to, struct rfs_err *err)
{
	char path[CONFIG_PATH_MAX];
	const int rc = config_find(to->file, path, &(struct rfs_err){0});
	const struct rfs_err why = *err;

	if (geteuid() != 0 && (why.code == -EACCES || rc == -ENOENT))
		(void)rfs_err_set(err, why.code, "%s. " CONNECTION_CERT_ADVICE, why.msg);
}

/* ---- opening and closing ---- */

/* Load the TLS files, and get the name of the cluster from the certificate. */
static int load_certificate(struct connection *c, const struct connection_target *to,
                            struct config *cfg, struct rfs_err *err)
{
	int rc = 0;

	if (c->tls_settled)
		cfg->tls = c->tls_files;
	else
		rc = config_tls_override(cfg, &to->tls, err);
	if (rc == 0)
		rc = config_tls_client(cfg, &c->tls, err);
	if (rc != 0)
		return rc;
	c->tls_files = cfg->tls;
	c->tls_settled = true;
	if (c->tls != NULL)
		memcpy(c->cluster.name, tls_context_name(c->tls)->cluster, sizeof(c->cluster.name));
	return 0;
}

int connection_open(struct connection *c, const struct connection_target *to, struct rfs_err *err)
{
	static struct config cfg;
	struct client_opts opts = {0};
	int rc;

	rfs_check(!connection_is_open(c));
	cfg = (struct config){0};
	rc = find_nodes(c, to, &cfg, err);
	if (rc != 0)
		advise_certificate(to, err);
	if (cfg.core_dumps)
		inherited_allow_core_dumps();
	if (rc == 0)
		rc = load_certificate(c, to, &cfg, err);
	if (rc != 0)
		return rc;
	c->loop = mem_zalloc(sizeof(*c->loop));
	rc = uv_loop_init(c->loop);
	if (rc != 0) {
		free(c->loop);
		c->loop = NULL;
		tls_context_free(c->tls);
		c->tls = NULL;
		return rfs_err_set(err, rc, "cannot create an event loop: %s", uv_strerror(rc));
	}
	opts.session_timeout_ms = cfg.session_timeout_ms;
	opts.timeouts = to->timeout_ms != 0 ? TIMEOUTS_STRICT : TIMEOUTS_COUNT_SILENCE;
	opts.tls = c->tls;
	if (to->notices_revocation)
		opts.tls_dir = c->tls_files.managed;
	if (c->tls_files.managed[0] != '\0' &&
	    c->cluster.timeout_ms >= LIKELY_LEADER_TIMEOUT_MS_MIN)
		opts.likely_leader = host_files_read_leader(c->tls_files.managed);
	opts.owner = cfg.owner;
	memcpy(opts.nodes, c->cluster.nodes, sizeof(opts.nodes));
	memcpy(opts.cluster, c->cluster.name, sizeof(opts.cluster));
	opts.n_nodes = c->cluster.n_nodes;
	opts.fails_refused = true;
	opts.asks_with_hello = true;
	c->cluster.client = client_new(c->loop, &opts);
	return 0;
}

static void on_client_closed(void *ctx)
{
	((struct cluster *)ctx)->client = NULL;
}

/* Let the next raftctl on this host connect to the leader first. */
static void remember_leader(const struct connection *c)
{
	const char *dir = c->tls_files.managed;
	struct client_info info;

	client_get_info(c->cluster.client, &info);
	if (dir[0] != '\0' && info.leader != 0 && info.leader != host_files_read_leader(dir))
		host_files_write_leader(dir, info.leader);
}

void connection_close(struct connection *c)
{
	if (!connection_is_open(c))
		return;
	cluster_drop_replies(&c->cluster);
	remember_leader(c);
	client_close(c->cluster.client, on_client_closed, &c->cluster);
	while (c->cluster.client != NULL)
		(void)uv_run(c->loop, UV_RUN_ONCE);
	/* Do not free the event loop while a thread that resolves a host name needs it. */
	if (uv_loop_close(c->loop) == 0)
		free(c->loop);
	else
		has_left_lookup = true;
	c->loop = NULL;
	tls_context_free(c->tls);
	c->tls = NULL;
	c->cluster.n_nodes = 0;
	c->cluster.name[0] = c->host_record[0] = '\0';
}

bool connection_is_open(const struct connection *c)
{
	return c->cluster.client != NULL;
}

bool connection_left_lookup(void)
{
	return has_left_lookup;
}

/* ---- waiting ---- */

static void run_loop_after_poll(struct connection *c, int poll_ms)
{
	const uint64_t began_ms = uv_now(c->loop);

	uv_update_time(c->loop);
	if (c->cluster.client != NULL && poll_ms >= 0 &&
	    uv_now(c->loop) - began_ms > (uint64_t)poll_ms + STOPPED_MS)
		client_restart_batch(c->cluster.client);
	(void)uv_run(c->loop, UV_RUN_NOWAIT);
}

int connection_poll(struct connection *c, int fd, int ms)
{
	/* Do not use uv_poll: it would make `fd` non-blocking, also for other processes that use
	 * it. */
	struct pollfd fds[2] = {{.fd = fd, .events = POLLIN}, {.fd = -1, .events = POLLIN}};
	int n;

	/* Wait first, and run the loop afterwards: the caller must see an answer before the next
	 * wait. The loop's timeout is 0 while it has work that poll(2) would not notice. */
	if (c->loop != NULL) {
		int due_ms;

		uv_update_time(c->loop);
		due_ms = uv_backend_timeout(c->loop);
		fds[1].fd = uv_backend_fd(c->loop);
		ms = due_ms >= 0 && due_ms < ms ? due_ms : ms;
	}
	n = poll(fds, 2, ms);
	if (c->loop != NULL)
		run_loop_after_poll(c, ms);
	return n > 0 ? fds[0].revents : 0;
}

ssize_t connection_read(struct connection *c, int fd, void *to, size_t n)
{
	ssize_t got;

	do {
		while (!interrupts_pending() && connection_poll(c, fd, INTERRUPT_TURN_MS) == 0)
			continue;
		if (interrupts_pending())
			return -EINTR;
		got = read(fd, to, n);
	} while (got < 0 && (errno == EINTR || errno == EAGAIN));
	return got < 0 ? -errno : got;
}

int connection_read_text(struct connection *c, int fd, size_t bytes_max, struct buf *text)
{
	ssize_t n = 1;

	while (text->len <= bytes_max &&
	       (n = connection_read(c, fd, buf_reserve(text, 65536), 65536)) > 0)
		text->len += (size_t)n;
	*buf_reserve(text, 1) = '\0';
	return n > 0 ? -EFBIG : (int)n;
}

/* ---- the shell of the cluster ---- */

static uint64_t read_clock(void *connection)
{
	const struct connection *c = connection;

	if (c->loop != NULL)
		uv_update_time(c->loop);
	return clock_mono_ms();
}

static void wait_for_event(void *connection, uint64_t ms)
{
	(void)connection_poll(connection, -1, (int)min_u64(ms, INTERRUPT_TURN_MS));
}

static bool is_interrupted(void *)
{
	return interrupts_pending();
}

static void name_author(void *, struct client_req *request)
{
	client_set_uid(request, getuid());
	client_set_source(request, local_source_of_raftctl());
}

static const struct cert_name *get_certificate(void *connection)
{
	const struct connection *c = connection;

	return c->tls != NULL ? tls_context_name(c->tls) : NULL;
}

static const struct roster *get_roster(void *connection)
{
	const struct connection *c = connection;

	return c->tls != NULL ? tls_managed_roster(c->tls) : NULL;
}

static const struct cluster_shell shell = {
        .now_ms = read_clock,
        .wait = wait_for_event,
        .is_interrupted = is_interrupted,
        .on_change = name_author,
        .certificate = get_certificate,
        .roster = get_roster,
};

struct connection *connection_new(uint64_t timeout_ms, const struct dialog *dialog)
{
	struct connection *c = mem_zalloc(sizeof(*c));

	c->cluster = (struct cluster){.shell = &shell, .shell_ctx = c, .timeout_ms = timeout_ms};
	c->dialog = dialog;
	return c;
}

void connection_free(struct connection *c)
{
	if (c == NULL)
		return;
	connection_close(c);
	cluster_drop_replies(&c->cluster);
	free(c);
}

struct connection *connection_of(const struct cluster *cluster)
{
	rfs_check(cluster->shell == &shell);
	return cluster->shell_ctx;
}
