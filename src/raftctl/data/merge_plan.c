/* Compares the two sides of a split cluster, file by file. */
#include "merge_plan.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include "../../base/mem.h"
#include "../keys/calls/call.h"
#include "../keys/calls/tree_walk.h"
#include "../keys/calls/xattrs.h"

struct side_file {
	const char *path;
	const struct fs_attr *attr;
	struct side_file *parent; /* NULL: the top directory */
	struct side_file *twin;   /* the other side's file with the same path, or NULL */
	bool is_changed;
	bool is_new_here; /* the file, or a directory above it, may have got its path after the split */
	bool is_blocked; /* a directory above it is another kind of file on the other side */
	bool is_needed;  /* a file below this directory is copied, or stays */
};

struct side {
	struct ctl *ctl;
	struct ctl_dir list;
	struct side_file *files; /* one for each entry of `list` */
	json_t *numbers;         /* maps a path to its index in `files` */
};

/* ---- what each side has changed ---- */

static struct side_file *find_side_file(const struct side *s, const char *path, size_t len)
{
	const json_t *number = json_object_getn(s->numbers, path, len);

	return number != NULL ? &s->files[json_integer_value(number)] : NULL;
}

static int list_side(struct side *s)
{
	const int rc = tree_walk_collect(s->ctl, "", FS_ROOT_INO, &s->list);

	s->files = mem_zalloc((s->list.n + 1) * sizeof(*s->files));
	s->numbers = json_object();
	for (size_t i = 0; i < s->list.n; i++) {
		const char *path = s->list.at[i].name, *slash = strrchr(path, '/');

		s->files[i] = (struct side_file){.path = path, .attr = &s->list.at[i].attr};
		if (slash != NULL)
			s->files[i].parent = find_side_file(s, path, (size_t)(slash - path));
		(void)json_object_set_new_nocheck(s->numbers, path, json_integer((json_int_t)i));
	}
	return rc;
}

static void free_side(struct side *s)
{
	ctl_dir_free(&s->list);
	free(s->files);
	json_decref(s->numbers);
}

/* Whether the path of `f` is a directory on one side, and another kind of file on the other. */
static bool has_other_kind(const struct side_file *f)
{
	return f->twin != NULL && S_ISDIR(f->attr->mode) != S_ISDIR(f->twin->attr->mode);
}

static void mark_changes(struct side *s, const struct side *other, raft_index common)
{
	for (struct side_file *f = s->files; f < s->files + s->list.n; f++) {
		const struct side_file *up = f->parent;

		f->twin = find_side_file(other, f->path, strlen(f->path));
		f->is_changed = f->attr->version > common || (up != NULL && up->is_new_here);
		f->is_new_here =
		        f->is_changed && (f->twin == NULL || f->twin->attr->ino != f->attr->ino);
		f->is_blocked = up != NULL && (up->is_blocked || has_other_kind(up));
	}
}

/* ---- files that both sides have changed ---- */

static int add_xattr_hash(void *sum, const char *name, const void *value, size_t len)
{
	*(uint64_t *)sum += XXH3_64bits_withSeed(value, len, XXH3_64bits(name, strlen(name)));
	return 0;
}

/* Hash the extended attributes, and the contents or the target of a symbolic link. */
static int hash_file(struct ctl *ctl, const struct fs_attr *a, uint64_t *hash)
{
	struct fs_op read = {FS_OP_READ, .ino = a->ino, .range.size = FS_READ_BYTES_MAX};
	char target[FS_PATH_BYTES_MAX + 1];
	struct fs_result res;
	int rc = xattrs_each(ctl, a->ino, add_xattr_hash, hash);

	if (rc == 0 && S_ISLNK(a->mode) && (rc = ctl_read_link(ctl, a->ino, target)) == 0)
		*hash = XXH3_64bits_withSeed(target, strlen(target), *hash);
	while (rc == 0 && S_ISREG(a->mode) && read.range.offset < a->size &&
	       (rc = ctl_ask(ctl, &read, &res)) == 0) {
		*hash = XXH3_64bits_withSeed(res.data, res.data_len, *hash);
		read.range.offset += FS_READ_BYTES_MAX;
	}
	return rc;
}

/* Returns 1 if the backup's file `f` and its twin differ in more than their times, 0 if not, or an error. */
static int compare_twins(struct ctl *backup, struct ctl *cluster, const struct side_file *f)
{
	const struct fs_attr *a = f->attr, *b = f->twin->attr;
	uint64_t hash_a = 0, hash_b = 0;
	int rc;

	if (a->mode != b->mode || a->uid != b->uid || a->gid != b->gid || a->rdev != b->rdev ||
	    (!S_ISDIR(a->mode) && a->size != b->size))
		return 1;
	rc = hash_file(backup, a, &hash_a);
	if (rc == 0)
		rc = hash_file(cluster, b, &hash_b);
	return rc != 0 ? rc : hash_a != hash_b;
}

/* ---- the plan; each loop visits a directory after its files ---- */

static bool can_be_merged(const struct side_file *f)
{
	return f->attr->owner == 0 && f->attr->ttl_s == 0 && !S_ISSOCK(f->attr->mode) &&
	       strcmp(f->path, KEY_TABLE_NAME) != 0;
}

static int choose_copies(struct merge_plan *plan, struct side *backup, struct ctl *cluster)
{
	for (size_t i = backup->list.n; i-- > 0;) {
		const struct side_file *f = &backup->files[i];
		int rc = 0;

		if (!can_be_merged(f) || !(f->is_changed || (f->is_needed && f->twin == NULL)))
			continue;
		if (f->is_blocked || has_other_kind(f)) {
			rc = 1;
		} else if (f->twin != NULL && f->twin->is_changed) {
			rc = compare_twins(backup->ctl, cluster, f);
		} else {
			ctl_dir_add(&plan->copied, fs_str_of(f->path), f->attr);
			if (f->parent != NULL)
				f->parent->is_needed = true;
		}
		if (rc < 0)
			return rc;
		if (rc == 1)
			ctl_dir_add(&plan->conflicts, fs_str_of(f->path), f->attr);
	}
	return 0;
}

static void choose_removals(struct merge_plan *plan, struct side *cluster)
{
	for (size_t i = cluster->list.n; i-- > 0;) {
		const struct side_file *f = &cluster->files[i];

		if (f->twin == NULL && !f->is_changed && !f->is_needed && !f->is_blocked &&
		    can_be_merged(f))
			ctl_dir_add(&plan->removed, fs_str_of(f->path), f->attr);
		else if (f->parent != NULL)
			f->parent->is_needed = true;
	}
}

int merge_plan_make(struct merge_plan *plan, struct ctl *backup, struct ctl *cluster,
                    raft_index common)
{
	struct side from = {.ctl = backup}, to = {.ctl = cluster};
	int rc = list_side(&from);

	if (rc == 0)
		rc = list_side(&to);
	if (rc == 0) {
		mark_changes(&from, &to, common);
		mark_changes(&to, &from, common);
		choose_removals(plan, &to);
		rc = choose_copies(plan, &from, cluster);
	}
	ctl_dir_sort(&plan->copied);
	ctl_dir_sort(&plan->conflicts);
	free_side(&from);
	free_side(&to);
	return rc;
}

void merge_plan_free(struct merge_plan *plan)
{
	ctl_dir_free(&plan->copied);
	ctl_dir_free(&plan->removed);
	ctl_dir_free(&plan->conflicts);
}
