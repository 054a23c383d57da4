/* Looks up host names without blocking.
 *
 * getaddrinfo(3) cannot be cancelled, and waits 5 seconds for each name server that is down. libuv's thread pool would
 * run only two such calls at a time. So each name gets its own thread, which all lookups of that name share. The
 * process does not wait for these threads when it exits.
 *
 * Each lookup asks the resolver again. If the resolver is slow or fails, the lookup returns the last known addresses of
 * the name. Thread: any. */
#ifndef RFS_BASE_RESOLVER_H
#define RFS_BASE_RESOLVER_H

#include <stddef.h>
#include <sys/socket.h>
#include "../err.h"

/* How long a caller should wait for a lookup. The time is long enough to get past one dead name server. It is shorter
 * than the default timeout of a client's requests, so that a failed request can report the lookup as the cause. The
 * query continues after the caller stops waiting. */
#define LOOKUP_WAIT_MS 8000u

struct lookup;

struct host_addresses {
	struct sockaddr_storage *at; /* an array that the caller frees; all ports are 0 */
	size_t n;
};

struct lookup *lookup_begin(const char *host);
/* Get the addresses that the lookup has found; there is at least one. Errors: -EINPROGRESS, without a message: the
 * lookup has not finished, so call again later; -EHOSTUNREACH, with the resolver's message. */
[[nodiscard]] int lookup_result(const struct lookup *l, struct host_addresses *out,
                                struct rfs_err *err);
/* Free `l`, whether the lookup has finished or not. `l` may be NULL. */
void lookup_end(struct lookup *l);

#endif
