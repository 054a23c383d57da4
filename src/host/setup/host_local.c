/* Implements struct host_machine with the real clock, connections and files. */
#include "host_local.h"

#include <string.h>
#include <unistd.h>
#include "../../base/check.h"
#include "../../base/fsdir.h"
#include "../../base/network/listen.h"
#include "../../client/uv/enroll.h"
#include "../../datadir/former_data.h"
#include "../../datadir/learner_mark.h"
#include "../../datadir/split_files.h"
#include "../../tls/host_files.h"
#include "../backups/host_backup_files.h"
#include "../programs/host_data.h"
#include "../state/host_mount_point.h"
#include "../state/host_offer.h"
#include "host_keys.h"

/* ---- the clock, and connections ---- */

static struct cluster *get_clock(const struct host *)
{
	static struct connection *closed;

	if (closed == NULL)
		closed = connection_new(0, NULL);
	return &closed->cluster;
}

static struct cluster *open_connection(const struct host *h, struct rfs_err *err)
{
	char file[PATH_MAX];
	const struct connection_target to = {.file = host_config_path(h, HOST_CLUSTER_FILE, file)};
	struct connection *c = connection_new(h->timeout_ms, h->dialog);

	if (connection_open(c, &to, err) == 0)
		return &c->cluster;
	connection_free(c);
	return NULL;
}

static void close_connection(struct cluster *c)
{
	connection_free(connection_of(c));
}

/* ---- examining ---- */

static bool has_file(const struct host *h, const char *name)
{
	char path[PATH_MAX];

	return access(host_data_path(h, name, path), F_OK) == 0;
}

static bool has_item(const struct host *h, enum host_item item)
{
	char path[PATH_MAX];

	switch (item) {
	case ITEM_CLUSTER_FILE:
		return access(host_config_path(h, HOST_CLUSTER_FILE, path), F_OK) == 0;
	case ITEM_REVOCATION: return has_file(h, HOST_TLS_DIR "/" HOST_REVOKED_FILE);
	case ITEM_NEW_KEYS: return has_file(h, HOST_NEW_TLS_DIR);
	case ITEM_NEW_CERT: return has_file(h, HOST_NEW_TLS_DIR "/" HOST_CERT_FILE);
	case ITEM_RESTORED_KEYS: return host_keys_find_restore(h) != 0;
	case ITEM_NODE_DIR: return access(host_node_path(h, path), F_OK) == 0;
	case ITEM_EMPTY_LOG: return former_data_is_empty(host_node_path(h, path));
	case ITEM_ONLY_COPY: return host_may_have_only_copy(host_node_path(h, path));
	case ITEM_LEARNER_MARK: return learner_mark_exists(host_node_path(h, path));
	case ITEM_REJOIN_MARK: break;
	}
	return has_file(h, HOST_REJOIN_MARK);
}

static struct config cluster_file; /* too large for the stack */

static int load_cluster_file(const struct host *h, struct rfs_err *err)
{
	char path[PATH_MAX];

	return config_load(&cluster_file, host_config_path(h, HOST_CLUSTER_FILE, path), err);
}

static struct datadir_lock_state probe_node(const struct host *h)
{
	struct datadir_lock_state lock = {0};
	char dir[PATH_MAX];

	(void)datadir_probe_lock(host_node_path(h, dir), &lock);
	return lock;
}

static struct fence_facts read_fence(const struct host *h)
{
	char dir[PATH_MAX];

	return fence_facts_read(host_node_path(h, dir));
}

static bool has_mount(const char *path, bool must_be_fresh)
{
	return must_be_fresh ? host_mount_is_fresh(path) : host_probe_mount(path) == 0;
}

/* ---- the node's data ---- */

static int set_rejoin_mark(const struct host *h, bool is_set, struct rfs_err *err)
{
	char mark[PATH_MAX];

	(void)host_data_path(h, HOST_REJOIN_MARK, mark);
	if (is_set)
		return fsdir_make(mark, err);
	return rmdir(mark) == 0 ? 0 : host_errno(err, "delete", mark);
}

static int set_mark(const struct host *h, enum host_item mark, bool is_set, struct rfs_err *err)
{
	char dir[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	rfs_check(mark == ITEM_LEARNER_MARK || mark == ITEM_REJOIN_MARK);
	if (rc == 0 && mark == ITEM_LEARNER_MARK)
		rc = learner_mark_set(host_node_path(h, dir), is_set, err);
	else if (rc == 0)
		rc = set_rejoin_mark(h, is_set, err);
	host_end_node_user();
	return rc;
}

static int set_damaged_data_aside(const struct host *h, struct rfs_err *err)
{
	char dir[PATH_MAX], kept[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = datadir_set_aside(host_node_path(h, dir), kept, err);
	host_end_node_user();
	if (rc == 0)
		dialog_report(h->dialog, "kept the old data as %s; %s", kept,
		              host_may_have_only_copy(kept)
		                      ? "it may have changes that no other node has"
		                      : "delete it when the node is a voter again");
	return rc == -ENOENT ? 0 : rc;
}

static int note_restore(const struct host *h, struct rfs_err *err)
{
	const uint64_t index = host_keys_find_restore(h);
	char path[PATH_MAX];
	int rc;

	if (index == 0)
		return 0;
	rc = host_begin_node_user(h, err);
	if (rc == 0)
		rc = host_write_file(host_data_path(h, HOST_NODES_DIR "/" HOST_RESTORED_FILE, path),
		                     shell_number(index).text, err);
	host_end_node_user();
	return rc;
}

/* Move the directory with the node's data aside, and create an empty one. The old directory also holds the report of
 * this host's daily backups. That report is still valid, so copy it into the new directory. */
static int set_left_data_aside(const struct host *h, struct rfs_err *err)
{
	struct wire_backup_report report;
	char dir[PATH_MAX];
	int rc;

	host_backups_read_report(h, &report);
	if (note_restore(h, err) != 0 || host_keep_aside(h, HOST_NODES_DIR, err) != 0)
		return err->code;
	dialog_report(h->dialog,
	              "kept the old data in %s/*.left-*. It contains all secrets, so delete it "
	              "once its changes are merged and %s",
	              h->data_dir,
	              host_keys_find_restore(h) != 0
	                      ? "'raftctl doctor' on this host no longer warns"
	                      : "'raftctl split' lists nothing");
	rc = host_begin_node_user(h, err);
	if (rc == 0)
		rc = fsdir_make(host_data_path(h, HOST_NODES_DIR, dir), err);
	host_end_node_user();
	return rc != 0 ? rc : host_backups_write_report(h, &report, NULL, err);
}

static int ask_to_yield(const struct host *h, const char *contact, struct rfs_err *err)
{
	char dir[PATH_MAX];
	int rc = host_begin_node_user(h, err);

	if (rc == 0)
		rc = split_files_ask_to_yield(host_node_path(h, dir), contact, err);
	host_end_node_user();
	return rc;
}

/* ---- keys ---- */

static int return_certificate(const struct host *h, bool is_new, struct rfs_err *err)
{
	struct config *cfg = &cluster_file;
	char dir[PATH_MAX];

	if (load_cluster_file(h, err) != 0)
		return err->code;
	if (is_new) {
		cfg->n_nodes = cfg->n_contacts = 0; /* they are those of the old site */
		if (config_absolute(host_data_path(h, HOST_NEW_TLS_DIR, dir), cfg->tls.managed,
		                    err) != 0 ||
		    config_tls_load_managed(cfg, err) != 0)
			return err->code;
	}
	return enroll_leave(cfg, h->timeout_ms, err);
}

const struct host_machine host_local = {
        .clock = get_clock,
        .connect = open_connection,
        .disconnect = close_connection,
        .has = has_item,
        .check_cluster_file = load_cluster_file,
        .probe_node = probe_node,
        .read_fence = read_fence,
        .has_mount = has_mount,
        .probe_address = listen_probe,
        .save = host_save,
        .set_mark = set_mark,
        .set_damaged_data_aside = set_damaged_data_aside,
        .set_left_data_aside = set_left_data_aside,
        .ask_to_yield = ask_to_yield,
        .enroll_again = host_keys_enroll,
        .replace_keys = host_keys_replace,
        .adopt_identity = host_keys_adopt_identity,
        .return_certificate = return_certificate,
};
