/* The sockets on which the API accepts connections. */
#ifndef RFS_API_LISTENER_H
#define RFS_API_LISTENER_H

#include "../exchange/api_priv.h"

/* Listen on api_host and api_port. Errors: those of listen_open(). */
[[nodiscard]] int api_listener_open_tcp(struct api_listener **out, struct api *a,
                                        struct rfs_err *err);
/* Listen on the Unix socket in the data directory. On an error, this function only logs a warning
 * and returns NULL, because a node must also start on a full disk. */
struct api_listener *api_listener_open_local(struct api *a);

/* Both functions do nothing if `l` is NULL. */
void api_listener_work(struct api_listener *l);
void api_listener_close(struct api_listener *l);

#endif
