/* Reads the cluster file again while connections fail, because nodes may have new addresses. */
#ifndef RFS_CLIENT_UV_NODE_LIST_H
#define RFS_CLIENT_UV_NODE_LIST_H

#include <uv.h>
#include "../client.h"

struct node_list;

/* Borrows `client` until node_list_stop(). */
struct node_list *node_list_new(uv_loop_t *loop, const char *path, struct client *client);
/* Read the file, unless that was done a moment ago, and later call client_list_nodes(). Both functions
 * do nothing if `list` is NULL. */
void node_list_refresh(struct node_list *list);
void node_list_stop(struct node_list *list); /* frees `list`, perhaps in a later turn of the loop */

#endif
