/* Looks up options in a parsed command line. */
#include "args.h"

#include <string.h>
#include "../../base/text.h"

const char *ctl_args_option(const struct ctl_args *a, const char *name)
{
	for (size_t i = a->n_given; i-- > 0;)
		if (strcmp(a->given[i].name, name) == 0)
			return a->given[i].value;
	return NULL;
}

const char *ctl_args_repeated(const struct ctl_args *a, const char *name, size_t i)
{
	for (size_t k = 0; k < a->n_given; k++)
		if (strcmp(a->given[k].name, name) == 0 && i-- == 0)
			return a->given[k].value;
	return NULL;
}

bool ctl_parse_id(const char *text, raft_id *id)
{
	return text_to_number(text, id) && *id > 0 && *id <= INT32_MAX;
}
