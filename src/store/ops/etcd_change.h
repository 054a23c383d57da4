/* The steps of etcd's API that change keys. */
#ifndef RFS_STORE_OPS_ETCD_CHANGE_H
#define RFS_STORE_OPS_ETCD_CHANGE_H

#include "etcd_range.h"

int store_etcd_put(struct store *s, struct store_request *rq, const struct etcd_step *step);
int store_etcd_delete(struct store *s, struct store_request *rq, const struct etcd_step *step);

#endif
