/* A directory of daily backups, which several hosts and clusters may share. A backup's name has this form:
 *
 *   20261226T031500Z-CLUSTER@HOST[~ID][.no-majority].backup[.age]
 *
 * The part CLUSTER@HOST~ID is called the *maker*. ID is roster.cluster_id, which distinguishes clusters that have the
 * same name. The timestamp comes from the host's clock, which may be wrong. So use backup_order.h to find the backup
 * with the newest data. */
#ifndef RFS_BACKUP_BACKUP_DIR_H
#define RFS_BACKUP_BACKUP_DIR_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include "../base/err.h"

/* The name of an unfinished backup is its final name, followed by this text and any other characters. */
#define BACKUP_PARTIAL ".partial"

struct backup_name {
	char text[NAME_MAX + 1];
	bool without_majority, is_encrypted, is_partial;
	bool is_future; /* the timestamp in the name is ahead of this host's clock */
	/* Whether `index`, the log index of the backup's data, is known. backup_order.c sets both fields. */
	bool has_index;
	uint64_t index;
	uint64_t bytes; /* the size of the file; 0 if it is not known */
};
/* Whether `text` is the file name of a finished or unfinished backup. If so, fill in `name`, and copy the part that
 * names the cluster and the host to `maker`. */
bool backup_name_parse(const char *text, struct backup_name *name, char maker[NAME_MAX + 1]);
/* Returns a shell pattern for the suffix of a backup's file name: ".backup*" or ".no-majority.backup*". */
const char *backup_name_end_pattern(bool without_majority);
bool backup_name_is_of(const struct backup_name *name, const char *maker);
bool backup_names_share_cluster(const struct backup_name *a, const struct backup_name *b);
/* A comparison for qsort(3) that puts the latest timestamp first. Backups with a future timestamp sort last. */
int backup_name_compare_dates(const void *a, const void *b);

/* Fill in name->text from the other fields. */
void backup_name_format(struct backup_name *name, const char *maker, uint64_t date_s);

/* The extended attribute that holds a backup's log index, in decimal. The value 0 marks a backup as older than all
 * others. */
#define BACKUP_INDEX_XATTR "user.raftfs.index"
#define BACKUP_INDEX_BYTES 24
/* Set name->index from that attribute, if the file has it. */
void backup_dir_read_index(const char *dir, struct backup_name *name);

struct backup_list {
	struct backup_name *at; /* sorted by backup_name_compare_dates(); the caller frees it */
	size_t n, cap;
};
/* List the finished backups in `dir`. Unless `maker` is NULL, list only those whose names have this CLUSTER@HOST part.
 * `list` must be zeroed before the call. */
[[nodiscard]] int backup_dir_list(const char *dir, const char *maker, struct backup_list *list,
                                  struct rfs_err *err);
/* Like backup_dir_list(), but take the files from `lines`, a listing with one NAME;BYTES on each line. With
 * `is_partial`, list the unfinished backups instead of the finished ones. */
void backup_list_parse(struct backup_list *list, const char *lines, const char *maker,
                       bool is_partial);
/* Count the backups in `list` that belong to a different cluster than the backup `own`. */
size_t backup_list_count_foreign(const struct backup_list *list, const struct backup_name *own);
/* Keep only the backups of the same cluster as the backup `of`. */
void backup_list_select_cluster(struct backup_list *list, struct backup_name of);
/* Remove the backups of other hosts and clusters from `list`, keeping those whose names contain `maker`. */
void backup_list_select_maker(struct backup_list *list, const char *maker);
/* Reduce `list`, which must be sorted newest first, to the backups that must be deleted so that `keep` remain. Two are
 * never selected: the new backup `made`, and the newest backup that a majority of the nodes confirmed.
 *
 * Up to `keep` additional backups remain if they have a future timestamp and an unknown log index. They may really be
 * the newest ones, if this host's clock is behind. */
void backup_list_select_expired(struct backup_list *list, const struct backup_name *made,
                                uint64_t keep);

[[nodiscard]] int backup_dir_delete(const char *dir, const struct backup_name *name,
                                    struct rfs_err *err);
[[nodiscard]] int backup_dir_delete_partial(const char *dir, const char *maker,
                                            struct rfs_err *err);

#endif
