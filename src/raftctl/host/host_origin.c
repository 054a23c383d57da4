/* Parses the record of the command that has set up a host. */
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
