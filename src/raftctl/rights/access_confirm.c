/* Says what 'raftctl access grant' and 'reset' open beyond their arguments, and asks. This predicts
 * what src/store does with FS_OP_ACCESS_SET. */
#include "access.h"

#include "../admin/admin.h"
#include "../core/confirm.h"

static enum access_level level_of_subject(const struct access_dir *dir, uint64_t id)
{
	const struct access_rule *rule = access_find_rule(dir, id);

	return rule != NULL ? rule->level : ACCESS_NONE;
}

/* The rule `next` will count for its subject in `top`. Append the first directory in which that
 * raises the subject's right, if there is one. */
static void put_gain(const struct rights *r, const struct access_dir *top,
                     const struct access_rule *next, struct buf *gains)
{
	const struct access_table *t = r->own.table;
	const enum cert_role role = rights_role_of(r, next->subject);
	const enum access_level level = rights_level_for_role(next, role);
	const struct access_rule *present = access_find_rule(top, next->subject);
	char who[SUBJECT_TEXT_BYTES];

	for (const struct access_dir *dir = top; dir < t->dirs + t->n_dirs; dir++) {
		if ((dir != top && !access_path_is_below(dir->path, top->path)) ||
		    access_find_rule(dir, next->subject) != present ||
		    rights_level_for_role(rights_best_rule(t, next->subject, dir), role) >= level)
			continue;
		buf_printf(gains, "%s%s may %s /%.*s", gains->len > 0 ? ", " : "",
		           subject_text(next->subject, next->name, who),
		           level == ACCESS_WRITE ? "read and write" : "read", (int)dir->path.len,
		           dir->path.p);
		return;
	}
}

int access_confirm_reset(const struct rights *r, const char *path)
{
	const struct fs_str name = FS_STR(ACCESS_EVERYONE);
	const struct access_rule of_new_cluster = {
	        .subject = access_id_of_name(name), .name = name, .level = ACCESS_WRITE};
	bool is_exact;
	const struct access_dir *top = access_find_path(r->own.table, fs_str_of(path), &is_exact);
	struct buf gains = {0};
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
		status = ctl_confirm(r->ctl, "resetting /%s gives more rights than before: %s",
		                     path, (const char *)gains.data);
	buf_free(&gains);
	return status;
}

int access_confirm_grant(const struct rights *r, const struct subject *s, const char *path)
{
	const struct access_table *t = r->own.table;
	char who[SUBJECT_TEXT_BYTES];
	struct buf ended = {0};
	int status = CTL_DONE;

	for (const struct access_dir *dir = t->dirs; dir < t->dirs + t->n_dirs; dir++)
		for (const struct access_rule *rule = dir->rules; rule < dir->rules + dir->n_rules;
		     rule++)
			if (rule->subject == s->id && rule->level == ACCESS_READ &&
			    access_path_is_below(dir->path, fs_str_of(path)) &&
			    level_of_subject(dir->parent, s->id) != ACCESS_WRITE)
				ctl_list_rule(&ended, rule);
	if (ended.len > 0)
		status = ctl_confirm(r->ctl,
		                     "this also deletes rules for %s further down: %s. To keep a "
		                     "directory read-only, grant read for it again afterwards",
		                     subject_text(s->id, fs_str_of(s->name), who),
		                     (const char *)ended.data);
	buf_free(&ended);
	return status;
}
