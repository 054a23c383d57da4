/* The record of a host: a JSON file that says how the host was set up, and how far. It is the first
 * file that init and join create, and the last one that leave deletes. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <jansson.h>
#include "host.h"

static const char *const state_names[] = {
        [HOST_UNFINISHED] = "unfinished",
        [HOST_READY] = "ready",
        [HOST_REMOVED] = "removed",
        [HOST_ABANDONED] = "abandoned",
};

static bool get_text(const json_t *record, const char *key, char *to, size_t size)
{
	const char *text = json_string_value(json_object_get(record, key));

	return text != NULL && (size_t)snprintf(to, size, "%s", text) < size;
}

static bool get_state(const json_t *record, enum host_state *state)
{
	const char *text = json_string_value(json_object_get(record, "state"));

	for (size_t i = 0; text != NULL && i < sizeof(state_names) / sizeof(state_names[0]); i++) {
		if (strcmp(text, state_names[i]) == 0) {
			*state = (enum host_state)i;
			return true;
		}
	}
	return false;
}

/* Most records have no list of further mounts. */
static bool get_further_mounts(struct host *h, const json_t *list)
{
	h->n_further = 0;
	if ((list != NULL && !json_is_array(list)) || json_array_size(list) > HOST_FURTHER_MAX)
		return false;
	for (; h->n_further < json_array_size(list); h->n_further++) {
		const json_t *item = json_array_get(list, h->n_further);
		struct further_mount *m = &h->further[h->n_further];

		m->created_dirs = (unsigned)json_integer_value(json_object_get(item, "created_dirs"));
		if (!get_text(item, "path", m->path, sizeof(m->path)) || m->path[0] != '/' ||
		    !get_text(item, "options", m->options, sizeof(m->options)))
			return false;
	}
	return true;
}

static bool parse_record(struct host *h, const json_t *record)
{
	h->id = (raft_id)json_integer_value(json_object_get(record, "id"));
	h->is_witness = json_is_true(json_object_get(record, "witness"));
	h->foreground = json_is_true(json_object_get(record, "foreground"));
	h->created_data_dir = json_is_true(json_object_get(record, "created_data_dir"));
	h->created_mount = json_is_true(json_object_get(record, "created_mount"));
	if (!get_text(record, "first_authority", h->first_authority, sizeof(h->first_authority)))
		h->first_authority[0] = '\0';
	if (!get_text(record, "listen", h->listen, sizeof(h->listen)))
		h->listen[0] = '\0';
	return get_state(record, &h->state) &&
	       get_further_mounts(h, json_object_get(record, "further_mounts")) &&
	       get_text(record, "origin", h->origin, sizeof(h->origin)) &&
	       get_text(record, "data_dir", h->data_dir, sizeof(h->data_dir)) &&
	       get_text(record, "mount", h->mount, sizeof(h->mount)) &&
	       get_text(record, "address", h->address, sizeof(h->address)) &&
	       get_text(record, "name", h->name, sizeof(h->name)) &&
	       get_text(record, "cluster", h->cluster, sizeof(h->cluster));
}

static int read_record(struct host *h, int fd, const char *path, struct rfs_err *err)
{
	struct stat st;
	json_t *record;
	bool is_valid;

	/* Reject another user's file: it names directories that raftctl deletes or mounts on. */
	if (fstat(fd, &st) != 0 || st.st_uid != geteuid())
		return rfs_err_set(err, -EACCES,
		                   "%s belongs to another user. Run the command as that user",
		                   path);
	record = json_loadfd(fd, 0, NULL);
	is_valid = parse_record(h, record);
	json_decref(record);
	return is_valid ? 0 : rfs_err_set(err, RFS_ECORRUPT, "%s is damaged", path);
}

int host_load_file(struct host *h, const char *path, struct rfs_err *err)
{
	int rc, fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		return host_errno(err, "read", path);
	rc = read_record(h, fd, path, err);
	(void)close(fd);
	return rc;
}

int host_load(struct host *h, const char *dir, struct rfs_err *err)
{
	char path[PATH_MAX], real[PATH_MAX];
	int rc;

	(void)snprintf(path, sizeof(path), "%s/" HOST_RECORD_FILE, dir);
	rc = host_load_file(h, path, err);
	/* Reject a copied data directory: the paths in its host.json lead to the original. */
	if (rc == 0 && h->foreground &&
	    (realpath(dir, real) == NULL || strcmp(real, h->data_dir) != 0))
		return rfs_err_set(
		        err, RFS_ECONFIG,
		        "the data directory %s was set up at the path %s, and only works there",
		        dir, h->data_dir);
	return rc;
}

/* Returns NULL if the host has no further mount. */
static json_t *pack_further_mounts(const struct host *h)
{
	json_t *list = h->n_further > 0 ? json_array() : NULL;

	for (const struct further_mount *m = h->further; m < h->further + h->n_further; m++)
		(void)json_array_append_new(list, json_pack("{s:s, s:s, s:i}", "path", m->path,
		                                            "options", m->options, "created_dirs",
		                                            (int)m->created_dirs));
	return list;
}

int host_save(const struct host *h, struct rfs_err *err)
{
	json_t *record = json_pack(
	        "{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:b, s:b, s:b, s:s, s:b, s:s*, s:o*}", "state",
	        state_names[h->state], "origin", h->origin, "data_dir", h->data_dir, "mount",
	        h->mount, "address", h->address, "name", h->name, "cluster", h->cluster, "id",
	        (json_int_t)h->id, "foreground", h->foreground, "created_data_dir",
	        h->created_data_dir, "created_mount", h->created_mount, "first_authority",
	        h->first_authority, "witness", h->is_witness, "listen",
	        h->listen[0] != '\0' ? h->listen : NULL, "further_mounts", pack_further_mounts(h));
	char *text = json_dumps(record, JSON_INDENT(2)), path[PATH_MAX];
	int rc = text != NULL
	                 ? host_write_file(host_config_path(h, HOST_RECORD_FILE, path), text, err)
	                 : rfs_err_set(err, RFS_ECONFIG, "all paths must be UTF-8");

	free(text);
	json_decref(record);
	return rc;
}
