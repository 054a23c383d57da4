/* A host is a machine that `raftctl init` or `raftctl join` has set up: it has a certificate, a mount, and usually a
 * node. `raftctl mount add` gives it further mounts. This folder sets hosts up, changes them, and takes them down again.
 *
 * Each command is a series of steps, and each step can be repeated. So a command that was killed continues when it is
 * typed again. A command first finds and locks its host (programs/host_command.h), then checks, and only then changes
 * something. The folders, from the bottom up:
 *
 *   state/       this struct and its file host.json; host_layout.h names the files and units; host_machine.h is the
 *                table through which procedures reach their machine; host_cluster.h asks and changes the cluster
 *   addresses/   chooses and checks the node's addresses, and detects clones
 *   procedures/  the order of checks, requests and waits in join, rebuild, leave, move and the changes of members. They
 *                have no clock, file or process of their own, so the simulator runs them too (tests/sim/machines.c)
 *   programs/    the data directory, and the node and the mounts as systemd services or as children
 *   backups/     the daily backups
 *   setup/       the whole commands on this machine, and host_local.h, the real machine
 *
 * ../sites/ has the procedures for a second site. Nothing here prints: messages and questions go to host.dialog.
 *
 * All functions block. Those with `err` return 0 or a negative code: RFS_ECONFIG for a wrong choice, -EINTR after
 * Ctrl-C, and -ECANCELED if the user declines. */
#ifndef RFS_HOST_STATE_HOST_H
#define RFS_HOST_STATE_HOST_H

#include <limits.h>
#include <stdio.h>
#include "../../base/text.h"
#include "../../cluster/local/connection.h"
#include "../../roster/roster.h"
#include "../../status/catch_up.h"
#include "host_layout.h"

#define HOST_DIR_BYTES         1024
#define HOST_FURTHER_MAX       16
#define HOST_GIVEN_BYTES       1024 /* the options of `raftctl mount add` */
#define HOST_OPTIONS_BYTES     (HOST_GIVEN_BYTES + 2 * HOST_DIR_BYTES + 64)
#define HOST_ALL_OPTIONS_BYTES 8192 /* with the options that the administrator has added */

enum host_state {
	HOST_UNFINISHED, /* init or join has begun */
	HOST_READY,
	HOST_REMOVED,   /* the cluster has removed the host, so delete its data */
	HOST_ABANDONED, /* the host leaves without a confirmation, so keep its data */
};

enum host_program { HOST_NODE, HOST_MOUNT, HOST_PROGRAMS };

/* What host_control() does with a program. For HOST_MOUNT, the first two act on all mounts of the host, and the others
 * on its main mount. The numbers are sent to raftctl of other releases. */
enum runner_action {
	/* Unless it runs, or is the mount of a witness. Does not wait for an answer. */
	RUNNER_START = 1,
	RUNNER_STOP, /* if it runs, and wait for its end */
	RUNNER_CHECK,         /* return an error if it has failed since its start */
	RUNNER_REMOVE,        /* stop all programs permanently */
	RUNNER_CAN_HAND_OVER, /* does nothing; the raftctl of release 1.3.0 sends it before a handover */
	RUNNER_HAND_OVER, /* start the installed raftfs, and wait until it has taken the mount over */
};

/* What the user has chosen, as it was typed; NULL: the default. Each value is checked where it is used. */
struct host_choices {
	const struct backup_choices *backups;
	const char *data_dir, *mount, *name, *cluster, *id;
	const char *listen, *advertise, *api_port, *metrics;
	const char *backup; /* that `init` restores */
	bool foreground, mount_only;
	struct config_tls_given tls;
};

/* A mount that `raftctl mount add` has added. */
struct further_mount {
	char path[HOST_DIR_BYTES];      /* absolute, without links */
	char options[HOST_GIVEN_BYTES]; /* as the user gave them; see host_mount_options() */
	unsigned created_dirs;          /* this many directories at the end of `path` did not exist before */
};

struct host;

/* What a procedure needs from its caller besides the dialog. */
struct host_caller {
	/* Show how far node `id` has caught up. `progress` is NULL when the wait has ended. May be NULL. */
	void (*on_catch_up)(void *ctx, raft_id id, const struct catch_up *progress);
	/* Called when init or join has set up a new host, before --foreground begins to supervise it. */
	void (*on_set_up)(void *ctx, const struct host *h);
	/* Returns the user's command, changed to announce the address `announced` (host_nat.h). */
	struct shell_line (*repeat_behind_nat)(void *ctx, const char *announced, bool keeps_listen);
	void *ctx;
	bool hides_token;        /* that command has the word TOKEN in place of the token */
	struct buf next_command; /* lines to show below the error; see host_offer() */
};

struct host {
	/* host_save() writes the following fields to host.json: */
	enum host_state state;
	char origin[HOST_DIR_BYTES]; /* "init", "init --restore FILE" or "join ADDRESS" */
	char data_dir[HOST_DIR_BYTES], mount[HOST_DIR_BYTES]; /* absolute, without links */
	char address[CONNECTION_ADDRESS_BYTES]; /* that the node announces; "": no node */
	char listen[CONNECTION_ADDRESS_BYTES];  /* where the node listens; "": at `address` */
	char name[CERT_WORD_MAX + 1], cluster[CERT_WORD_MAX + 1];
	char first_authority[ROSTER_HASH_BYTES]; /* in the token of the join; "": not known */
	raft_id id; /* the node's id; 0: no node, or the cluster has not chosen the id yet */
	bool is_witness; /* the node has no data, and the host has neither a mount nor backups */
	bool foreground;
	bool created_data_dir, created_mount; /* these directories did not exist before */
	struct further_mount further[HOST_FURTHER_MAX];
	size_t n_further;

	uint16_t api_port;  /* port of etcd's API, only known during init and join; 0: none */
	bool is_mount_only; /* only during join: --mount-only or the token says so */
	/* The cluster has no roster, so only a request tells the leader the node's role. Only simulated hosts can be
	 * like this, because raftctl manages no host that was set up by hand. */
	bool has_no_roster;

	/* The caller sets the following fields: */
	struct host_choices choices;
	const struct dialog *dialog;
	struct host_caller *caller;
	uint64_t timeout_ms; /* of one request */
	/* Nodes at which host_admin() also looks for the leader, although this host's files may not list them; or NULL. */
	const struct host_contacts *contacts;
	const struct host_machine *machine;
	void *machine_ctx;
	/* Runs the programs: host_services(), host_children() or host_remote(). */
	int (*runner)(const struct host *h, enum runner_action action, enum host_program program,
	              struct rfs_err *err);
};

static inline bool host_has_node(const struct host *h)
{
	return h->address[0] != '\0';
}

static inline bool host_has_data(const struct host *h)
{
	return host_has_node(h) && !h->is_witness;
}

static inline int host_control(const struct host *h, enum runner_action action,
                               enum host_program program, struct rfs_err *err)
{
	if (action == RUNNER_START && program == HOST_MOUNT && h->is_witness)
		return 0;
	return h->runner(h, action, program, err);
}

/* Parse the user's choice `text` for `option`. Leaves *out unchanged if `text` is NULL. */
[[nodiscard]] int host_parse_number(const char *option, const char *text, uint64_t min,
                                    uint64_t max, uint64_t *out, struct rfs_err *err);
/* For procedures: machine_check_interrupt(). */
[[nodiscard]] int host_check_interrupt(struct rfs_err *err);
/* Take the result `rc` of dialog_confirm(). If the user has declined, say so at once, before any step is undone, and
 * return -ECANCELED without a message. */
[[nodiscard]] int host_take_answer(const struct host *h, int rc, struct rfs_err *err);
/* Set `err` to "cannot VERB PATH: " and the text of errno. */
int host_errno(struct rfs_err *err, const char *verb, const char *path);

/* Write the path of a file in the data directory to `path`, and return `path`. */
char *host_data_path(const struct host *h, const char *name, char path[PATH_MAX]);
/* Write the path of HOST_CLUSTER_FILE or HOST_RECORD_FILE to `path`, and return `path`. */
char *host_config_path(const struct host *h, const char *name, char path[PATH_MAX]);
char *host_node_path(const struct host *h, char path[PATH_MAX]);
/* This host's node in the cluster file, valid until the next call. NULL: none, or no valid file. */
const struct config_node *host_load_node(const struct host *h);
bool host_is_inside(const char *path, const char *dir); /* or equal to it */
bool host_dir_is_empty(const char *dir);
/* Create `dir` and its missing parents, with mode 0755. */
[[nodiscard]] int host_make_dir(const char *dir, struct rfs_err *err);
/* Replace a file atomically. Everybody may read the file. */
[[nodiscard]] int host_write_file(const char *path, const char *text, struct rfs_err *err);

/* ---- host_mounts.c: the main mount, which init or join has set up, and the further ones ---- */

/* Returns the path of mount number `i`, or NULL after the last one. The main mount is the first. A witness has none. */
const char *host_mount_at(const struct host *h, size_t i);
/* Returns the path of the mount that contains `path` or is at `path`, or NULL. */
const char *host_find_mount_around(const struct host *h, const char *path);
bool host_has_mount_at(const struct host *h, const char *path);
const struct further_mount *host_find_further(const struct host *h, const char *path); /* or NULL */
/* Get the options that raftctl gives to the raftfs of the mount at `path`. */
void host_mount_options(const struct host *h, const char *path, char options[HOST_OPTIONS_BYTES]);
/* Get the value of the last option in `list` that begins with `name`, such as "subdir=". Returns false if there is
 * none. */
bool host_get_option(const char *list, const char *name, char value[HOST_GIVEN_BYTES]);

/* ---- host_record.c: the file host.json, which records how this host was set up ---- */

/* Read the record in `dir`. Errors: -ENOENT, -EACCES (another user owns it), RFS_ECORRUPT. */
[[nodiscard]] int host_load(struct host *h, const char *dir, struct rfs_err *err);
/* A copy of it. */
[[nodiscard]] int host_load_file(struct host *h, const char *path, struct rfs_err *err);
[[nodiscard]] int host_save(const struct host *h, struct rfs_err *err);

#endif
