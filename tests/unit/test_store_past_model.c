/* Tests the history with random operations, and copies the whole tree after each. Reading any point of the history must
 * give the copy from that moment, and the changes between two points must be the difference of their copies. */
#include "../../src/store/past/points.h"
#include "../../src/store/past/tags.h"
#include "../../src/store/places.h"
#include "../support/rng.h"
#include "past_kit.h"

#define STEPS     400u
#define FILES_MAX 200u

struct file {
	char path[200];
	uint64_t dir;
	struct fs_attr attr;
	uint64_t hash; /* a hash of the contents and the extended attributes */
};

struct tree {
	uint64_t index;
	size_t n;
	struct file *at;
};

static struct rng rng;
static struct tree copies[8 * STEPS];
static size_t n_copies;

/* ---- copying the tree ---- */

static uint64_t add_result(uint64_t hash)
{
	for (size_t i = 0; i < k.res.data_len; i++)
		hash = hash * 31 + ((const uint8_t *)k.res.data)[i];
	return hash + 1;
}

static uint64_t hash_file(uint64_t at, const struct fs_attr *a)
{
	uint64_t hash = 0;

	if (S_ISLNK(a->mode))
		OK(RUN(FS_OP_READLINK, .ino = a->ino, .at = at));
	else if (S_ISREG(a->mode))
		OK(RUN(FS_OP_READ, .ino = a->ino, .at = at, .range.size = a->size));
	if (!S_ISDIR(a->mode))
		hash = add_result(hash);
	if (RUN(FS_OP_GETXATTR, .ino = a->ino, .at = at, .xattr.name = FS_STR("user.a")) == 0)
		hash = add_result(hash);
	else
		ck_assert_int_eq(k.res.err, -ENODATA);
	return hash;
}

static void add_names(struct tree *t, uint64_t at, const struct file *dir)
{
	struct fs_op op = {FS_OP_READDIR, .ino = dir->attr.ino, .at = at, .list.bytes_max = 300};

	do {
		struct fs_dirent d;
		struct reader r;

		OK(run(&op));
		for (r = reader_of(k.res.data, k.res.data_len); fs_dirent_next(&r, &d);) {
			op.list.after = d.cookie;
			if (d.attr.ino == 0)
				continue;
			ck_assert_uint_lt(t->n, FILES_MAX);
			t->at[t->n] = (struct file){.dir = dir->attr.ino, .attr = d.attr};
			(void)snprintf(t->at[t->n++].path, sizeof(dir->path), "%.150s%s%.*s",
			               dir->path, dir->dir != 0 ? "/" : "", (int)d.name.len,
			               d.name.p);
		}
	} while (k.res.value == 0);
}

static struct tree copy_tree(uint64_t at)
{
	struct tree t = {k.pos.index, 1, mem_calloc(FILES_MAX, sizeof(struct file))};

	OK(RUN(FS_OP_GETATTR, .ino = FS_ROOT_INO, .at = at));
	t.at[0].attr = k.res.attr;
	for (size_t i = 0; i < t.n; i++) {
		if (S_ISDIR(t.at[i].attr.mode))
			add_names(&t, at, &t.at[i]);
		t.at[i].hash = hash_file(at, &t.at[i].attr);
		/* Not compared, because the chunks of a truncated file are freed only later. */
		t.at[i].attr.blocks = 0;
	}
	return t;
}

static const struct tree *copy_at(uint64_t index)
{
	size_t i = n_copies - 1;

	while (copies[i].index > index)
		i--;
	return &copies[i];
}

/* ---- checks ---- */

static void check_point(uint64_t point)
{
	const struct tree *expected = copy_at(point), found = copy_tree(point);

	ck_assert_uint_eq(found.n, expected->n);
	for (size_t i = 0; i < found.n; i++) {
		ck_assert_str_eq(found.at[i].path, expected->at[i].path);
		ck_assert_msg(memcmp(&found.at[i], &expected->at[i], sizeof(struct file)) == 0,
		              "%s differs at point %llu", found.at[i].path,
		              (unsigned long long)point);
		if (i == 0)
			continue;
		OK(RUN(FS_OP_RESOLVE, .at = point, .path = kit_str(found.at[i].path)));
		ck_assert_uint_eq(k.res.attr.ino, found.at[i].attr.ino);
	}
	free(found.at);
}

static const char *name_of(const struct file *f)
{
	return strrchr(f->path, '/') != NULL ? strrchr(f->path, '/') + 1 : f->path;
}

/* Returns the file in the tree `t` that has the same name and directory as `f`, or NULL. *has_dir says whether `t` has
 * that directory. */
static const struct file *find_peer(const struct tree *t, const struct file *f, bool *has_dir)
{
	const struct file *found = NULL;

	*has_dir = f->dir == 0;
	for (size_t i = 0; i < t->n; i++) {
		*has_dir |= t->at[i].attr.ino == f->dir;
		if (t->at[i].dir == f->dir && strcmp(name_of(&t->at[i]), name_of(f)) == 0)
			found = &t->at[i];
	}
	return found;
}

struct difference {
	const struct tree *trees[2];
	bool is_listed[2][FILES_MAX];
};

static void mark_listed(struct difference *d, int side, struct fs_str path, uint64_t ino)
{
	for (size_t i = 0; i < d->trees[side]->n; i++) {
		if (fs_str_cmp(path, kit_str(d->trees[side]->at[i].path)) != 0)
			continue;
		ck_assert_uint_eq(d->trees[side]->at[i].attr.ino, ino);
		d->is_listed[side][i] = true;
		return;
	}
	ck_assert_uint_eq(ino, 0);
}

static void note_change(void *difference, const struct past_change *c)
{
	ck_assert(c->before.ino != c->after.ino || c->before.version != c->after.version);
	ck_assert(c->stamp.index > c->from && c->stamp.index <= c->to);
	mark_listed(difference, 0, c->old_path, c->before.ino);
	mark_listed(difference, 1, c->path, c->after.ino);
}

static void check_changes(uint64_t from, uint64_t to)
{
	struct difference d = {{copy_at(from), copy_at(to)}, {{false}}};

	(void)list_changes((struct fs_op){.past = {.from = from, .to = to}}, note_change, &d);
	for (int side = 0; side < 2; side++) {
		for (size_t i = 0; i < d.trees[side]->n; i++) {
			bool has_dir;
			const struct file *f = &d.trees[side]->at[i],
			                  *peer = find_peer(d.trees[!side], f, &has_dir);

			if (has_dir && (peer == NULL || peer->attr.ino != f->attr.ino ||
			                peer->hash != f->hash || peer->attr.mode != f->attr.mode))
				ck_assert_msg(d.is_listed[side][i],
				              "%s is not listed from %llu to %llu", f->path,
				              (unsigned long long)from, (unsigned long long)to);
		}
	}
}

struct search {
	struct past_source source;
	struct buf found;
};

static void note_found(void *search, const struct past_change *c)
{
	struct search *s = search;

	if (past_source_has(s->source, c->stamp.job, c->stamp.command))
		past_change_put(&s->found, c);
}

/* A search must find the same changes as one that has no tags to skip points with. */
static void check_tags(struct fs_op op, struct past_source source)
{
	struct point_tags *const tags = k.s->points->tags;
	struct search slow = {.source = source}, quick = {0};
	struct buf room = {0};

	k.s->points->tags = mem_calloc(k.s->points->n, sizeof(*tags));
	(void)list_changes(op, note_found, &slow);
	free(k.s->points->tags);
	k.s->points->tags = tags;
	past_source_put(&op, source, &room);
	(void)list_changes(op, note_found, &quick);
	ck_assert_uint_eq(quick.found.len, slow.found.len);
	ck_assert(slow.found.len == 0 ||
	          memcmp(quick.found.data, slow.found.data, slow.found.len) == 0);
	buf_free(&slow.found);
	buf_free(&quick.found);
	buf_free(&room);
}

/* ---- random operations ---- */

static uint64_t any_point(void)
{
	struct store_point p;
	size_t n = 0;

	while (store_get_point(k.s, n, &p))
		n++;
	do
		ck_assert(store_get_point(k.s, rng_below(&rng, n), &p));
	while (p.is_dropped);
	return p.index;
}

static const struct file *any_file(bool is_dir)
{
	const struct tree *t = &copies[n_copies - 1];
	const struct file *f = t->at;

	for (int tries = 0; tries < 20 && (tries == 0 || S_ISDIR(f->attr.mode) != is_dir); tries++)
		f = &t->at[rng_below(&rng, t->n)];
	return f;
}

static struct fs_op any_change(const struct file *f, const struct file *dir)
{
	static const uint32_t sizes[] = {0, 5, 100, 3000, 20000, 50000};
	static const uint32_t modes[] = {S_IFREG | 0644, S_IFDIR | 0755, S_IFDIR | 0700};
	static char data[50000];
	const struct fs_str name = {&"abcd"[rng_below(&rng, 4)], 1};
	const uint32_t len = sizes[rng_below(&rng, 6)], offset = sizes[rng_below(&rng, 6)];
	const struct file *any = any_file(rng_below(&rng, 3) == 0);
	const uint64_t ino = f->attr.ino, parent = dir->attr.ino;

	memset(data, (int)rng_below(&rng, 256), sizeof(data));
	switch (rng_below(&rng, 18)) {
	case 0: return (struct fs_op){FS_OP_UNLINK, .entry = {f->dir, kit_str(name_of(f))}};
	case 1: return (struct fs_op){FS_OP_DELETE, FS_F_RECURSIVE, .path = kit_str(any->path)};
	case 2:
	case 3:
		return (struct fs_op){FS_OP_RENAME, len == 0 ? FS_F_EXCHANGE : 0,
		                      .entry = {any->dir, kit_str(name_of(any)), parent, name}};
	case 4: return (struct fs_op){FS_OP_LINK, .ino = ino, .entry = {parent, name}};
	case 5: return (struct fs_op){FS_OP_WRITE, .ino = ino, .write = {offset, data, len}};
	case 6: return (struct fs_op){FS_OP_WRITE, FS_F_TRUNC, ino, .write = {0, data, len}};
	case 7: return (struct fs_op){FS_OP_PUT, .put = {kit_str(f->path), data, len}};
	case 8:
		return (struct fs_op){FS_OP_SETATTR, .ino = ino,
		                      .attr = {.valid = FS_SET_SIZE, .size = offset}};
	case 9:
		return (struct fs_op){FS_OP_SETATTR, .ino = any->attr.ino,
		                      .attr = {len & 0777, .valid = FS_SET_MODE}};
	case 10:
		return (struct fs_op){len > 3000 ? FS_OP_REMOVEXATTR : FS_OP_SETXATTR,
		                      .ino = any->attr.ino,
		                      .xattr = {FS_STR("user.a"), data, len > 3000 ? 0 : len}};
	case 11:
		return (struct fs_op){FS_OP_FALLOCATE, .ino = ino,
		                      .range = {offset, len, FS_FALLOC_PUNCH}};
	case 12:
		return (struct fs_op){FS_OP_COPY, .ino = ino,
		                      .range = {offset, len, .from_ino = any->attr.ino}};
	case 13:
		return (struct fs_op){FS_OP_MKNOD,
		                      .create = {parent, name, S_IFLNK | 0777, .target = name}};
	default:
		return (struct fs_op){FS_OP_MKNOD,
		                      .create = {parent, name, modes[rng_below(&rng, 3)]}};
	}
}

static void take_step(void)
{
	const uint64_t choice = rng_below(&rng, 40);
	const struct fs_op op = any_change(any_file(false), any_file(true));

	if (choice < 6)
		drop_some(choice < 3 ? any_point() : 0);
	else if (choice == 6)
		OK(administer(&(struct fs_op){.kind = FS_OP_TRIM}));
	else if (choice == 7)
		(void)set_history(any_file(true)->path,
		                  rng_below(&rng, 2) ? PAST_ON : PAST_INHERIT);
	else
		(void)run(&op);
	copies[n_copies++] = copy_tree(0);
}

/* Sometimes the store first forgets its tags, as in a restart. */
static void check_searches(uint64_t from, uint64_t to)
{
	struct fs_op op = {.past = {.path = kit_str(any_file(true)->path), .from = from, .to = to}};

	if (rng_below(&rng, 16) == 0) {
		for (size_t i = 0; i < k.s->points->n; i++)
			store_point_free_tags(k.s, &k.s->points->at[i]);
		k.s->points->lacks_tags = true;
	}
	(void)store_past_tag_some(k.s, rng_below(&rng, 20000));
	check_tags(op, (struct past_source){0});
	op.flags = FS_F_EACH | FS_F_NAMES;
	check_tags(op, (struct past_source){0});
	op.flags = FS_F_EACH;
	op.past.path = FS_STR("");
	check_tags(op, (struct past_source){1 + rng_below(&rng, 3), rng_below(&rng, 3)});
}

START_TEST(test_each_point_shows_the_tree_that_it_had)
{
	static const uint64_t pauses_s[] = {0, 0, 2, 70, 5000};
	/* On average, the test pauses once in this many steps. With few pauses, files count as constantly changing, and
	 * the history omits versions. */
	const uint64_t pause_in = _i % 3 == 0 ? 2 : 40;
	struct store_point p;

	rng.s = (uint64_t)_i;
	open_with_history();
	k.s->limits.past_steps = 1 + (uint32_t)_i % 7;
	k.s->limits.read_budget = _i % 2 == 0 ? 20 : k.s->limits.read_budget;
	n_copies = 0;
	copies[n_copies++] = copy_tree(0);
	for (size_t step = 0; step < STEPS; step++) {
		const uint64_t a = any_point(), b = any_point();

		check_point(step % 2 == 0 ? a : last_point());
		check_changes(a < b ? a : b, step % 5 == 0 ? PAST_NOW : a < b ? b : a);
		if (rng_below(&rng, pause_in) == 0)
			wait_s(pauses_s[rng_below(&rng, 5)]);
		if (step % 8 == 0)
			check_searches(a, a + 40 < last_point()
			                          ? store_point_at(k.s, a + 40)->stamp.index
			                          : PAST_NOW);
		if (_i % 4 != 0 && rng_below(&rng, 5) == 0) {
			as.source.job = 1 + rng_below(&rng, 3);
			as.source.command = 1 + (uint32_t)rng_below(&rng, 2);
		}
		take_step();
		if (step % 50 == 0)
			kit_verify(&k);
	}
	for (size_t i = 0; store_get_point(k.s, i, &p); i++)
		if (!p.is_dropped)
			check_point(p.index);
	OK(RUN(FS_OP_PAST_SET, .settings.mode = PAST_OFF));
	drop(0);
	ck_assert_uint_eq(store_past_status(k.s).bytes, 0);
	while (n_copies > 0)
		free(copies[--n_copies].at);
	kit_close(&k);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("store_past_model");
	TCase *tc = tcase_create("model");

	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(tc, test_each_point_shows_the_tree_that_it_had, 0, 12);
	suite_add_tcase(suite, tc);
	return kit_run(suite);
}
