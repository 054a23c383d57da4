/* A stream is the endless answer to one request for /watch. It carries the messages of all watches
 * that the request has created. method_watch() creates a stream. */
#ifndef RFS_API_STREAMS_H
#define RFS_API_STREAMS_H

#include "api_priv.h"

struct streams *streams_new(struct api *a);
void streams_free(struct streams *all); /* closes their connections */
/* Send new events to the clients that have received all earlier ones. */
void streams_work(struct streams *all);

#endif
