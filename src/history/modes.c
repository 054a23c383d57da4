/* Sets the history mode of a directory or of the whole cluster.
 *
 * Known fault: A refused `raftctl history off DIR` can add a point to the history, if files in `DIR` change meanwhile.
 * No file is affected. */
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

#define POLL_MS 100u
/* The leader frees a removed file after 2 s, or after 10 s if a mount is silent or the leader is new. */
#define DRAIN_MS 13000u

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

/* What a new mode would do to the contents that the history keeps. */
struct mode_effect {
	/* Snapshots share the contents of unchanged files with the present tree. Under a mode that keeps no contents,
	 * the next change of a file therefore removes its contents from this many existing snapshots too. */
	uint64_t n_snapshots;
	/* The new mode would also apply to files that are already removed or truncated, but not yet freed. They are
	 * safe if the directory becomes a new zone, because they stay in their old one. */
	bool covers_removed;
};

static int find_effect(struct cluster *cluster, const char *dir, enum past_mode mode,
                       struct mode_effect *effect)
{
	const char *slash = strrchr(dir, '/');
	const struct fs_str above = {dir, slash != NULL ? (uint32_t)(slash - dir) : 0};
	struct own_rights rights;
	struct past_status st;
	int rc = cluster_history_status(cluster, &st);

	*effect = (struct mode_effect){0};
	if (rc != 0 || mode == PAST_ON || (rc = own_rights_get(cluster, &rights)) != 0)
		return rc;
	if (mode == PAST_INHERIT)
		mode = plan_history_mode(rights.table, st.mode, above);
	if (mode != PAST_ON &&
	    plan_history_mode(rights.table, st.mode, fs_str_of(dir)) == PAST_ON) {
		effect->n_snapshots = st.n_names;
		(void)access_find_path(rights.table, fs_str_of(dir), &effect->covers_removed);
	}
	own_rights_free(&rights);
	return 0;
}

/* The old contents of a removed or truncated file enter the history only when they are freed, by the mode of that
 * moment. So have them freed now. Warns if some are left. */
static int drain_removed(struct cluster *cluster, const struct dialog *dialog)
{
	const uint64_t deadline_ms = cluster_now_ms(cluster) + DRAIN_MS;
	struct fs_op op = {FS_OP_PAST_DRAIN, .destroy.upto = PAST_NOW};
	struct fs_result res;
	int rc;

	while ((rc = cluster_ask(cluster, &op, &res)) == 0) {
		struct reader r = reader_of(res.data, res.data_len);
		const bool has_ended = res.value != 0;

		if (has_ended && reader_u64(&r) == 0)
			return 0;
		if (has_ended && op.destroy.upto == PAST_NOW)
			op.destroy.upto = res.index;
		if (cluster_pause(cluster, has_ended ? POLL_MS : 0, deadline_ms))
			continue;
		if (cluster_is_interrupted(cluster))
			return -EINTR;
		dialog_warn(dialog,
		            "some removed files are still open or are still being freed, so the "
		            "history may lose their old contents");
		break;
	}
	return rc;
}

/* Ask if snapshots would lose contents, and save the contents that the present mode still has to keep. */
static int prepare_mode(struct cluster *cluster, const struct history_mode_change *c,
                        const struct dialog *dialog, struct failure *f)
{
	struct mode_effect effect;
	int rc = find_effect(cluster, c->dir, c->mode, &effect);

	if (rc != 0)
		return cluster_explain_history(cluster, c->dir, rc, false, f);
	if (effect.n_snapshots > 0)
		rc = dialog_confirm(dialog, f,
		                    "%s: from now on, when a file in this directory is changed or "
		                    "removed, its current "
		                    "contents are also lost from the existing snapshots (%" PRIu64
		                    "). To save a snapshot first, run 'raftctl export --at NAME'",
		                    shown_key(c->dir), effect.n_snapshots);
	if (rc == 0 && effect.covers_removed && (rc = drain_removed(cluster, dialog)) != 0)
		return cluster_explain_history(cluster, "history", rc, false, f);
	return rc;
}

int history_set_cluster_mode(struct cluster *cluster, enum past_mode mode,
                             const struct dialog *dialog, struct fs_result *result,
                             struct failure *f)
{
	const struct history_mode_change top = {"", .mode = mode};
	int rc;

	if (mode != PAST_OFF && (rc = prepare_mode(cluster, &top, dialog, f)) != 0)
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
	if (!c->is_new && (rc = prepare_mode(cluster, c, dialog, f)) != 0)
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
