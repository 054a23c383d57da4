/* Gets the names for a completion from the cluster. After an error there are just fewer names. */
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include "../../tls/managed.h"
#include "../admin/admin.h"
#include "../core/survey.h"
#include "../keys/call.h"
#include "../keys/list_dir.h"
#include "../keys/own_rights.h"
#include "completion.h"

#define GRACE_MS 100u /* one answer has all members */

static void add_text(struct completion *c, const char *name)
{
	completion_add(c, name, strlen(name));
}

/* For app/co, adds the names in app/ that begin with co. */
void completion_add_keys(struct completion *c, struct ctl *ctl)
{
	const char *word = c->typed, *slash = strrchr(word, '/');
	struct ctl_dir dir = {0};
	struct buf name = {0};
	struct fs_attr attr;

	c->typed = slash != NULL ? slash + 1 : word;
	if (ctl_resolve(ctl, word, slash != NULL ? (size_t)(slash - word) : 0, &attr) == 0 &&
	    S_ISDIR(attr.mode))
		(void)ctl_list_dir(ctl, attr.ino, &dir);
	for (size_t i = 0; i < dir.n; i++) {
		buf_clear(&name);
		buf_printf(&name, "%s%s", dir.at[i].name, S_ISDIR(dir.at[i].attr.mode) ? "/" : "");
		completion_add(c, (const char *)name.data, name.len);
	}
	buf_free(&name);
	ctl_dir_free(&dir);
}

/* ---- nodes ---- */

static void add_id(struct completion *c, raft_id id)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%" PRIu64, id);
	if (id != 0)
		add_text(c, text);
}

/* Nodes are named most often when some are down. So this host's own files count, too. */
void completion_add_nodes(struct completion *c, struct ctl *ctl)
{
	struct survey *s = ctl_survey(ctl, ctl->timeout_ms, GRACE_MS);
	const struct wire_status *st = survey_membership(s);
	const struct roster *r = st == NULL ? tls_managed_roster(ctl->tls) : NULL;

	for (size_t i = 0; st != NULL && i < st->n_members; i++) {
		add_id(c, st->members[i].id);
		add_text(c, survey_name_of(s, st->members[i].id));
	}
	for (size_t i = 0; st == NULL && i < ctl->n_nodes; i++)
		add_id(c, ctl->nodes[i].id);
	for (size_t i = 0; r != NULL && i < r->n_hosts; i++)
		if (r->hosts[i].role == CERT_NODE)
			add_text(c, r->hosts[i].name);
	survey_end(s);
}

void completion_add_addresses(struct completion *c, struct ctl *ctl)
{
	char address[CTL_ADDRESS_BYTES];

	for (size_t i = 0; i < ctl->n_nodes; i++) {
		config_format_endpoint(ctl->nodes[i].host, ctl->nodes[i].port, address,
		                       sizeof(address));
		add_text(c, address);
	}
}

/* ---- the roster ---- */

/* Get the leader's roster, or else this host's copy, or else an empty one. */
static void get_roster(struct ctl *ctl, struct roster *r)
{
	*r = (struct roster){0};
	/* A node would log a warning about the request of a certificate that is no admin. */
	if ((ctl_is_limited(ctl) || !ctl_try_roster(ctl, ctl->timeout_ms, r)) &&
	    tls_managed_roster(ctl->tls) != NULL)
		roster_copy(r, tls_managed_roster(ctl->tls));
}

void completion_add_hosts(struct completion *c, struct ctl *ctl)
{
	static struct roster r;

	get_roster(ctl, &r);
	for (size_t i = 0; i < r.n_hosts; i++)
		add_text(c, r.hosts[i].name);
	roster_free(&r);
}

void completion_add_tokens(struct completion *c, struct ctl *ctl)
{
	static struct roster r;

	get_roster(ctl, &r);
	for (size_t i = 0; i < r.n_tokens; i++)
		if (r.tokens[i].key[0] == '\0')
			completion_add(c, r.tokens[i].hash, ROSTER_TOKEN_ID_CHARS);
	roster_free(&r);
}

/* ---- groups and snapshots ---- */

void completion_add_groups(struct completion *c, struct ctl *ctl)
{
	struct own_rights rights;
	const struct access_table *t;

	if (own_rights_get(ctl, &rights) != 0)
		return;
	t = rights.table;
	for (const struct access_member *m = t->members; m < t->members + t->n_members; m++)
		completion_add(c, m->group.p, m->group.len);
	for (const struct access_rule *r = t->rules; r < t->rules + t->n_rules; r++)
		if (!access_id_is_key(r->subject) &&
		    r->subject != access_id_of_name(FS_STR(ACCESS_EVERYONE)))
			completion_add(c, r->name.p, r->name.len);
	own_rights_free(&rights);
}

void completion_add_snapshots(struct completion *c, struct ctl *ctl)
{
	struct ctl_call call = {0};
	int rc = ctl_do(ctl, &call, &(struct fs_op){FS_OP_PAST_LIST, .flags = FS_F_NAMES});
	struct reader r = reader_of(call.data.data, call.data.len);
	struct past_status status;
	struct past_point point;

	if (rc == 0 && past_status_next(&r, &status))
		while (past_point_next(&r, &point))
			completion_add(c, point.name.p, point.name.len);
	ctl_call_end(&call);
}
