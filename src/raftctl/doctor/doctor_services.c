/* `raftctl doctor` checks that the nodes of this host run and are members, and that systemd or
 * `raftctl --foreground` keeps the programs running. */
#include <errno.h>
#include <inttypes.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>
#include "../../base/log.h"
#include "../../client/tolerance.h"
#include "../../datadir/lock.h"
#include "../host/host_control.h"
#include "../host/host_services.h"
#include "doctor.h"

/* ---- systemd ---- */

static void name_node_unit(raft_id id, char unit[HOST_UNIT_BYTES])
{
	(void)snprintf(unit, HOST_UNIT_BYTES, HOST_NODE_UNIT "%" PRIu64 ".service", id);
}

/* `if_stopped`: the result if the unit does not run, or does not start at boot. */
static void check_unit(struct doctor *d, const char *unit, enum doctor_result if_stopped)
{
	char state[HOST_PROPERTY_BYTES], at_boot[HOST_PROPERTY_BYTES];
	const struct doctor_word quoted = doctor_quote(unit);
	struct rfs_err err = {0};

	if (host_get_unit_property(unit, "SubState", state, &err) != 0 ||
	    host_get_unit_property(unit, "UnitFileState", at_boot, &err) != 0) {
		doctor_report(d, if_stopped, "%s: %s", unit, err.msg);
		doctor_advise(d, "systemctl status %s", quoted.text);
	} else if (strcmp(state, "failed") == 0 || strstr(state, "auto-restart") != NULL) {
		doctor_report(d, if_stopped, "%s has failed", unit);
		doctor_advise(d, "journalctl -n 30 -u %s  # shows why; then: systemctl restart %s",
		              quoted.text, quoted.text);
	} else if (strcmp(state, "dead") == 0) {
		doctor_report(d, if_stopped, "%s does not run", unit);
		doctor_advise(d, "systemctl enable --now --no-block %s", quoted.text);
	} else if (strcmp(at_boot, "enabled") != 0) {
		doctor_report(d, if_stopped, "%s does not start at boot", unit);
		doctor_advise(d, "systemctl enable %s", quoted.text);
	} else {
		doctor_report(d, DOCTOR_OK, "%s runs, and starts at boot", unit);
	}
}

/* ---- nodes ---- */

static int probe_lock_file(const char *dir, void *owner)
{
	return datadir_probe_lock(dir, owner);
}

uid_t doctor_find_node_user(const struct doctor *d, const struct doctor_node *node)
{
	char unit[HOST_UNIT_BYTES], name[HOST_PROPERTY_BYTES];
	const struct passwd *user = NULL;
	struct rfs_err err = {0};
	uid_t owner = geteuid();
	bool runs = doctor_probe(d, node->data_dir, &owner, sizeof(owner), probe_lock_file) ==
	            -EWOULDBLOCK;

	name_node_unit(node->id, unit);
	if (d->has_services && (d->has_record || !runs) &&
	    host_get_unit_property(unit, "User", name, &err) == 0)
		user = getpwnam(name); // NOLINT(concurrency-mt-unsafe): only this thread calls it
	return user != NULL ? user->pw_uid : owner;
}

static void report_stopped_node(struct doctor *d, raft_id id)
{
	doctor_report(d, DOCTOR_PROBLEM, "node %llu does not run", ull(id));
	if (!d->has_record)
		doctor_advise(d, "raftd --cluster %s --id %llu", doctor_quote(d->cfg.path).text,
		              ull(id));
	else if (!host_is_supervised(&d->host))
		doctor_advise_setup(d);
	else
		doctor_advise(d,
		              "raftctl rebuild --data-dir %s  # only if the output of 'raftctl %s' "
		              "reports damaged data",
		              doctor_quote(d->host.data_dir).text, d->host.origin);
}

static void check_node_runs(struct doctor *d, const struct doctor_node *node)
{
	char unit[HOST_UNIT_BYTES];
	uid_t owner = node->user;
	int rc = doctor_probe(d, node->data_dir, &owner, sizeof(owner), probe_lock_file);
	bool runs = rc == -EWOULDBLOCK ||
	            (d->survey != NULL && survey_answer_of(d->survey, node->id) != NULL);

	if (owner != node->user && node->user != 0) {
		doctor_report(d, DOCTOR_PROBLEM,
		              "the files in %s do not belong to the user who runs the node",
		              node->data_dir);
		doctor_advise(d, "chown -R %u %s", node->user, doctor_quote(node->data_dir).text);
	}
	name_node_unit(node->id, unit);
	if (d->has_services) /* with a hand-written cluster file, a node needs no unit */
		check_unit(d, unit, runs && !d->has_record ? DOCTOR_WARNING : DOCTOR_PROBLEM);
	else if (runs)
		doctor_report(d, DOCTOR_OK, "node %llu runs", ull(node->id));
	else if (rc == 0 || rc == -ENOENT)
		report_stopped_node(d, node->id);
	else
		doctor_report(d, DOCTOR_SKIPPED, "%s: %s", node->data_dir, rfs_strerror(rc));
}

/* The other nodes refuse a member that returns with an empty data directory. */
static void check_node_has_data(struct doctor *d, const struct wire_member *m)
{
	static const char hint[] =
	        "run this only if the leader logs that the node has lost its data";
	const struct survey_node *n = survey_answer_of(d->survey, m->id);

	if (n == NULL || n->status.last != 0 || m->learner ||
	    !tolerance_of_survey(d->survey).has_quorum)
		return;
	doctor_report(d, DOCTOR_PROBLEM, "node %llu is a voter, but has no data", ull(m->id));
	if (d->has_record)
		doctor_advise(d, "raftctl rebuild --data-dir %s  # %s",
		              doctor_quote(d->host.data_dir).text, hint);
	else
		doctor_advise(d,
		              "raftd --cluster %s --id %llu"
		              " --rebuild  # %s; stop the node first",
		              doctor_quote(d->cfg.path).text, ull(m->id), hint);
}

static void check_node_is_member(struct doctor *d, raft_id id)
{
	const struct wire_status *membership =
	        d->survey != NULL ? survey_membership(d->survey) : NULL;

	if (membership == NULL)
		return;
	for (size_t i = 0; i < membership->n_members; i++) {
		if (membership->members[i].id == id) {
			check_node_has_data(d, &membership->members[i]);
			return;
		}
	}
	doctor_report(d, DOCTOR_PROBLEM, "node %llu is not a member of the cluster", ull(id));
	if (d->has_record)
		doctor_advise(d, "raftctl leave --data-dir %s  # then join again",
		              doctor_quote(d->host.data_dir).text);
	else
		doctor_advise(d, "raftctl member list  # then add the node, or stop it");
}

/* ---- the host ---- */

void doctor_advise_setup(struct doctor *d)
{
	const struct host *h = &d->host;
	bool joined = strncmp(h->origin, "join", 4) == 0;

	doctor_advise(d, "raftctl %s%s%s%s --data-dir %s", h->origin, joined ? " TOKEN" : "",
	              host_has_node(h) ? "" : " --mount-only", h->foreground ? " --foreground" : "",
	              doctor_quote(h->data_dir).text);
}

void doctor_check_services(struct doctor *d)
{
	char unit[HOST_UNIT_BYTES];

	for (size_t i = 0; i < d->n_nodes; i++) {
		check_node_runs(d, &d->nodes[i]);
		check_node_is_member(d, d->nodes[i].id);
	}
	if (!d->has_record) {
		if (d->n_nodes == 0)
			doctor_report(d, DOCTOR_SKIPPED,
			              "found no node with an address of this host");
	} else if (d->has_services) {
		(void)host_name_unit(&d->host, HOST_MOUNT, unit);
		check_unit(d, unit, DOCTOR_PROBLEM);
	} else if (host_is_supervised(&d->host)) {
		doctor_report(d, DOCTOR_OK, "'raftctl %s --foreground' runs", d->host.origin);
	} else {
		doctor_report(d, DOCTOR_PROBLEM, "'raftctl %s --foreground' does not run",
		              d->host.origin);
		doctor_advise_setup(d);
	}
}
