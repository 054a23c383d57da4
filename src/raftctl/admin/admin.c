/* Send an administrative request, such as adding a member, and print the answer. */
#include "admin.h"

#include <stdio.h>
#include <string.h>
#include "../core/confirm.h"
#include "../core/json_text.h"
#include "../core/output.h"

/* Print the error of the answer, or else its text. Returns an exit code. */
static int print_answer(const struct ctl *ctl, int code, const char *text)
{
	struct failure f = {0};

	if (code != 0)
		(void)cluster_explain_admin(ctl->cluster, code, text, &f);
	else if (ctl->args.json)
		ctl_json_print(json_pack("{s:b, s:o}", "done", 1, "text",
		                         ctl_json_message(text, strlen(text))));
	else
		text_print(stdout, "%s\n", text);
	return ctl_report(ctl, &f);
}

int ctl_admin(struct ctl *ctl, const struct config_node *node, const struct wire_admin *what)
{
	char text[WIRE_TEXT_MAX];

	return print_answer(ctl, cluster_admin(ctl->cluster, node, what, text), text);
}

int ctl_admin_roster(struct ctl *ctl, const struct wire_admin *what, struct roster *r)
{
	struct failure f = {0};

	(void)cluster_admin_roster(ctl->cluster, what, r, &f);
	return ctl_report(ctl, &f);
}

int ctl_revoke(struct ctl *ctl, enum wire_admin_kind kind, const char *name)
{
	struct wire_admin what = {.kind = kind};
	char text[WIRE_TEXT_MAX];
	int rc;

	(void)snprintf(what.name, sizeof(what.name), "%s", name);
	rc = cluster_admin(ctl->cluster, NULL, &what, text);
	if (rc == 0)
		(void)snprintf(text, sizeof(text), "%s %s is revoked",
		               kind == WIRE_ADMIN_TOKEN_REVOKE ? "token"
		                                               : "the certificate of host",
		               what.name);
	return print_answer(ctl, rc, text);
}

void ctl_list_rule(struct buf *list, const struct access_rule *rule)
{
	buf_printf(list, "%s%s in /%.*s", list->len > 0 ? ", " : "", access_level_name(rule->level),
	           (int)rule->path.len, rule->path.p);
}

int ctl_confirm_lost_rules(struct ctl *ctl, const struct access_table *t, uint64_t subject,
                           const char *action, const char *name)
{
	SCOPED(buf_free) struct buf rules = {0};
	int status = CTL_DONE;

	for (size_t i = 0; i < t->n_rules; i++)
		if (t->rules[i].subject == subject)
			ctl_list_rule(&rules, &t->rules[i]);
	if (rules.len > 0)
		status = ctl_confirm(ctl, "%s %s also deletes its rules: %s", action, name,
		                              (const char *)rules.data);
	return status;
}
