#include "text_list.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "../base/check.h"
#include "../base/mem.h"

void text_list_add(struct text_list *list, const char *fmt, ...)
{
	va_list ap;

	list->at = mem_grow(list->at, &list->cap, list->n + 1, sizeof(*list->at));
	va_start(ap, fmt);
	rfs_check(vasprintf(&list->at[list->n++], fmt, ap) >= 0);
	va_end(ap);
}

static int compare_texts(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

void text_list_sort(struct text_list *list, const struct text_list *except)
{
	const bool has_exceptions = except != NULL && except->n > 0;
	size_t n = 0;

	if (list->n > 0)
		qsort(list->at, list->n, sizeof(*list->at), compare_texts);
	for (size_t i = 0; i < list->n; i++) {
		char *text = list->at[i];

		if ((n > 0 && strcmp(list->at[n - 1], text) == 0) ||
		    (has_exceptions &&
		     bsearch(&text, except->at, except->n, sizeof(text), compare_texts) != NULL))
			free(text);
		else
			list->at[n++] = text;
	}
	list->n = n;
}

void text_list_free(struct text_list *list)
{
	while (list->n > 0)
		free(list->at[--list->n]);
	free(list->at);
	*list = (struct text_list){0};
}
