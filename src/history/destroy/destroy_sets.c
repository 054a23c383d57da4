/* Keeps sets of numbers and paths in arrays. */
#include "destroy_sets.h"

#include <stdlib.h>
#include <string.h>
#include "../../base/mem.h"
#include "../../base/minmax.h"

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

void destroy_add_path(struct destroy_paths *set, struct fs_str path)
{
	set->at = mem_grow(set->at, &set->cap, set->n + 1, sizeof(*set->at));
	set->at[set->n++] = mem_strndup(path.p, path.len);
}

static int compare_paths(const void *left, const void *right)
{
	return strcmp(*(char *const *)left, *(char *const *)right);
}

void destroy_sort_paths(struct destroy_paths *set, const struct destroy_paths *except)
{
	size_t n = 0;

	if (set->n > 0)
		qsort(set->at, set->n, sizeof(*set->at), compare_paths);
	for (size_t i = 0; i < set->n; i++) {
		if ((n > 0 && strcmp(set->at[n - 1], set->at[i]) == 0) ||
		    (except->n > 0 && bsearch(&set->at[i], except->at, except->n, sizeof(*set->at),
		                              compare_paths) != NULL))
			free(set->at[i]);
		else
			set->at[n++] = set->at[i];
	}
	set->n = n;
}

void destroy_free_paths(struct destroy_paths *set)
{
	while (set->n > 0)
		free(set->at[--set->n]);
	free(set->at);
	*set = (struct destroy_paths){0};
}
