/* What the exchanges and the methods need from the machine that they run on. There are two shells: methods/shell_uv.c uses
 * libuv, and tests/sim/api_nodes.c runs the same methods in virtual time. */
#ifndef RFS_API_SHELL_H
#define RFS_API_SHELL_H

#include <stdint.h>

struct client;
struct client_opts;

struct api_shell {
	void *ctx;
	/* As in base/clock.h. */
	uint64_t (*mono_ns)(void *ctx);
	uint64_t (*real_ns)(void *ctx);
	uint64_t (*random)(void *ctx);
	void (*wake)(void *ctx, uint64_t ms); /* see api_wake() */
	/* Called at most once. The API ends the client with client_close(). */
	struct client *(*new_client)(void *ctx, const struct client_opts *opts);
};

static inline uint64_t api_shell_now_ms(const struct api_shell *shell)
{
	return shell->mono_ns(shell->ctx) / 1000000;
}

#endif
