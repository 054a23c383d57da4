/* The readiness checks of `raftctl drill`. They verify that the standbys are ready, that this host has the CA key, and
 * that services and mounts would find the standbys after a takeover. */
#include "readiness.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../base/log.h"
#include "../base/text.h"
#include "../client/health/standbys.h"
#include "../cluster/mount_list.h"
#include "../status/facts.h"
#include "../tls/host_files.h"

#define NAMES_MAX 10u
#define START_MS  5000u /* time for a newly started standby to measure its replication lag */
#define GRACE_MS  3000u

/* ---- choosing the standby ---- */

static bool is_any_standby_starting(const struct survey *s)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (n->reachable && standbys_include(s, n->at.id) &&
		    n->status.uptime_ms < START_MS && !standbys_age_of(s, n->at.id).is_known)
			return true;
	return false;
}

const struct survey_node *readiness_choose_standby(struct cluster *c, struct rfs_err *err)
{
	const struct survey *s = cluster_survey(c, c->timeout_ms, GRACE_MS);
	const struct survey_node *n;
	struct wire_admin unused;

	for (unsigned ms = 0; ms < START_MS && is_any_standby_starting(s); ms += GRACE_MS) {
		cluster_surveys_end(c);
		(void)cluster_pause(c, GRACE_MS, CLUSTER_NO_DEADLINE);
		s = cluster_survey(c, c->timeout_ms, GRACE_MS);
	}
	if (survey_refused(s, err))
		return NULL;
	n = survey_answer_of(s, c->own_id);
	if (!standbys_include(s, c->own_id))
		n = standbys_plan_takeover(s, &unused, err);
	else if (n == NULL)
		(void)rfs_err_set(err, RFS_ENOQUORUM, "the standby on this host does not respond");
	if (n == NULL || standbys_include(s, n->at.id))
		return n;
	(void)rfs_err_set(err, -EBUSY, "a membership change is in progress");
	return NULL;
}

/* ---- the checks ---- */

/* Pass `text` on, and free it. */
static void add_finding(struct readiness *r, enum readiness_result result, struct buf *text)
{
	r->on_finding(result, (const char *)text->data);
	r->problems += result == READINESS_PROBLEM;
	buf_free(text);
}

static void add_check(struct readiness *r, bool is_good, struct buf *text)
{
	add_finding(r, is_good ? READINESS_OK : READINESS_PROBLEM, text);
}

static void check_standby(struct readiness *r, const struct view *v, const struct view_node *n)
{
	const struct standby_age age = standbys_age_of(v->survey, n->id);
	const char *fault = NULL;
	struct rfs_err why = {0};
	struct buf text = {0};

	if (n->answer == NULL)
		fault = "does not respond to this host, so a takeover would not make it a voter";
	else if (standbys_check_fitness(v, n->id, &why) != 0)
		fault = why.msg;
	buf_printf(&text, "standby ");
	status_put_node(&text, v->survey, n->id);
	buf_printf(&text, " %s", fault != NULL ? fault : "is ");
	if (fault == NULL)
		standbys_put_age(age, &text);
	add_check(r, fault == NULL && age.is_known && age.ms < STANDBYS_LATE_MS, &text);
}

/* Check that the standby has the private key of the CA. The key is a local file, so skip the check unless this is the
 * standby's own host. */
static void check_authority_key(struct readiness *r, const struct connection *c, raft_id standby)
{
	char pem[ROSTER_PEM_BYTES];
	struct rfs_err err = {0};
	struct buf text = {0};

	if (c->tls_files.managed[0] == '\0' || standby != c->cluster.own_id)
		return;
	if (host_files_read_ca_key(c->tls_files.managed, pem, &err) == 0)
		buf_printf(&text, "this host has the CA key, so other hosts will trust this host "
		                  "after a takeover");
	else
		buf_printf(&text,
		           "this host does not have the CA key. The leader sends the key to each "
		           "standby once the standby has caught up. Reading the key failed: %s",
		           err.msg);
	explicit_bzero(pem, sizeof(pem));
	add_check(r, err.code == 0, &text);
}

/* Append to `names` the services that got their certificates before any standby joined, and return their number.
 *
 * The roster `r` lists the hosts and services that may connect to the cluster. When a service renews its certificate,
 * roster_note_cert() moves the service's entry after the entries of all nodes. So a service that is listed before the
 * first standby got its certificate before that standby joined. */
static unsigned put_early_services(const struct roster *r, const struct survey *s,
                                   struct buf *names)
{
	unsigned n = 0;

	for (size_t i = 0; i < r->n_hosts && !standbys_include(s, r->hosts[i].node_id); i++)
		if (r->hosts[i].is_service && n++ < NAMES_MAX)
			buf_printf(names, "%s%s", n > 1 ? ", " : "", r->hosts[i].name);
	if (n > NAMES_MAX)
		buf_printf(names, ", and %u more", n - NAMES_MAX);
	return n;
}

/* Warn of services (programs with a certificate from `raftctl cert create`) that may not know the addresses of the
 * standbys. A service gets the list of nodes together with its certificate. It can also learn of later nodes while it
 * runs, or have their addresses in its own settings, and the cluster sees neither. */
static void check_services(struct readiness *r, const struct cluster *c, const struct survey *s)
{
	const struct roster *roster = cluster_own_roster(c);
	struct buf text = {0}, names = {0};

	if (roster != NULL && c->own_id == 0)
		r->on_finding(
		        READINESS_SKIPPED,
		        "the check of the services' certificates, because this host runs no node");
	if (roster == NULL || c->own_id == 0 || put_early_services(roster, s, &names) == 0)
		return;
	buf_printf(
	        &text,
	        "some services got their certificates before the standbys joined, and may not find "
	        "the standbys. The affected services are %s. For each service, run 'raftctl cert "
	        "renew DIR' on its certificate directory",
	        (const char *)names.data);
	buf_free(&names);
	add_finding(r, READINESS_WARNING, &text);
}

static bool has_running_mount(const struct mount_list *list, const char *host)
{
	for (const struct wire_mount *m = list->at; m < list->at + list->n; m++)
		if (mount_is_running(m) && strcmp(m->host, host) == 0)
			return true;
	return false;
}

static bool has_node(const struct survey *s, const char *host)
{
	for (const struct survey_node *n = s->nodes; n < s->nodes + s->n; n++)
		if (strcmp(survey_name_of(s, n->at.id), host) == 0)
			return true;
	return false;
}

static void add_silent_hosts(struct readiness *r, const struct survey *s,
                             const struct mount_list *all)
{
	struct buf text = {0};
	const char *last = "";
	unsigned n = 0;

	for (const struct wire_mount *m = all->at; m < all->at + all->n && n < NAMES_MAX; m++) {
		if (has_running_mount(all, m->host) || has_node(s, m->host) ||
		    strcmp(m->host, last) == 0)
			continue;
		last = m->host;
		n++;
		buf_printf(&text, "checking host ");
		text_put_printable(&text, m->host, strlen(m->host));
		buf_printf(&text, ", because its mount is not reporting to any node");
		add_finding(r, READINESS_SKIPPED, &text);
	}
}

/* Check that each host with a mount but no node can reach `standby`. A mount sends its status to every node that it can
 * reach. So if other nodes list a mount, but the standby does not, that mount cannot reach the standby. */
static void check_mounts(struct readiness *r, struct cluster *c, const struct survey *s,
                         raft_id standby)
{
	struct mount_list all, here;
	struct buf text = {0}, names = {0};
	unsigned hosts = 0, missing = 0;
	const char *last = "";

	mount_list_fetch(c, s, &all);
	mount_list_fetch_from(c, s, standby, &here);
	for (const struct wire_mount *m = all.at; m < all.at + all.n; m++) {
		if (!mount_is_running(m) || has_node(s, m->host) || strcmp(m->host, last) == 0)
			continue;
		last = m->host;
		hosts++;
		if (has_running_mount(&here, m->host) || missing++ >= NAMES_MAX)
			continue;
		buf_printf(&names, "%s", missing > 1 ? ", " : "");
		text_put_escaped(&names, m->host, strlen(m->host));
	}
	buf_printf(&text, "%u of %u running mount-only hosts can reach node %llu", hosts - missing,
	           hosts, ull(standby));
	if (missing > 0)
		buf_printf(&text,
		           ". The following hosts cannot reach that node, and would lose access to "
		           "the cluster after a takeover: %.*s%s",
		           (int)names.len, (const char *)names.data,
		           missing > NAMES_MAX ? ", and more" : "");
	add_check(r, missing == 0, &text);
	add_silent_hosts(r, s, &all);
	buf_free(&names);
	free(all.at);
	free(here.at);
}

void readiness_check(struct readiness *r, struct connection *c, const struct survey_node *standby)
{
	const struct survey *s = standby->survey;
	struct view v;

	view_init(&v, s);
	for (const struct view_node *n = v.nodes; n < v.nodes + v.n; n++)
		if (wire_member_is_standby(n->member))
			check_standby(r, &v, n);
	check_authority_key(r, c, standby->at.id);
	check_services(r, &c->cluster, s);
	check_mounts(r, &c->cluster, s, standby->at.id);
}
