/* Finds the data that is left on a host from an earlier membership in a cluster: backups, and the directories that
 * `raftctl leave` has renamed. A witness, or a host without a node, should not hold such data. But it may be the only
 * copy, so raftctl only lists it, and never deletes it. */
#ifndef RFS_HOST_STATE_OLD_DATA_H
#define RFS_HOST_STATE_OLD_DATA_H

#include "../../base/shell_line.h"
#include "host.h"

/* A search reports at most this many items. The next search finds the others once the user has deleted these. */
#define OLD_DATA_MAX 32u

enum old_kind { OLD_BACKUPS, OLD_NODE, OLD_SAVED_COPY, OLD_AUTHORITY_KEY };

struct old_item {
	enum old_kind kind;
	char dir[PATH_MAX];
	/* Data from the losing side of a split brain; do not advise deleting it. */
	bool may_need_merge;
	/* The next fields are only set for OLD_BACKUPS. `maker` is the part CLUSTER@HOST~ID of the backups' names. */
	char maker[NAME_MAX + 1];
	unsigned n_files, n_unencrypted, n_without_majority;
};

struct old_data {
	struct old_item items[OLD_DATA_MAX];
	size_t n;
	int code; /* the error that ended the search early, or 0 */
};

/* Search this host for old data. On a host with a node, backups do not count. The search has a timeout, because a
 * backup directory may be on a network file system that hangs. */
void old_data_find(struct old_data *old, const struct host *h, uint64_t timeout_ms);
/* Append a sentence about the item to `text`. */
void old_data_describe(const struct old_item *item, struct buf *text);
struct shell_line old_data_delete_command(const struct old_item *item);
/* Search this host for old data, and print a warning for each item, with the command that deletes it. If the
 * data of a node `may_be_newest`, print the command that backs it up instead. */
void old_data_print(const struct host *h, bool may_be_newest);
/* Like old_data_print(), but only for backups outside `used_dir`, the current backup directory. */
void old_data_print_backups(const struct host *h, const char *used_dir);

#endif
