/* Starts and stops the parts of raftfs, and handles their events. */
#include "program.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "../../src/base/shell_line.h"
#include "own_cluster.h"
#include "service.h"
#include "../available/available.h"
#include "../core/ops/session_end.h"
#include "../core/caches/going_back.h"
#include "../core/requests/waiting_calls.h"
#include "../daemon.h"
#include "../kernel_mount.h"
#include "../probe.h"
#include "../../src/base/clock.h"
#include "../../src/base/log.h"
#include "../../src/base/text.h"
#include "../../src/client/handover.h"
#include "../../src/client/uv/client_uv.h"
#include "../../src/node/node.h"

int print_error(const struct rfs_err *err, int status)
{
	text_print(stderr, "raftfs: %s\n", err->msg);
	return status;
}

/* ---- stopping ---- */

/* Stop the first part that is still running, in this order: mount, read=available, client, node. Each part calls this
 * function again when it has stopped. */
static void stop_next(void *ctx)
{
	struct program *p = ctx;
	struct mount *mount = p->mount;
	struct available *available = p->available;
	struct client *client = p->client;
	struct node *node = p->node;

	/* If the node is being stopped for a handover, wait: on_node_released() calls this function again. */
	if (p->on_node_stopped != NULL)
		return;
	/* After the unmount, the kernel can reuse the device number for another mount. The name of the handover socket
	 * contains that number, so stop listening first. Otherwise a handover or a remount of that other mount could
	 * connect to this process. */
	if (uv_is_active((uv_handle_t *)&p->listener)) {
		(void)uv_poll_stop(&p->listener);
		(void)shutdown(p->listener_fd, SHUT_RDWR);
	}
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
		embedded_stop_publishing(&p->embedded);
		if (p->is_embedded)
			(void)unlink(p->embedded.endpoint_file);
		node_stop(node, stop_next, p);
	} else {
		tls_keeper_stop(&p->client_keeper);
		tls_keeper_stop(&p->node_keeper);
	}
}

void program_stop(struct program *p, int status)
{
	if (p->ending)
		return;
	p->ending = true;
	p->status = status;
	/* Discard the descriptors that are stored for a restart, but only if this process has served the mount. After a
	 * failed handover, they still belong to the old process. */
	if (p->ready)
		service_discard();
	client_cancel_and_clear(&p->request);
	if (p->probe != NULL)
		probe_end(p->probe);
	p->probe = NULL;
	rights_query_cancel(&p->rights_query);
	rights_follower_stop(&p->rights_follower);
	if (p->available != NULL)
		available_freeze(p->available);
	stop_next(p);
}

static void on_node_released(void *ctx)
{
	struct program *p = ctx;
	void (*stopped)(void *ctx) = p->on_node_stopped;

	p->on_node_stopped = NULL;
	if (p->ending)
		stop_next(p);
	else
		stopped(p->node_stopped_ctx);
}

void program_stop_node(struct program *p, void (*stopped)(void *ctx), void *ctx)
{
	struct node *node = p->node;

	if (node == NULL) {
		stopped(ctx);
		return;
	}
	p->node = NULL;
	embedded_stop_publishing(&p->embedded);
	p->on_node_stopped = stopped;
	p->node_stopped_ctx = ctx;
	node_stop(node, on_node_released, p);
}

static void on_signal(uv_signal_t *s, int number)
{
	struct program *p = s->data;

	if (p->ending || p->takes_signal(p, number))
		return;
	log_info("received SIG%s; unmounting %s", sigabbrev_np(number), p->mountpoint);
	program_stop(p, p->ready ? 0 : EXIT_MOUNT);
}

static void catch_signal(struct program *p, uv_signal_t *handle, int number)
{
	(void)uv_signal_init(&p->loop, handle);
	handle->data = p;
	(void)uv_signal_start(handle, on_signal, number);
	uv_unref((uv_handle_t *)handle);
}

/* The signal handles stay open until the process exits. If they were closed earlier, a second signal would kill the
 * process before it has shut down cleanly. */
void program_stop_on_signals(struct program *p)
{
	catch_signal(p, &p->term, SIGTERM);
	catch_signal(p, &p->interrupt, SIGINT);
	if (service_can_store())
		catch_signal(p, &p->restart, SIGUSR1);
}

static void on_unmounted(void *ctx)
{
	struct program *p = ctx;

	if (!p->ending)
		log_info("%s was unmounted", p->mountpoint);
	program_stop(p, p->ready ? 0 : EXIT_MOUNT);
}

static void on_node_fatal(void *ctx, const struct rfs_err *err)
{
	struct program *p = ctx;

	log_error("the node in this raftfs process failed: %s; unmounting %s", err->msg,
	          p->mountpoint);
	program_stop(p, 1);
}

static void on_session_lost(void *ctx, uint64_t session)
{
	struct program *p = ctx;

	(void)session; /* the client has logged the reason */
	if (p->mount != NULL)
		session_end_note_lost(p->mount);
}

static void on_session_resumed(void *ctx, struct reader locks)
{
	struct program *p = ctx;

	if (p->mount != NULL)
		session_end_note_resumed(p->mount, locks);
}

static void on_went_back(void *ctx, uint64_t index)
{
	struct program *p = ctx;

	log_warn("the cluster was rolled back to an older state, and lost changes that this mount "
	         "has seen; it is now at log index %llu. The mount drops its cache and its saved "
	         "copy, and open files fail with ESTALE",
	         ull(index));
	if (p->mount != NULL)
		going_back_begin(p->mount, index);
	if (p->available != NULL)
		available_go_back(p->available);
}

/* ---- a revoked certificate ---- */

#define REVOKED_ADVICE                                                                             \
	"To use the cluster again, this host needs a new certificate: run 'raftctl doctor' for "   \
	"the steps"

static bool is_revoked(const struct program *p)
{
	struct client_info info;

	client_get_info(p->client, &info);
	return info.is_revoked;
}

bool program_stop_if_revoked(struct program *p)
{
	struct client_info info;

	client_get_info(p->client, &info);
	if (!info.is_revoked || program_is_unattended(p))
		return false;
	text_print(stderr, "raftfs: %s; nothing is mounted. " REVOKED_ADVICE "\n", info.last_error);
	if (p->available != NULL)
		available_delete_copy(p->available);
	program_stop(p, EXIT_REFUSED);
	return true;
}

static void on_revocation(void *ctx)
{
	struct program *p = ctx;
	struct client_info info;

	client_get_info(p->client, &info);
	if (info.is_revoked && !p->ready && !program_is_unattended(p)) {
		if (!p->ending)
			(void)program_stop_if_revoked(p);
		return;
	}
	if (p->available != NULL)
		available_set_revoked(p->available, info.is_revoked);
	if (info.is_revoked)
		log_error("%s. All system calls in %s now fail with EACCES%s. " REVOKED_ADVICE,
		          info.last_error, p->mountpoint,
		          p->available != NULL ? ", and no saved copy is kept" : "");
	else
		log_info("the cluster accepts this host's certificate again");
}

/* ---- starting ---- */

int program_parse_arguments(struct program *p, int argc, char **argv, struct rfs_err *err)
{
	const bool is_helper = argc > 0 && strcmp(basename(argv[0]), "mount.raftfs") == 0;

	buf_clear(&p->args);
	for (int i = 0; i < argc; i++)
		buf_put(&p->args, argv[i], strlen(argv[i]) + 1);
	return (is_helper ? options_parse_helper : options_parse)(&p->options, argc, argv,
	                                                          geteuid() == 0, err);
}

bool program_is_unattended(const struct program *p)
{
	return p->options.source != NULL || service_runs_this_process();
}

static void adapt_options(struct mount_options *o, const struct saved_mount *saved)
{
	uint64_t flags;

	/* The options may say ro although the mount was remounted with rw. */
	if (!o->notify && kernel_mount_read_flags((int)saved->mount_id, &flags) &&
	    (flags & MS_RDONLY) == 0)
		options_ignore_read_mode(o);
	/* A mount that began with read=local has no cache lease, and cannot get one. */
	if (options_ignore_read_local(o) && !saved_mount_has_lease(saved))
		o->cache_bytes = 0;
}

int program_adapt_options(struct program *p, const struct saved_mount *saved, struct rfs_err *err)
{
	struct mount_options trial = p->options;

	trial.saved = NULL; /* adapt_options() may free it */
	adapt_options(&trial, saved);
	if (saved_mount_check_options(saved, &trial, p->config.name, err) != 0)
		return err->code;
	adapt_options(&p->options, saved);
	return 0;
}

/* Until mount(8) has returned, it can report a mistake in its options to the user. */
void program_fail_start(struct program *p, int status)
{
	const bool fails_mount_8 = !service_runs_this_process() && status == EXIT_MOUNT;
	/* An inherited mount stays, because programs are using it. */
	const bool stays_mounted = program_is_unattended(p) || p->inherited != NULL;

	if (!stays_mounted || (fails_mount_8 && !p->has_announced))
		program_stop(p, status);
	else
		program_become_ready(p);
}

void program_report_closed_subdir(struct program *p)
{
	char name[CERT_URI_MAX];

	cert_name_describe(tls_context_name(p->client_keeper.tls), name);
	text_print(stderr,
	           "raftfs: cannot mount -o subdir=%s: permission denied: the certificate (%s) has "
	           "no read access there.\n"
	           "An administrator can run:\n"
	           "  %s\n",
	           p->options.subdir, name,
	           SHELL_LINE("raftctl", "access", "grant", "NAME", "read",
	                      shell_key(p->options.subdir).text)
	                   .text);
	if (p->available != NULL)
		available_delete_copy(p->available);
	program_fail_start(p, EXIT_REFUSED);
}

void program_report_bad_root(struct program *p, const struct fs_result *res)
{
	if (program_stop_if_revoked(p))
		return;
	if (is_revoked(p)) { /* on_revocation() has logged that */
		program_fail_start(p, EXIT_REFUSED);
		return;
	}
	if (res->err == -EACCES && p->options.subdir != NULL && rights_can_limit(p->client)) {
		program_report_closed_subdir(p);
		return;
	}
	text_print(stderr, "raftfs: cannot mount %s%s: %s in cluster %s%s%s\n",
	           p->options.subdir != NULL ? "-o subdir=" : "/",
	           p->options.subdir != NULL ? p->options.subdir : "",
	           res->err != 0 ? rfs_strerror(res->err) : "not a directory", p->config.name,
	           p->at != 0 ? " at " : "", p->at != 0 ? p->options.at : "");
	program_fail_start(p, EXIT_MOUNT);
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
int program_load_client_certificate(const struct program *p, struct tls_context **tls,
                                    struct rfs_err *err)
{
	if (p->options.id != 0 && p->config.tls.client_cert[0] == '\0')
		return config_tls_node(&p->config, p->options.id, tls, err);
	return config_tls_client(&p->config, tls, err);
}

int program_load_certificates(struct program *p)
{
	struct tls_context *node = NULL, *client = NULL;
	struct rfs_err err = {0};
	int rc = 0;

	if (p->options.id != 0)
		rc = config_tls_node(&p->config, p->options.id, &node, &err);
	if (rc == 0)
		rc = program_load_client_certificate(p, &client, &err);
	if (rc != 0) {
		tls_context_free(node);
		return print_error(&err, EXIT_USAGE);
	}
	tls_keeper_start(&p->node_keeper, &p->loop, node);
	tls_keeper_start(&p->client_keeper, &p->loop, client);
	return 0;
}

int program_start_node(struct program *p)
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
	p->runs_node = true;
	if (!p->is_embedded)
		return 0;
	p->config.nodes[0].port = node_port(p->node);
	rc = embedded_publish(&p->embedded, &p->loop, p->config.nodes[0].port, &err);
	return rc == 0 ? 0 : print_error(&err, EXIT_MOUNT);
}

static unsigned put_waiting_programs(void *ctx, struct buf *programs)
{
	const struct program *p = ctx;

	return p->mount != NULL ? waiting_calls_put_programs(p->mount, programs) : 0;
}

/* Give the client a description of this mount. The client sends it to the nodes, so that `raftctl status` can list the
 * mount. */
static void report_mount(const struct program *p)
{
	static uint64_t run;
	struct wire_mount m = {.version = RAFTFS_VERSION};
	const size_t size = sizeof(m.mount_point);

	if (run == 0)
		run = clock_random_u64();
	m.run = run;
	(void)gethostname(m.hostname, sizeof(m.hostname) - 1);
	if ((size_t)snprintf(m.mount_point, size, "%s", p->mountpoint) >= size)
		memcpy(m.mount_point + size - sizeof("..."), "...", sizeof("..."));
	if (p->available != NULL) {
		m.state = available_state(p->available).stale ? WIRE_MOUNT_STALE : WIRE_MOUNT_OK;
		m.fallback = available_state(p->available).has_copy ? WIRE_FALLBACK_COPY
		                                                    : WIRE_FALLBACK_NODE;
	}
	client_set_mount(p->client, &m);
}

static void on_available_change(void *ctx)
{
	struct program *p = ctx;

	/* During a handover, this can be called before the new process has received the mount. */
	if (p->mount == NULL)
		return;
	mount_update_available(p->mount);
	report_mount(p);
}

static int start_available(struct program *p, const struct client_opts *client_opts)
{
	const struct available_settings settings = {
	        .options = &p->options,
	        .client = p->client,
	        .client_opts = client_opts,
	        .mountpoint = p->mountpoint,
	        .own_id = p->options.id != 0 ? p->options.id : p->config.own_id,
	        .is_inherited = p->inherited != NULL,
	        .on_change = on_available_change,
	        .ctx = p,
	};
	struct rfs_err err = {0};

	if (available_start(&p->available, &p->loop, &settings, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	return 0;
}

int program_start_client(struct program *p)
{
	struct client_opts opts = {
	        .n_nodes = p->config.n_nodes,
	        .session_timeout_ms = p->config.session_timeout_ms,
	        .tls = p->client_keeper.tls,
	        .tls_dir = p->config.tls.managed,
	        .cluster_file = p->config.path,
	        .owner = p->config.owner,
	        .read_local = p->options.read == READ_LOCAL,
	        .cache_bytes = p->options.cache_bytes,
	        .timeouts = p->options.has_timeout ? TIMEOUTS_SKIP_LONG_ENTRIES
	                                           : TIMEOUTS_COUNT_SILENCE,
	        .gathers = true,
	        .prefetches = true,
	        /* If every node refuses this host before it has mounted, raftfs exits. It keeps trying if it
	         * runs a node itself (--id), or continues an existing mount. */
	        .fails_refused = p->options.id == 0 && p->inherited == NULL,
	        .keeps_lapsed_cache = p->options.read == READ_AVAILABLE,
	        .on_session_lost = on_session_lost,
	        .on_session_resumed = on_session_resumed,
	        .on_went_back = on_went_back,
	        .on_revocation = on_revocation,
	        .ctx = p,
	};

	memcpy(opts.nodes, p->config.nodes, sizeof(opts.nodes));
	(void)snprintf(opts.cluster, sizeof(opts.cluster), "%s", p->config.name);
	p->client = client_new(&p->loop, &opts);
	client_await_session(p->client, p->inherited != NULL);
	if (p->options.read == READ_AVAILABLE && start_available(p, &opts) != 0)
		return EXIT_MOUNT;
	/* The client may have found the revocation on disk. */
	if (program_is_unattended(p) && is_revoked(p))
		on_revocation(p);
	return 0;
}

struct mount_settings program_mount_settings(struct program *p)
{
	return (struct mount_settings){
	        .options = &p->options,
	        .mountpoint = p->mountpoint,
	        .cluster = p->config.name,
	        .root = p->root,
	        .at = p->at,
	        .available = p->available,
	        .on_ended = on_unmounted,
	        .ctx = p,
	};
}

int program_adopt_mount(struct program *p, int device, const struct saved_mount *saved,
                        struct rfs_err *err)
{
	struct mount_settings settings;

	p->root = saved->root != 0 ? saved->root : FS_ROOT_INO;
	p->at = saved->at;
	settings = program_mount_settings(p);
	return mount_adopt(&p->mount, &p->loop, p->client, &settings, device, saved, err);
}

void program_begin_serving(struct program *p)
{
	if (p->ready)
		return;
	p->ready = true;
	rights_follower_start(&p->rights_follower, p->client);
	client_on_waiting_calls(p->client, put_waiting_programs, p);
	report_mount(p);
	service_begin_serving(&(struct guardian_owner){&p->loop, p->mountpoint, &p->args},
	                      p->mount);
}

void program_become_ready(struct program *p)
{
	if (p->has_announced)
		return;
	p->has_announced = true;
	program_begin_serving(p);
	service_announce(p->inherited != NULL);
	log_set_level(p->options.level);
	/* daemon_detach() fails if the user has interrupted the command that started raftfs. A new mount is then
	 * unmounted. An inherited mount stays, because programs are using it. */
	if (p->waits_for_quorum || daemon_detach(0, p->options.logfile) || p->inherited != NULL)
		log_info("cluster %s%s%s%s%s is mounted at %s", p->config.name,
		         p->options.subdir != NULL ? ", subtree " : "",
		         p->options.subdir != NULL ? p->options.subdir : "",
		         p->at != 0 ? ", point " : "", p->at != 0 ? p->options.at : "",
		         p->mountpoint);
	else
		program_stop(p, EXIT_MOUNT);
}

/* The root directory of a new cluster belongs to root. In the user's own cluster, show it as the user's, so that the
 * kernel lets the user write. This grants nothing that -o uid= does not. With the embedded node, all files are shown
 * as the user's. */
void program_show_user_as_owner(struct program *p)
{
	struct view *v = &p->options.view;

	if (geteuid() == 0 || v->has_uid)
		return;
	if (p->is_embedded) {
		v->has_uid = true;
		v->uid = geteuid();
	} else if (own_cluster_exists(&p->config)) {
		v->root_uid = geteuid();
	}
}
