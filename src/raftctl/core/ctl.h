/* One run of raftctl: its command line, its connection to a cluster, and its messages. Every command gets the
 * `struct ctl`, and no code outside src/raftctl/ knows it. ../commands.c describes the folders. */
#ifndef RFS_RAFTCTL_CORE_CTL_H
#define RFS_RAFTCTL_CORE_CTL_H

#include <stdio.h>
#include "../../base/text.h"
#include "args.h"

enum ctl_exit {
	CTL_DONE = 0,
	CTL_NO = 1,        /* failed, for example because the key does not exist */
	CTL_USAGE = 2,     /* wrong usage or configuration */
	CTL_NO_ANSWER = 3, /* no answer from a quorum in time */
	CTL_REFUSED = 4,   /* permission denied, or the node belongs to another cluster */
};

struct shell;

struct ctl {
	struct ctl_args args;
	const struct ctl_delegated *delegated; /* NULL unless this program is raftfs */
	struct rfs_err not_delegated;          /* why raftctl could not execute raftfs */
	struct connection *connection;
	struct cluster *cluster;         /* that of `connection` */
	struct dialog dialog;            /* prints and asks on behalf of a procedure */
	char key[FS_PATH_BYTES_MAX + 2]; /* see ctl_take_key() */
	struct shell *shell;             /* the shell that runs this command; NULL: there is none */
	bool reads_script; /* the shell reads commands from a pipe or file on standard input */
	struct config_node chosen; /* by the shell's command `connect`; port 0: none */
	const char *place; /* prefix of error messages, such as "line 3"; NULL: none; borrowed */
	size_t message_columns; /* messages are wrapped at this width; 0: they are not */
	int stdout_error;  /* errno of the first failed write to standard output; 0: none */
};

/* Give `ctl`, which is all zero but for its arguments, a closed connection and a dialog. */
void ctl_init(struct ctl *ctl);
/* Connect to the cluster that the command line names, unless the connection is open. ctl_exit_of() returns the exit
 * code for an error. */
[[nodiscard]] int ctl_open(struct ctl *ctl, struct rfs_err *err);
/* A second `struct ctl` that talks to another cluster or node while `ctl` is in use. Its messages
 * have the same prefix. ctl_free_second() closes and frees it, and accepts NULL. */
struct ctl *ctl_new_second(const struct ctl *ctl);
void ctl_free_second(struct ctl *ctl, struct ctl *second);

bool ctl_has_option(const struct ctl *ctl, enum option_id id);
/* Like ctl_args_number(), but prints the error. Returns CTL_DONE or CTL_USAGE. */
[[nodiscard]] int ctl_take_number(const struct ctl *ctl, enum option_id id, uint64_t *out);
/* Whether only raftfs can run this command line (start/start.h). */
bool ctl_is_delegated(const struct ctl_args *args);
/* Run the command ctl->args.command, and return its exit code. Connects to the cluster if necessary, and disconnects
 * unless the shell continues. */
[[nodiscard]] int ctl_run(struct ctl *ctl);

/* Print "raftctl: message" on stderr, with names escaped as by text_print(). Returns `status`, so
 * that a command can return the result. */
int ctl_error(const struct ctl *ctl, enum ctl_exit status, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));
/* Print a warning or a notice in the same form. It does not affect the exit code. */
void ctl_warn(const struct ctl *ctl, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Print the failure `f` and its remedy, and free it. Returns the exit code for it, or CTL_DONE if `f` is not set. */
[[nodiscard]] int ctl_report(const struct ctl *ctl, struct failure *f);
/* The same for `err`, which must be set. */
[[nodiscard]] int ctl_print_failure(const struct ctl *ctl, const struct rfs_err *err);
void ctl_vprint_notice(const struct ctl *ctl, const char *fmt, va_list ap)
        __attribute__((format(printf, 2, 0)));
/* Print an error such as "ID must be a number, not x" (x: `found`, or NULL) and the usage. */
[[nodiscard]] int ctl_usage_error(const struct ctl *ctl, const char *why, const char *found);
enum ctl_exit ctl_exit_of(int code);

/* Returns the raftctl command `command`, plus the options with which the user selected the cluster and the certificate.
 * Without these options, the suggested command could change a different cluster. */
struct shell_line ctl_on_same_cluster(const struct ctl *ctl, struct shell_line command);

/* Remember errno after a failed write to standard output. main() reports it at the end. */
void ctl_note_stdout_error(struct ctl *ctl);

#endif
