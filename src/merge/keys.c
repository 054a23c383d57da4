/* Implements struct merge_keys, a growable list of paths. */
#include <stdlib.h>
#include <string.h>
#include "../base/mem.h"
#include "merge.h"

void merge_keys_add(struct merge_keys *keys, const char *key)
{
	keys->at = mem_grow(keys->at, &keys->cap, keys->n + 1, sizeof(*keys->at));
	keys->at[keys->n++] = mem_strdup(key);
}

static int compare_keys(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

void merge_keys_sort(struct merge_keys *keys)
{
	size_t n = 0;

	if (keys->n > 0)
		qsort(keys->at, keys->n, sizeof(*keys->at), compare_keys);
	for (size_t i = 0; i < keys->n; i++) {
		if (n > 0 && strcmp(keys->at[n - 1], keys->at[i]) == 0)
			free(keys->at[i]);
		else
			keys->at[n++] = keys->at[i];
	}
	keys->n = n;
}

void merge_keys_free(struct merge_keys *keys)
{
	for (size_t i = 0; i < keys->n; i++)
		free(keys->at[i]);
	free(keys->at);
}
