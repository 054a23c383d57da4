/* The options of init and join, and their defaults. */
#include "host_options.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../addresses/host_address.h"
#include "../state/host_offer.h"
#include "../state/host_origin.h"
#include "host_runner.h"

/* These characters need no quotes in the cluster file, in a unit and in mount options. */
#define PATH_PUNCTUATION "/._-+@=~"

static bool is_plain_path(const char *path)
{
	for (const unsigned char *p = (const unsigned char *)path; *p != '\0'; p++)
		if (*p < 0x80 && !isalnum(*p) && strchr(PATH_PUNCTUATION, *p) == NULL)
			return false;
	return text_is_utf8(path, strlen(path));
}

/* Append one name to `dir`, in which "" is the root directory. Returns false if it does not fit. */
static bool append_name(char dir[HOST_DIR_BYTES], const char *name)
{
	char joined[PATH_MAX], real[PATH_MAX], *slash = strrchr(dir, '/');
	const char *result;

	if (strcmp(name, "..") == 0 && slash != NULL)
		*slash = '\0';
	if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
		return true;
	(void)snprintf(joined, sizeof(joined), "%s/%s", dir, name);
	result = realpath(joined, real) != NULL ? real : joined;
	return snprintf(dir, HOST_DIR_BYTES, "%s", strcmp(result, "/") == 0 ? "" : result) <
	       HOST_DIR_BYTES;
}

int host_resolve_dir(const char *option, const char *path, char dir[HOST_DIR_BYTES],
                     struct rfs_err *err)
{
	char absolute[CONFIG_PATH_MAX], *rest;

	if (config_absolute(path, absolute, err) != 0)
		return err->code;
	dir[0] = '\0';
	for (char *name = strtok_r(absolute, "/", &rest); name != NULL;
	     name = strtok_r(NULL, "/", &rest))
		if (!append_name(dir, name))
			return rfs_err_set(err, RFS_ECONFIG, "%s: the path is too long", option);
	if (path[0] == '\0' || dir[0] == '\0')
		return rfs_err_set(err, RFS_ECONFIG, "%s needs a directory other than /", option);
	if (!is_plain_path(dir))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "%s %s: the path may only contain letters, digits and %s",
		                   option, dir, PATH_PUNCTUATION);
	return 0;
}

bool host_overlaps_own_files(const struct host *h, const char *mount)
{
	static const char *const own[] = {HOST_TLS_DIR, HOST_NODES_DIR, HOST_SAVED_DIR};
	char path[PATH_MAX];
	/* With services, the node's user could replace a mount point in the data directory. */
	bool overlap = host_is_inside(h->data_dir, mount) ||
	               (!h->foreground &&
	                (host_is_inside(mount, h->data_dir) || host_is_inside(HOST_ETC_DIR, mount)));

	for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
		overlap |= host_is_inside(mount, host_data_path(h, own[i], path));
	return overlap;
}

static int parse_dirs(struct host *h, struct rfs_err *err)
{
	const char *data_dir = h->choices.data_dir, *mount = h->choices.mount;

	if (host_resolve_dir("--data-dir", data_dir != NULL ? data_dir : HOST_DEFAULT_DATA_DIR,
	                     h->data_dir, err) != 0 ||
	    host_resolve_dir("--mount", mount != NULL ? mount : HOST_DEFAULT_MOUNT, h->mount,
	                     err) != 0)
		return err->code;
	if (host_overlaps_own_files(h, h->mount) ||
	    (!h->foreground && host_is_inside(HOST_ETC_DIR, h->data_dir)))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--data-dir %s, --mount %s and %s must not contain each other",
		                   h->data_dir, h->mount, HOST_ETC_DIR);
	return 0;
}

static int parse_name(struct host *h, struct rfs_err *err)
{
	const char *name = h->choices.name;
	char hostname[HOST_NAME_MAX + 1] = "";

	if (name == NULL) {
		(void)gethostname(hostname, sizeof(hostname));
		hostname[CERT_WORD_MAX] = '\0';
		name = cert_word_ok(hostname) ? hostname : "host";
	}
	if (!cert_word_ok(name))
		return rfs_err_set(err, RFS_ECONFIG,
		                   "--name %s: use 1 to %u letters, digits, '.', '_' and '-'", name,
		                   CERT_WORD_MAX);
	memcpy(h->name, name, strlen(name) + 1);
	return 0;
}

int host_parse_options(struct host *h, struct rfs_err *err)
{
	struct config_node node = host_get_node(h);

	h->foreground = h->choices.foreground;
	h->is_mount_only = h->choices.mount_only;
	h->runner = h->foreground ? host_children : host_services;
	if (host_parse_number("--id", h->choices.id, 1, INT32_MAX, &h->id, err) != 0 ||
	    host_apply_address_options(h, &node, err) != 0)
		return err->code;
	host_set_node(h, &node);
	return parse_name(h, err) != 0 ? err->code : parse_dirs(h, err);
}

static const char *listen_address_of(const struct host *h)
{
	return h->listen[0] != '\0' ? h->listen : h->address;
}

/* Returns the option that contradicts the record, or NULL. */
static const char *find_other_option(const struct host *h, const struct host *saved)
{
	if (h->choices.data_dir != NULL && strcmp(h->data_dir, saved->data_dir) != 0)
		return "--data-dir";
	if (h->choices.mount != NULL && strcmp(h->mount, saved->mount) != 0)
		return "--mount";
	if (h->choices.advertise != NULL && host_has_node(h) &&
	    strcmp(h->address, saved->address) != 0)
		return "--advertise";
	if (h->choices.listen != NULL &&
	    strcmp(listen_address_of(h), listen_address_of(saved)) != 0)
		return "--listen";
	if (h->id != 0 && h->id != saved->id)
		return "--id";
	if (h->is_mount_only == host_has_node(saved))
		return "--mount-only";
	if (h->choices.cluster != NULL && strcmp(h->cluster, saved->cluster) != 0)
		return "--cluster-name";
	return NULL;
}

/* Whether the command repeats the one that has set up the host. A container may later be started
 * without --restore, or with the address of another node. */
static bool is_same_command(const struct host *h, const struct host *saved)
{
	const bool joins = host_origin_of(h).kind == ORIGIN_JOIN;

	if (h->foreground && saved->state == HOST_READY && h->choices.backup == NULL)
		return joins == (host_origin_of(saved).kind == ORIGIN_JOIN);
	return strcmp(h->origin, saved->origin) == 0;
}

int host_compare_options(const struct host *h, const struct host *saved, struct rfs_err *err)
{
	const char *option = find_other_option(h, saved);
	const bool is_listen = option != NULL && strcmp(option, "--listen") == 0;
	const bool is_advertise = option != NULL && strcmp(option, "--advertise") == 0;

	if (option == NULL && is_same_command(h, saved))
		return 0;
	if ((is_listen || is_advertise) && host_has_node(saved) && saved->state == HOST_READY) {
		(void)rfs_err_set(err, RFS_ECONFIG,
		                  "this host already has a node of cluster %s, at %s. Omit %s, or "
		                  "first run:",
		                  saved->cluster,
		                  is_listen ? listen_address_of(saved) : saved->address, option);
		return host_offer(h,
		                  SHELL_LINE("raftctl", "move", option,
		                             is_listen ? listen_address_of(h) : h->address,
		                             "--data-dir", saved->data_dir),
		                  err);
	}
	(void)rfs_err_set(err, RFS_ECONFIG,
	                  "this host already belongs to cluster %s: '%s' has set it up%s%s. To "
	                  "start over, first run:",
	                  saved->cluster, host_origin_command(saved).text,
	                  option != NULL ? " with another value for " : "",
	                  option != NULL ? option : "");
	return host_offer_leave(h, saved, NULL, err);
}
