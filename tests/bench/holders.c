/* Runs many caching clients in one process, for tests/bench/leases.py. The leader then has the same
 * work as with many mounts, but this machine does not have to wake a process for each of them.
 *
 * usage: holders CLUSTER_FILE CLIENTS INODE
 *
 * For each line on standard input, all clients cache the inode, and then the program prints a line.
 * It ends with its input. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../src/base/mem.h"
#include "../../src/client/uv/client_uv.h"
#include "../../src/config/config.h"

static struct client **clients;
static size_t n_clients, n_reading;
static struct fs_op getattr = {.kind = FS_OP_GETATTR};
static uv_timer_t retry;

static void on_read(void *ctx, const struct fs_result *res)
{
	(void)ctx;
	(void)res;
	n_reading--;
}

/* The leader grants the inode only one second after its last change, so the clients keep trying. */
static void fill_caches(uv_timer_t *timer)
{
	struct fs_result res;

	if (n_reading > 0)
		return;
	for (size_t i = 0; i < n_clients; i++) {
		if (client_answer_cached(clients[i], &getattr, &res))
			continue;
		client_allow_caching(client_submit(clients[i], &getattr, 10000, on_read, NULL));
		n_reading++;
	}
	if (n_reading > 0)
		return;
	(void)uv_timer_stop(timer);
	if (puts("cached") == EOF || fflush(stdout) != 0)
		exit(1);
}

static void on_input(uv_poll_t *input, int status, int events)
{
	char line[64];

	(void)input;
	(void)status;
	(void)events;
	if (read(STDIN_FILENO, line, sizeof(line)) <= 0)
		exit(0);
	(void)uv_timer_start(&retry, fill_caches, 0, 100);
}

int main(int argc, char **argv)
{
	static struct client_opts opts = {.cache_bytes = 1u << 20};
	static struct config config;
	uv_loop_t *loop = uv_default_loop();
	struct rfs_err err = {.msg = "usage: holders CLUSTER_FILE CLIENTS INODE"};
	uv_poll_t input;

	if (argc != 4 || config_load(&config, argv[1], &err) != 0) {
		(void)fprintf(stderr, "%s\n", err.msg);
		return 2;
	}
	memcpy(opts.nodes, config.nodes, sizeof(opts.nodes));
	opts.n_nodes = config.n_nodes;
	n_clients = strtoul(argv[2], NULL, 10);
	getattr.ino = strtoull(argv[3], NULL, 10);
	clients = mem_calloc(n_clients, sizeof(*clients));
	for (size_t i = 0; i < n_clients; i++)
		clients[i] = client_new(loop, &opts);
	if (uv_timer_init(loop, &retry) != 0 || uv_poll_init(loop, &input, STDIN_FILENO) != 0 ||
	    uv_poll_start(&input, UV_READABLE, on_input) != 0)
		return 1;
	return uv_run(loop, UV_RUN_DEFAULT);
}
