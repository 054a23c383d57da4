/* Sets the timeout of the session from the command line. */
#include "session_timeout.h"

#include "../../../model/when.h"

#define SESSION_TIMEOUT_S_MAX 3600u

int session_timeout_take(struct ctl *ctl)
{
	const char *text = ctl_args_option(&ctl->args, "session-timeout");
	uint64_t ms;

	if (text == NULL)
		return CTL_DONE;
	if (!when_parse_ms(text, 1000, SESSION_TIMEOUT_S_MAX * 1000ull, &ms))
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: --session-timeout %s: must be a number of seconds from 1 "
		                 "to %u, or a duration such as 30s or 5m",
		                 ctl->args.command->name, text, SESSION_TIMEOUT_S_MAX);
	if (!client_set_session_timeout(ctl->client, (uint32_t)ms))
		return ctl_error(ctl, CTL_USAGE,
		                 "%s: --session-timeout cannot be used, because this shell "
		                 "already has a session",
		                 ctl->args.command->name);
	return CTL_DONE;
}
