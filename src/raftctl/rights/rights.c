/* Fetches and changes the access rules of a cluster, and has the output functions that `access`, `group` and `whoami`
 * share. */
#include "rights.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/sentence.h"
#include "../admin/admin.h"
#include "../core/failed.h"
#include "../core/offer.h"
#include "../core/output.h"

int rights_run(struct ctl *ctl, int (*run)(struct rights *r))
{
	const struct wire_admin get_roster = {.kind = WIRE_ADMIN_ROSTER};
	struct rights *r = mem_zalloc(sizeof(*r));
	int rc = own_rights_get(ctl->cluster, &r->own);
	int status = rc == 0 ? CTL_DONE : ctl_failed(ctl, ctl->args.command->name, rc, false);

	r->ctl = ctl;
	r->has_roster = access_id_is_key(r->own.id);
	r->warnings = json_array();
	if (status == CTL_DONE && r->has_roster && !cluster_is_limited(ctl->cluster))
		status = ctl_admin_roster(ctl, &get_roster, &r->roster);
	if (status == CTL_DONE)
		status = run(r);
	json_decref(r->warnings);
	roster_free(&r->roster);
	own_rights_free(&r->own);
	free(r);
	return status;
}

int rights_run_change(struct ctl *ctl, int (*run)(struct rights *r))
{
	if (cluster_is_limited(ctl->cluster))
		return ctl_refuse_role(ctl, ctl->args.command->name, CERT_ADMIN);
	return rights_run(ctl, run);
}

/* ---- changes ---- */

static const struct {
	int code;
	const char *text;
} reasons[] = {
        {-E2BIG, "contains more than 50,000 files and directories, which is too many for its "
                 "first rule. Set the rule on an empty directory, and move the files into it"},
        {-EXDEV, "cannot have rules of its own: a file in it has a hard link outside of it. Find "
                 "the file in a mount with 'find -type f -links +1', and replace it with a copy"},
        {-EUSERS, "the table of access rules is full: the limits are 1,024 directories with rules, "
                  "and 2 MiB for all rules and group members. Free some space with 'raftctl access "
                  "reset DIR' or 'raftctl group remove'"},
        {-ENOTDIR, "this path or one of its parents is a file, but only directories can have "
                   "rules. Move the file into a directory of its own"},
        {-ELOOP, "the path contains a symbolic link. Specify the link's target instead"},
        {-EPERM,
         "the leader accepts connections without TLS, to which access rules do not apply. Set mode "
         "= \"required\" in [tls] of each node's cluster file, and restart the nodes"},
        {RFS_EUNKNOWN, "the cluster did not confirm the change in time, but may still apply it. It "
                       "is safe to run the command again"},
};

int rights_change(struct rights *r, const struct fs_op *op, const char *what, bool *changed)
{
	struct fs_result result;
	int rc = cluster_change(r->ctl->cluster, *op, NULL, &result);

	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].code == rc)
			return ctl_error(r->ctl, ctl_exit_of(rc), "%s: %s", what, reasons[i].text);
	if (rc != 0)
		return ctl_failed(r->ctl, what, rc, true);
	*changed = result.value != 0;
	own_rights_free(&r->own);
	rc = own_rights_get(r->ctl->cluster, &r->own);
	return rc == 0 ? CTL_DONE
	               : ctl_error(r->ctl, ctl_exit_of(rc),
	                           "%s: the change was made, but the new access rules cannot be "
	                           "shown: %s",
	                           what, rfs_strerror(rc));
}

/* ---- what access the rules give ---- */

static const struct access_rule *better_rule(const struct access_rule *a,
                                             const struct access_rule *b)
{
	return a == NULL || (b != NULL && b->level > a->level) ? b : a;
}

bool rights_everyone_includes(const struct access_table *t, uint64_t id)
{
	bool has_members = false;

	for (const struct access_member *m = t->members; m < t->members + t->n_members; m++) {
		if (access_id_of_name(m->group) != id)
			continue;
		if (!access_is_outsider(t, m->id))
			return true;
		has_members = true;
	}
	return !has_members && !access_is_outsider(t, id);
}

const struct access_rule *rights_best_rule(const struct access_table *t, uint64_t id,
                                           const struct access_dir *dir)
{
	const struct access_rule *best = access_find_rule(dir, id);
	size_t n;
	const struct access_member *groups = access_find_groups(t, id, &n);

	for (size_t i = 0; i < n; i++)
		best = better_rule(best, access_find_rule(dir, access_id_of_name(groups[i].group)));
	if (!rights_everyone_includes(t, id))
		return best;
	return better_rule(best, access_find_rule(dir, access_id_of_name(FS_STR(ACCESS_EVERYONE))));
}

enum access_level rights_level_for_role(const struct access_rule *rule, enum cert_role role)
{
	enum access_level level = rule != NULL ? rule->level : ACCESS_NONE;

	if (role >= CERT_ADMIN)
		return ACCESS_WRITE;
	return role == CERT_READER && level == ACCESS_WRITE ? ACCESS_READ : level;
}

/* ---- output ---- */

/* Print a warning, and add it to r->warnings. `command` is a command to suggest to the user, or NULL. */
__attribute__((format(printf, 3, 0))) static void add_warning(struct rights *r, const char *command,
                                                              const char *fmt, va_list ap)
{
	SCOPED(buf_free) struct buf printable = {0};
	char text[2 * FS_PATH_BYTES_MAX + 512];
	char *sentence = sentence_vformat(fmt, ap);

	(void)vsnprintf(text, sizeof(text), fmt, ap);
	text_put_printable(&printable, text, strlen(text));
	if (command != NULL) {
		buf_printf(&printable, ": %s", command);
		(void)ctl_offer(r->ctl, CTL_DONE, command, "note: %s", text);
	} else {
		ctl_warn(r->ctl, "note: %s", sentence);
	}
	free(sentence);
	(void)json_array_append_new(r->warnings,
	                            json_stringn((const char *)printable.data, printable.len));
}

void rights_warn(struct rights *r, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_warning(r, NULL, fmt, ap);
	va_end(ap);
}

void rights_offer(struct rights *r, struct shell_line command, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_warning(r, ctl_on_same_cluster(r->ctl, command).text, fmt, ap);
	va_end(ap);
}

void rights_print_json(const struct rights *r, json_t *object)
{
	(void)json_object_set(object, "warnings", r->warnings);
	ctl_json_print(object);
}

void rights_put_path(struct buf *b, struct fs_str path)
{
	buf_put_u8(b, '/');
	text_put_escaped(b, path.p, path.len);
}

void rights_json_set_path(json_t *object, const char *name, struct fs_str path)
{
	path = path.len > 0 ? path : FS_STR("/");
	ctl_json_set_bytes(object, name, path.p, path.len);
}
