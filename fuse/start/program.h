/* The state of the program raftfs, and its parts: certificates, node, client and mount.
 *
 *   main.c         arguments, signals and the event loop
 *   first_mount.c  mounts the directory, and waits until it responds
 *   own_cluster.c  recognizes a cluster that the user runs on this machine
 *   successor.c    --take-over: continues the mount of another process
 *   predecessor.c  hands the mount over to such a process; handover_socket.c connects the two
 *   restart.c      leaves the mount to the next process of a service, and continues such a mount
 *   remount.c      `mount -o remount`
 *   program.c      starts and stops the parts
 *   service.c      stores the mount in the guardian or the service manager, so that it survives a crash
 *   guardian.c     the guardian process, and the watchdog that kills a hung raftfs
 *
 * Functions that return an int return 0, or print the reason and return an exit code. */
#ifndef RFS_FUSE_START_PROGRAM_H
#define RFS_FUSE_START_PROGRAM_H

#include <uv.h>
#include "../embedded.h"
#include "../mount.h"
#include "../mountpoint.h"
#include "../own_rights.h"
#include "../../src/model/exact.h"
#include "../../src/tls/keeper.h"

enum {
	EXIT_USAGE = 2,
	EXIT_NO_QUORUM = 3,
	EXIT_REFUSED = 4,
	/* --take-over failed, and the old process keeps serving the mount. */
	EXIT_NOT_TAKEN = 5,
	/* --take-over found no process that can hand the mount over. */
	EXIT_NO_PREDECESSOR = 6,
	EXIT_MOUNT = 32,
};

struct program {
	struct mount_options options;
	struct config config;
	struct embedded embedded;
	/* There is no cluster file, so raftfs uses a one-node cluster on this host. */
	bool is_embedded;
	/* This process runs a node. It stays true while that node is stopped for a handover. */
	bool runs_node;
	char mountpoint[MOUNTPOINT_PATH_MAX];

	/* In a handover, the new process gets `args`, `directory` and `cluster_file`, so that it can start with the
	 * same arguments. */
	struct buf args; /* the command line; each word ends with a NUL */
	char directory[MOUNTPOINT_PATH_MAX], cluster_file[CONFIG_PATH_MAX];

	uv_loop_t loop;
	uv_signal_t term, interrupt, restart;
	/* Called for each signal. Returns true if it handled the signal; otherwise raftfs unmounts. */
	bool (*takes_signal)(struct program *p, int number);
	struct tls_keeper node_keeper, client_keeper; /* certificates */
	struct rights_query rights_query;
	struct rights_follower rights_follower;
	struct when when; /* the parsed value of -o at= */
	struct exact_search search;
	/* Checks whether the new mount responds. It is NULL unless that check is running. */
	struct probe *probe;
	struct node *node;
	struct client *client;
	struct available *available; /* NULL without -o read=available */
	struct mount *mount;
	/* At the start, raftfs asks the cluster for `root` and `at` below. This is the running request, or NULL. */
	struct client_req *request;
	uv_timer_t wait_notice; /* prints a notice if no node responds to `request` */
	uint64_t root;          /* the inode to mount */
	/* The history point that -o at= names. It is 0 without that option, and until the point is found. */
	uint64_t at;
	uint64_t mounted_ms;
	uv_timer_t quorum_check; /* limits the wait for `request` after mounting */
	bool ready;              /* the mount is in service */
	bool has_announced;      /* program_become_ready() was called */
	bool ending;
	bool waits_for_quorum; /* raftfs has gone to the background without a quorum */
	int status;            /* exit code */

	/* The state of an existing mount that this process continues, or NULL if it makes a new mount. */
	const struct saved_mount *inherited;
	struct successor *successor; /* NULL unless this process was started with --take-over */
	/* The socket to which a new process connects to request a handover. */
	int listener_fd;
	uv_poll_t listener;
	/* The process that has connected to request a handover, or NULL. */
	struct candidate *candidate;
	/* The callback of program_stop_node() while the node is stopping; otherwise NULL. */
	void (*on_node_stopped)(void *ctx);
	void *node_stopped_ctx;
};

/* Print `err` to stderr, and return `status`. */
[[nodiscard]] int print_error(const struct rfs_err *err, int status);

/* ---- starting, in this order ---- */

/* Parse the command line of raftfs or mount.raftfs, and remember it. Errors: see options_parse(). */
[[nodiscard]] int program_parse_arguments(struct program *p, int argc, char **argv,
                                          struct rfs_err *err);
/* Whether a service or mount(8) has started raftfs, as at boot. An error may then go unseen, and a failed start would
 * leave an empty directory that programs mistake for the cluster's. */
bool program_is_unattended(const struct program *p);
/* Adapt the options to the mount that this process is going to continue. Errors: those of
 * saved_mount_check_options(); the options are then unchanged. */
[[nodiscard]] int program_adapt_options(struct program *p, const struct saved_mount *saved,
                                        struct rfs_err *err);
[[nodiscard]] int program_load_certificates(struct program *p);
/* Start the node that runs inside this process, if there is one. There is one with --id, and without a cluster file
 * (is_embedded). */
[[nodiscard]] int program_start_node(struct program *p);
[[nodiscard]] int program_start_client(struct program *p);
struct mount_settings program_mount_settings(struct program *p);
/* Load the mount that another process has saved, and return the result of mount_adopt(). After success, the caller must
 * call successor_serve(). */
[[nodiscard]] int program_adopt_mount(struct program *p, int device,
                                      const struct saved_mount *saved, struct rfs_err *err);
/* Put the mount in service, so that it outlasts a restart or a crash. Further calls do nothing. */
void program_begin_serving(struct program *p);
/* Do that, and notify the waiting parent process and the service manager that the mount works. Further calls do
 * nothing. */
void program_become_ready(struct program *p);

/* Load the certificate with which the mount connects to the nodes. Unlike the other functions, this one prints nothing,
 * and returns 0 or a negative error code. */
[[nodiscard]] int program_load_client_certificate(const struct program *p, struct tls_context **tls,
                                                  struct rfs_err *err);

/* ---- stopping ---- */

/* Stop the mount, the client and the node. The first call decides the exit code. */
void program_stop(struct program *p, int status);

/* From now on, signals call program_stop(), unless p->takes_signal() handles them. */
void program_stop_on_signals(struct program *p);

/* Stop only the node, so that another process can start it. `stopped` is called once, possibly before this function
 * returns. It is not called if program_stop() is called first. */
void program_stop_node(struct program *p, void (*stopped)(void *ctx), void *ctx);

/* Handle a directory that cannot be used, or a refusal by the cluster. A raftfs that a user has typed stops with
 * `status`. An unattended one stays mounted, so that calls fail instead of finding an empty directory. */
void program_fail_start(struct program *p, int status);

/* If the host's certificate is revoked, and raftfs is not unattended, report that, stop, and return true. */
bool program_stop_if_revoked(struct program *p);
/* The next two functions call program_fail_start(). This one reports that the host may read nothing in the directory
 * of -o subdir=. */
void program_report_closed_subdir(struct program *p);
/* Report that the path to mount cannot be looked up, or is not a directory. */
void program_report_bad_root(struct program *p, const struct fs_result *res);
/* If an ordinary user mounts their own cluster, show the root directory as owned by that user, so that they can write
 * to it. The cluster is recognized by the data directories of its nodes (own_cluster.h), so call this again once the
 * nodes have started. */
void program_show_user_as_owner(struct program *p);

#endif
