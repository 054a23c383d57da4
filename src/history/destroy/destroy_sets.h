/* Growable sets of numbers and of paths, for destroy.h. A zeroed struct is an empty set. */
#ifndef RFS_HISTORY_DESTROY_DESTROY_SETS_H
#define RFS_HISTORY_DESTROY_DESTROY_SETS_H

#include "../../model/op.h"

struct destroy_numbers {
	uint64_t *at;
	size_t n, cap;
};

struct destroy_paths {
	char **at; /* sorted */
	size_t n, cap;
};

void destroy_add_number(struct destroy_numbers *set, uint64_t number);
/* Sort the numbers, and remove duplicates. */
void destroy_sort_numbers(struct destroy_numbers *set);
bool destroy_has_number(const struct destroy_numbers *sorted, uint64_t number);
void destroy_free_numbers(struct destroy_numbers *set);
void destroy_add_path(struct destroy_paths *set, struct fs_str path);
/* Sort the paths, and remove duplicates and the paths in `except`. */
void destroy_sort_paths(struct destroy_paths *set, const struct destroy_paths *except);
void destroy_free_paths(struct destroy_paths *set);

#endif
