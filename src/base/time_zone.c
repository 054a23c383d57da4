/* Checks whether $TZ names a time zone that the C library knows; see tzset(3). */
#include "time_zone.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include "mem.h"

#define NAME_BYTES 64

static char unknown_name[NAME_BYTES]; /* the value of $TZ if that zone is unknown; otherwise "" */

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
	/* Do not use base/files.c here: it calls log.c, which calls this file, so the dependencies would form a
	 * cycle. */
	FILE *f = fopen(path, "re");

	free(path);
	if (f == NULL)
		return false;
	magic[fread(magic, 1, sizeof(magic) - 1, f)] = '\0';
	(void)fclose(f);
	return strcmp(magic, "TZif") == 0;
}

static bool is_known_zone(const char *zone)
{
	static const char rule[] = "@([a-zA-Z][a-zA-Z]+([a-zA-Z])|<*>)?([+-])[0-9]*";
	static const char always_right[] = "?(?(Etc/)@(UTC|GMT)|/etc/localtime)";

	return fnmatch(always_right, zone, FNM_EXTMATCH) == 0 ||
	       fnmatch(rule, zone, FNM_EXTMATCH) == 0 || is_zone_file(zone);
}

void time_zone_init(void)
{
	const char *zone = getenv("TZ"); /* NOLINT(concurrency-mt-unsafe): no thread runs yet */

	unknown_name[0] = '\0';
	if (zone == NULL)
		return;
	zone += zone[0] == ':';
	if (is_known_zone(zone))
		return;
	(void)snprintf(unknown_name, sizeof(unknown_name), "%s", zone);
	/* Make the C library fall back to UTC now, so that it stays with UTC even if the zone is installed later. */
	tzset();
}

const char *time_zone_unknown_name(void)
{
	return unknown_name[0] != '\0' ? unknown_name : NULL;
}

const char *time_zone_suffix(void)
{
	return unknown_name[0] != '\0' ? "Z" : "";
}

const char *time_zone_take_warning(void)
{
	static char warning[NAME_BYTES + 160];

	if (unknown_name[0] == '\0' || warning[0] != '\0')
		return NULL;
	(void)snprintf(warning, sizeof(warning),
	               "TZ=%s: unknown time zone, so all times are in UTC. Use a name such as "
	               "Europe/Berlin, and install the package tzdata",
	               unknown_name);
	return warning;
}
