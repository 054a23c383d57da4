/* Reads the cluster file in libuv's thread pool: the file may be below the mount that this process
 * serves, or on a disk that hangs. */
#include "node_list.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/check.h"
#include "../../base/mem.h"
#include "../../config/config.h"

#define READ_MS 1000u

struct node_list {
	uv_loop_t *loop;
	node_list_cb *cb; /* NULL once node_list_stop() was called */
	void *ctx;
	uint64_t read_at_ms;
	/* A thread of libuv's pool is reading the file. Meanwhile only that thread may use the members below. */
	bool is_reading;
	uv_work_t work;
	char path[CONFIG_PATH_MAX];
	struct config_node nodes[2 * CONFIG_NODES_MAX];
	size_t n_nodes; /* 0 if the cluster file is missing or not valid */
};

struct node_list *node_list_new(uv_loop_t *loop, const char *path, node_list_cb *cb, void *ctx)
{
	struct node_list *list = mem_zalloc(sizeof(*list));

	rfs_check(strlen(path) < sizeof(list->path));
	memcpy(list->path, path, strlen(path));
	list->loop = loop;
	list->cb = cb;
	list->ctx = ctx;
	list->work.data = list;
	return list;
}

static void list_read_work(uv_work_t *work)
{
	struct config *cfg = mem_zalloc(sizeof(*cfg));
	struct node_list *list = work->data;
	struct rfs_err ignored = {0};

	list->n_nodes = config_load(cfg, list->path, &ignored) == 0
	                        ? config_get_all_nodes(cfg, list->nodes, 2 * CONFIG_NODES_MAX)
	                        : 0;
	free(cfg);
}

static void list_on_read(uv_work_t *work, int)
{
	struct node_list *list = work->data;

	list->is_reading = false;
	if (list->cb == NULL)
		free(list);
	else if (list->n_nodes > 0)
		list->cb(list->ctx, list->nodes, list->n_nodes);
}

void node_list_refresh(struct node_list *list)
{
	if (list == NULL || list->is_reading || uv_now(list->loop) < list->read_at_ms)
		return;
	list->read_at_ms = uv_now(list->loop) + READ_MS;
	list->is_reading = true;
	rfs_check(uv_queue_work(list->loop, &list->work, list_read_work, list_on_read) == 0);
}

void node_list_stop(struct node_list *list)
{
	if (list != NULL && list->is_reading)
		list->cb = NULL;
	else
		free(list);
}
