/* Tests how etcd's API reads protobuf, and how it writes answers in both formats (src/api/). */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include "../../src/api/codec/answer.h"
#include "../../src/api/codec/kv_request.h"
#include "../../src/base/mem.h"

/* The tests use octal escapes, because a hexadecimal one would swallow a following letter. The last octal
 * digit of a protobuf tag is its wire type, and the digits before it are its field number. */
#define PARSE(kind, bytes) parse(API_PROTOBUF, kind, bytes, sizeof(bytes) - 1)
#define TAG(number)        ((number) << 3 | 2)

static struct api_error error;
static struct buf steps;

static void free_steps(void)
{
	buf_free(&steps);
}

/* Parse a request, and return its first step. If parsing fails, `error` is set. */
static struct etcd_step parse(enum api_format format, enum etcd_step_kind kind, const void *p,
                              size_t n)
{
	struct etcd_step step = {0};
	struct body body;
	struct reader r;

	error = (struct api_error){0};
	body = body_of(format, p, n, &error);
	buf_clear(&steps);
	(void)kv_request_parse(&body, kind, ETCD_EXACT, &steps);
	body_release(&body);
	r = reader_of(steps.data, steps.len);
	ck_assert(error.code != API_OK || etcd_step_next(&r, &step));
	return step;
}

static bool is_text(struct fs_str bytes, const char *text)
{
	return fs_str_cmp(bytes, (struct fs_str){text, (uint32_t)strlen(text)}) == 0;
}

/* Wrap the contents of `b` in a length-delimited protobuf field with this tag. */
static void wrap(struct buf *b, uint8_t tag)
{
	struct buf outer = {0};

	buf_put_u8(&outer, tag);
	buf_put_varint(&outer, b->len);
	buf_put(&outer, b->data, b->len);
	buf_free(b);
	*b = outer;
}

/* ---- requests ---- */

START_TEST(test_both_formats_give_the_same_steps)
{
	static const char json[] =
	        "{\"key\":\"YQ==\",\"range_end\":\"Yg==\",\"limit\":3,\"revision\":4,"
	        "\"sort_order\":\"DESCEND\",\"sort_target\":\"MOD\",\"keys_only\":true,"
	        "\"min_mod_revision\":10,\"max_mod_revision\":11,\"min_create_revision\":12,"
	        "\"max_create_revision\":\"-1\"}";
	struct buf from_json;

	ck_assert_int_eq(parse(API_JSON, ETCD_RANGE, json, strlen(json)).create_max, -1);
	from_json = steps;
	steps = (struct buf){0};
	(void)PARSE(ETCD_RANGE,
	            "\150\377\377\377\377\377\377\377\377\377\001\140\014\130\013\120\012"
	            "\100\001\060\003\050\002\040\004\030\003\022\001b\012\001a");
	ck_assert_uint_eq(steps.len, from_json.len);
	ck_assert_mem_eq(steps.data, from_json.data, steps.len);
	buf_free(&from_json);
}
END_TEST

START_TEST(test_the_last_occurrence_wins_and_unknown_fields_are_skipped)
{
	const struct etcd_step step = PARSE(ETCD_PUT, "\012\001a\040\001"
	                                              "\170\005\17112345678\172\002xy\1751234"
	                                              "\012\001b\040\000"
	                                              "\173\173\012\001c\174\174"); /* groups */

	ck_assert_int_eq(error.code, API_OK);
	ck_assert(is_text(step.range.key, "b"));
	ck_assert(!step.prev_kv);
}
END_TEST

START_TEST(test_the_last_field_of_a_oneof_wins)
{
	struct etcd_step step;
	struct reader r;

	(void)PARSE(ETCD_TXN, "\022\012\032\003\012\001d\022\003\012\001p");
	r = reader_of(steps.data, steps.len);
	ck_assert(etcd_step_next(&r, &step) && etcd_step_next(&r, &step));
	ck_assert(step.kind == ETCD_PUT && is_text(step.range.key, "p") && reader_left(&r) == 0);

	/* Fields 4 (version) and 5 (create_revision) belong to one protobuf oneof, so the later one replaces the
	 * earlier. Both requests compare the version. The first ends with version 7. In the second, field 5 comes last
	 * and resets the version to 0. */
	ck_assert_int_eq(PARSE(ETCD_COMPARE, "\032\001k\050\002\040\007").number, 7);
	ck_assert_int_eq(PARSE(ETCD_COMPARE, "\032\001k\040\007\050\002").number, 0);
}
END_TEST

START_TEST(test_lists_of_enums_may_be_packed)
{
	static const struct body_enum letters = {"Letter", {"A", "B", "C"}};
	static const char bytes[] = "\050\002\052\000\010\001\052\002\001\000\050\001\052\001\200";
	struct body body = body_of(API_PROTOBUF, bytes, sizeof(bytes) - 1, &error);
	struct body_list list;
	char found[8] = "";
	unsigned value;

	error = (struct api_error){0};
	list = body_list(body_next(&body), 5, "letters");
	for (size_t n = 0; n < sizeof(found) - 1 && body_next_enum(&list, &letters, &value); n++)
		found[n] = letters.names[value][0];
	ck_assert_str_eq(found, "CBAB");
	ck_assert_int_eq(error.code, API_INTERNAL); /* the last varint of the input is truncated */
}
END_TEST

START_TEST(test_bad_protobuf_is_refused)
{
	const struct fs_str bad[] = {
	        FS_STR("\012\002a"),         /* a key that is shorter than its declared length */
	        FS_STR("\012\001a\030\200"), /* a truncated varint */
	        FS_STR("\012\377\377\377\377\377\377\377\377\377\001a"), /* a negative length */
	        FS_STR("\012\001a\000\000"),                             /* field number 0 */
	        FS_STR("\012\001a\212\200\200\200\200\001\001b"),        /* field number 2^32 + 1 */
	        FS_STR("\012\001a\176"),     /* the invalid wire type 6 */
	        FS_STR("\012\001a\173"),     /* a protobuf group that is never ended */
	        FS_STR("\012\001a\174"),     /* the end of a protobuf group that was never begun */
	        FS_STR("\010\001\012\001a"), /* a varint in the field of the key */
	};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		(void)parse(API_PROTOBUF, ETCD_PUT, bad[i].p, bad[i].len);
		ck_assert_msg(error.code == API_INTERNAL, "input %zu: %s", i, error.text);
	}
	(void)PARSE(ETCD_RANGE, "\012\001a\060\005");
	ck_assert_str_eq(error.text, "raftfs: unknown value 5 for enum RangeRequest_SortTarget");
}
END_TEST

START_TEST(test_depth_and_number_of_fields_are_limited)
{
	struct buf b = {0};

	for (int i = 0; i < 1000; i++) {
		wrap(&b, TAG(4)); /* request_txn */
		wrap(&b, TAG(2)); /* success */
	}
	(void)parse(API_PROTOBUF, ETCD_TXN, b.data, b.len);
	ck_assert_str_eq(error.text, "etcdserver: too many operations in txn request");

	buf_clear(&b);
	for (int i = 0; i < 200000; i++)
		buf_put(&b, "\012\001a", 3);
	(void)parse(API_PROTOBUF, ETCD_PUT, b.data, b.len);
	ck_assert_str_eq(error.text, "etcdserver: request is too large");
	buf_free(&b);
}
END_TEST

/* ---- answers ---- */

START_TEST(test_keys_are_written_as_etcd_writes_them)
{
	static const char expected[] = "\022\027\012\004/abc\020\001\030\002\040\003\052\001v"
	                               "\060\200\200\200\200\200\200\001";
	const struct etcd_key key = {FS_STR("abc"), FS_STR("v"), 1, 2, 3, .lease = 1ull << 42};
	struct emitter protobuf = {.format = API_PROTOBUF}, json = {.format = API_JSON};

	emit_key(&protobuf, 2, "kv", &key, true);
	ck_assert_uint_eq(protobuf.bytes.len, emit_key_size(&key, true));
	ck_assert_uint_eq(protobuf.bytes.len, sizeof(expected) - 1);
	ck_assert_mem_eq(protobuf.bytes.data, expected, sizeof(expected) - 1);
	emit_key(&json, 2, "kv", &key, true);
	emit_key(&json, 2, NULL, &(struct etcd_key){.path = FS_STR("")}, true);
	buf_put_u8(&json.bytes, 0);
	ck_assert_str_eq(
	        (const char *)json.bytes.data,
	        "\"kv\":{\"key\":\"L2FiYw==\",\"create_revision\":\"1\",\"mod_revision\":\"2\","
	        "\"version\":\"3\",\"lease\":\"4398046511104\",\"value\":\"dg==\"},"
	        "{\"key\":\"Lw==\"}");
	buf_free(&protobuf.bytes);
	buf_free(&json.bytes);
}
END_TEST

#define N_KEYS 3u

/* Encode etcd's ResponseOp for a range of N_KEYS copies of `key`, all in one buffer. */
static void emit_range_response(struct emitter *e, const struct etcd_key *key)
{
	const size_t op = emit_begin(e, 3, NULL), range = emit_begin(e, 1, "response_range");

	emit_end(e, emit_begin(e, 1, "header"));
	emit_begin_list(e, "kvs");
	for (unsigned i = 0; i < N_KEYS; i++)
		emit_key(e, 2, NULL, key, true);
	emit_end_list(e);
	emit_end(e, range);
	emit_end(e, op);
}

/* Check that an answer which is encoded piece by piece equals the one that is encoded at once. The request is a
 * transaction with two ranges. */
static void check_answer_in_pieces(enum api_format format, const struct etcd_key *key)
{
	struct answer a = {.text.format = format};
	struct emitter whole = {.format = format};
	struct buf result = {0}, pieces = {0};
	uint64_t size;
	size_t n;

	buf_clear(&steps);
	etcd_step_put(&steps, &(struct etcd_step){ETCD_TXN, .n_failure = 2});
	etcd_result_put(&result, &(struct etcd_result){0});
	emit_begin_list(&whole, "responses");
	for (int i = 0; i < 2; i++) {
		etcd_step_put(&steps, &(struct etcd_step){ETCD_RANGE, .range.key = FS_STR("/k")});
		etcd_result_put(&result, &(struct etcd_result){.n_keys = N_KEYS});
		for (unsigned j = 0; j < N_KEYS; j++)
			etcd_key_put(&result, key);
		emit_range_response(&whole, key);
	}
	emit_end_list(&whole);

	ck_assert(answer_add_result(&a, reader_of(steps.data, steps.len),
	                            reader_of(result.data, result.len), 0));
	size = answer_size(&a);
	while ((n = answer_read(&a, (char *)buf_reserve(&pieces, 1 << 20), 1 << 20)) > 0)
		pieces.len += n;
	ck_assert(size == pieces.len || (format == API_JSON && size == ANSWER_UNKNOWN_BYTES));
	ck_assert_uint_eq(pieces.len, whole.bytes.len);
	ck_assert(memcmp(pieces.data, whole.bytes.data, pieces.len) == 0);
	answer_free(&a);
	buf_free(&whole.bytes);
	buf_free(&result);
	buf_free(&pieces);
}

/* Protobuf stores the length of a nested message as a varint. The value sizes are chosen to give varints of 1 to 4
 * bytes. */
START_TEST(test_an_answer_in_pieces_equals_the_whole_answer)
{
	static const uint32_t sizes[] = {0, 1, 100, 2731, 5460, 12288, 16384, 50000, 800000};
	char *value = mem_alloc(800000);

	for (size_t i = 0; i < 800000; i++)
		value[i] = (char)(i % 251);
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		const struct etcd_key key = {FS_STR("k"), {value, sizes[i]}, .lease = 7};

		check_answer_in_pieces(API_JSON, &key);
		check_answer_in_pieces(API_PROTOBUF, &key);
	}
	free(value);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("api_codec");
	TCase *tc = tcase_create("api_codec");
	SRunner *r;
	int failed;

	tcase_set_timeout(tc, 60);
	tcase_add_checked_fixture(tc, NULL, free_steps);
	tcase_add_test(tc, test_both_formats_give_the_same_steps);
	tcase_add_test(tc, test_the_last_occurrence_wins_and_unknown_fields_are_skipped);
	tcase_add_test(tc, test_the_last_field_of_a_oneof_wins);
	tcase_add_test(tc, test_lists_of_enums_may_be_packed);
	tcase_add_test(tc, test_bad_protobuf_is_refused);
	tcase_add_test(tc, test_depth_and_number_of_fields_are_limited);
	tcase_add_test(tc, test_keys_are_written_as_etcd_writes_them);
	tcase_add_test(tc, test_an_answer_in_pieces_equals_the_whole_answer);
	suite_add_tcase(s, tc);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
