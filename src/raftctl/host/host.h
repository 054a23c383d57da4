/* Sets up this host and takes care of it: the parts that the commands init, join, leave, rebuild
 * and upgrade share. host_layout.h names the files and units.
 *
 * Each command is a series of steps, and each step can be repeated. So a command that was killed
 * continues when it is typed again. All functions block. Those with `err` return 0 or a negative
 * code: RFS_ECONFIG for wrong options, and -EINTR after Ctrl-C. */
#ifndef RFS_RAFTCTL_HOST_HOST_H
#define RFS_RAFTCTL_HOST_HOST_H

#include <limits.h>
#include "../core/ctl.h"
#include "host_layout.h"

#define HOST_DIR_BYTES     1024
#define HOST_OPTIONS_BYTES (HOST_DIR_BYTES + 64)

enum host_state {
	HOST_UNFINISHED, /* init or join has begun */
	HOST_READY,
	HOST_REMOVED,   /* the cluster has removed the host, so delete its data */
	HOST_ABANDONED, /* the host leaves without a confirmation, so keep its data */
};

enum host_program { HOST_NODE, HOST_MOUNT, HOST_PROGRAMS };

struct host {
	/* host_save() writes the following fields to host.json: */
	enum host_state state;
	char origin[HOST_DIR_BYTES]; /* "init", "init --restore FILE" or "join ADDRESS" */
	char data_dir[HOST_DIR_BYTES], mount[HOST_DIR_BYTES]; /* absolute, without links */
	char address[CTL_ADDRESS_BYTES];                      /* of the node; "": no node */
	char name[CERT_WORD_MAX + 1], cluster[CERT_WORD_MAX + 1];
	raft_id id; /* the node's id; 0: no node, or the cluster has not chosen the id yet */
	bool foreground;
	bool created_data_dir, created_mount; /* these directories did not exist before */

	uint16_t api_port; /* port of etcd's API, only known during init and join; 0: none */
	struct ctl *ctl;
	const struct host_runner *runner;
};

static inline bool host_has_node(const struct host *h)
{
	return h->address[0] != '\0';
}

/* One way to run the node and the mount. */
struct host_runner {
	/* Start the program unless it runs. Does not wait until the program answers. */
	int (*start)(const struct host *h, enum host_program program, struct rfs_err *err);
	/* Stop the program if it runs, and wait for its end. */
	int (*stop)(const struct host *h, enum host_program program, struct rfs_err *err);
	/* Return an error if the program has failed since its start. */
	int (*check)(const struct host *h, enum host_program program, struct rfs_err *err);
	/* Stop both programs permanently. */
	int (*remove)(const struct host *h, struct rfs_err *err);
};

/* ---- host.c: what all five commands do ---- */

/* Run `command` with a new struct host, and print its error. Returns an exit code. */
int host_run_command(struct ctl *ctl, int (*command)(struct host *h, struct rfs_err *err));
void host_print_step(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
int host_check_interrupt(struct rfs_err *err);
/* Set `err` to "cannot VERB PATH: " and the text of errno. */
int host_errno(struct rfs_err *err, const char *verb, const char *path);
/* Lock the data directory against other commands, until host_unlock() or the process ends. */
int host_lock(const struct host *h, struct rfs_err *err);
void host_unlock(void);
/* Load and lock the host that --data-dir names, or else the default one. */
int host_open(struct host *h, struct rfs_err *err);
/* Like host_open(), but fails unless the host is HOST_READY. */
int host_open_ready(struct host *h, struct rfs_err *err);
void host_mount_options(const struct host *h, char options[HOST_OPTIONS_BYTES]);

/* ---- host_record.c ---- */

/* Read the record in `dir`. Errors: -ENOENT, -EACCES (another user owns it), RFS_ECORRUPT. */
int host_load(struct host *h, const char *dir, struct rfs_err *err);
int host_save(const struct host *h, struct rfs_err *err);

/* ---- host_options.c ---- */

/* The options that init and join share. */
// clang-format off
#define HOST_SETUP_OPTIONS \
	{"listen", "ADDRESS:PORT", "where other hosts reach this node (default port: 7001)"}, \
	{"api-port", "PORT", "where this node serves etcd's API; 0: nowhere (default: 2379)"}, \
	{"mount", "DIR", "where to mount the directory (default: " HOST_DEFAULT_MOUNT ")"}, \
	{"id", "N", "the id of this node (default: the next unused one)"}, \
	{"name", "NAME", "the name of this host in the cluster (default: its host name)"}, \
	{"foreground", NULL, "run the node and the mount until SIGTERM, without systemd"}
// clang-format on

const char *host_option(const struct host *h, const char *name);
/* Fill in `h` from the options and their defaults. The address is only set by --listen. */
int host_parse_options(struct host *h, struct rfs_err *err);
/* Check that the options, parsed into `h`, do not contradict the record `saved`. */
int host_compare_options(const struct host *h, const struct host *saved, struct rfs_err *err);
/* Make `path`, which need not exist, absolute and free of links. `option` is for the message. */
int host_resolve_dir(const char *option, const char *path, char dir[HOST_DIR_BYTES],
                     struct rfs_err *err);

/* ---- host_address.c ---- */

/* Convert "HOST" or "HOST:PORT" to "HOST:PORT". */
int host_parse_address(const char *text, char address[CTL_ADDRESS_BYTES], struct rfs_err *err);
/* Choose the address of this host's node. `contact`: the address of another node, or NULL. */
int host_choose_address(const char *contact, char address[CTL_ADDRESS_BYTES], struct rfs_err *err);
/* Check that a node can listen on `address`. */
int host_check_address(const char *address, struct rfs_err *err);
/* Set h->api_port to the value of --api-port, or choose a free port. */
int host_choose_api_port(struct host *h, struct rfs_err *err);

/* ---- host_data.c: the data directory and the cluster file ---- */

/* Write the path of a file in the data directory to `path`, and return `path`. */
char *host_data_path(const struct host *h, const char *name, char path[PATH_MAX]);
/* Write the path of HOST_CLUSTER_FILE or HOST_RECORD_FILE to `path`, and return `path`. */
char *host_config_path(const struct host *h, const char *name, char path[PATH_MAX]);
char *host_node_path(const struct host *h, char path[PATH_MAX]);
bool host_dir_is_empty(const char *dir);
/* Create `dir` and its missing parents, with mode 0755. */
int host_make_dir(const char *dir, struct rfs_err *err);
/* Replace a file atomically. Everybody may read the file. */
int host_write_file(const char *path, const char *text, struct rfs_err *err);

/* Access files as the user who runs the node, until host_end_node_user(). Root must do this for
 * every change in the data directory, because that user can put symbolic links there. */
int host_begin_node_user(const struct host *h, struct rfs_err *err);
void host_end_node_user(void);

/* Check that a new host would overwrite nothing. */
int host_check_data_dir(const struct host *h, struct rfs_err *err);
int host_create_data_dir(struct host *h, struct rfs_err *err);
int host_write_cluster_file(const struct host *h, struct rfs_err *err);
/* Delete the cluster file and the data, but neither the keys nor the record. */
int host_delete_data(const struct host *h, struct rfs_err *err);
/* Delete all files of the host. If it is HOST_ABANDONED, first move data and keys aside. */
int host_delete_files(const struct host *h, struct rfs_err *err);

/* ---- host_mount_point.c ---- */

int host_check_mount_point(const struct host *h, struct rfs_err *err);
/* Create the mount point. With services, also make it immutable. */
int host_create_mount_point(const struct host *h, struct rfs_err *err);
void host_remove_mount_point(const struct host *h);
/* Not even root can create files in an immutable directory. Returns 0 or -errno. */
int host_set_immutable(int dir_fd, bool immutable);
/* Returns 0 if raftfs serves the mount point, -ENOTCONN if raftfs has died, or another -errno. */
int host_probe_mount(const struct host *h);
/* Unmount the mount of a raftfs that has died. Returns whether there was one. */
bool host_detach_dead_mount(const struct host *h);

/* ---- host_services.c: systemd runs the programs ---- */

#define HOST_UNIT_BYTES     254 /* "UNIT.d" must be a valid file name */
#define HOST_PROPERTY_BYTES 300

extern const struct host_runner host_services;
/* Name the unit of a program. The mount point is escaped as by `systemd-escape --path`. Returns
 * false if the name is too long. */
bool host_name_unit(const struct host *h, enum host_program program, char unit[HOST_UNIT_BYTES]);
/* Ask systemd for a property of a unit, such as "SubState". */
int host_get_unit_property(const char *unit, const char *name, char value[HOST_PROPERTY_BYTES],
                           struct rfs_err *err);
int host_check_services(const struct host *h, struct rfs_err *err);
/* Configure the units, and enable them for the next boot. */
int host_install_services(const struct host *h, struct rfs_err *err);

/* ---- host_foreground.c: this process runs the programs ---- */

extern const struct host_runner host_children;
/* Keep the programs running, until a signal arrives or the host leaves. `listener` comes from
 * host_control_listen(). */
int host_supervise(struct host *h, int listener, struct rfs_err *err);

/* ---- host_control.c: another raftctl, started with --foreground, runs the programs ---- */

extern const struct host_runner host_remote;
bool host_is_supervised(const struct host *h);
/* Listen for the requests that other raftctl processes send through host_remote. Returns the
 * listening socket, or an error. */
int host_control_listen(const struct host *h, struct rfs_err *err);
/* Accept one request of host_remote, and execute it with h->runner. Returns false if the request
 * was `remove`. Its sender then waits for the end of this process. */
bool host_control_serve(const struct host *h, int listener);

/* ---- host_cluster.c: requests to the cluster ---- */

/* What the nodes report about one node and the other members. */
struct host_view {
	bool has_leader;
	bool is_refused; /* no other node accepts this host, and at least one refuses it */
	bool answers;    /* the node itself */
	bool is_member;
	bool is_voter;
	bool is_settled; /* no change of the members is in progress */
	bool receives_snapshot;
	uint64_t applied, leader_commit;
	unsigned other_voters, other_voters_up;
};

/* Create a client with this host's certificate. Free it with ctl_free_second(). NULL: error. */
struct ctl *host_connect(const struct host *h, struct rfs_err *err);
int host_view_node(const struct host *h, raft_id id, struct host_view *view, struct rfs_err *err);
/* Whether the other voters that answer are a majority, even while the node is stopped. */
bool host_others_have_quorum(const struct host_view *view);
/* Send a request about node `id` to the leader. Removing a node that is no member succeeds. */
int host_admin(const struct host *h, enum wire_admin_kind kind, raft_id id, struct rfs_err *err);

/* ---- host_wait.c: steps that wait ---- */

/* Start the program, and wait until it answers. This needs no quorum. */
int host_start(const struct host *h, enum host_program program, struct rfs_err *err);
/* Wait until the node votes and has caught up. There is no time limit while it makes progress. */
int host_wait_for_vote(const struct host *h, struct rfs_err *err);
/* Wait until the answers of the mount are not stale. */
int host_wait_for_fresh_mount(const struct host *h, struct rfs_err *err);

/* ---- host_setup.c: the steps of init and join ---- */

/* The steps in which init and join differ. Only `create_keys` is required. */
struct host_setup {
	const char *contact; /* see host_choose_address() */
	/* Fill HOST_TLS_DIR, and set the host's name, id and cluster. Runs as the node's user. */
	int (*create_keys)(struct host *h, void *ctx, struct rfs_err *err);
	/* Undo `create_keys` and `add_node` in the cluster. Runs as the node's user. */
	int (*withdraw)(const struct host *h, void *ctx, struct rfs_err *err);
	/* Runs before the node starts. */
	int (*create_data)(const struct host *h, struct rfs_err *err);
	/* Runs when the node and the mount have started. */
	int (*add_node)(const struct host *h, void *ctx, struct rfs_err *err);
	void *ctx;
};

/* Set up the host. The caller must have set h->origin. With --foreground, this function returns
 * only when the node and the mount have stopped. */
int host_set_up(struct host *h, const struct host_setup *setup, struct rfs_err *err);

#endif
