/* Converts the result of a request about keys to JSON. */
#include "answer.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <utlist.h>
#include "../base/mem.h"
#include "emit.h"

#define PIECE_BYTES 16384u
/* Bytes of a value that are converted at once. As a multiple of 3, they need no base64 padding. */
#define VALUE_PART_BYTES (PIECE_BYTES / 4 * 3)

/* Keys to insert into the answer's JSON text. That text already contains the "{" of the first key
 * and the "}" of the last key. */
struct key_list {
	size_t offset; /* in answer.text */
	struct reader keys;
	uint32_t n_keys, n_done;
	bool slash;
	struct key_list *prev, *next;
};

/* ---- the text ---- */

struct writer {
	struct answer *answer;
	struct reader steps, result;
	uint64_t revision;
	uint32_t keys_to_skip; /* number of keys in `result` before the next step's result */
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

static void add_keys(struct writer *w, const char *name, const struct etcd_step *step, uint32_t n)
{
	struct answer *a = w->answer;
	struct key_list *list;

	if (n == 0)
		return;
	emit_raw(&a->text, name, step->kind == ETCD_PUT ? "{" : "[{");
	list = mem_alloc(sizeof(*list));
	*list = (struct key_list){.offset = a->text.len,
	                          .keys = w->result,
	                          .n_keys = n,
	                          .slash = etcd_range_has_slash(&step->range)};
	DL_APPEND(a->lists, list);
	emit_end(&a->text, step->kind == ETCD_PUT ? "}" : "}]");
}

static void add_step_result(struct writer *w, const struct etcd_step *step);

static void add_responses(struct writer *w, uint32_t n)
{
	static const char *const names[] = {[ETCD_RANGE] = "response_range",
	                                    [ETCD_PUT] = "response_put",
	                                    [ETCD_DELETE] = "response_delete_range",
	                                    [ETCD_TXN] = "response_txn"};
	struct buf *b = &w->answer->text;

	if (n == 0)
		return;
	emit_raw(b, "responses", "[");
	for (uint32_t i = 0; i < n; i++) {
		const struct etcd_step step = next_step(w);

		emit_raw(b, NULL, "{");
		emit_raw(b, names[step.kind], "{");
		emit_raw(b, "header", "{");
		if (step.kind != ETCD_TXN) /* etcd leaves this header empty */
			emit_number(b, "revision", w->revision);
		emit_end(b, "}");
		add_step_result(w, &step);
		emit_end(b, "}}");
	}
	emit_end(b, "]");
}

static void add_step_result(struct writer *w, const struct etcd_step *step)
{
	const struct etcd_result r = next_result(w);
	struct buf *b = &w->answer->text;

	switch (step->kind) {
	case ETCD_RANGE:
		add_keys(w, "kvs", step, r.n_keys);
		emit_flag(b, "more", r.more);
		emit_number(b, "count", r.count);
		break;
	case ETCD_PUT: add_keys(w, "prev_kv", step, r.n_keys); break;
	case ETCD_DELETE:
		emit_number(b, "deleted", r.count);
		add_keys(w, "prev_kvs", step, r.n_keys);
		break;
	case ETCD_TXN:
		emit_flag(b, "succeeded", r.succeeded);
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
	struct writer w = {.answer = a, .steps = steps, .result = result, .revision = revision};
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

static void convert_next_key(struct answer *a)
{
	struct key_list *list = a->lists;
	struct etcd_key key;

	if (list->n_done == list->n_keys || !etcd_key_next(&list->keys, &key)) {
		drop_first_list(a);
		return;
	}
	if (list->n_done++ > 0)
		emit_end(&a->piece, "},{");
	emit_key_fields(&a->piece, &key, list->slash);
	a->value = key.value;
	if (a->value.len > 0)
		emit_raw(&a->piece, "value", "\"");
}

static void convert_value_part(struct answer *a)
{
	uint32_t n = MIN(a->value.len, VALUE_PART_BYTES);

	emit_base64(&a->piece, (struct fs_str){a->value.p, n});
	a->value.p += n;
	a->value.len -= n;
	if (a->value.len == 0)
		emit_end(&a->piece, "\"");
}

static void fill_piece(struct answer *a)
{
	while (a->piece.len < PIECE_BYTES && a->text_done < a->text.len) {
		size_t text_end = a->lists != NULL ? a->lists->offset : a->text.len;
		size_t n = MIN(text_end - a->text_done, PIECE_BYTES);

		if (a->value.len > 0) {
			convert_value_part(a);
		} else if (a->lists != NULL && n == 0) {
			convert_next_key(a);
		} else {
			buf_put(&a->piece, a->text.data + a->text_done, n);
			a->text_done += n;
		}
	}
}

bool answer_get_length(struct answer *a, uint64_t *bytes)
{
	fill_piece(a);
	*bytes = a->piece.len;
	return a->text_done == a->text.len;
}

size_t answer_read(struct answer *a, char *out, size_t bytes_max)
{
	size_t n;

	fill_piece(a);
	n = MIN(a->piece.len, bytes_max);
	if (n > 0) {
		memcpy(out, a->piece.data, n);
		buf_consume(&a->piece, n);
	}
	return n;
}

void answer_free(struct answer *a)
{
	while (a->lists != NULL)
		drop_first_list(a);
	buf_free(&a->text);
	buf_free(&a->piece);
	*a = (struct answer){0};
}
