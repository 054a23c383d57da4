/* Finds the directory to mount, mounts it, and checks that the mount responds.
 *
 * A raftfs that a user has typed asks the cluster first, so that it can fail without having mounted anything. In the
 * cases of mounts_without_quorum(), raftfs mounts first, and then waits for a limited time before it reports success. */
#include "first_mount.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include "../../src/base/shell_line.h"
#include "own_cluster.h"
#include "predecessor.h"
#include "service.h"
#include "../available/available.h"
#include "../core/dot_raft/past_choice.h"
#include "../daemon.h"
#include "../probe.h"
#include "../../src/base/clock.h"
#include "../../src/base/log.h"
#include "../../src/base/minmax.h"
#include "../../src/base/text.h"
#include "../../src/model/etcd.h"

/* At startup, raftfs waits at most this long to learn what the access rules allow this host to do. */
#define RIGHTS_QUERY_MS 1000u
#define WAIT_NOTICE_MS  1000u
/* The longest wait for a quorum after mounting. It must stay below TimeoutStartSec= of raftfs@.service. */
#define QUORUM_WAIT_MS  20000u
#define QUORUM_CHECK_MS 20u

/* If no node can be reached, print why raftfs is waiting. raftfs keeps waiting, because the nodes may be starting. */
static void on_wait_notice(uv_timer_t *timer)
{
	const struct program *p = timer->data;
	const char *cluster = p->options.cluster;
	struct client_info info;

	if (p->request == NULL)
		return;
	client_get_info(p->client, &info);
	for (size_t i = 0; i < info.n_nodes; i++)
		if (info.node_up[i])
			return;
	text_print(stderr, "raftfs: no node of cluster %s has responded yet; waiting up to %g s\n",
	           p->config.name, (double)p->options.timeout_ms / 1000.0);
	if (!p->is_embedded && own_cluster_can_start(&p->config))
		text_print(stderr, "raftfs: if the nodes are not running, start them:\n  %s\n",
		           SHELL_LINE("raftctl", "cluster", "start", "-d",
		                      cluster != NULL ? "--cluster" : NULL, cluster)
		                   .text);
}

/* The timer does not keep the loop running, so program_stop() need not close it. */
static void start_wait_notice(struct program *p)
{
	const uint64_t half_ms = p->options.timeout_ms / 2;

	(void)uv_timer_init(&p->loop, &p->wait_notice);
	p->wait_notice.data = p;
	uv_unref((uv_handle_t *)&p->wait_notice);
	(void)uv_timer_start(&p->wait_notice, on_wait_notice,
	                     half_ms < WAIT_NOTICE_MS ? half_ms : WAIT_NOTICE_MS, 0);
}

static void report_no_quorum(const struct program *p)
{
	const char *cluster = p->options.cluster;
	struct client_info info;

	client_get_info(p->client, &info);
	text_print(
	        stderr,
	        "raftfs: cluster %s did not respond within %g s: no majority can be reached%s%s\n",
	        p->config.name, (double)p->options.timeout_ms / 1000.0,
	        info.last_error[0] != '\0' ? "; " : "", info.last_error);
	if (p->runs_node && p->is_embedded)
		text_print(stderr, "raftfs: the node cannot write to %s; is that disk full?\n",
		           p->embedded.dir);
	if (p->runs_node)
		(void)fputs("raftfs: the node keeps running; the mount will work as soon as there "
		            "is a majority\n",
		            stderr);
	else
		text_print(stderr, "raftfs: nothing is mounted. To see the nodes, run:\n  %s\n",
		           SHELL_LINE("raftctl", cluster != NULL ? "--cluster" : NULL, cluster,
		                      "status")
		                   .text);
}

/* Report that every reachable node rejects this host. Waiting would not help. */
static void report_refusal(struct program *p)
{
	struct client_info info;

	client_get_info(p->client, &info);
	text_print(stderr,
	           "raftfs: cluster %s rejected this program, or this program rejected the "
	           "cluster: %s; %s\n",
	           p->config.name, info.last_error,
	           program_is_unattended(p) ? "the mount stays, and works once that is corrected"
	                                    : "nothing is mounted");
	program_fail_start(p, EXIT_REFUSED);
}

static void on_root_found(void *ctx, const struct fs_result *res);
static void start_root_lookup(struct program *p);

/* After mounting, on_quorum_check() limits the wait. */
static void send_request(struct program *p, struct fs_op op, client_cb cb)
{
	const uint64_t timeout_ms = p->mount != NULL ? UINT64_MAX : p->options.timeout_ms;

	p->request = client_submit(p->client, &op, timeout_ms, cb, p);
}

/* ---- finding the past state that -o at= names ---- */

static void use_point(struct program *p, uint64_t index)
{
	p->at = index;
	if (p->mount != NULL)
		mount_set_point(p->mount, index);
	start_root_lookup(p);
}

/* Report that the history does not have the moment that -o at= names. `why` has the reason. It is empty if the request
 * itself has failed, as with RFS_ENOQUORUM. That error is handled like a failed lookup of the directory to mount. */
static void report_no_point(struct program *p, int code, const struct rfs_err *why)
{
	if (p->mount != NULL)
		mount_set_point(p->mount, 0);
	if (why->msg[0] == '\0') {
		on_root_found(p, &(struct fs_result){.err = code});
		return;
	}
	text_print(stderr, "raftfs: cannot mount -o at=%s: %s\n", p->options.at, why->msg);
	program_fail_start(p, EXIT_MOUNT);
}

static void on_history_status(void *ctx, const struct fs_result *res)
{
	struct program *p = ctx;
	struct rfs_err why = {0};

	p->request = NULL;
	past_choice_explain(res, &why);
	report_no_point(p, why.code, &why);
}

static void on_search_result(void *ctx, const struct fs_result *res)
{
	struct program *p = ctx;
	struct rfs_err why = {0};
	const int rc = exact_search_take(&p->search, res);

	p->request = NULL;
	if (rc == 1)
		send_request(p, p->search.op, on_search_result);
	else if (rc != 0 || p->search.at == 0)
		report_no_point(p, rc != 0 ? rc : exact_search_explain(&p->search, &why), &why);
	else
		use_point(p, p->search.at);
}

/* Handle an -o at= that names a moment between two points that the history has kept (model/exact.h). With -o subdir=,
 * check whether either point shows that whole directory as it was at that moment. Without -o subdir=, mount anyway.
 * Reading a file then returns its contents at that moment, or fails if neither point has them. */
static void start_search(struct program *p)
{
	const char *subdir = p->options.subdir;

	p->search = subdir != NULL
	                    ? exact_search_key(&p->when, etcd_path_of(fs_str_of(subdir)), false)
	                    : exact_search_each(&p->when);
	if (subdir == NULL && p->when.by == PAST_BY_INDEX)
		use_point(p, EXACT_BETWEEN | p->when.value);
	else
		send_request(p, p->search.op, on_search_result);
}

static void on_point_result(void *ctx, const struct fs_result *res)
{
	struct program *p = ctx;
	struct rfs_err why = {0};
	struct past_point found;
	const int rc = past_choice_take(&p->when, res, &found, &why);

	p->request = NULL;
	if (rc == 0 && when_is_ahead(&p->when, &found))
		log_warn(
		        "the time of -o at= is in the future, so the mount shows the newest point");
	if (rc == 0 && found.kind == PAST_PENDING)
		log_warn("-o at=%s is the current state, which the history may not keep: after the "
		         "next change to a busy file, system calls can fail with ESTALE. To keep "
		         "it, run 'raftctl snapshot create NAME', and mount NAME",
		         p->options.at);
	if (res->err == RFS_ENOTKEPT)
		send_request(p, (struct fs_op){.kind = FS_OP_PAST_LIST}, on_history_status);
	else if (rc == 1)
		start_search(p);
	else if (rc != 0)
		report_no_point(p, rc, &why);
	else
		use_point(p, found.stamp.index);
}

/* ---- the mount ---- */

/* Find the directory to mount: the cluster's root, or the directory of -o subdir=. */
static void start_root_lookup(struct program *p)
{
	const char *key = p->options.subdir != NULL ? p->options.subdir : "";
	const struct fs_op op = {.kind = FS_OP_RESOLVE, .path = fs_str_of(key), .at = p->at};

	if (p->options.at != NULL && p->at == 0)
		send_request(p, when_find_op(&p->when), on_point_result);
	else if (p->mount != NULL && p->options.subdir == NULL && p->at == 0)
		/* A new cluster with an absent node delays a RESOLVE for a second, but not this. */
		send_request(p, (struct fs_op){FS_OP_GETATTR, .ino = FS_ROOT_INO}, on_root_found);
	else
		send_request(p, op, on_root_found);
}

/* Fail the startup if the certificate may not read the directory of -o subdir=. Without that option, even a host with
 * no access at all may mount, because a host often joins before it is granted access. */
static void on_rights_at_start(void *ctx, const struct own_rights *rights)
{
	struct program *p = ctx;
	const char *subdir = p->options.subdir != NULL ? p->options.subdir : "";
	char name[CERT_URI_MAX];

	if (rights != NULL && !rights_allow_reading_in(rights, fs_str_of(subdir))) {
		if (subdir[strspn(subdir, "/")] != '\0') {
			program_report_closed_subdir(p);
			return;
		}
		cert_name_describe(tls_context_name(p->client_keeper.tls), name);
		log_warn(
		        "%s is empty, because the certificate (%s) has no access to any directory. "
		        "To grant access, run 'raftctl group add' or 'raftctl access grant'",
		        p->mountpoint, name);
	}
	program_become_ready(p);
}

/* Ask the cluster what the host's certificate may read. The check is skipped if no leader has responded yet, so that a
 * host that is cut off starts without waiting. */
static void check_rights_at_start(struct program *p)
{
	struct client_info info;

	client_get_info(p->client, &info);
	if (!rights_can_limit(p->client) || info.leader_seen_ms == UINT64_MAX) {
		program_become_ready(p);
		return;
	}
	p->rights_query =
	        (struct rights_query){p->client, RIGHTS_QUERY_MS, on_rights_at_start, .ctx = p};
	rights_query_start(&p->rights_query);
}

/* ---- waiting for a quorum after mounting ---- */

static uint64_t quorum_wait_ms(const struct program *p)
{
	if (service_runs_this_process() || p->available != NULL)
		return QUORUM_WAIT_MS;
	if (program_is_unattended(p))
		return min_u64(p->options.timeout_ms, QUORUM_WAIT_MS);
	return p->options.timeout_ms;
}

/* A node in this process may be the one that an administrator still has to admit. And a saved copy may be all that is
 * left of a cluster whose addresses belong to other nodes now. */
static bool is_refused(const struct program *p, const struct client_info *info)
{
	if (info->refused == 0 || p->runs_node)
		return false;
	return p->available == NULL || !info->finds_only_strangers ||
	       !available_state(p->available).has_saved_files;
}

/* A node in this process keeps running: nodes that start later may need it for a quorum, or it may be waiting for disk
 * space. */
static void continue_without_quorum(struct program *p)
{
	if (p->available != NULL) {
		program_become_ready(p);
	} else if (program_is_unattended(p)) {
		log_warn(
		        "no majority of cluster %s responded within %g s; calls in %s wait for one",
		        p->config.name, (double)quorum_wait_ms(p) / 1000.0, p->mountpoint);
		program_become_ready(p);
	} else {
		report_no_quorum(p);
		p->waits_for_quorum = true;
		if (!daemon_detach(EXIT_NO_QUORUM, p->options.logfile))
			program_stop(p, EXIT_MOUNT);
	}
}

static void on_quorum_check(uv_timer_t *timer)
{
	struct program *p = timer->data;
	struct client_info info;
	bool is_stale;

	if (p->ending || p->request == NULL || p->has_announced || p->waits_for_quorum) {
		(void)uv_timer_stop(timer);
		return;
	}
	client_get_info(p->client, &info);
	is_stale = p->available != NULL && available_state(p->available).stale;
	if (is_refused(p, &info))
		report_refusal(p);
	else if (is_stale || clock_mono_ms() - p->mounted_ms >= quorum_wait_ms(p))
		continue_without_quorum(p);
}

static void await_quorum(struct program *p)
{
	/* From now on, a restart or a crash of the service keeps the mount. */
	if (service_runs_this_process())
		program_begin_serving(p);
	start_root_lookup(p);
	(void)uv_timer_init(&p->loop, &p->quorum_check);
	p->quorum_check.data = p;
	uv_unref((uv_handle_t *)&p->quorum_check);
	(void)uv_timer_start(&p->quorum_check, on_quorum_check, QUORUM_CHECK_MS, QUORUM_CHECK_MS);
}

/* ---- mounting ---- */

static bool mounts_without_quorum(const struct program *p)
{
	return program_is_unattended(p) || p->available != NULL || p->runs_node;
}

static void on_probe(void *ctx, int result)
{
	struct program *p = ctx;

	p->probe = NULL;
	if (program_stop_if_revoked(p))
		return;
	/* The core has given these two errors, so the mount responds. */
	if (result != 0 && result != -ETIMEDOUT && result != -EACCES) {
		text_print(stderr, "raftfs: the mount at %s does not respond: %s\n", p->mountpoint,
		           rfs_strerror(result));
		program_stop(p, EXIT_MOUNT);
	} else if (mounts_without_quorum(p)) {
		await_quorum(p);
	} else {
		check_rights_at_start(p);
	}
}

static void start_mount(struct program *p)
{
	const struct mount_settings settings = program_mount_settings(p);
	struct rfs_err err = {0};

	/* From now on, keep trying even if the cluster rejects this host. The mount works again once an administrator
	 * has corrected the configuration. */
	client_set_fails_refused(p->client, false);
	program_show_user_as_owner(p); /* check again, because the nodes may have just started */
	if (mount_start(&p->mount, &p->loop, p->client, &settings, &err) != 0) {
		program_stop(p, print_error(&err, EXIT_MOUNT));
		return;
	}
	mountpoint_is_mounted();
	predecessor_listen(p);
	p->mounted_ms = clock_mono_ms();
	p->probe = probe_start(&p->loop, p->mountpoint, on_probe, p, &err);
	if (p->probe == NULL)
		program_stop(p, print_error(&err, EXIT_MOUNT));
}

/* raftfs does not create the directory of subdir=, because that would hide a misspelt name. */
static void on_root_found(void *ctx, const struct fs_result *res)
{
	struct program *p = ctx;

	p->request = NULL;
	if (res->err == RFS_ENOQUORUM) {
		report_no_quorum(p);
		program_stop(p, EXIT_NO_QUORUM);
	} else if (res->err == RFS_EIDENTITY || res->err == RFS_EVERSION) {
		report_refusal(p);
	} else if (res->err != 0 || !res->has_attr || !S_ISDIR(res->attr.mode)) {
		program_report_bad_root(p, res);
	} else if (p->mount == NULL) {
		p->root = res->attr.ino;
		start_mount(p);
	} else if (!p->has_announced) {
		check_rights_at_start(p);
	}
}

static void parse_point(struct program *p)
{
	/* This cannot fail, because options_parse() has checked the text. */
	if (p->options.at != NULL)
		(void)when_parse(fs_str_of(p->options.at), (int64_t)clock_real_ns(), &p->when);
}

void first_mount_find_point(struct program *p)
{
	parse_point(p);
	start_root_lookup(p);
}

void first_mount_start(struct program *p)
{
	parse_point(p);
	if (mounts_without_quorum(p)) {
		start_mount(p);
		return;
	}
	start_wait_notice(p);
	start_root_lookup(p);
}
