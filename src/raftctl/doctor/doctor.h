/* The checks of `raftctl doctor`. Each check adds findings to a report. No check repairs anything,
 * and no check needs another one to have succeeded. */
#ifndef RFS_RAFTCTL_DOCTOR_DOCTOR_H
#define RFS_RAFTCTL_DOCTOR_DOCTOR_H

#include "../core/survey.h"
#include "../host/host.h"

#define DOCTOR_PATH_MAX (CONFIG_PATH_MAX + 64)

/* A node that belongs to this host. */
struct doctor_node {
	raft_id id;
	char data_dir[DOCTOR_PATH_MAX];
	uid_t user; /* the user that runs the node */
};

struct doctor {
	struct ctl *ctl;
	uint64_t timeout_ms; /* how long the nodes, a mount or a disk may take to answer */
	struct config cfg;   /* all zero if there is no valid cluster file */
	bool has_record;     /* `raftctl init` or `raftctl join` has set up this host */
	struct host host;    /* if `has_record` */
	bool has_services;   /* systemd runs the programs of this cluster file */
	struct doctor_node nodes[CONFIG_NODES_MAX];
	size_t n_nodes;
	struct survey *survey; /* NULL: the nodes could not be asked */

	const char *check; /* name of the running check */
	json_t *findings;
	size_t n_problems, n_warnings;
};

/* ---- doctor_report.c ---- */

enum doctor_result {
	DOCTOR_OK,
	DOCTOR_SKIPPED, /* the check was not possible */
	DOCTOR_WARNING, /* needs attention, but does not change the exit code */
	DOCTOR_PROBLEM,
};

/* Add a finding of the running check. After a warning or a problem, call doctor_advise(). */
void doctor_report(struct doctor *d, enum doctor_result result, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Add to the latest finding the command that the user should type next. An explanation may
 * follow after "#", as in a shell. */
void doctor_advise(struct doctor *d, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* The advice if a file with a managed key or certificate is lost. */
#define DOCTOR_JOIN_AGAIN "raftctl leave --help  # restore the file, or leave and join again"
/* Print the last line of the report, or with --json the whole report. */
void doctor_finish_report(const struct doctor *d);

/* A path, quoted for a shell if necessary. Use doctor_quote(path).text as an argument of a call. */
struct doctor_word {
	char text[DOCTOR_PATH_MAX];
};
struct doctor_word doctor_quote(const char *path);

/* ---- doctor_probe.c ---- */

/* Examine `path` and fill in `result`. Returns 0 or -errno. Runs in a child process without
 * open files, which ends when the function returns. */
typedef int (*doctor_probe_fn)(const char *path, void *result);

/* Run a function that may hang in a child process. The `size` bytes of `result` are copied to the
 * child and back. Returns what `probe` returns, or -ETIMEDOUT after d->timeout_ms; `result` then
 * contains what the function has written so far. */
int doctor_probe(const struct doctor *d, const char *path, void *result, size_t size,
                 doctor_probe_fn probe);

/* ---- doctor_config.c ---- */

/* Load d->cfg and d->host. Returns whether there are nodes that raftctl can try to ask. */
bool doctor_check_config(struct doctor *d);
/* Store the nodes that belong to this host in d->nodes. Call this after doctor_ask_nodes(). */
void doctor_find_own_nodes(struct doctor *d);
bool doctor_is_own_node(const struct doctor *d, raft_id id);

/* ---- doctor_network.c ---- */

/* Ask all nodes for their status, and store the answers in d->survey. `connected` has an open
 * client, which owns the survey. */
void doctor_ask_nodes(struct doctor *d, struct ctl *connected);
/* These checks need d->survey. */
void doctor_check_ports(struct doctor *d);
void doctor_check_quorum(struct doctor *d);

/* ---- doctor_compare.c: these checks need d->survey ---- */

void doctor_check_clock(struct doctor *d);
void doctor_check_versions(struct doctor *d);

/* ---- doctor_rights.c: this check needs d->survey ---- */

void doctor_check_rights(struct doctor *d);

/* ---- doctor_services.c ---- */

void doctor_check_services(struct doctor *d);
/* Advise how to start a host that was set up with --foreground, or how to finish its setup. */
void doctor_advise_setup(struct doctor *d);
uid_t doctor_find_node_user(const struct doctor *d, const struct doctor_node *node);

/* ---- doctor_mount.c, doctor_certificates.c, doctor_disk.c ---- */

void doctor_check_mount(struct doctor *d);
void doctor_check_certificates(struct doctor *d);
void doctor_check_disk(struct doctor *d);

#endif
