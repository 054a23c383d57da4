/* Tests etcd's API against a sorted dictionary. Random requests use arbitrary keys, with and without a leading slash.
 * They are mixed with the changes of a mount, with access rules and with quotas. Some seeds give all directories a
 * sorted index, and some begin with the protocol version of 0.2.0, which has none. */
#include "../../src/base/check.h"
#include "../../src/model/key_table.h"
#include "../../src/store/footprint.h"
#include "../../src/store/records/versions.h"
#include "../../src/store/watch_backlog.h"
#include "../support/rng.h"
#include "rights_kit.h"

#define KEY_BYTES_MAX 16384u
#define NAMES_MAX     512u
#define SEEDS         6 /* the number of random seeds, unless $KEYS_SEEDS asks for more */
#define LEASE         7u

/* An entry of the test's dictionary: one file. Its etcd key is `path` with or without a leading slash, or both, as
 * `spelling` says. */
struct name {
	struct fs_str path; /* owned */
	enum etcd_spelling spelling;
	uint64_t ino, value, lease;
	uint64_t created; /* the key's create_revision; 0: not known */
};

struct dictionary {
	struct name at[NAMES_MAX];
	size_t n;
};

/* The expected keys. `model` follows the test's own requests, and `watched` is built only from watch events. */
static struct dictionary model, watched;
static struct rng rng;
static struct buf steps;
static uint64_t next_value, next_event;
static unsigned n_in_table, n_refused;

#define PICK(list) (list)[rng_below(&rng, sizeof(list) / sizeof((list)[0]))]

/* ---- keys and ranges, without the functions of model/etcd.h ---- */

static struct fs_str copy_of(struct fs_str text)
{
	char *copy = mem_alloc(text.len + 1);

	return (struct fs_str){memcpy(copy, text.p, text.len), text.len};
}

/* Concatenate two strings. The result stays valid during the next 63 calls. */
static struct fs_str join(struct fs_str a, struct fs_str b)
{
	static char texts[64][KEY_BYTES_MAX];
	static unsigned next;
	char *text = texts[next++ % 64];

	rfs_check(a.len + b.len <= KEY_BYTES_MAX);
	memcpy(text, a.p, a.len);
	memcpy(text + a.len, b.p, b.len);
	return (struct fs_str){text, a.len + b.len};
}

static bool has_slash(struct fs_str key)
{
	return key.len > 0 && key.p[0] == '/';
}

static bool is_equal(struct fs_str a, struct fs_str b)
{
	return fs_str_cmp(a, b) == 0;
}

static bool is_either(const struct name *n)
{
	return n->spelling == ETCD_EITHER || n->spelling == ETCD_EITHER_SLASH;
}

static int compare_with(const struct name *n, bool slash, struct fs_str key)
{
	if (!slash)
		return fs_str_cmp(n->path, key);
	if (!has_slash(key))
		return key.len == 0 || (uint8_t)key.p[0] < '/' ? 1 : -1;
	return fs_str_cmp(n->path, (struct fs_str){key.p + 1, key.len - 1});
}

static bool shows_slash(const struct etcd_range *r, const struct name *n)
{
	const bool is_endless = is_equal(r->end, FS_STR("\0"));
	const bool is_mixed =
	        r->end.len > 0 &&
	        (is_endless || (has_slash(r->key) ? fs_str_cmp(r->end, FS_STR("0")) > 0
	                                          : fs_str_cmp(r->key, FS_STR("/")) < 0 &&
	                                                    fs_str_cmp(r->end, FS_STR("/")) > 0));

	if (is_either(n) && (r->dialect == ETCD_LOOSE || !is_mixed))
		return has_slash(r->key);
	return n->spelling == ETCD_SLASH || n->spelling == ETCD_EITHER_SLASH;
}

static bool is_in(const struct etcd_range *r, const struct name *n)
{
	const bool slash = shows_slash(r, n);
	const int from = compare_with(n, slash, r->key);

	if (r->end.len == 0)
		return from == 0;
	return from >= 0 && (is_equal(r->end, FS_STR("\0")) || compare_with(n, slash, r->end) < 0);
}

static struct fs_str random_path(void)
{
	static const char *const paths[] = {"a",   "b",   "a-",    "a/a",  "a/b",
	                                    "b/a", "b/b", "a/a/a", "a/b/a"};

	return kit_str(PICK(paths));
}

static struct fs_str random_key(void)
{
	static char filler[9000];
	const struct fs_str ends[] = {
	        FS_STR("/"),    FS_STR("//b"), FS_STR("/."),  FS_STR("/../a"), FS_STR("\0"),
	        FS_STR("\xff"), FS_STR("%2F"), {filler, 254}, {filler, 4100},  {filler, 9000}};
	const struct fs_str others[] = {
	        FS_STR("/"), FS_STR("-"), FS_STR("0"), FS_STR(".raft"), FS_STR(".raft/keys/a"),
	        FS_STR("/a")};
	struct fs_str key = rng_permille(&rng, 100) ? PICK(others) : random_path();

	memset(filler, 'x', sizeof(filler));
	if (rng_permille(&rng, 250))
		key = join(key, PICK(ends));
	/* Vary the length of long keys, so that they differ from each other at every possible offset within a node of
	 * the trie. */
	if (key.len > 200)
		key.len -= (uint32_t)(next_value % 16);
	return rng_permille(&rng, 500) ? join(FS_STR("/"), key) : key;
}

static struct etcd_range random_range(enum etcd_dialect dialect, unsigned single_permille)
{
	const struct fs_str key = random_key();

	if (rng_permille(&rng, single_permille))
		return (struct etcd_range){key, FS_STR(""), dialect};
	if (rng_permille(&rng, 500))
		return (struct etcd_range){join(key, FS_STR("/")), join(key, FS_STR("0")), dialect};
	return (struct etcd_range){key, rng_permille(&rng, 200) ? FS_STR("\0") : random_key(),
	                           dialect};
}

/* ---- the dictionary ---- */

static struct name *add_name(struct dictionary *d, struct name n)
{
	rfs_check(d->n < NAMES_MAX);
	n.path = copy_of(n.path);
	d->at[d->n] = n;
	return &d->at[d->n++];
}

static void remove_name(struct dictionary *d, struct name *n)
{
	free((void *)n->path.p);
	*n = d->at[--d->n];
}

static struct name *find_name(struct dictionary *d, struct fs_str path, enum etcd_spelling spelling)
{
	for (size_t i = 0; i < d->n; i++)
		if (d->at[i].spelling == spelling && is_equal(d->at[i].path, path))
			return &d->at[i];
	return NULL;
}

static struct name *find_key(struct fs_str key)
{
	for (size_t i = 0; i < model.n; i++)
		if (is_in(&(struct etcd_range){.key = key}, &model.at[i]))
			return &model.at[i];
	return NULL;
}

static void set_value(struct name *n, uint64_t value, uint64_t lease)
{
	for (size_t i = 0; i < model.n; i++) {
		if (&model.at[i] == n || (n->ino != 0 && model.at[i].ino == n->ino)) {
			model.at[i].value = value;
			model.at[i].lease = lease;
		}
	}
}

static uint64_t value_of(struct fs_str bytes)
{
	uint64_t value = 0;

	if (bytes.len == sizeof(value))
		memcpy(&value, bytes.p, sizeof(value));
	return value;
}

/* ---- applying changes, and checking that the store has predicted which inodes they touch ---- */

static uint64_t resolve(struct fs_str path)
{
	if (path.len == 0)
		return FS_ROOT_INO;
	return RUN(FS_OP_RESOLVE, .path = path) == 0 ? k.res.attr.ino : 0;
}

static bool touches(const struct footprint *f, uint64_t ino)
{
	for (size_t i = 0; i < f->n; i++)
		if (f->items[i].use == FOOTPRINT_TOUCHES &&
		    (f->items[i].object == OBJECT_ALL ||
		     f->items[i].object == object_of_inode(ino)))
			return true;
	return false;
}

static int change(const struct fs_op *op)
{
	uint64_t inos[NAMES_MAX + 2] = {FS_ROOT_INO};
	struct footprint f = {0};
	struct object_inode now;
	size_t n = 1;

	if (kit_lookup(&k, FS_ROOT_INO, KEY_TABLE_NAME) == 0)
		inos[n++] = k.res.attr.ino;
	for (size_t i = 0; i < model.n; i++)
		inos[n++] = model.at[i].ino;
	store_add_footprint(k.s, k.session, op, &f);
	/* Retry while the store is building the sorted index of a directory. */
	while (run(op) == RFS_EBUSYLIMIT)
		;
	for (size_t i = 0; i < n; i++)
		rfs_check(touches(&f, inos[i]) || (store_get_cacheable(k.s, inos[i], &now) &&
		                                   now.attr.version != k.pos.index));
	free(f.items);
	return k.res.err;
}

#define CHANGE(...) change(&(struct fs_op){__VA_ARGS__})

/* ---- requests ---- */

static int compare_shown(const void *left, const void *right, void *range)
{
	const struct name *a = left, *b = right;
	const bool slash = shows_slash(range, b);

	if (shows_slash(range, a) == slash)
		return fs_str_cmp(a->path, b->path);
	return slash ? -compare_with(b, true, a->path) : compare_with(a, true, b->path);
}

/* Read the next result from `r`, and check that it lists exactly the dictionary's keys in `range`. */
static void expect_keys(struct reader *r, struct etcd_range range, int64_t limit, bool counts)
{
	static struct name keys[NAMES_MAX];
	struct etcd_result result;
	struct etcd_key key;
	size_t n = 0;

	for (size_t i = 0; i < model.n; i++)
		if (is_in(&range, &model.at[i]))
			keys[n++] = model.at[i];
	qsort_r(keys, n, sizeof(*keys), compare_shown, &range);
	rfs_check(etcd_result_next(r, &result) && result.count == (counts ? n : 0));
	rfs_check(result.n_keys == (limit > 0 && (size_t)limit < n ? (size_t)limit : n));
	for (const struct name *want = keys; want < keys + result.n_keys; want++) {
		rfs_check(etcd_key_next(r, &key) && is_equal(key.path, want->path));
		rfs_check(etcd_range_shows(&range, key.path, key.spelling) ==
		          (shows_slash(&range, want) ? ETCD_SLASH : ETCD_BARE));
		rfs_check(value_of(key.value) == want->value && key.lease == want->lease);
		rfs_check(want->created == 0 || key.create_revision == want->created);
	}
}

static void put_in_model(const struct etcd_step *step)
{
	const struct fs_str key = step->range.key;
	const bool slash = has_slash(key);
	struct name *n = find_key(key);

	if (n == NULL)
		n = add_name(&model, (struct name){{key.p + slash, key.len - slash},
		                                   slash ? ETCD_SLASH : ETCD_BARE,
		                                   .created = k.pos.index});
	set_value(n, value_of(step->value), step->lease);
}

static void expect_step(struct reader *r, const struct etcd_step *step)
{
	expect_keys(r, step->range, step->limit, step->kind != ETCD_PUT);
	if (step->kind == ETCD_PUT)
		put_in_model(step);
	for (size_t i = model.n; step->kind == ETCD_DELETE && i-- > 0;)
		if (is_in(&step->range, &model.at[i]))
			remove_name(&model, &model.at[i]);
}

static enum etcd_spelling read_spelling(struct fs_str key)
{
	struct etcd_result result;
	struct etcd_key found = {.spelling = ETCD_NO_KEY};
	struct reader r;

	rfs_check(ETCD(FS_OP_ETCD_READ, {ETCD_RANGE, .range.key = key}) == 0);
	r = reader_of(k.res.data, k.res.data_len);
	rfs_check(etcd_result_next(&r, &result));
	return etcd_key_next(&r, &found) ? found.spelling : ETCD_NO_KEY;
}

/* Find the file in which the store has put the new key `n`, and set n->ino. Also update n->spelling: a put through the
 * JSON API creates both "a" and "/a" as keys of one ordinary file. It does not if another file already has the second
 * key. */
static void locate(struct name *n, enum etcd_dialect dialect)
{
	char text[KEY_TABLE_PATH_BYTES_MAX];
	const bool slash = n->spelling == ETCD_SLASH;

	n->ino = resolve(key_table_path(n->path, n->spelling, text));
	if (n->ino != 0) {
		n_in_table++;
		return;
	}
	n->ino = resolve(n->path);
	rfs_check(n->ino != 0 && S_ISREG(k.res.attr.mode));
	if (dialect == ETCD_LOOSE &&
	    find_name(&model, n->path, slash ? ETCD_BARE : ETCD_SLASH) == NULL)
		n->spelling = slash ? ETCD_EITHER_SLASH : ETCD_EITHER;
}

static struct etcd_step random_step(enum etcd_dialect dialect, uint64_t *value)
{
	if (rng_permille(&rng, 200))
		return (struct etcd_step){ETCD_RANGE, random_range(dialect, 200),
		                          .limit = (int64_t)rng_below(&rng, 4)};
	if (rng_permille(&rng, 400))
		return (struct etcd_step){ETCD_DELETE, random_range(dialect, 600), .prev_kv = true};
	*value = ++next_value;
	return (struct etcd_step){ETCD_PUT, random_range(dialect, 1000),
	                          .value = {(const char *)value, sizeof(*value)}, .prev_kv = true,
	                          .lease = rng_permille(&rng, 200) ? LEASE : 0};
}

static void send_request(void)
{
	const enum etcd_dialect dialect = rng_permille(&rng, 300) ? ETCD_LOOSE : ETCD_EXACT;
	const uint32_t n = dialect == ETCD_EXACT ? (uint32_t)rng_between(&rng, 1, 3) : 1;
	struct etcd_result result;
	struct etcd_step all[3];
	uint64_t values[3];
	struct reader r;

	buf_clear(&steps);
	etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_success = n});
	for (uint32_t i = 0; i < n; i++) {
		all[i] = random_step(dialect, &values[i]);
		etcd_step_put(&steps, &all[i]);
	}
	rfs_check(CHANGE(FS_OP_ETCD_CHANGE, FS_F_ANY_KEY,
	                 .etcd = {steps.data, (uint32_t)steps.len}) == 0);
	r = reader_of(k.res.data, k.res.data_len);
	rfs_check(etcd_result_next(&r, &result) && result.succeeded);
	for (uint32_t i = 0; i < n; i++)
		expect_step(&r, &all[i]);
	for (size_t i = 0; i < model.n; i++)
		if (model.at[i].ino == 0)
			locate(&model.at[i], dialect);
}

static void renew_lease(void)
{
	if (CHANGE(FS_OP_ETCD_REVOKE, .lease.id = LEASE) == 0)
		for (size_t i = model.n; i-- > 0;)
			if (model.at[i].lease == LEASE)
				remove_name(&model, &model.at[i]);
	rfs_check(CHANGE(FS_OP_ETCD_GRANT, .lease = {LEASE, 10}) == 0);
}

/* ---- the changes of a mount ---- */

struct place {
	struct fs_str path, name;
	uint64_t dir; /* the inode of the parent directory; 0: it does not exist */
	/* The dictionary's entry for this path; NULL if no regular file is there. */
	struct name *file;
};

static bool is_in_tree(const struct name *n)
{
	char text[KEY_TABLE_PATH_BYTES_MAX];

	return is_either(n) || resolve(key_table_path(n->path, n->spelling, text)) == 0;
}

static struct place random_place(void)
{
	const struct fs_str path = random_path();
	const char *slash = memrchr(path.p, '/', path.len);
	const uint32_t len = slash != NULL ? (uint32_t)(slash - path.p) : 0;
	struct place p = {path, kit_str(slash != NULL ? slash + 1 : path.p),
	                  .dir = resolve((struct fs_str){path.p, len})};

	for (size_t i = 0; i < model.n; i++)
		if (is_equal(model.at[i].path, path) && is_in_tree(&model.at[i]))
			p.file = &model.at[i];
	return p;
}

/* Add to the dictionary a file that a mount has created. The file a is both the key "a" and the key "/a", unless
 * another file already has one of these keys. */
static void add_file(struct fs_str path, struct name n)
{
	const struct fs_str with_slash = join(FS_STR("/"), path);
	const bool has_bare = find_key(path) != NULL, has_other = find_key(with_slash) != NULL;

	n.path = path;
	n.spelling = read_spelling(has_bare ? with_slash : path);
	n.created = k.pos.index;
	rfs_check(n.spelling != ETCD_NO_KEY && is_either(&n) == (!has_bare && !has_other));
	rfs_check(!has_bare || !has_other);
	(void)add_name(&model, n);
}

static void create_or_link(struct place at, struct place other)
{
	static const uint32_t types[] = {S_IFREG, S_IFREG, S_IFDIR, S_IFLNK};
	const uint32_t type = PICK(types);

	if (other.file != NULL && other.file->lease == 0 && rng_permille(&rng, 500)) {
		if (kit_getattr(&k, other.file->ino) == 0 && k.res.attr.nlink == 1 &&
		    CHANGE(FS_OP_LINK, .ino = other.file->ino, .entry = {at.dir, at.name}) == 0)
			add_file(at.path, *other.file);
	} else if (CHANGE(FS_OP_MKNOD, FS_F_EXCL,
	                  .create = {at.dir, at.name, type | 0644,
	                             .target = kit_str(type == S_IFLNK ? "b" : "")}) == 0 &&
	           type == S_IFREG) {
		add_file(at.path, (struct name){.ino = k.res.attr.ino});
	}
}

static bool is_below(const struct name *n, struct fs_str dir)
{
	return n->path.len > dir.len && n->path.p[dir.len] == '/' &&
	       memcmp(n->path.p, dir.p, dir.len) == 0 && is_in_tree(n);
}

static void move_tree(struct fs_str from, struct fs_str to)
{
	for (struct name *n = model.at; n < model.at + model.n; n++) {
		const struct fs_str old = n->path;

		if (!is_below(n, from))
			continue;
		n->path = copy_of(join(to, (struct fs_str){old.p + from.len, old.len - from.len}));
		n->created = k.pos.index;
		free((void *)old.p);
	}
}

static void rename_place(struct place from, struct place to)
{
	struct name moved;

	if (resolve(from.path) == resolve(to.path))
		return;
	if (CHANGE(FS_OP_RENAME, .entry = {from.dir, from.name, to.dir, to.name}) != 0) {
		n_refused += k.res.err == -EEXIST;
		return;
	}
	if (from.file == NULL) {
		if (to.file != NULL)
			remove_name(&model, to.file);
		move_tree(from.path, to.path);
		return;
	}
	moved = *from.file;
	/* A rename onto an existing key does not change whether that key has a leading slash. */
	if (to.file != NULL)
		*to.file = (struct name){to.file->path, to.file->spelling, moved.ino, moved.value,
		                         .lease = moved.lease};
	remove_name(&model, from.file);
	if (to.file == NULL)
		add_file(to.path, moved);
}

static void delete_tree(struct place at)
{
	if (CHANGE(FS_OP_DELETE, FS_F_RECURSIVE, .path = at.path) != 0)
		return;
	if (at.file != NULL)
		remove_name(&model, at.file);
	for (size_t i = model.n; i-- > 0;)
		if (is_below(&model.at[i], at.path))
			remove_name(&model, &model.at[i]);
}

/* Change a key as a mount would: write to its file or, if that is in .raft/keys, sometimes unlink it. */
static void edit_key(struct name *n)
{
	char text[FS_NAME_BYTES_MAX];
	const uint64_t value = ++next_value;

	if (is_in_tree(n) || rng_permille(&rng, 700)) {
		rfs_check(CHANGE(FS_OP_WRITE, .ino = n->ino,
		                 .write = {.data = &value, .data_len = sizeof(value)}) == 0);
		set_value(n, value, n->lease);
		return;
	}
	rfs_check(kit_lookup(&k, FS_ROOT_INO, KEY_TABLE_NAME) == 0);
	rfs_check(CHANGE(FS_OP_UNLINK, .entry = {k.res.attr.ino,
	                                         key_table_name(n->path, n->spelling, text)}) == 0);
	remove_name(&model, n);
}

static void change_as_mount(void)
{
	const struct place at = random_place(), other = random_place();
	const uint64_t what = rng_below(&rng, 20);

	if (what < 5)
		create_or_link(at, other);
	else if (what < 12)
		rename_place(at, other);
	else if (what < 13)
		delete_tree(at);
	else if (what < 16 && model.n > 0)
		edit_key(&model.at[rng_below(&rng, model.n)]);
	else if (CHANGE(FS_OP_UNLINK, .entry = {at.dir, at.name}) == 0 && at.file != NULL)
		remove_name(&model, at.file);
}

static void change_rule_or_quota(void)
{
	const struct fs_str path = random_path();

	if (rng_permille(&rng, 500))
		(void)RUN(FS_OP_QUOTA_SET, .quota = {path, rng_below(&rng, 2) << 30, 0});
	else if (store_access_table(k.s)->n_dirs > 2)
		(void)set_access(FS_ACCESS_REVOKE, "x", ACCESS_NONE, "/", FS_F_RECURSIVE);
	else
		(void)grant("x", ACCESS_READ, path.p);
}

/* ---- checks after each step ---- */

static void check_events(void)
{
	struct history_event e;

	for (; store_history_get(k.s, next_event, &e); next_event++) {
		struct name *n = find_name(&watched, e.key.path, e.key.spelling);

		rfs_check(e.kind != HISTORY_GAP && (n != NULL) == (e.prev.version != 0));
		if (n != NULL)
			remove_name(&watched, n);
		if (e.kind == HISTORY_PUT)
			(void)add_name(&watched, (struct name){e.key.path, e.key.spelling,
			                                       .value = value_of(e.key.value)});
	}
	rfs_check(watched.n == model.n);
	for (const struct name *n = model.at; n < model.at + model.n; n++) {
		const struct name *seen = find_name(&watched, n->path, n->spelling);

		rfs_check(seen != NULL && seen->value == n->value);
	}
}

static void check_range(struct etcd_range range)
{
	struct reader r;

	buf_clear(&steps);
	etcd_step_put(&steps, &(struct etcd_step){ETCD_RANGE, .range = range});
	rfs_check(RUN(FS_OP_ETCD_READ, FS_F_ANY_KEY, .etcd = {steps.data, (uint32_t)steps.len}) ==
	          0);
	r = reader_of(k.res.data, k.res.data_len);
	expect_keys(&r, range, 0, true);
}

static void set_limits(struct store *s, int seed)
{
	if (seed % 2 == 1)
		s->limits.dentry_hash_mask = 3;
	if (seed % 3 != 0)
		s->limits.sort_from = s->limits.sort_steps = 1;
}

static void set_version(uint32_t version)
{
	k.pos = (struct raft_pos){k.pos.index + 1, 1};
	OK(store_set_version(k.s, k.pos, version, &k.err));
	OK(store_set_version(k.twin, k.pos, version, &k.err));
}

START_TEST(test_any_keys_behave_like_a_sorted_dictionary)
{
	struct kit twin;

	rng.s = (uint64_t)_i;
	n_in_table = n_refused = 0;
	kit_open_memory(&twin);
	kit_open_memory(&k);
	/* A second store applies the same entries, and must reach the same state. It gets no reads, so its caches
	 * differ. */
	k.twin = twin.s;
	set_version(_i % 3 == 2 ? FS_VERSION_0_2 : FS_VERSION_MAX);
	become("admin");
	set_limits(k.s, _i);
	set_limits(twin.s, _i);
	next_event = store_history_find(k.s, 0);
	for (unsigned step = 0; step < 4000; step++) {
		const uint64_t what = rng_below(&rng, 100);

		if (step == 1000)
			set_version(FS_VERSION_MAX);
		if (step % 20 == 0)
			OK(administer(&(struct fs_op){.kind = FS_OP_TRIM}));
		if (step % 100 == 0)
			renew_lease();
		else if (what < 2)
			change_rule_or_quota();
		else if (what < 50)
			change_as_mount();
		else
			send_request();
		check_events();
		check_range((struct etcd_range){FS_STR("\0"), FS_STR("\0"), ETCD_EXACT});
		check_range(random_range(step % 2 == 0 ? ETCD_LOOSE : ETCD_EXACT, 300));
		if (step % 50 == 0)
			kit_verify(&k);
	}
	ck_assert_uint_gt(n_in_table, 100);
	/* Each default seed must have had a rename that fails with EEXIST. Further seeds from $KEYS_SEEDS need not. */
	ck_assert(n_refused > 0 || _i >= SEEDS);
	while (model.n > 0)
		remove_name(&model, model.at);
	while (watched.n > 0)
		remove_name(&watched, watched.at);
	buf_free(&steps);
	kit_close(&twin);
	kit_close(&k);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_keys_model");
	TCase *t = tcase_create("store_keys_model");
	const char *seeds = getenv("KEYS_SEEDS");

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, test_any_keys_behave_like_a_sorted_dictionary, 0,
	                    seeds != NULL ? (int)strtol(seeds, NULL, 10) : SEEDS);
	suite_add_tcase(s, t);
	return kit_run(s);
}
