/* Reads the size of the memory and the limits of the cgroups. */
#include "host_memory.h"

#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/mem.h"
#include "../base/minmax.h"
#include "../config/page_address.h"

#define NODES_PART 4u /* all nodes of a host together may use 1/4 of its memory */

/* Read a memory limit from the file `name` of a cgroup. Returns UINT64_MAX (no limit) if the file is missing or says
 * "max". */
static uint64_t read_limit(const char *top, const char *cgroup, const char *name)
{
	char *path = mem_printf("%s%s/%s", top, cgroup, name), text[32], *end;
	uint64_t limit;

	(void)files_read_start(path, text, sizeof(text));
	free(path);
	limit = strtoull(text, &end, 10);
	return end != text ? limit : UINT64_MAX;
}

/* Returns the number that follows `label` in a file, multiplied by `unit`. Returns UINT64_MAX if there is none. */
static uint64_t read_labelled(const char *root, const char *file, const char *label, uint64_t unit)
{
	char *path = mem_printf("%s%s", root, file), text[4096];
	const char *found;
	uint64_t n;

	(void)files_read_start(path, text, sizeof(text));
	free(path);
	found = strstr(text, label);
	n = found != NULL ? strtoull(found + strlen(label), NULL, 10) : 0;
	return n == 0 || ckd_mul(&n, n, unit) ? UINT64_MAX : n;
}

/* Returns the memory limit that is imposed from outside a container. LXC sets the limit on a parent cgroup, which the
 * container cannot see. lxcfs shows that limit in /proc/meminfo, but not in sysinfo(2). With cgroup v1, the kernel also
 * shows it in memory.stat. */
static uint64_t limit_from_outside(const char *root)
{
	return min_u64(read_labelled(root, "/proc/meminfo", "MemTotal:", 1024),
	               read_labelled(root, "/sys/fs/cgroup/memory/memory.stat",
	                             "hierarchical_memory_limit ", 1));
}

/* Returns the lowest limit in the files called `name` of the cgroup `path` and of its ancestors. In a container, `path`
 * may be the path on the host, while the container's own cgroup is mounted at `mount`. Then only that top directory has
 * the file. */
static uint64_t lowest_limit(const char *root, const char *mount, const char *path,
                             const char *name)
{
	char *top = mem_printf("%s%s", root, mount), *cgroup = mem_printf("%s", path), *slash;
	uint64_t limit = read_limit(top, cgroup, name);

	while ((slash = strrchr(cgroup, '/')) != NULL) {
		*slash = '\0';
		limit = min_u64(limit, read_limit(top, cgroup, name));
	}
	free(cgroup);
	free(top);
	return limit;
}

/* A line of /proc/self/cgroup is ID:CONTROLLERS:PATH. With cgroup v2, CONTROLLERS is empty. */
static uint64_t limit_of_line(const char *root, const char *line)
{
	const char *rest = strchr(line, ':');

	if (rest != NULL && strncmp(rest, "::", 2) == 0)
		return min_u64(lowest_limit(root, "/sys/fs/cgroup", rest + 2, "memory.max"),
		               lowest_limit(root, "/sys/fs/cgroup", rest + 2, "memory.high"));
	if (rest != NULL && strncmp(rest, ":memory:", 8) == 0)
		return lowest_limit(root, "/sys/fs/cgroup/memory", rest + 8,
		                    "memory.limit_in_bytes");
	return UINT64_MAX;
}

uint64_t host_memory_cgroup_limit(const char *root)
{
	char *path = mem_printf("%s/proc/self/cgroup", root), text[8192], *rest = text;
	uint64_t limit = limit_from_outside(root);

	(void)files_read_start(path, text, sizeof(text));
	free(path);
	while (rest != NULL)
		limit = min_u64(limit, limit_of_line(root, strsep(&rest, "\n")));
	return limit;
}

uint64_t host_memory_share(uint64_t bytes, const struct config *c, const struct config_node *self)
{
	uint64_t nodes = 1;

	for (const struct config_node *n = c->nodes; n < c->nodes + c->n_nodes; n++)
		nodes += n->id != self->id && !n->is_witness &&
		         (strcmp(n->host, self->host) == 0 || config_host_is_loopback(n->host));
	return bytes / NODES_PART / nodes;
}

uint64_t host_memory_for_node(const struct config *c, const struct config_node *self)
{
	const long pages = sysconf(_SC_PHYS_PAGES), page_bytes = sysconf(_SC_PAGESIZE);
	const uint64_t bytes = pages > 0 ? (uint64_t)pages * (uint64_t)page_bytes : 0;

	return host_memory_share(min_u64(bytes, host_memory_cgroup_limit("")), c, self);
}
