/* `raftctl doctor` checks the connections from this host to each member, those between the members,
 * and the quorum. Each node connects to every other one, and its status lists the connections that
 * work. So the answers of all nodes cover both directions. */
#include <errno.h>
#include <string.h>
#include "../../base/clock.h"
#include "../../base/log.h"
#include "../../client/tolerance.h"
#include "doctor.h"

#define ASK_AGAIN_MS 100u

static bool is_removed(const struct survey_node *n)
{
	return strcmp(n->status.role, "removed") == 0;
}

static bool is_fully_connected(const struct survey *s)
{
	for (size_t i = 0; i < s->n; i++) {
		const struct survey_node *n = &s->nodes[i];

		if (n->hidden || is_removed(n))
			continue;
		if (!n->reachable || n->status.last == 0)
			return false;
		for (size_t k = 0; k < n->status.n_members; k++)
			if (!n->status.members[k].up)
				return false;
	}
	return tolerance_of_survey(s).has_quorum;
}

/* An election or a new connection takes a moment, especially on a busy host. So a fault counts only
 * if it lasts until the timeout. */
void doctor_ask_nodes(struct doctor *d, struct ctl *connected)
{
	uint64_t deadline_ms = clock_mono_ms() + d->timeout_ms;

	for (;;) {
		d->survey = ctl_survey(connected, d->timeout_ms, d->timeout_ms);
		if (is_fully_connected(d->survey) || clock_mono_ms() >= deadline_ms ||
		    ctl_interrupted())
			return;
		survey_end(d->survey);
		uv_sleep(ASK_AGAIN_MS);
	}
}

static void report_missing_answer(struct doctor *d, const struct survey_node *n)
{
	if (n->at.id != 0)
		doctor_report(d, DOCTOR_PROBLEM, "this host cannot reach node %llu: %s",
		              ull(n->at.id), n->err.msg);
	else
		doctor_report(d, DOCTOR_PROBLEM, "this host cannot reach a node: %s", n->err.msg);
	if (n->err.code == RFS_EIDENTITY && d->has_record && survey_membership(d->survey) == NULL)
		doctor_advise(
		        d,
		        "raftctl leave --data-dir %s  # only if this host was removed or revoked; "
		        "then join again",
		        doctor_quote(d->host.data_dir).text);
	else if (n->err.code == RFS_EIDENTITY || n->err.code == RFS_EVERSION)
		doctor_advise(
		        d,
		        "journalctl -t raftd -n 30  # on %s: shows why the connection is refused",
		        n->at.host);
	else if (doctor_is_own_node(d, n->at.id))
		doctor_advise(d, "ss -ltnp sport = :%u  # shows which program listens on the port",
		              n->at.port);
	else if (n->err.code == -ECONNREFUSED)
		doctor_advise(d, "raftctl doctor  # on %s", n->at.host);
	else
		doctor_advise(d, "ping -c 3 %s  # if the host is up, open TCP port %u there",
		              doctor_quote(n->at.host).text, n->at.port);
}

static void check_connections_from(struct doctor *d, const struct survey_node *from)
{
	for (size_t i = 0; i < from->status.n_members; i++) {
		const struct wire_member *m = &from->status.members[i];
		const struct survey_node *to = survey_answer_of(d->survey, m->id);

		if (m->up || to == NULL) /* a node that does not answer is reported only once */
			continue;
		doctor_report(d, DOCTOR_PROBLEM, "node %llu cannot reach node %llu at %s",
		              ull(from->at.id), ull(m->id), m->address);
		doctor_advise(d,
		              "nc -zv -w 3 %s %u  # on %s; if this fails, open the port in the "
		              "firewall; otherwise read the log of node %llu",
		              doctor_quote(to->at.host).text, to->at.port, from->at.host,
		              ull(from->at.id));
	}
}

void doctor_check_ports(struct doctor *d)
{
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	size_t n = ctl_sort_nodes(d->survey, nodes), problems_before = d->n_problems;

	for (size_t i = 0; i < n; i++) {
		if (!nodes[i]->reachable)
			report_missing_answer(d, nodes[i]);
		else if (!is_removed(nodes[i]))
			check_connections_from(d, nodes[i]);
	}
	if (d->n_problems == problems_before)
		doctor_report(d, DOCTOR_OK,
		              "this host reaches all nodes, and they reach each other");
}

void doctor_check_quorum(struct doctor *d)
{
	struct tolerance t = tolerance_of_survey(d->survey);
	struct buf text = {0};

	if (t.voters == 0) { /* the cluster may work, and only this host is cut off */
		doctor_report(d, DOCTOR_PROBLEM, "no member of the cluster answers this host");
		doctor_advise(d, "raftctl status  # on another host");
		return;
	}
	tolerance_describe(&t, &text);
	doctor_report(d,
	              !t.has_quorum          ? DOCTOR_PROBLEM
	              : t.working < t.voters ? DOCTOR_WARNING
	                                     : DOCTOR_OK,
	              "%s", (const char *)text.data);
	if (!t.has_quorum)
		doctor_advise(d, "raftctl status  # start the missing nodes; if they are lost for "
		                 "good, see raftctl recover --help");
	else if (t.working < t.voters)
		doctor_advise(d, "raftctl status  # shows the missing nodes");
	buf_free(&text);
}
