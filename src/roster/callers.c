/* Gives certificates their ids, and finds the hosts that gain or lose groups when the list of hosts (the roster)
 * changes. */
#include "callers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "../base/minmax.h"

static_assert(CERT_WORD_MAX == ACCESS_NAME_BYTES_MAX, "a NAME fits into store_origin.author");

struct fs_caller cert_caller(const struct cert_name *name, const char *key)
{
	struct fs_caller caller = {.is_limited = name->role < CERT_ADMIN};
	char node[32];

	(void)snprintf(node, sizeof(node), "node/%" PRIu64, name->node_id);
	if (key[0] != '\0')
		caller.id = access_id_of_key(key);
	else if (name->is_service)
		caller.id = access_id_of_service(fs_str_of(name->name));
	else
		caller.id =
		        access_id_of_name(fs_str_of(name->role == CERT_NODE ? node : name->name));
	return caller;
}

void cert_author(const struct cert_name *name, const char *key, const struct roster *roster,
                 char author[CERT_WORD_MAX + 1])
{
	const struct roster_host *host =
	        name->role == CERT_NODE && roster != NULL ? roster_find_key(roster, key) : NULL;

	if (name->role == CERT_NODE && host == NULL)
		(void)snprintf(author, CERT_WORD_MAX + 1, "node/%" PRIu64, name->node_id);
	else
		(void)snprintf(author, CERT_WORD_MAX + 1, "%s",
		               host != NULL ? host->name : name->name);
}

void author_make_printable(char *author)
{
	for (; *author != '\0'; author++)
		if ((unsigned char)*author <= ' ' || (unsigned char)*author > '~')
			*author = '?';
}

/* ---- changes of groups ---- */

/* Append an ACCESS_FORGET for each certificate that is in a group or has an access rule, but is not in the list of
 * hosts `next`. Comparing `next` with the previous list would not work, because restoring a backup deletes that
 * list. */
static void forget_unlisted_keys(const struct roster *next, const struct access_table *rights,
                                 struct buf *out)
{
	const size_t n_members = rights->n_members + rights->n_outsiders;
	uint64_t *listed = mem_calloc(next->n_hosts + 1, sizeof(*listed));
	uint64_t *named = mem_calloc(n_members + rights->n_rules + 1, sizeof(*named));
	size_t n = 0;

	for (size_t i = 0; i < next->n_hosts; i++)
		listed[i] = access_id_of_key(next->hosts[i].key);
	for (size_t i = 0; i < n_members; i++)
		named[n++] = rights->members[i].id;
	for (size_t i = 0; i < rights->n_rules; i++)
		named[n++] = rights->rules[i].subject;
	qsort(listed, next->n_hosts, sizeof(*listed), compare_u64_items);
	qsort(named, n, sizeof(*named), compare_u64_items);
	for (size_t i = 0; i < n; i++)
		if (access_id_is_key(named[i]) && (i == 0 || named[i] != named[i - 1]) &&
		    bsearch(&named[i], listed, next->n_hosts, sizeof(*listed), compare_u64_items) ==
		            NULL)
			access_change_put(out,
			                  &(struct access_change){ACCESS_FORGET, {.id = named[i]}});
	free(listed);
	free(named);
}

/* Compare `old`, a list of the hosts, with its successor `next`. Returns the host that has just joined with the token
 * `t`, or NULL if none has. One change of the list admits at most one host. */
static const struct roster_host *find_new_user(const struct roster *old, const struct roster *next,
                                               const struct roster_token *t)
{
	/* The entry for the token `t` in `old`. It stays NULL if `old` does not list the token, as after a restore. */
	const struct roster_token *before = NULL;

	for (size_t i = 0; i < old->n_tokens; i++)
		if (strcmp(old->tokens[i].hash, t->hash) == 0)
			before = &old->tokens[i];
	if (before == NULL || roster_uses_left(t) >= roster_uses_left(before))
		return NULL;
	for (size_t i = next->n_hosts; i-- > 0;) {
		const struct roster_host *h = &next->hosts[i];

		if (roster_has_used(h, t) && !roster_has_used(roster_find_key(old, h->key), before))
			return h;
	}
	return NULL;
}

static void join_groups(const struct roster_host *h, const char *groups, struct buf *out)
{
	struct access_change c = {ACCESS_JOIN,
	                          {access_id_of_key(h->key), .name = fs_str_of(h->name)}};

	for (const char *at = groups; *at != '\0'; at += strspn(at, ",")) {
		c.member.group = (struct fs_str){at, (uint32_t)strcspn(at, ",")};
		at += c.member.group.len;
		access_change_put(out, &c);
	}
}

void roster_put_group_changes(const struct roster *old, const struct roster *next,
                              const struct access_table *rights, bool has_outsiders,
                              struct buf *out)
{
	forget_unlisted_keys(next, rights, out);
	for (size_t i = 0; i < next->n_tokens; i++) {
		const struct roster_token *t = &next->tokens[i];
		const struct roster_host *h = find_new_user(old, next, t);

		if (h == NULL)
			continue;
		join_groups(h, t->groups, out);
		if (has_outsiders && h->role < CERT_ADMIN &&
		    (h->is_service || t->groups[0] != '\0'))
			join_groups(h, ACCESS_OUTSIDERS, out);
	}
}
