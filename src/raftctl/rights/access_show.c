/* 'raftctl access list' shows the access rules, and 'raftctl access check' shows what access they give to a group or a
 * certificate. */
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../core/failed.h"
#include "../core/output.h"
#include "access_priv.h"

static json_t *subject_json(uint64_t id, struct fs_str name, enum access_level level)
{
	const char *kind = access_id_is_cert(id) ? "certificate" : "group";
	json_t *o = json_object();

	ctl_json_set_bytes(o, "who", name.p, name.len);
	(void)json_object_update_new(o, json_pack("{s:s, s:s}", "kind",
	                                          subject_is_everyone(id) ? ACCESS_EVERYONE : kind,
	                                          "right", access_level_name(level)));
	return o;
}

static json_t *rule_json(const struct access_rule *rule)
{
	json_t *o = subject_json(rule->subject, rule->name, rule->level);

	rights_json_set_path(o, "directory", rule->path);
	return o;
}

json_t *access_level_json(const struct subject *s, enum access_level level, const char *path_name,
                          const char *path)
{
	json_t *o = subject_json(s->id, fs_str_of(s->name), level);

	rights_json_set_path(o, path_name, fs_str_of(path));
	return o;
}

void access_print_level(const struct subject *s, enum access_level level, const char *path,
                        const char *why)
{
	const char *may = level == ACCESS_WRITE ? "may read and write" : "may read";

	text_print(stdout, "%s %s /%s%s\n", subject_text(s->id, fs_str_of(s->name)).text,
	           level != ACCESS_NONE ? may : "does not have access to", path, why);
}

/* ---- list ---- */

static int by_path_and_name(const void *left, const void *right)
{
	const struct access_rule *a = left, *b = right;
	int order = fs_str_cmp(a->path, b->path);

	return order != 0 ? order : fs_str_cmp(a->name, b->name);
}

json_t *access_list_rules(const struct access_table *t, const char *path, struct buf *cells)
{
	struct access_rule *shown = mem_calloc(t->n_rules + 1, sizeof(*shown));
	bool is_exact;
	const struct access_dir *dir = access_find_path(t, fs_str_of(path), &is_exact);
	json_t *list = json_array();
	size_t n = 0;

	for (const struct access_rule *rule = t->rules; rule < t->rules + t->n_rules; rule++)
		if (access_path_is_below(rule->path, fs_str_of(path)) ||
		    access_find_rule(dir, rule->subject) == rule)
			shown[n++] = *rule;
	qsort(shown, n, sizeof(*shown), by_path_and_name);
	buf_printf(cells, "directory\twho\tright\n");
	for (size_t i = 0; i < n; i++) {
		const struct subject_text who = subject_text(shown[i].subject, shown[i].name);

		rights_put_path(cells, shown[i].path);
		buf_put_u8(cells, '\t');
		text_put_escaped(cells, who.text, strlen(who.text));
		buf_printf(cells, "\t%s\n", access_level_name(shown[i].level));
		(void)json_array_append_new(list, rule_json(&shown[i]));
	}
	free(shown);
	return list;
}

int access_run_list(struct rights *r)
{
	char path[FS_PATH_BYTES_MAX + 1];
	struct buf cells = {0};
	int status = access_take_path(r->ctl, 1, path);

	if (status == CTL_DONE)
		ctl_print_table(
		        r->ctl,
		        json_pack("{s:o}", "rules", access_list_rules(r->own.table, path, &cells)),
		        &cells);
	return status;
}

/* ---- check ---- */

static int find_checked_subject(struct rights *r, struct subject *s)
{
	const char *who = r->ctl->args.operands[1];
	int status = rights_find_subject(r, who, s);

	if (status != CTL_DONE)
		return status;
	/* A certificate that is neither admin nor node receives only the rules that apply to itself. So it cannot check
	 * the access of other certificates or groups. */
	if (cluster_is_limited(r->ctl->cluster) && s->id != r->own.id &&
	    !access_includes(r->own.table, s->id, r->own.id))
		return ctl_refuse_role(r->ctl, who, CERT_ADMIN);
	if (s->is_unknown && r->has_roster)
		return ctl_error(r->ctl, CTL_NO,
		                 "there is no group or certificate %s. 'raftctl group list' and "
		                 "'raftctl cert list' show the names",
		                 s->name);
	return CTL_DONE;
}

static void put_reason(struct buf *b, const struct subject *s, const struct access_rule *rule)
{
	if (s->role >= CERT_ADMIN) {
		buf_printf(b, ": access rules do not apply to the role %s",
		           cert_role_name(s->role));
	} else if (rule == NULL) {
		buf_printf(b, ": no rule applies");
	} else {
		buf_printf(b, ": the rule for %s in ",
		           subject_text(rule->subject, rule->name).text);
		rights_put_path(b, rule->path);
		buf_printf(b, " says %s%s", access_level_name(rule->level),
		           rights_level_for_role(rule, s->role) < rule->level
		                   ? ", but the role reader can only read"
		                   : "");
	}
}

int access_run_check(struct rights *r)
{
	const struct access_table *t = r->own.table;
	enum access_level asked = ACCESS_READ, level;
	char key[FS_PATH_BYTES_MAX + 1];
	const struct access_rule *rule;
	SCOPED(buf_free) struct buf reason = {0};
	struct subject s;
	bool is_exact;
	int status = access_take_path(r->ctl, 2, key);

	if (status == CTL_DONE && r->ctl->args.n_operands > 3)
		status = access_take_level(r->ctl, 3, &asked);
	if (status != CTL_DONE || (status = find_checked_subject(r, &s)) != CTL_DONE)
		return status;
	rule = rights_best_rule(t, s.id, access_find_path(t, fs_str_of(key), &is_exact));
	level = rights_level_for_role(rule, s.role);
	if (r->ctl->args.json) {
		json_t *o = access_level_json(&s, level, "key", key);

		(void)json_object_update_new(
		        o, json_pack("{s:b, s:s?, s:o?}", "allowed", level >= asked, "role",
		                     s.role != 0 ? cert_role_name(s.role) : NULL, "rule",
		                     rule != NULL && s.role < CERT_ADMIN ? rule_json(rule) : NULL));
		rights_print_json(r, o);
	} else {
		put_reason(&reason, &s, rule);
		access_print_level(&s, level, key, (const char *)reason.data);
	}
	return level >= asked ? CTL_DONE : CTL_NO;
}
