/* raftd: one Raft node as a program. */
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <uv.h>
#include "../base/option_value.h"
#include "../base/process/inherited.h"
#include "../base/network/listen.h"
#include "../base/log.h"
#include "../base/process/service_manager.h"
#include "../base/text.h"
#include "../base/time_zone.h"
#include "../config/address_options.h"
#include "../config/config.h"
#include "../config/path_expand.h"
#include "../datadir/founder_ids.h"
#include "../datadir/paths.h"
#include "../datadir/placement.h"
#include "../datadir/recover.h"
#include "../node/node.h"
#include "../raft/raft.h"
#include "../tls/keeper.h"
#include "join.h"

#define PRIORITY (-10) /* a nice value */
#define DATA_DIR_BYTES (CONFIG_PATH_MAX + 32)
#define PROBE_MS 250u  /* how often to look for a missing address */

enum { EXIT_DONE = 0, EXIT_FAILED = 1, EXIT_USAGE = 2, EXIT_REFUSED = 4 };

struct daemon {
	uv_loop_t loop;
	uv_signal_t term, interrupt;
	struct tls_keeper keeper;
	struct node_opts opts;
	struct node *node; /* NULL: it does not run at the moment */
	char missing_host[CONFIG_HOST_MAX + 1];
	uv_timer_t probe; /* runs while the node waits for `missing_host` */
	uv_work_t
	        lookup; /* looking up a name blocks, and the isolated node must answer meanwhile */
	int lookup_result;
	struct {
		uv_timer_t timer; /* stops the node */
		char dir[CONFIG_PATH_MAX];
		struct raft_conf members;
		raft_term term_step;
	} takeover;
	bool ready, stopping, is_restarting;
	int status;
};

struct args {
	const char *cluster;
	const char *data_dir;
	const char *join, *listen, *advertise, *metrics, *api;
	const char *ca, *cert, *key;
	bool bootstrap, rebuild, is_witness, only_checks;
	raft_id id;
};

static const char usage_text[] =
        "usage: raftd [--cluster FILE] --id N [OPTION]...\n"
        "       raftd --join HOST:PORT --id N --listen HOST:PORT --data-dir DIR [OPTION]...\n"
        "\n"
        "Runs one node of a cluster until SIGTERM or SIGINT.\n"
        "\n"
        "  raftd --cluster cluster.toml --id 1\n"
        "\n"
        "  --cluster FILE    the cluster file (default: $RAFTFS_CLUSTER, ./cluster.toml,\n"
        "                    /etc/raftfs/cluster.toml)\n"
        "  --id N            which node to run\n"
        "  --data-dir DIR    where to store the log and the state (default: data_directory/N)\n"
        "  --listen H:P      address for nodes and clients (default: as in the cluster file)\n"
        "  --advertise H[:P] where other hosts reach this node, if that is not where it listens,\n"
        "                    as behind NAT (default: advertise in the cluster file)\n"
        "  --metrics H:P     the address for metrics and the web page (default: metrics_port in\n"
        "                    the cluster file); 0.0.0.0:P listens on all addresses\n"
        "  --api H:P         the address for etcd's API (default: api_port in the cluster file)\n"
        "  --join HOST:PORT  join an existing cluster without a cluster file: HOST:PORT is any of\n"
        "                    its nodes. Then run: raftctl member add N HOST:PORT\n"
        "  --witness         only vote, and get no data (default: witness in the cluster file)\n"
        "  --ca FILE --cert FILE --key FILE\n"
        "                    TLS files for --join (default: [tls] in the cluster file)\n"
        "  --bootstrap       prepare the empty data directory of a new cluster, and exit. A node\n"
        "                    on a network does not start without data otherwise\n"
        "  --rebuild         the data is damaged or lost: replace it with a copy from the other\n"
        "                    nodes. The old data is kept as DIR.damaged-TIME\n"
        "  --check           only load the cluster file and the certificate, and exit\n"
        "  --log-level L     error, warn, info (default) or debug\n"
        "  --help, --version\n"
        "\n"
        "Exit codes: 0 stopped cleanly; 1 failed (disk, port in use); 2 wrong usage or\n"
        "configuration; 4 refused (the data directory is empty, in use, or of another node).\n";

static int usage_error(const char *what, const char *arg)
{
	text_print(stderr, "raftd: %s%s%s\nTry 'raftd --help'.\n", what, arg != NULL ? ": " : "",
	           arg != NULL ? arg : "");
	return EXIT_USAGE;
}

/* The port may be omitted if --listen or the cluster file has one. */
static bool is_valid_advertise(const struct args *a)
{
	uint16_t port = a->listen != NULL || a->join == NULL ? UINT16_MAX : 0;
	char host[CONFIG_HOST_MAX + 1];

	return config_parse_address(a->advertise, false, host, &port) == 0;
}

/* Check combinations of options. Returns -1 if they are valid, else the exit code. */
static int check_option_combinations(const struct args *a)
{
	char host[CONFIG_HOST_MAX + 1];
	struct rfs_err err = {0};
	uint16_t port;

	if (a->listen != NULL && (config_parse_listen(a->listen, host, &port) != 0 ||
	                          (config_host_is_any(host) && a->advertise == NULL)))
		return usage_error("--listen needs HOST:PORT to which the other nodes can connect",
		                   a->listen);
	if (a->listen != NULL && a->join != NULL && listen_check_name(host, &err) != 0)
		return usage_error("--listen", err.msg);
	if (a->advertise != NULL && !is_valid_advertise(a))
		return usage_error("--advertise needs HOST:PORT to which the other nodes can connect",
		                   a->advertise);
	if (a->metrics != NULL && config_parse_listen(a->metrics, host, &port) != 0)
		return usage_error("--metrics needs HOST:PORT", a->metrics);
	if (a->api != NULL && config_parse_listen(a->api, host, &port) != 0)
		return usage_error("--api needs HOST:PORT", a->api);
	if (a->join != NULL && config_parse_endpoint(a->join, host, &port) != 0)
		return usage_error("--join needs HOST:PORT of a node of the cluster", a->join);
	if (a->bootstrap && (a->join != NULL || a->rebuild || a->only_checks))
		return usage_error("--bootstrap cannot be used with --join, --rebuild or --check", NULL);
	if (a->join != NULL && a->only_checks)
		return usage_error("--join and --check cannot be used together", NULL);
	if (a->join != NULL && a->listen == NULL && a->advertise == NULL)
		return usage_error("--join also needs --listen HOST:PORT, the address of this node",
		                   NULL);
	if ((a->ca == NULL) != (a->cert == NULL) || (a->cert == NULL) != (a->key == NULL))
		return usage_error("--ca, --cert and --key must be used together", NULL);
	if (a->ca != NULL && (a->join == NULL || a->cluster != NULL))
		return usage_error(
		        "--ca, --cert and --key can only be used with --join and without "
		        "--cluster. Otherwise set them in [tls] of the cluster file",
		        NULL);
	if (a->join != NULL && a->cluster == NULL && a->data_dir == NULL)
		return usage_error("--join also needs --data-dir DIR", NULL);
	return -1;
}

/* Parse the command line. Returns -1 if a node is to run, else the exit code. */
static int parse_args(int argc, char **argv, struct args *a)
{
	static const struct option options[] = {
	        {"cluster", required_argument, NULL, 'c'},
	        {"id", required_argument, NULL, 'i'},
	        {"data-dir", required_argument, NULL, 'd'},
	        {"join", required_argument, NULL, 'j'},
	        {"listen", required_argument, NULL, 'L'},
	        {"advertise", required_argument, NULL, 'a'},
	        {"metrics", required_argument, NULL, 'm'},
	        {"api", required_argument, NULL, 'e'},
	        {"bootstrap", no_argument, NULL, 'b'},
	        {"rebuild", no_argument, NULL, 'r'},
	        {"witness", no_argument, NULL, 'w'},
	        {"ca", required_argument, NULL, 'A'},
	        {"cert", required_argument, NULL, 'C'},
	        {"key", required_argument, NULL, 'K'},
	        {"check", no_argument, NULL, 'k'},
	        {"log-level", required_argument, NULL, 'l'},
	        {"help", no_argument, NULL, 'h'},
	        {"version", no_argument, NULL, 'v'},
	        {NULL, 0, NULL, 0},
	};
	enum log_level level;
	int o;

	while ((o = getopt_long(argc, argv, "", options, NULL)) != -1) {
		if (getopt_took_option(argv))
			return usage_error("this option needs a value", argv[optind - 2]);
		switch (o) {
		case 'c': a->cluster = optarg; break;
		case 'd': a->data_dir = path_expand_argument(optarg); break;
		case 'j': a->join = optarg; break;
		case 'L': a->listen = optarg; break;
		case 'a': a->advertise = optarg; break;
		case 'm': a->metrics = optarg; break;
		case 'e': a->api = optarg; break;
		case 'b': a->bootstrap = true; break;
		case 'r': a->rebuild = true; break;
		case 'w': a->is_witness = true; break;
		case 'k': a->only_checks = true; break;
		case 'A': a->ca = optarg; break;
		case 'C': a->cert = optarg; break;
		case 'K': a->key = optarg; break;
		case 'i':
			if (!text_to_number(optarg, &a->id) || a->id == 0)
				return usage_error("--id must be a number from 1 on", optarg);
			break;
		case 'l':
			if (!log_level_parse(optarg, &level))
				return usage_error("--log-level must be error, warn, info or debug",
				                   optarg);
			log_set_level(level);
			break;
		case 'h': (void)fputs(usage_text, stdout); return EXIT_DONE;
		case 'v': (void)puts("raftd " RAFTFS_VERSION); return EXIT_DONE;
		default: (void)fputs("Try 'raftd --help'.\n", stderr); return EXIT_USAGE;
		}
	}
	if (optind < argc)
		return usage_error("unexpected argument", argv[optind]);
	if (a->id == 0)
		return usage_error("--id N is missing", NULL);
	return check_option_combinations(a);
}

static int exit_code_of(int code)
{
	if (code == RFS_ECONFIG)
		return EXIT_USAGE;
	if (code == RFS_EIDENTITY || code == -EBUSY || code == -EACCES || code == -EPERM)
		return EXIT_REFUSED;
	return EXIT_FAILED;
}

/* ---- ending ---- */

static void on_stopped(void *ctx)
{
	struct daemon *d = ctx;

	tls_keeper_stop(&d->keeper);
	log_info("stopped");
}

static void stop(struct daemon *d)
{
	if (d->stopping)
		return;
	d->stopping = true;
	service_manager_notify("STOPPING=1");
	(void)uv_timer_stop(&d->probe);
	(void)uv_timer_stop(&d->takeover.timer);
	if (d->node != NULL)
		node_stop(d->node, on_stopped, d);
	else if (!d->is_restarting)
		on_stopped(d);
}

static void on_signal(uv_signal_t *s, int signum)
{
	struct daemon *d = s->data;

	if (!d->stopping)
		log_info("%s: stopping", signum == SIGTERM ? "SIGTERM" : "SIGINT");
	stop(d);
}

/* Called when the node has failed, because the disk does not work or data is damaged. Ends the
 * process at once, so that it gives no wrong answers. All acknowledged changes are in the log. */
static void on_fatal(void *, const struct rfs_err *err)
{
	log_error("cannot continue: %s", rfs_strerror(err->code));
	_Exit(EXIT_FAILED);
}

/* Report the leader to the service manager. The start is complete once a leader is known. */
static void on_leader(void *ctx, raft_id leader)
{
	struct daemon *d = ctx;
	char state[96];

	if (leader == 0)
		(void)snprintf(state, sizeof(state), "STATUS=no leader is known");
	else if (leader == d->opts.id)
		(void)snprintf(state, sizeof(state), "STATUS=leads");
	else
		(void)snprintf(state, sizeof(state), "STATUS=follows node %llu",
		               (unsigned long long)leader);
	service_manager_notify(state);
	if (leader != 0 && !d->ready)
		service_manager_notify("READY=1");
	d->ready = d->ready || leader != 0;
}

/* Handle signals until the process ends. Closing the handles earlier would restore the default
 * action, and a second signal would interrupt the clean end. */
static void start_signals(struct daemon *d)
{
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN); /* a write beyond ulimit -f fails, but does not end raftd */
	(void)signal(SIGHUP, SIG_IGN);  /* go on when the terminal closes */
	(void)uv_signal_init(&d->loop, &d->term);
	(void)uv_signal_init(&d->loop, &d->interrupt);
	d->term.data = d->interrupt.data = d;
	(void)uv_signal_start(&d->term, on_signal, SIGTERM);
	(void)uv_signal_start(&d->interrupt, on_signal, SIGINT);
	uv_unref((uv_handle_t *)&d->term);
	uv_unref((uv_handle_t *)&d->interrupt);
}

/* Raise the priority of this process. On a busy machine, the leader must still send heartbeats in
 * time, or the others elect a new one. A priority that the user has chosen is kept. Raising it
 * needs CAP_SYS_NICE; without it nothing changes. */
static void raise_priority(void)
{
	errno = 0;
	if (getpriority(PRIO_PROCESS, 0) == 0 && errno == 0 &&
	    setpriority(PRIO_PROCESS, 0, PRIORITY) != 0)
		log_debug("cannot raise the priority of this process: %s", rfs_strerror(-errno));
}

static void start_node(struct daemon *d);

static void on_probe(uv_timer_t *timer);

static void start_stopped_node(void *ctx)
{
	struct daemon *d = ctx;

	d->is_restarting = false;
	if (d->stopping)
		on_stopped(d);
	else
		start_node(d);
}

static void lookup_work(uv_work_t *work)
{
	struct daemon *d = work->data;

	d->lookup_result = listen_probe_bind(d->missing_host);
}

static void on_looked_up(uv_work_t *work, int)
{
	struct daemon *d = work->data;
	struct node *isolated = d->node;

	if (d->stopping)
		return;
	if (d->lookup_result != 0) {
		(void)uv_timer_start(&d->probe, on_probe, PROBE_MS, 0);
	} else if (d->is_restarting) { /* for a takeover */
		return;
	} else if (isolated == NULL) {
		start_node(d);
	} else {
		d->node = NULL;
		d->is_restarting = true;
		node_stop(isolated, start_stopped_node, d);
	}
}

static void on_probe(uv_timer_t *timer)
{
	struct daemon *d = timer->data;

	(void)uv_queue_work(&d->loop, &d->lookup, lookup_work, on_looked_up);
}

/* If the takeover fails, the node starts as a standby again. */
static void take_over(void *ctx)
{
	struct daemon *d = ctx;
	struct rfs_err err = {0};

	service_manager_suspend_watchdog();
	if (survivor_take_over(d->takeover.dir, d->opts.config, &d->takeover.members, d->takeover.term_step, &err) == 0)
		log_warn("this node has taken over, and is the only voter");
	else
		log_error("cannot take over: %s", err.msg);
	start_stopped_node(d);
}

static void stop_for_takeover(uv_timer_t *timer)
{
	struct daemon *d = timer->data;
	struct node *standby = d->node;

	if (standby == NULL)
		return;
	d->node = NULL;
	d->is_restarting = true;
	node_stop(standby, take_over, d);
}

static void on_takeover(void *ctx, const char *dir, const struct raft_conf *members, raft_term term_step)
{
	struct daemon *d = ctx;

	if (d->stopping)
		return;
	(void)snprintf(d->takeover.dir, sizeof(d->takeover.dir), "%s", dir);
	d->takeover.members = *members;
	d->takeover.term_step = term_step;
	(void)uv_timer_start(&d->takeover.timer, stop_for_takeover, 0, 0);
}

/* An address may appear late at boot, so a node without its address waits instead of failing. */
static void start_node(struct daemon *d)
{
	struct rfs_err err = {0};
	char state[sizeof(err.msg) + 16];
	int rc;

	d->missing_host[0] = '\0';
	service_manager_suspend_watchdog(); /* loading or migrating the data can take minutes */
	rc = node_start(&d->node, &d->loop, &d->opts, &err);
	service_manager_start_watchdog(&d->loop);
	if (rc != 0)
		log_error("%s", err.msg);
	if (d->missing_host[0] != '\0') {
		log_info("the node joins the cluster as soon as this host has the address %s",
		         d->missing_host);
		(void)snprintf(state, sizeof(state), "STATUS=this host does not have the node's address %s. Run: raftctl doctor", d->missing_host);
		service_manager_notify(state);
		(void)uv_timer_start(&d->probe, on_probe, PROBE_MS, 0);
	} else if (rc != 0) {
		d->status = exit_code_of(rc);
		d->stopping = true;
		tls_keeper_stop(&d->keeper);
	} else if (!d->ready) {
		service_manager_notify("STATUS=waits for a majority");
	}
}

/* Takes `tls`. Returns an exit code. */
static int run(struct daemon *d, const struct config *config, const struct args *a,
               struct tls_context *tls)
{
	if (uv_loop_init(&d->loop) != 0) {
		tls_context_free(tls);
		return EXIT_FAILED;
	}
	start_signals(d); /* a signal that arrives while data is loaded is handled afterwards */
	tls_keeper_start(&d->keeper, &d->loop, tls);
	d->opts = (struct node_opts){
	        .config = config,
	        .id = a->id,
	        .data_dir = a->data_dir,
	        .listen = a->listen,
	        .advertise = a->advertise,
	        .metrics = a->metrics,
	        .api = a->api,
	        .missing_host = d->missing_host,
	        .tls = d->keeper.tls,
	        .is_witness = a->is_witness,
	        .join = a->join != NULL || a->rebuild,
	        .is_added = a->rebuild,
	        .on_fatal = on_fatal,
	        .on_leader = on_leader,
	        .on_takeover = on_takeover,
	        .ctx = d,
	};
	raise_priority(); /* before any thread starts: threads inherit the priority */
	(void)uv_timer_init(&d->loop, &d->probe);
	(void)uv_timer_init(&d->loop, &d->takeover.timer);
	d->probe.data = d->lookup.data = d->takeover.timer.data = d;
	start_node(d);
	(void)uv_run(&d->loop, UV_RUN_DEFAULT);
	return d->status;
}

static int request_config(struct config *config, const struct args *a, struct rfs_err *err)
{
	struct config_tls *tls = &config->tls; /* join_config() writes it to cluster.toml */

	if (a->ca != NULL && (config_absolute(a->ca, tls->ca, err) != 0 ||
	                      config_absolute(a->cert, tls->cert, err) != 0 ||
	                      config_absolute(a->key, tls->key, err) != 0))
		return err->code;
	tls->on = a->ca != NULL;
	return join_config(config, a->join, a->id, a->data_dir, err);
}

static int find_config(struct config *config, const struct args *a, struct rfs_err *err)
{
	char path[CONFIG_PATH_MAX];

	if (a->join != NULL && a->cluster == NULL)
		return request_config(config, a, err);
	if (config_find(a->cluster, path, err) != 0)
		return RFS_ECONFIG;
	return config_load(config, path, err);
}

static int find_data_dir(const struct config *config, const struct args *a, char dir[DATA_DIR_BYTES],
                         struct rfs_err *err)
{
	if (a->data_dir != NULL) {
		(void)snprintf(dir, DATA_DIR_BYTES, "%s", a->data_dir);
		return 0;
	}
	(void)datadir_of_node(dir, DATA_DIR_BYTES, config->data_directory, a->id);
	return datadir_settle_placement(config, a->id, err);
}

static int bootstrap(const struct config *config, const struct args *a, struct rfs_err *err)
{
	char dir[DATA_DIR_BYTES];

	if (config_node_by_id(config, a->id) == NULL)
		return rfs_err_set(err, RFS_ECONFIG, "%s: no [[node]] has id %llu", config->path,
		                   ull(a->id));
	if (find_data_dir(config, a, dir, err) != 0 || founder_ids_prepare(dir, config, err) != 0)
		return err->code;
	log_info("%s is prepared for the new cluster %s. Now start the node", dir, config->name);
	return 0;
}

static int rebuild(const struct config *config, const struct args *a, struct tls_context *tls,
                   struct rfs_err *err)
{
	const struct config_node *cn = config_node_by_id(config, a->id);
	char dir[DATA_DIR_BYTES];
	struct config_node self = cn != NULL ? *cn : (struct config_node){.id = a->id};

	if (address_options_apply((struct address_options){a->listen, a->advertise}, &self, err) != 0)
		return err->code;
	if (self.port == 0)
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s: no [[node]] has id %llu, so --rebuild needs --listen",
		                   config->path, (unsigned long long)a->id);
	if (config_tls_check_node(config, &self, err) != 0 || find_data_dir(config, a, dir, err) != 0)
		return err->code;
	self.is_witness |= a->is_witness;
	return join_rebuild(config, &self, dir, tls, err);
}

/* --check and --bootstrap. Returns an exit code. */
static int run_once(const struct config *config, const struct args *a)
{
	const struct config_node *listed = config_node_by_id(config, a->id);
	struct rfs_err err = {0};

	if (listed != NULL && a->listen == NULL)
		(void)config_tls_check_node(config, listed, &err);
	if (err.code == 0 && (!a->bootstrap || bootstrap(config, a, &err) == 0))
		return EXIT_DONE;
	log_error("%s", err.msg);
	return exit_code_of(err.code);
}

int main(int argc, char **argv)
{
	static struct config config;
	static struct daemon daemon;
	char name[32];
	struct tls_context *tls = NULL;
	struct args args = {0};
	struct rfs_err err = {0};
	const char *zone_warning;
	int rc;

	inherited_prepare();
	time_zone_init();
	rc = parse_args(argc, argv, &args);

	if (rc >= 0)
		return rc;
	(void)snprintf(name, sizeof(name), "raftd %llu", (unsigned long long)args.id);
	log_set_name(name);
	if ((zone_warning = time_zone_take_warning()) != NULL)
		log_warn("%s", zone_warning);
	if (find_config(&config, &args, &err) != 0 ||
	    config_tls_node(&config, args.id, &tls, &err) != 0) {
		log_error("%s", err.msg);
		return EXIT_USAGE;
	}
	if (args.only_checks || args.bootstrap) {
		tls_context_free(tls);
		return run_once(&config, &args);
	}
	if (config.core_dumps)
		inherited_allow_core_dumps();
	if (args.rebuild && rebuild(&config, &args, tls, &err) != 0) {
		log_error("%s", err.msg);
		tls_context_free(tls);
		return exit_code_of(err.code);
	}
	return run(&daemon, &config, &args, tls);
}
