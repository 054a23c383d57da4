/* Names, lists and deletes the files in a directory of daily backups. */
#include "backup_dir.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include "../../base/mem.h"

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

/* ---- listing ---- */

static int newest_first(const void *a, const void *b)
{
	return strcmp(((const struct backup_name *)b)->text, ((const struct backup_name *)a)->text);
}

int backup_dir_list(const char *dir, const char *maker, struct backup_list *list,
                    struct rfs_err *err)
{
	DIR *d = opendir(dir);
	const struct dirent *entry;
	struct backup_name name;

	if (d == NULL)
		return rfs_err_set(err, -errno, "%s: %s", dir, rfs_strerror(-errno));
	while ((entry = readdir(d)) != NULL) {
		if (!parse_name(entry->d_name, maker, &name))
			continue;
		list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(name));
		list->at[list->n++] = name;
	}
	(void)closedir(d);
	if (list->n > 0)
		qsort(list->at, list->n, sizeof(name), newest_first);
	return 0;
}

int backup_dir_newest(const char *dir, char path[PATH_MAX], struct rfs_err *err)
{
	struct backup_list list = {0};
	int rc = backup_dir_list(dir, NULL, &list, err);
	size_t i = 0;

	while (i < list.n && list.at[i].is_partial)
		i++;
	if (rc == 0 && i == list.n)
		rc = rfs_err_set(err, -ENOENT, "the directory %s contains no daily backup", dir);
	else if (rc == 0 && snprintf(path, PATH_MAX, "%s/%s", dir, list.at[i].text) >= PATH_MAX)
		rc = rfs_err_set(err, -ENAMETOOLONG, "%s: the path is too long", dir);
	free(list.at);
	return rc;
}

/* ---- deleting ---- */

static int delete_backup(const char *dir, const struct backup_name *name, struct rfs_err *err)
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
	int rc = backup_dir_list(dir, maker, &list, err);

	for (size_t i = 0; rc == 0 && i < list.n; i++)
		if (list.at[i].is_partial)
			rc = delete_backup(dir, &list.at[i], err);
	free(list.at);
	return rc;
}

int backup_dir_prune(const char *dir, const char *maker, const struct backup_name *made,
                     uint64_t keep, struct rfs_err *err)
{
	struct backup_list list = {0};
	int rc = backup_dir_list(dir, maker, &list, err);
	bool has_confirmed = !made->without_majority;
	uint64_t kept = 1;

	for (size_t i = 0; rc == 0 && i < list.n; i++) {
		const struct backup_name *old = &list.at[i];

		if (old->is_partial || strcmp(old->text, made->text) == 0)
			continue;
		if (kept++ >= keep && (has_confirmed || old->without_majority))
			rc = delete_backup(dir, old, err);
		has_confirmed |= !old->without_majority;
	}
	free(list.at);
	return rc;
}
