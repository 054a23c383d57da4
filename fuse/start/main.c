/* The program raftfs: mounts the directory that a cluster stores. With --id, or if there is no
 * cluster file, it also runs a node. Under the name mount.raftfs it is the helper of mount(8).
 *
 * raftfs starts the node, the client and the mount, in this order, on one event loop. It is ready
 * when a stat(2) of the mountpoint has returned. It stops the three in the reverse order. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>
#include "../available/available.h"
#include "../daemon.h"
#include "../embedded.h"
#include "../kernel_mount.h"
#include "../core/locks.h"
#include "../mount.h"
#include "../mount_report.h"
#include "../mountpoint.h"
#include "../notify/notifier.h"
#include "../options.h"
#include "../own_rights.h"
#include "../point_query.h"
#include "../probe.h"
#include "../../src/base/clock.h"
#include "../../src/base/inherited.h"
#include "../../src/base/log.h"
#include "../../src/base/service_manager.h"
#include "../../src/base/text.h"
#include "../../src/client/uv/client_uv.h"
#include "../../src/config/config.h"
#include "../../src/node/node.h"
#include "../../src/tls/keeper.h"

enum { EXIT_USAGE = 2, EXIT_NO_QUORUM = 3, EXIT_REFUSED = 4, EXIT_MOUNT = 32 };

#define RIGHTS_QUERY_MS 1000u /* the start does not wait longer to learn the host's rights */

struct program {
	struct mount_options options;
	struct config config;
	struct embedded embedded;
	bool is_embedded;       /* there is no cluster file */
	bool has_endpoint_file; /* this process runs the embedded node */
	char mountpoint[MOUNTPOINT_PATH_MAX];

	uv_loop_t loop;
	uv_signal_t term, interrupt;
	struct tls_keeper node_keeper, client_keeper; /* certificates */
	struct rights_query rights_query;
	struct point_query point_query;
	struct probe *probe; /* NULL: no check is running */
	struct node *node;
	struct client *client;
	struct available *available; /* NULL: without read=available */
	struct mount *mount;
	struct client_req *root_lookup; /* unanswered request, or NULL */
	uint64_t root;                  /* the inode to mount */
	uint64_t at;                    /* the point of -o at=; 0: none, or not found yet */
	bool ready;                     /* the mount has answered */
	bool ending;
	bool waits_for_quorum; /* in the background */
	int status;            /* exit code */
};

static int print_error(const struct rfs_err *err, int status)
{
	text_print(stderr, "raftfs: %s\n", err->msg);
	return status;
}

/* ---- stopping ---- */

/* Stop the next of mount, client and node. When it has stopped, it calls this function again. */
static void stop_next(void *ctx)
{
	struct program *p = ctx;
	struct mount *mount = p->mount;
	struct available *available = p->available;
	struct client *client = p->client;
	struct node *node = p->node;

	if (mount != NULL) {
		p->mount = NULL;
		mount_stop(mount, stop_next, p);
	} else if (available != NULL) {
		p->available = NULL;
		available_stop(available, stop_next, p);
	} else if (client != NULL) {
		p->client = NULL;
		client_close(client, stop_next, p);
	} else if (node != NULL) {
		p->node = NULL;
		if (p->has_endpoint_file)
			embedded_remove_endpoint(&p->embedded);
		node_stop(node, stop_next, p);
	} else {
		tls_keeper_stop(&p->client_keeper);
		tls_keeper_stop(&p->node_keeper);
	}
}

/* Stop the mount, the client and the node. The first call decides the exit code. */
static void stop_program(struct program *p, int status)
{
	if (p->ending)
		return;
	p->ending = true;
	p->status = status;
	if (p->root_lookup != NULL)
		client_cancel(p->root_lookup);
	p->root_lookup = NULL;
	if (p->probe != NULL)
		probe_end(p->probe);
	p->probe = NULL;
	rights_query_cancel(&p->rights_query);
	point_query_cancel(&p->point_query);
	if (p->available != NULL)
		available_freeze(p->available);
	stop_next(p);
}

static void on_signal(uv_signal_t *s, int number)
{
	struct program *p = s->data;

	if (p->ending)
		return;
	log_info("received %s; unmounting %s", number == SIGTERM ? "SIGTERM" : "SIGINT",
	         p->mountpoint);
	stop_program(p, p->ready ? 0 : EXIT_MOUNT);
}

static void on_unmounted(void *ctx)
{
	struct program *p = ctx;

	if (!p->ending)
		log_info("%s was unmounted", p->mountpoint);
	stop_program(p, p->ready ? 0 : EXIT_MOUNT);
}

static void on_node_fatal(void *ctx, const struct rfs_err *err)
{
	struct program *p = ctx;

	log_error("the node of this raftfs has failed: %s; unmounting %s", err->msg, p->mountpoint);
	stop_program(p, 1);
}

static void on_session_lost(void *ctx, uint64_t session)
{
	struct program *p = ctx;

	log_warn("session %llu was ended by the cluster; the next change opens a new one",
	         (unsigned long long)session);
	if (p->mount != NULL)
		locks_lose_all(p->mount);
}

/* ---- a revoked certificate ---- */

#define REVOKED_ADVICE "To use the cluster again, this host needs a new certificate"

static bool is_revoked(const struct program *p)
{
	struct client_info info;

	client_get_info(p->client, &info);
	return info.is_revoked;
}

static void stop_because_revoked(struct program *p)
{
	struct client_info info;

	client_get_info(p->client, &info);
	text_print(stderr, "raftfs: %s; nothing is mounted. " REVOKED_ADVICE "\n", info.last_error);
	if (p->available != NULL)
		available_delete_copy(p->available);
	stop_program(p, EXIT_REFUSED);
}

static void on_revocation(void *ctx)
{
	struct program *p = ctx;
	struct client_info info;

	client_get_info(p->client, &info);
	if (info.is_revoked && !p->ready && !p->ending) {
		stop_because_revoked(p);
		return;
	}
	if (p->available != NULL)
		available_set_revoked(p->available, info.is_revoked);
	if (info.is_revoked)
		log_error("%s. All calls in %s now fail with EACCES%s. " REVOKED_ADVICE,
		          info.last_error, p->mountpoint,
		          p->available != NULL ? ", and no saved copy is kept" : "");
	else
		log_info("the cluster accepts this host's certificate again");
}

/* ---- starting ---- */

static void report_no_quorum(const struct program *p)
{
	const char *cluster = p->options.cluster;
	struct client_info info;

	client_get_info(p->client, &info);
	text_print(
	        stderr,
	        "raftfs: cluster %s did not answer within %g s: no quorum of its %zu nodes can be "
	        "reached%s%s\n",
	        p->config.name, (double)p->options.timeout_ms / 1000.0, info.n_nodes,
	        info.last_error[0] != '\0' ? "; " : "", info.last_error);
	if (p->options.id != 0)
		(void)fputs("raftfs: the node keeps running; the mount will work as soon as there "
		            "is a quorum\n",
		            stderr);
	else
		text_print(
		        stderr,
		        "raftfs: nothing is mounted; to see the nodes, run: raftctl%s%s status\n",
		        cluster != NULL ? " --cluster " : "", cluster != NULL ? cluster : "");
}

/* Report that all nodes that answer refuse this host, and stop. Waiting would not help. */
static void report_refusal(struct program *p)
{
	struct client_info info;

	client_get_info(p->client, &info);
	text_print(stderr,
	           "raftfs: cluster %s rejects this program, or is rejected by it: %s; nothing "
	           "is mounted\n",
	           p->config.name, info.last_error);
	stop_program(p, EXIT_REFUSED);
}

/* Report that this host may read nothing in the directory of subdir=, and stop. */
static void report_closed_subdir(struct program *p)
{
	char name[CERT_URI_MAX];

	cert_name_describe(tls_context_name(p->client_keeper.tls), name);
	text_print(stderr,
	           "raftfs: cannot mount -o subdir=%s: permission denied: the certificate (%s) "
	           "has no right to read there. An administrator can run: raftctl access grant "
	           "NAME read %s\n",
	           p->options.subdir, name, p->options.subdir);
	if (p->available != NULL)
		available_delete_copy(p->available);
	stop_program(p, EXIT_REFUSED);
}

/* Report that the path to mount cannot be looked up or is not a directory, and stop. */
static void report_bad_root(void *ctx, const struct fs_result *res)
{
	struct program *p = ctx;

	if (is_revoked(p)) {
		stop_because_revoked(p);
		return;
	}
	if (res->err == -EACCES && p->options.subdir != NULL && rights_can_limit(p->client)) {
		report_closed_subdir(p);
		return;
	}
	text_print(stderr, "raftfs: cannot mount %s%s: %s in cluster %s%s%s\n",
	           p->options.subdir != NULL ? "-o subdir=" : "/",
	           p->options.subdir != NULL ? p->options.subdir : "",
	           res->err != 0 ? rfs_strerror(res->err) : "not a directory", p->config.name,
	           p->at != 0 ? " at " : "", p->at != 0 ? p->options.at : "");
	stop_program(p, EXIT_MOUNT);
}

static void on_probe(void *ctx, int result);
static void on_root_found(void *ctx, const struct fs_result *res);
static void start_root_lookup(struct program *p);

static int start_probe(struct program *p)
{
	struct rfs_err err = {0};

	p->probe = probe_start(&p->loop, p->mountpoint, on_probe, p, &err);
	return p->probe != NULL ? 0 : print_error(&err, EXIT_MOUNT);
}

static void on_point_found(void *ctx, const struct past_point *point, const struct rfs_err *why)
{
	struct program *p = ctx;

	if (point != NULL) {
		if (point->kind == PAST_PENDING)
			log_warn(
			        "-o at=%s is the present tree, which the history may not keep: "
			        "after the next change of a busy file, calls can fail with ESTALE. "
			        "To keep it, run 'raftctl snapshot create NAME', and mount NAME",
			        p->options.at);
		p->at = point->stamp.index;
		start_root_lookup(p);
	} else if (why->msg[0] != '\0') {
		text_print(stderr, "raftfs: cannot mount -o at=%s: %s\n", p->options.at, why->msg);
		stop_program(p, EXIT_MOUNT);
	} else {
		on_root_found(p, &(struct fs_result){.err = why->code});
	}
}

/* Find the directory to mount: the cluster's root, or that of -o subdir=. This happens before
 * mounting, because a mount whose cluster does not answer blocks every process that uses it. At
 * boot it would also delay local file systems, because systemd does not know yet that it needs a
 * network. */
static void start_root_lookup(struct program *p)
{
	const char *key = p->options.subdir != NULL ? p->options.subdir : "";
	const struct fs_op op = {.kind = FS_OP_RESOLVE, .path = fs_str_of(key), .at = p->at};

	if (p->options.at != NULL && p->at == 0) {
		point_query_start(&p->point_query);
		return;
	}
	p->root_lookup = client_submit(p->client, &op, p->options.timeout_ms, on_root_found, p);
}

/* The cluster did not answer in time. Without --id, raftfs ends. With --id, it reports the problem
 * once and continues, because other nodes may start later and need this one for a quorum. */
static void handle_no_quorum(struct program *p)
{
	if (!p->waits_for_quorum)
		report_no_quorum(p);
	if (p->options.id == 0) {
		stop_program(p, EXIT_NO_QUORUM);
		return;
	}
	if (!p->waits_for_quorum && !daemon_detach(EXIT_NO_QUORUM, p->options.logfile))
		stop_program(p, EXIT_MOUNT);
	else if (p->mount == NULL)
		start_root_lookup(p);
	else if (start_probe(p) != 0)
		stop_program(p, EXIT_MOUNT);
	p->waits_for_quorum = true;
}

/* With read=available, raftfs mounts before it knows whether the nodes accept this host. */
static bool is_refused_after_mounting(const struct program *p)
{
	struct client_info info;

	client_get_info(p->client, &info);
	return p->available != NULL && p->options.id == 0 && info.refused != 0;
}

static void become_ready(struct program *p)
{
	p->ready = true;
	mount_report(p->client, p->mountpoint, p->available);
	service_manager_notify("READY=1");
	log_set_level(p->options.level);
	if (p->waits_for_quorum || daemon_detach(0, p->options.logfile))
		log_info("cluster %s%s%s%s%s is mounted at %s", p->config.name,
		         p->options.subdir != NULL ? ", subtree " : "",
		         p->options.subdir != NULL ? p->options.subdir : "",
		         p->at != 0 ? ", point " : "", p->at != 0 ? p->options.at : "",
		         p->mountpoint);
	else
		stop_program(p, EXIT_MOUNT);
}

/* A host without any right still gets its mount, because it often joins before it gets rights. */
static void on_rights_at_start(void *ctx, const struct own_rights *rights)
{
	struct program *p = ctx;
	const char *subdir = p->options.subdir != NULL ? p->options.subdir : "";
	char name[CERT_URI_MAX];

	if (rights != NULL && !rights_allow_reading_in(rights, fs_str_of(subdir))) {
		if (subdir[strspn(subdir, "/")] != '\0') {
			report_closed_subdir(p);
			return;
		}
		cert_name_describe(tls_context_name(p->client_keeper.tls), name);
		log_warn("%s is empty, because the certificate (%s) has no right in any directory. "
		         "To give it one, run 'raftctl group add' or 'raftctl access grant'",
		         p->mountpoint, name);
	}
	become_ready(p);
}

/* The protocol version is unknown if no node has answered, so a host that is alone does not wait. */
static void check_rights_at_start(struct program *p)
{
	if (!rights_can_limit(p->client) || client_protocol_version(p->client) < FS_VERSION_0_2) {
		become_ready(p);
		return;
	}
	p->rights_query =
	        (struct rights_query){p->client, RIGHTS_QUERY_MS, on_rights_at_start, .ctx = p};
	rights_query_start(&p->rights_query);
}

static void on_probe(void *ctx, int result)
{
	struct program *p = ctx;

	p->probe = NULL;
	if (is_revoked(p)) {
		stop_because_revoked(p);
		return;
	}
	if (is_refused_after_mounting(p)) {
		report_refusal(p);
		return;
	}
	if (result == -ETIMEDOUT && p->available != NULL) { /* the mount is not stale yet */
		if (start_probe(p) != 0)
			stop_program(p, EXIT_MOUNT);
		return;
	}
	if (result == -ETIMEDOUT) {
		handle_no_quorum(p);
		return;
	}
	if (result != 0) {
		text_print(stderr, "raftfs: the mount at %s does not answer: %s\n", p->mountpoint,
		           rfs_strerror(result));
		stop_program(p, EXIT_MOUNT);
		return;
	}
	check_rights_at_start(p);
}

static int convert_node_error(int rc)
{
	switch (rc) {
	case RFS_ECONFIG: return EXIT_USAGE;
	case RFS_EIDENTITY:
	case -EBUSY:
	case -EACCES:
	case -EPERM: return EXIT_REFUSED;
	default: return EXIT_MOUNT;
	}
}

/* Without its own certificate, the client uses the certificate of the node in this process. */
static int load_client_certificate(const struct program *p, struct tls_context **tls,
                                   struct rfs_err *err)
{
	if (p->options.id != 0 && p->config.tls.client_cert[0] == '\0')
		return config_tls_node(&p->config, p->options.id, tls, err);
	return config_tls_client(&p->config, tls, err);
}

static int load_certificates(struct program *p)
{
	struct tls_context *node = NULL, *client = NULL;
	struct rfs_err err = {0};
	int rc = 0;

	if (p->options.id != 0)
		rc = config_tls_node(&p->config, p->options.id, &node, &err);
	if (rc == 0)
		rc = load_client_certificate(p, &client, &err);
	if (rc != 0) {
		tls_context_free(node);
		return print_error(&err, EXIT_USAGE);
	}
	rc = tls_keeper_start(&p->node_keeper, &p->loop, node);
	if (rc == 0)
		rc = tls_keeper_start(&p->client_keeper, &p->loop, client);
	else
		tls_context_free(client);
	if (rc == 0)
		return 0;
	(void)rfs_err_set(&err, rc, "cannot watch for SIGHUP: %s", rfs_strerror(rc));
	return print_error(&err, EXIT_MOUNT);
}

/* Start the node of --id, or the embedded node. Returns 0 or an exit code. */
static int start_node(struct program *p)
{
	const struct node_opts opts = {
	        .config = &p->config,
	        .id = p->is_embedded ? p->config.nodes[0].id : p->options.id,
	        .tls = p->node_keeper.tls,
	        .on_fatal = on_node_fatal,
	        .ctx = p,
	};
	struct rfs_err err = {0};
	int rc;

	if (opts.id == 0)
		return 0;
	rc = node_start(&p->node, &p->loop, &opts, &err);
	if (rc == -EBUSY && p->is_embedded) {
		rc = embedded_read_endpoint(&p->embedded, &p->config, &err);
		if (rc == 0)
			log_info("using the node that runs in another raftfs process of this user");
		return rc == 0 ? 0 : print_error(&err, EXIT_MOUNT);
	}
	if (rc != 0)
		return print_error(&err, convert_node_error(rc));
	if (!p->is_embedded)
		return 0;
	p->config.nodes[0].port = node_port(p->node);
	rc = embedded_write_endpoint(&p->embedded, p->config.nodes[0].port, &err);
	p->has_endpoint_file = rc == 0;
	return rc == 0 ? 0 : print_error(&err, EXIT_MOUNT);
}

static void on_available_change(void *ctx)
{
	struct program *p = ctx;

	mount_update_available(p->mount);
	mount_report(p->client, p->mountpoint, p->available);
}

static int start_available(struct program *p, const struct client_opts *client_opts)
{
	const struct available_settings settings = {
	        .options = &p->options,
	        .client = p->client,
	        .client_opts = client_opts,
	        .mountpoint = p->mountpoint,
	        .on_change = on_available_change,
	        .on_bad_subdir = report_bad_root,
	        .ctx = p,
	};
	struct rfs_err err = {0};

	if (available_start(&p->available, &p->loop, &settings, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	return 0;
}

/* Returns 0 or an exit code. */
static int start_client(struct program *p)
{
	struct client_opts opts = {
	        .n_nodes = p->config.n_nodes,
	        .session_timeout_ms = p->config.session_timeout_ms,
	        .tls = p->client_keeper.tls,
	        .tls_dir = p->config.tls.managed,
	        .owner = p->config.owner,
	        .read_local = p->options.read == READ_LOCAL,
	        .cache_bytes = p->options.cache_bytes,
	        /* If every node refuses raftfs before it has mounted, it ends, except with --id. */
	        .fails_refused = p->options.id == 0,
	        .on_session_lost = on_session_lost,
	        .on_revocation = on_revocation,
	        .ctx = p,
	};

	memcpy(opts.nodes, p->config.nodes, sizeof(opts.nodes));
	(void)snprintf(opts.cluster, sizeof(opts.cluster), "%s", p->config.name);
	p->client = client_new(&p->loop, &opts);
	p->point_query = (struct point_query){p->client, p->options.timeout_ms,
	                                      .done = on_point_found, .ctx = p};
	if (p->options.at != NULL) /* options_parse() has checked the text */
		(void)when_parse(fs_str_of(p->options.at), (int64_t)clock_real_ns(),
		                 &p->point_query.when);
	return p->options.read == READ_AVAILABLE ? start_available(p, &opts) : 0;
}

static int start_mount(struct program *p)
{
	const struct mount_settings settings = {
	        .options = &p->options,
	        .mountpoint = p->mountpoint,
	        .cluster = p->config.name,
	        .root = p->root,
	        .at = p->at,
	        .available = p->available,
	        .on_ended = on_unmounted,
	        .ctx = p,
	};
	struct rfs_err err = {0};

	/* From now on, keep trying even if the cluster refuses this host. The mount works again
	 * when somebody has corrected the configuration. */
	client_set_fails_refused(p->client, false);
	if (mount_start(&p->mount, &p->loop, p->client, &settings, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	mountpoint_is_mounted();
	return start_probe(p);
}

/* raftfs does not create the directory of subdir=, because that would hide a misspelt name. */
static void on_root_found(void *ctx, const struct fs_result *res)
{
	struct program *p = ctx;
	int status;

	p->root_lookup = NULL;
	if (res->err == RFS_ENOQUORUM) {
		handle_no_quorum(p);
		return;
	}
	if (res->err == RFS_EIDENTITY || res->err == RFS_EVERSION) {
		report_refusal(p);
		return;
	}
	if (res->err != 0 || !res->has_attr || !S_ISDIR(res->attr.mode)) {
		report_bad_root(p, res);
		return;
	}
	p->root = res->attr.ino;
	status = start_mount(p);
	if (status != 0)
		stop_program(p, status);
}

/* The signal handles stay open until the process ends. If they were closed earlier, a second signal
 * would end the process before it has shut down cleanly. */
static void start_signals(struct program *p)
{
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN); /* a write beyond `ulimit -f` fails, raftfs continues */
	(void)signal(SIGHUP, SIG_IGN);  /* the terminal may close */
	(void)uv_signal_init(&p->loop, &p->term);
	(void)uv_signal_init(&p->loop, &p->interrupt);
	p->term.data = p->interrupt.data = p;
	(void)uv_signal_start(&p->term, on_signal, SIGTERM);
	(void)uv_signal_start(&p->interrupt, on_signal, SIGINT);
	uv_unref((uv_handle_t *)&p->term);
	uv_unref((uv_handle_t *)&p->interrupt);
}

static int run_loop(struct program *p)
{
	struct rfs_err err = {0};
	int status, rc = uv_loop_init(&p->loop);

	if (rc != 0) {
		(void)rfs_err_set(&err, rc, "cannot start the event loop: %s", rfs_strerror(rc));
		return print_error(&err, EXIT_MOUNT);
	}
	start_signals(p);
	status = load_certificates(p);
	if (status == 0)
		status = start_node(p);
	if (status == 0)
		status = start_client(p);
	if (status == 0 && is_revoked(p)) {
		stop_because_revoked(p);
	} else if (status == 0) {
		/* Do not wait for a quorum with read=available, or if this process runs a node and
		 * has no subdir= or at= to look up. */
		if (p->available != NULL ||
		    (p->node != NULL && p->options.subdir == NULL && p->options.at == NULL))
			status = start_mount(p);
		else
			start_root_lookup(p);
	}
	if (status != 0)
		stop_program(p, status);
	(void)uv_run(&p->loop, UV_RUN_DEFAULT);
	return p->status;
}

/* The root directory of a new cluster belongs to root. Show it as owned by the user, so that an
 * ordinary user can write to the embedded node. */
static void show_user_as_owner(struct view *v)
{
	if (geteuid() == 0 || v->has_uid)
		return;
	v->has_uid = true;
	v->uid = geteuid();
}

/* Load the cluster file. If there is none, configure the embedded node (embedded.h) instead.
 * Returns 0 or an exit code. */
static int find_cluster(struct program *p)
{
	const struct config_tls_given given = {p->options.tls_ca, p->options.tls_cert,
	                                       p->options.tls_key};
	char path[CONFIG_PATH_MAX];
	struct rfs_err err = {0};
	int rc = config_find(p->options.cluster, path, &err);

	if (rc == -ENOENT && p->options.cluster == NULL && p->options.id == 0) {
		p->is_embedded = true;
		show_user_as_owner(&p->options.view);
		rc = embedded_config(&p->embedded, &p->config, &err);
		return rc == 0 ? 0 : print_error(&err, EXIT_USAGE);
	}
	if (rc == 0)
		rc = config_load(&p->config, path, &err);
	if (rc == 0)
		rc = config_tls_override(&p->config, &given, &err);
	if (rc == 0 && p->options.id != 0 && config_node_by_id(&p->config, p->options.id) == NULL)
		rc = rfs_err_set(&err, RFS_ECONFIG, "%s: no node has the id %llu", path,
		                 (unsigned long long)p->options.id);
	return rc == 0 ? 0 : print_error(&err, EXIT_USAGE);
}

static int prepare_mount(struct program *p)
{
	struct rfs_err err = {0};
	const char *namespace = p->options.mount_namespace;
	int status;

	if (namespace != NULL && kernel_mount_enter_namespace(namespace, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	status = find_cluster(p);
	if (status != 0)
		return status;
	if (p->config.core_dumps)
		inherited_allow_core_dumps();
	if (mountpoint_prepare(p->options.mountpoint, p->mountpoint, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	if (p->options.fake)
		return 0;
	if (!p->options.foreground && daemon_fork(&err) != 0)
		return print_error(&err, EXIT_MOUNT);
	/* Until the log file is open, the log goes to the user's terminal: show only problems. */
	log_set_level(p->options.foreground || p->options.level_given ? p->options.level
	                                                              : LOG_LEVEL_WARN);
	return 0;
}

static int mount_program(struct program *p)
{
	int status = prepare_mount(p);

	if (p->options.fake)
		return status;
	if (status == 0)
		status = run_loop(p);
	if (!p->ready || status != 0)
		daemon_fail(status);
	return status;
}

/* --check: load the same files as a running mount does after SIGHUP. Returns an exit code. */
static int check_configuration(struct program *p)
{
	struct tls_context *tls = NULL;
	struct rfs_err err = {0};
	int status = find_cluster(p);

	if (status == 0 && load_client_certificate(p, &tls, &err) != 0)
		status = print_error(&err, EXIT_USAGE);
	tls_context_free(tls);
	return status;
}

static bool was_started_as(const char *path, const char *name)
{
	const char *slash = strrchr(path, '/');

	return strcmp(slash != NULL ? slash + 1 : path, name) == 0;
}

int main(int argc, char **argv)
{
	static struct program p = {.root = FS_ROOT_INO};
	bool is_helper = argc > 0 && was_started_as(argv[0], "mount.raftfs");
	struct rfs_err err = {0};
	int status = 0;

	if (argc > 0 && was_started_as(argv[0], NOTIFIER_NAME))
		return notifier_main(argc, argv);
	inherited_prepare();
	log_set_name("raftfs");
	if ((is_helper ? options_parse_helper : options_parse)(&p.options, argc, argv,
	                                                       geteuid() == 0, &err) != 0) {
		status = print_error(&err, EXIT_USAGE);
		(void)fputs("Try 'raftfs --help'.\n", stderr);
	} else if (p.options.help) {
		(void)fputs(options_help, stdout);
	} else if (p.options.version) {
		(void)puts("raftfs " RAFTFS_VERSION);
	} else if (p.options.check) {
		status = check_configuration(&p);
	} else {
		status = mount_program(&p);
	}
	options_free(&p.options);
	return status;
}
