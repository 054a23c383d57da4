/* The command 'raftctl monitor': shows the state of the cluster, and updates it continuously. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../core/failed.h"
#include "../core/layout.h"
#include "../core/output.h"
#include "monitor.h"

static void print_status_text(const struct monitor *m, const struct terminal *t)
{
	struct buf text = {0}, out = {0};
	char p50[24], p99[24];

	buf_printf(&text, "cluster %s: %zu of %zu nodes respond, ", m->cluster, m->up, m->n);
	if (m->leader != 0)
		buf_printf(&text, "node %" PRIu64 " leads in term %" PRIu64 "\n", m->leader,
		           m->term);
	else
		buf_printf(&text, "no leader\n");
	layout_put_lines(&out, t, &text);
	monitor_put_table(m, t, &out);
	monitor_time(m->p50_us[0], p50, sizeof(p50));
	monitor_time(m->p99_us[0], p99, sizeof(p99));
	buf_printf(&text, "writes %.0f/s, reads %.0f/s, duration of changes: p50 %s, p99 %s\n",
	           m->writes[0], m->reads[0], p50, p99);
	monitor_put_verdict(m, &text);
	layout_put_lines(&out, t, &text);
	ctl_print_buf(&out);
}

/* Print the state of the cluster once. Ask the nodes twice, to get the changes per second. */
static int print_monitor_once(struct monitor *m)
{
	uint64_t give_up_ms = clock_mono_ms() + m->ctl->cluster->timeout_ms;
	struct terminal t;

	if (terminal_detect(m->ctl, &t) != CTL_DONE)
		return CTL_USAGE;
	do
		(void)monitor_work(m);
	while (m->before == NULL && cluster_await_event(m->ctl->cluster, 20, give_up_ms));
	if (m->up == 0)
		return ctl_error(
		        m->ctl, CTL_NO_ANSWER,
		        "no node responds. Are they running, and is this the right cluster file?");
	if (m->ctl->args.json)
		monitor_print_json(m);
	else
		print_status_text(m, &t);
	return CTL_DONE;
}

static int monitor_run(struct ctl *ctl)
{
	static struct monitor m; /* static: late answers of nodes are still written to it */
	bool text = ctl->args.json || ctl_has_option(ctl, OPT_ONCE);
	int status;

	if (cluster_is_witness(ctl->cluster))
		return ctl_refuse_role(ctl, "monitor", CERT_CLIENT);
	if (!text && (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO)))
		return ctl_error(ctl, CTL_USAGE,
		                 "monitor: standard input and output must be a terminal. To print "
		                 "text: raftctl monitor --once");
	m = (struct monitor){.ctl = ctl};
	memcpy(m.cluster, ctl->cluster->name, sizeof(m.cluster));
	status = text ? print_monitor_once(&m) : monitor_screen(&m);
	cluster_surveys_end(ctl->cluster);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_ONCE, "print the state once as text (with --json: as JSON)"),
        {0},
};

static const char details[] =
        "  raftctl monitor\n"
        "  raftctl monitor --once\n"
        "\n"
        "Shows the state of each node, the rate and latency of changes and reads, and recent\n"
        "events such as elections. The screen is updated twice a second. A narrow screen omits\n"
        "the less important columns.\n"
        "\n"
        "  last, commit, applied   log indexes; lag: entries that are committed but not applied\n"
        "  disk                    size of log and state\n"
        "  conn                    connected clients\n"
        "  p50/p99                 percentiles of the latency of changes at the leader\n"
        "\n"
        "Keys: up and down choose a node; t makes it the leader; s suspends it for a few\n"
        "seconds, if its configuration allows that; p pauses; q quits. t and s ask for\n"
        "confirmation.\n"
        "\n"
        "Exit codes: 0 ended by q, or printed; 2 wrong usage, or no terminal; 3 with --once:\n"
        "no node responds.\n";

const struct ctl_command cmd_monitor = {
        .name = "monitor",
        .operands = "",
        .summary = "show the live state of the cluster",
        .details = details,
        .options = options,
        .run = monitor_run,
};
