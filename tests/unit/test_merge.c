/* Tests `raftctl merge` between stores in memory. Each side is built by a script of shell-like commands, which are
 * separated by semicolons. */
#include "../../src/merge/merge_priv.h"
#include "../../src/model/deploy.h"
#include "../../src/model/file_step.h"
#include "../support/rng.h"
#include "store_kit.h"

#define OK(call)    ck_assert_int_eq((call), 0)
#define COUNT(rows) ((int)(sizeof(rows) / sizeof((rows)[0])))

static struct kit cluster;
static uint64_t common;
static bool has_history;
static unsigned changes_left; /* the merge is killed after this many changes */
static const char *meanwhile; /* a script that runs before the merge's next SETATTR */

/* ---- scripts ---- */

static uint64_t find_ino(struct kit *k, const char *path, size_t len)
{
	const struct fs_op op = {FS_OP_RESOLVE, .path = {path, (uint32_t)len}};

	return len == 0 ? FS_ROOT_INO : kit_read(k, &op) == 0 ? k->res.attr.ino : 0;
}

static uint64_t find_parent(struct kit *k, const char *path)
{
	const char *slash = strrchr(path, '/');

	return find_ino(k, path, slash != NULL ? (size_t)(slash - path) : 0);
}

static const char *last_name(const char *path)
{
	return strrchr(path, '/') != NULL ? strrchr(path, '/') + 1 : path;
}

/* Of a directory without subdirectories. */
static uint64_t fingerprint_of(struct kit *k, const char *dir)
{
	const uint64_t ino = find_ino(k, dir, strlen(dir));
	uint64_t sum = ino;
	struct fs_dirent d;

	if (ino == 0)
		return 0;
	OK(kit_read(k, &(struct fs_op){FS_OP_READDIR, .ino = ino, .list.bytes_max = 1u << 16}));
	for (struct reader r = reader_of(k->res.data, k->res.data_len); fs_dirent_next(&r, &d);)
		sum += deploy_hash_name(ino, d.name, &d.attr);
	return sum;
}

/* Deploy to the top-level directory `dir`. Each character of `names` is a file, which `kind` writes or removes. */
static int deploy(struct kit *k, const char *dir, const char *names, enum file_step_kind kind)
{
	struct buf plan = {0}, staged = {0};
	int rc;

	kit_open_session(k);
	file_step_put(&plan,
	              &(struct file_step){FILE_STEP_PUT, kit_str(dir), .mode = S_IFDIR | 0755});
	for (const char *name = names; *name != '\0'; name++) {
		struct file_step step = {kind, {name, 1}, .depth = 1};
		char path[40];

		if (kind == FILE_STEP_PUT) {
			(void)snprintf(path, sizeof(path), "%s/%c", dir, *name);
			buf_clear(&staged);
			file_step_put(&staged, &(struct file_step){kind, kit_str(path),
			                                           .mode = S_IFREG | 0644,
			                                           .data = FS_STR("0")});
			OK(kit_do(k, &(struct fs_op){FS_OP_STAGE,
			                             .txn = {staged.data, (uint32_t)staged.len}}));
			step.mode = S_IFREG;
			step.ino = k->res.attr.ino;
		}
		file_step_put(&plan, &step);
	}
	rc = kit_do(k,
	            &(struct fs_op){FS_OP_DEPLOY,
	                            .deploy = {kit_str(dir), .fingerprint = fingerprint_of(k, dir),
	                                       plan.data, (uint32_t)plan.len}});
	buf_free(&plan);
	buf_free(&staged);
	return rc;
}

static int run_command(struct kit *k, const char *verb, const char *a, const char *b)
{
	const uint64_t ino = find_ino(k, a, strlen(a)), from = find_parent(k, a),
	               to = find_parent(k, b);

	if (strcmp(verb, "put") == 0)
		return kit_put(k, a, b);
	if (strcmp(verb, "rm") == 0)
		return kit_delete(k, a, FS_F_RECURSIVE);
	if (strcmp(verb, "deploy") == 0)
		return deploy(k, a, b, FILE_STEP_PUT);
	if (strcmp(verb, "drop") == 0)
		return deploy(k, a, b, FILE_STEP_REMOVE);
	if (strcmp(verb, "symlink") == 0)
		return kit_do(k,
		              &(struct fs_op){FS_OP_MKNOD, .create = {from, fs_str_of(last_name(a)),
		                                                      .mode = S_IFLNK | 0777,
		                                                      .target = fs_str_of(b)}});
	if (ino == 0 || to == 0)
		return -ENOENT;
	if (strcmp(verb, "mv") == 0)
		return kit_rename(k, from, last_name(a), to, last_name(b), 0);
	if (strcmp(verb, "ln") == 0)
		return kit_link(k, ino, to, last_name(b));
	if (strcmp(verb, "xattr") == 0)
		return kit_do(k, &(struct fs_op){FS_OP_SETXATTR, .ino = ino,
		                                 .xattr = {FS_STR("user.a"), "1", 1}});
	ck_assert_str_eq(verb, "chmod");
	return kit_do(k, &(struct fs_op){FS_OP_SETATTR, .ino = ino,
	                                 .attr = {0711, .valid = FS_SET_MODE}});
}

static void run_script(struct kit *k, const char *script, bool may_fail)
{
	char *copy = mem_strdup(script), *rest = copy;

	for (char *line; (line = strsep(&rest, ";")) != NULL;) {
		char verb[8], a[32], b[32] = "";

		if (sscanf(line, "%7s %31s %31s", verb, a, b) >= 2 &&
		    run_command(k, verb, a, b) != 0)
			ck_assert_msg(may_fail, "%s: %d", line, k->res.err);
	}
	free(copy);
}

static void open_side(struct kit *k, const char *before, const char *after, bool may_fail)
{
	kit_open_memory(k);
	k->pos = (struct raft_pos){1, 1};
	OK(store_set_version(k->s, k->pos, FS_VERSION_MAX, &k->err));
	OK(kit_do(k, &(struct fs_op){FS_OP_PAST_SET,
	                             .settings.mode = has_history ? PAST_ON : PAST_OFF}));
	/* An equal atime shows that the sides were one cluster. */
	OK(kit_do(k, &(struct fs_op){FS_OP_SETATTR, .ino = FS_ROOT_INO,
	                             .attr = {.valid = FS_SET_ATIME, .atime_ns = 1}}));
	run_script(k, before, may_fail);
	common = k->pos.index;
	changes_left = UINT32_MAX;
	if (k == &cluster) { /* as in a new epoch */
		k->s->m.next_ino += 100000;
		k->time_ns += 1000000001;
		kit_open_session(k);
	}
	run_script(k, after, may_fail);
}

/* ---- results ---- */

static void list_dir(struct kit *k, uint64_t dir, const char *prefix, struct text_list *list)
{
	struct buf page = {0};
	struct fs_dirent d;

	OK(kit_read(k, &(struct fs_op){FS_OP_READDIR, .ino = dir, .list.bytes_max = 1u << 16}));
	buf_put(&page, k->res.data, k->res.data_len);
	for (struct reader r = reader_of(page.data, page.len); fs_dirent_next(&r, &d);) {
		const bool is_dir = S_ISDIR(d.attr.mode);
		char *path = mem_printf("%s%.*s%s", prefix, (int)d.name.len, d.name.p,
		                        is_dir ? "/" : "");
		const char *mark = (d.attr.mode & 0777) == 0711 ? "*" : "";

		if (is_dir) {
			text_list_add(list, "%s%s", path, mark);
			list_dir(k, d.attr.ino, path, list);
		} else {
			OK(kit_pread(k, d.attr.ino, 0, 32));
			text_list_add(list, "%s%s%.*s=%.*s", path, mark, (int)d.attr.nlink - 1,
			              "+++++++", (int)k->res.data_len, (const char *)k->res.data);
		}
		free(path);
	}
	buf_free(&page);
}

struct words {
	char text[2048];
};

static struct words join_words(const struct text_list *list)
{
	struct words w = {""};

	for (size_t i = 0, n = 0; i < list->n && n < sizeof(w.text); i++)
		n += (size_t)snprintf(w.text + n, sizeof(w.text) - n, "%s%s", i > 0 ? " " : "",
		                      list->at[i]);
	return w;
}

/* A star marks a file after chmod, and each plus sign a further link. */
static struct words describe(struct kit *k)
{
	struct text_list list = {0};
	struct words w;

	list_dir(k, FS_ROOT_INO, "", &list);
	text_list_sort(&list, NULL);
	w = join_words(&list);
	text_list_free(&list);
	return w;
}

/* ---- merging ---- */

static void answer(void *kit, const struct fs_op *op, struct fs_result *res)
{
	struct fs_op unfenced = *op;
	struct kit *k = kit;

	unfenced.flags &= ~(uint32_t)FS_F_FENCED;
	if (meanwhile != NULL && op->kind == FS_OP_SETATTR) {
		run_script(k, meanwhile, false);
		meanwhile = NULL;
	}
	if (!fs_op_is_write(op->kind))
		(void)kit_read(k, op);
	else if (changes_left == 0)
		k->res = (struct fs_result){.err = -EINTR};
	else if (kit_do(k, &unfenced) == 0 && op->kind != FS_OP_LOCK && op->kind != FS_OP_UNLOCK)
		changes_left--;
	*res = k->res;
}

/* Returns the conflicts, or "killed". */
static struct words merge(struct kit *backup)
{
	struct cluster b = cluster_of_answers(answer, backup),
	               c = cluster_of_answers(answer, &cluster);
	struct merge_run r = {.input = {.backup.cluster = &b,
	                                .cluster.cluster = &c,
	                                .store = backup->s,
	                                .common = common},
	                      .plan = {&c, .user = {.command = "merge"}}};
	struct words conflicts = {"killed"};

	ck_assert_msg(merge_plan(&r) == 0, "%s", r.failure.text);
	if (merge_execute(&r) == 0)
		conflicts = join_words(&r.merge.conflicts);
	else
		ck_assert_msg(changes_left == 0, "%s %s", r.failure.text, r.obstacle.text);
	changes_left = UINT32_MAX;
	kit_open_session(&cluster);
	failure_free(&r.failure);
	failure_free(&r.obstacle);
	plan_free(&r.plan);
	merge_free(&r.merge);
	cluster_drop_replies(&b);
	cluster_drop_replies(&c);
	return conflicts;
}

static void check_merge(struct kit *backup, const char *conflicts, const char *files)
{
	const struct words named = merge(backup), merged = describe(&cluster);

	ck_assert_str_eq(named.text, conflicts);
	ck_assert_str_eq(merged.text, files);
}

#define GIT "put r/.git/HEAD 0; put r/.git/objects/o 0; put r/.git/refs/m 0; put r/f 0"

static const struct {
	const char *before, *backup, *cluster, *conflicts, *files;
} splits[] = {
        {"put a 0", "chmod a", "rm a", "a", ""},
        {"put a 0", "xattr a", "rm a", "a", ""},
        {"put a 0", "put a 1", "rm a", "a", ""},
        {"put a 0", "mv a b", "rm a", "b", ""},
        {"put a 0", "ln a b", "rm a", "a b", ""},
        {"put a 0", "put t 1; mv t a", "rm a", "a", ""},
        {"put a 0; put b 1", "mv a b", "rm a", "b", "b=1"},
        {"put a 0; put z 0", "put a 1; mv a b", "rm a", "b", "z=0"},
        {"put a 0", "rm a", "chmod a", "a", "a*=0"},
        {"put a 0", "rm a", "mv a b", "b", "b=0"},
        {"put a 0", "rm a", "put t 2; mv t a", "a", "a=2"},
        {"put a 0", "mv a b", "put a 2", "a b", "a=2"},
        {"put a 0", "put a 1", "mv a b", "a b", "b=0"},
        {"put a 0", "put a 1", "ln a b", "a b", "a+=0 b+=0"},
        {"put a 0; ln a b", "put a 1", "rm b", "a b", "a=0"},
        {"put d/a 0", "put d/n 1", "rm d", "d/n", ""},
        {"put d/a 0", "put d/n 1", "rm d; put d/m 2", "d/n", "d/ d/m=2"},
        {"put d/a 0", "put d/n 1", "mv d e", "d/n", "e/ e/a=0"},
        {"put d/a 0", "put d/a 1", "mv d e", "d/a e/a", "e/ e/a=0"},
        {"put d/a 0", "rm d/a", "mv d e", "e/a", "e/ e/a=0"},
        {"put d/a 0", "rm d", "put d/n 2", "d", "d/ d/n=2"},
        {"put d/a 0", "mv d e", "put d/n 2", "d e", "d/ d/a=0 d/n=2"},
        {"put d/a 0; put d/b 0", "mv d e", "rm d/a", "d e e/a", "d/ d/b=0"},
        {"put d/a 0; put d/b 0", "mv d e; put t 1; mv t e/a", "rm d/a", "d e e/a", "d/ d/b=0"},
        {"put a 0; put z 0", "mv a a~; put a 1", "rm a", "a a~", "z=0"},
        {"symlink a x", "symlink t y; mv t a", "rm a", "a", ""},
        {"put d/a 0; put d/k 0", "put n/a 0; put n/k 0; rm d; mv n d", "rm d/k", "d/k", "d/ d/a=0"},
        {"put p/a 0; put q/b 0", "mv p q/p", "mv q p/q", "p q/p", "p/ p/a=0 p/q/ p/q/b=0"},
        {"put x 0; put x-wal 0", "put x 1; put x-wal 1", "rm x-wal", "x x-wal", "x=0"},
        {GIT, "put r/.git/refs/m 1; put o 1", "put r/f 2", "r r/.git/refs/m",
         "o=1 r/ r/.git/ r/.git/HEAD=0 r/.git/objects/ r/.git/objects/o=0 r/.git/refs/ "
         "r/.git/refs/m=0 r/f=2"},
        {"deploy w fgh; deploy w f; deploy w g; deploy w h", "drop w h", "drop w g", "w w/h",
         "w/ w/f=0 w/h=0"},
        {"put r/.git/a 0", "put r/.git/a 1", "put r/f 2", "", "r/ r/.git/ r/.git/a=1 r/f=2"},
        {"put a 0; put b 0; put c 0", "rm a; mv b d; put c 1; put n 1",
         "rm a; mv b d; put c 1; put n 1", "", "c=1 d=0 n=1"},
        {"put d/a 0; put e/a 0", "put d/a 1; put e/n 1", "chmod d; put d/m 2", "",
         "d/* d/a=1 d/m=2 e/ e/a=0 e/n=1"},
};

START_TEST(test_merge_keeps_the_clusters_state_of_what_both_sides_touched)
{
	struct kit backup;

	has_history = _i % 2 == 1;
	open_side(&backup, splits[_i / 2].before, splits[_i / 2].backup, false);
	open_side(&cluster, splits[_i / 2].before, splits[_i / 2].cluster, false);
	check_merge(&backup, splits[_i / 2].conflicts, splits[_i / 2].files);
	check_merge(&backup, splits[_i / 2].conflicts, splits[_i / 2].files);
	kit_close(&backup);
	kit_close(&cluster);
}
END_TEST

/* Only the history shows these conflicts. */
static const struct {
	const char *backup, *cluster, *conflicts, *files;
} removals[] = {
        {"mv a b; put t 1; mv t b; put n 1", "rm a", "b", "n=1 z=0"},
        {"put t 1; mv t a; mv a b", "rm a", "b", "z=0"},
        {"mv a b; mv b c; put b 1; rm c", "rm a", "b", "z=0"},
        {"put n 1; put o 1", "put n 2; rm n", "n", "a=0 o=1 z=0"},
        {"put d/n 1", "put d/n 2; rm d; put d/m 2", "d/n", "a=0 d/ d/m=2 z=0"},
};

START_TEST(test_merge_finds_removals_in_the_history)
{
	struct kit backup;

	has_history = true;
	open_side(&backup, "put a 0; put z 0", removals[_i].backup, false);
	open_side(&cluster, "put a 0; put z 0", removals[_i].cluster, false);
	check_merge(&backup, removals[_i].conflicts, removals[_i].files);
	check_merge(&backup, removals[_i].conflicts, removals[_i].files);
	kit_close(&backup);
	kit_close(&cluster);
}
END_TEST

/* Without the history, an added name in the cluster's directory looks like a removed one. */
static const struct {
	const char *cluster, *files, *conflicts_without_history, *files_without_history;
} neighbours[] = {
        {"put a 2", "a=2 n=1", "", "a=2 n=1"},
        {"rm a", "n=1", "n", ""},
        {"put m 2", "a=0 m=2 n=1", "n", "a=0 m=2"},
};

START_TEST(test_merge_holds_back_a_new_file_that_may_be_a_removed_one)
{
	auto row = &neighbours[_i / 2];
	struct kit backup;

	has_history = _i % 2 == 1;
	open_side(&backup, "put a 0", "put n 1", false);
	open_side(&cluster, "put a 0", row->cluster, false);
	if (has_history)
		check_merge(&backup, "", row->files);
	else
		check_merge(&backup, row->conflicts_without_history, row->files_without_history);
	kit_close(&backup);
	kit_close(&cluster);
}
END_TEST

static const struct {
	const char *before, *lagging, *between, *later, *conflicts, *files;
} returns[] = {
        {"put a 0", "put a 1; put n 1", "", "put a 2; put n 2", "", "a=2 n=2"},
        {"put a 0", "put a 1; put d/n 1", "", "rm a; rm d", "", ""},
        {"put a 0", "rm a", "", "put a 2", "", "a=2"},
        {"put a 0", "put n 1", "put n 3", "put n 2", "n", "a=0 n=3"},
        {"put a 0", "put n 1", "rm n", "mv n m", "m", "a=0"},
        {"put a 0", "put n 1", "mv n m", "rm n", "m", "a=0 m=1"},
        {"put a 0; put d/a 0", "put a 1; put n 1", "put a 3; rm n", "put d/o 2", "",
         "a=3 d/ d/a=0 d/o=2"},
};

START_TEST(test_merge_of_a_lagging_host_hides_no_later_change)
{
	struct kit lagging, later;

	has_history = _i % 2 == 1;
	open_side(&lagging, returns[_i / 2].before, returns[_i / 2].lagging, false);
	open_side(&later, returns[_i / 2].before, returns[_i / 2].lagging, false);
	open_side(&cluster, returns[_i / 2].before, "", false);
	run_script(&later, returns[_i / 2].later, false);
	check_merge(&lagging, "", describe(&lagging).text);
	run_script(&cluster, returns[_i / 2].between, false);
	check_merge(&later, returns[_i / 2].conflicts, returns[_i / 2].files);
	(void)merge(&lagging);
	check_merge(&later, returns[_i / 2].conflicts, returns[_i / 2].files);
	kit_close(&lagging);
	kit_close(&later);
	kit_close(&cluster);
}
END_TEST

START_TEST(test_merge_of_uncommitted_entries_settles_nothing_of_a_later_term)
{
	struct kit deposed, later;

	open_side(&deposed, "put a 0", "put x 1; put x 2; put x 3", false);
	open_side(&later, "put a 0", "", false);
	open_side(&cluster, "put a 0", "", false);
	later.pos.term++;
	run_script(&later, "put a 1", false);
	(void)merge(&deposed);
	check_merge(&later, "", "a=1");
	kit_close(&deposed);
	kit_close(&later);
	kit_close(&cluster);
}
END_TEST

START_TEST(test_merge_does_not_take_a_concurrent_write_for_its_own)
{
	struct kit backup;

	open_side(&backup, "put a 0", "put a 1", false);
	open_side(&cluster, "put a 0", "", false);
	meanwhile = "put a 3";
	check_merge(&backup, "", "a=3");
	run_script(&backup, "put a 2", false);
	check_merge(&backup, "a", "a=3");
	kit_close(&backup);
	kit_close(&cluster);
}
END_TEST

START_TEST(test_merge_does_not_recreate_a_directory_that_moves_meanwhile)
{
	struct kit backup;

	open_side(&backup, "put d/a 0", "put d/m 1; put d/n 1", false);
	open_side(&cluster, "put d/a 0", "", false);
	meanwhile = "mv d e";
	check_merge(&backup, "", "e/ e/a=0 e/m=1 e/n=1");
	kit_close(&backup);
	kit_close(&cluster);
}
END_TEST

static struct words draw_script(struct rng *rng, unsigned n)
{
	static const char *const verbs[] = {"put", "put", "mv", "mv", "mv", "ln", "rm", "chmod"};
	static const char *const paths[] = {"a",   "b",   "c",     "a/a",  "a/b",
	                                    "b/a", "c/c", "a/a/a", "b/b/c"};
	struct words w = {""};

	for (size_t len = 0; n > 0; n--) {
		const char *verb = verbs[rng_below(rng, COUNT(verbs))],
		           *a = paths[rng_below(rng, COUNT(paths))],
		           *b = paths[rng_below(rng, COUNT(paths))];

		len += (size_t)snprintf(w.text + len, sizeof(w.text) - len, "%s %s %s;", verb, a,
		                        strcmp(verb, "put") == 0 ? last_name(b) : b);
	}
	return w;
}

/* With history, the merges are also killed at random. */
START_TEST(test_merge_of_one_sides_random_changes_is_exact)
{
	for (uint64_t seed = 0; seed < 500; seed++) {
		struct rng rng = {seed};
		const struct words before = draw_script(&rng, 14);
		struct words scripts[2], conflicts;
		struct kit backup;

		has_history = _i == 1;
		open_side(&backup, before.text, "", true);
		open_side(&cluster, before.text, "", true);
		for (int i = 0; i < 2; i++) {
			scripts[i] = draw_script(&rng, 12);
			run_script(&backup, scripts[i].text, true);
			do
				changes_left = has_history && i == 0
				                       ? (unsigned)rng_between(&rng, 1, 12)
				                       : UINT32_MAX;
			while (strcmp((conflicts = merge(&backup)).text, "killed") == 0);
			ck_assert_msg(
			        conflicts.text[0] == '\0' && strcmp(describe(&cluster).text,
			                                            describe(&backup).text) == 0,
			        "seed %d, merge %d: conflicts '%s'; '%s' instead of '%s', after %s",
			        (int)seed, i, conflicts.text, describe(&cluster).text,
			        describe(&backup).text, scripts[i].text);
		}
		kit_close(&backup);
		kit_close(&cluster);
	}
}
END_TEST

START_TEST(test_merge_of_both_sides_random_changes_ends_after_one_run)
{
	for (uint64_t seed = 0; seed < 500; seed++) {
		struct rng rng = {seed};
		const struct words before = draw_script(&rng, 14);
		struct words merged;
		struct kit backup;

		has_history = _i == 1;
		open_side(&backup, before.text, draw_script(&rng, 10).text, true);
		open_side(&cluster, before.text, draw_script(&rng, 6).text, true);
		(void)merge(&backup);
		merged = describe(&cluster);
		(void)merge(&backup);
		ck_assert_msg(strcmp(describe(&cluster).text, merged.text) == 0, "seed %d",
		              (int)seed);
		kit_close(&backup);
		kit_close(&cluster);
	}
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("merge");
	TCase *t = tcase_create("merge");

	tcase_set_timeout(t, 120);
	tcase_add_loop_test(t, test_merge_keeps_the_clusters_state_of_what_both_sides_touched, 0,
	                    2 * COUNT(splits));
	tcase_add_loop_test(t, test_merge_of_a_lagging_host_hides_no_later_change, 0,
	                    2 * COUNT(returns));
	tcase_add_loop_test(t, test_merge_finds_removals_in_the_history, 0, COUNT(removals));
	tcase_add_loop_test(t, test_merge_holds_back_a_new_file_that_may_be_a_removed_one, 0,
	                    2 * COUNT(neighbours));
	tcase_add_test(t, test_merge_of_uncommitted_entries_settles_nothing_of_a_later_term);
	tcase_add_test(t, test_merge_does_not_take_a_concurrent_write_for_its_own);
	tcase_add_test(t, test_merge_does_not_recreate_a_directory_that_moves_meanwhile);
	tcase_add_loop_test(t, test_merge_of_one_sides_random_changes_is_exact, 0, 2);
	tcase_add_loop_test(t, test_merge_of_both_sides_random_changes_ends_after_one_run, 0, 2);
	suite_add_tcase(suite, t);
	return kit_run(suite);
}
