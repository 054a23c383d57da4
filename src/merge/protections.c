/* Compares the certificates, groups and access rules of the two sides of a merge: the backup and the cluster.
 *
 * If only the cluster allows some access, either the cluster granted that access after the split, or the backup's side
 * revoked it. Rules and groups have no version numbers that would tell which happened, so the stricter setting wins.
 *
 * Revoking a certificate cannot be undone. So if the cluster has a certificate that the backup lacks, the merge revokes
 * it only if it was provably issued before the split. */
#include <stdlib.h>
#include <sys/param.h>
#include "../base/mem.h"
#include "merge_priv.h"

static void add_access(struct merge *m, struct merge_access a)
{
	if (merge_is_carried_over(&a) && merge_is_settled(m, m->backup.index))
		return;
	m->access = mem_grow(m->access, &m->cap_access, m->n_access + 1, sizeof(a));
	m->access[m->n_access++] = a;
}

/* ---- certificates ---- */

/* Whether the entry `h` of the cluster's roster is a service that got its certificate (from `raftctl cert create`)
 * before the split. A takeover gives the cluster a new certificate authority, and only the backup's side keeps using
 * the old authority. So any certificate in the cluster's roster that the old authority signed must date from before the
 * split. */
static bool has_cert_from_before(const struct merge *m, const struct roster_host *h)
{
	return h->is_service && m->epoch <= m->common &&
	       h->cert_generation == m->backup.roster.generation &&
	       h->cert_generation != m->cluster.roster.generation;
}

/* Whether the host `h` provably joined before the split.
 *
 * h->joined_after is 0 if a leader older than release 1.2.0 added the host. When such a leader adds a host, it also
 * drops the record of splits (roster.split). So if the cluster still has the record of this split, a host with
 * joined_after 0 must have joined before the split. */
static bool has_joined_before(const struct merge *m, const struct roster_host *h)
{
	if (h->joined_after != 0)
		return h->joined_after < m->common;
	return (m->epoch <= m->common &&
	        split_find_child(&m->cluster.roster.split, m->epoch) != NULL) ||
	       has_cert_from_before(m, h);
}

/* List the certificates that only the backup has, or only the cluster. Certificates of nodes are skipped: in a split,
 * each side removes the other side's nodes, but those nodes are allowed to join again. */
static void compare_certs(struct merge *m)
{
	const struct roster *b = &m->backup.roster, *c = &m->cluster.roster;

	if (b->n_hosts == 0 || c->n_hosts == 0)
		return;
	for (size_t i = c->n_hosts; i-- > 0;) {
		const struct roster_host *h = &c->hosts[i];

		if (h->role == CERT_NODE || roster_find_key(b, h->key) != NULL ||
		    h->joined_after > m->backup.index)
			continue;
		/* The cluster's roster lists this host, and the backup's roster does not. That suggests that the
		 * backup's side of the split revoked the host's certificate. But if the host is ephemeral (ephemeral_s
		 * is not 0), that side may instead have removed the host automatically, because the host was
		 * unreachable. */
		add_access(m, (struct merge_access){h->ephemeral_s == 0 && has_joined_before(m, h)
		                                            ? MERGE_REVOKE_CERT
		                                            : MERGE_DOUBTFUL_CERT,
		                                    access_id_of_key(h->key),
		                                    .name = fs_str_of(h->name)});
	}
	for (const struct roster_host *h = b->hosts; h < b->hosts + b->n_hosts; h++)
		if (h->role != CERT_NODE && roster_find_key(c, h->key) == NULL)
			add_access(m, (struct merge_access){MERGE_EXTRA_CERT,
			                                    .name = fs_str_of(h->name)});
}

static bool is_unknown_cert(const struct roster *r, uint64_t id)
{
	if (!access_id_is_key(id))
		return false;
	for (size_t i = 0; i < r->n_hosts; i++)
		if (access_id_of_key(r->hosts[i].key) == id)
			return false;
	return true;
}

/* ---- groups ---- */

static bool knows_group(const struct access_table *t, struct fs_str group)
{
	for (size_t i = 0; i < t->n_members; i++)
		if (fs_str_cmp(t->members[i].group, group) == 0)
			return true;
	return access_mentions(t, access_id_of_name(group));
}

/* List the group memberships that are in the table `t`, but that the side `other` lacks. Skip a group that exists only
 * in the cluster, so that the merge does not remove its members. compare_rules() handles the access rules of such a
 * group. */
static void compare_members(struct merge *m, const struct access_table *t,
                            const struct merge_side *other, enum merge_access_kind kind)
{
	for (size_t i = 0; i < t->n_members; i++) {
		const struct access_member *a = &t->members[i];

		if (!access_includes(other->access, access_id_of_name(a->group), a->id) &&
		    !is_unknown_cert(&other->roster, a->id) &&
		    (kind != MERGE_LEAVE_GROUP || knows_group(other->access, a->group)))
			add_access(m,
			           (struct merge_access){kind, a->id, a->name, .group = a->group});
	}
}

/* ---- rules ---- */

/* A directory of the merged tree whose access rules differ from those of its parent directory, in the backup or in the
 * cluster. */
struct place {
	const struct tree_name *dir;
	size_t above;
	/* `backup`: the access rules that apply to this directory in the backup, including inherited ones. `cluster`:
	 * the rules that are set on this very directory in the cluster. Either may be NULL. */
	const struct access_dir *backup, *cluster;
	/* The access level in this directory, before and after the merge, of the certificate or group that
	 * compare_subject() is handling. */
	enum access_level before, after;
	/* The merge grants access to this directory or to an ancestor. A grant can delete the rules of subdirectories,
	 * so those rules must be set again. */
	bool is_regranted;
};

struct places {
	struct place *at;
	size_t n, cap;
};

static void list_places(const struct merge *m, struct places *all, const struct tree_name *dir,
                        size_t above)
{
	const struct merge_file *f = merge_file(dir->file);
	struct place p = {dir, .above = above};
	bool is_exact;

	if (f->in_backup != NULL)
		p.backup = access_find_path(m->backup.access, fs_str_of(f->in_backup->names->key),
		                            &is_exact);
	if (f->in_cluster != NULL)
		p.cluster = access_find_ino(m->cluster.access, f->in_cluster->attr.ino);
	if (all->n == 0 || p.cluster != NULL ||
	    (p.backup != NULL && p.backup != all->at[above].backup)) {
		all->at = mem_grow(all->at, &all->cap, all->n + 1, sizeof(p));
		above = all->n++;
		all->at[above] = p;
	}
	TREES_EACH_CHILD (child, dir)
		if (trees_is_dir(child))
			list_places(m, all, child, above);
}

static const struct access_rule *find_own_rule(const struct access_dir *dir, uint64_t subject)
{
	const struct access_rule *rule = access_find_rule(dir, subject);

	return rule != NULL && rule->path.len == dir->path.len ? rule : NULL;
}

static enum access_level level_of(const struct access_dir *dir, uint64_t subject)
{
	const struct access_rule *rule = access_find_rule(dir, subject);

	return rule != NULL ? rule->level : ACCESS_NONE;
}

static enum access_level effective_level(const struct access_table *t, const struct access_dir *dir,
                                         uint64_t subject)
{
	size_t n;
	const struct access_member *groups = access_find_groups(t, subject, &n);
	enum access_level level = level_of(dir, subject);

	if (!access_is_outsider(t, subject))
		level = MAX(level, level_of(dir, access_id_of_name(FS_STR(ACCESS_EVERYONE))));
	for (size_t i = 0; i < n; i++)
		level = MAX(level, level_of(dir, access_id_of_name(groups[i].group)));
	return level;
}

static void compare_subject(struct merge *m, const struct places *all, const struct access_rule *of)
{
	for (struct place *p = all->at; p < all->at + all->n; p++) {
		const struct place up = p > all->at ? all->at[p->above] : (struct place){0};
		const struct access_rule *own = find_own_rule(p->cluster, of->subject),
		                         *other = find_own_rule(p->backup, of->subject);
		const enum access_level unchanged = own != NULL ? own->level : up.after;

		p->before = own != NULL ? own->level : up.before;
		p->after = p->backup == NULL
		                   ? unchanged
		                   : MIN(p->before,
		                         effective_level(m->backup.access, p->backup, of->subject));
		p->is_regranted = up.is_regranted || p->after > unchanged;
		if (p->after != unchanged || (up.is_regranted && own != NULL))
			add_access(m, (struct merge_access){MERGE_LIMIT_RULE, of->subject, of->name,
			                                    .dir = p->dir, p->after});
		if (other != NULL && p->backup != up.backup && other->level > p->after)
			add_access(m, (struct merge_access){MERGE_EXTRA_RULE, of->subject, of->name,
			                                    .dir = p->dir, other->level});
	}
}

static bool has_subject(const struct access_rule *rules, size_t n, uint64_t subject)
{
	while (n > 0 && rules[n - 1].subject != subject)
		n--;
	return n > 0;
}

static void compare_rules(struct merge *m, const struct places *all)
{
	const struct access_table *b = m->backup.access, *c = m->cluster.access;

	for (size_t i = 0; i < c->n_rules; i++)
		if (!has_subject(c->rules, i, c->rules[i].subject) &&
		    !is_unknown_cert(&m->backup.roster, c->rules[i].subject))
			compare_subject(m, all, &c->rules[i]);
	for (size_t i = 0; i < b->n_rules; i++)
		if (!has_subject(b->rules, i, b->rules[i].subject) &&
		    !has_subject(c->rules, c->n_rules, b->rules[i].subject))
			compare_subject(m, all, &b->rules[i]);
}

/* If a directory has a stricter history mode in the backup, plan to set that mode in the cluster too. Otherwise the
 * cluster's history would record secrets that the mode was meant to keep out of the history. */
static void compare_history_modes(struct merge *m, const struct places *all)
{
	for (const struct place *p = all->at + 1; p < all->at + all->n; p++)
		if (p->backup != NULL && p->backup != all->at[p->above].backup &&
		    p->backup->history > PAST_ON &&
		    (p->cluster == NULL || p->cluster->history < p->backup->history))
			add_access(m, (struct merge_access){MERGE_LIMIT_HISTORY, .dir = p->dir,
			                                    p->backup->history});
}

/* Whether the backup's access rules and groups are unchanged since the split. `record` (roster/split.h) has the hash
 * that the rules and groups had at the split. */
static bool has_kept_access(const struct merge *m, const struct split_record *record)
{
	for (const struct split_epoch *e = record->epochs; e < record->epochs + record->n_epochs;
	     e++)
		if (e->end.index == m->common && e->access_hash == m->backup.access_hash)
			return true;
	return false;
}

void merge_compare_access(struct merge *m)
{
	struct places all = {0};

	compare_certs(m);
	if (has_kept_access(m, &m->cluster.roster.split) ||
	    has_kept_access(m, &m->backup.roster.split))
		return;
	compare_members(m, m->cluster.access, &m->backup, MERGE_LEAVE_GROUP);
	compare_members(m, m->backup.access, &m->cluster, MERGE_EXTRA_MEMBER);
	list_places(m, &all, m->trees.wanted.root, 0);
	compare_rules(m, &all);
	compare_history_modes(m, &all);
	free(all.at);
}
