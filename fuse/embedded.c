/* Configures the single node that raftfs runs for a user without a cluster file, and writes its
 * address to a file for the user's other mounts. */
#include "embedded.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../src/base/files.h"
#include "../src/base/fsdir.h"
#include "../src/base/log.h"
#include "../src/base/mem.h"
#include "../src/base/no_room.h"

#define RETRY_MS 1000u

int embedded_config(struct embedded *e, struct config *cfg, struct rfs_err *err)
{
	int rc = config_embedded_dir(e->dir, err);

	if (rc == 0)
		rc = fsdir_make(e->dir, err);
	if (rc != 0)
		return rc;
	if (snprintf(e->endpoint_file, sizeof(e->endpoint_file), "%s/endpoint", e->dir) >=
	    (int)sizeof(e->endpoint_file))
		return rfs_err_set(err, -ENAMETOOLONG, "%s: path too long", e->dir);
	config_single(cfg, e->dir, 0);
	return 0;
}

static int write_endpoint(const struct embedded *e, struct rfs_err *err)
{
	char temporary[PATH_MAX];
	FILE *f = fsdir_new_file(e->endpoint_file, temporary, err);

	if (f == NULL)
		return err->code;
	(void)fprintf(f, "127.0.0.1:%u\n", (unsigned)e->port);
	return fsdir_finish_file(f, temporary, e->endpoint_file, 0, err);
}

static void on_retry_closed(uv_handle_t *h)
{
	free(h);
}

void embedded_stop_publishing(struct embedded *e)
{
	if (e->retry != NULL)
		uv_close((uv_handle_t *)e->retry, on_retry_closed);
	e->retry = NULL;
}

static void on_retry(uv_timer_t *t)
{
	if (write_endpoint(t->data, &(struct rfs_err){0}) == 0)
		embedded_stop_publishing(t->data);
}

int embedded_publish(struct embedded *e, uv_loop_t *loop, uint16_t port, struct rfs_err *err)
{
	int rc;

	e->port = port;
	rc = write_endpoint(e, err);
	if (!is_no_room(rc))
		return rc;
	log_warn("%s; raftctl and further mounts find this node once there is room", err->msg);
	(void)unlink(e->endpoint_file); /* it has the port of an earlier process */
	e->retry = mem_zalloc(sizeof(*e->retry));
	(void)uv_timer_init(loop, e->retry);
	e->retry->data = e;
	return uv_timer_start(e->retry, on_retry, RETRY_MS, RETRY_MS);
}

int embedded_read_endpoint(const struct embedded *e, struct config *cfg, struct rfs_err *err)
{
	struct config_node *n = &cfg->nodes[0];
	char line[CONFIG_ENDPOINT_BYTES];
	const int rc = (int)files_read_start(e->endpoint_file, line, sizeof(line));

	if (rc < 0)
		return rfs_err_set(err, rc,
		                   "another raftfs uses the data in %s, but its address cannot be "
		                   "read from %s: %s",
		                   e->dir, e->endpoint_file, strerror(-rc));
	line[strcspn(line, "\n")] = '\0';
	if (config_parse_endpoint(line, n->host, &n->port) != 0)
		return rfs_err_set(err, -EINVAL, "%s must contain HOST:PORT, but contains \"%s\"",
		                   e->endpoint_file, line);
	return 0;
}
