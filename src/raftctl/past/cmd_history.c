/* The command 'raftctl history': shows and sets what the history keeps. */
#include <string.h>
#include "../keys/call.h"
#include "../keys/point.h"

static int history_run(struct ctl *ctl)
{
	const char *verb = ctl->args.operands[0];
	const struct fs_op op = {FS_OP_PAST_SET,
	                         .settings.mode = strcmp(verb, "on") == 0 ? PAST_ON : PAST_OFF};
	struct ctl_call call = {0};
	int rc;

	if (strcmp(verb, "on") != 0 && strcmp(verb, "off") != 0)
		return ctl_usage_error(ctl, "the subcommand of history must be on or off", verb);
	if (op.settings.mode == PAST_OFF && ctl_args_option(&ctl->args, "yes") == NULL)
		return ctl_usage_error(ctl, "this deletes the whole history, so it needs --yes",
		                       NULL);
	rc = ctl_do(ctl, &call, &op);
	ctl_call_end(&call);
	return rc == 0 ? CTL_DONE : ctl_past_failed(ctl, "history", rc, true);
}

static const struct ctl_option options[] = {
        {"yes", NULL, "do not ask before deleting the history"},
        {0},
};

const struct ctl_command cmd_history = {
        .name = "history",
        .operands = "on|off",
        .summary = "show or set what the history keeps",
        .details = "  raftctl history on\n",
        .operands_min = 1,
        .operands_max = 1,
        .options = options,
        .run = history_run,
};
