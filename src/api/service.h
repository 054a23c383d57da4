/* The API without its transport. api.c adds sockets to it, and the simulator adds its own connections. */
#ifndef RFS_API_SERVICE_H
#define RFS_API_SERVICE_H

#include "exchange/api_priv.h"

/* `a` comes from mem_zalloc(), and already has its shell. */
void api_service_start(struct api *a, const struct api_opts *opts);
/* Call this in each turn, after the transport has received requests, and before it sends answers. */
void api_service_work(struct api *a);
/* Call this after all exchanges are closed. Then release `a` with api_unref(). */
void api_service_stop(struct api *a);

#endif
