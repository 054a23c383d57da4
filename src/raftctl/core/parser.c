/* Parse the command line. getopt cannot be used, because `raftctl set temperature -5` must store
 * "-5". */
#include "parser.h"

#include <errno.h>
#include <string.h>
#include "../../config/path_expand.h"
#include "short_options.h"
#include "suggest.h"

struct parse {
	struct ctl_args *a;
	int argc;
	char **argv;
	struct rfs_err *err;
	bool implied; /* there is no command, so run the shell */
};

/* Find the option that `arg` names, as "--name" or "--name=value", or as "-l" if its name has one
 * letter. Returns NULL if `list`, which may be NULL, does not contain it. */
static const struct ctl_option *find_option(const struct ctl_option *list, const char *arg)
{
	for (; list != NULL && list->id != OPTIONS_END; list++) {
		const char *name = option_name(list->id);
		size_t n = strlen(name), dashes = n > 1 ? 2 : 1;

		if (strncmp(arg, "--", dashes) == 0 && strncmp(arg + dashes, name, n) == 0 &&
		    (arg[dashes + n] == '\0' || (n > 1 && arg[dashes + n] == '=')))
			return list;
	}
	return NULL;
}

/* Whether `arg` is an option, and not a value such as "-" or "-5". */
static bool is_option(const struct parse *p, const char *arg)
{
	const struct ctl_command *command = p->a->command;

	return strncmp(arg, "--", 2) == 0 || (p->implied && arg[0] == '-' && arg[1] != '\0') ||
	       (command != NULL && find_option(command->options, arg) != NULL);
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
		if (o == NULL && arg[0] != '-')
			return i;
	}
	return 0;
}

/* Get the value of the option argv[*i]: the text after its '=', or the next argument. */
static int get_option_value(const struct parse *p, int *i, const struct ctl_option *o,
                            const char **value)
{
	const char *arg = p->argv[*i], *equals = strchr(arg, '=');

	*value = "";
	if (o->type == VALUE_NONE && equals == NULL)
		return 0;
	if (o->type == VALUE_NONE && o->placeholder == NULL)
		return rfs_err_set(p->err, -EINVAL, "--%s takes no value", option_name(o->id));
	if (equals == NULL && *i + 1 == p->argc)
		return rfs_err_set(p->err, -EINVAL, "%s needs a value", arg);
	*value = equals != NULL ? equals + 1 : p->argv[++*i];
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
	bool has_hint = suggest_option(c, arg, hint)[0] != '\0';

	return rfs_err_set(p->err, -EINVAL, "%s%sunknown option %s%s%s", c != NULL ? c->name : "",
	                   c != NULL ? ": " : "", arg,
	                   has_hint    ? ". "
	                   : c != NULL ? " (to use it as a value, write -- before it)"
	                               : "",
	                   hint);
}

static int refuse_command(const char *word, struct rfs_err *err)
{
	char hint[SUGGESTION_BYTES];
	bool has_hint = suggest_command(word, hint)[0] != '\0';

	return rfs_err_set(err, -EINVAL, "unknown command %s%s%s", word, has_hint ? ". " : "",
	                   hint);
}

static int parse_option(const struct parse *p, int *i)
{
	const struct ctl_command *command = p->a->command;
	const struct ctl_option *own = command != NULL ? command->options : NULL;
	const char *arg = p->argv[*i], *value;
	const struct ctl_option *o = find_option(ctl_common_options, arg);
	int rc;

	if (o != NULL && find_option(own, arg) == NULL) { /* restore has its own --data-dir */
		rc = get_option_value(p, i, o, &value);
		return rc != 0 ? rc : set_common_option(p, o, value);
	}
	o = find_option(own, arg);
	if (o == NULL && command != NULL && !p->implied)
		o = find_option(ctl_option_yes(command), arg);
	if (o == NULL)
		return refuse_option(p, arg);
	if (p->a->n_given == CTL_GIVEN_MAX)
		return rfs_err_set(p->err, -EINVAL, "too many options");
	rc = get_option_value(p, i, o, &value);
	p->a->given[p->a->n_given++] = (struct ctl_given){o, value};
	return rc;
}

/* A subcommand takes a program only after an operand of its own. */
static bool can_program_follow(const struct ctl_args *a)
{
	const struct ctl_subcommand *sub = ctl_find_subcommand(a);

	return sub == NULL || (sub->takes_program && a->n_operands > 1);
}

static bool begins_program(const struct ctl_args *a, const char *arg)
{
	return a->command != NULL && a->command->takes_program && a->n_operands > 0 &&
	       strcmp(arg, "--") == 0 && can_program_follow(a);
}

static void add_operand(struct ctl_args *a, const char *arg, bool options_ended)
{
	a->n_unescaped += !options_ended;
	a->operands[a->n_operands++] = arg;
}

static int parse_arguments(const struct parse *p, int command_at)
{
	struct ctl_args *a = p->a;
	bool options_ended = false;
	int rc = 0;

	for (int i = 1; i < p->argc && rc == 0 && a->program == NULL; i++) {
		const char *arg = p->argv[i];

		if (i == command_at)
			continue;
		if (begins_program(a, arg))
			a->program = &p->argv[i + 1];
		else if (!options_ended && strcmp(arg, "--") == 0)
			options_ended = true;
		else if (!options_ended && strcmp(arg, "-h") == 0 && a->n_operands == 0)
			a->help = a->brief_help = true;
		else if (!options_ended && is_option(p, arg))
			rc = parse_option(p, &i);
		else if (a->n_operands == CTL_OPERANDS_MAX)
			rc = rfs_err_set(p->err, -EINVAL, "too many arguments");
		else
			add_operand(a, arg, options_ended);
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
	if (rc == 0 && a->command != NULL && (a->help || !short_options_fit_as_names(a)))
		short_options_take(a);
	if (a->target.file == NULL)
		a->target.file = a->target.data_dir; /* config_find() also accepts a directory */
	if (rc == 0 && a->command == NULL)
		rc = find_topic(a, err);
	else if (p.implied && (rc != 0 || a->help))
		a->command = NULL;
	return rc != 0 || a->help || a->version ? rc : check_count(&p);
}
