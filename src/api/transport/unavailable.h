/* Answers connections while the node serves no data. A health check gets the reason. Any other connection is closed
 * without an answer, because that is the only failure after which all etcd clients try another node. */
#ifndef RFS_API_TRANSPORT_UNAVAILABLE_H
#define RFS_API_TRANSPORT_UNAVAILABLE_H

#include "../../base/buf.h"

/* Examine `opening`, the first bytes of a connection. Returns false if more bytes are needed. Otherwise the caller must
 * send `out` and close the connection. `out` gets an HTTP/1 answer only for a health check. */
bool unavailable_answer(const struct buf *opening, const char *reason, struct buf *out);

#endif
