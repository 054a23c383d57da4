/* Reads the ids of a cluster's first members, one in each line. */
#include "founder_ids.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

int founder_ids_read(const char *path, struct founder_ids *out, struct rfs_err *err)
{
	FILE *f = fopen(path, "re");
	char line[32];
	int rc = 0;

	out->n = 0;
	if (f == NULL)
		return rfs_err_set(err, -errno, "%s: %s", path, rfs_strerror(-errno));
	while (rc == 0 && fgets(line, sizeof(line), f) != NULL) {
		char *end;
		raft_id id = strtoull(line, &end, 10);

		if (id == 0 || *end != '\n')
			rc = rfs_err_set(err, RFS_ECORRUPT, "%s: a line is not the id of a node",
			                 path);
		else if (out->n == CONFIG_NODES_MAX)
			rc = rfs_err_set(err, RFS_ECORRUPT, "%s: names too many nodes", path);
		else
			out->ids[out->n++] = id;
	}
	if (rc == 0 && (ferror(f) != 0 || out->n == 0))
		rc = rfs_err_set(err, RFS_ECORRUPT, "%s: names no node", path);
	(void)fclose(f);
	return rc;
}
