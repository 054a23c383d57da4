/* Implements the option --session-timeout, which sets the timeout of raftctl's session with the cluster. */
#include "session_timeout.h"

int session_timeout_take(struct ctl *ctl)
{
	uint64_t ms = 0;

	if (!ctl_has_option(ctl, OPT_SESSION_TIMEOUT))
		return CTL_DONE;
	if (ctl_take_number(ctl, OPT_SESSION_TIMEOUT, &ms) != CTL_DONE)
		return CTL_USAGE;
	if (!client_set_session_timeout(ctl->cluster->client, (uint32_t)ms))
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: --session-timeout cannot be used, because this 'raftctl "
		                 "shell' has already opened its session with the cluster",
		                 ctl->args.command->name);
	return CTL_DONE;
}
