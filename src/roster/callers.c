/* Gives certificates their ids, and compares two rosters for hosts that gain or lose groups. */
#include "callers.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct fs_caller cert_caller(const struct cert_name *name, const char *key)
{
	struct fs_caller caller = {.is_limited = name->role < CERT_ADMIN};
	char node[32];

	(void)snprintf(node, sizeof(node), "node/%" PRIu64, name->node_id);
	if (key[0] != '\0')
		caller.id = access_id_of_key(key);
	else
		caller.id =
		        access_id_of_name(fs_str_of(name->role == CERT_NODE ? node : name->name));
	return caller;
}

/* ---- changes of groups ---- */

struct forgetting {
	const struct access_table *rights;
	struct buf *out;
};

static void forget_host(void *forgetting, const struct roster_host *h)
{
	const struct forgetting *f = forgetting;
	const struct access_change c = {ACCESS_FORGET, {.id = access_id_of_key(h->key)}};

	if (access_mentions(f->rights, c.member.id))
		access_change_put(f->out, &c);
}

static bool has_used_before(const struct roster *old, const struct roster_token *t)
{
	for (size_t i = 0; i < old->n_tokens; i++)
		if (strcmp(old->tokens[i].hash, t->hash) == 0)
			return strcmp(old->tokens[i].key, t->key) == 0;
	return true; /* the token is from a roster that was restored */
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
                              const struct access_table *rights, struct buf *out)
{
	roster_for_each_revoked(old, next, forget_host, &(struct forgetting){rights, out});
	for (size_t i = 0; i < next->n_tokens; i++) {
		const struct roster_token *t = &next->tokens[i];
		const struct roster_host *h = roster_find_key(next, t->key);

		if (h != NULL && !has_used_before(old, t))
			join_groups(h, t->groups, out);
	}
}
