/* An operation that is in progress, or its reply. cluster.h sends operations. */
#ifndef RFS_CLUSTER_CALL_H
#define RFS_CLUSTER_CALL_H

#include "../client/client.h"

/* One operation that was sent to the cluster. Once `done` is set, `result` holds the reply. */
struct cluster_call {
	bool done;
	struct client_req *req;  /* set while the operation is in progress */
	struct fs_result result; /* result.data points into `data` */
	struct buf data;
};

/* Cancel the operation if it is in progress, and free the result. `call` may be all zero. */
void cluster_call_end(struct cluster_call *call);
/* A client_cb that copies the reply `r` into `call`, a struct cluster_call. */
void cluster_call_finish(void *call, const struct fs_result *r);

#endif
