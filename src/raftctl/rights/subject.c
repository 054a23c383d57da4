/* Resolves a name on the command line to a group or a certificate. */
#include "subject.h"

#include <string.h>
#include <time.h>
#include "../../base/text.h"
#include "../core/failed.h"

#define GROUP_PREFIX "group:"
#define CERT_PREFIX  "cert:"

bool subject_is_everyone(uint64_t id)
{
	return id == access_id_of_name(FS_STR(ACCESS_EVERYONE));
}

struct subject_text subject_text(uint64_t id, struct fs_str name)
{
	struct subject_text t;

	(void)snprintf(t.text, sizeof(t.text), "%s%.*s", access_id_is_cert(id) ? CERT_PREFIX : "",
	               (int)name.len, name.p);
	return t;
}

enum cert_role rights_role_of(const struct rights *r, uint64_t id)
{
	if (id == r->own.id && r->ctl->connection->tls != NULL)
		return tls_context_name(r->ctl->connection->tls)->role;
	for (size_t i = 0; access_id_is_key(id) && i < r->roster.n_hosts; i++)
		if (access_id_of_key(r->roster.hosts[i].key) == id)
			return r->roster.hosts[i].role;
	return 0;
}

/* Initialize `s` from the name `who`, without its optional `prefix`. Returns an exit code. */
static int take_name(const struct rights *r, const char *who, const char *prefix, struct subject *s)
{
	const char *name = who + (text_has_prefix(who, prefix) ? strlen(prefix) : 0);

	*s = (struct subject){.id = access_id_of_name(fs_str_of(name))};
	if (!cert_word_ok(name))
		return ctl_error(r->ctl, CTL_USAGE,
		                 "'%s' is not a valid name. Use only letters, digits, '.', '_' and "
		                 "'-', and at most %u characters",
		                 name, CERT_WORD_MAX);
	(void)snprintf(s->name, sizeof(s->name), "%s", name);
	return CTL_DONE;
}

/* ---- groups ---- */

bool rights_token_names_group(const struct rights *r, const char *group)
{
	for (size_t i = 0; i < r->roster.n_tokens; i++) {
		const struct roster_token *t = &r->roster.tokens[i];
		const bool is_usable = t->key[0] == '\0' && t->expires_s > (int64_t)time(NULL);

		for (const char *at = t->groups; is_usable && *at != '\0'; at += strspn(at, ",")) {
			const struct fs_str name = {at, (uint32_t)strcspn(at, ",")};

			if (fs_str_cmp(name, fs_str_of(group)) == 0)
				return true;
			at += name.len;
		}
	}
	return false;
}

bool rights_has_members(const struct access_table *t, const char *group)
{
	for (size_t i = 0; i < t->n_members; i++)
		if (fs_str_cmp(t->members[i].group, fs_str_of(group)) == 0)
			return true;
	return false;
}

int rights_find_group(const struct rights *r, const char *who, struct subject *s)
{
	int status = take_name(r, who, GROUP_PREFIX, s);

	s->is_unknown = status == CTL_DONE && !subject_is_everyone(s->id) &&
	                !rights_has_members(r->own.table, s->name) &&
	                !access_mentions(r->own.table, s->id) &&
	                !rights_token_names_group(r, s->name);
	return status;
}

/* ---- certificates ---- */

/* Returns the id of the certificate `name`, or 0 if there is none. Only for a cluster that has a roster of its
 * certificates. */
static uint64_t id_in_roster(const struct rights *r, const char *name)
{
	const struct roster_host *h = roster_find_name(&r->roster, name);
	const struct access_table *t = r->own.table;

	if (h != NULL)
		return access_id_of_key(h->key);
	if (strcmp(name, cluster_cert_name(r->ctl->cluster)) == 0)
		return r->own.id;
	/* Also search the access rules, so that an admin can revoke the rule of a certificate that was removed from the
	 * roster. */
	for (size_t i = 0; i < t->n_rules; i++)
		if (access_id_is_key(t->rules[i].subject) &&
		    fs_str_cmp(t->rules[i].name, fs_str_of(name)) == 0)
			return t->rules[i].subject;
	return 0;
}

/* The same for a service of a cluster without a roster. */
static uint64_t id_of_service(const struct rights *r, const char *name)
{
	const struct access_table *t = r->own.table;
	const uint64_t id = access_id_of_service(fs_str_of(name));

	for (size_t i = 0; i < t->n_outsiders; i++)
		if (t->members[t->n_members + i].id == id)
			return id;
	return id == r->own.id ? id : 0;
}

static uint64_t id_of_listed(const struct rights *r, const char *name)
{
	return r->has_roster ? id_in_roster(r, name) : id_of_service(r, name);
}

int rights_find_cert(const struct rights *r, const char *who, struct subject *s)
{
	int status = take_name(r, who, CERT_PREFIX, s);

	if (status != CTL_DONE)
		return status;
	if (r->has_roster || id_of_listed(r, s->name) != 0)
		s->id = id_of_listed(r, s->name);
	if (s->id == 0 && cluster_is_limited(r->ctl->cluster))
		return ctl_refuse_role(r->ctl, who, CERT_ADMIN);
	if (s->id == 0)
		return ctl_error(r->ctl, CTL_NO,
		                 "there is no certificate %s. 'raftctl cert list' shows the names",
		                 s->name);
	if (subject_is_everyone(s->id))
		return ctl_error(r->ctl, CTL_USAGE,
		                 "the name everyone means all certificates, not one of them");
	s->role = rights_role_of(r, s->id);
	return CTL_DONE;
}

int rights_find_subject(struct rights *r, const char *who, struct subject *s)
{
	int status;

	if (text_has_prefix(who, CERT_PREFIX))
		return rights_find_cert(r, who, s);
	status = rights_find_group(r, who, s);
	s->role = rights_role_of(r, s->id);
	if (status != CTL_DONE || text_has_prefix(who, GROUP_PREFIX) || id_of_listed(r, who) == 0)
		return status;
	if (s->is_unknown)
		return rights_find_cert(r, who, s);
	rights_warn(r, "%s refers to the group. For the certificate with that name, write cert:%s",
	            who, who);
	return CTL_DONE;
}
