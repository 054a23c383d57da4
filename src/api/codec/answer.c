/* Converts the result of a request about keys to an answer. */
#include "answer.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <utlist.h>
#include "../../base/mem.h"

#define PIECE_BYTES 16384u
/* Bytes of a value that are converted at once. As a multiple of 3, they need no base64 padding. */
#define VALUE_PART_BYTES (PIECE_BYTES / 4 * 3)
#define FETCHED_BYTES    (16 * VALUE_PART_BYTES) /* of a deferred value, at once */

/* Keys to insert into the answer's text. */
struct key_list {
	size_t offset; /* in answer.text */
	uint32_t number;
	const char *name;
	struct reader keys;
	uint32_t n_left; /* in `keys` */
	struct etcd_range range;
	struct etcd_key key; /* the key being converted */
	uint32_t value_done; /* bytes of its value */
	bool has_begun;
	struct key_list *prev, *next;
};

/* A deferred value gets its length, so that it can be measured like any other value. */
static bool read_key(struct reader *keys, struct etcd_key *key)
{
	if (!etcd_key_next(keys, key))
		return false;
	if (key->deferred_ino != 0)
		key->value = (struct fs_str){NULL, key->deferred_bytes};
	return true;
}

/* ---- the text ---- */

struct writer {
	struct answer *answer;
	struct reader steps, result;
	uint64_t revision;
	uint32_t keys_to_skip; /* number of keys in `result` before the next step's result */
	bool is_small;         /* keys go straight into the text */
	bool incomplete;
};

static struct etcd_step next_step(struct writer *w)
{
	struct etcd_step step = {0};

	w->incomplete |= !etcd_step_next(&w->steps, &step);
	return step;
}

static void skip_steps(struct writer *w, uint32_t n)
{
	for (; n > 0; n--) {
		const struct etcd_step step = next_step(w);

		n += step.n_compare + step.n_success + step.n_failure;
	}
}

static struct etcd_result next_result(struct writer *w)
{
	struct etcd_result result = {0};
	struct etcd_key key;

	while (w->keys_to_skip > 0 && etcd_key_next(&w->result, &key))
		w->keys_to_skip--;
	w->incomplete |= !etcd_result_next(&w->result, &result);
	w->keys_to_skip = result.n_keys;
	return result;
}

/* The beginning of a nested message, which may contain lists of keys. */
struct nested {
	size_t begin;
	uint64_t lists_bytes;
};

static struct nested begin_nested(struct answer *a, uint32_t number, const char *name)
{
	return (struct nested){emit_begin(&a->text, number, name), a->lists_bytes};
}

static void end_nested(struct answer *a, struct nested nested)
{
	size_t shift = emit_end_with(&a->text, nested.begin, a->lists_bytes - nested.lists_bytes);

	if (shift == 0 || a->lists == NULL)
		return;
	for (struct key_list *list = a->lists->prev; list->offset >= nested.begin;
	     list = list->prev) {
		list->offset += shift;
		if (list == a->lists)
			break;
	}
}

static bool next_key(struct writer *w, struct etcd_key *key)
{
	if (w->keys_to_skip == 0)
		return false;
	w->keys_to_skip--;
	w->incomplete |= !read_key(&w->result, key);
	return !w->incomplete;
}

/* Add the keys of the last result, each as a field with this number and name. */
static void add_keys(struct writer *w, uint32_t number, const char *name,
                     const struct etcd_range *range)
{
	struct answer *a = w->answer;
	struct key_list *list;
	struct etcd_key key;

	while (w->is_small && next_key(w, &key))
		emit_key(&a->text, number, name, &key, emit_has_slash(range, &key));
	if (w->keys_to_skip == 0)
		return;
	list = mem_alloc(sizeof(*list));
	*list = (struct key_list){.offset = a->text.bytes.len,
	                          .number = number,
	                          .name = name,
	                          .keys = w->result,
	                          .n_left = w->keys_to_skip,
	                          .range = *range};
	DL_APPEND(a->lists, list);
	while (a->text.format == API_PROTOBUF && next_key(w, &key))
		a->lists_bytes += emit_key_size(&key, emit_has_slash(range, &key));
}

static void add_key_list(struct writer *w, uint32_t number, const char *name,
                         const struct etcd_range *range)
{
	if (w->keys_to_skip == 0)
		return;
	emit_begin_list(&w->answer->text, name);
	add_keys(w, number, NULL, range);
	emit_end_list(&w->answer->text);
}

static void add_step_result(struct writer *w, const struct etcd_step *step);

/* Add a ResponseOp. Its fields have the same numbers as the kinds of steps. */
static void add_response(struct writer *w, const struct etcd_step *step)
{
	static const char *const names[] = {[ETCD_RANGE] = "response_range",
	                                    [ETCD_PUT] = "response_put",
	                                    [ETCD_DELETE] = "response_delete_range",
	                                    [ETCD_TXN] = "response_txn"};
	struct answer *a = w->answer;
	const struct nested op = begin_nested(a, 3, NULL);
	const struct nested response = begin_nested(a, step->kind, names[step->kind]);
	const size_t header = emit_begin(&a->text, 1, "header");

	if (step->kind != ETCD_TXN) /* etcd leaves this header empty */
		emit_number(&a->text, 3, "revision", w->revision);
	emit_end(&a->text, header);
	add_step_result(w, step);
	end_nested(a, response);
	end_nested(a, op);
}

static void add_responses(struct writer *w, uint32_t n)
{
	if (n == 0)
		return;
	emit_begin_list(&w->answer->text, "responses");
	for (uint32_t i = 0; i < n; i++) {
		const struct etcd_step step = next_step(w);

		add_response(w, &step);
	}
	emit_end_list(&w->answer->text);
}

static void add_step_result(struct writer *w, const struct etcd_step *step)
{
	const struct etcd_result r = next_result(w);
	struct emitter *e = &w->answer->text;

	switch (step->kind) {
	case ETCD_RANGE:
		add_key_list(w, 2, "kvs", &step->range);
		emit_flag(e, 3, "more", r.more);
		emit_number(e, 4, "count", r.count);
		break;
	case ETCD_PUT: add_keys(w, 2, "prev_kv", &step->range); break;
	case ETCD_DELETE:
		emit_number(e, 2, "deleted", r.count);
		add_key_list(w, 3, "prev_kvs", &step->range);
		break;
	case ETCD_TXN:
		emit_flag(e, 2, "succeeded", r.succeeded);
		skip_steps(w, step->n_compare + (r.succeeded ? 0 : step->n_success));
		add_responses(w, r.succeeded ? step->n_success : step->n_failure);
		skip_steps(w, r.succeeded ? step->n_failure : 0);
		break;
	case ETCD_COMPARE: break;
	}
}

bool answer_add_result(struct answer *a, struct reader steps, struct reader result,
                       uint64_t revision)
{
	struct writer w = {.answer = a,
	                   .steps = steps,
	                   .result = result,
	                   .revision = revision,
	                   .is_small =
	                           reader_left(&result) <= PIECE_BYTES && a->values.get == NULL};
	const struct etcd_step first = next_step(&w);

	add_step_result(&w, &first);
	return !w.incomplete;
}

/* ---- pieces ---- */

static void drop_first_list(struct answer *a)
{
	struct key_list *list = a->lists;

	DL_DELETE(a->lists, list);
	free(list);
}

/* In JSON, the emitter needs the previous byte to decide about a comma. So a key must begin before
 * answer_read() takes the bytes before it. */
static void begin_next_key(struct answer *a)
{
	struct key_list *list = a->lists;

	if (list->n_left == 0 || !read_key(&list->keys, &list->key)) {
		drop_first_list(a);
		return;
	}
	list->n_left--;
	list->has_begun = true;
	list->value_done = 0;
	emit_key_head(&a->piece, list->number, list->name, &list->key,
	              emit_has_slash(&list->range, &list->key));
}

/* The bytes of the current value from list->value_done on. NULL: they are no longer available. */
static const char *get_value_part(struct answer *a, const struct key_list *list)
{
	const struct etcd_key *key = &list->key;
	const uint32_t done = list->value_done, len = MIN(key->value.len - done, FETCHED_BYTES);

	if (key->deferred_ino == 0)
		return key->value.p + done;
	if (done % FETCHED_BYTES == 0) {
		buf_clear(&a->fetched);
		if (!a->values.get(a->values.ctx, key->deferred_ino, done, len, &a->fetched) ||
		    a->fetched.len != len)
			return NULL;
	}
	return (const char *)a->fetched.data + done % FETCHED_BYTES;
}

static void convert_value_part(struct answer *a)
{
	struct key_list *list = a->lists;
	const struct fs_str value = list->key.value;
	const uint32_t n = MIN(value.len - list->value_done, VALUE_PART_BYTES);
	const struct fs_str part = {n > 0 ? get_value_part(a, list) : "", n};

	a->is_broken = part.p == NULL;
	if (a->is_broken)
		return;
	emit_value_part(&a->piece, part);
	list->value_done += n;
	if (list->value_done == value.len) {
		emit_key_tail(&a->piece, &list->key);
		begin_next_key(a);
	}
}

static void copy_text_part(struct answer *a)
{
	const size_t end = a->lists != NULL ? a->lists->offset : a->text.bytes.len;
	const size_t n = MIN(end - a->text_done, PIECE_BYTES);

	buf_put(&a->piece.bytes, a->text.bytes.data + a->text_done, n);
	a->text_done += n;
	if (a->lists != NULL && a->text_done == end)
		begin_next_key(a);
}

static bool is_converted(const struct answer *a)
{
	return a->lists == NULL && a->text_done == a->text.bytes.len;
}

static void fill_piece(struct answer *a)
{
	a->piece.format = a->text.format;
	while (a->piece.bytes.len < PIECE_BYTES && !is_converted(a) && !a->is_broken) {
		if (a->lists != NULL && a->lists->has_begun)
			convert_value_part(a);
		else
			copy_text_part(a);
	}
}

bool answer_is_whole(const struct answer *a)
{
	return a->lists == NULL && a->text_done == 0;
}

uint64_t answer_size(struct answer *a)
{
	if (a->text.format == API_PROTOBUF)
		return a->text.bytes.len + a->lists_bytes;
	fill_piece(a);
	return is_converted(a) ? a->piece.bytes.len : ANSWER_UNKNOWN_BYTES;
}

size_t answer_read(struct answer *a, char *out, size_t bytes_max)
{
	size_t n;

	fill_piece(a);
	n = MIN(a->piece.bytes.len, bytes_max);
	if (n > 0) {
		memcpy(out, a->piece.bytes.data, n);
		buf_consume(&a->piece.bytes, n);
	}
	return n;
}

void answer_free(struct answer *a)
{
	while (a->lists != NULL)
		drop_first_list(a);
	buf_free(&a->text.bytes);
	buf_free(&a->piece.bytes);
	buf_free(&a->fetched);
	*a = (struct answer){.text.format = a->text.format};
}
