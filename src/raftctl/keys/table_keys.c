/* Implements table_keys.h. */
#include "table_keys.h"

#include <errno.h>
#include <stdlib.h>

int ctl_add_table(struct ctl *ctl, struct ctl_dir *top)
{
	struct fs_attr table;
	const int rc = ctl_find_table(ctl, &table);

	if (rc != 0)
		return rc == -ENOENT ? 0 : rc;
	ctl_dir_add(top, FS_STR(KEY_TABLE_NAME), &table);
	ctl_dir_sort(top);
	return 0;
}

int ctl_list_table(struct ctl *ctl, const char *dir, struct fs_attr *table, struct ctl_dir *list)
{
	int rc = ctl_find_table(ctl, table);
	size_t kept = 0;

	if (rc != 0)
		return rc == -ENOENT ? 0 : rc;
	rc = ctl_list_dir(ctl, table->ino, list);
	for (size_t i = 0; i < list->n; i++) {
		if (key_table_is_within(fs_str_of(list->at[i].name), fs_str_of(dir)))
			list->at[kept++] = list->at[i];
		else
			free(list->at[i].name);
	}
	list->n = kept;
	return rc;
}

int ctl_find_table_key(struct ctl *ctl, const char *key, char path[KEY_TABLE_PATH_BYTES_MAX + 1])
{
	enum etcd_spelling spelling = etcd_spelling_of(fs_str_of(key));
	struct fs_attr table, file;
	int rc = ctl_find_table(ctl, &table);

	for (unsigned tries = rc == 0 ? 2 : 0; tries > 0; tries--) {
		path[key_table_path(etcd_path_of(fs_str_of(key)), spelling, path).len] = '\0';
		rc = ctl_lookup(ctl, table.ino, fs_str_of(path + sizeof(KEY_TABLE_NAME)), &file);
		if (rc != -ENOENT)
			break;
		spelling = spelling == ETCD_BARE ? ETCD_SLASH : ETCD_BARE;
	}
	return rc;
}
