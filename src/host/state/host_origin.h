/* Determines which command set up a host. All releases record that command in host.json, as the string host.origin. It
 * has one of three forms: "init", "init --restore FILE" or "join ADDRESS". */
#ifndef RFS_HOST_STATE_HOST_ORIGIN_H
#define RFS_HOST_STATE_HOST_ORIGIN_H

#include "../../base/shell_line.h"
#include "host.h"

struct host_origin {
	enum { ORIGIN_INIT, ORIGIN_RESTORE, ORIGIN_JOIN } kind;
	/* The FILE of `init --restore FILE`, or the ADDRESS of `join ADDRESS`. The string points into the struct host
	 * that was passed to host_origin_of(). */
	const char *operand;
};

struct host_origin host_origin_of(const struct host *h);
/* Returns the command that set up the host, such as "raftctl join ADDRESS". The result is a short form for use in
 * messages. */
struct shell_line host_origin_command(const struct host *h);

#endif
