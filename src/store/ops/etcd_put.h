/* The step PUT of etcd's API. */
#ifndef RFS_STORE_OPS_ETCD_PUT_H
#define RFS_STORE_OPS_ETCD_PUT_H

#include "etcd_range.h"

int store_etcd_put(struct store *s, struct store_request *rq, const struct etcd_step *step);

#endif
