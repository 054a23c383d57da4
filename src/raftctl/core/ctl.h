/* Functions and types that the commands of raftctl use.
 *
 * Each command is a `const struct ctl_command` in its own file cmd_NAME.c, and commands.c lists it.
 * `struct ctl` is the state of one run. Commands use the asynchronous client as if it were
 * synchronous: ctl_start() sends an operation, and ctl_wait() runs the event loop until the answer
 * arrives. Several operations can be in progress. */
#ifndef RFS_RAFTCTL_CTL_H
#define RFS_RAFTCTL_CTL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <jansson.h>
#include <uv.h>
#include "../../base/buf.h"
#include "../../base/err.h"
#include "../../model/op.h"
#include "../../base/text.h"
#include "../../client/client.h"
#include "../../client/survey.h"
#include "../../config/config.h"
#include "../../roster/roster.h"

enum ctl_exit {
	CTL_DONE = 0,
	CTL_NO = 1,        /* failed, for example because the key does not exist */
	CTL_USAGE = 2,     /* wrong usage or configuration */
	CTL_NO_ANSWER = 3, /* no answer from a quorum in time */
	CTL_REFUSED = 4,   /* permission denied, or the node belongs to another cluster */
};

#define CTL_OPERANDS_MAX       16
#define CTL_OPTIONS_MAX        16
#define CTL_TIMEOUT_MS_DEFAULT 10000u

struct ctl;

struct ctl_option {
	const char *name;  /* "json" means --json, and "k" means -k; NULL ends the list */
	const char *value; /* its value in the --help text, such as "FILE"; NULL: it has none */
	const char *help;
};

struct ctl_command {
	const char *name;
	const char *operands; /* arguments in the usage line, such as "KEY VALUE|-" */
	const char *summary;  /* one line for the list of commands */
	const char *details;  /* the rest of the --help text: examples, explanation, exit codes */
	size_t operands_min, operands_max;
	const struct ctl_option *options; /* may be NULL */
	bool offline;                     /* ctl_run() does not connect to a cluster first */
	bool takes_program;               /* "--" after an operand begins ctl_args.program */
	int (*run)(struct ctl *ctl);      /* returns an exit code */
};

/* ---- commands.c ---- */

extern const struct ctl_command *const ctl_commands[];           /* ends with NULL */
const struct ctl_command *ctl_command_by_name(const char *name); /* NULL: unknown */

/* ---- args.c: the command line ---- */

struct ctl_args {
	const char *cluster;                            /* path of the cluster file; NULL: search */
	const char *data_dir;                           /* --data-dir, or NULL */
	struct config_tls_given tls;                    /* --ca, --cert, --key */
	struct config_node endpoints[CONFIG_NODES_MAX]; /* --endpoint; id 0 */
	size_t n_endpoints;
	uint64_t timeout_ms; /* 0: not given */
	bool json, help, version;
	const struct ctl_command *command; /* NULL: print the --help text of raftctl */
	const char *operands[CTL_OPERANDS_MAX];
	size_t n_operands;
	char **program; /* a program and its arguments, up to the NULL of argv; NULL: none */
	/* Values of command->options: "" if an option has no value, NULL if it was not given. */
	const char *options[CTL_OPTIONS_MAX];
};

extern const struct ctl_option ctl_common_options[]; /* options of every command */

/* Parse the command line. Options may precede or follow the command, and "--" ends them. "-" and
 * "-5" are no options. Borrows from argv. Error: -EINVAL. */
int ctl_args_parse(struct ctl_args *a, int argc, char **argv, struct rfs_err *err);

/* Get the value of a command's option: "" if it has none, NULL if the option was not given. */
const char *ctl_args_option(const struct ctl_args *a, const char *name);

bool ctl_parse_id(const char *text, raft_id *id);
/* Print an error such as "ID must be a number, not x" (x: `found`, or NULL) and the usage. */
int ctl_usage_error(const struct ctl *ctl, const char *why, const char *found);

/* ---- help.c ---- */

void ctl_help(const struct ctl_command *command); /* print the --help text; NULL: of raftctl */

/* ---- ctl.c: the run ---- */

struct shell;

struct ctl {
	struct ctl_args args;
	uv_loop_t *loop;
	struct client *client;                      /* exists between ctl_open() and ctl_close() */
	struct config_node nodes[CONFIG_NODES_MAX]; /* nodes to connect to; id 0: unknown */
	size_t n_nodes;
	char cluster[CONFIG_NAME_MAX + 1]; /* "" if unknown */
	struct tls_context *tls;           /* NULL: no TLS */
	/* Paths of the certificate files for `tls`. If tls_settled, they stay the same when the
	 * shell connects to another cluster. */
	struct config_tls tls_files;
	bool tls_settled;
	uint64_t timeout_ms; /* of one operation */
	struct shell *shell; /* the shell that runs this command; NULL: there is none */
	const char *place;   /* prefix of error messages, such as "line 3"; NULL: none; borrowed */
	int stdout_error;    /* errno of the first failed write to standard output; 0: none */
	bool catches_interrupts;
	bool has_lookup; /* main() must use _exit(2): exit(3) would wait for a host name lookup */
};

/* Find the cluster and create a client. ctl_exit_of() returns the exit code for an error. */
int ctl_open(struct ctl *ctl, struct rfs_err *err);
void ctl_close(struct ctl *ctl);
/* A second `struct ctl` that talks to another cluster or node while `ctl` is in use. Its messages
 * have the same prefix, and Ctrl-C has the same effect. ctl_free_second() closes and frees it. */
struct ctl *ctl_new_second(const struct ctl *ctl);
void ctl_free_second(struct ctl *ctl, struct ctl *second);

/* Run the command ctl->args.command. Connects to the cluster if necessary, and disconnects unless
 * the shell continues. Returns the exit code. */
int ctl_run(struct ctl *ctl);

/* From now on Ctrl-C interrupts the command instead of ending the program: ctl_interrupted()
 * becomes true, and ctl_wait() returns -EINTR. Returns false if Ctrl-C was already caught. */
bool ctl_catch_interrupts(struct ctl *ctl);
void ctl_release_interrupts(struct ctl *ctl); /* Ctrl-C ends the program again */
bool ctl_interrupted(void);
void ctl_interrupt(void); /* has the effect of Ctrl-C; a signal handler may call it */
void ctl_forget_interrupt(void);

/* Print "raftctl: message" on stderr, with names escaped as by text_print(). Returns `status`, so
 * that a command can return the result. */
int ctl_error(const struct ctl *ctl, enum ctl_exit status, const char *fmt, ...)
        __attribute__((format(printf, 3, 4)));

/* Wait until the event loop has handled an event, such as an answer, at most `ms` milliseconds. */
void ctl_turn(struct ctl *ctl, uint64_t ms);
/* Run the event loop, if there is one, until an event such as an answer arrives or `fd` is
 * readable, at most `ms` milliseconds. Returns what poll(2) reports about `fd`. */
int ctl_poll(struct ctl *ctl, int fd, int ms);
/* Wait until `fd` is readable or the user presses Ctrl-C. The event loop runs meanwhile, so that
 * the session stays alive. */
void ctl_wait_readable(struct ctl *ctl, int fd);
/* Wait until `fd` is readable, and read at most `n` bytes. Returns their number, 0 at the end,
 * -EINTR after Ctrl-C, or another -errno. */
ssize_t ctl_read(struct ctl *ctl, int fd, void *to, size_t n);

/* ---- call.c: operations ---- */

/* One operation in the cluster. When it is `done`, `result` is the answer. */
struct ctl_call {
	bool done;
	struct client_req *req;  /* while the operation is in progress */
	struct fs_result result; /* result.data points into `data` */
	struct buf data;
};

void ctl_start(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op);
/* Wait for the answer to an operation, and return its result.err. If all nodes refuse the
 * connection, returns RFS_EIDENTITY or RFS_EVERSION before the timeout. */
int ctl_wait(struct ctl *ctl, struct ctl_call *call);
/* Start an operation with ctl_start(), and wait for its answer with ctl_wait(). */
int ctl_do(struct ctl *ctl, struct ctl_call *call, const struct fs_op *op);
/* Cancel the operation if it is in progress, and free the result. `call` may be all zero. */
void ctl_call_end(struct ctl_call *call);

/* Print why the operation on `key` failed with `code`, and what the user can do. Returns the
 * exit code. `change`: the operation was a change, whose outcome may be unknown. */
int ctl_failed(struct ctl *ctl, const char *key, int code, bool change);
enum ctl_exit ctl_exit_of(int code);

/* Returns 0 if `text` is a valid key. Otherwise prints an error and returns an exit code. */
int ctl_check_key(const struct ctl *ctl, const char *text);
/* Like ctl_check_key(), but also refuses the reserved keys below .raft. */
int ctl_check_new_key(const struct ctl *ctl, const char *text);

/* ---- condition.c: changes, which may have a condition ---- */

/* The condition --if-version N. Version 0, or --create, means that the key must not exist. */
struct ctl_condition {
	bool is_set;
	uint64_t version;
};

/* Parse the options --if-version and --create. Returns an exit code. */
int ctl_condition_take(struct ctl *ctl, const char *key, struct ctl_condition *c);
/* Make one change in the cluster. If `only_if` is not NULL, this condition must hold. Returns
 * result->err. result->data is not valid afterwards. */
int ctl_change(struct ctl *ctl, struct fs_op op, const struct ctl_condition *only_if,
               struct fs_result *result);
/* Print the result of a change of `key`: why it failed, or with --json its log index. Returns an
 * exit code. */
int ctl_finish_change(struct ctl *ctl, const char *key, int code, const struct fs_result *result,
                      const struct ctl_condition *only_if);

/* ---- list_dir.c: directories ---- */

/* Get the directory that the argument number `operand` of the command names, and remove slashes at
 * both ends. Without this argument, `key` is "", the top directory. Returns 0, or an exit code
 * after printing an error. */
int ctl_take_folder(const struct ctl *ctl, size_t operand, char key[FS_PATH_BYTES_MAX + 1]);
/* Get the attributes of the file whose path is the first `n` bytes of `path`; "" and "/" are the
 * top directory. Errors: those of ctl_wait(). */
int ctl_resolve(struct ctl *ctl, const char *path, size_t n, struct fs_attr *attr);
int ctl_lookup(struct ctl *ctl, uint64_t dir, struct fs_str name, struct fs_attr *attr);

struct ctl_dir {
	struct ctl_entry {
		char *name;
		struct fs_attr attr;
	} * at; /* sorted by name */
	size_t n, cap;
};
/* Add the files in a directory to `dir`, which is all zero at first. Errors: as ctl_wait(). */
int ctl_list_dir(struct ctl *ctl, uint64_t ino, struct ctl_dir *dir);
void ctl_dir_add(struct ctl_dir *dir, struct fs_str name, const struct fs_attr *attr);
void ctl_dir_free(struct ctl_dir *dir);

/* ---- admin.c: administration ---- */

/* Like ctl_admin(), but prints nothing. Returns the code of client_admin_cb, and its `text`. */
int ctl_admin_request(struct ctl *ctl, const struct config_node *node,
                      const struct wire_admin *what, char text[WIRE_TEXT_MAX]);
/* Send a request to `node`, or to the leader if that is NULL, wait for the answer and print it.
 * Returns an exit code. */
int ctl_admin(struct ctl *ctl, const struct config_node *node, const struct wire_admin *what);

/* Send a request that concerns the roster, and get the roster after it. Prints only errors. Returns
 * an exit code; after CTL_DONE the caller frees `r` with roster_free(). */
int ctl_admin_roster(struct ctl *ctl, const struct wire_admin *what, struct roster *r);
/* Revoke a token or the certificate of a host, and print the outcome. Returns an exit code. */
int ctl_revoke(struct ctl *ctl, enum wire_admin_kind kind, const char *name);

/* ---- cmd_token.c ---- */

/* Create a token for a node, and print "raftctl join ADDRESS TOKEN". Returns an exit code. */
int ctl_print_join_command(struct ctl *ctl);

/* ---- survey.c: the status of all nodes ---- */

/* Ask all nodes for their status. After the first answer, the other nodes have `grace_ms`
 * milliseconds left. The result is complete when `pending` is 0; run the event loop until then.
 * ctl_surveys_end() frees the result. */
struct survey *ctl_survey_start(struct ctl *ctl, uint64_t timeout_ms, uint64_t grace_ms);
/* Ask all nodes for their status, and wait until the result is complete or for Ctrl-C. */
struct survey *ctl_survey(struct ctl *ctl, uint64_t timeout_ms, uint64_t grace_ms);
void ctl_surveys_end(struct ctl *ctl); /* free all surveys */

#define CTL_ADDRESS_BYTES (CONFIG_HOST_MAX + 16)

/* Get the nodes of `s` that raftctl shows, sorted by id. Returns their number. Borrows `s`. */
size_t ctl_sort_nodes(const struct survey *s, const struct survey_node *nodes[SURVEY_NODES_MAX]);
/* Get the address of a node: the one that it reports, or else the one where it was asked. */
const char *ctl_node_address(const struct survey_node *n);
bool ctl_disk_is_full(const struct wire_status *st);
json_t *ctl_node_json(const struct survey_node *n);
json_t *ctl_json_id(raft_id id); /* null for id 0 */

/* ---- cmd_restore.c ---- */

/* Create `dir` from a backup, as the data directory of node `id` of the cluster file. */
int ctl_restore_node(const char *backup, const char *cluster_file, raft_id id, const char *dir,
                     struct rfs_err *err);

/* ---- value.c: values of any size ---- */

/* One version of the value of a key. Large values are in a temporary file without a name. */
struct ctl_value {
	struct fs_attr attr;
	struct buf data; /* the whole value, unless `file` is set */
	FILE *file;
};

/* Read the value of a key. Errors: those of client_cb; -EISDIR; -EAGAIN if the value kept changing.
 * `err` is only set for errors of this machine, such as a full disk. */
int ctl_value_get(struct ctl *ctl, const char *key, struct ctl_value *v, struct rfs_err *err);
/* Like ctl_value_get(), for the file `name` in the directory `dir`, however long its key is. */
int ctl_value_get_at(struct ctl *ctl, uint64_t dir, const char *name, struct ctl_value *v,
                     struct rfs_err *err);
/* Like ctl_value_get(), but `get` already has the answer to FS_OP_GET. Takes get->data. */
int ctl_value_finish(struct ctl *ctl, struct ctl_call *get, struct ctl_value *v,
                     struct rfs_err *err);
/* Load the whole value into memory. */
int ctl_value_load(struct ctl_value *v, struct rfs_err *err);
/* Write a value to a file. An error of standard output is not returned: main() reports it. */
int ctl_value_write(struct ctl *ctl, const struct ctl_value *v, FILE *to, struct rfs_err *err);
void ctl_value_free(struct ctl_value *v);

/* Returns the operation that stores a value as the present user. `mode` 0: the default. */
struct fs_op ctl_put_op(const char *key, uint32_t mode, const void *p, size_t n);
/* Store a value of at most FS_WRITE_BYTES_MAX bytes. `only_if`, `result`: see ctl_change(). */
int ctl_value_put(struct ctl *ctl, const char *key, const void *p, size_t n,
                  const struct ctl_condition *only_if, struct fs_result *result);
/* Store everything that can be read from `fd` as the value of a key, in one step. `err` is only set
 * for errors of this machine. */
int ctl_value_put_fd(struct ctl *ctl, const char *key, int fd, const struct ctl_condition *only_if,
                     struct fs_result *result, struct rfs_err *err);
/* Copy `fd` to the empty file `ino`, in several steps. `err`: as above. */
int ctl_value_write_fd(struct ctl *ctl, uint64_t ino, int fd, struct rfs_err *err);

/* ---- output.c: tables, JSON and base64 ---- */

/* Format `cells` as a table, and append it to `out`. Tabs separate the cells of a row, and a
 * newline ends each row. Each column becomes as wide as its widest cell. */
void ctl_put_table(struct buf *out, const char *cells);

/* Print `cells` as a table, or with --json an object whose member `name` is `list`. Frees both. */
void ctl_print_list(const struct ctl *ctl, const char *name, json_t *list, struct buf *cells);

#define CTL_DATE_BYTES 32
/* Write a time in seconds since 1970 as "2026-11-20T12:00:00Z". Returns `out`. */
const char *ctl_format_date(int64_t at_s, char out[CTL_DATE_BYTES]);

void ctl_put_base64(struct buf *b, const void *p, size_t n);
/* Add bytes to a JSON object as the member `name`, or as `name`_base64 if they are not UTF-8. */
void ctl_json_set_bytes(json_t *object, const char *name, const void *p, size_t n);
/* Add a number to a JSON object, unless it is 0. */
void ctl_json_set_nonzero(json_t *object, const char *name, uint64_t n);
/* Print a JSON value and a newline, and free the value. */
void ctl_json_print(json_t *value);

/* Remember errno after a failed write to standard output. main() reports it at the end. */
void ctl_note_stdout_error(struct ctl *ctl);

#endif
