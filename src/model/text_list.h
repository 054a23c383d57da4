/* A growable list of strings, which it owns. A zeroed struct is an empty list. */
#ifndef RFS_MODEL_TEXT_LIST_H
#define RFS_MODEL_TEXT_LIST_H

#include <stddef.h>

struct text_list {
	char **at;
	size_t n, cap;
};

void text_list_add(struct text_list *list, const char *fmt, ...)
        __attribute__((format(printf, 2, 3)));
/* Sort the list. Remove duplicates, and the strings of the sorted list `except`, which may be NULL. */
void text_list_sort(struct text_list *list, const struct text_list *except);
void text_list_free(struct text_list *list); /* leaves it empty */

#endif
