/* The command 'raftctl doctor': runs all checks of this host (doctor.h). */
#include <stdlib.h>
#include "../../base/mem.h"
#include "doctor.h"

#define DOCTOR_TIMEOUT_MS 5000u

/* Causes come before their effects, so the first problem is the one to solve first. */
static const struct {
	const char *name;
	void (*run)(struct doctor *d);
	bool needs_survey;
} checks[] = {
        {"certificates", doctor_check_certificates, false},
        {"disk", doctor_check_disk, false},
        {"services", doctor_check_services, false},
        {"ports", doctor_check_ports, true},
        {"quorum", doctor_check_quorum, true},
        {"mount", doctor_check_mount, false},
        {"clock", doctor_check_clock, true},
        {"versions", doctor_check_versions, true},
        {"rights", doctor_check_rights, true},
};

static void run_checks(struct doctor *d, struct ctl *connection)
{
	struct rfs_err err = {0};

	d->check = "config";
	if (doctor_check_config(d) && ctl_open(connection, &err) == 0)
		doctor_ask_nodes(d, connection);
	doctor_find_own_nodes(d);
	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]) && !ctl_interrupted(); i++) {
		d->check = checks[i].name;
		if (d->survey != NULL || !checks[i].needs_survey) {
			checks[i].run(d);
		} else if (d->n_problems > 0) {
			doctor_report(d, DOCTOR_SKIPPED,
			              "cannot ask the nodes; see the problems above");
		} else {
			doctor_report(d, DOCTOR_PROBLEM, "cannot ask the nodes: %s", err.msg);
			doctor_advise(d, "raftctl doctor --cluster FILE");
		}
	}
}

static int doctor_run(struct ctl *ctl)
{
	struct doctor *d = mem_zalloc(sizeof(*d));
	/* The shell may be connected to another cluster than that of this host. */
	struct ctl *connection = ctl_new_second(ctl);
	int status;

	connection->args = ctl->args;
	d->ctl = ctl;
	d->timeout_ms = ctl->args.timeout_ms != 0 ? ctl->args.timeout_ms : DOCTOR_TIMEOUT_MS;
	d->findings = json_array();
	run_checks(d, connection);
	if (ctl_interrupted()) {
		status = ctl_error(ctl, CTL_NO, "interrupted");
	} else {
		doctor_finish_report(d);
		status = d->n_problems == 0 ? CTL_DONE : CTL_NO;
	}
	ctl_free_second(ctl, connection);
	json_decref(d->findings);
	free(d);
	return status;
}

static const char details[] =
        "  raftctl doctor\n"
        "  raftctl doctor --json | jq '.findings[] | select(.result == \"problem\")'\n"
        "\n"
        "Checks this host, and prints the next command for each problem. Run it as root, and\n"
        "solve the first problem first. It repairs nothing, and works without a majority, too.\n"
        "Each finding is ok, skipped, warning or problem.\n"
        "\n"
        "  config        the cluster file is valid, and the setup of the host has finished\n"
        "  certificates  the programs can load them, and other users cannot read the keys. An\n"
        "                expiry within 7 days is a problem. An expiry within 30 days, or a\n"
        "                renewal that the cluster has missed, causes a warning\n"
        "  disk          no node has a full disk. On this host, the fastest of five syncs takes\n"
        "                less than 50 ms; 500 ms are a problem\n"
        "  services      the node runs and is a member; with systemd, the units run and start\n"
        "                at boot\n"
        "  ports         this host reaches all nodes, and they reach each other\n"
        "  quorum        a majority of the voters works and has a leader\n"
        "  mount         the directory is mounted, answers, and is not stale\n"
        "  clock         the clocks of this host and of each node differ by at most 2 s\n"
        "  versions      a node with another version than this raftctl causes a warning\n"
        "  rights        in a restricted cluster, a node that accepts connections without TLS\n"
        "                causes a warning\n"
        "\n"
        "Waits 5 s for the nodes, for each disk and for each mount, or as --timeout says.\n"
        "Exit codes: 0 no problem, but perhaps warnings; 1 at least one problem; 2 wrong usage.\n";

const struct ctl_command cmd_doctor = {
        .name = "doctor",
        .operands = "",
        .summary = "check this host, and say how to solve each problem",
        .details = details,
        .offline = true,
        .run = doctor_run,
};
