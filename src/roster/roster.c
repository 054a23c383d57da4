/* Encodes the list of a cluster's hosts and tokens, and decides which host may join. */
#include "roster.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/fields.h"
#include "../base/log.h"
#include "../base/mem.h"
#include "../base/shell_line.h"
#include "../base/text.h"
#include "../model/access.h"

/* The roster keeps an expired token for this time, so that a refusal can give the exact reason. */
#define EXPIRED_KEPT_S 3600
#define REBUILD_S      300 /* how long a removed node stays in the roster for its rebuild */
#define HOUR_S         3600
#define CERT_S         ((int64_t)AUTHORITY_CERT_DAYS * 24 * HOUR_S)
#define FRESH_CERT_S   300 /* a service reports a renewal within this time */
#define DATES_DIFFER_S 86400 /* covers a clock that is set to a wrong time zone */
#define PEM_BEGIN      "-----BEGIN "

/* ---- encoding ---- */

/* clang-format off */
#define STRUCT roster_host
static const struct field host[] = {
	[1] = FIELD(name), FIELD(role), FIELD(key), FIELD(node_id), FIELD(address),
	[6] = FIELD(has_voted), FIELD(expected_until_s), FIELD(expected_after), FIELD(is_service),
	[10] = FIELD(cert_expires_s), FIELD(cert_generation), FIELD(wanted_name),
	[13] = FIELD(token_id), FIELD(ephemeral_s), FIELD(is_witness),
	[16] = FIELD(is_standby), FIELD(has_stood_by), FIELD(joined_after),
};
#undef STRUCT
static const struct fields host_fields = FIELDS(host, struct roster_host);

#define STRUCT roster_token
static const struct field token[] = {
	[1] = FIELD(hash), FIELD(role), FIELD(expires_s), FIELD(key), FIELD(groups), FIELD(service),
	[7] = FIELD(uses), FIELD(used), FIELD(ephemeral_s), FIELD(is_witness), FIELD(is_standby),
	[12] = FIELD(created_s),
};
#undef STRUCT
static const struct fields token_fields = FIELDS(token, struct roster_token);

#define STRUCT roster_introduction
static const struct field introduction[] = {
	[1] = FIELD(key), FIELD(node_id), FIELD(epoch), FIELD(generation), FIELD(version),
	[6] = FIELD(introducer), FIELD(signature),
};
#undef STRUCT
const struct fields roster_introduction_fields = FIELDS(introduction, struct roster_introduction);

#define STRUCT roster
static const struct field roster[] = {
	[1] = FIELD(generation), FIELD(version), FIELD(authority), FIELD(last_node_id),
	[5] = FIELD_POINTER(hosts, n_hosts, host_fields),
	[6] = FIELD_ARRAY(tokens, n_tokens, token_fields),
	[7] = FIELD(chain), FIELD(cluster_id), FIELD(clients_version),
	[10] = FIELD_ARRAY(introductions, n_introductions, roster_introduction_fields),
	[20] = FIELD(restored.cluster), FIELD(restored.cluster_id), FIELD(restored.index),
	/* from 30 on: split_codec.c */
};
#undef STRUCT
static const struct fields roster_fields = FIELDS(roster, struct roster);
/* clang-format on */

static bool is_role(enum cert_role role)
{
	return role >= CERT_READER && role <= CERT_NODE;
}

static bool is_valid_host(const struct roster_host *h)
{
	return cert_word_ok(h->name) && is_role(h->role) && h->key[0] != '\0' &&
	       (h->role == CERT_NODE) == (h->node_id != 0) && h->node_id <= INT32_MAX &&
	       (!h->is_witness || h->role == CERT_NODE) &&
	       (h->ephemeral_s == 0 || h->role <= CERT_CLIENT);
}

static bool has_valid_uses(const struct roster_token *t)
{
	if (t->uses == 0)
		return t->ephemeral_s == 0;
	return (t->role <= CERT_CLIENT || (t->is_standby && t->ephemeral_s == 0)) &&
	       t->service[0] == '\0' && t->uses <= ROSTER_USES_MAX && t->used <= t->uses &&
	       (t->ephemeral_s == 0 || t->ephemeral_s >= ROSTER_EPHEMERAL_S_MIN);
}

static bool is_valid_token(const struct roster_token *t)
{
	return is_role(t->role) && t->expires_s > 0 && has_valid_uses(t) &&
	       (!t->is_witness || (t->role == CERT_NODE && t->groups[0] == '\0')) &&
	       (!t->is_standby || (t->role == CERT_NODE && !t->is_witness)) &&
	       strspn(t->hash, "0123456789abcdef") == ROSTER_HASH_BYTES - 1 &&
	       roster_check_groups(t->groups, NULL) == 0 &&
	       (t->service[0] == '\0' || (cert_word_ok(t->service) && t->role != CERT_NODE));
}

static size_t count_nodes(const struct roster *r)
{
	size_t n = 0;

	for (size_t i = 0; i < r->n_hosts; i++)
		n += r->hosts[i].role == CERT_NODE;
	return n;
}

int roster_decode(struct roster *r, const void *p, size_t n, struct rfs_err *err)
{
	struct roster *got = fields_get_new(p, n, &roster_fields, err);
	bool valid = got != NULL && got->n_hosts <= ROSTER_HOSTS_MAX &&
	             count_nodes(got) <= ROSTER_NODES_MAX && split_record_decode(&got->split, p, n);

	*r = (struct roster){0};
	for (size_t i = 0; valid && i < got->n_hosts; i++)
		valid = is_valid_host(&got->hosts[i]);
	for (size_t i = 0; valid && i < got->n_tokens; i++)
		valid = is_valid_token(&got->tokens[i]);
	if (valid)
		roster_copy(r, got);
	free(got);
	return valid ? 0 : rfs_err_set(err, RFS_ECORRUPT, "the roster of the cluster is damaged");
}

void roster_encode(const struct roster *r, struct buf *out)
{
	fields_put(out, &roster_fields, r);
	split_record_encode(&r->split, out);
}

void roster_encode_for(const struct roster *r, const struct roster_host *to, struct buf *out)
{
	struct roster nodes = {
	        .generation = r->generation, .version = r->version, .cluster_id = r->cluster_id, .restored = r->restored};

	if (to->role == CERT_NODE && !to->is_witness) {
		roster_encode(r, out);
		return;
	}
	memcpy(nodes.authority, r->authority, sizeof(nodes.authority));
	nodes.split = r->split;
	if (to->is_witness)
		memcpy(nodes.chain, r->chain, sizeof(nodes.chain));
	for (size_t i = 0; i < r->n_hosts; i++)
		if (r->hosts[i].role == CERT_NODE)
			roster_add_host(&nodes, &r->hosts[i]);
	roster_encode(&nodes, out);
	roster_free(&nodes);
}

void roster_copy(struct roster *to, const struct roster *from)
{
	*to = *from;
	to->hosts = to->n_hosts > 0 ? mem_dup(from->hosts, to->n_hosts * sizeof(*to->hosts)) : NULL;
}

void roster_free(struct roster *r)
{
	free(r->hosts);
	*r = (struct roster){0};
}

/* ---- questions ---- */

bool roster_is_newer(const struct roster *r, uint64_t generation, uint64_t version)
{
	return r->generation != generation ? r->generation > generation : r->version > version;
}

bool roster_equal(const struct roster *a, const struct roster *b)
{
	SCOPED(buf_free) struct buf x = {0}, y = {0};

	roster_encode(a, &x);
	roster_encode(b, &y);
	return x.len == y.len && (x.len == 0 || memcmp(x.data, y.data, x.len) == 0);
}

struct roster_host *roster_find_key(const struct roster *r, const char *key)
{
	for (size_t i = 0; i < r->n_hosts; i++)
		if (strcmp(r->hosts[i].key, key) == 0)
			return &r->hosts[i];
	return NULL;
}

struct roster_host *roster_find_name(const struct roster *r, const char *name)
{
	for (size_t i = 0; i < r->n_hosts; i++)
		if (strcmp(r->hosts[i].name, name) == 0)
			return &r->hosts[i];
	return NULL;
}

struct roster_host *roster_find_node(const struct roster *r, uint64_t node_id)
{
	for (size_t i = 0; i < r->n_hosts && node_id != 0; i++)
		if (r->hosts[i].node_id == node_id)
			return &r->hosts[i];
	return NULL;
}

struct roster_token *roster_find_token(struct roster *r, const char *hash)
{
	size_t n = strlen(hash);

	for (size_t i = 0; i < r->n_tokens && n >= ROSTER_TOKEN_ID_CHARS; i++)
		if (strncmp(r->tokens[i].hash, hash, n) == 0)
			return &r->tokens[i];
	return NULL;
}

bool roster_may_know_key(const struct roster_host *h)
{
	return (h->has_voted || h->has_stood_by) && !h->is_witness;
}

enum split_role roster_role_of_node(const struct roster_host *h)
{
	if (h->is_witness)
		return SPLIT_WITNESS;
	return h->is_standby ? SPLIT_STANDBY : SPLIT_VOTER;
}

const char *roster_token_role(const struct roster_token *t)
{
	return t->is_standby ? "standby" : cert_role_label(t->role, t->is_witness);
}

uint32_t roster_uses_left(const struct roster_token *t)
{
	if (t->uses != 0)
		return t->uses - t->used;
	return t->key[0] == '\0' ? 1 : 0;
}

static uint64_t id_of_token(const struct roster_token *t)
{
	char digits[2 * sizeof(uint64_t) + 1] = "";

	memcpy(digits, t->hash, sizeof(digits) - 1);
	return strtoull(digits, NULL, 16);
}

bool roster_has_used(const struct roster_host *h, const struct roster_token *t)
{
	if (h == NULL)
		return false;
	return t->uses != 0 ? h->token_id == id_of_token(t) : strcmp(t->key, h->key) == 0;
}

bool roster_lists(const struct roster *r, const struct cert_name *name, const char *key)
{
	const struct roster_host *h = roster_find_key(r, key);

	if (h == NULL || h->role != name->role || h->is_witness != name->is_witness)
		return false;
	return h->role == CERT_NODE ? h->node_id == name->node_id
	                            : strcmp(h->name, name->name) == 0;
}

/* Copy the host of "host:port" or "[host]:port". */
static void copy_host(const char *address, char *out, size_t size)
{
	const char *begin = address[0] == '[' ? address + 1 : address;

	(void)snprintf(out, size, "%.*s", (int)strcspn(begin, begin != address ? "]" : ":"), begin);
}

bool roster_text_names_node(const char *text, uint64_t node_id, const char *name,
                            const char *address)
{
	char machine[ROSTER_ADDRESS_BYTES];
	uint64_t number;

	if (text_to_number(text, &number))
		return number == node_id;
	copy_host(address, machine, sizeof(machine));
	return text[0] != '\0' && (strcmp(text, name) == 0 || strcmp(text, address) == 0 ||
	                           strcmp(text, machine) == 0);
}

int roster_check_node_named(const struct roster *r, const char *text, struct rfs_err *err)
{
	SCOPED(buf_free) struct buf nodes = {0};
	bool is_found = false;

	buf_printf(&nodes, "The nodes are");
	for (const struct roster_host *h = r->hosts; h < r->hosts + r->n_hosts; h++) {
		if (h->role != CERT_NODE)
			continue;
		is_found |= roster_text_names_node(text, h->node_id, h->name, h->address);
		buf_printf(&nodes, " %llu (%s)", ull(h->node_id), h->name);
	}
	if (!is_found)
		(void)rfs_err_set(
		        err, -ENOENT,
		        "there is no node %.64s; if it was removed earlier, omit --replace. %s",
		        text, (const char *)nodes.data);
	return is_found ? 0 : -ENOENT;
}

struct cert_name roster_cert_name(const struct roster_host *h, const char *cluster)
{
	struct cert_name name = {
	        .role = h->role, .node_id = h->node_id, .is_witness = h->is_witness};

	(void)snprintf(name.cluster, sizeof(name.cluster), "%s", cluster);
	memcpy(name.name, h->name, sizeof(name.name));
	copy_host(h->address, name.host, sizeof(name.host));
	return name;
}

int roster_check_node(const struct roster *r, uint64_t node_id, struct rfs_err *err)
{
	if (roster_find_node(r, node_id) != NULL)
		return 0;
	return rfs_err_set(
	        err, -EINVAL,
	        "node %llu has no certificate of this cluster. Run 'raftctl token create', "
	        "and then the printed command on the node's host",
	        ull(node_id));
}

int roster_check_groups(const char *groups, struct rfs_err *err)
{
	char name[ROSTER_GROUPS_BYTES];

	if (groups[0] == '\0')
		return 0;
	for (const char *at = groups;; at++) {
		size_t n = strcspn(at, ",");

		(void)snprintf(name, sizeof(name), "%.*s", (int)n, at);
		if (cert_word_check(name, "name for a group", err) != 0)
			return -EINVAL;
		if (strcmp(name, ACCESS_EVERYONE) == 0)
			return rfs_err_set(err, -EINVAL,
			                   "\"" ACCESS_EVERYONE
			                   "\" is not a group: it means all certificates");
		at += n;
		if (*at == '\0')
			return 0;
	}
}

bool roster_has_old_cert(const struct roster *r, const struct roster_host *h)
{
	return h->is_service && h->cert_generation != r->generation;
}

bool roster_name_old_certs(const struct roster *r, struct buf *names)
{
	for (size_t i = 0; i < r->n_hosts; i++)
		if (roster_has_old_cert(r, &r->hosts[i]))
			buf_printf(names, "%s%s", names->len > 0 ? ", " : "", r->hosts[i].name);
	buf_put(names, "", 1);
	return names->len > 1;
}

void roster_for_each_revoked(const struct roster *old, const struct roster *r,
                             void (*fn)(void *ctx, const struct roster_host *h), void *ctx)
{
	size_t next = 0; /* the order seldom changes, so try this index before searching */

	for (size_t i = 0; i < old->n_hosts; i++) {
		const struct roster_host *h = &old->hosts[i];
		const struct roster_host *now =
		        next < r->n_hosts && strcmp(r->hosts[next].key, h->key) == 0
		                ? &r->hosts[next++]
		                : roster_find_key(r, h->key);

		if (now == NULL || now->role != h->role || now->node_id != h->node_id)
			fn(ctx, h);
	}
}

/* ---- the authority and its tokens ---- */

void roster_set_authority(struct roster *r, const char cert[ROSTER_PEM_BYTES], uint64_t now_ns)
{
	memcpy(r->authority, cert, sizeof(r->authority));
	r->generation = now_ns > r->generation ? now_ns : r->generation + 1;
	r->n_tokens = 0;
}

void roster_extend_chain(struct roster *r, const char *cert)
{
	char chain[ROSTER_PEM_BYTES + ROSTER_CHAIN_BYTES];
	size_t len = 0;

	(void)snprintf(chain, sizeof(chain), "%s%s", cert, r->chain);
	for (unsigned n = 0; n < ROSTER_CHAIN_MAX && chain[len] != '\0'; n++) {
		const char *next = strstr(chain + len + 1, PEM_BEGIN);
		size_t end = next != NULL ? (size_t)(next - chain) : strlen(chain);

		if (end >= sizeof(r->chain))
			break;
		len = end;
	}
	memcpy(r->chain, chain, len);
	r->chain[len] = '\0';
}

static int check_service_name(const struct roster *r, const char *name, struct rfs_err *err)
{
	if (roster_find_name(r, name) == NULL)
		return 0;
	return rfs_err_set(err, -EEXIST,
	                   "the name %s is in use. Choose another name, or see 'raftctl cert list' "
	                   "and 'raftctl cert revoke'",
	                   name);
}

static void remove_token(struct roster *r, struct roster_token *t)
{
	r->n_tokens--;
	memmove(t, t + 1, (size_t)(&r->tokens[r->n_tokens] - t) * sizeof(*t));
}

/* Remove tokens that expired long ago. If the list is still full, also remove the oldest token that
 * is used or expired. */
static void remove_old_tokens(struct roster *r, int64_t now_s)
{
	for (size_t i = r->n_tokens; i-- > 0;)
		if (r->tokens[i].expires_s <= now_s - EXPIRED_KEPT_S)
			remove_token(r, &r->tokens[i]);
	for (size_t i = 0; i < r->n_tokens && r->n_tokens == ROSTER_TOKENS_MAX; i++)
		if (roster_uses_left(&r->tokens[i]) == 0 || r->tokens[i].expires_s <= now_s)
			remove_token(r, &r->tokens[i]);
}

int roster_add_token(struct roster *r, const struct roster_token *t, int64_t now_s,
                     struct rfs_err *err)
{
	if (roster_check_groups(t->groups, err) != 0)
		return -EINVAL;
	if (!is_valid_token(t))
		return rfs_err_set(
		        err, -EINVAL,
		        "the role, the hash, the uses or the service of the token is not valid");
	if (check_service_name(r, t->service, err) != 0)
		return -EEXIST;
	remove_old_tokens(r, now_s);
	if (r->n_tokens == ROSTER_TOKENS_MAX)
		return rfs_err_set(err, -E2BIG,
		                   "the cluster already has %u unused tokens, which is the limit. "
		                   "Remove some with 'raftctl token revoke ID'",
		                   ROSTER_TOKENS_MAX);
	r->tokens[r->n_tokens++] = *t;
	return 0;
}

int roster_revoke_token(struct roster *r, const char *id, struct rfs_err *err)
{
	struct roster_token *t = roster_find_token(r, id);

	if (t == NULL)
		return rfs_err_set(err, -ENOENT,
		                   "there is no token %s. 'raftctl token list' shows the tokens",
		                   id);
	remove_token(r, t);
	return 0;
}

/* ---- hosts ---- */

void roster_add_host(struct roster *r, const struct roster_host *h)
{
	r->hosts = mem_realloc(r->hosts, (r->n_hosts + 1) * sizeof(*h));
	r->hosts[r->n_hosts++] = *h;
	if (h->node_id > r->last_node_id)
		r->last_node_id = h->node_id;
}

/* The certificate of a node does not contain the name of its host, so the name can change. */
static void pass_on_name(struct roster *r, const struct roster_host *from)
{
	for (struct roster_host *h = r->hosts; h < r->hosts + r->n_hosts; h++) {
		if (h->expected_until_s != 0 && !h->has_voted &&
		    strcmp(h->wanted_name, from->name) == 0) {
			memcpy(h->name, from->name, sizeof(h->name));
			h->wanted_name[0] = '\0';
			return;
		}
	}
}

void roster_remove_host(struct roster *r, struct roster_host *h)
{
	pass_on_name(r, h);
	for (size_t i = r->n_tokens; i-- > 0;)
		if (strcmp(r->tokens[i].key, h->key) == 0)
			remove_token(r, &r->tokens[i]);
	if (roster_may_know_key(h))
		r->authority[0] = '\0';
	r->n_hosts--;
	memmove(h, h + 1, (size_t)(&r->hosts[r->n_hosts] - h) * sizeof(*h));
}

/* Returns why the host `wish` may not use the token `t`, or NULL. `known`: its entry, or NULL. */
static const char *find_token_problem(const struct roster_token *t, const struct roster_host *wish,
                                      const struct roster_host *known, int64_t now_s)
{
	if (t == NULL)
		return "the token is unknown: it is mistyped, was revoked, or has expired";
	if (t->expires_s <= now_s)
		return "the token has expired";
	if (t->created_s > now_s + DATES_DIFFER_S)
		return "the token has a date in the future, so a node's clock is or was wrong";
	if (t->key[0] != '\0' && strcmp(t->key, wish->key) != 0)
		return "the token was already used by another host";
	if (wish->address[0] != '\0' && t->role != CERT_NODE)
		return "the token does not allow a node to join; it allows only "
		       "'raftctl join --mount-only'";
	if (t->is_witness && wish->address[0] == '\0')
		return "the token is for a witness, which cannot mount";
	if (t->is_standby && wish->address[0] == '\0')
		return "the token is for a standby, which needs a node; omit --mount-only";
	if (t->uses != 0 && t->used == t->uses && !roster_has_used(known, t))
		return "the token has no uses left";
	return NULL;
}

/* Thousands of hosts may ask for one name, so this finds the first free number in one pass. */
static void choose_name(const struct roster *r, const char *wish, char name[CERT_WORD_MAX + 1])
{
	bool is_taken[ROSTER_HOSTS_MAX + 2] = {false};
	unsigned number = 2;
	uint64_t other;
	size_t n;

	(void)snprintf(name, CERT_WORD_MAX + 1, "%s", wish);
	if (roster_find_name(r, name) == NULL)
		return;
	n = (size_t)snprintf(name, CERT_WORD_MAX + 1, "%.50s-", wish);
	for (const struct roster_host *h = r->hosts; h < r->hosts + r->n_hosts; h++)
		if (strncmp(h->name, name, n) == 0 && text_to_number(h->name + n, &other) &&
		    other <= ROSTER_HOSTS_MAX)
			is_taken[other] = true;
	while (is_taken[number])
		number++;
	(void)snprintf(name, CERT_WORD_MAX + 1, "%.50s-%u", wish, number);
}

/* Rights belong to a short hash of the key, so two hosts must not have the same one. */
static bool is_id_taken(const struct roster *r, const char *key)
{
	const uint64_t id = access_id_of_key(key);

	for (size_t i = 0; i < r->n_hosts; i++)
		if (access_id_of_key(r->hosts[i].key) == id)
			return true;
	return false;
}

static int add_new_host(struct roster *r, enum cert_role role, const struct roster_token *t,
                        const struct roster_host *wish, int64_t now_s, struct rfs_err *err)
{
	const char *service = t->service;
	struct roster_host h = {
	        .role = role, .is_witness = t->is_witness, .is_service = service[0] != '\0'};

	if (check_service_name(r, service, err) != 0)
		return -EEXIST;
	memcpy(h.key, wish->key, sizeof(h.key));
	h.joined_after = wish->joined_after;
	choose_name(r, h.is_service ? service : wish->name, h.name);
	if (h.is_service) {
		h.cert_expires_s = now_s + CERT_S;
		h.cert_generation = r->generation;
	}
	if (role == CERT_NODE) {
		h.node_id = wish->node_id != 0 ? wish->node_id : r->last_node_id + 1;
		h.expected_until_s = now_s + ROSTER_JOIN_S;
		h.is_standby = t->is_standby;
		memcpy(h.address, wish->address, sizeof(h.address));
		if (strcmp(h.name, wish->name) != 0)
			memcpy(h.wanted_name, wish->name, sizeof(h.wanted_name));
	}
	if (!is_valid_host(&h))
		return rfs_err_set(err, -EINVAL, "the host's name, key or node id is not valid");
	if (is_id_taken(r, h.key))
		return rfs_err_set(
		        err, -EEXIST,
		        "the key of another host has the same hash. Join with a new key");
	if (roster_find_node(r, h.node_id) != NULL)
		return rfs_err_set(err, -EEXIST, "the node id %llu is in use. Join without --id",
		                   ull(h.node_id));
	if (r->n_hosts == ROSTER_HOSTS_MAX ||
	    (role == CERT_NODE && count_nodes(r) == ROSTER_NODES_MAX))
		return rfs_err_set(
		        err, -E2BIG,
		        "the cluster has too many hosts or nodes. 'raftctl cert list' shows them");
	roster_add_host(r, &h);
	return 0;
}

/* A host that repeats its join with the same private key does not use the token again. */
static void use_token(struct roster_token *t, struct roster_host *h)
{
	if (roster_has_used(h, t))
		return;
	h->ephemeral_s = t->ephemeral_s;
	if (t->uses == 0) {
		memcpy(t->key, h->key, sizeof(t->key));
	} else {
		h->token_id = id_of_token(t);
		t->used++;
	}
}

int roster_join(struct roster *r, const char *hash, const struct roster_host *wish, int64_t now_s,
                struct rfs_err *err)
{
	struct roster_token *t = roster_find_token(r, hash);
	const struct roster_host *known = roster_find_key(r, wish->key);
	const char *problem = find_token_problem(t, wish, known, now_s);
	enum cert_role role;

	if (problem != NULL)
		return rfs_err_set(err, -EACCES,
		                   "cannot join with token %.*s: %s. For a new token, run "
		                   "'raftctl token create' on a host with a node",
		                   ROSTER_TOKEN_ID_CHARS, hash, problem);
	role = t->role == CERT_NODE && wish->address[0] == '\0' ? CERT_CLIENT : t->role;
	if (known != NULL && (known->role != role || known->is_witness != t->is_witness ||
	                      (known->is_standby != t->is_standby && !roster_has_used(known, t)) ||
	                      (known->is_service && t->uses != 0)))
		return rfs_err_set(err, -EEXIST,
		                   "this host has already joined with the role %s. First run '%s' "
		                   "on a host with a node",
		                   known->is_standby
		                           ? "standby"
		                           : cert_role_label(known->role, known->is_witness),
		                   SHELL_LINE("raftctl", "cert", "revoke",
		                              shell_before_name(known->name), known->name)
		                           .text);
	if (known == NULL && add_new_host(r, role, t, wish, now_s, err) != 0)
		return err->code;
	use_token(t, roster_find_key(r, wish->key));
	return 0;
}

int roster_leave(struct roster *r, const char *hash, const char *key, struct rfs_err *err)
{
	struct roster_host *h = roster_find_key(r, key);
	struct roster_token *t = roster_find_token(r, hash);

	if (h == NULL)
		return 0;
	if (h->has_voted || h->has_stood_by)
		return rfs_err_set(err, -EBUSY,
		                   "cannot undo the join, because node %llu is already a %s. "
		                   "Run 'raftctl leave'",
		                   ull(h->node_id),
		                   h->has_voted    ? "voter"
		                   : h->is_standby ? "standby"
		                                   : "member");
	if (t != NULL && roster_has_used(h, t)) {
		t->key[0] = '\0';
		if (t->used > 0)
			t->used--;
	}
	roster_remove_host(r, h);
	return 0;
}

/* Move `h` behind the last node, if it is not there yet. Returns its new place. */
static struct roster_host *move_behind_nodes(struct roster *r, struct roster_host *h)
{
	const struct roster_host moved = *h;
	struct roster_host *last = &r->hosts[r->n_hosts - 1];

	while (last > h && last->role != CERT_NODE)
		last--;
	memmove(h, h + 1, (size_t)(last - h) * sizeof(*h));
	*last = moved;
	return last;
}

/* A service saves the roster with each new certificate. So the order of the hosts records what a service knows: the
 * nodes that are listed before it. */
void roster_note_cert(struct roster *r, const char *key, int64_t expires_s, int64_t now_s)
{
	struct roster_host *const before = roster_find_key(r, key), *h = before;

	if (h == NULL || !h->is_service || expires_s <= 0 || expires_s > now_s + CERT_S + HOUR_S)
		return;
	if (expires_s > h->cert_expires_s && expires_s > now_s + CERT_S - FRESH_CERT_S)
		h = move_behind_nodes(r, h);
	if (h == before && !roster_has_old_cert(r, h) && expires_s - HOUR_S < h->cert_expires_s)
		return;
	h->cert_expires_s = expires_s;
	h->cert_generation = r->generation;
}

int roster_expect_node(struct roster *r, uint64_t node_id, uint64_t index, int64_t now_s,
                       struct rfs_err *err)
{
	struct roster_host *h = roster_find_node(r, node_id);

	if (h != NULL && h->expected_until_s < now_s + REBUILD_S / 2) {
		h->expected_until_s = now_s + REBUILD_S;
		h->expected_after = index;
	}
	return roster_check_node(r, node_id, err);
}
