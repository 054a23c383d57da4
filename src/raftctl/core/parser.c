/* Parses the command line. getopt cannot be used, because `raftctl set temperature -5` must store "-5". */
#include "parser.h"

#include <errno.h>
#include <string.h>
#include "../../config/path_expand.h"
#include "suggest.h"

struct parse {
	struct ctl_args *a;
	int argc;
	char **argv;
	struct rfs_err *err;
	bool implied; /* there is no command, so run the shell */
};

#define DIGITS "0123456789"

/* Whether `text` is a decimal number without a sign, such as 5, .5 or 1.5e-3. */
static bool is_decimal(const char *text)
{
	size_t n_digits = strspn(text, DIGITS);
	const char *rest = text + n_digits;

	if (*rest == '.') {
		const size_t n_decimals = strspn(rest + 1, DIGITS);

		n_digits += n_decimals;
		rest += 1 + n_decimals;
	}
	if (n_digits == 0)
		return false;
	if (*rest != 'e' && *rest != 'E')
		return *rest == '\0';
	rest++;
	if (*rest == '+' || *rest == '-')
		rest++;
	return *rest != '\0' && rest[strspn(rest, DIGITS)] == '\0';
}

bool ctl_word_is_option(const char *word)
{
	return word[0] == '-' && word[1] != '\0' && !is_decimal(word + 1);
}

/* Find the option that `arg` names, as "--name" or "--name=value". Returns NULL if `list`, which may be NULL, does not
 * contain it. */
static const struct ctl_option *find_option(const struct ctl_option *list, const char *arg)
{
	for (; list != NULL && list->id != OPTIONS_END; list++) {
		const char *name = option_name(list->id);
		const size_t n = strlen(name);

		if (n > 1 && strncmp(arg, "--", 2) == 0 && strncmp(arg + 2, name, n) == 0 &&
		    (arg[2 + n] == '\0' || arg[2 + n] == '='))
			return list;
	}
	return NULL;
}

static const struct ctl_option *find_letter(const struct ctl_option *list, char letter)
{
	for (; list != NULL && list->id != OPTIONS_END; list++)
		if (option_letter(list->id) == letter)
			return list;
	return NULL;
}

static const struct ctl_option *get_own_options(const struct parse *p)
{
	return p->a->command != NULL ? p->a->command->options : NULL;
}

/* A command that never asks accepts --yes too, so that a script can pass it to every command. The exception is a command
 * for which --yes is not enough. */
static const struct ctl_option *get_unlisted_options(const struct parse *p)
{
	static const struct ctl_option yes[] = {CTL_OPTION_YES, {0}};

	if (p->a->command == NULL || p->implied ||
	    option_find(get_own_options(p), OPT_YES_I_MAY_LOSE_DATA) != NULL)
		return NULL;
	return yes;
}

/* Find the command, which is the first argument that is neither an option nor the value of one.
 * Returns its index in argv, or 0 if there is no command. */
static int find_command(const struct parse *p)
{
	for (int i = 1; i < p->argc; i++) {
		const char *arg = p->argv[i];
		const struct ctl_option *o = find_option(ctl_common_options, arg);

		if (strcmp(arg, "--") == 0)
			return i + 1 < p->argc ? i + 1 : 0;
		if (o != NULL && o->type != VALUE_NONE && strchr(arg, '=') == NULL)
			i++;
		if (!ctl_word_is_option(arg))
			return i;
	}
	return 0;
}

/* Get the value of the option `o` in argv[*i]. That is `joined`, the rest of that word, or else the next word. */
static int get_option_value(const struct parse *p, int *i, const struct ctl_option *o,
                            const char *joined, const char **value)
{
	const char *dashes = option_dashes(o->id), *name = option_name(o->id);

	*value = "";
	if (o->type == VALUE_NONE && joined == NULL)
		return 0;
	if (o->type == VALUE_NONE && o->placeholder == NULL)
		return rfs_err_set(p->err, -EINVAL, "%s%s takes no value", dashes, name);
	if (joined == NULL && *i + 1 == p->argc)
		return rfs_err_set(p->err, -EINVAL, "%s%s needs a value", dashes, name);
	if (joined == NULL && ctl_word_is_option(p->argv[*i + 1]))
		return rfs_err_set(p->err, -EINVAL,
		                   "%s%s needs a value, but %s is an option. To use it as the value, "
		                   "write %s%s%s%s",
		                   dashes, name, p->argv[*i + 1], dashes, name,
		                   name[1] != '\0' ? "=" : "", p->argv[*i + 1]);
	*value = joined != NULL ? joined : p->argv[++*i];
	if (o->type == VALUE_PATH)
		*value = path_expand_argument(*value);
	return 0;
}

static int add_endpoint(const struct parse *p, const char *text)
{
	struct ctl_args *a = p->a;
	struct config_node node = {0};

	if (config_parse_endpoint(text, node.host, &node.port) != 0)
		return rfs_err_set(p->err, -EINVAL,
		                   "--endpoint %s: must be HOST:PORT, such as 127.0.0.1:7001",
		                   text);
	if (a->target.n_endpoints == CONFIG_NODES_MAX)
		return rfs_err_set(p->err, -EINVAL, "more than %d --endpoint options",
		                   CONFIG_NODES_MAX);
	a->target.endpoints[a->target.n_endpoints++] = node;
	return 0;
}

static int set_common_option(const struct parse *p, const struct ctl_option *o, const char *value)
{
	struct ctl_args *a = p->a;

	if (o->id == OPT_ENDPOINT)
		return add_endpoint(p, value);
	if (o->id == OPT_TIMEOUT && ctl_parse_option(o, value, &a->target.timeout_ms, p->err) != 0)
		return p->err->code = -EINVAL;
	if (o->id == OPT_CLUSTER)
		a->target.file = value;
	else if (o->id == OPT_DATA_DIR)
		a->target.data_dir = value;
	else if (o->id == OPT_CERT)
		a->target.tls.cert = value;
	else if (o->id == OPT_KEY)
		a->target.tls.key = value;
	else if (o->id == OPT_CA)
		a->target.tls.ca = value;
	a->json = a->json || o->id == OPT_JSON;
	a->help = a->help || o->id == OPT_HELP;
	a->version = a->version || o->id == OPT_VERSION;
	return 0;
}

static int refuse_option(const struct parse *p, const char *arg)
{
	const struct ctl_command *c = p->implied ? NULL : p->a->command;
	char hint[SUGGESTION_BYTES];
	const bool has_hint = suggest_option(c, arg, hint)[0] != '\0';

	return rfs_err_set(p->err, -EINVAL,
	                   "%s%sunknown option %s. %s%sIf it is a name or a value, write -- before it",
	                   c != NULL ? c->name : "", c != NULL ? ": " : "", arg, hint,
	                   has_hint ? " " : "");
}

static int refuse_command(const char *word, struct rfs_err *err)
{
	char hint[SUGGESTION_BYTES];
	bool has_hint = suggest_command(word, hint)[0] != '\0';

	return rfs_err_set(err, -EINVAL, "unknown command %s%s%s", word, has_hint ? ". " : "",
	                   hint);
}

static int add_own_option(const struct parse *p, int *i, const struct ctl_option *o,
                          const char *joined)
{
	struct ctl_given *given;

	if (p->a->n_given == CTL_GIVEN_MAX)
		return rfs_err_set(p->err, -EINVAL, "too many options");
	given = &p->a->given[p->a->n_given++];
	given->option = o;
	return get_option_value(p, i, o, joined, &given->value);
}

static int parse_long_option(const struct parse *p, int *i)
{
	const char *arg = p->argv[*i], *equals = strchr(arg, '='), *value;
	const char *joined = equals != NULL ? equals + 1 : NULL;
	const struct ctl_option *o = find_option(get_own_options(p), arg);
	int rc;

	/* The command's own options come first, because restore has its own --data-dir. */
	if (o == NULL)
		o = find_option(get_unlisted_options(p), arg);
	if (o != NULL)
		return add_own_option(p, i, o, joined);
	o = find_option(ctl_common_options, arg);
	if (o == NULL)
		return refuse_option(p, arg);
	rc = get_option_value(p, i, o, joined, &value);
	return rc != 0 ? rc : set_common_option(p, o, value);
}

/* `set KEY "$VALUE"` must not print the help and succeed if that value is -h. */
static bool may_be_value(const struct parse *p)
{
	const struct ctl_command *c = p->a->command;

	return c != NULL && p->a->n_operands > (c->subcommands != NULL ? 1u : 0u) &&
	       p->a->n_operands < c->operands_max;
}

/* Parse a word such as -y, -ry or -pn3. An option with a value ends the letters. */
static int parse_letters(const struct parse *p, int *i)
{
	const char *arg = p->argv[*i];
	int rc = 0;

	if (strcmp(arg, "-h") == 0) {
		if (may_be_value(p))
			return rfs_err_set(p->err, -EINVAL,
			                   "%s: for help, write -h before the arguments. If it is a "
			                   "name or a value, write -- before it",
			                   p->a->command->name);
		p->a->help = p->a->brief_help = true;
		return 0;
	}
	for (const char *at = arg + 1; *at != '\0' && rc == 0; at++) {
		const struct ctl_option *o = find_letter(get_own_options(p), *at);

		if (o == NULL)
			o = find_letter(get_unlisted_options(p), *at);
		if (o == NULL)
			return refuse_option(p, arg);
		if (o->type != VALUE_NONE)
			return add_own_option(p, i, o, at[1] != '\0' ? at + 1 : NULL);
		rc = add_own_option(p, i, o, NULL);
	}
	return rc;
}

/* Whether the "--" in argv[i] begins the program that the command runs, instead of only ending the options. */
static bool begins_program(const struct parse *p, int i)
{
	const struct ctl_args *a = p->a;
	const struct ctl_subcommand *sub;

	if (a->command == NULL || !a->command->takes_program || a->n_operands == 0)
		return false;
	sub = ctl_find_subcommand(a);
	if (sub != NULL) /* a subcommand takes a program only after an operand of its own */
		return sub->takes_program && a->n_operands > 1;
	/* `hold KEY -- -x` holds the value -x. But `hold KEY -- nginx` lacks its value, and must fail. */
	return a->n_operands >= a->command->operands_min || i + 1 == p->argc ||
	       p->argv[i + 1][0] != '-';
}

static int parse_arguments(const struct parse *p, int command_at)
{
	struct ctl_args *a = p->a;
	int rc = 0;

	for (int i = 1; i < p->argc && rc == 0 && a->program == NULL; i++) {
		const char *arg = p->argv[i];
		const bool is_separator = strcmp(arg, "--") == 0;

		if (i == command_at)
			continue;
		if (is_separator && begins_program(p, i))
			a->program = &p->argv[i + 1];
		else if (is_separator && !a->options_ended)
			a->options_ended = true;
		else if (!a->options_ended && ctl_word_is_option(arg))
			rc = arg[1] == '-' ? parse_long_option(p, &i) : parse_letters(p, &i);
		else if (a->n_operands == CTL_OPERANDS_MAX)
			rc = rfs_err_set(p->err, -EINVAL, "too many arguments");
		else
			a->operands[a->n_operands++] = arg;
	}
	return rc;
}

static int check_count(const struct parse *p)
{
	const struct ctl_command *c = p->a->command;

	if (p->a->n_operands >= c->operands_min && p->a->n_operands <= c->operands_max)
		return 0;
	return rfs_err_set(p->err, -EINVAL, "too %s arguments; usage: raftctl %s%s%s",
	                   p->a->n_operands < c->operands_min ? "few" : "many", c->name,
	                   c->operands[0] != '\0' ? " " : "", c->operands);
}

/* An empty argument normally comes from a variable that is not set. It must not mean the top directory, or a default. */
static int check_empty_arguments(const struct parse *p)
{
	const struct ctl_command *c = p->a->command;

	for (size_t i = 0; i < p->a->n_operands; i++) {
		const enum operand_kind kind = i < OPERAND_KINDS_MAX ? c->kinds[i] : OPERAND_OTHER;

		if (p->a->operands[i][0] == '\0' && kind != OPERAND_VALUE)
			return rfs_err_set(
			        p->err, -EINVAL, "%s: argument %zu is empty%s", c->name, i + 1,
			        kind == OPERAND_KEY ? ". For the top directory, use /" : "");
	}
	return 0;
}

/* `raftctl help COMMAND` means `raftctl COMMAND --help`. */
static int find_topic(struct ctl_args *a, struct rfs_err *err)
{
	const char *topic = a->n_operands > 0 ? a->operands[0] : "help";

	a->help = true;
	a->command = ctl_command_by_name(topic);
	if (a->command == NULL && strcmp(topic, "help") != 0)
		return refuse_command(topic, err);
	if (a->n_operands > 1)
		return rfs_err_set(err, -EINVAL,
		                   "too many arguments; usage: raftctl help [COMMAND]");
	return 0;
}

int ctl_args_parse(struct ctl_args *a, int argc, char **argv, struct rfs_err *err)
{
	struct parse p = {.a = a, .argc = argc, .argv = argv, .err = err};
	int at, rc;

	*a = (struct ctl_args){0};
	at = find_command(&p);
	p.implied = at == 0;
	a->command = p.implied ? ctl_default_command : ctl_command_by_name(argv[at]);
	if (a->command == NULL && strcmp(argv[at], "help") != 0)
		return refuse_command(argv[at], err);
	rc = parse_arguments(&p, at);
	if (a->target.file == NULL)
		a->target.file = a->target.data_dir; /* config_find() also accepts a directory */
	if (rc == 0 && a->command == NULL)
		rc = find_topic(a, err);
	else if (p.implied && (rc != 0 || a->help))
		a->command = NULL;
	if (rc != 0 || a->help || a->version || (rc = check_count(&p)) != 0)
		return rc;
	return check_empty_arguments(&p);
}
