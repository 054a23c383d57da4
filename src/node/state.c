/* Small functions on a running node that the other files of src/node/ share. They set its clock, report its readiness
 * and disk space, and free it when its last resource has closed. */
#include "node_priv.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/clock.h"
#include "../base/files.h"
#include "../net/revocation.h"
#include "../replica/refusal.h"

void node_set_time(struct node *n)
{
	replica_set_time(n->replica, clock_mono_ns(), clock_real_ns());
}

bool node_is_ready(const struct node *n)
{
	struct raft_status st = raft_get_status(replica_raft(n->replica));

	return !n->failed && !n->stopping && st.leader != 0 && refusal_fault(n->replica) == NULL &&
	       revocation_reason(n->identity.revocation) == NULL;
}

uint64_t node_disk_id(const struct node *n)
{
	struct statvfs st;

	return statvfs(n->dir.path, &st) == 0 && st.f_fsid != 0 ? st.f_fsid : 1;
}

bool node_disk_room(void *node, uint64_t *total_bytes, uint64_t *free_bytes)
{
	const struct node *n = node;
	struct statvfs st;

	if (statvfs(n->dir.path, &st) != 0)
		return false;
	*total_bytes = (uint64_t)st.f_blocks * st.f_frsize;
	*free_bytes = (uint64_t)st.f_bavail * st.f_frsize;
	return true;
}

/* A failure is harmless: Btrfs also commits by itself. */
void node_commit_btrfs(void *node)
{
	const struct node *n = node;
	SCOPED(files_close) const int fd = open(n->dir.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)syncfs(fd);
}

void node_mark_conn_dirty(struct node_conn *c)
{
	if (c->dirty)
		return;
	c->dirty = true;
	DL_APPEND2(c->node->dirty, c, dirty_prev, dirty_next);
}

static void free_node(struct node *n)
{
	if (n->replica != NULL)
		replica_free(n->replica, NULL);
	if (datadir_close(&n->dir) != 0)
		log_warn("cannot close the lock file of %s", n->dir.path);
	free(n);
}

void node_closed_one(void *node)
{
	struct node *n = node;
	void (*stopped)(void *ctx) = n->stopped;
	void *ctx = n->stopped_ctx;

	rfs_check(n->closing > 0);
	if (--n->closing > 0)
		return;
	free_node(n);
	if (stopped != NULL)
		stopped(ctx);
}
