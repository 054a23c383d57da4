/* Decides whether words such as -y are options, or names of keys or files. */
#include "short_options.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include "ctl.h"

static const struct ctl_option *find_letter(const struct ctl_command *c, char letter)
{
	const struct ctl_option *o;

	for (size_t i = 0; (o = ctl_option_at(c, i)) != NULL; i++)
		if (option_letter(o->id) == letter)
			return o;
	return letter == 'y' ? ctl_option_yes(c) : NULL;
}

const struct ctl_option *short_option_at(const struct ctl_args *a, size_t i)
{
	const char *word = a->operands[i];

	if (i >= a->n_unescaped || word[0] != '-' || word[1] == '\0' ||
	    strlen(word) > CTL_GIVEN_MAX - a->n_given)
		return NULL;
	for (const char *at = word + 1; *at != '\0'; at++) {
		const struct ctl_option *o = find_letter(a->command, *at);

		if (o == NULL || (o->type != VALUE_NONE && !isdigit((unsigned char)at[1])))
			return NULL;
		if (o->type != VALUE_NONE)
			break;
	}
	return find_letter(a->command, word[1]);
}

bool short_options_fit_as_names(const struct ctl_args *a)
{
	const struct ctl_command *c = a->command;
	const struct ctl_subcommand *sub = ctl_find_subcommand(a);

	if (a->n_operands == 0)
		return true;
	if (c->has_no_dash_operands || (c->subcommands != NULL && short_option_at(a, 0) != NULL))
		return false;
	return a->n_operands <= c->operands_max &&
	       (sub == NULL || a->n_operands - 1 <= sub->operands_max);
}

static void add_letters(struct ctl_args *a, const char *letters)
{
	for (; *letters != '\0'; letters++) {
		const struct ctl_option *o = find_letter(a->command, *letters);

		a->given[a->n_given++] =
		        (struct ctl_given){o, o->type != VALUE_NONE ? letters + 1 : ""};
		if (o->type != VALUE_NONE)
			return;
	}
}

void short_options_take(struct ctl_args *a)
{
	size_t kept = 0;

	for (size_t i = 0; i < a->n_operands; i++) {
		if (short_option_at(a, i) != NULL)
			add_letters(a, a->operands[i] + 1);
		else
			a->operands[kept++] = a->operands[i];
	}
	a->n_unescaped -= a->n_operands - kept;
	while (a->n_operands > kept)
		a->operands[--a->n_operands] = NULL;
}

int short_options_settle(struct ctl *ctl)
{
	struct ctl_args *a = &ctl->args;
	const struct ctl_subcommand *sub = ctl_find_subcommand(a);
	operand_find_fn *find = sub != NULL ? sub->find_operand : a->command->find_operand;
	struct rfs_err err = {0};
	size_t n_names = 0;

	for (size_t i = 0; i < a->n_operands; i++)
		n_names += short_option_at(a, i) == NULL;
	if (find == NULL || n_names == a->n_operands || n_names < a->command->operands_min)
		return CTL_DONE;
	ctl->cluster->timeout_ms =
	        a->target.timeout_ms != 0 ? a->target.timeout_ms : CLUSTER_TIMEOUT_MS_DEFAULT;
	if (ctl_open(ctl, &err) != 0)
		return ctl_error(ctl, ctl_exit_of(err.code), "%s", err.msg);
	for (size_t i = 0; i < a->n_operands; i++) {
		const int rc = short_option_at(a, i) != NULL ? find(ctl, i) : 0;

		if (rc == -ENOENT)
			short_options_take(a);
		else if (rc != 0)
			return ctl_error(ctl, ctl_exit_of(rc), "%s: %s", a->command->name,
			                 rfs_strerror(rc));
	}
	return CTL_DONE;
}
