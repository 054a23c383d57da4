/* The operations ACCESS_SET, GROUPS_SET and ACCESS_GET. A change computes the new rules and group members in a *draft*,
 * a working copy of the table of access rules. rezone.c then marks the inodes of the directory trees that have gained
 * or lost their rules, and installs the draft. */
#include "op_access.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../../base/mem.h"
#include "../../../model/access_former.h"
#include "../../inodes/zones.h"
#include "rezone.h"

#define CHANGES_MAX 8192u /* maximum number of changes in one GROUPS_SET */

static bool is_same_text(struct fs_str a, struct fs_str b)
{
	return fs_str_cmp(a, b) == 0;
}

/* Copy an array of `n` items into new memory with spare capacity for `more` additional items. */
static void *copy_list(const void *list, size_t n, size_t more, size_t size)
{
	return memcpy(mem_calloc(n + more + 1, size), list, n * size);
}

/* Begin a working copy of the table `t`, with its rules and group members, but without its directories. The
 * names in the copy point into `t`. */
static struct access_table begin_draft(const struct access_table *t, size_t more_members)
{
	const size_t n_members = t->n_members + t->n_outsiders;

	return (struct access_table){
	        .rules = copy_list(t->rules, t->n_rules, 1, sizeof(*t->rules)),
	        .n_rules = t->n_rules,
	        .members = copy_list(t->members, n_members, more_members, sizeof(*t->members)),
	        .n_members = n_members};
}

/* The log index to record for a grant. `since` is the one from which the subject has had that access, or ACCESS_NOW. */
static uint64_t index_of_grant(const struct store *s, uint64_t since)
{
	if (!store_has(s, FEATURE_GRANT_TIMES))
		return 0;
	return since != ACCESS_NOW ? since : s->pos.index;
}

static void free_draft(struct access_table *draft)
{
	free(draft->rules);
	free(draft->members);
}

/* ---- rules ---- */

static enum access_level level_of_subject(const struct access_dir *dir, uint64_t subject)
{
	const struct access_rule *rule = access_find_rule(dir, subject);

	return rule != NULL ? rule->level : ACCESS_NONE;
}

/* The access level that `subject` (a group or a certificate) would inherit in the directory `path` if it had no rule
 * there. */
static enum access_level inherited_level(const struct access_table *t, struct fs_str path,
                                         uint64_t subject)
{
	bool is_exact;
	const struct access_dir *dir = access_find_path(t, path, &is_exact);

	return level_of_subject(is_exact ? dir->parent : dir, subject);
}

/* Whether the ACCESS_SET `op` on the directory `path` removes or replaces an existing rule. */
static bool ends_rule(const struct access_table *t, const struct fs_op *op, struct fs_str path,
                      const struct access_rule *rule)
{
	const bool is_below = access_path_is_below(rule->path, path);

	if (op->access.how == FS_ACCESS_HISTORY)
		return false;
	if (op->access.how == FS_ACCESS_RESET)
		return is_same_text(rule->path, path);
	if (rule->subject != op->access.subject || !(is_below || is_same_text(rule->path, path)))
		return false;
	if (op->access.how == FS_ACCESS_REVOKE)
		return rule->level != ACCESS_NONE &&
		       (!is_below || (op->flags & FS_F_RECURSIVE) != 0);
	return !is_below || (rule->level == ACCESS_READ && op->access.level == ACCESS_WRITE &&
	                     inherited_level(t, rule->path, rule->subject) != ACCESS_WRITE);
}

static bool has_rule(const struct access_table *draft, struct fs_str path, uint64_t subject)
{
	for (size_t i = 0; i < draft->n_rules; i++)
		if (draft->rules[i].subject == subject && is_same_text(draft->rules[i].path, path))
			return true;
	return false;
}

/* Fill in *rule with the access rule that the ACCESS_SET `op` adds to `draft`, the working copy of the table `t`.
 * Returns false if the operation adds no rule. */
static bool get_new_rule(const struct access_table *t, const struct access_table *draft,
                         const struct fs_op *op, struct access_rule *rule)
{
	const struct fs_str everyone = FS_STR(ACCESS_EVERYONE);

	switch (op->access.how) {
	case FS_ACCESS_GRANT: rule->level = (enum access_level)op->access.level; return true;
	case FS_ACCESS_REVOKE:
		return inherited_level(t, rule->path, rule->subject) != ACCESS_NONE &&
		       !has_rule(draft, rule->path, rule->subject);
	case FS_ACCESS_HISTORY: return false;
	case FS_ACCESS_RESET: break;
	}
	*rule = (struct access_rule){rule->path, access_id_of_name(everyone), everyone,
	                             .level = ACCESS_WRITE};
	return rule->path.len == 0;
}

static int check_access_set(const struct fs_op *op, struct fs_str path)
{
	const uint32_t level = op->access.level;

	if (op->access.how == FS_ACCESS_HISTORY)
		return level > PAST_OFF || path.len == 0 ? -EINVAL : fs_path_check(op->access.path);
	if (op->access.how < FS_ACCESS_GRANT || op->access.how > FS_ACCESS_RESET ||
	    (op->access.how == FS_ACCESS_GRANT && level != ACCESS_READ && level != ACCESS_WRITE))
		return -EINVAL;
	if (op->access.how != FS_ACCESS_RESET &&
	    (op->access.subject == 0 || op->access.name.len == 0 ||
	     op->access.name.len > ACCESS_NAME_BYTES_MAX))
		return -EINVAL;
	return path.len == 0 ? 0 : fs_path_check(op->access.path);
}

bool store_may_begin_zone(const struct store *s, const struct fs_op *op)
{
	bool is_exact;
	const struct access_dir *dir =
	        access_find_path(store_access_table(s), op->access.path, &is_exact);

	return op->access.how != FS_ACCESS_RESET &&
	       !(is_exact && (dir->zone != 0 || dir->parent == NULL));
}

int store_op_access_set(struct store *s, const struct fs_op *op, struct fs_result *res)
{
	const struct access_table *t = store_access_table(s);
	const struct fs_str path = etcd_path_of(op->access.path);
	struct access_rule rule = {path, op->access.subject, op->access.name, .level = ACCESS_NONE};
	struct store_rezoning at = {path, op->access.uid, op->access.gid,
	                            op->access.how == FS_ACCESS_HISTORY,
	                            .history = (enum past_mode)op->access.level};
	const struct access_dir *dir;
	struct access_table draft;
	int rc = check_access_set(op, path);
	bool is_exact;

	if (rc != 0)
		return rc;
	dir = access_find_path(t, path, &is_exact);
	at.opens = op->access.how == FS_ACCESS_RESET && is_exact && dir->parent != NULL &&
	           access_closes(t, dir, dir->parent) && store_has(s, FEATURE_GRANT_TIMES);
	draft = begin_draft(t, 0);
	draft.n_rules = 0;
	for (size_t i = 0; i < t->n_rules; i++)
		if (!ends_rule(t, op, path, &t->rules[i]))
			draft.rules[draft.n_rules++] = t->rules[i];
	if (get_new_rule(t, &draft, op, &rule)) {
		if (rule.level != ACCESS_NONE)
			rule.since = index_of_grant(s, access_readable_since(dir, rule.subject));
		draft.rules[draft.n_rules++] = rule;
	}
	rc = store_rezone(s, &draft, &at, &res->value);
	free_draft(&draft);
	return rc;
}

/* ---- groups ---- */

/* Returns `since` of a removed membership, or ACCESS_NOW if there was none. */
static uint64_t remove_memberships(struct access_table *draft, const struct access_change *c)
{
	uint64_t since = ACCESS_NOW;

	for (size_t i = draft->n_members; i-- > 0;) {
		struct access_member *m = &draft->members[i];

		if (m->id != c->member.id ||
		    (c->kind != ACCESS_FORGET && !is_same_text(m->group, c->member.group)))
			continue;
		since = m->since;
		*m = draft->members[--draft->n_members];
	}
	return since;
}

static void change_draft(const struct store *s, struct access_table *draft,
                         const struct access_change *c)
{
	const uint64_t since = remove_memberships(draft, c);

	if (c->kind == ACCESS_JOIN) {
		draft->members[draft->n_members] = c->member;
		draft->members[draft->n_members++].since = index_of_grant(s, since);
	}
	for (size_t i = draft->n_rules; c->kind == ACCESS_FORGET && i-- > 0;)
		if (draft->rules[i].subject == c->member.id)
			draft->rules[i] = draft->rules[--draft->n_rules];
}

int store_change_groups(struct store *s, const void *changes, size_t len, struct fs_result *res)
{
	struct reader r = reader_of(changes, len);
	struct access_table draft;
	struct access_change c;
	size_t n = 0;
	int rc;

	while (n <= CHANGES_MAX && access_change_next(&r, &c))
		n++;
	if (r.bad || n > CHANGES_MAX)
		return -EINVAL;
	draft = begin_draft(store_access_table(s), n);
	for (r = reader_of(changes, len); access_change_next(&r, &c);)
		change_draft(s, &draft, &c);
	rc = store_rezone(s, &draft, &(struct store_rezoning){.path = FS_STR("")}, &res->value);
	free_draft(&draft);
	return rc;
}

/* ---- reading ---- */

int store_op_access_get(struct store *s, const struct fs_op *, struct fs_result *res)
{
	const struct fs_str shown = access_shown_bytes(store_access_table(s));
	struct access_view *own;

	res->value = s->origin.caller.id;
	if (!s->origin.caller.is_limited) {
		buf_put(&s->out, shown.p, s->zones->bytes.len > 0 ? shown.len : 0);
		return 0;
	}
	own = access_view_new(store_access_table(s), s->origin.caller.id);
	access_view_encode(own, &s->out);
	free(own);
	return 0;
}
