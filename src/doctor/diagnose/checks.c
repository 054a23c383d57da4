/* Runs doctor's checks, ordered so that causes are checked before their effects. */
#include "../../client/health/tolerance.h"
#include "advice.h"

static const struct check {
	enum report_check id;
	void (*run)(struct diagnosis *d);
	bool needs_survey;
} checks[] = {
        {CHECK_CONFIG, diagnose_config, false},
        {CHECK_MEMBERSHIP, diagnose_membership, false},
        {CHECK_CERTIFICATES, diagnose_certificates, false},
        {CHECK_DISK, diagnose_disks, false},
        {CHECK_SERVICES, diagnose_services, false},
        {CHECK_STORES, diagnose_stores, true},
        {CHECK_AGREEMENT, diagnose_agreement, true},
        {CHECK_LINKS, diagnose_links, true},
        {CHECK_PORTS, diagnose_ports, true},
        {CHECK_PROGRESS, diagnose_progress, true},
        {CHECK_QUORUM, diagnose_quorum, true},
        {CHECK_MOUNT, diagnose_mounts, false},
        {CHECK_BACKUPS, diagnose_backups, true},
        {CHECK_CLOCK, diagnose_clock, true},
        {CHECK_VERSIONS, diagnose_versions, true},
        {CHECK_RIGHTS, diagnose_rights, true},
};

static void run_check(struct diagnosis *d, const struct check *check)
{
	struct report *r = d->report;

	r->check = check->id;
	if (!d->explains_all && (d->facts->survey != NULL || !check->needs_survey)) {
		check->run(d);
	} else if (r->n_problems > 0) {
		report_add(r, FINDING_SKIPPED, "see the problem above");
	} else {
		report_add(r, FINDING_PROBLEM, "cannot query the nodes: %s",
		           d->facts->survey_err.msg);
		report_step(r, STEP_FIX, SHELL_LITERAL("raftctl doctor --cluster FILE"));
	}
}

/* Replace all findings by the advice to wait, because a command such as join or rebuild is running. That command stops
 * and starts programs and changes the members, so following any other advice would disturb it. */
static void report_running_command(struct diagnosis *d)
{
	const struct facts *f = d->facts;
	struct report *r = d->report;

	report_clear(r);
	r->check = CHECK_CONFIG;
	if (f->host.state == HOST_UNFINISHED)
		report_add(r, FINDING_PROBLEM, "'%s' is still running",
		           host_origin_command(&f->host).text);
	else
		report_add(r, FINDING_PROBLEM, "another raftctl command is changing this host");
	advise_doctor(d, "run this again once that command has finished");
}

void diagnose(const struct facts *f, struct report *r)
{
	struct diagnosis d = {.facts = f, .report = r, .survey = f->survey};

	rfs_check(r->n_findings == 0);
	if (f->survey != NULL) {
		d.n_sorted = survey_sort_nodes(f->survey, d.sorted);
		d.has_quorum = tolerance_of_survey(f->survey).has_quorum;
	}
	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++)
		run_check(&d, &checks[i]);
	if (f->survey != NULL)
		diagnose_preconditions(&d);
	if (f->is_being_changed && r->n_problems > 0)
		report_running_command(&d);
	diagnose_sync(&f->sync, r);
}
