/* Reads the cluster file again while connections fail, because nodes may have new addresses. */
#ifndef RFS_CLIENT_UV_NODE_LIST_H
#define RFS_CLIENT_UV_NODE_LIST_H

#include <uv.h>
#include "../../config/endpoint.h"

struct node_list;

typedef void node_list_cb(void *ctx, const struct config_node *nodes, size_t n);

/* `cb` gets the nodes and the contacts of the file `path`, but not after node_list_stop(). */
struct node_list *node_list_new(uv_loop_t *loop, const char *path, node_list_cb *cb, void *ctx);
/* Read the file, unless that was done a moment ago, and later call `cb`. Both functions
 * do nothing if `list` is NULL. */
void node_list_refresh(struct node_list *list);
void node_list_stop(struct node_list *list); /* frees `list`, perhaps in a later turn of the loop */

#endif
