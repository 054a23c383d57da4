/* The findings of a drill about the standbys, the authority's key, and the hosts that must follow. */
#include "readiness.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/log.h"
#include "../../model/features.h"
#include "../../tls/host_files.h"
#include "../admin/mount_list.h"

#define NAMES_MAX 10u

/* Print `text`, and free it. Returns 1 for a problem. */
static unsigned print_finding(bool is_good, struct buf *text)
{
	(void)printf("%-9s%s\n", is_good ? "ok" : "PROBLEM", (const char *)text->data);
	buf_free(text);
	return !is_good;
}

static unsigned check_standby(const struct view *v, const struct view_node *n,
                              const struct view_node *drilled)
{
	const struct standby_age age = standbys_age_of(v->survey, n->id);
	const char *fault = NULL;
	struct buf text = {0};

	if (n->answer == NULL)
		fault = "does not answer this host, so it would not become a voter";
	else if (n->answer->protocol_version_max < FEATURE_STANDBYS)
		fault = "does not support a takeover. Upgrade it";
	else if (n->health != NODE_WORKS && n->health != NODE_CUT_OFF &&
	         n->health != NODE_CATCHING_UP)
		fault = warnings_of_node(v->survey, n->id);
	else if ((drilled->links & n->bit) == 0)
		fault = "cannot exchange messages with the standby of this drill";
	buf_printf(&text, "the standby ");
	status_put_node(&text, v->survey, n->id);
	buf_printf(&text, " %s", fault != NULL ? fault : "is ");
	if (fault == NULL)
		standbys_put_age(age, &text);
	return print_finding(fault == NULL && age.is_known && age.ms < STANDBYS_LATE_MS, &text);
}

/* Only the standby's own host can see its files. */
static unsigned check_authority_key(const struct ctl *ctl, raft_id standby)
{
	char pem[ROSTER_PEM_BYTES];
	struct rfs_err err = {0};
	struct buf text = {0};

	if (ctl->tls_files.managed[0] == '\0' || standby != ctl->own_id)
		return 0;
	if (host_files_read_ca_key(ctl->tls_files.managed, pem, &err) == 0)
		buf_printf(&text, "this host has the key of the authority, so other hosts will "
		                  "trust it");
	else
		buf_printf(&text,
		           "this host lacks the key of the authority, which the leader sends "
		           "to a standby that has caught up: %s",
		           err.msg);
	explicit_bzero(pem, sizeof(pem));
	return print_finding(err.code == 0, &text);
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

static void print_silent_hosts(const struct survey *s, const struct mount_list *all)
{
	const char *last = "";
	unsigned n = 0;

	for (const struct wire_mount *m = all->at; m < all->at + all->n && n < NAMES_MAX; m++) {
		if (has_running_mount(all, m->host) || has_node(s, m->host) ||
		    strcmp(m->host, last) == 0)
			continue;
		last = m->host;
		n++;
		text_print(stdout, "%-9shost %s, because no node hears from its mount\n", "skipped",
		           m->host);
	}
}

/* Each mount reports to all nodes that it reaches. */
static unsigned check_mounts(struct ctl *ctl, const struct survey *s, raft_id standby)
{
	struct mount_list all, here;
	struct buf text = {0}, names = {0};
	unsigned hosts = 0, missing = 0;
	const char *last = "";

	mount_list_fetch(ctl, s, &all);
	mount_list_fetch_from(ctl, s, standby, &here);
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
	buf_printf(&text, "%u of %u running hosts that only mount reach node %llu", hosts - missing,
	           hosts, ull(standby));
	if (missing > 0)
		buf_printf(&text, ". These would not follow: %.*s%s", (int)names.len,
		           (const char *)names.data, missing > NAMES_MAX ? ", and more" : "");
	(void)print_finding(missing == 0, &text);
	print_silent_hosts(s, &all);
	buf_free(&names);
	free(all.at);
	free(here.at);
	return missing > 0;
}

unsigned readiness_report(struct ctl *ctl, const struct survey *s,
                          const struct survey_node *standby)
{
	const struct view_node *drilled;
	unsigned problems = 0;
	struct view v;

	view_init(&v, s);
	drilled = view_find(&v, standby->at.id);
	for (const struct view_node *n = v.nodes; n < v.nodes + v.n; n++)
		if (wire_member_is_standby(n->member))
			problems += check_standby(&v, n, drilled);
	problems += check_authority_key(ctl, drilled->id);
	return problems + check_mounts(ctl, s, drilled->id);
}
