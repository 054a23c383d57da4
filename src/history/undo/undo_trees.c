/* Builds two trees in memory with the files that an undo or revert affects: the old tree as the history has it, and the
 * present tree. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../reading/sync_traces.h"
#include "../settings.h"
#include "undo_priv.h"

/* ---- names and files ---- */

static void fail_at_key(struct undo *u, const char *key, int code)
{
	(void)cluster_explain_history(u->cluster, key, code, false, &u->failure);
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

	u->cluster->at = cluster_at(point);
	rc = cluster_resolve(u->cluster, key, len, attr);
	u->cluster->at = 0;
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

	if (u->failure.code != 0)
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
	progress_set(u->plan.user.progress, ++u->n_listed);
	if (rc != 0 && rc != -ENOENT && rc != -ENOTDIR && rc != -ELOOP)
		fail_at_key(u, key, rc);
	return rc == 0 ? name : NULL;
}

int undo_list_at(struct undo *u, uint64_t point, uint64_t ino, struct dir_list *list)
{
	int rc;

	u->cluster->at = cluster_at(point);
	rc = cluster_list_dir(u->cluster, ino, list);
	u->cluster->at = 0;
	progress_set(u->plan.user.progress, u->n_listed += list->n);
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
	SCOPED(dir_list_free) struct dir_list list = {0};
	struct fs_attr table;
	size_t n, n_added = 0;
	int rc;

	if (u->failure.code != 0)
		return 0;
	u->cluster->at = cluster_at(point);
	rc = cluster_list_table(u->cluster, strcmp(key, KEY_TABLE_NAME) != 0 ? key : "", &table,
	                        &list);
	u->cluster->at = 0;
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

/* Read the directory `dir` from the cluster, and add its entries as children of `dir`. */
static void list_dir(struct undo *u, struct tree_name *dir)
{
	const struct tree_file *f = dir->file;
	SCOPED(dir_list_free) struct dir_list list = {0};
	int rc;

	if (u->failure.code != 0)
		return;
	if (is_closed(u, dir)) {
		(void)cluster_refuse_right(u->cluster, u->plan.user.command, ACCESS_READ, dir->key,
		                           &u->failure);
		return;
	}
	rc = undo_list_at(u, undo_file(f)->point, f->attr.ino, &list);
	for (size_t i = 0; rc == 0 && i < list.n; i++)
		if (dir->parent != NULL || !history_is_report(fs_str_of(list.at[i].name)))
			(void)add_name(u, dir, list.at[i].name, &list.at[i].attr,
			               undo_file(f)->point, false);
	dir->is_listed = rc == 0;
	if (rc == RFS_ENOTKEPT) {
		dir->is_skipped = true;
		undo_skip(u, dir->key, rc);
	} else if (rc != 0) {
		undo_fail(u, dir, rc == -ESTALE && undo_file(f)->point == PAST_NOW ? -ENOENT : rc);
	}
}

static void list_ahead(struct undo *u, uint64_t point, const struct fs_attr *dir)
{
	u->cluster->at = cluster_at(point);
	if (u->failure.code == 0)
		(void)cluster_list_ahead(u->cluster, dir);
	u->cluster->at = 0;
}

static bool is_wanted(const struct undo *u, const struct tree_name *name, undo_dir_test *test)
{
	return trees_is_dir(name) && !name->is_frame && !undo_name(name)->keeps_names &&
	       test(u, name);
}

void undo_list_dirs(struct undo *u, struct tree_name *name, undo_dir_test *test,
                    void (*compare)(struct undo *u, struct tree_name *dir))
{
	const struct tree_name *next;

	if (is_wanted(u, name, test)) {
		list_dir(u, name);
		if (compare != NULL)
			compare(u, name);
	}
	next = name->children; /* the first child whose listing was not prefetched */
	TREES_EACH_CHILD (child, name) {
		const size_t batch = child == next ? CLUSTER_DIRS_AHEAD : 0;

		for (size_t sent = 0; next != NULL && sent < batch; next = next->hh.next) {
			if (!is_wanted(u, next, test))
				continue;
			list_ahead(u, undo_file(next->file)->point, &next->file->attr);
			if (compare != NULL && !undo_name(next)->is_changed)
				list_ahead(u, undo_name(next)->then_point, &next->file->attr);
			sent++;
		}
		undo_list_dirs(u, child, test, compare);
	}
}

static bool has_entries_to_compare(const struct undo *, const struct tree_name *dir)
{
	const struct tree_file *f = dir->file;

	return undo_file(f)->point == PAST_NOW || f->counterpart == NULL ||
	       f->counterpart->names->is_listed;
}

void undo_list_tree(struct undo *u, struct tree_name *name)
{
	undo_list_dirs(u, name, has_entries_to_compare, NULL);
}

/* ---- setup and cleanup ---- */

static int read_borders(struct undo *u)
{
	const struct fs_attr none = {0};
	struct cluster_call call = {0};
	int rc = own_rights_get(u->cluster, &u->rights);
	struct fs_quota quota;
	struct reader r;

	for (size_t i = 0; rc == 0 && i < u->rights.table->n_dirs; i++)
		if (u->rights.table->dirs[i].zone != 0)
			dir_list_add(&u->borders, u->rights.table->dirs[i].path, &none);
	dir_list_add(&u->borders, FS_STR(KEY_TABLE_NAME), &none);
	if (rc == 0)
		rc = cluster_do(u->cluster, &call, &(struct fs_op){.kind = FS_OP_QUOTA_LIST});
	for (r = reader_of(call.data.data, call.data.len); rc == 0 && fs_quota_next(&r, &quota);)
		cluster_resolve_ahead(u->cluster, quota.path.p, quota.path.len);
	for (r = reader_of(call.data.data, call.data.len); rc == 0 && fs_quota_next(&r, &quota);) {
		struct fs_attr top = none;

		/* Record the inode of the quota's directory as well as its path, because the directory may have had
		 * another path in the history. */
		(void)cluster_resolve(u->cluster, quota.path.p, quota.path.len, &top);
		dir_list_add(&u->borders, quota.path, &top);
	}
	cluster_call_end(&call);
	return rc;
}

int undo_begin(struct undo *u, struct cluster *cluster, struct plan_user user,
               struct undo_options options)
{
	int rc;

	*u = (struct undo){cluster, options,
	                   .plan = {cluster, user, .needs_no_room = true,
	                            .waits_for_locks = !options.ignores_locks},
	                   .spans = history_spans_new(cluster, user.dialog),
	                   .trees = {.follows_inodes = true,
	                             .sets_dir_times = true,
	                             .name_bytes = sizeof(struct undo_name),
	                             .file_bytes = sizeof(struct undo_file)}};
	cluster_send_ahead(cluster, &(struct fs_op){.kind = FS_OP_ACCESS_GET});
	cluster_send_ahead(cluster, &(struct fs_op){.kind = FS_OP_QUOTA_LIST});
	if ((rc = cluster_need_history(cluster, &u->history, &u->failure)) != 0)
		return rc;
	if ((rc = read_borders(u)) != 0)
		return cluster_explain_history(cluster, "", rc, false, &u->failure);
	trees_begin(&u->trees);
	undo_file(u->trees.present.root->file)->point = PAST_NOW;
	progress_begin(user.progress, "reading", 0, false);
	return 0;
}

void undo_end(struct undo *u)
{
	(void)progress_end(u->plan.user.progress);
	cluster_drop_ahead(u->cluster);
	trees_free(&u->trees);
	for (size_t i = 0; i < u->n_skips; i++)
		free(u->skips[i].key);
	free(u->skips);
	text_list_free(&u->off_dirs);
	text_list_free(&u->former_off_paths);
	history_found_free(&u->part);
	history_found_free(&u->all);
	history_found_free(&u->undos);
	history_spans_free(u->spans);
	failure_free(&u->failure);
	plan_free(&u->plan);
	dir_list_free(&u->borders);
	own_rights_free(&u->rights);
}
