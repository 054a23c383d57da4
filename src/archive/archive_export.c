/* Copy files from the cluster to a directory or a tar file. */
#include "archive.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "../base/check.h"
#include "../base/mem.h"
#include "../cluster/own_rights.h"
#include "../cluster/pipeline.h"
#include "../cluster/points.h"
#include "../cluster/tree_walk.h"
#include "../cluster/xattrs.h"
#include "../model/acl.h"

#define AHEAD_FILES_MAX 256u
#define AHEAD_BYTES_MAX (8u << 20)
/* So many files of up to this size are requested before the walk enters their directories. */
#define NEIGHBOURS_MAX      100u
#define NEIGHBOUR_BYTES_MAX 65536u

struct early_xattrs {
	struct buf names;  /* the result of LISTXATTR */
	struct buf values; /* for each name, 4 bytes with the length of its value, and that value */
};

/* A file that was read from the cluster. */
struct exported {
	struct archive_entry *entry;
	struct cluster_value value;
	bool is_plain; /* it is known to have no spelling, and the extended attributes in `xattrs` */
	struct early_xattrs xattrs;
	bool with_privileges;
	bool is_narrowed; /* see narrow_file() */
	bool stripped; /* it has lost set-ID bits or file capabilities */
};

/* ---- the next small files of a directory are read together, to save round trips ---- */

struct read_ahead {
	struct early_file {
		struct cluster_value value;
		struct early_xattrs xattrs;
		bool is_usable;
	} files[AHEAD_FILES_MAX];
	size_t n, next;
};

static int note_answer(struct early_file *f, const struct cluster_call *call, bool is_expected)
{
	const int rc = call->result.err;

	f->is_usable &=
	        is_expected && (rc != 0 || call->result.attr.version == f->value.attr.version);
	return cluster_is_unanswered(rc) || rc == -EINTR ? rc : 0;
}

static int take_contents(void *early_file, struct cluster_call *call)
{
	struct early_file *f = early_file;

	f->value.data = call->data;
	call->data = (struct buf){0};
	return note_answer(f, call,
	                   call->result.err == 0 && f->value.data.len == f->value.attr.size);
}

static int take_xattr_names(void *early_file, struct cluster_call *call)
{
	struct early_file *f = early_file;

	buf_put(&f->xattrs.names, call->data.data, call->data.len);
	return note_answer(f, call, call->result.err == 0);
}

static int take_xattr_value(void *early_file, struct cluster_call *call)
{
	struct early_file *f = early_file;

	buf_put_u32(&f->xattrs.values, (uint32_t)call->data.len);
	buf_put(&f->xattrs.values, call->data.data, call->data.len);
	return note_answer(f, call, call->result.err == 0);
}

/* Returns the name at *at, and advances that offset. NULL: there is no further name. */
static const char *next_xattr_name(const struct early_xattrs *x, size_t *at)
{
	const char *name = *at < x->names.len ? (const char *)x->names.data + *at : NULL;

	*at += name != NULL ? strlen(name) + 1 : 0;
	return name;
}

static void free_xattrs(struct early_xattrs *x)
{
	buf_free(&x->names);
	buf_free(&x->values);
}

static int take_spelling(void *early_file, struct cluster_call *call)
{
	return note_answer(early_file, call, call->result.err == -ENODATA);
}

static void drop_files(struct read_ahead *r)
{
	for (; r->next < r->n; r->next++) {
		cluster_value_free(&r->files[r->next].value);
		free_xattrs(&r->files[r->next].xattrs);
	}
	r->n = r->next = 0;
}

static bool is_small_file(const struct fs_attr *a)
{
	return S_ISREG(a->mode) && a->size <= FS_READ_BYTES_MAX;
}

struct file_ops {
	struct fs_op read, list, spelling;
};

static struct file_ops ops_of_file(const struct fs_attr *a)
{
	return (struct file_ops){
	        {FS_OP_READ, .ino = a->ino, .range.size = a->size},
	        {FS_OP_LISTXATTR, .ino = a->ino},
	        {FS_OP_GETXATTR, .ino = a->ino, .xattr.name = FS_STR(FS_XATTR_SPELLING)}};
}

/* Request the files of the next subdirectories of `level` whose listings have arrived. */
static void request_neighbours(struct cluster *cluster, const struct tree_level *level)
{
	for (size_t i = level->next, n = 0; i < level->dir.n_ahead && n < NEIGHBOURS_MAX; i++) {
		struct reader r = cluster_peek_listing(cluster, level->dir.at[i].attr.ino);

		for (struct fs_dirent e; n < NEIGHBOURS_MAX && fs_dirent_next(&r, &e); n++) {
			const struct file_ops ops = ops_of_file(&e.attr);

			if (!S_ISREG(e.attr.mode) || e.attr.size > NEIGHBOUR_BYTES_MAX)
				continue;
			cluster_send_ahead(cluster, &ops.read);
			cluster_send_ahead(cluster, &ops.list);
			cluster_send_ahead(cluster, &ops.spelling);
		}
	}
}

static int read_xattr_values(struct read_ahead *r, struct cluster *cluster)
{
	struct pipeline p = {.cluster = cluster};

	for (struct early_file *f = r->files; f < r->files + r->n; f++) {
		const char *name;

		for (size_t at = 0; (name = next_xattr_name(&f->xattrs, &at)) != NULL;)
			(void)pipeline_send(&p,
			                    &(struct fs_op){FS_OP_GETXATTR,
			                                    .ino = f->value.attr.ino,
			                                    .xattr.name = fs_str_of(name)},
			                    take_xattr_value, f);
	}
	return pipeline_drain(&p);
}

/* A file counts only if it is still as its directory has listed it. */
static int read_files(struct read_ahead *r, struct cluster *cluster, const struct tree_level *level)
{
	const struct dir_entry *e = level->dir.at + level->next - 1,
	                       *end = level->dir.at + level->dir.n;
	struct pipeline p = {.cluster = cluster};

	drop_files(r);
	for (uint64_t bytes = 0; e < end && is_small_file(&e->attr) && r->n < AHEAD_FILES_MAX &&
	                         bytes < AHEAD_BYTES_MAX;
	     e++) {
		struct early_file *f = &r->files[r->n++];
		const struct file_ops ops = ops_of_file(&e->attr);

		*f = (struct early_file){.value.attr = e->attr, .is_usable = true};
		bytes += e->attr.size;
		(void)pipeline_send(&p, &ops.read, take_contents, f);
		(void)pipeline_send(&p, &ops.list, take_xattr_names, f);
		(void)pipeline_send(&p, &ops.spelling, take_spelling, f);
	}
	return pipeline_drain(&p) != 0 ? p.rc : read_xattr_values(r, cluster);
}

/* Get the current file of a walk. 1: `out` has its contents and extended attributes, and the file has no
 * spelling. 0: the caller must read the file itself. Errors: those of cluster_wait() that mean no answer. */
static int read_ahead_take(struct read_ahead *r, struct cluster *cluster, const struct tree_walk *w,
                           struct exported *out)
{
	const struct tree_level *level = &w->levels[w->depth - 1];
	const struct fs_attr *listed = &level->dir.at[level->next - 1].attr;
	struct early_file *f;
	int rc;

	if (!is_small_file(listed))
		return 0;
	if ((r->next == r->n || r->files[r->next].value.attr.ino != listed->ino) &&
	    (rc = read_files(r, cluster, level)) != 0)
		return rc;
	f = &r->files[r->next++];
	out->value = f->value;
	out->xattrs = f->xattrs;
	return f->is_usable;
}

static int explain_read(struct copying *x, const char *key, int code)
{
	if (code == -EAGAIN)
		return failure_set(&x->failure, code,
		                   "%s changed during the export, and the history does not have "
		                   "its earlier state. So the copy is incomplete. Run the command "
		                   "again, or export a snapshot with --at",
		                   key[0] != '\0' ? key : "/");
	return cluster_explain(x->cluster, key, code, false, &x->failure);
}

static int skip_unkept(struct copying *x, int code)
{
	if (x->moment.index != 0)
		return code;
	return cluster_skip_unkept(x->plan.user.dialog, archive_key(x), code, &x->unkept);
}

/* ---- attributes ---- */

static int add_xattr(void *exported, const char *name, const void *value, size_t len)
{
	struct exported *f = exported;

	if (strcmp(name, "security.capability") == 0 && !f->with_privileges)
		f->stripped = true;
	else if (!f->is_narrowed || strcmp(name, ACL_XATTR_ACCESS) != 0)
		archive_entry_xattr_add_entry(f->entry, name, value, len);
	return 0;
}

static int add_early_xattrs(struct exported *f)
{
	struct reader values = reader_of(f->xattrs.values.data, f->xattrs.values.len);
	const char *name;

	for (size_t at = 0; (name = next_xattr_name(&f->xattrs, &at)) != NULL;) {
		const struct fs_str value = fs_str_read(&values, reader_u32(&values));

		(void)add_xattr(f, name, value.p, value.len);
	}
	return 0;
}

static int add_target(struct copying *x, struct exported *f)
{
	char target[FS_PATH_BYTES_MAX + 1];
	const int rc = cluster_read_link(x->cluster, f->value.attr.ino, target);

	archive_entry_set_symlink(f->entry, target);
	return rc;
}

/* Set the path of the current file in the copy. */
static void set_path(struct copying *x, struct archive_entry *e)
{
	const char *path = archive_key(x) + (x->is_in_table ? strlen(KEY_TABLE_NAME) : x->root_len);
	char in_table[KEY_TABLE_PATH_BYTES_MAX + 1];

	if (x->is_in_table) {
		(void)snprintf(in_table, sizeof(in_table), ARCHIVE_KEYS_DIR "%s", path);
		archive_entry_set_pathname(e, in_table);
	} else {
		archive_entry_set_pathname(e, *path == '\0' ? "." : path + (x->root_len > 0));
	}
}

/* Give `f` the narrower mode and the owner of `closed`. Its access control list would widen that mode again. */
static void narrow_file(struct exported *f, const struct fs_attr *closed)
{
	struct fs_attr *a = &f->value.attr;

	f->is_narrowed = closed->mode != a->mode || closed->acl_limits != a->acl_limits;
	*a = *closed;
}

/* Create f->entry for the current file, whose attributes are in f->value. */
static int describe_file(struct copying *x, struct exported *f)
{
	const struct fs_attr *a = &f->value.attr;
	struct stat st;
	int rc;

	/* A single file lands in a directory that keeps its own mode. */
	if (x->only != NULL && x->top_fd >= 0 && !x->made_top && !S_ISLNK(a->mode)) {
		struct fs_attr closed = *a;

		fs_attr_close_like(&closed, &x->top);
		narrow_file(f, &closed);
	}
	st = fs_stat_of(a);
	f->with_privileges = x->keeps_privileges;
	if (!f->with_privileges && !S_ISDIR(a->mode))
		st.st_mode &= ~(mode_t)(S_ISUID | S_ISGID);
	f->stripped = st.st_mode != a->mode;
	f->entry = archive_entry_new();
	archive_entry_copy_stat(f->entry, &st);
	set_path(x, f->entry);
	if (f->is_plain)
		return add_early_xattrs(f);
	rc = S_ISLNK(a->mode)   ? add_target(x, f)
	     : S_ISREG(a->mode) ? archive_describe_key(x, f->entry, a->ino)
	                        : 0;
	if (rc != 0)
		return rc;
	rc = xattrs_each(x->cluster, a->ino, add_xattr, f);
	/* The history may have the files of a directory, although it lacks its extended attributes. */
	return S_ISDIR(a->mode) ? skip_unkept(x, rc) : rc;
}

/* ---- files ---- */

static void free_exported(struct exported *f)
{
	archive_entry_free(f->entry);
	cluster_value_free(&f->value);
	free_xattrs(&f->xattrs);
	*f = (struct exported){0};
}

/* The arguments of the functions that moment_read() calls. */
struct reading {
	struct copying *x;
	struct tree_walk *w;
	const struct dir_entry *listed;
	struct exported *f;
	struct rfs_err *err;
};

static int read_listed(void *reading)
{
	const struct reading *r = reading;
	struct cluster *cluster = r->x->cluster;
	const struct fs_attr *listed = &r->listed->attr;
	struct fs_result old;
	int rc = 0;

	free_exported(r->f);
	r->f->value.attr = *listed;
	if (S_ISREG(listed->mode))
		rc = cluster_value_get_at(cluster, tree_walk_parent(r->w), r->listed->name,
		                          &r->f->value, r->err);
	else if (listed->version > r->x->moment.index && r->x->moment.index != 0 &&
	         (rc = cluster_ask(cluster, &(struct fs_op){FS_OP_GETATTR, .ino = listed->ino},
	                           &old)) == 0)
		r->f->value.attr = old.attr;
	return rc != 0 ? rc : describe_file(r->x, r->f);
}

/* Read the contents and all attributes of a file. */
static int read_file(struct reading *r)
{
	struct copying *x = r->x;
	int rc = read_ahead_take(x->ahead, x->cluster, r->w, r->f);

	if (rc == 1 && (x->moment.index == 0 || r->f->value.attr.version <= x->moment.index)) {
		r->f->is_plain = true;
		return describe_file(x, r->f);
	}
	if (rc < 0)
		return rc;
	rc = moment_read(x->cluster, &x->moment, read_listed, r);
	return rc == -ENOENT ? -EAGAIN : rc;
}

static int list_entered(void *reading)
{
	const struct reading *r = reading;
	struct tree_level *level = &r->w->levels[r->w->depth - 1];

	dir_list_free(&level->dir);
	level->dir = (struct dir_list){0};
	return cluster_list_dir(r->x->cluster, level->ino, &level->dir);
}

static int write_file(struct copying *x, const struct archive_sink *sink, struct exported *f)
{
	archive_link(x, f->entry);
	if (archive_entry_hardlink(f->entry) == NULL) {
		x->unprivileged += f->stripped;
		x->vanishing += f->value.attr.owner != 0 || f->value.attr.ttl_s != 0;
	}
	archive_count(x, f->entry);
	return sink->add(x, f->entry, &f->value);
}

/* Let the walk continue in the directory `f`. The walk takes f->entry. */
static int enter_directory(struct copying *x, struct tree_walk *w, struct exported *f)
{
	int rc;

	(void)tree_walk_enter(w, f->value.attr.ino, f->entry);
	rc = moment_read(x->cluster, &x->moment, list_entered, &(struct reading){x, .w = w});
	if (rc == -ENOENT)
		rc = -EAGAIN;
	if (w->depth > 1)
		request_neighbours(x->cluster, &w->levels[w->depth - 2]);
	f->entry = NULL;
	rc = skip_unkept(x, rc);
	return rc == 0 ? 0 : explain_read(x, archive_key(x), rc);
}

/* Request the listings and attributes of the current directory of the walk, and of the next ones beside it. */
static void request_next_dirs(struct cluster *cluster, struct tree_walk *w)
{
	struct tree_level *level = &w->levels[w->depth - 1];
	size_t i = level->next - 1;

	if (i < level->dir.n_ahead)
		return;
	for (cluster_list_next_ahead(cluster, &level->dir, i); i < level->dir.n_ahead; i++)
		if (S_ISDIR(level->dir.at[i].attr.mode))
			cluster_send_ahead(cluster, &(struct fs_op){FS_OP_LISTXATTR,
			                                    .ino = level->dir.at[i].attr.ino});
}

/* Export the current file of the walk. */
static int export_file(struct copying *x, const struct archive_sink *sink, struct tree_walk *w,
                       const struct dir_entry *listed)
{
	uint32_t mode = listed->attr.mode;
	struct exported f = {0};
	struct rfs_err err = {0};
	int rc, status = 0;

	if (cluster_is_interrupted(x->cluster))
		return archive_interrupted(x);
	if (S_ISSOCK(mode)) { /* archives cannot contain sockets */
		x->skipped++;
		return 0;
	}
	if ((S_ISCHR(mode) || S_ISBLK(mode)) && !x->keeps_privileges) {
		x->devices++;
		return 0;
	}
	if (S_ISDIR(mode))
		request_next_dirs(x->cluster, w);
	rc = read_file(&(struct reading){x, w, listed, &f, &err});
	if (rc == 0) {
		if ((status = write_file(x, sink, &f)) == 0 && S_ISDIR(mode))
			status = enter_directory(x, w, &f);
	} else if (err.code != 0) {
		status = failure_set(&x->failure, -EIO, "%s: %s", archive_key(x), err.msg);
	} else if (skip_unkept(x, rc) != 0) {
		status = explain_read(x, archive_key(x), rc);
	}
	free_exported(&f);
	return status;
}

static int export_table_files(struct copying *x, const struct archive_sink *sink,
                              struct tree_walk *w, const struct fs_attr *table)
{
	struct exported dir = {.value.attr = *table};
	const struct dir_entry *listed;
	int rc, status;

	/* The modes of the directories that the keys name do not protect the files here. */
	dir.value.attr.mode = S_IFDIR | 0700;
	rc = describe_file(x, &dir);
	status =
	        rc == 0 ? write_file(x, sink, &dir) : explain_read(x, KEY_TABLE_NAME, rc);
	while (status == 0 && (listed = tree_walk_next(w)) != NULL)
		status = export_file(x, sink, w, listed);
	if (status == 0 && sink->leave != NULL)
		status = sink->leave(x, dir.entry);
	free_exported(&dir);
	return status;
}

struct table_listing {
	struct cluster *cluster;
	const char *top;
	struct fs_attr attr;
	struct dir_list all;
};

static int list_table(void *table_listing)
{
	struct table_listing *t = table_listing;

	dir_list_free(&t->all);
	t->all = (struct dir_list){0};
	return cluster_list_table(t->cluster, t->top, &t->attr, &t->all);
}

/* Export the keys of the table that are below the copied directory, which is the current file. */
static int export_table(struct copying *x, const struct archive_sink *sink)
{
	SCOPED(mem_free_text)
	char *top = mem_strdup(archive_key(x)),
	     *below = mem_printf("%s/", top);
	struct tree_walk w = {.path = &x->key};
	struct table_listing table = {x->cluster, .top = top};
	const int rc = moment_read(x->cluster, &x->moment, list_table, &table);
	int status = rc == 0 ? 0 : explain_read(x, KEY_TABLE_NAME, rc);
	struct dir_list *files;

	buf_clear(&x->key);
	buf_printf(&x->key, KEY_TABLE_NAME);
	x->is_in_table = true;
	files = &tree_walk_enter(&w, table.attr.ino, NULL)->dir;
	for (const struct dir_entry *e = table.all.at; e < table.all.at + table.all.n; e++)
		if (top[0] == '\0' || key_table_begins_with(fs_str_of(e->name), fs_str_of(below)))
			dir_list_add(files, fs_str_of(e->name), &e->attr);
	if (status == 0 && files->n > 0)
		status = export_table_files(x, sink, &w, &table.attr);
	(void)tree_walk_leave(&w);
	x->is_in_table = false;
	buf_clear(&x->key);
	buf_printf(&x->key, "%s", top);
	dir_list_free(&table.all);
	return status;
}

static int export_tree(struct copying *x, const struct archive_sink *sink, struct exported *top,
                       const struct access_view *view)
{
	struct tree_walk w = {.path = &x->key};
	int status = enter_directory(x, &w, top);

	while (w.depth > 0) {
		const struct dir_entry *listed = status == 0 ? tree_walk_next(&w) : NULL;
		struct archive_entry *dir;

		if (listed != NULL && x->only != NULL && strcmp(listed->name, x->only) != 0)
			continue;
		if (listed != NULL &&
		    access_level_of_path(view, fs_str_of(archive_key(x))) < ACCESS_PASS)
			continue;
		if (listed != NULL) {
			status = export_file(x, sink, &w, listed);
			continue;
		}
		dir = tree_walk_leave(&w);
		if (status == 0 && w.depth == 0 && x->only == NULL)
			status = export_table(x, sink);
		if (status == 0 && w.depth == 0)
			status = sink->close(x, dir);
		else if (status == 0 && sink->leave != NULL)
			status = sink->leave(x, dir);
		archive_entry_free(dir);
	}
	return status;
}

static int read_top(void *reading)
{
	const struct reading *r = reading;
	struct copying *x = r->x;
	uint64_t version;
	int rc;

	free_exported(r->f);
	if ((rc = cluster_resolve(x->cluster, archive_key(x), x->key.len, &r->f->value.attr)) != 0)
		return rc;
	(void)cluster_list_ahead(x->cluster, &r->f->value.attr);
	x->top = r->f->value.attr;
	/* The directories above are not part of the copy, so they may change. */
	version = x->cluster->newest_version;
	rc = cluster_close_like_parents(x->cluster, archive_key(x), 0, &x->top);
	x->cluster->newest_version = version;
	narrow_file(r->f, &x->top);
	if (rc != 0)
		return rc;
	return S_ISDIR(x->top.mode) ? describe_file(x, r->f) : -ENOTDIR;
}

static int export_readable(struct copying *x, const struct access_view *view)
{
	const struct archive_sink *sink = x->is_tar ? &archive_to_tar : &archive_to_dir;
	struct exported top = {0};
	const int rc =
	        moment_read(x->cluster, &x->moment, read_top, &(struct reading){x, .f = &top});
	int status;

	status = rc == 0 ? sink->open(x, top.entry) : explain_read(x, archive_key(x), rc);
	if (status == 0)
		status = export_tree(x, sink, &top, view);
	/* An incomplete tar file must not get the end marker, which would make it look complete. */
	if (status != 0 && x->archive != NULL)
		(void)archive_write_fail(x->archive);
	free_exported(&top);
	return status;
}

/* Unless `exports`, only check again which directories are unreadable. */
static int read_prefix(struct copying *x, const char *prefix, bool exports)
{
	const char *command = x->plan.user.command;
	struct own_rights rights;
	int rc = own_rights_get_for_prefix(x->cluster, &rights, prefix, command, &x->failure);

	if (rc == 0 && exports)
		rc = export_readable(x, rights.view);
	rfs_check(rc == x->failure.code);
	if (rc == 0)
		x->closed = own_rights_report_gaps(x->cluster, &rights, prefix, command,
		                                   x->plan.user.dialog);
	own_rights_free(&rights);
	return rc;
}

static int begin_moment(struct copying *x)
{
	const int rc = moment_begin(x->cluster, &x->moment);

	return rc == 0 ? 0 : explain_read(x, archive_key(x), rc);
}

int archive_export(struct copying *x, const char *key)
{
	SCOPED(mem_free_text) char *prefix = mem_printf("%s%s", key, key[0] != '\0' ? "/" : "");

	if (archive_begin(x, key, false) == 0 && begin_moment(x) == 0) {
		cluster_resolve_ahead(x->cluster, key, x->key.len);
		cluster_resolve_parents_ahead(x->cluster, key, 0);
		cluster_find_table_ahead(x->cluster);
		x->ahead = mem_zalloc(sizeof(*x->ahead));
		/* A revocation during the export may have hidden names without an error. */
		if (read_prefix(x, prefix, true) == 0 && x->closed == 0)
			(void)read_prefix(x, prefix, false);
		drop_files(x->ahead);
		free(x->ahead);
	}
	return archive_end(x);
}

