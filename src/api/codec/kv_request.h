/* Converts a range, put, deleterange or txn to steps (model/etcd.h). */
#ifndef RFS_API_KV_REQUEST_H
#define RFS_API_KV_REQUEST_H

#include "../../model/etcd.h"
#include "body.h"

/* The access that a request needs. Each level includes the levels before it. */
enum kv_access {
	KV_SERIALIZABLE, /* only this node's state, which may be old */
	KV_LINEARIZABLE, /* the latest state */
	KV_CHANGE,       /* a log entry */
};

/* Parse the next message of `body` as a request of this kind, and append its steps to `steps`.
 * Sets the body's error if etcd would refuse the request, or if the dialect cannot express it. */
enum kv_access kv_request_parse(struct body *body, enum etcd_step_kind kind,
                                enum etcd_dialect dialect, struct buf *steps);

#endif
