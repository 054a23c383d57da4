/* Chooses random operations for the simulated clients that edit files (editors).
 * Names and inode numbers come from the present tree, so most operations succeed. */
#include <string.h>
#include "../../src/model/etcd.h"
#include "../../src/model/restore.h"
#include "editors.h"
#include "watch_past.h"

#define PICK(s, array) (array)[rng_below(&(s)->rng, sizeof(array) / sizeof((array)[0]))]
#define DATA_BYTES_MAX 17000u
/* Once the tree has more files than this, the simulated clients only remove files. */
#define FILES_MAX 30u

static bool happens(struct sim *s, uint64_t permille)
{
	return rng_below(&s->rng, 1000) < permille;
}

/* ---- arguments ---- */

enum wanted { WANT_ANY, WANT_FILE, WANT_DIR };

static bool is_editable(const struct sim *s, const struct copied_file *f)
{
	return load_owns(s->editors->load, f->path) && strcmp(copied_name(f), PERSON_FILE) != 0;
}

/* If the editors have no such file, this returns their directory. If that is missing too, it returns NULL. */
static const struct copied_file *choose_in(struct sim *s, const struct tree_copy *t,
                                           enum wanted want)
{
	const struct copied_file *chosen = tree_find_path(t, fs_str_of(s->editors->load->dir));
	uint64_t n = 0;

	for (const struct copied_file *f = t->files; f < t->files + t->n; f++)
		if ((want == WANT_ANY || S_ISDIR(f->attr.mode) == (want == WANT_DIR)) &&
		    is_editable(s, f) && rng_below(&s->rng, ++n) == 0)
			chosen = f;
	return chosen;
}

size_t editor_count_files(const struct sim *s)
{
	const struct tree_copy *t = watch_past_present(s);
	size_t n = 0;

	for (size_t i = 0; i < t->n; i++)
		n += load_owns(s->editors->load, t->files[i].path);
	return n;
}

static const struct copied_file *choose_file(struct sim *s, enum wanted want)
{
	return choose_in(s, watch_past_present(s), want);
}

static struct fs_str choose_name(struct sim *s)
{
	return (struct fs_str){&"abcd"[rng_below(&s->rng, 4)], 1};
}

/* Choose the data of a write. It is mostly short, because much data would slow the simulation down. Large files
 * therefore consist mostly of holes. */
static struct fs_str choose_data(struct sim *s)
{
	static const uint32_t small[] = {0, 5, 5, 40, 100, 700},
	                      large[] = {3000, 5000, DATA_BYTES_MAX};
	static char data[DATA_BYTES_MAX];
	const uint32_t len =
	        happens(s, s->plan.hog != 0 ? 400 : 80) ? PICK(s, large) : PICK(s, small);

	memset(data, (int)rng_below(&s->rng, 256), len);
	return (struct fs_str){data, len};
}

static uint64_t choose_offset(struct sim *s)
{
	static const uint64_t offsets[] = {0,
	                                   3,
	                                   50,
	                                   STORE_INLINE_BYTES - 20,
	                                   STORE_CHUNK_BYTES - 20,
	                                   STORE_CHUNK_BYTES,
	                                   2 * STORE_CHUNK_BYTES + 9};

	if (s->plan.snapshots != 0 && happens(s, s->plan.snapshots))
		return (happens(s, 900) ? PAST_LARGE_BYTES_MAX : PAST_CONTENT_BYTES_MAX) +
		       PICK(s, offsets);
	if (happens(s, s->plan.huge))
		return PAST_CONTENT_BYTES_MAX - (happens(s, 700) ? 800 : 0);
	return PICK(s, offsets);
}

/* ---- changes ---- */

static struct fs_op change_content(struct sim *s)
{
	const struct copied_file *f = choose_file(s, WANT_FILE);
	const uint64_t ino = f->attr.ino, offset = choose_offset(s);
	const struct fs_str data = choose_data(s);

	switch (rng_below(&s->rng, 8)) {
	case 0: return (struct fs_op){FS_OP_WRITE, FS_F_TRUNC, ino, .write = {0, data.p, data.len}};
	case 1: return (struct fs_op){FS_OP_PUT, .put = {fs_str_of(f->path), data.p, data.len}};
	case 2:
		return (struct fs_op){FS_OP_SETATTR, .ino = ino,
		                      .attr = {.valid = FS_SET_SIZE, .size = offset}};
	case 3:
		return (struct fs_op){
		        FS_OP_FALLOCATE, .ino = ino,
		        .range = {offset, data.len + (happens(s, 500) ? STORE_CHUNK_BYTES : 1),
		                  FS_FALLOC_PUNCH}};
	case 4:
		return (struct fs_op){FS_OP_COPY, .ino = ino,
		                      .range = {offset, data.len,
		                                .from_ino = choose_file(s, WANT_FILE)->attr.ino}};
	default:
		return (struct fs_op){FS_OP_WRITE, .ino = ino, .write = {offset, data.p, data.len}};
	}
}

static struct fs_op change_attributes(struct sim *s)
{
	const uint64_t ino = choose_file(s, WANT_ANY)->attr.ino;
	const struct fs_str value = choose_data(s),
	                    name = happens(s, 700) ? FS_STR("user.a") : FS_STR("user.b");
	const uint32_t number = (uint32_t)rng_below(&s->rng, 01000);

	if (happens(s, 300))
		return (struct fs_op){
		        FS_OP_SETATTR, .ino = ino,
		        .attr = {number, number,
		                 .valid = happens(s, 500) ? FS_SET_MODE : FS_SET_UID}};
	if (happens(s, 300))
		return (struct fs_op){FS_OP_REMOVEXATTR, .ino = ino, .xattr.name = name};
	return (struct fs_op){FS_OP_SETXATTR, .ino = ino, .xattr = {name, value.p, value.len}};
}

static struct fs_op add_name(struct sim *s)
{
	static const uint32_t modes[] = {S_IFREG | 0644, S_IFREG | 0600, S_IFREG | 0644,
	                                 S_IFDIR | 0755, S_IFDIR | 0700, S_IFLNK | 0777};
	const uint64_t dir = choose_file(s, WANT_DIR)->attr.ino;
	const struct fs_str name = choose_name(s);
	const uint32_t mode = PICK(s, modes);

	if (happens(s, 200))
		return (struct fs_op){FS_OP_LINK, .ino = choose_file(s, WANT_FILE)->attr.ino,
		                      .entry = {dir, name}};
	return (struct fs_op){
	        FS_OP_MKNOD,
	        .create = {dir, name, mode, .target = S_ISLNK(mode) ? name : (struct fs_str){0}}};
}

static struct fs_op rename_file(struct sim *s)
{
	const struct copied_file *f = choose_file(s, WANT_ANY), *dir = choose_file(s, WANT_DIR);
	const struct fs_str name = choose_name(s);

	return (struct fs_op){FS_OP_RENAME, happens(s, 200) ? FS_F_EXCHANGE : 0,
	                      .entry = {f->dir, fs_str_of(copied_name(f)), dir->attr.ino, name}};
}

static struct fs_op remove_name(struct sim *s)
{
	const struct copied_file *f = choose_file(s, WANT_ANY);

	if (happens(s, 400))
		return (struct fs_op){FS_OP_DELETE, FS_F_RECURSIVE, .path = fs_str_of(f->path)};
	return (struct fs_op){S_ISDIR(f->attr.mode) ? FS_OP_RMDIR : FS_OP_UNLINK,
	                      .entry = {f->dir, fs_str_of(copied_name(f))}};
}

/* Make a transaction on several files. The store first executes each transaction as a dry run, which it undoes. This
 * tests that a failed dry run leaves no old values in the history. */
static struct fs_op change_several(struct sim *s)
{
	struct buf *steps = &s->editors->steps;

	buf_clear(steps);
	for (uint64_t n = rng_between(&s->rng, 2, 4); n > 0; n--) {
		const struct fs_str path = fs_str_of(choose_file(s, WANT_FILE)->path),
		                    data = choose_data(s);

		fs_txn_put(steps,
		           happens(s, 650)
		                   ? &(struct fs_txn_step){FS_TXN_SET, path, 0, data.p, data.len}
		                   : &(struct fs_txn_step){FS_TXN_DELETE, .key = path});
	}
	return (struct fs_op){FS_OP_TXN, .txn = {steps->data, (uint32_t)steps->len}};
}

/* Restore a file as it was at a random point of the history. Depending on what is at its path now, this updates the
 * same inode, replaces another file, or creates the path again. */
static struct fs_op restore_file(struct sim *s)
{
	const uint64_t point = watch_past_any_point(s, &s->rng);
	const struct copied_file *old = choose_in(s, &s->past->entries[point].tree, WANT_ANY);
	struct buf *steps = &s->editors->steps;
	const struct copied_file *now;
	struct fs_str path;
	bool updates;

	if (old == NULL)
		return (struct fs_op){.kind = FS_OP_NONE};
	path = fs_str_of(old->path);
	now = tree_find_path(watch_past_present(s), path);
	updates = now != NULL && now->attr.ino == old->attr.ino;
	buf_clear(steps);
	restore_step_put(steps, &(struct restore_step){updates ? RESTORE_UPDATE : RESTORE_CREATE,
	                                               path, .ino = now != NULL ? now->attr.ino : 0,
	                                               .version = UINT64_MAX, .point = point,
	                                               .old_ino = old->attr.ino});
	return (struct fs_op){FS_OP_RESTORE, .txn = {steps->data, (uint32_t)steps->len}};
}

/* Write a file that is removed when its client's session ends. The history treats such files as written by programs,
 * and keeps only some of their versions. */
static struct fs_op write_heartbeat(struct sim *s)
{
	const struct fs_str data = choose_data(s);

	return (struct fs_op){FS_OP_PUT, FS_F_OWNED,
	                      .put = {load_path(s->editors->load, "beat"), data.p, data.len}};
}

struct fs_op editor_choose_change(struct sim *s)
{
	static struct fs_op (*const kinds[])(struct sim *s) = {
	        change_content,    change_content,    change_content, change_content,
	        change_attributes, change_attributes, add_name,       add_name,
	        add_name,          add_name,          add_name,       add_name,
	        rename_file,       rename_file,       remove_name,    change_several,
	        restore_file,      restore_file,      write_heartbeat};

	if (editor_count_files(s) == 0) /* this also creates their directory */
		return write_heartbeat(s);
	if (s->editors->only_machines && !s->calm)
		return happens(s, 300) ? write_heartbeat(s) : (struct fs_op){.kind = FS_OP_NONE};
	return editor_count_files(s) > FILES_MAX ? remove_name(s) : PICK(s, kinds)(s);
}

/* ---- the history's settings ---- */

/* Prefer directories that have files, or that already have their own history mode. */
struct fs_op editor_choose_dir_mode(struct sim *s)
{
	static const enum past_mode modes[] = {PAST_INHERIT, PAST_ON, PAST_METADATA, PAST_OFF,
	                                       PAST_OFF};
	const struct past_watch *w = s->past;
	const uint64_t ino = w->n_dirs > 0 && happens(s, w->n_dirs < 4 ? 400 : 1000)
	                             ? w->dirs[rng_below(&s->rng, w->n_dirs)].ino
	                             : choose_file(s, WANT_FILE)->dir;
	const struct copied_file *dir = tree_find_inode(watch_past_present(s), ino);

	return (struct fs_op){FS_OP_ACCESS_SET,
	                      .access = {dir != NULL && dir->dir != 0
	                                         ? fs_str_of(dir->path)
	                                         : load_path(s->editors->load, "a/a"),
	                                 FS_ACCESS_HISTORY, .level = PICK(s, modes)}};
}
