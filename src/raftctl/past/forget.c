/* Freeing a file saves its contents in the history. So all removed files are freed first, and only then
 * are the images emptied. */
#include "forget.h"

#include <errno.h>
#include "../../model/key_table.h"
#include "forget_copies.h"
#include "forget_steps.h"

/* ---- finding the inodes ---- */

static void note_entry(struct forget_step *step, const struct past_trace *t)
{
	forget_add_number(t->is_dir ? &step->dirs : &step->found, t->number);
	if (!t->is_dir && t->changed_at != 0 && t->removed_at == 0)
		forget_add_number(&step->f->replacements, t->changed_at);
}

/* Replace step->dirs by the directories that have had `name` in one of them, and add the other inodes to
 * step->found. A name that is removed meanwhile becomes an old one, so the old ones are read last. */
static int descend(struct forget_step *step, struct fs_str name)
{
	struct forget_numbers dirs = step->dirs;
	int rc;

	step->dirs = (struct forget_numbers){0};
	step->op.forget.name = name;
	rc = forget_run_step(step, PAST_ENTRIES, &dirs);
	if (rc == 0)
		rc = forget_run_step(step, PAST_OLD_ENTRIES, &dirs);
	forget_sort_numbers(&step->dirs);
	forget_free_numbers(&dirs);
	return rc;
}

/* Each of two directories may have been in the other one, so none is read twice. */
static int descend_all(struct forget_step *step)
{
	struct forget_numbers seen = {0};
	int rc = 0;

	while (rc == 0 && step->dirs.n > 0) {
		size_t n = 0;

		for (size_t i = 0; i < step->dirs.n; i++)
			if (!forget_has_number(&seen, step->dirs.at[i]))
				step->dirs.at[n++] = step->dirs.at[i];
		step->dirs.n = n;
		for (size_t i = 0; i < n; i++) {
			forget_add_number(&seen, step->dirs.at[i]);
			forget_add_number(&step->found, step->dirs.at[i]);
		}
		forget_sort_numbers(&seen);
		rc = descend(step, FS_STR(""));
	}
	forget_free_numbers(&seen);
	return rc;
}

/* The traces of the table's entries have keys as their paths. */
static void note_table_entry(struct forget_step *step, const struct past_trace *t)
{
	struct forget *f = step->f;
	const struct fs_str key = fs_str_of(f->key), path = etcd_path_of(t->path);
	char file[KEY_TABLE_PATH_BYTES_MAX];

	if (f->is_recursive ? !key_path_is_within(path, key) && !key_table_is_name(FS_ROOT_INO, key)
	                    : fs_str_cmp(path, key) != 0)
		return;
	forget_add_number(&step->found, t->number);
	if (step->op.forget.records == PAST_ENTRIES)
		forget_add_path(&f->table_files,
		                key_table_path(path, etcd_spelling_of(t->path), file));
}

/* Add the inodes that have had the key, or one below it, in the table of keys. */
static int find_table_keys(struct forget_step *step)
{
	int rc;

	forget_free_paths(&step->f->table_files);
	forget_free_numbers(&step->dirs);
	forget_add_number(&step->dirs, FS_ROOT_INO);
	rc = descend(step, FS_STR(KEY_TABLE_NAME));
	step->on_trace = note_table_entry;
	return rc == 0 ? descend(step, FS_STR("")) : rc;
}

static int find_inodes(struct forget *f)
{
	struct forget_step step = {{.kind = FS_OP_PAST_TRACE}, note_entry, .f = f};
	struct fs_str path = fs_str_of(f->key), name;
	int rc = 0;

	forget_add_number(&step.dirs, FS_ROOT_INO);
	while (rc == 0 && key_table_path_next(fs_str_of(f->key), &path, &name)) {
		step.found.n = f->parents.n = f->replacements.n = 0;
		for (size_t i = 0; i < step.dirs.n; i++)
			forget_add_number(&f->parents, step.dirs.at[i]);
		rc = descend(&step, name);
	}
	if (step.found.n == 0 && step.dirs.n > 0)
		f->parents.n = 0;
	f->was_dir = step.dirs.n > 0;
	if (rc == 0 && f->is_recursive)
		rc = descend_all(&step);
	if (rc == 0)
		rc = find_table_keys(&step);
	for (size_t i = 0; i < step.found.n; i++)
		forget_add_number(&f->inodes, step.found.at[i]);
	forget_sort_numbers(&f->inodes);
	forget_sort_numbers(&f->replacements);
	forget_free_numbers(&step.found);
	forget_free_numbers(&step.dirs);
	return rc;
}

/* ---- their other names, and their contents ---- */

static bool is_own_path(const struct forget *f, struct fs_str path)
{
	const struct fs_str key = fs_str_of(f->key);
	struct fs_str name;

	return key_path_is_within(path, key) ||
	       (key_table_has_path(path, &name) && key_table_is_within(name, key));
}

static void note_inode(struct forget_step *step, const struct past_trace *t)
{
	const enum past_records records = step->op.forget.records;
	struct forget_paths *paths =
	        records == PAST_INODES || records == PAST_LINKS ? &step->f->kept : &step->f->former;

	if (t->content != 0)
		forget_add_number(&step->found, t->content);
	if (t->path.len > 0 && !is_own_path(step->f, t->path))
		forget_add_path(paths, t->path);
}

/* Set f->inodes, f->kept and f->former. The caller frees *contents, also after an error. */
static int find_all(struct forget *f, struct forget_numbers *contents)
{
	struct forget_step step = {{.kind = FS_OP_PAST_TRACE}, note_inode, .f = f};
	int rc = find_inodes(f);

	forget_free_paths(&f->kept);
	forget_free_paths(&f->former);
	for (enum past_records r = PAST_INODES; rc == 0 && r <= PAST_OLD_LINKS; r++)
		rc = forget_run_step(&step, r, &f->inodes);
	forget_sort_paths(&f->kept, &(struct forget_paths){0});
	forget_sort_paths(&f->former, &f->kept);
	forget_sort_numbers(&step.found);
	*contents = step.found;
	return rc;
}

int forget_find(struct forget *f)
{
	struct forget_numbers contents;
	const int rc = find_all(f, &contents);

	forget_free_numbers(&contents);
	return rc == 0 ? forget_find_copies(f) : rc;
}

/* ---- freeing ---- */

/* A file that has had the name only between two points, or while the history was off, cannot be found.
 * So wait for all files that were removed so far. The leader frees those that no program uses. */
static int wait_for_removed_files(struct forget_step *drain)
{
	struct forget *f = drain->f;
	uint64_t lingering;
	int rc;

	drain->op.forget.upto = drain->res.index;
	do {
		struct reader r;

		if ((rc = forget_repeat_step(drain)) != 0)
			return rc;
		r = reader_of(drain->res.data, drain->res.data_len);
		lingering = reader_u64(&r);
		f->open_files = lingering + reader_u64(&r);
		lingering += r.bad;
	} while (lingering > 0 && f->pause(f->ctx));
	return 0;
}

static int delete_path(struct forget *f, const char *path)
{
	const struct fs_op op = {FS_OP_DELETE, f->is_recursive ? FS_F_RECURSIVE : 0,
	                         .path = fs_str_of(path)};
	struct fs_result res;
	const int rc = f->execute(f->ctx, &op, &res);

	return rc == -ENOENT || rc == -ENOTDIR || rc == -ELOOP ? 0 : rc;
}

static int delete_key(struct forget *f)
{
	int rc = delete_path(f, f->key);

	if (rc == 0)
		rc = find_inodes(f);
	for (size_t i = 0; rc == 0 && i < f->table_files.n; i++)
		rc = delete_path(f, f->table_files.at[i]);
	return rc;
}

/* The first PAST_DRAIN fails in a cluster that cannot destroy, and then the key must stay. */
static int free_files(struct forget *f)
{
	struct forget_step drain = {{.kind = FS_OP_PAST_DRAIN}, .f = f};
	int rc = forget_repeat_step(&drain);

	if (rc == 0 && f->deletes_key && (rc = delete_key(f)) == 0)
		rc = forget_repeat_step(&drain);
	if (rc == 0)
		rc = find_inodes(f);
	if (rc == 0)
		rc = forget_run_step(&drain, 0, &f->inodes);
	if (rc == 0)
		rc = forget_run_step(&drain, 0, &f->copies);
	return rc == 0 ? wait_for_removed_files(&drain) : rc;
}

/* ---- emptying images ---- */

static int forget_images(struct forget *f, const struct forget_numbers *inodes,
                         const struct forget_numbers *contents, uint64_t upto)
{
	struct forget_step step = {{FS_OP_PAST_FORGET, .forget.upto = upto}, .f = f};
	int rc = forget_run_step(&step, PAST_OLD_INODES, inodes);

	if (rc == 0)
		rc = forget_run_step(&step, PAST_OLD_XATTRS, inodes);
	return rc == 0 ? forget_run_step(&step, PAST_OLD_CHUNKS, contents) : rc;
}

static void note_content(struct forget_step *step, const struct past_trace *t)
{
	forget_add_number(&step->found, t->number);
	if (t->content != 0)
		forget_add_number(&step->found, t->content);
}

static int forget_copies(struct forget *f)
{
	struct forget_step step = {{.kind = FS_OP_PAST_TRACE}, note_content, .f = f};
	int rc = forget_run_step(&step, PAST_OLD_INODES, &f->copies);

	forget_sort_numbers(&step.found);
	if (rc == 0)
		rc = forget_images(f, &f->copies, &step.found, PAST_NOW);
	forget_free_numbers(&step.found);
	return rc;
}

/* step->found: numbers with images; step->named: those that an image of an inode with a name has. */
static void note_image(struct forget_step *step, const struct past_trace *t)
{
	struct forget_numbers *set = t->has_name ? &step->named : &step->found;

	if (set->n == 0 || set->at[set->n - 1] != t->number)
		forget_add_number(set, t->number);
	if (t->has_name && t->content != 0 && t->content != t->number)
		forget_add_number(set, t->content);
}

/* Files without a name also leave images, which no point shows and no name leads to. Any of them may have
 * the value. An image that a point shows is never older than the image of its inode, which has a name. So
 * the inodes are read last, and images that are made meanwhile stay. */
static int forget_nameless_images(struct forget *f)
{
	struct forget_step step = {{.kind = FS_OP_PAST_TRACE}, note_image, .f = f};
	int rc = forget_run_step(&step, PAST_OLD_XATTRS, NULL);
	const uint64_t upto = step.res.index;
	size_t n = 0;

	if (rc == 0)
		rc = forget_run_step(&step, PAST_OLD_CHUNKS, NULL);
	if (rc == 0)
		rc = forget_run_step(&step, PAST_OLD_INODES, NULL);
	forget_sort_numbers(&step.found);
	forget_sort_numbers(&step.named);
	for (size_t i = 0; i < step.found.n; i++)
		if (!forget_has_number(&step.named, step.found.at[i]))
			step.found.at[n++] = step.found.at[i];
	step.found.n = n;
	if (rc == 0)
		rc = forget_images(f, &step.found, &step.found, upto);
	forget_free_numbers(&step.found);
	forget_free_numbers(&step.named);
	return rc;
}

int forget_destroy(struct forget *f)
{
	struct forget_step scrub = {{.kind = FS_OP_SCRUB}, .f = f};
	struct forget_numbers contents = {0};
	int rc = free_files(f);

	if (rc == 0)
		rc = find_all(f, &contents);
	for (size_t i = 0; i < f->inodes.n; i++)
		forget_add_number(&contents, f->inodes.at[i]);
	forget_sort_numbers(&contents);
	if (rc == 0)
		rc = forget_images(f, &f->inodes, &contents, PAST_NOW);
	if (rc == 0)
		rc = forget_copies(f);
	if (rc == 0)
		rc = forget_nameless_images(f);
	if (rc == 0 && (rc = forget_repeat_step(&scrub)) == 0)
		f->scrub_index = scrub.res.index;
	forget_free_numbers(&contents);
	return rc;
}

void forget_free(struct forget *f)
{
	forget_free_numbers(&f->parents);
	forget_free_numbers(&f->replacements);
	forget_free_numbers(&f->copies);
	forget_free_paths(&f->copy_names);
	forget_free_paths(&f->suspects);
	forget_free_numbers(&f->inodes);
	forget_free_paths(&f->kept);
	forget_free_paths(&f->former);
	forget_free_paths(&f->table_files);
}
