/* The program raftfs: mounts the directory that a cluster stores. With --id, or if there is no
 * cluster file, it also runs a node. Under the name mount.raftfs it is the helper of mount(8).
 * It also runs the commands that raftctl delegates to it (src/raftctl/start/start.h).
 *
 * raftfs starts the node, the client and the mount, in this order, on one event loop. It stops the
 * three in the reverse order. program.h lists the files. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "first_mount.h"
#include "guardian.h"
#include "program.h"
#include "remount.h"
#include "restart.h"
#include "service.h"
#include "successor.h"
#include "../daemon.h"
#include "../kernel_mount.h"
#include "../notify/notifier.h"
#include "../../src/base/process/inherited.h"
#include "../../src/base/log.h"
#include "../../src/base/time_zone.h"
#include "../../src/raftctl/delegated/delegated.h"

static void start_signals(struct program *p)
{
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN); /* a write beyond `ulimit -f` fails, raftfs continues */
	(void)signal(SIGHUP, SIG_IGN);  /* the terminal may close */
	if (p->successor == NULL)
		program_stop_on_signals(p);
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
	status = program_load_certificates(p);
	if (status == 0 && p->successor == NULL) /* otherwise the old process still runs it */
		status = program_start_node(p);
	program_show_user_as_owner(p);
	if (status == 0)
		status = program_start_client(p);
	if (status == 0 && !program_stop_if_revoked(p)) {
		if (p->successor != NULL)
			successor_start(p);
		else if (p->inherited != NULL)
			status = restart_resume(p);
		else
			first_mount_start(p);
	}
	if (status != 0)
		program_stop(p, status);
	guardian_watch(&p->loop, service_store_for_crash);
	(void)uv_run(&p->loop, UV_RUN_DEFAULT);
	service_end(p->mountpoint);
	return p->status;
}

/* Load the cluster file. If there is none, configure the embedded node (embedded.h) instead.
 * Returns 0 or an exit code. */
static int find_cluster(struct program *p)
{
	const struct config_tls_given given = {p->options.tls_ca, p->options.tls_cert,
	                                       p->options.tls_key};
	char *path = p->cluster_file;
	struct rfs_err err = {0};
	int rc = p->is_embedded ? -ENOENT : config_find(p->options.cluster, path, &err);

	if (rc == -ENOENT && p->options.cluster == NULL && p->options.id == 0) {
		p->is_embedded = true;
		path[0] = '\0';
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

/* The options of --take-over can depend on the running mount, so that is asked first. */
static int configure(struct program *p)
{
	int status = p->options.take_over ? successor_find_mount(p) : 0;

	if (status == 0)
		status = find_cluster(p);
	return status == 0 && p->successor != NULL ? successor_check_options(p) : status;
}

static void warn_of_ignored_option(const struct program *p)
{
	const char *option = p->options.ignored_option;

	if (p->options.ignores_copy_options)
		log_warn("ignoring -o patience=, saved= and saved_max= for %s, because they need "
		         "ro,read=available",
		         p->mountpoint);
	if (option != NULL)
		log_warn("ignoring -o %s for %s, because that option needs ro. Reads are always "
		         "current, and calls wait during an outage. For a read-only mount that "
		         "never waits, see 'raftctl help mount'",
		         option, p->mountpoint);
}

static int prepare_mount(struct program *p)
{
	struct rfs_err err = {0};
	const char *namespace = p->options.mount_namespace;
	int status;

	if (namespace != NULL && kernel_mount_enter_namespace(namespace, &err) != 0)
		return print_error(&err, EXIT_MOUNT);
	if (guardian_is_interim()) { /* it has the arguments of ExecStart= or ExecReload= */
		p->options.take_over = false;
		p->options.foreground = true;
	}
	status = configure(p);
	if (status != 0)
		return status;
	if (p->config.core_dumps)
		inherited_allow_core_dumps();
	if (p->successor == NULL && !restart_find_mount(p)) {
		if (guardian_is_interim())
			return EXIT_MOUNT; /* only the service mounts again */
		if (mountpoint_prepare(p->options.mountpoint, p->mountpoint, &err) != 0)
			return print_error(&err, EXIT_MOUNT);
	}
	warn_of_ignored_option(p);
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
	int status = configure(p);

	if (status == 0 && program_load_client_certificate(p, &tls, &err) != 0)
		status = print_error(&err, EXIT_USAGE);
	tls_context_free(tls);
	return status;
}

/* `raftctl upgrade` has warned already, and quotes the output of --take-over --check as a reason. */
static void warn_of_time_zone(const struct program *p)
{
	const char *warning = time_zone_take_warning();

	if (warning != NULL && !(p->options.take_over && p->options.check))
		log_warn("%s", warning);
}

/* Stored options are never refused for lack of ro, because the directory would stay empty, or the old process would
 * keep serving it. */
static int parse_arguments(struct program *p, int argc, char **argv, struct rfs_err *err)
{
	const int rc = program_parse_arguments(p, argc, argv, err);

	if (rc != 0 || p->options.take_over || program_is_unattended(p))
		return rc;
	return options_refuse_ignored(&p->options, err);
}

int main(int argc, char **argv)
{
	static struct program p = {.root = FS_ROOT_INO, .takes_signal = restart_handle_signal};
	const char *name = argc > 0 ? basename(argv[0]) : "";
	struct rfs_err err = {0};
	int status = 0;

	time_zone_init();
	if (strcmp(name, NOTIFIER_NAME) == 0)
		return notifier_main(argc, argv);
	if (strcmp(name, GUARDIAN_NAME) == 0)
		return guardian_main(argc, argv);
	if (delegated_is_asked(argc, argv))
		return delegated_main(argc, argv);
	inherited_prepare();
	log_set_name("raftfs");
	if (remount_is_asked(argc, argv))
		return remount_main(&p, argc, argv);
	if (getcwd(p.directory, sizeof(p.directory)) == NULL)
		p.directory[0] = '\0';
	if (parse_arguments(&p, argc, argv, &err) != 0) {
		status = print_error(&err, EXIT_USAGE);
		(void)fputs("Try 'raftfs --help'.\n", stderr);
	} else if (p.options.help) {
		options_print_help();
	} else if (p.options.version) {
		(void)puts("raftfs " RAFTFS_VERSION);
	} else {
		warn_of_time_zone(&p);
		status = p.options.check ? check_configuration(&p) : mount_program(&p);
	}
	options_free(&p.options);
	return status;
}
