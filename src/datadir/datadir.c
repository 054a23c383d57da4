/* Opens the data directory for a node. */
#include "datadir.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>
#include "../base/fsdir.h"
#include "../wal/file.h"
#include "lock.h"
#include "migration.h"

void datadir_init(struct datadir *d, const char *given, const char *parent, raft_id id, bool join)
{
	*d = (struct datadir){.lock_fd = -1, .joins = join};
	if (given != NULL)
		(void)snprintf(d->path, sizeof(d->path), "%s", given);
	else if (!datadir_of_node(d->path, sizeof(d->path), parent, id))
		d->path[0] = '\0'; /* too long: refused like an empty one */
	(void)datadir_path(d->store, d->path, DATADIR_STORE);
}

/* Remember a fact for later starts in an empty file. Set *is_true if an earlier start has done so. */
static int remember(const struct datadir *d, const char *name, bool *is_true, struct rfs_err *err)
{
	if (datadir_has(d->path, name))
		*is_true = true;
	else if (*is_true)
		return file_replace(&file_ops_posix, d->path, name, "", 0, err);
	return 0;
}

int datadir_open(struct datadir *d, struct rfs_err *err)
{
	/* The directory was synced before the log was created. Another sync could need disk space. */
	int rc = d->path[0] != '\0' && datadir_has(d->path, DATADIR_LOG) ? 0 : fsdir_make(d->path, err);

	if (rc == 0)
		rc = datadir_lock_for_node(d->path, &d->lock_fd, err);
	if (rc == 0)
		rc = migration_run(d->path, err);
	if (rc == 0 && d->is_witness && datadir_has(d->path, DATADIR_LOG) &&
	    !datadir_has(d->path, DATADIR_WITNESS))
		rc = rfs_err_set(err, RFS_ECONFIG,
		                 "%s has the data of an ordinary node, which cannot become a "
		                 "witness. Remove the node from the cluster, and add a witness "
		                 "with an empty directory",
		                 d->path);
	if (rc == 0)
		rc = remember(d, DATADIR_WITNESS, &d->is_witness, err);
	/* A node that was started with `join` has an empty log, and must not vote before it is added,
	 * even if the next start lacks the option. */
	if (rc == 0)
		rc = remember(d, DATADIR_JOINS, &d->joins, err);
	d->starts_history = !d->joins && !datadir_has(d->path, DATADIR_LOG);
	return rc == 0 ? remember(d, DATADIR_STARTS_HISTORY, &d->starts_history, err) : rc;
}

int datadir_close(struct datadir *d)
{
	return d->lock_fd >= 0 && close(d->lock_fd) != 0 ? -errno : 0;
}
