/* Checks the table of operations (src/model/op_table.c) against the state machine and the codec,
 * and checks that the fuzzers reach all of it. */
#include "../../src/base/fields.h"
#include "../../src/model/op_codec.h"
#include "../../src/model/op_table.h"
#include "../support/any_op.h"
#include "../support/rng.h"
#include "store_kit.h"

static struct any_known known;
static struct rng rng;

static enum fs_op_kind random_kind(bool changes)
{
	const uint8_t byte = (uint8_t)rng_next(&rng);

	return any_kind(&(struct any_input){&byte, 1}, changes);
}

static bool is_arg(enum fs_op_kind kind, const struct field *f)
{
	for (const struct fs_arg *a = fs_op_row(kind)->args; a->role != FS_ARG_END; a++)
		if (a->at == f->at)
			return true;
	return false;
}

static bool is_of_emptying(const struct field *f)
{
	return f->at - offsetof(struct fs_op, emptying) < sizeof(struct fs_emptying);
}

static bool is_sent(const struct fields *all, size_t at)
{
	return at < all->common || (at >= all->begin && at < all->end);
}

/* Returns `op` with new values in the flags and fields that it should ignore, according to op_table.c. With `are_set`,
 * these are random values that would have an effect if they were used. Otherwise they are 0. */
static struct fs_op with_others(struct fs_op op, bool are_set)
{
	const struct fields all = fs_op_fields(op.kind);
	const uint32_t named = fs_op_row(op.kind)->flags;
	const uint32_t existing =
	        ((FS_F_MAPPED << 1) - 1) | FS_F_EACH | FS_F_KEEP_OWNER | FS_F_ANY_KEY;

	for (unsigned i = 1; i < all.n; i++) {
		const struct field *f = &all.list[i];
		const struct fs_arg other = {.at = f->at, .size = f->size, .len_at = f->len_at};

		if (f->at < offsetof(struct fs_op, ino) || is_arg(op.kind, f) ||
		    f->at == offsetof(struct fs_op, fence.p) ||
		    (fs_op_has(op.kind, FS_WRITES_CONTENTS) && is_of_emptying(f)) ||
		    (f->at == offsetof(struct fs_op, at) && fs_op_has(op.kind, FS_READS_PAST)))
			continue;
		if (f->type == FIELD_BYTES)
			any_set_string(&op, &other,
			               fs_str_of(are_set && is_sent(&all, f->at) ? "a" : ""));
		else if (are_set && is_sent(&all, f->at))
			any_set_number(&op, &other, known.files[rng_below(&rng, 16)]);
		else
			any_set_number(&op, &other, 0);
	}
	if (are_set)
		op.flags |= (uint32_t)rng_next(&rng) & existing & ~named & ~(uint32_t)FS_F_FENCED;
	return op;
}

static void open_store(struct kit *k)
{
	kit_open_memory(k);
	k->pos = (struct raft_pos){1, 1};
	ck_assert_int_eq(store_set_version(k->s, k->pos, FS_VERSION_MAX, &k->err), 0);
}

static void execute(struct kit *k, struct fs_op op)
{
	k->time_ns += 100000000;
	if (!store_session_known(k->s, k->session))
		kit_open_session(k);
	if (fs_op_by(op.kind) == FS_BY_SESSION)
		(void)kit_do(k, &op);
	else if (fs_op_is_write(op.kind))
		(void)kit_apply(k, &(struct store_cmd){.time_ns = k->time_ns, .op = &op});
	else
		ck_assert_int_eq(store_read(k->s, &op, &k->res, &k->err), 0);
}

static bool have_same_outcome(const struct kit *a, const struct kit *b)
{
	struct store_digest of_a, of_b;

	store_get_digest(a->s, &of_a);
	store_get_digest(b->s, &of_b);
	return of_a.value == of_b.value && a->res.err == b->res.err &&
	       a->res.value == b->res.value && a->res.attr.ino == b->res.attr.ino &&
	       a->res.data_len == b->res.data_len &&
	       (a->res.data_len == 0 || memcmp(a->res.data, b->res.data, a->res.data_len) == 0);
}

/* Access checks look only at the inodes, names and paths that op_table.c lists for an operation. This test shows that a
 * client cannot reach a file through any other field. */
START_TEST(test_an_operation_ignores_the_flags_and_fields_that_its_row_does_not_name)
{
	struct kit plain, noisy;

	rng.s = (uint64_t)_i;
	known = (struct any_known){.dirs = {FS_ROOT_INO}};
	open_store(&plain);
	open_store(&noisy);
	for (unsigned step = 0; step < 10000; step++) {
		const enum fs_op_kind kind = random_kind(step % 3 != 0);
		struct fs_op op = any_random_op(&known, kind, &rng);

		if (kind ==
		    FS_OP_QUOTA_SET) /* raise the quota, or hardly any later change would fit */
			op.quota.bytes_max = op.quota.inodes_max = op.quota.bytes_max << 20;
		execute(&plain, with_others(op, false));
		execute(&noisy, with_others(op, true));
		if (!have_same_outcome(&plain, &noisy))
			ck_abort_msg("step %u: %s uses a flag or field that its row lacks", step,
			             fs_op_name(kind));
		any_note_result(&known, kind, &plain.res);
	}
	buf_free(&known.data);
	kit_close(&plain);
	kit_close(&noisy);
}
END_TEST

START_TEST(test_every_argument_is_sent)
{
	for (enum fs_op_kind kind = 0; kind < FS_OP_KINDS_END; kind++) {
		const struct fields all = fs_op_fields(kind);

		for (const struct fs_arg *a = fs_op_row(kind)->args; a->role != FS_ARG_END; a++) {
			bool has_number = false;

			for (unsigned i = 1; i < all.n; i++)
				has_number |= all.list[i].at == a->at;
			ck_assert_msg(has_number && is_sent(&all, a->at), "%s: %s is not sent",
			              fs_op_name(kind), a->name);
		}
	}
}
END_TEST

START_TEST(test_the_names_and_the_path_of_an_operation_are_found)
{
	const struct fs_op rename = {FS_OP_RENAME, .entry = {2, FS_STR("a"), 3, FS_STR("bc")}},
	                   put = {FS_OP_PUT, .put = {FS_STR("a/b")}};
	struct fs_place places[FS_OP_PLACES_MAX];

	ck_assert_uint_eq(fs_op_places(&rename, places), 2);
	ck_assert(places[0].dir == 2 && fs_str_cmp(places[0].name, FS_STR("a")) == 0);
	ck_assert(places[1].dir == 3 && fs_str_cmp(places[1].name, FS_STR("bc")) == 0);
	ck_assert_uint_eq(fs_op_path(&rename).len, 0);
	ck_assert_uint_eq(fs_op_places(&put, places), 0);
	ck_assert_int_eq(fs_str_cmp(fs_op_path(&put), FS_STR("a/b")), 0);
}
END_TEST

START_TEST(test_the_fuzzers_reach_every_operation_and_each_of_its_flags)
{
	uint32_t flags[FS_OP_KINDS_END] = {0};
	bool is_reached[FS_OP_KINDS_END] = {0};

	for (unsigned i = 0; i < 50000; i++) {
		const enum fs_op_kind kind = random_kind(i % 2 == 0);

		is_reached[kind] = true;
		flags[kind] |= any_random_op(&known, kind, &rng).flags;
	}
	for (enum fs_op_kind kind = 0; kind < FS_OP_KINDS_END; kind++)
		ck_assert_msg(!fs_op_is_known(kind) ||
		                      (is_reached[kind] && flags[kind] == fs_op_row(kind)->flags),
		              "%s: reached only the flags %#x", fs_op_name(kind), flags[kind]);
	buf_free(&known.data);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("op_table");
	TCase *t = tcase_create("op_table");
	SRunner *sr = srunner_create(s);
	int failed;

	tcase_add_loop_test(
	        t, test_an_operation_ignores_the_flags_and_fields_that_its_row_does_not_name, 0, 4);
	tcase_add_test(t, test_every_argument_is_sent);
	tcase_add_test(t, test_the_names_and_the_path_of_an_operation_are_found);
	tcase_add_test(t, test_the_fuzzers_reach_every_operation_and_each_of_its_flags);
	suite_add_tcase(s, t);
	srunner_run_all(sr, CK_ENV);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed == 0 ? 0 : 1;
}
