/* Moves the session of a client to a client in another process (docs/internals/mount-design.md).
 *
 * The saved state contains the session, all unfinished changes, and the locks that the client granted locally, without
 * waiting for the cluster. The new client resends the changes with their sequence numbers, as after a lost connection,
 * so each takes effect once. The new client starts with an empty cache, and its first lease request ends the old
 * client's cache lease. Reads and watches are not transferred. */
#ifndef RFS_CLIENT_HANDOVER_H
#define RFS_CLIENT_HANDOVER_H

#include "client.h"

/* Append the session and the unfinished changes of `c` to `out`. `c` itself is unchanged, and may continue. But once
 * another client has loaded the state and has run client_turn(), `c` must get no further client_turn() or network
 * event. */
void client_save(const struct client *c, struct buf *out);
/* The number that identifies the change `r` in the saved state. Pass it to client_adopt_change(). */
uint64_t client_change_number(const struct client_req *r);

/* Tell the client that client_load() will bring a session. While `awaits` is set, the client does not open a session of
 * its own to get a cache lease. Set it before the first client_turn(). */
void client_await_session(struct client *c, bool awaits);

/* Continue the session that client_save() has saved. Nothing is sent before the next client_turn(). After an error, `c`
 * is unchanged. Errors: RFS_ECORRUPT; -EBUSY: `c` already has a session. */
[[nodiscard]] int client_load(struct client *c, const void *state, size_t n, struct rfs_err *err);

/* Attach a callback to a change that client_load() has loaded. Call this before the next client_turn(). Returns NULL if
 * there is no such change, or if it has a callback already. A change without a callback still takes effect. */
struct client_req *client_adopt_change(struct client *c, uint64_t number, client_cb cb, void *ctx);
/* Cancel each loaded lock request for which client_adopt_change() was not called. */
void client_abandon_unadopted_locks(struct client *c);

#endif
