/* Runs doctor's checks, ordered so that causes are checked before their effects. */
#include "../../client/health/tolerance.h"
#include "../../raftctl/core/survey.h"
#include "diagnose.h"

static const struct check {
	const char *name;
	void (*run)(struct diagnosis *d);
	bool needs_survey;
} checks[] = {
        {"config", diagnose_config, false},
        {"membership", diagnose_membership, false},
        {"certificates", diagnose_certificates, false},
        {"disk", diagnose_disks, false},
        {"services", diagnose_services, false},
        {"stores", diagnose_stores, true},
        {"agreement", diagnose_agreement, true},
        {"links", diagnose_links, true},
        {"ports", diagnose_ports, true},
        {"progress", diagnose_progress, true},
        {"quorum", diagnose_quorum, true},
        {"mount", diagnose_mounts, false},
        {"backups", diagnose_backups, true},
        {"clock", diagnose_clock, true},
        {"versions", diagnose_versions, true},
        {"rights", diagnose_rights, true},
};

static void run_check(struct diagnosis *d, const struct check *check)
{
	struct report *r = d->report;

	r->check = check->name;
	if (!d->explains_all && (d->facts->survey != NULL || !check->needs_survey)) {
		check->run(d);
	} else if (r->n_problems > 0) {
		report_add(r, FINDING_SKIPPED, "see the problem above");
	} else {
		report_add(r, FINDING_PROBLEM, "cannot query the nodes: %s",
		           d->facts->survey_err.msg);
		report_step(r, SHELL_LITERAL("raftctl doctor --cluster FILE"));
	}
}

/* Replace all findings by the advice to wait, because a command such as join or rebuild is running. That command stops
 * and starts programs and changes the members, so following any other advice would disturb it. */
static void report_running_command(const struct facts *f, struct report *r)
{
	report_clear(r);
	r->check = "config";
	if (f->host.state == HOST_UNFINISHED)
		report_add(r, FINDING_PROBLEM, "'%s' is still running",
		           host_origin_command(&f->host).text);
	else
		report_add(r, FINDING_PROBLEM, "another raftctl command is changing this host");
	report_explained(r, report_doctor_command(r),
	                 "run this again once that command has finished");
}

void diagnose(const struct facts *f, struct report *r)
{
	struct diagnosis d = {.facts = f, .report = r, .survey = f->survey};

	if (f->survey != NULL) {
		d.n_sorted = survey_sort_nodes(f->survey, d.sorted);
		d.has_quorum = tolerance_of_survey(f->survey).has_quorum;
	}
	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++)
		run_check(&d, &checks[i]);
	if (f->is_being_changed && r->n_problems > 0)
		report_running_command(f, r);
	diagnose_sync(&f->sync, r);
}
