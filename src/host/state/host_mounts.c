/* Lists the mounts of a host, and builds their options. */
#include <string.h>
#include <unistd.h>
#include "host.h"
#include "host_saved_copies.h"

const char *host_mount_at(const struct host *h, size_t i)
{
	if (h->is_witness || i > h->n_further)
		return NULL;
	return i == 0 ? h->mount : h->further[i - 1].path;
}

const char *host_find_mount_around(const struct host *h, const char *path)
{
	const char *mount;

	for (size_t i = 0; (mount = host_mount_at(h, i)) != NULL; i++)
		if (host_is_inside(path, mount))
			break;
	return mount;
}

bool host_has_mount_at(const struct host *h, const char *path)
{
	const char *mount = host_find_mount_around(h, path);

	return mount != NULL && strcmp(mount, path) == 0;
}

const struct further_mount *host_find_further(const struct host *h, const char *path)
{
	for (const struct further_mount *m = h->further; m < h->further + h->n_further; m++)
		if (strcmp(m->path, path) == 0)
			return m;
	return NULL;
}

bool host_get_option(const char *list, const char *name, char value[HOST_GIVEN_BYTES])
{
	bool is_found = false;

	value[0] = '\0';
	for (const char *word = list; *word != '\0'; word += strspn(word, ",")) {
		if (text_has_prefix(word, name)) {
			word += strlen(name);
			(void)snprintf(value, HOST_GIVEN_BYTES, "%.*s", (int)strcspn(word, ","),
			               word);
			is_found = true;
		}
		word += strcspn(word, ",");
	}
	return is_found;
}

/* A host with a node reads from that node in an outage. */
static bool needs_saved_copy(const struct host *h, const char *options)
{
	char value[HOST_GIVEN_BYTES];

	return !host_has_node(h) && !host_get_option(options, "saved=", value) &&
	       host_get_option(options, "read=", value) && strcmp(value, "available") == 0;
}

static void append_option(struct buf *list, const char *option)
{
	if (option[0] != '\0')
		buf_printf(list, "%s%s", list->len > 0 ? "," : "", option);
}

void host_mount_options(const struct host *h, const char *path, char options[HOST_OPTIONS_BYTES])
{
	const struct further_mount *m = host_find_further(h, path);
	char dir[PATH_MAX];
	SCOPED(buf_free) struct buf list = {0};

	if (geteuid() == 0)
		append_option(&list, "allow_other");
	if (m != NULL)
		append_option(&list, m->options);
	if (m != NULL && needs_saved_copy(h, m->options))
		buf_printf(&list, ",saved=%s", host_saved_copy_path(h, path, dir));
	(void)snprintf(options, HOST_OPTIONS_BYTES, "%s",
	               list.len > 0 ? (const char *)list.data : "defaults");
}
