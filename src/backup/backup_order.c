/* Finds the log indexes of the backups in a directory, and deletes those with the oldest data. */
#include "backup_order.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "../base/files.h"
#include "../base/mem.h"
#include "../datadir/backup_file.h"
#include "age.h"

/* Store the backup's log index in an extended attribute. Errors are ignored, because some file systems have no such
 * attributes. The backups are then ordered by their contents or dates. */
static void write_index(const char *dir, const struct backup_name *name, uint64_t index)
{
	char *path = mem_printf("%s/%s", dir, name->text), text[BACKUP_INDEX_BYTES];
	const int n = snprintf(text, sizeof(text), "%" PRIu64, index);

	(void)lsetxattr(path, BACKUP_INDEX_XATTR, text, (size_t)n, 0);
	free(path);
}

static FILE *open_plain(int fd, const struct backup_name *name, int key, struct rfs_err *err)
{
	if (!name->is_encrypted)
		return fdopen(fcntl(fd, F_DUPFD_CLOEXEC, 0), "r");
	return key >= 0 ? age_decrypt(key, fd, false, err) : NULL;
}

void backup_order_read_index(const char *dir, struct backup_name *name, int key)
{
	SCOPED(mem_free_text) char *path = mem_printf("%s/%s", dir, name->text);
	SCOPED(files_close) const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	struct backup_info info = {0};
	struct rfs_err ignored = {0};
	FILE *plain;

	if (fd < 0)
		return;
	backup_dir_read_index(dir, name);
	if (!name->has_index && (plain = open_plain(fd, name, key, &ignored)) != NULL) {
		name->has_index = backup_read_head(plain, &info);
		name->index = info.pos.index;
		(void)fclose(plain);
	}
}

static bool are_comparable(const struct backup_name *a, const struct backup_name *b)
{
	return a->has_index && b->has_index && backup_names_share_cluster(a, b);
}

static bool is_newer(const struct backup_name *a, const struct backup_name *b)
{
	return a->index != b->index ? a->index > b->index : backup_name_compare_dates(a, b) < 0;
}

/* The caller passes the list sorted by timestamp. Two backups are swapped only if both have a log index and belong to
 * the same cluster. So a damaged backup keeps the position that its timestamp gives it. */
void backup_order_sort(const char *dir, struct backup_list *list, int key)
{
	for (size_t i = 0; list->n > 1 && i < list->n; i++)
		backup_order_read_index(dir, &list->at[i], key);
	for (size_t i = 0; i < list->n; i++) {
		for (size_t j = i + 1; j < list->n; j++) {
			struct backup_name *a = &list->at[i], *b = &list->at[j];

			if (is_newer(b, a) && are_comparable(a, b)) {
				const struct backup_name older = *a;

				*a = *b;
				*b = older;
			}
		}
	}
}

/* Prevent the backups of a former cluster from being treated as the newest ones. Their file names look like those of
 * this cluster if both clusters have the same name and no id.
 *
 * A majority of the nodes has just confirmed the backup `made`. So an earlier backup with a higher log index cannot be
 * from this cluster. Set the recorded index of such a backup to 0. */
static int demote_earlier_cluster(const char *dir, const char *maker,
                                  const struct backup_name *made, struct rfs_err *err)
{
	struct backup_list list = {0};
	const int rc = backup_dir_list(dir, NULL, &list, err);

	for (size_t i = 0; i < list.n; i++) {
		struct backup_name *old = &list.at[i];

		/* Skip a backup that another host started after `made`, because it may legitimately have a higher log
		 * index. */
		if (!backup_name_is_of(old, maker) && backup_name_compare_dates(old, made) < 0)
			continue;
		backup_order_read_index(dir, old, -1);
		if (are_comparable(old, made) && old->index > made->index)
			write_index(dir, old, 0);
	}
	free(list.at);
	return rc;
}

int backup_order_add(const char *dir, const char *maker, const struct backup_name *made,
                     uint64_t keep, struct rfs_err *err)
{
	struct backup_list list = {0};
	int rc;

	write_index(dir, made, made->index);
	rc = made->without_majority ? 0 : demote_earlier_cluster(dir, maker, made, err);
	if (rc == 0)
		rc = backup_dir_list(dir, maker, &list, err);
	backup_order_sort(dir, &list, -1);
	backup_list_select_expired(&list, made, keep);
	for (size_t i = 0; rc == 0 && i < list.n; i++)
		rc = backup_dir_delete(dir, &list.at[i], err);
	free(list.at);
	return rc;
}
