/* Runs many caching clients in one process, for leases.py and scale.py. The leader then has the same
 * work as with many mounts, but this machine does not have to wake a process for each of them.
 *
 * usage: holders CLUSTER_FILE CLIENTS INODE [DIR]
 *
 * With DIR, each client works like a mount with ro,read=available, and has its saved copy of the
 * directory SAVED_KEY below DIR. The program reads commands from standard input, and ends with it:
 *
 *   (an empty line)  all clients cache the inode
 *   walk INODE N     all clients cache the files 0 to N - 1 of this directory, with their contents
 *   connect          wait until all clients are connected to all nodes
 *
 * After each command, it prints how many sessions the clients have lost so far, and how many reads
 * of walks have missed their caches. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../fuse/available/available.h"
#include "../../fuse/core/open_files/in_use.h"
#include "../../src/base/files.h"
#include "../../src/base/mem.h"
#include "../../src/client/uv/client_uv.h"
#include "../../src/config/config.h"

/* The TLS handshakes of more clients could time out, because they all share one thread. */
#define CONNECTING_MAX 16u

#define WALKERS_MAX 16u /* clients that wait for a read of a walk */
#define SAVED_KEY      "saved"

/* The state of one client in a walk. */
struct walker {
	struct client *client;
	unsigned long next; /* the first file that is not known to be cached */
	bool has_missed;    /* in this pass over the directory */
};

static void count_lost_session(void *ctx, uint64_t session);

static struct client_opts opts = {.cache_bytes = 16u << 20, .prefetches = true, .on_session_lost = count_lost_session};
static unsigned long n_lost, n_missed, walked_dir, n_files;
static size_t n_walkers; /* that have begun */
static const char *saved_dir;
static struct client **clients;
static size_t n_wanted, n_clients, n_reading;
static struct fs_op getattr = {.kind = FS_OP_GETATTR};
static uv_timer_t retry;

static _Noreturn void fail(const struct rfs_err *err)
{
	(void)fprintf(stderr, "%s\n", err->msg);
	exit(2);
}

static void count_lost_session(void *ctx, uint64_t session)
{
	(void)ctx;
	(void)session;
	n_lost++;
}

static void ignore_change(void *ctx)
{
	(void)ctx;
}

static void keep_saved_copy(struct client *c)
{
	struct mount_options *options = mem_alloc(sizeof(*options));
	const struct available_settings settings = {
	        .options = options, .client = c, .client_opts = &opts, .on_change = ignore_change};
	struct available *available;
	struct rfs_err err = {0};
	struct wire_mount report = {.version = RAFTFS_VERSION,
	                            .run = (uint64_t)getpid(),
	                            .state = WIRE_MOUNT_OK,
	                            .fallback = WIRE_FALLBACK_COPY};

	options_init(options);
	options->ro = true;
	options->read = READ_AVAILABLE;
	options->subdir = mem_strdup(SAVED_KEY);
	options->saved = mem_printf("%s/%zu", saved_dir, n_clients);
	if (options_finish(options, true, &err) != 0 ||
	    available_start(&available, uv_default_loop(), &settings, &err) != 0)
		fail(&err);
	(void)gethostname(report.hostname, sizeof(report.hostname) - 1);
	(void)snprintf(report.mount_point, sizeof(report.mount_point), "%s", options->saved);
	client_set_mount(c, &report);
}

/* A mount's regular report about removed files (in_use.h). */
struct reporter {
	uv_timer_t timer;
	struct client *client;
	uint64_t seen;
};

static void send_report(uv_timer_t *timer);

static void on_report_answered(void *reporter, const struct fs_result *res)
{
	struct reporter *r = reporter;

	r->seen = res->err == 0 ? res->value : r->seen;
	(void)uv_timer_start(&r->timer, send_report, client_is_in_crowd(r->client) ? IN_USE_QUIET_MS : IN_USE_EVERY_MS, 0);
}

static void send_report(uv_timer_t *timer)
{
	struct reporter *r = timer->data;
	const struct fs_op op = {FS_OP_IN_USE, .linger = {.mount = (uintptr_t)r, .seen = r->seen}};

	(void)client_submit(r->client, &op, 60000, on_report_answered, r);
}

static void begin_reports(struct client *c)
{
	struct reporter *r = mem_zalloc(sizeof(*r));

	(void)uv_timer_init(uv_default_loop(), &r->timer);
	r->timer.data = r;
	r->client = c;
	send_report(&r->timer);
}

static void add_clients(uv_timer_t *timer)
{
	while (n_clients < n_wanted && (n_clients < CONNECTING_MAX ||
	                                client_session(clients[n_clients - CONNECTING_MAX]) != 0)) {
		clients[n_clients] = client_new(timer->loop, &opts);
		if (saved_dir != NULL) {
			keep_saved_copy(clients[n_clients]);
			begin_reports(clients[n_clients]);
		}
		n_clients++;
	}
	if (n_clients == n_wanted)
		(void)uv_timer_stop(timer);
}

static void on_read(void *ctx, const struct fs_result *res)
{
	(void)ctx;
	(void)res;
	n_reading--;
}

static void report_done(uv_timer_t *timer)
{
	(void)uv_timer_stop(timer);
	if (printf("%lu %lu\n", n_lost, n_missed) < 0 || fflush(stdout) != 0)
		exit(1);
}

static void check_connections(uv_timer_t *timer)
{
	struct client_info info;

	for (size_t i = 0; i < n_clients; i++) {
		client_get_info(clients[i], &info);
		for (size_t node = 0; node < info.n_nodes; node++)
			if (!info.node_up[node])
				return;
	}
	report_done(timer);
}

/* The leader grants the inode only one second after its last change, so the clients keep trying. */
static void fill_caches(uv_timer_t *timer)
{
	struct fs_result res;

	if (n_reading > 0 || n_clients < n_wanted)
		return;
	for (size_t i = 0; i < n_clients; i++) {
		if (client_answer_cached(clients[i], &getattr, &res))
			continue;
		client_allow_caching(client_submit(clients[i], &getattr, 10000, on_read, NULL));
		n_reading++;
	}
	if (n_reading == 0)
		report_done(timer);
}

/* ---- walks ---- */

static void continue_walk(void *walker, const struct fs_result *last);

static bool read_cached(struct walker *w, const struct fs_op *op, struct fs_result *res)
{
	if (client_answer_cached(w->client, op, res))
		return true;
	w->has_missed = true;
	n_missed++;
	client_allow_caching(client_submit(w->client, op, 10000, continue_walk, w));
	return false;
}

/* Returns false if the client waits for the leader. */
static bool pass_over_files(struct walker *w)
{
	for (; w->next < n_files; w->next++) {
		char name[24];
		struct fs_result res;

		(void)snprintf(name, sizeof(name), "%lu", w->next);
		if (!read_cached(w, &(struct fs_op){FS_OP_LOOKUP, .entry = {walked_dir, fs_str_of(name)}}, &res) ||
		    !read_cached(w, &(struct fs_op){FS_OP_READ, .ino = res.attr.ino, .range.size = res.attr.size}, &res))
			return false;
	}
	return true;
}

/* A client is done when its cache has answered a whole pass. The walker then takes the next client. */
static void continue_walk(void *walker, const struct fs_result *last)
{
	struct walker *w = walker;

	(void)last;
	while (pass_over_files(w)) {
		if (!w->has_missed && n_walkers == n_clients) {
			if (--n_reading == 0)
				report_done(&retry);
			return;
		}
		*w = (struct walker){.client = w->has_missed ? w->client : clients[n_walkers++]};
	}
}

static void begin_walk(const char *operands)
{
	static struct walker walkers[WALKERS_MAX];
	char *rest;

	walked_dir = strtoul(operands, &rest, 10);
	n_files = strtoul(rest, NULL, 10);
	n_walkers = n_reading = n_clients < WALKERS_MAX ? n_clients : WALKERS_MAX;
	for (size_t i = 0, n = n_walkers; i < n; i++) {
		walkers[i] = (struct walker){.client = clients[i]};
		continue_walk(&walkers[i], NULL);
	}
}

/* ---- the program ---- */

static void on_input(uv_poll_t *input, int status, int events)
{
	char line[64] = {0};

	(void)input;
	(void)status;
	(void)events;
	if (read(STDIN_FILENO, line, sizeof(line) - 1) <= 0)
		exit(0);
	if (strncmp(line, "walk ", 5) == 0)
		begin_walk(line + 5);
	else
		(void)uv_timer_start(&retry, line[0] == '\n' ? fill_caches : check_connections, 0, 100);
}

int main(int argc, char **argv)
{
	static struct config config;
	uv_loop_t *loop = uv_default_loop();
	struct rfs_err err = {.msg = "usage: holders CLUSTER_FILE CLIENTS INODE [DIR]"};
	uv_timer_t start;
	uv_poll_t input;

	if (argc < 4 || argc > 5 || config_load(&config, argv[1], &err) != 0 ||
	    config_tls_client(&config, &opts.tls, &err) != 0)
		fail(&err);
	(void)files_raise_limit();
	(void)signal(SIGPIPE, SIG_IGN);
	memcpy(opts.nodes, config.nodes, sizeof(opts.nodes));
	opts.n_nodes = config.n_nodes;
	n_wanted = strtoul(argv[2], NULL, 10);
	getattr.ino = strtoull(argv[3], NULL, 10);
	saved_dir = argv[4];
	clients = mem_calloc(n_wanted, sizeof(*clients));
	if (uv_timer_init(loop, &start) != 0 || uv_timer_start(&start, add_clients, 0, 10) != 0)
		return 1;
	if (uv_timer_init(loop, &retry) != 0 || uv_poll_init(loop, &input, STDIN_FILENO) != 0 ||
	    uv_poll_start(&input, UV_READABLE, on_input) != 0)
		return 1;
	return uv_run(loop, UV_RUN_DEFAULT);
}
