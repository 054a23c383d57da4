/* Keeps sets of numbers, and repeats an operation on them until the nodes have processed all its records. */
#include <stdlib.h>
#include <sys/param.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"
#include "destroy_priv.h"

#define FIRST_PROGRESS_MS 3000u
#define PROGRESS_MS       10000u

void destroy_add_number(struct destroy_numbers *set, uint64_t number)
{
	set->at = mem_grow(set->at, &set->cap, set->n + 1, sizeof(*set->at));
	set->at[set->n++] = number;
}

void destroy_sort_numbers(struct destroy_numbers *set)
{
	size_t n = 0;

	if (set->n > 0)
		qsort(set->at, set->n, sizeof(*set->at), compare_u64_items);
	for (size_t i = 0; i < set->n; i++)
		if (n == 0 || set->at[n - 1] != set->at[i])
			set->at[n++] = set->at[i];
	set->n = n;
}

bool destroy_has_number(const struct destroy_numbers *sorted, uint64_t number)
{
	return sorted->n > 0 &&
	       bsearch(&number, sorted->at, sorted->n, sizeof(number), compare_u64_items) != NULL;
}

void destroy_free_numbers(struct destroy_numbers *set)
{
	free(set->at);
	*set = (struct destroy_numbers){0};
}

bool destroy_progress_is_due(struct destruction *f)
{
	uint64_t now_ms;

	if (f->dialog == NULL)
		return false;
	now_ms = cluster_now_ms(f->cluster);
	if (f->progress_ms == 0)
		f->progress_ms = now_ms + FIRST_PROGRESS_MS;
	if (now_ms < f->progress_ms)
		return false;
	f->progress_ms = now_ms + PROGRESS_MS;
	return true;
}

void destroy_repeat_step(struct destroy_step *step)
{
	struct destruction *f = step->f;
	struct fs_op op = step->op;
	struct past_trace t;

	while (f->error == 0 && (f->error = cluster_ask(f->cluster, &op, &step->res)) == 0) {
		struct reader r = reader_of(step->res.data, step->res.data_len);

		if (op.kind != FS_OP_PAST_DRAIN && reader_left(&r) >= PAST_CURSOR_BYTES)
			op.destroy.cursor = past_cursor_get(&r);
		while (op.kind == FS_OP_PAST_TRACE && past_trace_next(&r, &t))
			step->on_trace(step, &t);
		f->error = r.bad ? RFS_EPROTO : 0;
		if (step->res.value != 0)
			return;
		if (destroy_progress_is_due(f))
			dialog_warn(f->dialog, "still %s the history",
			            op.kind == FS_OP_PAST_TRACE ? "searching"
			                                        : "erasing values from");
	}
}

void destroy_run_step(struct destroy_step *step, enum past_records records,
                      const struct destroy_numbers *numbers)
{
	uint8_t part[8 * PAST_NUMBERS_MAX];

	step->op.destroy.records = records;
	if (numbers == NULL)
		destroy_repeat_step(step);
	for (size_t at = 0; numbers != NULL && at < numbers->n; at += PAST_NUMBERS_MAX) {
		const size_t n = MIN(numbers->n - at, PAST_NUMBERS_MAX);

		for (size_t i = 0; i < n; i++)
			put_le64(part + 8 * i, numbers->at[at + i]);
		step->op.destroy.numbers = part;
		step->op.destroy.numbers_len = (uint32_t)(8 * n);
		destroy_repeat_step(step);
	}
	step->op.destroy.numbers = NULL;
	step->op.destroy.numbers_len = 0;
}
