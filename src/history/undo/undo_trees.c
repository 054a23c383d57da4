/* Builds two trees in memory with the files that an undo or revert affects: the old tree as the history has it, and the
 * present tree. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../raftctl/core/failed.h"
#include "../../cluster/cluster.h"
#include "../../cluster/dirs.h"
#include "../../raftctl/keys/calls/point.h"
#include "../reading/off_dirs.h"
#include "../reading/sync_traces.h"
#include "undo.h"

/* ---- names and files ---- */

static void fail_at_key(struct undo *u, const char *key, int code)
{
	(void)progress_end(&u->progress);
	u->status = ctl_past_failed(u->ctl, key, code, false);
}

void undo_fail(struct undo *u, const struct tree_name *name, int code)
{
	fail_at_key(u, name->key, code);
}

void undo_skip(struct undo *u, const char *key, int why)
{
	u->skips = mem_grow(u->skips, &u->cap_skips, u->n_skips + 1, sizeof(*u->skips));
	u->skips[u->n_skips++] = (struct undo_skip){mem_strdup(key), why};
}

static struct tree_name *add_name(struct undo *u, struct tree_name *dir, const char *text,
                                  const struct fs_attr *attr, uint64_t point, bool is_frame)
{
	const bool is_new = trees_find_name(dir, text) == NULL;
	struct tree_name *name = trees_add(&u->trees, dir, fs_str_of(text), attr, is_frame);
	struct undo_file *f = undo_file(name->file);

	if (f->point == 0) {
		*f = (struct undo_file){point, .version = attr->version};
	} else if (is_new && point < f->point) {
		/* The hard links of one file may have been read from different history points. Use the attributes from
		 * the oldest point. */
		name->file->attr = *attr;
		name->file->is_spared = deploy_spares(attr);
		f->point = point;
	}
	for (size_t i = 0; trees_is_dir(name) && name->parent != NULL && i < u->borders.n; i++)
		if (strcmp(u->borders.at[i].name, name->key) == 0 ||
		    u->borders.at[i].attr.ino == name->file->attr.ino)
			name->region = i + 1;
	return name;
}

/* ---- reading ---- */

static int resolve_at(struct undo *u, uint64_t point, const char *key, size_t len,
                      struct fs_attr *attr)
{
	int rc;

	u->ctl->cluster->at = cluster_at(point);
	rc = cluster_resolve(u->ctl->cluster, key, len, attr);
	u->ctl->cluster->at = 0;
	return rc;
}

struct tree_name *undo_add_key(struct undo *u, const char *key, uint64_t point,
                               const struct fs_attr *known)
{
	struct tree_name *name = point == PAST_NOW ? u->trees.present.root : u->trees.wanted.root;
	struct fs_str rest = fs_str_of(key), part;
	char text[FS_NAME_BYTES_MAX + 1];
	struct fs_attr attr;
	int rc = 0;

	if (u->status != CTL_DONE)
		return NULL;
	if (key[0] == '\0' && (rc = resolve_at(u, point, key, 0, &attr)) == 0)
		(void)add_name(u, name, "", &attr, point, false);
	while (rc == 0 && key_table_path_next(fs_str_of(key), &rest, &part)) {
		const size_t len = (size_t)(part.p - key) + part.len;
		struct tree_name *above;

		(void)snprintf(text, sizeof(text), "%.*s", (int)part.len, part.p);
		above = trees_find_name(name, text);
		if (!trees_is_dir(name) || (known != NULL && key[len] == '\0' && known->ino == 0))
			rc = -ENOENT;
		else if (above != NULL && key[len] != '\0')
			name = above;
		else if (known != NULL && key[len] == '\0')
			name = add_name(u, name, text, known, point, false);
		else if ((rc = resolve_at(u, point, key, len, &attr)) == 0)
			name = add_name(u, name, text, &attr, point, key[len] != '\0');
	}
	progress_set(&u->progress, ++u->n_listed);
	if (rc != 0 && rc != -ENOENT && rc != -ENOTDIR && rc != -ELOOP)
		fail_at_key(u, key, rc);
	return rc == 0 ? name : NULL;
}

int undo_list_at(struct undo *u, uint64_t point, uint64_t ino, struct dir_list *list)
{
	int rc;

	u->ctl->cluster->at = cluster_at(point);
	rc = cluster_list_dir(u->ctl->cluster, ino, list);
	u->ctl->cluster->at = 0;
	progress_set(&u->progress, u->n_listed += list->n);
	return rc;
}

/* Whether the etcd key that is stored as .raft/keys/`name` is in a directory whose history is off. The history cannot
 * show whether such a key existed at an earlier time, so the key must not be reverted. */
static bool is_unkept_key(const struct undo *u, const char *name)
{
	char bytes[FS_NAME_BYTES_MAX], key[FS_NAME_BYTES_MAX + 1];
	const struct fs_str dir =
	        etcd_directory_of(etcd_path_of(key_table_key(fs_str_of(name), bytes)));

	(void)snprintf(key, sizeof(key), "%.*s", (int)dir.len, dir.len > 0 ? dir.p : "");
	return history_find_off_dir(u->rights.table, key) != NULL;
}

size_t undo_add_table_keys(struct undo *u, const char *key, uint64_t point)
{
	char path[KEY_TABLE_PATH_BYTES_MAX + 1];
	struct dir_list list = {0};
	struct fs_attr table;
	size_t n, n_added = 0;
	int rc;

	if (u->status != CTL_DONE)
		return 0;
	u->ctl->cluster->at = cluster_at(point);
	rc = cluster_list_table(u->ctl->cluster, strcmp(key, KEY_TABLE_NAME) != 0 ? key : "",
	                        &table, &list);
	u->ctl->cluster->at = 0;
	if (rc != 0)
		fail_at_key(u, KEY_TABLE_NAME, rc);
	for (n = 0; n < list.n; n++) {
		if (is_unkept_key(u, list.at[n].name))
			continue;
		(void)snprintf(path, sizeof(path), KEY_TABLE_NAME "/%s", list.at[n].name);
		(void)undo_add_key(u, path, point, NULL);
		/* The tree of present files also needs the directory .raft/keys. Adding any key at PAST_NOW adds that
		 * directory to the tree, so do this only for the first key. */
		if (n_added++ == 0)
			(void)undo_add_key(u, path, PAST_NOW, NULL);
	}
	dir_list_free(&list);
	return n;
}

/* Whether the access rules forbid raftctl's certificate to read `dir`. The nodes would then silently omit names from
 * the directory's listing, and the plan would be incomplete. */
static bool is_closed(const struct undo *u, const struct tree_name *dir)
{
	const struct access_table *t = u->rights.table;

	for (size_t i = 0; u->rights.view != NULL && i < t->n_dirs; i++)
		if (t->dirs[i].ino == dir->file->attr.ino)
			return access_level_of_dir(u->rights.view, &t->dirs[i]) < ACCESS_READ;
	return false;
}

void undo_list_dir(struct undo *u, struct tree_name *dir)
{
	const struct tree_file *f = dir->file;
	struct dir_list list = {0};
	int rc;

	if (u->status != CTL_DONE)
		return;
	if (is_closed(u, dir)) {
		(void)progress_end(&u->progress);
		u->status =
		        ctl_refuse_right(u->ctl, u->ctl->args.command->name, ACCESS_READ, dir->key);
		return;
	}
	rc = undo_list_at(u, undo_file(f)->point, f->attr.ino, &list);
	for (size_t i = 0; rc == 0 && i < list.n; i++)
		if (dir->parent != NULL || !history_is_report(fs_str_of(list.at[i].name)))
			(void)add_name(u, dir, list.at[i].name, &list.at[i].attr,
			               undo_file(f)->point, false);
	dir_list_free(&list);
	dir->is_listed = rc == 0;
	if (rc == RFS_ENOTKEPT) {
		dir->is_skipped = true;
		undo_skip(u, dir->key, rc);
	} else if (rc != 0) {
		undo_fail(u, dir, rc == -ESTALE && undo_file(f)->point == PAST_NOW ? -ENOENT : rc);
	}
}

void undo_list_ahead(struct undo *u, uint64_t point, const struct fs_attr *dir)
{
	u->ctl->cluster->at = cluster_at(point);
	if (u->status == CTL_DONE)
		(void)cluster_list_ahead(u->ctl->cluster, dir);
	u->ctl->cluster->at = 0;
}

static bool needs_listing(const struct tree_name *name)
{
	const struct tree_file *f = name->file;

	return trees_is_dir(name) && !name->is_frame && !undo_name(name)->keeps_names &&
	       (undo_file(f)->point == PAST_NOW || f->counterpart == NULL ||
	        f->counterpart->names->is_listed);
}

/* Prefetch the listings of up to CLUSTER_DIRS_AHEAD directories, starting at `name` and continuing with its siblings.
 * Returns the sibling at which the next call must start, or NULL. */
static const struct tree_name *request_dirs(struct undo *u, const struct tree_name *name)
{
	for (size_t sent = 0; name != NULL && sent < CLUSTER_DIRS_AHEAD; name = name->hh.next) {
		if (!needs_listing(name))
			continue;
		undo_list_ahead(u, undo_file(name->file)->point, &name->file->attr);
		sent++;
	}
	return name;
}

void undo_list_tree(struct undo *u, struct tree_name *name)
{
	const struct tree_name *unrequested;

	if (needs_listing(name))
		undo_list_dir(u, name);
	unrequested = name->children;
	TREES_EACH_CHILD (child, name) {
		if (child == unrequested)
			unrequested = request_dirs(u, child);
		undo_list_tree(u, child);
	}
}

/* ---- setup and cleanup ---- */

static int read_borders(struct undo *u)
{
	const struct fs_attr none = {0};
	struct cluster_call call = {0};
	int rc = own_rights_get(u->ctl->cluster, &u->rights);
	struct fs_quota quota;
	struct reader r;

	for (size_t i = 0; rc == 0 && i < u->rights.table->n_dirs; i++)
		if (u->rights.table->dirs[i].zone != 0)
			dir_list_add(&u->borders, u->rights.table->dirs[i].path, &none);
	dir_list_add(&u->borders, FS_STR(KEY_TABLE_NAME), &none);
	if (rc == 0)
		rc = cluster_do(u->ctl->cluster, &call, &(struct fs_op){.kind = FS_OP_QUOTA_LIST});
	for (r = reader_of(call.data.data, call.data.len); rc == 0 && fs_quota_next(&r, &quota);)
		cluster_resolve_ahead(u->ctl->cluster, quota.path.p, quota.path.len);
	for (r = reader_of(call.data.data, call.data.len); rc == 0 && fs_quota_next(&r, &quota);) {
		struct fs_attr top = none;

		/* Record the inode of the quota's directory as well as its path, because the directory may have had
		 * another path in the history. */
		(void)cluster_resolve(u->ctl->cluster, quota.path.p, quota.path.len, &top);
		dir_list_add(&u->borders, quota.path, &top);
	}
	cluster_call_end(&call);
	return rc;
}

int undo_begin(struct undo *u, struct ctl *ctl)
{
	int rc;

	*u = (struct undo){.ctl = ctl,
	                   .plan = {ctl, .needs_no_room = true},
	                   .trees = {.follows_inodes = true,
	                             .sets_dir_times = true,
	                             .name_bytes = sizeof(struct undo_name),
	                             .file_bytes = sizeof(struct undo_file)},
	                   .touches = ctl_has_option(ctl, OPT_TOUCH)};
	cluster_send_ahead(ctl->cluster, &(struct fs_op){.kind = FS_OP_ACCESS_GET});
	cluster_send_ahead(ctl->cluster, &(struct fs_op){.kind = FS_OP_QUOTA_LIST});
	if ((rc = ctl_need_history(ctl, &u->history)) != CTL_DONE)
		return rc;
	if ((rc = read_borders(u)) != 0)
		return ctl_past_failed(ctl, "", rc, false);
	u->version = ctl->cluster->client != NULL ? client_protocol_version(ctl->cluster->client)
	                                          : FS_VERSION_MAX;
	trees_begin(&u->trees);
	undo_file(u->trees.present.root->file)->point = PAST_NOW;
	progress_begin(&u->progress, "reading", 0, false);
	return CTL_DONE;
}

void undo_end(struct undo *u)
{
	if (u->trees.wanted.root != NULL)
		(void)progress_end(&u->progress);
	trees_free(&u->trees);
	for (size_t i = 0; i < u->n_skips; i++)
		free(u->skips[i].key);
	free(u->skips);
	free(u->again);
	free(u->who);
	plan_free(&u->plan);
	dir_list_free(&u->borders);
	own_rights_free(&u->rights);
}
