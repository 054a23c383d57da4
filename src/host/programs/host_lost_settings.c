/* Keeps copies of a host's settings in its data directory, and reconstructs the identity of a host that has lost its
 * settings. */
#include "host_lost_settings.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../../backup/backup_plan.h"
#include "../../base/shell_line.h"
#include "../../tls/host_files.h"
#include "../../tls/issue.h"
#include "host_options.h"

#define FILE_BYTES_MAX (1u << 20)
#define MOUNT_UNITS    HOST_UNITS_DIR "/" HOST_MOUNT_UNIT

static const char *const settings[] = {HOST_RECORD_FILE, HOST_CLUSTER_FILE, BACKUP_PLAN_FILE};

/* ---- the copies ---- */

static char *copy_path(const struct host *h, const char *name, char path[PATH_MAX])
{
	(void)snprintf(path, PATH_MAX, "%s/%s" HOST_COPY_SUFFIX, h->data_dir, name);
	return path;
}

/* Returns the contents of the file, which the caller frees, or NULL. The file is only trusted if it belongs to the user
 * of this process, because the node's user can also create files in the data directory. */
static char *read_own_file(const char *path)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct buf text = {0};
	struct stat st;

	if (fd < 0)
		return NULL;
	if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == geteuid() &&
	    st.st_size > 0 && st.st_size < FILE_BYTES_MAX &&
	    read(fd, buf_reserve(&text, (size_t)st.st_size + 1), (size_t)st.st_size) == st.st_size)
		text.data[st.st_size] = '\0';
	else
		buf_free(&text);
	(void)close(fd);
	return (char *)text.data;
}

void host_copy_settings(const struct host *h)
{
	char path[PATH_MAX];

	for (size_t i = 0; h->state == HOST_READY && i < sizeof(settings) / sizeof(settings[0]);
	     i++) {
		char *text = read_own_file(host_config_path(h, settings[i], path));
		char *copy = read_own_file(copy_path(h, settings[i], path));
		struct rfs_err ignored = {0};

		if (text != NULL && (copy == NULL || strcmp(text, copy) != 0))
			(void)host_write_file(path, text, &ignored);
		free(text);
		free(copy);
	}
}

int host_put_copy_back(const struct host *h, const char *name, struct rfs_err *err)
{
	char path[PATH_MAX], copy[PATH_MAX], *text;
	int rc;

	if (access(host_config_path(h, name, path), F_OK) == 0)
		return 0;
	text = read_own_file(copy_path(h, name, copy));
	if (text == NULL)
		return -ENOENT;
	rc = host_write_file(path, text, err);
	if (rc == 0)
		dialog_report(h->dialog, "restored %s from its copy", path);
	free(text);
	return rc;
}

/* ---- recovering settings from the systemd units ---- */

/* Decode the mount point from a unit's name, as the inverse of host_name_unit(). `name` has the form
 * "INSTANCE.service.d/FILE". */
static void unescape_mount(const char *name, char mount[HOST_DIR_BYTES])
{
	const char *end = strstr(name, ".service.d/");
	size_t n = 0;

	mount[n++] = '/';
	for (; name < end && n + 1 < HOST_DIR_BYTES; name++) {
		if (*name == '\\' && end - name > 3) {
			mount[n++] = (char)strtol((char[]){name[2], name[3], '\0'}, NULL, 16);
			name += 3;
		} else {
			mount[n++] = (char)(*name == '-' ? '/' : *name);
		}
	}
	mount[n] = '\0';
}

/* Take a mount from the drop-in file `path` of its unit. Returns true for the main mount, which also sets the data
 * directory. */
static bool read_drop_in(struct host *h, const char *path)
{
	static const char key[] = "\nRequiresMountsFor=";
	char *text = read_own_file(path);
	const char *dir = text != NULL ? strstr(text, key) : NULL;
	const char *options = dir != NULL ? strstr(text, HOST_FURTHER_MARK) : NULL;
	const bool is_main = dir != NULL && options == NULL;

	if (is_main) {
		dir += strlen(key);
		(void)snprintf(h->data_dir, sizeof(h->data_dir), "%.*s", (int)strcspn(dir, "\n"),
		               dir);
		unescape_mount(path + strlen(MOUNT_UNITS), h->mount);
	} else if (options != NULL && h->n_further < HOST_FURTHER_MAX) {
		struct further_mount *m = &h->further[h->n_further++];

		options += strlen(HOST_FURTHER_MARK);
		(void)snprintf(m->options, sizeof(m->options), "%.*s", (int)strcspn(options, "\n"),
		               options);
		unescape_mount(path + strlen(MOUNT_UNITS), m->path);
	}
	free(text);
	return is_main;
}

/* Set the mounts and the data directory from the units. Returns false if the main mount has none. */
static bool read_mount_units(struct host *h)
{
	glob_t found = {0};
	bool has_main = false;

	// NOLINTNEXTLINE(concurrency-mt-unsafe): one thread
	if (glob(MOUNT_UNITS "*.service.d/" HOST_DROP_IN, 0, NULL, &found) == 0)
		for (size_t i = 0; i < found.gl_pathc; i++)
			has_main |= read_drop_in(h, found.gl_pathv[i]);
	globfree(&found);
	return has_main;
}

/* ---- reconstructing the host's identity ---- */

static bool read_identity(struct host *h, const struct cert_name *cert)
{
	char dir[PATH_MAX];
	struct rfs_err ignored = {0};
	struct config_node at;
	struct roster r;
	const struct roster_host *own;
	bool is_known;

	if (host_files_read_roster(host_data_path(h, HOST_TLS_DIR, dir), &r, &ignored) != 0)
		return false;
	h->id = cert->role == CERT_NODE ? cert->node_id : 0;
	h->is_witness = cert->is_witness;
	own = h->id != 0 ? roster_find_node(&r, h->id) : NULL;
	(void)snprintf(h->cluster, sizeof(h->cluster), "%s", cert->cluster);
	(void)snprintf(h->name, sizeof(h->name), "%s", own != NULL ? own->name : cert->name);
	(void)snprintf(h->address, sizeof(h->address), "%s", own != NULL ? own->address : "");
	(void)snprintf(h->origin, sizeof(h->origin), "init");
	for (size_t i = 0; h->id != 1 && i < r.n_hosts; i++)
		if (r.hosts[i].role == CERT_NODE && &r.hosts[i] != own)
			(void)snprintf(h->origin, sizeof(h->origin), "join %s", r.hosts[i].address);
	is_known = h->id == 0 || config_parse_endpoint(h->address, at.host, &at.port) == 0;
	roster_free(&r);
	return is_known;
}

/* Whether the cluster file in the data directory is a symbolic link. Only a host that ran under systemd has such a
 * link, which points into /etc. */
static bool has_link_to_etc(const struct host *h)
{
	char path[PATH_MAX];
	struct stat st;

	return lstat(host_data_path(h, HOST_CLUSTER_FILE, path), &st) == 0 && S_ISLNK(st.st_mode);
}

static enum host_loss recall_host(struct host *h, const char *dir, const struct cert_name *cert)
{
	struct host known = *h;
	struct rfs_err ignored = {0};
	char path[PATH_MAX];
	int rc = host_load(&known, HOST_ETC_DIR, &ignored);

	if (rc != 0 || strcmp(known.data_dir, dir) != 0)
		rc = rc == 0 || rc == -ENOENT || !has_link_to_etc(h)
		             ? host_load(&known, dir, &ignored)
		             : rc;
	if (rc != -ENOENT && (rc != 0 || known.state != HOST_READY ||
	                      access(host_config_path(&known, HOST_CLUSTER_FILE, path), F_OK) == 0))
		return HOST_LOST_NOTHING;
	if (rc == 0 ||
	    (host_load_file(&known, copy_path(h, HOST_RECORD_FILE, path), &ignored) == 0 &&
	     strcmp(known.data_dir, dir) == 0 && strcmp(known.cluster, cert->cluster) == 0 &&
	     known.id == (cert->role == CERT_NODE ? cert->node_id : 0))) {
		*h = known;
		return HOST_LOST_FILES;
	}
	h->state = HOST_READY;
	h->foreground = h->foreground && !has_link_to_etc(h);
	return read_identity(h, cert) ? HOST_LOST_ALL : HOST_LOST_NOTHING;
}

enum host_loss host_find_loss(struct host *h, const char *data_dir)
{
	struct host unit = {.data_dir = HOST_DEFAULT_DATA_DIR};
	struct host found = {.choices = h->choices,
	                     .dialog = h->dialog,
	                     .caller = h->caller,
	                     .timeout_ms = h->timeout_ms,
	                     .machine = h->machine,
	                     .mount = HOST_DEFAULT_MOUNT,
	                     .foreground = true};
	const bool has_unit = read_mount_units(&unit);
	char dir[HOST_DIR_BYTES], path[PATH_MAX];
	struct rfs_err ignored = {0};
	struct issue_facts cert;
	enum host_loss loss;

	if (host_resolve_dir("", data_dir != NULL ? data_dir : unit.data_dir, dir, &ignored) != 0)
		return HOST_LOST_NOTHING;
	memcpy(found.data_dir, dir, sizeof(dir));
	if (has_unit && strcmp(unit.data_dir, dir) == 0) {
		memcpy(found.mount, unit.mount, sizeof(unit.mount));
		memcpy(found.further, unit.further, sizeof(unit.further));
		found.n_further = unit.n_further;
		found.foreground = false;
	}
	if (access(host_data_path(&found, HOST_TLS_DIR "/" HOST_KEY_FILE, path), F_OK) != 0 ||
	    issue_show(host_data_path(&found, HOST_TLS_DIR "/" HOST_CERT_FILE, path), &cert,
	               &ignored) != 0 ||
	    !cert.named)
		return HOST_LOST_NOTHING;
	loss = recall_host(&found, dir, &cert.name);
	if (loss != HOST_LOST_NOTHING)
		*h = found;
	return loss;
}

int host_check_no_loss(const char *data_dir, struct rfs_err *err)
{
	struct host h = {0};

	if (host_find_loss(&h, data_dir) == HOST_LOST_NOTHING)
		return 0;
	(void)rfs_err_set(
	        err, -EEXIST,
	        "%s belongs to the host %s of cluster %s, which has lost its settings. To restore "
	        "them, run",
	        h.data_dir, h.name, h.cluster);
	rfs_err_add_remedy(err,
	                   SHELL_LINE("raftctl", "reconfigure", "--data-dir", h.data_dir).text);
	return -EEXIST;
}
