/* Checks $TZ; see tzset(3). */
#include "time_zone.h"

#include <fnmatch.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include "files.h"
#include "mem.h"

static bool is_zone_file(const char *zone)
{
	const char *dir = getenv("TZDIR"); /* NOLINT(concurrency-mt-unsafe): no thread runs yet */
	char *path =
	        zone[0] == '/'
	                ? mem_strdup(zone)
	                : mem_printf("%s/%s",
	                             dir != NULL && dir[0] != '\0' ? dir : "/usr/share/zoneinfo",
	                             zone);
	char magic[sizeof("TZif")];

	(void)files_read_start(path, magic, sizeof(magic));
	free(path);
	return strcmp(magic, "TZif") == 0;
}

int time_zone_check(struct rfs_err *err)
{
	static const char rule[] = "@([a-zA-Z][a-zA-Z]+([a-zA-Z])|<*>)?([+-])[0-9]*";
	static const char always_right[] = "?(?(Etc/)@(UTC|GMT)|/etc/localtime)";
	const char *zone = getenv("TZ"); /* NOLINT(concurrency-mt-unsafe): no thread runs yet */

	if (zone == NULL)
		return 0;
	zone += zone[0] == ':';
	if (fnmatch(always_right, zone, FNM_EXTMATCH) == 0 ||
	    fnmatch(rule, zone, FNM_EXTMATCH) == 0 || is_zone_file(zone))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG,
	                   "TZ=%s: unknown time zone. Write a name such as Europe/Berlin, and "
	                   "install the package tzdata",
	                   zone);
}
