/* Checks the operands and options of a subcommand against its row. */
#include "mistakes.h"

static int print_own_words(const struct ctl *ctl, enum ctl_mistake mistake, enum option_id option)
{
	const struct ctl_subcommands *all = ctl->args.command->subcommands;

	return all->print_mistake != NULL ? all->print_mistake(ctl, mistake, option) : CTL_DONE;
}

static int check_operands(const struct ctl *ctl, const struct ctl_subcommand *sub)
{
	const struct ctl_subcommands *all = ctl->args.command->subcommands;
	const size_t n = ctl->args.n_operands;

	if (sub == NULL) {
		if (n == 0 || (n == 1 && all->takes_lone_operand))
			return CTL_DONE;
		if (print_own_words(ctl, CTL_UNKNOWN_SUBCOMMAND, OPTIONS_END) != CTL_DONE)
			return CTL_USAGE;
		return ctl_usage_error(ctl, all->unknown, ctl->args.operands[0]);
	}
	if (n - 1 >= sub->operands_min && n - 1 <= sub->operands_max)
		return CTL_DONE;
	if (print_own_words(ctl, CTL_WRONG_COUNT, OPTIONS_END) != CTL_DONE)
		return CTL_USAGE;
	if (sub->usage != NULL)
		return ctl_error(ctl, CTL_USAGE, "usage: %s", sub->usage);
	if (n - 1 < sub->operands_min)
		return ctl_usage_error(
		        ctl, sub->too_few != NULL ? sub->too_few : "too few arguments", NULL);
	return ctl_usage_error(ctl, sub->too_many != NULL ? sub->too_many : "too many arguments",
	                       NULL);
}

static bool owns_option(const struct ctl_subcommand *s, enum option_id id)
{
	for (const enum option_id *own = s->options; own != NULL && *own != OPTIONS_END; own++)
		if (*own == id)
			return true;
	return s->owns_all_options && id != OPT_YES;
}

/* Returns the first given option that needs `owner`, although `sub` runs. */
static enum option_id find_foreign_option(const struct ctl *ctl, const struct ctl_subcommand *owner,
                                          const struct ctl_subcommand *sub)
{
	for (const struct ctl_option *o = ctl->args.command->options;
	     o != NULL && o->id != OPTIONS_END; o++) {
		const bool is_allowed = sub != NULL && owns_option(sub, o->id);

		if (ctl_has_option(ctl, o->id) && owns_option(owner, o->id) && !is_allowed)
			return o->id;
	}
	return OPTIONS_END;
}

static int check_options(const struct ctl *ctl, const struct ctl_subcommand *sub)
{
	const struct ctl_subcommands *all = ctl->args.command->subcommands;

	for (const struct ctl_subcommand *owner = all->rows; owner->name != NULL; owner++) {
		const enum option_id id = find_foreign_option(ctl, owner, sub);

		if (id == OPTIONS_END)
			continue;
		if (print_own_words(ctl, CTL_FOREIGN_OPTION, id) != CTL_DONE)
			return CTL_USAGE;
		return ctl_usage_error(ctl, all->foreign_option, NULL);
	}
	return CTL_DONE;
}

int ctl_check_subcommand(const struct ctl *ctl)
{
	const struct ctl_subcommands *all = ctl->args.command->subcommands;
	const struct ctl_subcommand *sub = ctl_find_subcommand(&ctl->args);

	if (all == NULL)
		return CTL_DONE;
	if (!all->checks_options_last && check_options(ctl, sub) != CTL_DONE)
		return CTL_USAGE;
	if (check_operands(ctl, sub) != CTL_DONE)
		return CTL_USAGE;
	return check_options(ctl, sub);
}
