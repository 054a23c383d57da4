/* Tests that the change of a file with several names is reported under each of them. */
#include "../../src/store/names/report.h"
#include "store_kit.h"
#include "../../src/store/records/versions.h"

#define OK(x) ck_assert_int_eq((x), 0)

static struct kit k;
/* The paths of the MODIFY events so far. "?" stands for an event with an unknown path, and "-" for one that is marked
 * as silent. */
static struct buf modified;
static unsigned n_modified;

static void on_change(void *, const struct store_change *c)
{
	if (c->kind != STORE_CHANGE_MODIFY)
		return;
	n_modified++;
	if (c->path.len > 0)
		buf_printf(&modified, "%.*s ", (int)c->path.len, c->path.p);
	else
		buf_printf(&modified, c->is_silent ? "- " : "? ");
}

static void expect(const char *paths)
{
	buf_put_u8(&modified, 0);
	ck_assert_str_eq((const char *)modified.data, paths);
	buf_clear(&modified);
	n_modified = 0;
}

static void raise_version(void)
{
	k.pos = (struct raft_pos){.index = k.pos.index + 1, .term = 1};
	OK(store_set_version(k.s, k.pos, FS_VERSION_0_2, &k.err));
}

static void set_up(void)
{
	k = (struct kit){.time_ns = 1000};
	kit_open_opts(&k,
	              &(struct store_opts){.open_engine = engine_mem_open, .on_change = on_change});
}

static void tear_down(void)
{
	kit_close(&k);
	buf_free(&modified);
}

/* Create the file "old/a" with the second name "b". */
static uint64_t linked_file(void)
{
	uint64_t ino = kit_file(&k, kit_mkdir(&k, FS_ROOT_INO, "old"), "a");

	OK(kit_link(&k, ino, FS_ROOT_INO, "b"));
	return ino;
}

static void add_names(uint64_t ino, unsigned from, unsigned to)
{
	char name[16];

	for (unsigned i = from; i < to; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		OK(kit_link(&k, ino, FS_ROOT_INO, name));
	}
}

START_TEST(test_each_kind_of_change_is_reported_under_each_name)
{
	const uint64_t ino = linked_file();
	const struct fs_op changes[] = {
	        {FS_OP_WRITE, .ino = ino, .write = {.data = "x", .data_len = 1}},
	        {FS_OP_PUT, .put.path = FS_STR("b")},
	        {FS_OP_SETATTR, .ino = ino, .attr = {.valid = FS_SET_MODE, .mode = 0600}},
	        {FS_OP_SETATTR, .ino = ino, .attr = {.valid = FS_SET_SIZE, .size = 5}},
	        {FS_OP_FALLOCATE, .ino = ino, .range.size = 10},
	        {FS_OP_SETXATTR, .ino = ino, .xattr = {FS_STR("user.a"), "1", 1}},
	        {FS_OP_SETXATTR, .ino = ino, .xattr = {FS_STR(FS_XATTR_TTL), "9", 1}},
	};

	raise_version();
	for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
		OK(kit_do(&k, &changes[i]));
		expect("old/a b ");
	}
}
END_TEST

START_TEST(test_version_1_numbers_its_events_like_older_nodes)
{
	OK(kit_write(&k, linked_file(), 0, "x", 1));
	expect("old/a ");
}
END_TEST

START_TEST(test_a_name_in_a_removed_tree_hides_no_change)
{
	const uint64_t ino = linked_file();

	raise_version();
	k.s->limits.tree_at_once = k.s->limits.tree_beside = 0;
	OK(kit_delete(&k, "old", FS_F_RECURSIVE));
	OK(kit_write(&k, ino, 0, "x", 1));
	ck_assert_uint_eq(k.res.attr.nlink, 2);
	expect("b ");
	OK(kit_do(&k, &(struct fs_op){.kind = FS_OP_TRIM}));
	ck_assert_uint_eq(kit_attr(&k, ino).nlink, 1);
	expect("- ");
}
END_TEST

START_TEST(test_too_many_names_give_an_event_without_a_path)
{
	const uint64_t ino = linked_file();

	raise_version();
	add_names(ino, 2, STORE_REPORTED_NAMES_MAX);
	for (int i = 0; i < 2; i++) {
		OK(kit_write(&k, ino, 0, "x", 1));
		ck_assert_uint_eq(n_modified, STORE_REPORTED_NAMES_MAX);
		buf_clear(&modified);
		n_modified = 0;
	}
	add_names(ino, 0, 1);
	OK(kit_write(&k, ino, 0, "x", 1));
	expect("old/a ? ");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("store_reports");
	TCase *t = tcase_create("reports");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, test_each_kind_of_change_is_reported_under_each_name);
	tcase_add_test(t, test_version_1_numbers_its_events_like_older_nodes);
	tcase_add_test(t, test_a_name_in_a_removed_tree_hides_no_change);
	tcase_add_test(t, test_too_many_names_give_an_event_without_a_path);
	suite_add_tcase(s, t);
	return kit_run(s);
}
