/* The command 'raftctl top': shows the busiest programs and files, and the locks that programs want. */
#include <errno.h>
#include <strings.h>
#include <unistd.h>
#include "../core/failed.h"
#include "../core/output.h"
#include "../core/typed.h"
#include "top.h"

#define ROWS_DEFAULT 10u

/* Returns false after an interruption. */
static bool ask_nodes(struct cluster *c, const struct survey *s, struct top_round *r)
{
	top_round_free(r);
	top_round_begin(r, c, s);
	while (top_round_is_pending(r))
		cluster_turn(c, ACTIVITY_ANSWER_MS);
	top_round_end(r);
	return !cluster_is_interrupted(c);
}

static bool has_node(const struct top_round *r, enum top_node_state state)
{
	for (size_t i = 0; i < r->n_nodes; i++)
		if (r->nodes[i].state == state)
			return true;
	return false;
}

static int explain_silence(struct ctl *ctl, const struct top_round *r)
{
	if (r->refusal.code != 0)
		return ctl_error(ctl, CTL_REFUSED, "%s", r->refusal.msg);
	return ctl_error(ctl, CTL_NO_ANSWER,
	                 "no node%s responds. To find the cause, run: raftctl doctor",
	                 has_node(r, TOP_NODE_WITHOUT_DATA) ? " with usable data" : "");
}

static void print_sample(const struct ctl *ctl, const struct top_round *r, size_t rows_max)
{
	/* In a pipe or a file, no name is shortened. */
	const struct terminal t = {.columns =
	                                   isatty(STDOUT_FILENO) ? terminal_columns() : UINT16_MAX};
	struct buf text = {0};

	if (ctl->args.json) {
		ctl_json_print(top_json(r, rows_max));
		return;
	}
	top_put_text(&text, r, &t, rows_max);
	ctl_print_buf(&text);
}

/* The first question makes the mounts count, and the second gets what they have counted. */
static int take_one_sample(struct ctl *ctl, enum summary_order order, size_t rows_max)
{
	struct cluster *c = ctl->cluster;
	const struct survey *s = cluster_survey(c, c->timeout_ms, TOP_GRACE_MS);
	const uint64_t end_ms = cluster_now_ms(c) + ACTIVITY_PERIOD_MS;
	struct top_round r = {0};
	int status = CTL_DONE;

	if (!cluster_is_interrupted(c) && ask_nodes(c, s, &r) && r.n_answered > 0) {
		while (cluster_await_event(c, ACTIVITY_PERIOD_MS, end_ms))
			continue;
		if (!cluster_is_interrupted(c))
			(void)ask_nodes(c, s, &r);
	}
	summary_make(&r.summary, order);
	if (cluster_is_interrupted(c))
		status = ctl_failed(ctl, "top", -EINTR, false);
	else if (r.n_answered == 0)
		status = explain_silence(ctl, &r);
	else
		print_sample(ctl, &r, rows_max);
	top_round_free(&r);
	return status;
}

static int take_order(struct ctl *ctl, enum summary_order *order)
{
	const char *name = ctl_args_option(&ctl->args, OPT_SORT);

	for (*order = 0; *order < SUMMARY_ORDERS; ++*order)
		if (name == NULL || strcasecmp(name, top_order_names[*order]) == 0)
			return CTL_DONE;
	return ctl_error(
	        ctl, CTL_USAGE,
	        "top: --sort must be reads, uncached, commits, bytes, wait or all, not '%s'", name);
}

static int top_run(struct ctl *ctl)
{
	const bool refreshes = !ctl->args.json && !ctl_has_option(ctl, OPT_ONCE) &&
	                       isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) &&
	                       !ctl_is_in_background();
	enum summary_order order;
	uint64_t rows_max = 0;
	int status = take_order(ctl, &order);

	if (status == CTL_DONE)
		status = ctl_take_number(ctl, OPT_COUNT, &rows_max);
	if (status != CTL_DONE)
		return status;
	if (cluster_is_witness(ctl->cluster))
		return ctl_refuse_role(ctl, "top", CERT_CLIENT);
	if (!refreshes || !top_run_screen(ctl, order, rows_max != 0 ? rows_max : SIZE_MAX))
		status = take_one_sample(ctl, order, rows_max != 0 ? rows_max : ROWS_DEFAULT);
	cluster_surveys_end(ctl->cluster);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_TEXT(OPT_SORT, "COLUMN", "sort by reads, uncached, commits, bytes or wait"),
        OPTION_NUMBER(OPT_COUNT, "N", 1, 100000, "show at most N rows in each table (default: 10)"),
        OPTION_FLAG(OPT_ONCE, "print one sample, also on a terminal"),
        {0},
};

static const char details[] =
        "  raftctl top\n"
        "  raftctl top --once --sort commits\n"
        "\n"
        "Shows the busiest programs and files of all mounts and other clients, and who holds\n"
        "the locks that others want. On a terminal, the screen is updated every two seconds.\n"
        "Otherwise the command counts for two seconds, and prints one sample. It needs no\n"
        "majority, and shows only the files that your certificate may read.\n"
        "\n"
        "All numbers are per second:\n"
        "\n"
        "  READS     requests that change nothing: lookups, stat(2), read(2), listings\n"
        "  UNCACHED  the reads that a node had to answer\n"
        "  COMMITS   changes and locks that went through the log\n"
        "  BYTES     read and written\n"
        "  WAIT      time spent waiting; 100% is one thread that waits all the time\n"
        "\n"
        "Without --sort, the rows with the largest shares of all columns come first.\n"
        "\"cat from poll.sh\" stands for the short-lived processes that poll.sh starts, and has\n"
        "the PID of poll.sh. A key that ends with * is a range of etcd's API.\n"
        "\n"
        "Keys: r, u, c, b and w sort by a column, and a by all; p pauses; q quits.\n"
        "\n"
        "JSON: mounts, missing_mounts, missing_nodes, is_filtered, per_second, and the lists\n"
        "programs, files and locks. A program has host, program, parent, user, pid, via, its\n"
        "busiest key, and per_second. A file has the same fields, with its busiest program. A\n"
        "lock has key, mode, holder, waiter, and the number of requests that are waiting.\n"
        "\n"
        "Exit codes: 0 ended by q, or printed; 2 wrong usage; 3 no\n"
        "node responds; 4 permission denied.\n";

const struct ctl_command cmd_top = {
        .name = "top",
        .operands = "",
        .summary = "show the busiest programs and files, and who blocks others",
        .details = details,
        .options = options,
        .run = top_run,
};
