/* Names, lists and deletes the files in a directory of daily backups. */
#include "backup_dir.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>
#include "../base/clock.h"
#include "../base/mem.h"
#include "../base/text.h"
#include "../datadir/backup_report.h"

#define DATE_FORMAT "%Y%m%dT%H%M%SZ-"
#define DATE_SHAPE  "00000000T000000Z-"
#define NO_MAJORITY ".no-majority"
#define BACKUP      ".backup"
#define ENCRYPTED   ".age"

/* ---- names ---- */

void backup_name_format(struct backup_name *name, const char *maker, uint64_t date_s)
{
	const time_t date = (time_t)date_s;
	struct tm tm;
	size_t n = strftime(name->text, sizeof(name->text), DATE_FORMAT, gmtime_r(&date, &tm));

	(void)snprintf(name->text + n, sizeof(name->text) - n, "%s%s" BACKUP "%s", maker,
	               name->without_majority ? NO_MAJORITY : "",
	               name->is_encrypted ? ENCRYPTED : "");
}

/* If *text begins with `prefix`, advance *text past the prefix, and return true. */
static bool skip_prefix(const char **text, const char *prefix)
{
	const bool has_it = text_has_prefix(*text, prefix);

	*text += has_it ? strlen(prefix) : 0;
	return has_it;
}

bool backup_name_parse(const char *text, struct backup_name *name, char maker[NAME_MAX + 1])
{
	const char *end = NULL, *rest;

	(void)snprintf(name->text, sizeof(name->text), "%s", text);
	for (const char *shape = DATE_SHAPE; *shape != '\0'; shape++, text++)
		if (*shape == '0' ? *text < '0' || *text > '9' : *text != *shape)
			return false;
	for (const char *at = text; (at = strstr(at, BACKUP)) != NULL; at++)
		end = at;
	if (end == NULL)
		return false;
	rest = end + strlen(BACKUP);
	name->is_encrypted = skip_prefix(&rest, ENCRYPTED);
	name->is_partial = skip_prefix(&rest, BACKUP_PARTIAL);
	name->without_majority = strstr(text, NO_MAJORITY BACKUP) != NULL;
	end -= name->without_majority ? strlen(NO_MAJORITY) : 0;
	(void)snprintf(maker, NAME_MAX + 1, "%.*s", (int)(end - text), text);
	return name->is_partial || rest[0] == '\0';
}

static bool parse_name(const char *text, const char *maker, struct backup_name *name)
{
	char found[NAME_MAX + 1];

	return backup_name_parse(text, name, found) && (maker == NULL || strcmp(found, maker) == 0);
}

const char *backup_name_end_pattern(bool without_majority)
{
	return without_majority ? NO_MAJORITY BACKUP "*" : BACKUP "*";
}

bool backup_name_is_of(const struct backup_name *name, const char *maker)
{
	struct backup_name parsed = {0};

	return parse_name(name->text, maker, &parsed);
}

bool backup_names_share_cluster(const struct backup_name *a, const struct backup_name *b)
{
	const char *of_a = a->text + strlen(DATE_SHAPE), *of_b = b->text + strlen(DATE_SHAPE);
	const char *id_a = strchrnul(a->text, '~'), *id_b = strchrnul(b->text, '~');
	const size_t n = strcspn(of_a, "@");

	return n == strcspn(of_b, "@") && memcmp(of_a, of_b, n) == 0 &&
	       strncmp(id_a, id_b, strcspn(id_a, ".") + 1) == 0;
}

int backup_name_compare_dates(const void *a, const void *b)
{
	const struct backup_name *x = a, *y = b;

	return x->is_future != y->is_future ? x->is_future - y->is_future
	                                    : strcmp(y->text, x->text);
}

void backup_dir_read_index(const char *dir, struct backup_name *name)
{
	char *path = mem_printf("%s/%s", dir, name->text), text[BACKUP_INDEX_BYTES] = "";

	name->has_index = getxattr(path, BACKUP_INDEX_XATTR, text, sizeof(text) - 1) > 0 &&
	                  text_to_number(text, &name->index);
	free(path);
}

/* ---- listing ---- */

static void add_name(struct backup_list *list, const char *text, uint64_t bytes, const char *maker,
                     bool is_partial)
{
	struct backup_name name = {.bytes = bytes}, present = {0};

	if (!parse_name(text, maker, &name) || name.is_partial != is_partial)
		return;
	backup_name_format(&present, "", clock_real_ns() / 1000000000u + BACKUP_CLOCK_SLACK_S);
	name.is_future = strcmp(name.text, present.text) > 0;
	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(name));
	list->at[list->n++] = name;
}

static void sort_by_dates(struct backup_list *list)
{
	if (list->n > 0)
		qsort(list->at, list->n, sizeof(list->at[0]), backup_name_compare_dates);
}

void backup_list_parse(struct backup_list *list, const char *lines, const char *maker,
                       bool is_partial)
{
	char *copy = mem_strdup(lines), *rest = copy;

	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const char *name = strsep(&line, ";");
		uint64_t bytes = 0;

		if (line != NULL && text_to_number(line, &bytes) && strlen(name) <= NAME_MAX &&
		    strchr(name, '/') == NULL)
			add_name(list, name, bytes, maker, is_partial);
	}
	free(copy);
	sort_by_dates(list);
}

static int list_names(const char *dir, const char *maker, bool is_partial, struct backup_list *list,
                      struct rfs_err *err)
{
	DIR *d = opendir(dir);
	const struct dirent *entry;
	struct stat st;

	if (d == NULL)
		return rfs_err_set(err, -errno, "%s: %s", dir, rfs_strerror(-errno));
	while ((entry = readdir(d)) != NULL)
		add_name(list, entry->d_name,
		         fstatat(dirfd(d), entry->d_name, &st, 0) == 0 ? (uint64_t)st.st_size : 0,
		         maker, is_partial);
	(void)closedir(d);
	sort_by_dates(list);
	return 0;
}

int backup_dir_list(const char *dir, const char *maker, struct backup_list *list,
                    struct rfs_err *err)
{
	return list_names(dir, maker, false, list, err);
}

size_t backup_list_count_foreign(const struct backup_list *list, const struct backup_name *own)
{
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++)
		n += !backup_names_share_cluster(&list->at[i], own);
	return n;
}

void backup_list_select_cluster(struct backup_list *list, struct backup_name of)
{
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++)
		if (backup_names_share_cluster(&list->at[i], &of))
			list->at[n++] = list->at[i];
	list->n = n;
}

/* ---- deleting ---- */

void backup_list_select_maker(struct backup_list *list, const char *maker)
{
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++)
		if (backup_name_is_of(&list->at[i], maker))
			list->at[n++] = list->at[i];
	list->n = n;
}

void backup_list_select_expired(struct backup_list *list, const struct backup_name *made,
                                uint64_t keep)
{
	bool has_confirmed = !made->without_majority;
	uint64_t kept = 1, kept_future = 0;
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++) {
		const struct backup_name old = list->at[i];

		if (strcmp(old.text, made->text) == 0)
			continue;
		if (old.is_future && !old.has_index && kept_future++ < keep)
			continue;
		if (kept++ >= keep && (has_confirmed || old.without_majority))
			list->at[n++] = old;
		has_confirmed |= !old.without_majority;
	}
	list->n = n;
}

int backup_dir_delete(const char *dir, const struct backup_name *name, struct rfs_err *err)
{
	SCOPED(mem_free_text) char *path = mem_printf("%s/%s", dir, name->text);
	int rc = 0;

	if (unlink(path) != 0 && errno != ENOENT)
		rc = rfs_err_set(err, -errno, "cannot delete %s: %s", path, rfs_strerror(-errno));
	return rc;
}

int backup_dir_delete_partial(const char *dir, const char *maker, struct rfs_err *err)
{
	struct backup_list list = {0};
	int rc = list_names(dir, maker, true, &list, err);

	for (size_t i = 0; rc == 0 && i < list.n; i++)
		rc = backup_dir_delete(dir, &list.at[i], err);
	free(list.at);
	return rc;
}
