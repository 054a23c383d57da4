/* Parses host.origin, the record of the command that set up a host. */
#include "host_origin.h"

#include <string.h>

struct host_origin host_origin_of(const struct host *h)
{
	static const char join[] = "join ", restore[] = "init --restore ";

	if (text_has_prefix(h->origin, join))
		return (struct host_origin){ORIGIN_JOIN, h->origin + strlen(join)};
	if (text_has_prefix(h->origin, restore))
		return (struct host_origin){ORIGIN_RESTORE, h->origin + strlen(restore)};
	return (struct host_origin){ORIGIN_INIT, ""};
}

struct shell_line host_origin_command(const struct host *h)
{
	const struct host_origin origin = host_origin_of(h);

	if (origin.kind == ORIGIN_JOIN)
		return SHELL_LINE("raftctl", "join", origin.operand);
	if (origin.kind == ORIGIN_RESTORE)
		return SHELL_LINE("raftctl", "init", "--restore", origin.operand);
	return SHELL_LINE("raftctl", "init");
}
