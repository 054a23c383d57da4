/* The steps in which `raftctl init` differs from `raftctl join`. */
#include <inttypes.h>
#include <string.h>
#include "../../backup/rclone.h"
#include "../../base/clock.h"
#include "../../base/fsdir.h"
#include "../../tls/host_files.h"
#include "host_setup.h"

static int choose_cluster_id(const char *dir, struct rfs_err *err)
{
	struct roster r;
	int rc = host_files_read_roster(dir, &r, err);

	if (rc != 0)
		return rc;
	r.cluster_id = (uint32_t)clock_random_u64() | 1;
	rc = host_files_write_roster(dir, &r, err);
	roster_free(&r);
	return rc;
}

static int create_authority(struct host *h, void *, struct rfs_err *err)
{
	struct roster_host first = {.node_id = h->id != 0 ? h->id : 1};
	char dir[PATH_MAX];

	h->id = first.node_id;
	memcpy(first.name, h->name, sizeof(first.name));
	if (snprintf(first.address, sizeof(first.address), "%s", h->address) >=
	    (int)sizeof(first.address))
		return rfs_err_set(err, RFS_ECONFIG, "--listen: the address is too long");
	/* A run that was killed may have left keys. No node has used them. */
	(void)fsdir_remove_tree(host_data_path(h, HOST_TLS_DIR, dir));
	if (host_files_create_cluster(dir, h->cluster, &first, err) != 0 ||
	    (h->choices.cluster != NULL && choose_cluster_id(dir, err) != 0))
		return err->code;
	dialog_report(h->dialog,
	              "created the certificate authority of cluster %s, and a certificate for %s",
	              h->cluster, h->name);
	return 0;
}

int host_init(struct host *h, struct rfs_err *err,
              int (*restore)(const struct host *h, void *ctx, struct rfs_err *err), void *ctx)
{
	const char *name = h->choices.cluster, *backup = h->choices.backup;
	const struct host_setup setup = {.create_keys = create_authority,
	                                 .create_data = restore,
	                                 .ctx = ctx,
	                                 .is_empty = backup == NULL};

	/* h->origin is saved in a file that everybody can read. */
	if (backup != NULL && rclone_is_remote(backup) && rclone_check_remote(backup, err) != 0)
		return err->code;
	if (name == NULL)
		(void)snprintf(h->cluster, sizeof(h->cluster), "raftfs-%06" PRIx64,
		               clock_random_u64() & 0xffffff);
	else if (cert_word_ok(name))
		(void)snprintf(h->cluster, sizeof(h->cluster), "%s", name);
	else
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "--cluster-name %s: use 1 to %u letters, digits, '.', '_' and '-'", name,
		        CERT_WORD_MAX);
	(void)snprintf(h->origin, sizeof(h->origin), "%s%s",
	               backup != NULL ? "init --restore " : "init", backup != NULL ? backup : "");
	return host_set_up(h, &setup, err);
}
