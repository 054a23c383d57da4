/* The changes of a disaster run that do more than add data: the writers remove, rename and chmod *items*, and the
 * administrators deploy. An item is the directory "item-N" with the file "f". Each site changes each item at most once,
 * in a way that a later change by another site does not hide, except for a removal. */
#include <stdio.h>
#include <string.h>
#include "../../src/base/check.h"
#include "deployment.h"
#include "disaster.h"
#include "machines.h"

#define APP       "app"
#define APP_FILES 4u
#define NEW_MODE  0600u
#define NEW_ID    77u

static const char *const app_files[APP_FILES] = {"a", "b", "d/c", "e/c"};
/* A rename appends the suffix of its site. */
static const char *const suffixes[DISASTER_SITES + 1] = {".0", ".1", ".2", ""};

struct text {
	char p[48];
};

static struct text name_dir(unsigned item, const char *suffix)
{
	struct text t;

	(void)snprintf(t.p, sizeof(t.p), "item-%u%s", item, suffix);
	return t;
}

static struct text join(const char *a, const char *b)
{
	struct text t;

	(void)snprintf(t.p, sizeof(t.p), "%.30s%.15s", a, b);
	return t;
}

static struct disaster_change *add_change(struct sim *s, unsigned *number)
{
	*number = admin_add_write(s, 0);
	return &s->disaster->changes[*number];
}

/* ---- items ---- */

void disaster_create_items(struct sim *s)
{
	for (unsigned item = 0; item < DISASTER_ITEMS; item++) {
		const struct text path = join(name_dir(item, "").p, "/f");

		propose_at_leaders(s, &(struct fs_op){FS_OP_PUT, .put.path = fs_str_of(path.p)});
	}
}

bool disaster_draw_change(struct disaster_writer *w, struct fs_op *first)
{
	struct sim *s = w->host->sim;
	const unsigned item = (unsigned)rng_below(&s->rng, DISASTER_ITEMS);
	struct disaster_change *c;
	bool needs_dir;

	if ((w->changed_items >> item & 1) != 0)
		return false;
	w->changed_items |= 1u << item;
	c = add_change(s, &w->number);
	*c = (struct disaster_change){
	        (enum disaster_change_kind)rng_between(&s->rng, CHANGE_REMOVE, CHANGE_ADD), item,
	        (unsigned)(w - s->disaster->writers)};
	needs_dir = c->kind != CHANGE_MODE && c->kind != CHANGE_APPEND;
	(void)snprintf(w->name, sizeof(w->name), "item-%u%s", item, needs_dir ? "" : "/f");
	*first = (struct fs_op){FS_OP_RESOLVE, .path = fs_str_of(w->name)};
	return true;
}

struct fs_op disaster_make_change(struct disaster_writer *w, uint64_t ino)
{
	static const uint32_t attributes[DISASTER_SITES] = {FS_SET_MODE, FS_SET_UID, FS_SET_GID};
	const struct disaster_change *c = &w->host->sim->disaster->changes[w->number];
	const char *stem = c->kind == CHANGE_RENAME_DIR ? w->name
	                   : c->kind == CHANGE_ADD      ? "new"
	                                                : "f";
	struct fs_str name;

	(void)snprintf(w->new_name, sizeof(w->new_name), "%s%s", stem, suffixes[c->site]);
	name = fs_str_of(w->new_name);
	switch (c->kind) {
	case CHANGE_REMOVE: return (struct fs_op){FS_OP_UNLINK, .entry = {ino, FS_STR("f")}};
	case CHANGE_RENAME:
		return (struct fs_op){FS_OP_RENAME, .entry = {ino, FS_STR("f"), ino, name}};
	case CHANGE_RENAME_DIR:
		return (struct fs_op){FS_OP_RENAME, .entry = {FS_ROOT_INO, fs_str_of(w->name),
		                                              FS_ROOT_INO, name}};
	case CHANGE_MODE:
		return (struct fs_op){FS_OP_SETATTR, .ino = ino,
		                      .attr = {NEW_MODE, NEW_ID, NEW_ID, attributes[c->site]}};
	case CHANGE_APPEND:
		return (struct fs_op){FS_OP_WRITE, FS_F_APPEND, ino,
		                      .write = {.data = suffixes[c->site], .data_len = 2}};
	case CHANGE_ADD: return (struct fs_op){FS_OP_MKNOD, .create = {ino, name, S_IFREG | 0644}};
	case CHANGE_NONE:
	case CHANGE_DEPLOY: break;
	}
	sim_fail(w->host->sim, "write-%u changes no item", w->number);
}

static bool get(struct store *store, enum fs_op_kind kind, const char *path, struct fs_result *res)
{
	rfs_check(store_read(store, &(struct fs_op){kind, .path = fs_str_of(path)}, res, NULL) ==
	          0);
	return res->err == 0;
}

/* Returns the suffixes with which `stem` exists, as a bit mask, and sets `found` to one of these paths. */
static unsigned find_names(struct store *store, const char *stem, struct text *found)
{
	struct fs_result res;
	unsigned names = 0;

	for (unsigned i = 0; i <= DISASTER_SITES; i++) {
		if (get(store, FS_OP_RESOLVE, join(stem, suffixes[i]).p, &res)) {
			*found = join(stem, suffixes[i]);
			names |= 1u << i;
		}
	}
	return names;
}

static bool has_item_change(struct store *store, const struct disaster_change *c)
{
	struct text dir = {""}, file = {""};
	const unsigned dirs = find_names(store, name_dir(c->item, "").p, &dir),
	               files = dirs != 0 ? find_names(store, join(dir.p, "/f").p, &file) : 0;
	struct fs_result res = {0};

	if (dirs == 0)
		return false;
	if (files != 0)
		rfs_check(get(store, FS_OP_GET, file.p, &res));
	switch (c->kind) {
	case CHANGE_REMOVE: return files == 0;
	case CHANGE_RENAME: return files == 1u << c->site;
	case CHANGE_RENAME_DIR: return dirs == 1u << c->site;
	case CHANGE_MODE:
		if (c->site == 0)
			return files == 0 || (res.attr.mode & 07777) == NEW_MODE;
		return files == 0 || (c->site == 1 ? res.attr.uid : res.attr.gid) == NEW_ID;
	case CHANGE_APPEND:
		return files == 0 || (res.data_len > 0 &&
		                      memmem(res.data, res.data_len, suffixes[c->site], 2) != NULL);
	case CHANGE_ADD:
		return (find_names(store, join(dir.p, "/new").p, &file) >> c->site & 1) != 0;
	case CHANGE_NONE:
	case CHANGE_DEPLOY: break;
	}
	return false;
}

/* ---- deployments ---- */

/* A deployment writes its number into the files in the mask `item`, and 0 into the others. */
static unsigned contents_of(const struct disaster_change *c, unsigned number, unsigned file)
{
	return (c->item >> file & 1) != 0 ? number : 0;
}

void disaster_deploy(struct sim_node *on)
{
	struct sim *s = on->sim;
	struct deployed_file files[APP_FILES];
	unsigned number, contents[APP_FILES];
	struct disaster_change *c;
	struct raftctl_run run;

	if (!on->up || node_is_witness(on))
		return;
	c = add_change(s, &number);
	*c = (struct disaster_change){
	        CHANGE_DEPLOY, .item = (unsigned)rng_between(&s->rng, 1, (1u << APP_FILES) - 1)};
	for (unsigned i = 0; i < APP_FILES; i++) {
		contents[i] = contents_of(c, number, i);
		files[i] = (struct deployed_file){
		        app_files[i], .data = {(const char *)&contents[i], sizeof(contents[i])}};
	}
	machines_begin_connected(&run, on)->timeout_ms = DISASTER_TIMEOUT_MS;
	s->admin->must_survive[number] =
	        deployment_run(&run.blocking, APP, files, APP_FILES, &run.failure) != 0;
	sim_trace(s, "host %u: write-%u deploys the files %#x: %d", on->at + 1, number, c->item,
	          run.failure.code);
	(void)machines_end(&run, run.failure.code);
}

/* Returns the highest number in the deployed files, or 0 if there are none. */
static unsigned read_app(struct store *store, unsigned contents[APP_FILES])
{
	struct fs_result res;
	unsigned newest = 0;

	for (unsigned i = 0; i < APP_FILES; i++) {
		contents[i] = ADMIN_WRITES_MAX;
		if (!get(store, FS_OP_GET, join(APP "/", app_files[i]).p, &res))
			continue;
		rfs_check(res.data_len == sizeof(contents[i]));
		memcpy(&contents[i], res.data, sizeof(contents[i]));
		newest = contents[i] > newest ? contents[i] : newest;
	}
	return newest;
}

void disaster_check_deployment(struct sim *s)
{
	unsigned contents[APP_FILES];
	const unsigned number = read_app(admin_find_leader(s)->store, contents);

	for (unsigned i = 0; i < APP_FILES; i++)
		if (contents[i] != (number != 0
		                            ? contents_of(&s->disaster->changes[number], number, i)
		                            : ADMIN_WRITES_MAX))
			sim_fail(s, "nobody deployed this version: %s is not from write-%u",
			         app_files[i], number);
}

/* ---- both ---- */

bool disaster_has_change(struct store *store, const struct disaster_change *c, unsigned number)
{
	unsigned contents[APP_FILES];

	return c->kind == CHANGE_DEPLOY ? read_app(store, contents) >= number
	                                : has_item_change(store, c);
}

bool disaster_concerns(const struct disaster_change *c, const char *key)
{
	const struct text dir = c->kind == CHANGE_DEPLOY ? join(APP, "") : name_dir(c->item, "");
	const size_t len = strlen(dir.p);

	return strncmp(key, dir.p, len) == 0 && strchr("./", key[len]) != NULL;
}
