#include "host_keys.h"

#include <errno.h>
#include <string.h>
#include "../../base/fsdir.h"
#include "../../base/log.h"
#include "../../client/uv/enroll.h"
#include "../../tls/authority.h"
#include "../../tls/host_files.h"
#include "../programs/host_data.h"
#include "../programs/host_lost_settings.h"
#include "../programs/host_runner.h"
#include "../state/host_cluster.h"
#include "host_cluster_file.h"

/* ---- restored clusters ---- */

/* What the roster in one of this host's directories of keys says. All zeros if it cannot be read. */
struct lineage {
	struct roster_origin own, restored;
	bool lists_this_node; /* a node with this host's id and address */
};

static struct lineage read_lineage(const struct host *h, const char *keys)
{
	const struct roster_host *node;
	struct lineage found = {0};
	char dir[PATH_MAX];
	struct roster r;

	if (host_files_read_roster(host_data_path(h, keys, dir), &r, &(struct rfs_err){0}) != 0)
		return found;
	found.own = authority_identify(&r);
	found.restored = r.restored;
	node = roster_find_node(&r, h->id);
	found.lists_this_node = node != NULL && strcmp(node->address, h->address) == 0;
	roster_free(&r);
	return found;
}

static bool is_same_cluster(const struct roster_origin *a, const struct roster_origin *b)
{
	return strcmp(a->cluster, b->cluster) == 0 && a->cluster_id == b->cluster_id;
}

uint64_t host_keys_find_restore(const struct host *h)
{
	const struct lineage old = read_lineage(h, HOST_TLS_DIR);
	const struct lineage new = read_lineage(h, HOST_NEW_TLS_DIR);

	return is_same_cluster(&new.restored, &old.own) ? new.restored.index : 0;
}

int host_keys_note_restore(const struct host *h, const struct roster *former, uint64_t index,
                           struct rfs_err *err)
{
	char dir[PATH_MAX];
	struct roster r;
	int rc;

	if (former->n_hosts == 0)
		return 0;
	if (host_files_read_roster(host_data_path(h, HOST_TLS_DIR, dir), &r, err) != 0)
		return err->code;
	r.restored = authority_identify(former);
	r.restored.index = index;
	rc = host_begin_node_user(h, err);
	if (rc == 0)
		rc = host_files_write_roster(dir, &r, err);
	host_end_node_user();
	roster_free(&r);
	return rc;
}

/* ---- the new keys ---- */

static int check_certificate(const struct host *h, const char *contact, const struct cert_name *me,
                             struct rfs_err *err)
{
	/* host_keys_replace() was interrupted between its two renames. */
	const bool lacks_old_keys = read_lineage(h, HOST_TLS_DIR).own.cluster[0] == '\0';
	const struct lineage new = read_lineage(h, HOST_NEW_TLS_DIR);
	const bool is_restored = lacks_old_keys ? strcmp(new.restored.cluster, h->cluster) == 0
	                                        : host_keys_find_restore(h) != 0;

	if (strcmp(me->cluster, h->cluster) != 0 && !is_restored)
		return rfs_err_set(err, RFS_EIDENTITY,
		                   "nothing was changed, because the node at %s belongs to cluster "
		                   "%s, but this host belongs to cluster %s, and no restore from a "
		                   "backup of it is recorded there",
		                   contact, me->cluster, h->cluster);
	return me->node_id != h->id && new.lists_this_node
	               ? host_refuse_listed_node(h, contact, err)
	               : 0;
}

static int get_certificate(const struct host *h, const char *contact, const char *token,
                           struct rfs_err *err)
{
	char dir[PATH_MAX];
	struct enroll_opts opts = {.dir = host_data_path(h, HOST_NEW_TLS_DIR, dir),
	                           .contact = contact,
	                           .token = token,
	                           .name = h->name,
	                           .address = host_has_node(h) ? h->address : NULL,
	                           .node_id = h->id,
	                           .timeout_ms = h->timeout_ms};
	struct cert_name me;
	int rc = enroll_join(&opts, &me, err);

	if (rc == -EEXIST && h->id != 0) {
		*err = (struct rfs_err){0};
		opts.node_id = 0;
		rc = enroll_join(&opts, &me, err);
	}
	if (rc != 0 || (rc = check_certificate(h, contact, &me, err)) == 0)
		return rc;
	(void)enroll_undo(&opts, &(struct rfs_err){0});
	(void)fsdir_remove_tree(dir);
	return rc;
}

int host_keys_enroll(const struct host *h, const char *contact, const char *token,
                     struct rfs_err *err)
{
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = get_certificate(h, contact, token, err);
	host_end_node_user();
	return rc;
}

int host_keys_replace(const struct host *h, struct rfs_err *err)
{
	char from[PATH_MAX], to[PATH_MAX];
	int rc;

	if (host_keep_aside(h, HOST_TLS_DIR, err) != 0)
		return err->code;
	rc = host_begin_node_user(h, err);
	if (rc == 0 && rename(host_data_path(h, HOST_NEW_TLS_DIR, from),
	                      host_data_path(h, HOST_TLS_DIR, to)) != 0)
		rc = host_errno(err, "rename", from);
	if (rc == 0)
		rc = fsdir_sync_parent(to, err);
	host_end_node_user();
	return rc;
}

/* ---- the host's identity ---- */

/* Only [cluster] has the key `name`, and only [[node]] has `id`. */
static void put_line(FILE *out, const char *line, const void *name)
{
	const struct cert_name *me = name;
	const char *value;

	if ((value = cluster_file_find_value(line, "name")) != NULL)
		(void)fprintf(out, "%.*s\"%s\"", (int)(value - line), line, me->cluster);
	else if ((value = cluster_file_find_value(line, "id")) != NULL)
		(void)fprintf(out, "%.*s%llu", (int)(value - line), line, ull(me->node_id));
	(void)fputs(value != NULL ? cluster_file_skip_value(value) : line, out);
}

static bool has_identity(const struct config *edited, const void *name)
{
	const struct cert_name *me = name;

	return strcmp(edited->name, me->cluster) == 0 && edited->own_id == me->node_id;
}

/* host.json is written last, so a repeated command repeats the other steps. */
int host_keys_adopt_identity(struct host *h, struct rfs_err *err)
{
	struct cert_name me;
	const struct cluster_file_edit edit = {put_line, has_identity, "id and cluster name", &me};
	const struct host old = *h;
	char dir[PATH_MAX];

	if (enroll_read_name(host_data_path(h, HOST_TLS_DIR, dir), &me, err) != 0)
		return err->code;
	if (me.node_id == h->id && strcmp(me.cluster, h->cluster) == 0 &&
	    (me.name[0] == '\0' || strcmp(me.name, h->name) == 0))
		return 0;
	h->id = me.node_id;
	if (me.name[0] != '\0')
		memcpy(h->name, me.name, sizeof(h->name));
	memcpy(h->cluster, me.cluster, sizeof(h->cluster));
	if (host_edit_cluster_file(h, &edit, err) != 0 ||
	    (!h->foreground && h->id != old.id && host_renumber_service(&old, h, err) != 0) ||
	    host_save(h, err) != 0)
		return err->code;
	host_copy_settings(h);
	if (h->id != old.id)
		dialog_report(h->dialog, "the id %llu is in use, so this host now runs node %llu",
		              ull(old.id), ull(h->id));
	if (strcmp(h->name, old.name) != 0)
		dialog_report(h->dialog, "the name %s is in use, so this host now has the name %s",
		              old.name, h->name);
	return 0;
}
