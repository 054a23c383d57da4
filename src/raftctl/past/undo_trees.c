/* Reads the files that an undo or revert concerns into memory: as they were in the history, and as they are now. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../core/identity.h"
#include "../keys/call.h"
#include "../keys/list_dir.h"
#include "../keys/point.h"
#include "off_dirs.h"
#include "undo.h"

/* ---- names and files ---- */

struct undo_file *undo_find_file(const struct undo_tree *t, uint64_t ino)
{
	struct undo_file *f;

	HASH_FIND(hh, t->by_ino, &ino, sizeof(ino), f);
	return f;
}

struct undo_name *undo_find_name(const struct undo_name *dir, const char *text)
{
	struct undo_name *name = NULL;

	if (dir != NULL)
		HASH_FIND_STR(dir->children, text, name);
	return name;
}

static void put_path(struct buf *b, const struct undo_name *name)
{
	if (name->parent == NULL)
		return;
	put_path(b, name->parent);
	buf_printf(b, "%s%s", b->len > 0 ? "/" : "", name->text);
}

char *undo_path(const struct undo_name *name)
{
	struct buf b = {0};
	char *path;

	put_path(&b, name);
	path = mem_strndup(b.len > 0 ? (const char *)b.data : "", b.len);
	buf_free(&b);
	return path;
}

static void fail_at_key(struct undo *u, const char *key, int code)
{
	(void)progress_end(&u->progress);
	u->status = ctl_past_failed(u->ctl, key, code, false);
}

void undo_fail(struct undo *u, const struct undo_name *name, int code)
{
	char *path = undo_path(name);

	fail_at_key(u, path, code);
	free(path);
}

void undo_skip(struct undo *u, const struct undo_name *name, int why)
{
	u->skips = mem_grow(u->skips, &u->cap_skips, u->n_skips + 1, sizeof(*u->skips));
	u->skips[u->n_skips++] = (struct undo_skip){undo_path(name), why};
}

static size_t find_region(const struct undo *u, const struct undo_name *dir)
{
	char *path = undo_path(dir);
	size_t i = u->borders.n;

	while (i > 0 && strcmp(u->borders.at[i - 1].name, path) != 0 &&
	       u->borders.at[i - 1].attr.ino != dir->file->attr.ino)
		i--;
	free(path);
	return i > 0 || dir->parent == NULL ? i : dir->parent->region;
}

static bool is_in_reach(const struct undo_name *a, const struct undo_name *b)
{
	return a->parent == NULL || b->parent == NULL || a->parent->region == b->parent->region;
}

/* Set name->file to the undo_file of the inode `attr`; hard links share one. If the other tree has the same inode, pair
 * the two files.
 *
 * A directory with is_frame set is only an ancestor of the files to restore. It gets a separate undo_file, which is
 * neither paired nor entered in by_ino. */
static void attach_file(struct undo *u, struct undo_name *name, const struct fs_attr *attr,
                        uint64_t point)
{
	struct undo_tree *own = point == PAST_NOW ? &u->now : &u->old,
	                 *other = point == PAST_NOW ? &u->old : &u->now;
	struct undo_file *known = undo_find_file(own, attr->ino), *f = known, *counterpart;

	if (name->is_frame || f == NULL || S_ISDIR(attr->mode) || !is_in_reach(f->names, name)) {
		f = mem_dup(&(struct undo_file){*attr, .point = point, .version = attr->version,
		                                .next = u->files},
		            sizeof(*f));
		u->files = f;
	} else if (point < f->point) {
		f->attr = *attr;
		f->point = point;
	}
	name->file = f;
	name->next_name = f->names;
	f->names = name;
	f->n_names++;
	if (name->is_frame || known != NULL)
		return;
	HASH_ADD(hh, own->by_ino, attr.ino, sizeof(attr->ino), f);
	counterpart = undo_find_file(other, attr->ino);
	if (counterpart != NULL && is_in_reach(counterpart->names, name) &&
	    !undo_vanishes(own == &u->old ? f : counterpart)) {
		f->counterpart = counterpart;
		counterpart->counterpart = f;
	}
}

static struct undo_name *add_name(struct undo *u, struct undo_name *dir, const char *text,
                                  const struct fs_attr *attr, uint64_t point, bool is_frame)
{
	struct undo_name *name = undo_find_name(dir, text);

	if (name != NULL && (is_frame || !name->is_frame))
		return name;
	if (name == NULL) {
		name = mem_zalloc(sizeof(*name) + strlen(text) + 1);
		memcpy(name->text, text, strlen(text));
		name->parent = dir;
		if (dir != NULL)
			HASH_ADD_STR(dir->children, text, name);
	}
	name->is_frame = is_frame;
	attach_file(u, name, attr, point);
	if (undo_is_dir(name))
		name->region = find_region(u, name);
	return name;
}

/* ---- reading ---- */

static int resolve_at(struct undo *u, uint64_t point, const char *key, size_t len,
                      struct fs_attr *attr)
{
	int rc;

	u->ctl->at = ctl_at(point);
	rc = ctl_resolve(u->ctl, key, len, attr);
	u->ctl->at = 0;
	return rc;
}

struct undo_name *undo_add_key(struct undo *u, const char *key, uint64_t point,
                               const struct fs_attr *known)
{
	struct undo_name *name = point == PAST_NOW ? u->now.root : u->old.root;
	struct fs_str rest = fs_str_of(key), part;
	char text[FS_NAME_BYTES_MAX + 1];
	struct fs_attr attr;
	int rc = 0;

	if (u->status != CTL_DONE)
		return NULL;
	if (key[0] == '\0' && (rc = resolve_at(u, point, key, 0, &attr)) == 0) {
		name->is_frame = false;
		attach_file(u, name, &attr, point);
	}
	while (rc == 0 && key_table_path_next(fs_str_of(key), &rest, &part)) {
		const size_t len = (size_t)(part.p - key) + part.len;
		struct undo_name *above;

		(void)snprintf(text, sizeof(text), "%.*s", (int)part.len, part.p);
		above = undo_find_name(name, text);
		if (!undo_is_dir(name) || (known != NULL && key[len] == '\0' && known->ino == 0))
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

int undo_list_at(struct undo *u, uint64_t point, uint64_t ino, struct ctl_dir *list)
{
	int rc;

	u->ctl->at = ctl_at(point);
	rc = ctl_list_dir(u->ctl, ino, list);
	u->ctl->at = 0;
	progress_set(&u->progress, u->n_listed += list->n);
	return rc;
}

/* Whether the etcd key that is stored as .raft/keys/`name` lies in a directory whose history is off. The history lacks
 * such a key even if it existed at the time, so it must not be reverted. */
static bool is_unkept_key(const struct undo *u, const char *name)
{
	char bytes[FS_NAME_BYTES_MAX], key[FS_NAME_BYTES_MAX + 1];
	const struct fs_str dir =
	        etcd_directory_of(etcd_path_of(key_table_key(fs_str_of(name), bytes)));

	(void)snprintf(key, sizeof(key), "%.*s", (int)dir.len, dir.len > 0 ? dir.p : "");
	return past_find_off_dir(u->rights.table, key) != NULL;
}

size_t undo_add_table_keys(struct undo *u, const char *key, uint64_t point)
{
	char path[KEY_TABLE_PATH_BYTES_MAX + 1];
	struct ctl_dir list = {0};
	struct fs_attr table;
	size_t n, n_added = 0;
	int rc;

	if (u->status != CTL_DONE)
		return 0;
	u->ctl->at = ctl_at(point);
	rc = ctl_list_table(u->ctl, strcmp(key, KEY_TABLE_NAME) != 0 ? key : "", &table, &list);
	u->ctl->at = 0;
	if (rc != 0)
		fail_at_key(u, KEY_TABLE_NAME, rc);
	for (n = 0; n < list.n; n++) {
		if (is_unkept_key(u, list.at[n].name))
			continue;
		(void)snprintf(path, sizeof(path), KEY_TABLE_NAME "/%s", list.at[n].name);
		(void)undo_add_key(u, path, point, NULL);
		/* The present tree needs the directory .raft/keys too. Looking up one key in that tree adds the
		 * directory. */
		if (n_added++ == 0)
			(void)undo_add_key(u, path, PAST_NOW, NULL);
	}
	ctl_dir_free(&list);
	return n;
}

/* Whether the certificate lacks the right to read `dir`. The nodes would then silently omit names from its listing, and
 * the plan would be incomplete. */
static bool is_closed(const struct undo *u, const struct undo_name *dir)
{
	const struct access_table *t = u->rights.table;

	for (size_t i = 0; u->rights.view != NULL && i < t->n_dirs; i++)
		if (t->dirs[i].ino == dir->file->attr.ino)
			return access_level_of_dir(u->rights.view, &t->dirs[i]) < ACCESS_READ;
	return false;
}

void undo_list_dir(struct undo *u, struct undo_name *dir)
{
	const struct undo_file *f = dir->file;
	struct ctl_dir list = {0};
	int rc;

	if (u->status != CTL_DONE)
		return;
	if (is_closed(u, dir)) {
		char *path = undo_path(dir);

		(void)progress_end(&u->progress);
		u->status = ctl_refuse_right(u->ctl, u->ctl->args.command->name, ACCESS_READ, path);
		free(path);
		return;
	}
	rc = undo_list_at(u, f->point, f->attr.ino, &list);
	for (size_t i = 0; rc == 0 && i < list.n; i++)
		(void)add_name(u, dir, list.at[i].name, &list.at[i].attr, f->point, false);
	ctl_dir_free(&list);
	dir->is_listed = rc == 0;
	if (rc == RFS_ENOTKEPT) {
		dir->is_skipped = true;
		undo_skip(u, dir, rc);
	} else if (rc != 0) {
		undo_fail(u, dir, rc == -ESTALE && f->point == PAST_NOW ? -ENOENT : rc);
	}
}

void undo_list_tree(struct undo *u, struct undo_name *name)
{
	const struct undo_file *f = name->file;

	if (undo_is_dir(name) && !name->is_frame &&
	    (f->point == PAST_NOW || f->counterpart == NULL || f->counterpart->names->is_listed))
		undo_list_dir(u, name);
	UNDO_EACH_CHILD (child, name)
		undo_list_tree(u, child);
}

/* ---- beginning and end ---- */

static int read_borders(struct undo *u)
{
	const struct fs_attr none = {0};
	struct ctl_call call = {0};
	int rc = own_rights_get(u->ctl, &u->rights);
	struct fs_quota quota;
	struct reader r;

	for (size_t i = 0; rc == 0 && i < u->rights.table->n_dirs; i++)
		if (u->rights.table->dirs[i].zone != 0)
			ctl_dir_add(&u->borders, u->rights.table->dirs[i].path, &none);
	ctl_dir_add(&u->borders, FS_STR(KEY_TABLE_NAME), &none);
	if (rc == 0)
		rc = ctl_do(u->ctl, &call, &(struct fs_op){.kind = FS_OP_QUOTA_LIST});
	for (r = reader_of(call.data.data, call.data.len); rc == 0 && fs_quota_next(&r, &quota);) {
		struct fs_attr top = none;

		/* Also remember the inode of the directory with the quota, because that directory may have had another
		 * path in the history. */
		(void)ctl_resolve(u->ctl, quota.path.p, quota.path.len, &top);
		ctl_dir_add(&u->borders, quota.path, &top);
	}
	ctl_call_end(&call);
	return rc;
}

int undo_begin(struct undo *u, struct ctl *ctl)
{
	const struct fs_attr root = {.ino = FS_ROOT_INO, .mode = S_IFDIR};
	int rc;

	*u = (struct undo){.ctl = ctl,
	                   .plan = {ctl, .needs_no_room = true},
	                   .touches = ctl_has_option(ctl, "touch")};
	if ((rc = ctl_need_history(ctl, &u->history)) != CTL_DONE)
		return rc;
	if ((rc = read_borders(u)) != 0)
		return ctl_past_failed(ctl, "", rc, false);
	u->version = ctl->client != NULL ? client_protocol_version(ctl->client) : FS_VERSION_MAX;
	u->old.root = add_name(u, NULL, "", &root, 0, true);
	u->now.root = add_name(u, NULL, "", &root, PAST_NOW, true);
	progress_begin(&u->progress, "reading", 0, false);
	return CTL_DONE;
}

static void free_names(struct undo_name *name)
{
	struct undo_name *child = name->children;

	HASH_CLEAR(hh, name->children);
	while (child != NULL) {
		struct undo_name *next = child->hh.next;

		free_names(child);
		child = next;
	}
	free(name);
}

void undo_end(struct undo *u)
{
	if (u->old.root != NULL) {
		(void)progress_end(&u->progress);
		free_names(u->old.root);
		free_names(u->now.root);
	}
	HASH_CLEAR(hh, u->old.by_ino);
	HASH_CLEAR(hh, u->now.by_ino);
	for (struct undo_file *f = u->files; f != NULL; f = u->files) {
		u->files = f->next;
		free(f);
	}
	for (size_t i = 0; i < u->n_steps; i++) {
		free(u->steps[i].key);
		free(u->steps[i].from);
	}
	for (size_t i = 0; i < u->n_skips; i++)
		free(u->skips[i].key);
	free(u->steps);
	free(u->skips);
	free(u->again);
	free(u->who);
	plan_free(&u->plan);
	ctl_dir_free(&u->borders);
	own_rights_free(&u->rights);
}
