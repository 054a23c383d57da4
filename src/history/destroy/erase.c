/* Finds all inodes that a key has ever named, and erases their contents from the history.
 *
 * The history stores old contents in records called *images*. Freeing a removed file creates new images of it. So all
 * removed files are freed first, and only then are the images emptied. */
#include <errno.h>
#include <string.h>
#include <xxhash.h>
#include "../../base/check.h"
#include "../../model/key_table.h"
#include "destroy_priv.h"

#define POLL_MS 100u
/* How long to wait for the leader to free removed files. A new leader begins to free them only after 12 s. */
#define REMOVED_MS 13000u

/* Add the numbers in `more` to `set`, and sort `set`. */
static void unite_numbers(struct destroy_numbers *set, const struct destroy_numbers *more)
{
	for (size_t i = 0; i < more->n; i++)
		destroy_add_number(set, more->at[i]);
	destroy_sort_numbers(set);
}

static void remove_numbers(struct destroy_numbers *set, const struct destroy_numbers *sorted)
{
	size_t n = 0;

	for (size_t i = 0; i < set->n; i++)
		if (!destroy_has_number(sorted, set->at[i]))
			set->at[n++] = set->at[i];
	set->n = n;
}

/* ---- finding the inodes ---- */

static void note_entry(struct destroy_step *step, const struct past_trace *t)
{
	destroy_add_number(t->is_dir ? &step->dirs : &step->found, t->number);
	if (!t->is_dir && t->changed_at != 0 && t->removed_at == 0)
		destroy_add_number(&step->f->replacements, t->changed_at);
}

/* Follow one component of a path: look up `name` in each directory of step->dirs. An empty `name` matches all names.
 * The subdirectories found become the new step->dirs, and other inodes are added to step->found.
 *
 * The current tree is searched before the history, so that a name that is removed during the search is still found. */
static void descend(struct destroy_step *step, struct fs_str name)
{
	struct destroy_numbers dirs = step->dirs;

	step->dirs = (struct destroy_numbers){0};
	step->op.destroy.name = name;
	destroy_run_step(step, PAST_ENTRIES, &dirs);
	destroy_run_step(step, PAST_OLD_ENTRIES, &dirs);
	destroy_sort_numbers(&step->dirs);
	destroy_free_numbers(&dirs);
}

/* Add all inodes that have ever been below step->dirs to step->found. No directory is read twice, because
 * the history can have cycles: A was in B, and later B was in A. */
static void descend_all(struct destroy_step *step)
{
	struct destroy_numbers seen = {0};

	while (step->dirs.n > 0) {
		remove_numbers(&step->dirs, &seen);
		unite_numbers(&seen, &step->dirs);
		descend(step, FS_STR(""));
	}
	unite_numbers(&step->found, &seen);
	destroy_free_numbers(&seen);
}

/* Collect a file in .raft/keys if it stores the etcd key that is being destroyed. For these files, t->path is the key
 * as etcd's API shows it. */
static void note_table_entry(struct destroy_step *step, const struct past_trace *t)
{
	struct destruction *f = step->f;
	const struct fs_str key = fs_str_of(f->key), path = etcd_path_of(t->path);
	char file[KEY_TABLE_PATH_BYTES_MAX];

	if (f->is_recursive ? !key_path_is_within(path, key) && !key_table_is_name(FS_ROOT_INO, key)
	                    : fs_str_cmp(path, key) != 0)
		return;
	destroy_add_number(&step->found, t->number);
	if (step->op.destroy.records == PAST_ENTRIES) {
		const struct fs_str name = key_table_path(path, etcd_spelling_of(t->path), file);

		text_list_add(&f->table_files, "%.*s", (int)name.len, name.p);
	}
}

/* Add the inodes in .raft/keys that have ever stored the key or one below it. That directory holds the etcd keys that
 * cannot be ordinary files. */
static void find_table_keys(struct destroy_step *step)
{
	text_list_free(&step->f->table_files);
	destroy_free_numbers(&step->dirs);
	destroy_add_number(&step->dirs, FS_ROOT_INO);
	descend(step, FS_STR(KEY_TABLE_NAME));
	step->on_trace = note_table_entry;
	descend(step, FS_STR(""));
}

static void find_inodes(struct destruction *f)
{
	struct destroy_step step = {{.kind = FS_OP_PAST_TRACE}, note_entry, .f = f};
	struct fs_str path = fs_str_of(f->key), name;

	destroy_add_number(&step.dirs, FS_ROOT_INO);
	while (key_table_path_next(fs_str_of(f->key), &path, &name)) {
		step.found.n = f->parents.n = f->replacements.n = 0;
		unite_numbers(&f->parents, &step.dirs);
		descend(&step, name);
	}
	if (step.found.n == 0 && step.dirs.n > 0)
		f->parents.n = 0;
	f->was_dir = step.dirs.n > 0;
	if (f->is_recursive)
		descend_all(&step);
	find_table_keys(&step);
	unite_numbers(&f->inodes, &step.found);
	destroy_sort_numbers(&f->replacements);
	destroy_free_numbers(&step.found);
	destroy_free_numbers(&step.dirs);
}

/* ---- the other names and the contents of the inodes ---- */

static bool is_own_path(const struct destruction *f, struct fs_str path)
{
	const struct fs_str key = fs_str_of(f->key);
	struct fs_str name;

	return key_path_is_within(path, key) ||
	       (key_table_has_path(path, &name) && key_table_is_within(name, key));
}

static void note_inode(struct destroy_step *step, const struct past_trace *t)
{
	const enum past_records records = step->op.destroy.records;
	struct text_list *paths =
	        records == PAST_INODES || records == PAST_LINKS ? &step->f->kept : &step->f->former;

	if (t->content != 0)
		destroy_add_number(&step->found, t->content);
	if (t->path.len > 0 && !is_own_path(step->f, t->path))
		text_list_add(paths, "%.*s", (int)t->path.len, t->path.p);
}

/* Find all inodes that the key has ever named (f->inodes), and their other names (f->kept and f->former). Returns their
 * content numbers, under which the store keeps their data. The caller frees the result. */
static struct destroy_numbers find_all(struct destruction *f)
{
	struct destroy_step step = {{.kind = FS_OP_PAST_TRACE}, note_inode, .f = f};

	find_inodes(f);
	text_list_free(&f->kept);
	text_list_free(&f->former);
	for (enum past_records r = PAST_INODES; r <= PAST_OLD_LINKS; r++)
		destroy_run_step(&step, r, &f->inodes);
	text_list_sort(&f->kept, NULL);
	text_list_sort(&f->former, &f->kept);
	return step.found;
}

int destroy_find(struct destruction *f)
{
	struct destroy_numbers contents = find_all(f);

	destroy_free_numbers(&contents);
	destroy_find_copies(f);
	return f->error;
}

/* ---- freeing ---- */

/* Wait until the leader has freed all files that were removed so far. Files that are still open are only counted.
 *
 * Any removed file may hold the value to destroy, because the history does not know all former names of a file. It
 * misses short-lived names, and all names while it is turned off. */
static void wait_for_removed_files(struct destroy_step *drain)
{
	struct destruction *f = drain->f;
	const uint64_t deadline_ms = cluster_now_ms(f->cluster) + REMOVED_MS;
	uint64_t lingering;

	drain->op.destroy.upto = drain->res.index;
	do {
		struct reader r;

		destroy_repeat_step(drain);
		if (f->error != 0)
			return;
		r = reader_of(drain->res.data, drain->res.data_len);
		lingering = reader_u64(&r);
		f->open_files = lingering + reader_u64(&r);
		lingering += r.bad;
	} while (lingering > 0 && cluster_pause(f->cluster, POLL_MS, deadline_ms));
}

static void delete_path(struct destruction *f, const char *path)
{
	const struct fs_op op = {FS_OP_DELETE, f->is_recursive ? FS_F_RECURSIVE : 0,
	                         .path = fs_str_of(path)};
	const int rc = f->error == 0 ? cluster_ask(f->cluster, &op, NULL) : 0;

	if (rc != 0 && rc != -ENOENT && rc != -ENOTDIR && rc != -ELOOP)
		f->error = rc;
}

/* Delete the key if requested, and make the leader free its removed files. FS_OP_PAST_DRAIN is also sent before the
 * deletion, as a test: it fails if the cluster cannot destroy values, and then the key must not be deleted. */
static void free_files(struct destruction *f)
{
	struct destroy_step drain = {{.kind = FS_OP_PAST_DRAIN}, .f = f};

	destroy_repeat_step(&drain);
	if (f->deletes_key) {
		delete_path(f, f->key);
		find_inodes(f);
		for (size_t i = 0; i < f->table_files.n; i++)
			delete_path(f, f->table_files.at[i]);
		destroy_repeat_step(&drain);
	}
	find_inodes(f);
	destroy_run_step(&drain, 0, &f->inodes);
	destroy_run_step(&drain, 0, &f->copies);
	wait_for_removed_files(&drain);
}

/* ---- erasing the old contents (images) in the history ---- */

static void destroy_images(struct destruction *f, const struct destroy_numbers *inodes,
                           const struct destroy_numbers *contents, uint64_t upto)
{
	struct destroy_step step = {{FS_OP_PAST_DESTROY, .destroy.upto = upto}, .f = f};

	destroy_run_step(&step, PAST_OLD_INODES, inodes);
	destroy_run_step(&step, PAST_OLD_XATTRS, inodes);
	destroy_run_step(&step, PAST_OLD_CHUNKS, contents);
}

static void note_content(struct destroy_step *step, const struct past_trace *t)
{
	destroy_add_number(&step->found, t->number);
	if (t->content != 0)
		destroy_add_number(&step->found, t->content);
}

static void destroy_copies(struct destruction *f)
{
	struct destroy_step step = {{.kind = FS_OP_PAST_TRACE}, note_content, .f = f};

	destroy_run_step(&step, PAST_OLD_INODES, &f->copies);
	destroy_sort_numbers(&step.found);
	destroy_images(f, &f->copies, &step.found, PAST_NOW);
	destroy_free_numbers(&step.found);
}

/* Callback for each old record in the history. Adds the record's inode or content number to step->named if the file had
 * a name. Otherwise adds the number to step->found. */
static void note_image(struct destroy_step *step, const struct past_trace *t)
{
	struct destroy_numbers *set = t->has_name ? &step->named : &step->found;

	if (set->n == 0 || set->at[set->n - 1] != t->number)
		destroy_add_number(set, t->number);
	if (t->has_name && t->content != 0 && t->content != t->number)
		destroy_add_number(set, t->content);
}

/* The contents of a file with a name must survive, although the history grows during the search. Two rules ensure that:
 * - The old inodes are read last. The history saves an inode no later than its contents, so this finds the name for all
 *   contents that were read before.
 * - Records that the history saves during the search, after *upto, are not erased. */
struct destroy_numbers destroy_find_nameless(struct destruction *f, uint64_t *upto)
{
	struct destroy_step step = {{.kind = FS_OP_PAST_TRACE}, note_image, .f = f};

	destroy_run_step(&step, PAST_OLD_XATTRS, NULL);
	*upto = step.res.index;
	destroy_run_step(&step, PAST_OLD_CHUNKS, NULL);
	destroy_run_step(&step, PAST_OLD_INODES, NULL);
	destroy_sort_numbers(&step.found);
	destroy_sort_numbers(&step.named);
	remove_numbers(&step.found, &step.named);
	destroy_free_numbers(&step.named);
	return step.found;
}

static void destroy_nameless_images(struct destruction *f)
{
	uint64_t upto;
	struct destroy_numbers nameless = destroy_find_nameless(f, &upto);

	destroy_images(f, &nameless, &nameless, upto);
	destroy_free_numbers(&nameless);
}

bool destroy_has_found_nothing(const struct destruction *f)
{
	return f->inodes.n == 0 && f->copies.n == 0;
}

int destroy_execute(struct destruction *f)
{
	const struct client *client = f->cluster->client;
	const bool needs_record = f->must_exist && destroy_has_found_nothing(f);
	struct destroy_step scrub = {{FS_OP_SCRUB, .flags = needs_record ? FS_F_MUST_EXIST : 0},
	                             .f = f};
	struct destroy_numbers contents;

	rfs_check(f->error == 0 && f->scrub_index == 0);
	if (client != NULL && client_protocol_version(client) < FS_VERSION_2_0) {
		if (needs_record)
			return -ENOENT;
	} else if (needs_record || !destroy_has_found_nothing(f)) {
		scrub.op.destroy.key_hash = XXH3_64bits(f->key, strlen(f->key));
	}
	free_files(f);
	contents = find_all(f);
	unite_numbers(&contents, &f->inodes);
	destroy_images(f, &f->inodes, &contents, PAST_NOW);
	destroy_copies(f);
	destroy_nameless_images(f);
	destroy_repeat_step(&scrub);
	f->scrub_index = scrub.res.index;
	destroy_free_numbers(&contents);
	return f->error;
}

void destroy_free(struct destruction *f)
{
	destroy_free_numbers(&f->parents);
	destroy_free_numbers(&f->replacements);
	destroy_free_numbers(&f->copies);
	text_list_free(&f->copy_names);
	text_list_free(&f->suspects);
	destroy_free_numbers(&f->inodes);
	text_list_free(&f->kept);
	text_list_free(&f->former);
	text_list_free(&f->table_files);
}
