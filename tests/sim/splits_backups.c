/* Simulates the backups in which the nodes on the losing side of a split save their changes. Each backup is a store in
 * memory. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/base/mem.h"
#include "../../src/datadir/replay.h"
#include "splits.h"

struct store *splits_copy_data(const struct sim_node *v, struct wal *wal, raft_index last,
                               struct rfs_err *err)
{
	struct store *store;

	if (place_open_copy(v->place, node_version(v), &store, err) != 0)
		return NULL;
	place_set_key_limits(store, &v->sim->plan);
	if (replay_log(store, wal, last, err) == 0 && store_commit(store, err) == 0)
		return store;
	store_close(store);
	return NULL;
}

int splits_save_changes(void *node, const char *name, raft_index newest, struct rfs_err *err)
{
	const struct sim_node *v = node;
	const raft_index last = raft_get_status(v->raft).durable;
	struct sim_backup b = {v, .next = v->sim->backups};

	if (v->full)
		return rfs_err_set(err, -ENOSPC, "the disk is full");
	if (last < newest)
		return rfs_err_set(err, -EAGAIN, "the Raft log changed while it was being read");
	if ((b.store = splits_copy_data(v, v->wal, last, err)) == NULL)
		return err->code;
	(void)snprintf(b.path, sizeof(b.path), NODE_DIR "/%s", name);
	sim_trace(v->sim, "node %u: saves %s", v->at + 1, name);
	v->sim->backups = mem_dup(&b, sizeof(b));
	v->sim->totals.saved++;
	return 0;
}

const struct sim_backup *splits_find_backup(const struct sim_node *v, const char *path)
{
	const struct sim_backup *b = v->sim->backups;

	while (b != NULL && (b->host != v || strcmp(b->path, path) != 0))
		b = b->next;
	return b;
}

void splits_free_backups(struct sim *s)
{
	while (s->backups != NULL) {
		struct sim_backup *b = s->backups;

		s->backups = b->next;
		store_close(b->store);
		free(b);
	}
}
