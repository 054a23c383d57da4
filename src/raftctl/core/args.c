/* Looks up options in a parsed command line. */
#include "args.h"

#include <string.h>
#include "../../base/text.h"

static const struct ctl_given *find_last(const struct ctl_args *a, enum option_id id)
{
	for (size_t i = a->n_given; i-- > 0;)
		if (a->given[i].option->id == id)
			return &a->given[i];
	return NULL;
}

const char *ctl_args_option(const struct ctl_args *a, enum option_id id)
{
	const struct ctl_given *given = find_last(a, id);

	return given != NULL ? given->value : NULL;
}

const char *ctl_args_repeated(const struct ctl_args *a, enum option_id id, size_t i)
{
	for (size_t k = 0; k < a->n_given; k++)
		if (a->given[k].option->id == id && i-- == 0)
			return a->given[k].value;
	return NULL;
}

const struct ctl_subcommand *ctl_find_subcommand(const struct ctl_args *a)
{
	if (a->command->subcommands == NULL || a->n_operands == 0)
		return NULL;
	for (const struct ctl_subcommand *s = a->command->subcommands->rows; s->name != NULL; s++)
		if (strcmp(s->name, a->operands[0]) == 0)
			return s;
	return NULL;
}

int ctl_parse_option(const struct ctl_option *o, const char *text, uint64_t *out,
                     struct rfs_err *err)
{
	if (option_parse(o, text, out))
		return 0;
	return rfs_err_set(err, RFS_ECONFIG, "%s%s %s: %s", option_dashes(o->id),
	                   option_name(o->id), text, option_describe(o).text);
}

int ctl_args_number(const struct ctl_args *a, enum option_id id, uint64_t *out, struct rfs_err *err)
{
	const struct ctl_given *given = find_last(a, id);

	return given != NULL ? ctl_parse_option(given->option, given->value, out, err) : 0;
}

bool ctl_parse_id(const char *text, raft_id *id)
{
	return text_to_number(text, id) && *id > 0 && *id <= INT32_MAX;
}
