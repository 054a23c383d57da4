/* 'raftctl access grant', 'revoke' and 'reset'. They change the access rules of a directory, and print the resulting
 * access. They warn if the effect differs from what the user probably expects. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "../../base/sentence.h"
#include "../../base/shell_line.h"
#include "../../cluster/cluster.h"
#include "../../cluster/dirs.h"
#include "../../model/shown.h"
#include "../admin/admin.h"
#include "../core/confirm.h"
#include "../core/output.h"
#include "../core/survey.h"
#include "../keys/calls/take_key.h"
#include "access_priv.h"

/* When asking all nodes for their status: how long to wait for the others after the first has responded. */
#define SURVEY_GRACE_MS 2000u
/* The maximum number of warnings of one kind that are printed. */
#define WARNINGS_MAX 10u

struct change {
	enum fs_access_how how;
	struct subject who;
	struct subject_text who_text;
	enum access_level level; /* the access level that `who` should have afterwards */
	char path[FS_PATH_BYTES_MAX + 1];
	bool was_missing, changed;
};

/* ---- predicting the side effects of a change, and asking the user to confirm them ---- */

static enum access_level level_of_subject(const struct access_dir *dir, uint64_t id)
{
	const struct access_rule *rule = access_find_rule(dir, id);

	return rule != NULL ? rule->level : ACCESS_NONE;
}

/* Predict whether `access reset` of the directory `top` gives more access to one group or certificate, next->subject.
 * `next` is the rule that will apply to that subject after the reset. If the subject gains access at or below `top`,
 * append a text such as "web may read /app" to `gains`. Only the first such directory is named. */
static void put_gain(const struct rights *r, const struct access_dir *top,
                     const struct access_rule *next, struct buf *gains)
{
	const struct access_table *t = r->own.table;
	const enum cert_role role = rights_role_of(r, next->subject);
	const enum access_level level = rights_level_for_role(next, role);
	const struct access_rule *present = access_find_rule(top, next->subject);

	for (const struct access_dir *dir = top; dir < t->dirs + t->n_dirs; dir++) {
		if ((dir != top && !access_path_is_below(dir->path, top->path)) ||
		    access_find_rule(dir, next->subject) != present ||
		    rights_level_for_role(rights_best_rule(t, next->subject, dir), role) >= level)
			continue;
		buf_printf(gains, "%s%s may %s /%.*s", gains->len > 0 ? ", " : "",
		           subject_text(next->subject, next->name).text,
		           level == ACCESS_WRITE ? "read and write" : "read", (int)dir->path.len,
		           dir->path.p);
		return;
	}
}

static int confirm_reset(const struct rights *r, const char *path)
{
	const struct fs_str name = FS_STR(ACCESS_EVERYONE);
	const struct access_rule of_new_cluster = {
	        .subject = access_id_of_name(name), .name = name, .level = ACCESS_WRITE};
	bool is_exact;
	const struct access_dir *top = access_find_path(r->own.table, fs_str_of(path), &is_exact);
	SCOPED(buf_free) struct buf gains = {0};
	int status = CTL_DONE;

	if (path[0] == '\0')
		put_gain(r, top, &of_new_cluster, &gains);
	for (size_t i = 0; is_exact && i < top->n_rules; i++) {
		const struct access_rule *next =
		        access_find_rule(top->parent, top->rules[i].subject);

		if (next != NULL)
			put_gain(r, top, next, &gains);
	}
	if (gains.len > 0)
		status = ctl_confirm(r->ctl, "resetting /%s grants more access than before: %s",
		                     path, (const char *)gains.data);
	return status;
}

/* Granting `write` to a group or certificate also deletes its read-only rules in the subdirectories. Ask the user
 * before doing that. */
static int confirm_grant(const struct rights *r, const struct subject *s, const char *path)
{
	const struct access_table *t = r->own.table;
	SCOPED(buf_free) struct buf ended = {0};
	int status = CTL_DONE;

	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++)
		for (const struct access_rule *rule = dir->rules; rule < dir->rules + dir->n_rules;
		     rule++)
			if (rule->subject == s->id && rule->level == ACCESS_READ &&
			    access_path_is_below(dir->path, fs_str_of(path)) &&
			    level_of_subject(dir->parent, s->id) != ACCESS_WRITE)
				ctl_list_rule(&ended, rule);
	if (ended.len > 0)
		status = ctl_confirm(
		        r->ctl,
		        "this also deletes rules for %s in subdirectories: %s. To keep a directory "
		        "read-only, grant read access to it again afterwards",
		        subject_text(s->id, fs_str_of(s->name)).text, (const char *)ended.data);
	return status;
}

/* ---- making the change ---- */

/* Fail if any node accepts connections without TLS. A client without TLS has full access, so one such node would defeat
 * every rule. */
static int check_nodes_require_tls(struct rights *r)
{
	const struct survey *s =
	        cluster_survey(r->ctl->cluster, r->ctl->cluster->timeout_ms, SURVEY_GRACE_MS);
	const struct survey_node *nodes[SURVEY_NODES_MAX];
	const size_t n = survey_sort_nodes(s, nodes);
	int status = interrupts_pending() ? ctl_error(r->ctl, CTL_NO, "interrupted") : CTL_DONE;

	for (size_t i = 0; i < n && status == CTL_DONE; i++) {
		if (!nodes[i]->reachable)
			rights_warn(r,
			            "the node at %s does not respond, so it is unknown whether it "
			            "requires TLS. Run 'raftctl doctor' when it is back",
			            survey_node_address(nodes[i]));
		else if (nodes[i]->status.accepts_plain)
			status = ctl_error(
			        r->ctl, CTL_REFUSED,
			        "nothing was changed: node %" PRIu64
			        " at %s accepts connections without TLS, to which access rules do "
			        "not apply. %s, and restart the nodes",
			        nodes[i]->status.node_id, survey_node_address(nodes[i]),
			        r->ctl->connection->tls != NULL
			                ? "Set the mode in [tls] of the cluster files to required"
			                : "Set up TLS with raftctl cert, set its mode to required");
	}
	cluster_surveys_end(r->ctl->cluster);
	return status;
}

static bool may_restrict(const struct change *c)
{
	return c->how != FS_ACCESS_RESET &&
	       !(subject_is_everyone(c->who.id) && c->level == ACCESS_WRITE);
}

static bool is_missing(struct ctl *ctl, const char *path)
{
	struct fs_attr attr;

	return cluster_resolve(ctl->cluster, path, strlen(path), &attr) == -ENOENT;
}

static int confirm_change(const struct rights *r, const struct change *c)
{
	bool is_exact;
	const struct access_rule *inherited = access_find_rule(
	        access_find_path(r->own.table, fs_str_of(c->path), &is_exact), c->who.id);

	if (c->how == FS_ACCESS_RESET)
		return confirm_reset(r, c->path);
	if (c->level == ACCESS_WRITE)
		return confirm_grant(r, &c->who, c->path);
	/* The name of a missing directory may be mistyped, and then the intended directory stays accessible. This is
	 * only a warning, because scripts protect a directory before they fill it. */
	if (c->how == FS_ACCESS_REVOKE && c->was_missing && inherited != NULL &&
	    inherited->level != ACCESS_NONE)
		ctl_warn(r->ctl,
		         "there is no directory /%s. This command creates it with a no-access rule "
		         "for %s, but does not protect any existing file",
		         c->path, c->who_text.text);
	return CTL_DONE;
}

/* Send the change of rules for the directory that the command's last operand names. Returns an exit code. */
static int make_change(struct rights *r, struct change *c)
{
	struct ctl *ctl = r->ctl;
	struct fs_op op = {.kind = FS_OP_ACCESS_SET,
	                   .access = {.how = c->how,
	                              .level = c->level,
	                              .subject = c->who.id,
	                              .name = fs_str_of(c->who.name),
	                              .uid = geteuid(),
	                              .gid = getegid()}};
	int status = access_take_path(ctl, ctl->args.n_operands - 1, c->path);

	if (status == CTL_DONE && c->path[0] != '\0')
		status = ctl_check_new_key(ctl, c->path);
	if (status == CTL_DONE && may_restrict(c))
		status = check_nodes_require_tls(r);
	if (status != CTL_DONE)
		return status;
	op.access.path = fs_str_of(shown_key(c->path));
	if (ctl_has_option(ctl, OPT_RECURSIVE))
		op.flags |= FS_F_RECURSIVE;
	c->was_missing = is_missing(ctl, c->path);
	status = confirm_change(r, c);
	if (status == CTL_DONE)
		status = rights_change(r, &op, op.access.path.p, &c->changed);
	if (status == CTL_DONE && c->was_missing && !c->changed)
		rights_warn(r, "nothing changed: there is no directory /%s", c->path);
	if (status == CTL_DONE && c->was_missing && c->changed)
		rights_warn(r, "the directory /%s did not exist, and was created", c->path);
	return status;
}

/* ---- warnings ---- */

static void warn_about_subject(struct rights *r, const struct change *c)
{
	const struct subject *s = &c->who;

	if (s->role >= CERT_ADMIN)
		rights_warn(r, "%s has the role %s, to which access rules do not apply", s->name,
		            cert_role_name(s->role));
	else if (s->role == CERT_READER && c->level == ACCESS_WRITE)
		rights_warn(r, "%s has the role reader, so it can only read", s->name);
	else if (s->is_unknown && c->how == FS_ACCESS_REVOKE)
		rights_warn(r, "there is no group %s, and no rule for that name", s->name);
	else if (s->is_unknown && !r->has_roster)
		rights_warn(r,
		            "the group %s has no members yet, so the rule applies only to "
		            "certificates with the name %s",
		            s->name, s->name);
	else if (c->how == FS_ACCESS_GRANT && r->has_roster && !access_id_is_key(s->id) &&
	         !subject_is_everyone(s->id) && !rights_has_members(r->own.table, s->name) &&
	         !rights_token_names_group(r, s->name))
		rights_offer(r,
		             SHELL_LINE("raftctl", "group", "add", shell_before_name(s->name),
		                        s->name, "NAME"),
		             "the group %s has no members yet. To add one", s->name);
}

static void warn_about_unlimited_members(struct rights *r, const struct change *c)
{
	const struct access_table *t = r->own.table;

	for (const struct access_member *m = t->members; m < t->members + t->n_members; m++) {
		const enum cert_role role =
		        access_id_of_name(m->group) == c->who.id ? rights_role_of(r, m->id) : 0;

		if (role >= CERT_ADMIN)
			rights_warn(r,
			            "the member %.*s has the role %s, to which access rules do not "
			            "apply",
			            (int)m->name.len, m->name.p, cert_role_name(role));
	}
}

/* Warn if another rule still gives the group or certificate `id` more access than c->level in `dir`. Returns whether a
 * warning was printed. */
static bool warn_about_kept_right(struct rights *r, const struct change *c, uint64_t id,
                                  struct fs_str name, const struct access_dir *dir)
{
	const struct access_rule *best = rights_best_rule(r->own.table, id, dir);

	if (best == NULL || best->level <= c->level)
		return false;
	rights_warn(r, "%s still has %s access through the rule for %s in /%.*s",
	            subject_text(id, name).text, access_level_name(best->level),
	            subject_text(best->subject, best->name).text, (int)best->path.len,
	            best->path.p);
	return true;
}

static void warn_about_other_rules(struct rights *r, const struct change *c,
                                   const struct access_dir *dir)
{
	const struct access_table *t = r->own.table;
	const struct access_rule *all =
	        access_find_rule(dir, access_id_of_name(FS_STR(ACCESS_EVERYONE)));
	unsigned n = 0;

	if (c->how == FS_ACCESS_GRANT && !subject_is_everyone(c->who.id) && all != NULL &&
	    all->level >= c->level && rights_everyone_includes(t, c->who.id) &&
	    !rights_token_names_group(r, c->who.name)) {
		SCOPED(mem_free_text)
		char *path = mem_printf("/%.*s", (int)all->path.len, all->path.p);

		rights_offer(
		        r, SHELL_LINE("raftctl", "access", "revoke", "everyone", path),
		        "the rule has no effect while everyone may %s /%s. To revoke that access",
		        access_level_name(all->level), c->path);
		return;
	}
	if (warn_about_kept_right(r, c, c->who.id, fs_str_of(c->who.name), dir))
		return;
	for (size_t i = 0; i < t->n_members && n < WARNINGS_MAX; i++)
		if (access_id_of_name(t->members[i].group) == c->who.id)
			n += warn_about_kept_right(r, c, t->members[i].id, t->members[i].name, dir);
}

/* After a revoke for `everyone`, warn about the groups and certificates that still have access through their own
 * rules. */
static void warn_about_other_subjects(struct rights *r, const struct change *c,
                                      const struct access_dir *dir)
{
	const struct access_table *t = r->own.table;
	unsigned n = 0;

	for (const struct access_rule *rule = t->rules; rule < t->rules + t->n_rules; rule++)
		if (n < WARNINGS_MAX && access_find_rule(dir, rule->subject) == rule)
			n += warn_about_kept_right(r, c, rule->subject, rule->name, dir);
}

static void warn_about_rules_below(struct rights *r, const struct change *c)
{
	const struct access_table *t = r->own.table;
	unsigned n = 0;

	for (const struct access_rule *rule = t->rules; rule < t->rules + t->n_rules; rule++)
		if (rule->subject == c->who.id && rule->level != c->level &&
		    access_path_is_below(rule->path, fs_str_of(c->path)) && n++ < WARNINGS_MAX)
			rights_warn(r, "a rule for %s remains in a subdirectory: %s in /%.*s%s",
			            c->who_text.text, access_level_name(rule->level),
			            (int)rule->path.len, rule->path.p,
			            c->how == FS_ACCESS_REVOKE
			                    ? ". To remove it too, add --recursive"
			                    : "");
	if (n > WARNINGS_MAX)
		rights_warn(r, "%s. 'raftctl access list' shows them",
		            text_count(n - WARNINGS_MAX, "more rule remains", "more rules remain")
		                    .text);
}

/* After a revoke, warn about subdirectories where c->who still has access through a rule for one of its groups or for
 * `everyone`. Even --recursive leaves those rules in place. */
static void warn_about_shared_rules_below(struct rights *r, const struct change *c)
{
	const struct access_table *t = r->own.table;
	unsigned n = 0;

	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++) {
		const struct access_rule *best = rights_best_rule(t, c->who.id, dir);

		if (best != NULL && best->subject != c->who.id && best->level != ACCESS_NONE &&
		    fs_str_cmp(best->path, dir->path) == 0 &&
		    access_path_is_below(dir->path, fs_str_of(c->path)) && n++ < WARNINGS_MAX)
			(void)warn_about_kept_right(r, c, c->who.id, fs_str_of(c->who.name), dir);
	}
	if (n > WARNINGS_MAX)
		rights_warn(
		        r, "%s still has access to %s. 'raftctl access list' shows the rules",
		        c->who_text.text,
		        text_count(n - WARNINGS_MAX, "more directory", "more directories").text);
}

/* ---- the subcommands ---- */

/* A revocation has failed if its subject still has access to the directory, or with --recursive to one below it. */
static int check_revoked(const struct rights *r, const struct change *c,
                         const struct access_dir *top)
{
	const struct access_table *t = r->own.table;
	const bool is_recursive = ctl_has_option(r->ctl, OPT_RECURSIVE);

	/* Without a roster, a name without members may be that of a certificate. */
	if (r->has_roster && !access_id_is_key(c->who.id) && !c->who.is_unknown &&
	    !rights_has_members(t, c->who.name))
		return CTL_DONE;
	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++) {
		const bool is_below = access_path_is_below(dir->path, fs_str_of(c->path));
		const struct access_rule *best = rights_best_rule(t, c->who.id, dir);

		if ((dir != top && !(is_recursive && is_below)) ||
		    rights_level_for_role(best, c->who.role) == ACCESS_NONE)
			continue;
		if (c->who.role >= CERT_ADMIN)
			return ctl_error(r->ctl, CTL_NO, "%s still has access, because of its role",
			                 c->who_text.text);
		return ctl_error(r->ctl, CTL_NO,
		                 "%s still has access. Revoke the rule for %s in /%.*s too",
		                 c->who_text.text, subject_text(best->subject, best->name).text,
		                 (int)best->path.len, best->path.p);
	}
	return CTL_DONE;
}

static int change_rule(struct rights *r, struct change *c)
{
	const struct access_dir *dir;
	enum access_level level;
	int status = rights_find_subject(r, r->ctl->args.operands[1], &c->who);
	bool is_exact;

	if (status != CTL_DONE)
		return status;
	c->who_text = subject_text(c->who.id, fs_str_of(c->who.name));
	if ((status = make_change(r, c)) != CTL_DONE)
		return status;
	dir = access_find_path(r->own.table, fs_str_of(c->path), &is_exact);
	level = rights_level_for_role(rights_best_rule(r->own.table, c->who.id, dir), c->who.role);
	if (!r->ctl->args.json)
		access_print_level(&c->who, level, sentence_name(c->path).text, "");
	if (!c->changed && !c->was_missing)
		rights_warn(r, "nothing changed: %s",
		            c->how == FS_ACCESS_GRANT ? "the rule already existed"
		                                      : "there was no such rule");
	warn_about_subject(r, c);
	warn_about_unlimited_members(r, c);
	if (c->how == FS_ACCESS_REVOKE && subject_is_everyone(c->who.id))
		warn_about_other_subjects(r, c, dir);
	else
		warn_about_other_rules(r, c, dir);
	warn_about_rules_below(r, c);
	if (c->how == FS_ACCESS_REVOKE)
		warn_about_shared_rules_below(r, c);
	if (r->ctl->args.json) {
		json_t *o = access_level_json(&c->who, level, "directory", c->path);

		(void)json_object_set_new(o, "changed", json_boolean(c->changed));
		rights_print_json(r, o);
	}
	return c->how == FS_ACCESS_REVOKE ? check_revoked(r, c, dir) : CTL_DONE;
}

int access_run_grant(struct rights *r)
{
	struct change c = {.how = FS_ACCESS_GRANT};
	int status = access_take_level(r->ctl, 2, &c.level);

	return status == CTL_DONE ? change_rule(r, &c) : status;
}

int access_run_revoke(struct rights *r)
{
	return change_rule(r, &(struct change){.how = FS_ACCESS_REVOKE});
}

int access_run_reset(struct rights *r)
{
	struct change c = {.how = FS_ACCESS_RESET};
	struct buf cells = {0};
	int status = make_change(r, &c);
	json_t *rules;

	if (status != CTL_DONE)
		return status;
	if (!c.changed && !c.was_missing)
		rights_warn(r, "nothing changed: /%s had no rules to remove", c.path);
	rules = access_list_rules(r->own.table, c.path, &cells);
	if (r->ctl->args.json) {
		rights_print_json(r, json_pack("{s:b, s:o}", "changed", c.changed, "rules", rules));
		buf_free(&cells);
	} else {
		ctl_print_table(r->ctl, rules, &cells);
	}
	return CTL_DONE;
}
