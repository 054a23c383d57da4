/* Names, lists and deletes the files in a directory of daily backups. */
#include "backup_dir.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include "../../base/clock.h"
#include "../../base/mem.h"
#include "../../datadir/backup_report.h"

#define DATE_FORMAT  "%Y%m%dT%H%M%SZ-"
#define DATE_SHAPE   "00000000T000000Z-"
#define NO_MAJORITY  ".no-majority"
#define BACKUP       ".backup"
#define ENCRYPTED    ".age"
#define RANDOM_BYTES 7u /* see fsdir_new_file() */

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

/* If the first *len bytes of `text` end with `suffix` and `more` other bytes, subtract both. */
static bool cut_suffix(const char *text, size_t *len, const char *suffix, size_t more)
{
	const size_t n = strlen(suffix) + more;
	const bool has_it = *len >= n && memcmp(text + *len - n, suffix, n - more) == 0;

	*len -= has_it ? n : 0;
	return has_it;
}

static bool parse_name(const char *text, const char *maker, struct backup_name *name)
{
	size_t len;

	(void)snprintf(name->text, sizeof(name->text), "%s", text);
	for (const char *shape = DATE_SHAPE; *shape != '\0'; shape++, text++)
		if (*shape == '0' ? *text < '0' || *text > '9' : *text != *shape)
			return false;
	len = strlen(text);
	name->is_partial = cut_suffix(text, &len, BACKUP_PARTIAL, RANDOM_BYTES);
	name->is_encrypted = cut_suffix(text, &len, ENCRYPTED, 0);
	if (!cut_suffix(text, &len, BACKUP, 0))
		return false;
	name->without_majority = cut_suffix(text, &len, NO_MAJORITY, 0);
	return maker == NULL || (len == strlen(maker) && memcmp(text, maker, len) == 0);
}

bool backup_name_is_of(const struct backup_name *name, const char *maker)
{
	struct backup_name parsed = {0};

	return parse_name(name->text, maker, &parsed);
}

bool backup_names_share_cluster(const struct backup_name *a, const struct backup_name *b)
{
	const char *of_a = a->text + strlen(DATE_SHAPE), *of_b = b->text + strlen(DATE_SHAPE);
	const size_t n = strcspn(of_a, "@");

	return n == strcspn(of_b, "@") && memcmp(of_a, of_b, n) == 0;
}

int backup_name_compare_dates(const void *a, const void *b)
{
	const struct backup_name *x = a, *y = b;

	return x->is_future != y->is_future ? x->is_future - y->is_future
	                                    : strcmp(y->text, x->text);
}

/* ---- listing ---- */

static void add_name(struct backup_list *list, const char *text, const char *maker, bool is_partial)
{
	struct backup_name name = {0}, present = {0};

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

	for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
		if (strlen(line) <= NAME_MAX && strchr(line, '/') == NULL)
			add_name(list, line, maker, is_partial);
	free(copy);
	sort_by_dates(list);
}

static int list_names(const char *dir, const char *maker, bool is_partial, struct backup_list *list,
                      struct rfs_err *err)
{
	DIR *d = opendir(dir);
	const struct dirent *entry;

	if (d == NULL)
		return rfs_err_set(err, -errno, "%s: %s", dir, rfs_strerror(-errno));
	while ((entry = readdir(d)) != NULL)
		add_name(list, entry->d_name, maker, is_partial);
	(void)closedir(d);
	sort_by_dates(list);
	return 0;
}

int backup_dir_list(const char *dir, const char *maker, struct backup_list *list,
                    struct rfs_err *err)
{
	return list_names(dir, maker, false, list, err);
}

/* ---- deleting ---- */

void backup_list_select_expired(struct backup_list *list, const struct backup_name *made,
                                uint64_t keep)
{
	bool has_confirmed = !made->without_majority;
	uint64_t kept = 1;
	size_t n = 0;

	for (size_t i = 0; i < list->n; i++) {
		const struct backup_name old = list->at[i];

		if (strcmp(old.text, made->text) == 0)
			continue;
		if (kept++ >= keep && (has_confirmed || old.without_majority))
			list->at[n++] = old;
		has_confirmed |= !old.without_majority;
	}
	list->n = n;
}

int backup_dir_delete(const char *dir, const struct backup_name *name, struct rfs_err *err)
{
	char *path = mem_printf("%s/%s", dir, name->text);
	int rc = 0;

	if (unlink(path) != 0 && errno != ENOENT)
		rc = rfs_err_set(err, -errno, "cannot delete %s: %s", path, rfs_strerror(-errno));
	free(path);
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
