/* The command 'raftctl doctor'. doctor/doctor.h describes its parts. */
#include "../core/output.h"
#include "../../doctor/doctor.h"
#include "report_screen.h"

/* Returns this command with the options that have chosen the host, the cluster and the certificate. */
static struct shell_line own_command(const struct ctl_args *args)
{
	struct shell_line command = SHELL_LINE("raftctl", "doctor");
	struct ctl others = {.args = *args};

	if (args->target.data_dir != NULL)
		SHELL_ADD(&command, "--data-dir", shell_path(args->target.data_dir).text);
	if (args->target.file == args->target.data_dir)
		others.args.target.file = NULL;
	return ctl_on_same_cluster(&others, command);
}

static int doctor_run(struct ctl *ctl)
{
	const struct shell_line again = own_command(&ctl->args);
	const struct shell_line cluster = ctl_on_same_cluster(ctl, (struct shell_line){0});
	struct report report = {.own_command = again.text, .cluster_options = cluster.text};
	struct buf text = {0};
	struct terminal t;
	int status;

	if (terminal_detect(ctl, &t) != CTL_DONE)
		return CTL_USAGE;
	if (doctor_examine(&ctl->args.target, &ctl->dialog, &report) != 0)
		return ctl_error(ctl, CTL_NO, "interrupted");
	if (ctl->args.json)
		ctl_json_print(report_to_json(&report));
	else if (t.is_for_person)
		report_screen_put(&report, &t, ctl_has_option(ctl, OPT_ALL), &text);
	else
		report_put_text(&report, &text);
	ctl_print_buf(&text);
	status = report.n_problems == 0 ? CTL_DONE : CTL_NO;
	report_clear(&report);
	return status;
}

static const struct ctl_option options[] = {
        OPTION_FLAG(OPT_ALL, "also list the findings that are ok, as for a script"),
        TERMINAL_OPTIONS,
        {0},
};

static const char details[] =
        "  raftctl doctor\n"
        "  raftctl doctor --json | jq '.findings[] | select(.result == \"problem\")'\n"
        "\n"
        "Checks this host, names the cause of each problem, and prints the commands that solve\n"
        "it. Run it as root, and solve the first problem first. It repairs nothing, and also\n"
        "works without a majority. Each finding is ok, skipped, warning or problem. Before you\n"
        "run a command that is listed under 'only if', check that condition yourself.\n"
        "Typed into a shell, or with --color, it lists the problems first, and only counts the\n"
        "findings that are ok. If the cluster is healthy but slow, run 'raftctl top'.\n"
        "\n"
        "  config        the cluster file is valid, and the setup of the host has finished\n"
        "  membership    the cluster has not removed this host\n"
        "  certificates  the programs can load them, and other users cannot read the keys. An\n"
        "                expiry within 7 days is a problem. An expiry within 30 days, or a\n"
        "                renewal that the cluster has missed, causes a warning\n"
        "  disk          no node has a full disk. On this host, the fastest of five syncs takes\n"
        "                less than 50 ms; 500 ms is a problem. A file system that ignores\n"
        "                syncs, or that snapper takes snapshots of, causes a warning\n"
        "  services      the node has its data and its address, responds, and is not in a\n"
        "                restart loop; with systemd, the units start at boot\n"
        "  stores        no node has found damage in its store. A damaged store that a node has\n"
        "                replaced causes a warning until you delete it\n"
        "  agreement     the nodes have the same data, and no node was rolled back\n"
        "  links         no link has been slow, lossy or unstable in the last 15 minutes\n"
        "  ports         this host reaches all nodes, and they reach each other\n"
        "  progress      no node that is behind stalls for 2 s\n"
        "  quorum        a majority of the voters works and has a leader\n"
        "  mount         each mount responds and reaches a leader, no program waits, and a saved copy\n"
        "                is complete. Local files that the mount hides cause a warning\n"
        "  backups       the daily backups are on, and succeed\n"
        "  clock         the clocks of this host and of each node differ by at most 2 s. Files\n"
        "                get the leader's time, so more than 20 ms from a node that can lead\n"
        "                causes a warning\n"
        "  versions      a node whose version differs from this raftctl's causes a warning, and\n"
        "                so does a host whose mount has an older version\n"
        "  rights        this host may read something in each mount. In a restricted cluster, a\n"
        "                node that accepts connections without TLS causes a warning\n"
        "  sync          a rejected version of a synced directory causes a warning, and so does\n"
        "                an unreadable rollout, or a host that is sick, broken or lost, stays\n"
        "                behind, or has write access to the synced files\n"
        "\n"
        "Waits 5 s for the nodes, for each disk and for each mount. --timeout overrides this.\n"
        "Exit codes: 0 no problem, but perhaps warnings; 1 at least one problem; 2 wrong usage.\n";

const struct ctl_command cmd_doctor = {
        .name = "doctor",
        .operands = "",
        .summary = "check this host, and say how to solve each problem",
        .details = details,
        .options = options,
        .offline = true,
        .run = doctor_run,
};
