/* What all parts of a client share: the functions for I/O and time (shell.h), the options, and the scheduling of
 * client_turn(), in which the client does its pending work. */
#ifndef RFS_CLIENT_CORE_H
#define RFS_CLIENT_CORE_H

#include "../../base/minmax.h"
#include "../client.h"
#include "../shell.h"

#define CLIENT_NEVER          UINT64_MAX
#define CLIENT_TIMEOUT_MS_MAX (1ull << 40) /* the longest timeout of a request */
/* If the leader answers no request for this long, the client asks all nodes who the leader is. */
#define CLIENT_DOUBT_MS 400u

/* The stage of closing the client. CLOSE_ASKED: client_close() was called, and the session is being closed. CLOSE_SHUT:
 * the client has finished, and its connections are being closed. */
enum close_state { CLOSE_NOT, CLOSE_ASKED, CLOSE_SHUT };

struct client_core {
	struct client_shell shell;
	struct client_opts opts;
	bool scheduled; /* an immediate call of client_turn() has been requested */
	enum close_state closing;
	const char *revoked; /* why the client's certificate is revoked; NULL: it is not */
	uint64_t last_id;    /* the highest request id so far */
	/* The cluster's protocol version, according to the latest reply. */
	uint32_t protocol_version;
	char last_error[256]; /* the latest error message, which client_get_info() reports */
};

static inline uint64_t client_now(const struct client_core *core)
{
	return core->shell.now_ms(core->shell.ctx);
}

static inline uint64_t client_exact_us(const struct client_core *core)
{
	return core->shell.exact_us(core->shell.ctx);
}

static inline bool client_caches(const struct client_core *core)
{
	return core->opts.cache_bytes > 0 && !core->opts.read_local;
}

/* Ask the event loop to call client_turn() as soon as possible. */
static inline void client_schedule(struct client_core *core)
{
	if (core->scheduled || core->closing == CLOSE_SHUT)
		return;
	core->scheduled = true;
	core->shell.wake(core->shell.ctx, 0);
}

#endif
