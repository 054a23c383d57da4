/* The shell, which `raftctl` without a command starts. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/check.h"
#include "../../base/clock.h"
#include "../core/command.h"
#include "../core/parser.h"
#include "../core/shell_words.h"
#include "../core/survey.h"
#include "shell.h"

#define CHOSEN_UP_MS 2000u

/* ---- the chosen node ---- */

/* Copy the list of all nodes from the client, so that commands find another node if the chosen one
 * fails. */
static void copy_known_nodes(struct ctl *ctl, const struct client_info *info)
{
	ctl->cluster->n_nodes = info->n_nodes;
	memcpy(ctl->cluster->nodes, info->nodes, sizeof(ctl->cluster->nodes));
}

static bool is_known_node(const struct ctl *ctl, const struct config_node *at)
{
	for (const struct config_node *n = ctl->cluster->nodes;
	     n < ctl->cluster->nodes + ctl->cluster->n_nodes; n++)
		if (config_same_address(n, at))
			return true;
	return false;
}

int shell_choose(struct shell *sh, const struct config_node *at, struct rfs_err *err)
{
	struct ctl *ctl = sh->ctl;
	uint64_t give_up_ms = clock_mono_ms() + CHOSEN_UP_MS;
	struct client_info info;

	sh->has_left_cluster = sh->has_left_cluster || !is_known_node(ctl, at);
	/* The chosen node may belong to another cluster, so connect with a new client. */
	connection_close(ctl->connection);
	sh->base.target.file = ctl->args.target.file = NULL;
	sh->base.target.endpoints[0] = ctl->args.target.endpoints[0] = *at;
	sh->base.target.n_endpoints = ctl->args.target.n_endpoints = 1;
	ctl->chosen.port = 0;
	sh->passed_on_text[0] = '\0';
	config_format_endpoint(at->host, at->port, sh->chosen_text, sizeof(sh->chosen_text));
	if (ctl_open(ctl, err) != 0)
		return err->code;
	client_choose(ctl->cluster->client, at);
	do
		client_get_info(ctl->cluster->client, &info);
	while (!info.chosen_ready && cluster_await_event(ctl->cluster, 10, give_up_ms));
	sh->passed_on = info.passed_on;
	if (!info.chosen_ready) {
		client_choose(ctl->cluster->client, NULL);
		return rfs_err_set(err, -ETIMEDOUT, "%s: no connection within 2 s",
		                   sh->chosen_text);
	}
	ctl->chosen = *at;
	copy_known_nodes(ctl, &info);
	return 0;
}

/* If a request went to the leader instead of the chosen node, print why, unless the last such
 * message was the same. */
static void report_passed_on(struct shell *sh)
{
	char text[sizeof(sh->passed_on_text)];
	struct client_info info;

	client_get_info(sh->ctl->cluster->client, &info);
	if (info.passed_on == sh->passed_on)
		return;
	sh->passed_on = info.passed_on;
	(void)snprintf(text, sizeof(text), "%s, so node %" PRIu64 " at %s was asked",
	               info.passed_on_why, info.leader, info.leader_address);
	if (info.leader == 0 || info.leader == sh->ctl->chosen.id ||
	    strcmp(text, sh->passed_on_text) == 0)
		return;
	memcpy(sh->passed_on_text, text, sizeof(text));
	ctl_warn(sh->ctl, "%s (this is shown once)", text);
}

/* Print a message if requests went to the leader instead of the chosen node. If the connection to
 * the chosen node is lost, print that, and send the next commands to the other nodes. */
static void report_chosen_node(struct shell *sh)
{
	struct ctl *ctl = sh->ctl;
	struct client_info info;

	if (ctl->chosen.port == 0 || ctl->cluster->client == NULL)
		return;
	(void)uv_run(ctl->connection->loop, UV_RUN_NOWAIT);
	report_passed_on(sh);
	client_get_info(ctl->cluster->client, &info);
	if (info.chosen != 0)
		return;
	(void)ctl_error(ctl, CTL_NO_ANSWER,
	                "the connection to %s is lost; commands now go to the other nodes "
	                "('connect HOST PORT' chooses one)",
	                sh->chosen_text);
	ctl->chosen.port = 0;
	copy_known_nodes(ctl, &info);
}

/* ---- one line ---- */

/* Whether the word ends the shell. Outside of the shell, raftctl has no such command. */
static bool is_quit(const char *word)
{
	return strcmp(word, "quit") == 0 || strcmp(word, "exit") == 0;
}

/* Run a command that has --cluster or --endpoint. The shell keeps its own connection. */
static int run_on_other_cluster(struct ctl *ctl, const struct ctl_args *args)
{
	struct ctl *other = ctl_new_second(ctl);
	int status;

	other->args = *args;
	status = ctl_run(other);
	ctl_free_second(ctl, other);
	return status;
}

static int run_args(struct shell *sh, struct ctl_args *args)
{
	/* An offline command, such as 'cluster status', needs the cluster file and no node. */
	bool uses_file = args->command->offline && !sh->has_left_cluster;
	const struct ctl_args *from = uses_file ? &sh->given : &sh->base;
	struct ctl *ctl = sh->ctl;
	int status;

	args->json = args->json || sh->base.json;
	if (args->target.timeout_ms == 0)
		args->target.timeout_ms = sh->base.target.timeout_ms;
	if (args->target.tls.ca == NULL && args->target.tls.cert == NULL &&
	    args->target.tls.key == NULL)
		args->target.tls = sh->base.target.tls;
	if (args->target.file != NULL || args->target.n_endpoints > 0)
		return run_on_other_cluster(ctl, args);
	args->target.file = from->target.file;
	args->target.n_endpoints = from->target.n_endpoints;
	memcpy(args->target.endpoints, from->target.endpoints, sizeof(args->target.endpoints));
	ctl->args = *args;
	report_chosen_node(sh);
	status = ctl_run(ctl);
	report_chosen_node(sh);
	if (ctl->cluster->client != NULL)
		cluster_surveys_end(ctl->cluster);
	return status;
}

static int run_quit(struct shell *sh, const struct words *w)
{
	bool asks = w->n == 2 && (strcmp(w->at[0], "help") == 0 || strcmp(w->at[1], "--help") == 0);

	if (asks)
		(void)puts("usage: quit\n\nLeave the shell. exit and Ctrl-D do the same.");
	else if (w->n > 1)
		return ctl_error(sh->ctl, CTL_USAGE, "too many arguments; usage: %s", w->at[0]);
	sh->ended = !asks;
	return CTL_DONE;
}

static int run_words(struct shell *sh, struct words *w)
{
	char *argv[SHELL_WORDS_MAX + 2] = {"raftctl"};
	struct ctl_args args;
	struct rfs_err err = {0};

	if (is_quit(w->at[0]) || (w->n == 2 && strcmp(w->at[0], "help") == 0 && is_quit(w->at[1])))
		return run_quit(sh, w);
	memcpy(argv + 1, w->at, w->n * sizeof(*argv));
	if (ctl_args_parse(&args, (int)w->n + 1, argv, &err) != 0)
		return ctl_error(sh->ctl, CTL_USAGE, "%s ('help' lists the commands)", err.msg);
	if (args.help) {
		ctl_help(args.command);
		if (args.command == NULL)
			(void)puts(
			        "\nOnly in the shell: help [COMMAND], quit (or exit, or Ctrl-D).");
		return CTL_DONE;
	}
	if (args.version) {
		(void)puts("raftctl " RAFTFS_VERSION);
		return CTL_DONE;
	}
	if (args.command == ctl_default_command)
		return ctl_error(
		        sh->ctl, CTL_USAGE,
		        "missing command, or 'shell' within the shell ('help' lists the commands)");
	return run_args(sh, &args);
}

static int run_line(struct shell *sh, const char *line)
{
	char place[32];
	struct words w;
	struct rfs_err err = {0};
	int status = CTL_DONE;

	sh->line++;
	(void)snprintf(place, sizeof(place), "line %u", sh->line);
	sh->ctl->place = sh->ctl->reads_script ? place : NULL;
	if (words_split(&w, line, &err) != 0) {
		status = ctl_error(sh->ctl, CTL_USAGE, "%s", err.msg);
	} else {
		if (w.n > 0)
			status = run_words(sh, &w);
		sh->ctl->args = sh->base; /* the line's arguments point into its words */
		words_free(&w);
	}
	(void)fflush(stdout);
	sh->ctl->place = NULL;
	return status;
}

/* ---- lines ---- */

static void read_terminal(struct shell *sh)
{
	struct edit *e = edit_new(sh);
	const char *line;

	(void)interrupts_catch();
	while (!sh->ended && (line = edit_line(e)) != NULL) {
		(void)run_line(sh, line);
		interrupts_forget();
	}
	edit_free(e);
}

/* Read a part of the script for getline(3). The event loop runs meanwhile, so that the session
 * stays alive. */
static ssize_t read_script(void *ctx, char *to, size_t n)
{
	struct shell *sh = ctx;
	ssize_t got = connection_read(sh->ctl->connection, STDIN_FILENO, to, n);

	if (got > 0)
		sh->line_bytes =
		        memchr(to, '\n', (size_t)got) != NULL ? 0 : sh->line_bytes + (size_t)got;
	if (got < 0 || sh->line_bytes > SHELL_LINE_BYTES_MAX) {
		errno = got < 0 ? (int)-got : EFBIG;
		return -1;
	}
	return got;
}

static int run_script(struct shell *sh)
{
	FILE *script = fopencookie(sh, "r", (cookie_io_functions_t){.read = read_script});
	int first = CTL_DONE, status = CTL_DONE;
	struct rfs_err err = {0};
	char *line = NULL;
	size_t cap = 0;
	ssize_t n;

	rfs_check(script != NULL);
	while (!sh->ended && (status == CTL_DONE || sh->keep_going) &&
	       (n = getline(&line, &cap, script)) >= 0 &&
	       words_check_encoding(line, (size_t)n, &err) == 0) {
		status = run_line(sh, words_trim_line(line));
		first = first == CTL_DONE ? status : first;
	}
	if (err.code != 0)
		first = ctl_error(sh->ctl, CTL_USAGE, "line %u: %s", sh->line + 1, err.msg);
	else if (ferror(script) != 0 && errno == EFBIG)
		first = ctl_error(sh->ctl, CTL_NO,
		                  "line %u: the line is longer than %u bytes. Use: set KEY --file "
		                  "FILE",
		                  sh->line + 1, SHELL_LINE_BYTES_MAX);
	else if (ferror(script) != 0)
		first = ctl_error(sh->ctl, CTL_NO, "line %u: cannot read standard input: %s",
		                  sh->line + 1, rfs_strerror(-errno));
	free(line);
	(void)fclose(script);
	return first;
}

static int shell_run(struct ctl *ctl)
{
	struct shell sh = {
	        .ctl = ctl,
	        .given = ctl->args,
	        .base = ctl->args,
	        .keep_going = ctl_has_option(ctl, OPT_K),
	};
	int status = CTL_DONE;

	ctl->shell = &sh;
	ctl->reads_script = !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO);
	if (ctl->reads_script)
		status = run_script(&sh);
	else
		read_terminal(&sh);
	connection_close(ctl->connection);
	ctl->shell = NULL;
	return status;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_K, "if a command from a pipe or a file fails, run the next one"),
        {0},
};

static const char details[] =
        "  raftctl\n"
        "  raftctl> connect 127.0.0.1 7001\n"
        "  raftctl> set key1 100\n"
        "  raftctl> get key1\n"
        "  raftctl> quit\n"
        "\n"
        "  printf 'set a 1\\nset b 2\\n' | raftctl\n"
        "\n"
        "Reads commands, one on each line. 'help' lists them. On a terminal, there is a command\n"
        "history, and Tab completes commands and names. Commands from a pipe or a file stop at\n"
        "the first error.\n"
        "\n"
        "Words with spaces need quotes: 'text' or \"text\". Backslashes work as in the POSIX\n"
        "shell, but \\n, \\t, \\r and \\xNN within \"\" are special characters. Single quotes\n"
        "keep all backslashes. $ and * are not expanded. # starts a comment.\n"
        "\n"
        "Exit codes: 0 on a terminal; else the code of the first line that failed, or 0.\n";

const struct ctl_command cmd_shell = {
        .name = "shell",
        .operands = "",
        .summary = "read commands line by line (the default command)",
        .details = details,
        .options = options,
        .offline = true,
        .run = shell_run,
};
