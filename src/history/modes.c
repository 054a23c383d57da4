/* Sets the history mode of a directory or of the whole cluster. */
#include "settings.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include "../cluster/dirs.h"
#include "../cluster/explain.h"
#include "../cluster/own_rights.h"
#include "../model/shown.h"
#include "../plan/plan.h"

const struct access_dir *history_find_off_dir(const struct access_table *t, const char *key)
{
	bool is_exact;
	const struct access_dir *dir = access_find_path(t, fs_str_of(key), &is_exact);

	while (dir != NULL && dir->history != PAST_OFF)
		dir = dir->parent;
	return dir;
}

static const struct {
	int code;
	const char *text;
} reasons[] = {
        {-E2BIG, "contains more than 50,000 files and directories, too many to get its own history "
                 "mode. Set the mode on an empty directory, and move the files into it"},
        {-EXDEV,
         "cannot have its own history mode: a file in it has a hard link outside the directory. "
         "Find the file in a mount with 'find -type f -links +1', and replace it with a copy"},
        {-EUSERS, "the limit of 1,024 directories with access rules or their own history mode is "
                  "reached. Remove a mode with 'raftctl history inherit DIR'"},
        {-ENOTDIR, "a component of this path is a file, but only directories can have a history "
                   "mode. Move the file into a directory of its own"},
};

static int explain_failure(struct cluster *cluster, const char *what, int code, bool is_change,
                           struct failure *f)
{
	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (reasons[i].code == code)
			return failure_set(f, code, "%s: %s", what, reasons[i].text);
	return cluster_explain_history(cluster, what, code, is_change, f);
}

int history_find_mode_dir(struct cluster *cluster, struct history_mode_change *c, struct failure *f)
{
	const int rc = cluster_resolve(cluster, c->dir, strlen(c->dir), &c->attr);

	c->is_new = rc == -ENOENT && c->mode != PAST_INHERIT;
	return rc == 0 || c->is_new ? 0 : cluster_explain_history(cluster, c->dir, rc, false, f);
}

/* Check in advance whether the history can be turned off in the directory. The state machine would add a history point
 * even for a request that it then refuses. */
static int check_off(struct cluster *cluster, const struct history_mode_change *c)
{
	if (c->is_new)
		return history_check_new_zone(cluster, 0);
	return S_ISDIR(c->attr.mode) ? history_check_new_zone(cluster, c->attr.ino) : -ENOTDIR;
}

/* Snapshots share the contents of unchanged files with the present tree. Under a mode that keeps no contents, the next
 * change of a file therefore removes its contents from the existing snapshots too. Count the snapshots that giving
 * `dir` this mode would affect. */
static int count_thinned_snapshots(struct cluster *cluster, const char *dir, enum past_mode mode,
                                   uint64_t *n_snapshots)
{
	const char *slash = strrchr(dir, '/');
	const struct fs_str above = {dir, slash != NULL ? (uint32_t)(slash - dir) : 0};
	struct own_rights rights;
	struct past_status st;
	int rc = cluster_history_status(cluster, &st);

	*n_snapshots = 0;
	if (rc != 0 || st.n_names == 0 || mode == PAST_ON ||
	    (rc = own_rights_get(cluster, &rights)) != 0)
		return rc;
	if (mode == PAST_INHERIT)
		mode = plan_history_mode(rights.table, st.mode, above);
	if (mode != PAST_ON && plan_history_mode(rights.table, st.mode, fs_str_of(dir)) == PAST_ON)
		*n_snapshots = st.n_names;
	own_rights_free(&rights);
	return 0;
}

static int confirm_loss_in_snapshots(struct cluster *cluster, const struct history_mode_change *c,
                                     const struct dialog *dialog, struct failure *f)
{
	uint64_t n;
	const int rc = count_thinned_snapshots(cluster, c->dir, c->mode, &n);

	if (rc != 0)
		return cluster_explain_history(cluster, c->dir, rc, false, f);
	if (n == 0)
		return 0;
	return dialog_confirm(
	        dialog, DIALOG_CONFIRM_IF_TYPED, f,
	        "%s: from now on, when a file in this directory is changed or removed, its current "
	        "contents are also lost from the existing snapshots (%" PRIu64
	        "). To save a snapshot first, run 'raftctl export --at NAME'",
	        shown_key(c->dir), n);
}

int history_set_cluster_mode(struct cluster *cluster, enum past_mode mode,
                             const struct dialog *dialog, struct fs_result *result,
                             struct failure *f)
{
	const struct history_mode_change top = {"", .mode = mode};
	int rc;

	if (mode != PAST_OFF && (rc = confirm_loss_in_snapshots(cluster, &top, dialog, f)) != 0)
		return rc;
	rc = cluster_ask(cluster, &(struct fs_op){FS_OP_PAST_SET, .settings.mode = mode}, result);
	return rc == 0 ? 0 : explain_failure(cluster, "history", rc, true, f);
}

int history_set_dir_mode(struct cluster *cluster, const struct history_mode_change *c,
                         const struct dialog *dialog, struct fs_result *result, struct failure *f)
{
	const struct fs_op op = {FS_OP_ACCESS_SET,
	                         .access = {fs_str_of(c->dir), FS_ACCESS_HISTORY, c->mode,
	                                    .uid = c->uid, .gid = c->gid}};
	int rc;

	if (c->mode == PAST_OFF && (rc = check_off(cluster, c)) != 0)
		return explain_failure(cluster, c->dir, rc, false, f);
	if (!c->is_new && (rc = confirm_loss_in_snapshots(cluster, c, dialog, f)) != 0)
		return rc;
	rc = cluster_ask(cluster, &op, result);
	return rc == 0 ? 0 : explain_failure(cluster, c->dir, rc, true, f);
}

void history_warn_if_overruled(struct cluster *cluster, const char *dir,
                               const struct dialog *dialog)
{
	const struct access_dir *off;
	struct own_rights rights;
	struct past_status st;

	if (cluster_history_status(cluster, &st) == 0 && st.mode == PAST_OFF) {
		dialog_warn(dialog, "%s: nothing is kept until you run 'raftctl history on'", dir);
	} else if (own_rights_get(cluster, &rights) == 0) {
		if ((off = history_find_off_dir(rights.table, dir)) != NULL)
			dialog_warn(dialog, "%s: nothing is kept while the history is off in %.*s",
			            dir, (int)off->path.len, off->path.p);
		own_rights_free(&rights);
	}
}
