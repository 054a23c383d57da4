/* A stream is the endless answer to one request for Watch. It carries the messages of all watches
 * that its client creates. method_watch() creates a stream. */
#ifndef RFS_API_STREAMS_H
#define RFS_API_STREAMS_H

#include "../exchange/api_priv.h"

struct streams *streams_new(struct api *a);
void streams_free(struct streams *all); /* after all exchanges are closed */
/* Execute new requests, and send new events to the clients that have received all earlier ones. */
void streams_work(struct streams *all);
bool streams_take_reply(struct streams *all,
                        const struct wire_reply *reply); /* false: not theirs */

#endif
