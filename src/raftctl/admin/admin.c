/* Send an administrative request, such as adding a member, and print the answer. */
#include "admin.h"

#include <stdio.h>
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

/* Wait for the answer, and print it if it is an error. Returns an exit code. */
static int wait_for_answer(struct ctl *ctl, const struct answer *a)
{
	double seconds = (double)ctl->timeout_ms / 1000;
	const char *colon;

	while (!a->done) /* Ctrl-C cannot cancel the request, so wait for its answer or timeout */
		ctl_turn(ctl, 1000);
	colon = a->text[0] != '\0' ? ": " : "";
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
	if (a->code != 0)
		return ctl_error(ctl, ctl_exit_of(a->code), "%s",
		                 a->text[0] != '\0' ? a->text : rfs_strerror(a->code));
	return CTL_DONE;
}

static int print_done(const struct ctl *ctl, const char *text)
{
	if (ctl->args.json)
		ctl_json_print(json_pack("{s:b, s:s}", "done", 1, "text", text));
	else
		text_print(stdout, "%s\n", text);
	return CTL_DONE;
}

int ctl_admin(struct ctl *ctl, const struct config_node *node, const struct wire_admin *what)
{
	struct answer a = {0};
	int status;

	client_admin(ctl->client, node, what, ctl->timeout_ms, on_answer, &a);
	status = wait_for_answer(ctl, &a);
	return status == CTL_DONE ? print_done(ctl, a.text) : status;
}

int ctl_admin_roster(struct ctl *ctl, const struct wire_admin *what, struct roster *r)
{
	struct rfs_err err = {0};
	struct answer a = {0};
	struct buf bytes = {0};
	int status;

	client_admin_roster(ctl->client, what, ctl->timeout_ms, &bytes, on_answer, &a);
	status = wait_for_answer(ctl, &a);
	if (status == CTL_DONE && roster_decode(r, bytes.data, bytes.len, &err) != 0)
		status = ctl_error(ctl, CTL_NO, "%s", err.msg);
	buf_free(&bytes);
	return status;
}

int ctl_revoke(struct ctl *ctl, enum wire_admin_kind kind, const char *name)
{
	struct wire_admin what = {.kind = kind};
	struct answer a = {0};
	int status;

	(void)snprintf(what.name, sizeof(what.name), "%s", name);
	client_admin(ctl->client, NULL, &what, ctl->timeout_ms, on_answer, &a);
	status = wait_for_answer(ctl, &a);
	(void)snprintf(a.text, sizeof(a.text), "%s %s is revoked",
	               kind == WIRE_ADMIN_TOKEN_REVOKE ? "token" : "the certificate of host",
	               what.name);
	return status == CTL_DONE ? print_done(ctl, a.text) : status;
}

int ctl_admin_request(struct ctl *ctl, const struct config_node *node,
                      const struct wire_admin *what, char text[WIRE_TEXT_MAX])
{
	struct answer a = {0};

	client_admin(ctl->client, node, what, ctl->timeout_ms, on_answer, &a);
	while (!a.done)
		ctl_turn(ctl, 1000);
	(void)snprintf(text, WIRE_TEXT_MAX, "%s", a.text);
	return a.code;
}

void ctl_list_rule(struct buf *list, const struct access_rule *rule)
{
	buf_printf(list, "%s%s in /%.*s", list->len > 0 ? ", " : "", access_level_name(rule->level),
	           (int)rule->path.len, rule->path.p);
}
