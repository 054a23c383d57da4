/* Checks that the access rules let this host read what it mounts, and that no node lets clients bypass the rules by
 * connecting without TLS. */
#include <stdlib.h>
#include "../../base/log.h"
#include "../../config/page_address.h"
#include "../../model/access_view.h"
#include "advice.h"

static bool may_read_in(const struct facts *f, const char *subdir)
{
	struct access_view *view = access_view_new(f->rights, f->rights_id);
	const bool is_open = access_level_of_path(view, fs_str_of(subdir)) >= ACCESS_PASS;
	bool has_right = false;

	/* `is_open` is too weak a test: it only shows that this host may enter `subdir`, which is always true for the
	 * root directory. So also require that the host may read at least one directory. */
	for (size_t i = 0; i < f->rights->n_dirs; i++)
		has_right |= access_level_of_dir(view, &f->rights->dirs[i]) >= ACCESS_READ;
	free(view);
	return is_open && has_right;
}

static void report_closed_mount(struct diagnosis *d, const struct mount_facts *m)
{
	const char *name = d->facts->cert_name;
	struct report *r = d->report;

	report_add(r, FINDING_PROBLEM, "the certificate %s does not have access to anything in %s",
	           d->facts->cert_name, m->path);
	report_elsewhere(r, STEP_EXAMINE, SHELL_LITERAL("raftctl access list"),
	                 ADVICE_ON_WORKING_HOST);
	report_remark(r, "shows the groups and their access rules");
	if (facts_is_managed(d->facts)) {
		ONLY_IF(r, IF_GROUP_HAS_ACCESS);
		report_elsewhere(r, STEP_FIX,
		                 SHELL_LINE("raftctl", "group", "add", "GROUP",
		                            shell_before_name(name), name),
		                 ADVICE_ON_WORKING_HOST);
		ONLY_IF(r, IF_NO_GROUP_HAS_ACCESS);
	}
	report_elsewhere(
	        r, STEP_FIX,
	        SHELL_LINE(
	                "raftctl", "access", "grant",
	                shell_format("%s%s", facts_is_managed(d->facts) ? "cert:" : "", name).text,
	                "read", m->subdir[0] != '\0' ? shell_key(m->subdir).text : "DIRECTORY"),
	        ADVICE_ON_WORKING_HOST);
}

/* One warning is enough, because the nodes have the same cluster file. */
static void check_open_network(struct diagnosis *d)
{
	for (size_t i = 0; i < d->n_sorted; i++) {
		const struct survey_node *n = d->sorted[i];

		if (!n->reachable || !n->status.accepts_plain ||
		    config_host_is_loopback(n->at.host))
			continue;
		report_add(d->report, FINDING_WARNING,
		           "node %llu accepts connections without TLS, so anyone who reaches %s "
		           "can read "
		           "and change all files",
		           ull(n->at.id), n->at.host);
		report_explained(d->report, STEP_FIX, SHELL_LITERAL("raftctl cert --help"),
		                 "shows how to create certificates. Then set the mode in [tls] of "
		                 "all cluster files to required");
		return;
	}
}

void diagnose_rights(struct diagnosis *d)
{
	const size_t warnings_before = d->report->n_warnings;

	if (!survey_is_restricted(d->survey)) {
		check_open_network(d);
		return;
	}
	for (size_t i = 0; d->facts->rights_id != 0 && i < d->facts->n_mounts; i++)
		if (!may_read_in(d->facts, d->facts->mounts[i].subdir))
			report_closed_mount(d, &d->facts->mounts[i]);
	for (size_t i = 0; i < d->n_sorted; i++) {
		if (!d->sorted[i]->reachable || !d->sorted[i]->status.accepts_plain)
			continue;
		report_add(d->report, FINDING_WARNING,
		           "the cluster has access rules, but node %llu accepts connections "
		           "without TLS, which can read and change everything",
		           ull(d->sorted[i]->at.id));
		report_elsewhere(
		        d->report, STEP_FIX,
		        SHELL_LINE("systemctl", "restart",
		                   shell_format("raftd@%llu", ull(d->sorted[i]->at.id)).text),
		        "on %s, after setting 'mode = \"required\"' in '[tls]' of its cluster file",
		        d->sorted[i]->at.host);
	}
	if (d->report->n_warnings == warnings_before)
		report_add(d->report, FINDING_OK,
		           "the cluster has access rules, and all responding nodes require TLS");
}
