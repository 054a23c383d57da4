/* Send an administrative request, such as adding a member, and print the answer. */
#include "admin.h"

#include <stdio.h>
#include <string.h>
#include "../core/confirm.h"
#include "../core/json_text.h"
#include "../core/output.h"

struct answer {
	bool done;
	int code;
	char text[WIRE_TEXT_MAX];
};

static void on_answer(void *ctx, int code, const char *text)
{
	struct answer *a = ctx;

	a->done = true;
	a->code = code;
	(void)snprintf(a->text, sizeof(a->text), "%s", text);
}

/* Ctrl-C cannot cancel a request, so this waits for its answer or its timeout. With `roster`, the
 * request goes to the leader, and `roster` gets the bytes of the answer. */
static struct answer send_request(struct ctl *ctl, const struct config_node *node,
                                  const struct wire_admin *what, uint64_t timeout_ms,
                                  struct buf *roster)
{
	struct answer a = {0};

	if (roster != NULL)
		client_admin_roster(ctl->client, what, timeout_ms, roster, on_answer, &a);
	else
		client_admin(ctl->client, node, what, timeout_ms, on_answer, &a);
	while (!a.done)
		ctl_turn(ctl, 1000);
	return a;
}

/* Returns an exit code. */
static int print_failure(const struct ctl *ctl, const struct answer *a)
{
	double seconds = (double)ctl->timeout_ms / 1000;
	const char *colon = a->text[0] != '\0' ? ": " : "";

	if (a->code == RFS_EUNKNOWN)
		return ctl_error(ctl, CTL_NO_ANSWER,
		                 "the cluster did not confirm the change within %g s%s%s. The "
		                 "change may still happen. Check with 'raftctl member list', or "
		                 "repeat the command, which is safe",
		                 seconds, colon, a->text);
	if (a->code == RFS_ENOQUORUM)
		return ctl_error(ctl, CTL_NO_ANSWER,
		                 "no leader was found within %g s, so nothing was "
		                 "changed%s%s\n'raftctl status' shows which nodes are up.",
		                 seconds, colon, a->text);
	return ctl_error(ctl, ctl_exit_of(a->code), "%s",
	                 a->text[0] != '\0' ? a->text : rfs_strerror(a->code));
}

/* Print the error of the answer, or else its text. Returns an exit code. */
static int print_answer(const struct ctl *ctl, const struct answer *a)
{
	if (a->code != 0)
		return print_failure(ctl, a);
	if (ctl->args.json)
		ctl_json_print(json_pack("{s:b, s:o}", "done", 1, "text",
		                         ctl_json_message(a->text, strlen(a->text))));
	else
		text_print(stdout, "%s\n", a->text);
	return CTL_DONE;
}

int ctl_admin(struct ctl *ctl, const struct config_node *node, const struct wire_admin *what)
{
	const struct answer a = send_request(ctl, node, what, ctl->timeout_ms, NULL);

	return print_answer(ctl, &a);
}

int ctl_admin_roster(struct ctl *ctl, const struct wire_admin *what, struct roster *r)
{
	struct rfs_err err = {0};
	struct buf bytes = {0};
	const struct answer a = send_request(ctl, NULL, what, ctl->timeout_ms, &bytes);
	int status = a.code == 0 ? CTL_DONE : print_failure(ctl, &a);

	if (status == CTL_DONE && roster_decode(r, bytes.data, bytes.len, &err) != 0)
		status = ctl_error(ctl, CTL_NO, "%s", err.msg);
	buf_free(&bytes);
	return status;
}

void ctl_try_roster(struct ctl *ctl, uint64_t timeout_ms, struct roster *r)
{
	const struct wire_admin what = {.kind = WIRE_ADMIN_ROSTER};
	struct buf bytes = {0};

	*r = (struct roster){0};
	if (send_request(ctl, NULL, &what, timeout_ms, &bytes).code == 0)
		(void)roster_decode(r, bytes.data, bytes.len, NULL);
	buf_free(&bytes);
}

int ctl_revoke(struct ctl *ctl, enum wire_admin_kind kind, const char *name)
{
	struct wire_admin what = {.kind = kind};
	struct answer a;

	(void)snprintf(what.name, sizeof(what.name), "%s", name);
	a = send_request(ctl, NULL, &what, ctl->timeout_ms, NULL);
	if (a.code == 0)
		(void)snprintf(a.text, sizeof(a.text), "%s %s is revoked",
		               kind == WIRE_ADMIN_TOKEN_REVOKE ? "token"
		                                               : "the certificate of host",
		               what.name);
	return print_answer(ctl, &a);
}

int ctl_admin_ask_node(struct ctl *ctl, const struct config_node *node,
                       const struct wire_admin *what, char text[WIRE_TEXT_MAX])
{
	const struct answer a = send_request(ctl, node, what, ctl->timeout_ms, NULL);

	memcpy(text, a.text, sizeof(a.text));
	return a.code;
}

int ctl_admin_request(struct ctl *ctl, const struct wire_admin *what, char text[WIRE_TEXT_MAX])
{
	return ctl_admin_ask_node(ctl, NULL, what, text);
}

void ctl_list_rule(struct buf *list, const struct access_rule *rule)
{
	buf_printf(list, "%s%s in /%.*s", list->len > 0 ? ", " : "", access_level_name(rule->level),
	           (int)rule->path.len, rule->path.p);
}

int ctl_confirm_lost_rules(struct ctl *ctl, const struct access_table *t, uint64_t subject,
                           const char *action, const char *name)
{
	struct buf rules = {0};
	int status = CTL_DONE;

	for (size_t i = 0; i < t->n_rules; i++)
		if (t->rules[i].subject == subject)
			ctl_list_rule(&rules, &t->rules[i]);
	if (rules.len > 0)
		status = ctl_confirm_if_typed(ctl, "%s %s also deletes its rules: %s", action, name,
		                              (const char *)rules.data);
	buf_free(&rules);
	return status;
}
