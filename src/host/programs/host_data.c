/* Creates and deletes the data directory and the cluster file of this host. */
#include "host_data.h"

#include <errno.h>
#include <grp.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../backup/backup_plan.h"
#include "../../base/fsdir.h"
#include "../addresses/host_address.h"
#include "../addresses/host_page.h"
#include "../state/host_mount_point.h"

/* ---- the user who runs the node ---- */

static bool has_node_user(const struct host *h)
{
	return !h->foreground && host_has_node(h);
}

static const struct passwd *find_node_user(struct rfs_err *err)
{
	const struct passwd *user =
	        getpwnam(HOST_USER); // NOLINT(concurrency-mt-unsafe): one thread

	if (user == NULL)
		(void)rfs_err_set(err, RFS_ECONFIG,
		                  "the user %s does not exist. To create it: systemd-sysusers",
		                  HOST_USER);
	return user;
}

int host_begin_node_user(const struct host *h, struct rfs_err *err)
{
	const struct passwd *user;

	if (!has_node_user(h))
		return 0;
	user = find_node_user(err);
	if (user == NULL)
		return err->code;
	if (setgroups(0, NULL) != 0 || setegid(user->pw_gid) != 0 || seteuid(user->pw_uid) != 0)
		return host_errno(err, "become the user", HOST_USER);
	return 0;
}

void host_end_node_user(void)
{
	if (seteuid(getuid()) != 0 || setegid(getgid()) != 0)
		abort(); /* a process may always return to its real ids */
}

/* ---- creating ---- */

static int check_absent(const char *path, struct rfs_err *err)
{
	struct stat st;

	if (lstat(path, &st) != 0)
		return 0;
	return rfs_err_set(err, -EEXIST,
	                   "%s already exists, and may belong to another cluster. If you no longer "
	                   "need it, move it away",
	                   path);
}

int host_check_data_dir(const struct host *h, struct rfs_err *err)
{
	static const char *const names[] = {HOST_CLUSTER_FILE, HOST_TLS_DIR, HOST_NODES_DIR,
	                                    HOST_SAVED_DIR, HOST_CONTROL_SOCKET};
	char path[PATH_MAX];

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (check_absent(host_data_path(h, names[i], path), err) != 0)
			return err->code;
	return check_absent(host_config_path(h, HOST_CLUSTER_FILE, path), err);
}

static int give_to_node_user(const struct host *h, struct rfs_err *err)
{
	const struct passwd *user = find_node_user(err);
	struct stat st;
	int rc;

	if (user == NULL)
		return err->code;
	if (lstat(h->data_dir, &st) == 0 && st.st_uid != user->pw_uid &&
	    !host_dir_is_empty(h->data_dir))
		return rfs_err_set(err, -ENOTEMPTY,
		                   "%s is not empty, so raftctl does not make user %s its owner. "
		                   "Choose a new directory with --data-dir DIR",
		                   h->data_dir, HOST_USER);
	if (lchown(h->data_dir, user->pw_uid, user->pw_gid) != 0)
		return host_errno(err, "change the owner of", h->data_dir);
	rc = host_begin_node_user(h, err);
	if (rc == 0 && chmod(h->data_dir, 0750) != 0)
		rc = host_errno(err, "let the user " HOST_USER " enter", h->data_dir);
	host_end_node_user();
	return rc;
}

int host_create_data_dir(struct host *h, struct rfs_err *err)
{
	char parent[PATH_MAX];

	h->created_data_dir |= access(h->data_dir, F_OK) != 0;
	(void)fsdir_parent(h->data_dir, parent);
	if (host_make_dir(parent, err) != 0 || fsdir_make_one(h->data_dir, err) != 0 ||
	    (!h->foreground && host_make_dir(HOST_ETC_DIR, err) != 0))
		return err->code;
	return has_node_user(h) ? give_to_node_user(h, err) : 0;
}

int host_write_cluster_file(const struct host *h, struct rfs_err *err)
{
	char path[PATH_MAX], link[PATH_MAX];
	const struct config_node node = host_get_node(h);
	SCOPED(buf_free) struct buf text = {0};
	int rc;

	(void)host_config_path(h, HOST_CLUSTER_FILE, path);
	if (!h->foreground && symlink(path, host_data_path(h, HOST_CLUSTER_FILE, link)) != 0 &&
	    errno != EEXIST)
		return host_errno(err, "create", link);
	buf_printf(&text,
	           "# Written by raftctl. You may add settings: see cluster.toml(5).\n"
	           "# Do not add other nodes. This host learns them from the cluster.\n"
	           "[cluster]\nname = \"%s\"\ndata_directory = \"%s/" HOST_NODES_DIR "\"\n\n"
	           "[tls]\nmanaged = \"%s/" HOST_TLS_DIR "\"\n",
	           h->cluster, h->data_dir, h->data_dir);
	if (host_has_node(h))
		buf_printf(&text, "\n[[node]]\nid = %" PRIu64 "\nhost = \"%s\"\nport = %u\n", h->id,
		           config_listen_host(&node), config_listen_port(&node));
	if (node.listen_port != 0)
		buf_printf(&text, "advertise = \"%s\"\n", h->address);
	if (h->is_witness)
		buf_printf(&text, "witness = true\n");
	if (h->api_port != 0)
		buf_printf(&text, "api_host = \"%s\"\napi_port = %u\n", config_listen_host(&node),
		           h->api_port);
	if ((rc = host_put_page_settings(h, &text, err)) != 0)
		return rc;
	return host_write_file(path, (const char *)text.data, err);
}

/* ---- deleting ---- */

static int delete_in_data_dir(const struct host *h, const char *name, struct rfs_err *err)
{
	char path[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0 && (rc = fsdir_remove_tree(host_data_path(h, name, path))) != 0)
		(void)rfs_err_set(err, rc, "cannot delete %s: %s", path, rfs_strerror(rc));
	host_end_node_user();
	return rc;
}

static int delete_config_file(const struct host *h, const char *name, struct rfs_err *err)
{
	char path[PATH_MAX];

	if (unlink(host_config_path(h, name, path)) != 0)
		return errno == ENOENT ? 0 : host_errno(err, "delete", path);
	return fsdir_sync_parent(path, err);
}

int host_keep_aside(const struct host *h, const char *name, struct rfs_err *err)
{
	char path[PATH_MAX], kept[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = fsdir_rename_aside(host_data_path(h, name, path), "left", kept, err);
	host_end_node_user();
	return rc == -ENOENT ? 0 : rc;
}

int host_delete_data(const struct host *h, struct rfs_err *err)
{
	static const char *const names[] = {HOST_CLUSTER_FILE,
	                                    HOST_NODES_DIR,
	                                    HOST_SAVED_DIR,
	                                    HOST_CONTROL_SOCKET,
	                                    HOST_NEW_TLS_DIR,
	                                    HOST_REJOIN_MARK,
	                                    HOST_RECORD_FILE HOST_COPY_SUFFIX,
	                                    HOST_CLUSTER_FILE HOST_COPY_SUFFIX,
	                                    BACKUP_PLAN_FILE HOST_COPY_SUFFIX};
	int rc = delete_config_file(h, HOST_CLUSTER_FILE, err);

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && rc == 0; i++)
		rc = delete_in_data_dir(h, names[i], err);
	/* Backwards, because a mount point may be in a directory that was created for an earlier one. */
	for (size_t i = h->n_further + 1; rc == 0 && !h->is_witness && i-- > 0;)
		host_remove_mount_point(h, host_mount_at(h, i));
	return rc;
}

int host_delete_files(const struct host *h, struct rfs_err *err)
{
	if (h->state == HOST_ABANDONED &&
	    (host_keep_aside(h, HOST_NODES_DIR, err) != 0 || host_keep_aside(h, HOST_SAVED_DIR, err) != 0 ||
	     host_keep_aside(h, HOST_TLS_DIR, err) != 0))
		return err->code;
	if (host_delete_data(h, err) != 0 || delete_in_data_dir(h, HOST_TLS_DIR, err) != 0 ||
	    delete_config_file(h, HOST_RECORD_FILE, err) != 0)
		return err->code;
	if (h->created_data_dir)
		(void)rmdir(h->data_dir);
	return 0;
}
