/* Decides what kind of name belongs at the end of a command line, and collects such names. */
#include "completion.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../base/mem.h"
#include "shell.h"

#define ANSWER_MS  700u /* how long the cluster may take */
#define FORM_BYTES 128u

/* What may stand for a placeholder. The first row that matches counts. */
static const struct kind {
	const char *placeholder; /* a pattern for fnmatch(3) */
	const char *words;
	void (*add[2])(struct completion *c, struct ctl *ctl);
	bool is_file;
} kinds[] = {
        {"KEY*", .add = {completion_add_keys}},
        {"PREFIX", .add = {completion_add_keys}},
        {"NODE", .add = {completion_add_nodes}},
        {"ENDPOINT", .add = {completion_add_addresses}},
        {"AUTHOR", .add = {completion_add_hosts}},
        {"CERT*", .add = {completion_add_hosts}},
        {"TOKEN-ID", .add = {completion_add_tokens}},
        {"GROUP", .add = {completion_add_groups}},
        {"WHO", "everyone", .add = {completion_add_groups, completion_add_hosts}},
        {"SNAPSHOT", .add = {completion_add_snapshots}},
        {"POINT", "now yesterday 1h-ago", .add = {completion_add_snapshots}},
        {"RIGHT", .words = "read write"},
        {"ROLE", .words = "reader client admin node"},
        {"SERVICE-ROLE", .words = "reader client admin"},
        {"*FILE*", .is_file = true},
        {"*DIR*", .is_file = true},
        {"*BACKUP*", .is_file = true},
};

/* Placeholders for operands and options of which --help says too little. "..." repeats. */
static const char *const forms[][2] = {
        {"* --endpoint", "ENDPOINT"},
        {"connect", "ENDPOINT"},
        {"cert --role", "SERVICE-ROLE"},
        {"cert revoke", "CERT"},
        {"cert node", "DIR"},
        {"cert admin", "DIR"},
        {"cert client", "DIR"},
        {"cert reader", "DIR"},
        {"token revoke", "TOKEN-ID"},
        {"group list", "GROUP"},
        {"group *", "GROUP CERT..."},
        {"access grant", "WHO RIGHT KEY"},
        {"access revoke", "WHO KEY"},
        {"access check", "WHO KEY RIGHT"},
        {"access *", "KEY"},
        {"quota [gsr]*", "KEY"},
        {"history *", "KEY"},
        {"revert", "KEY"},
        {"snapshot delete", "SNAPSHOT"},
};

/* ---- the list of names ---- */

void completion_add(struct completion *c, const char *name, size_t len)
{
	size_t typed = strlen(c->typed);
	char *copy;

	if (len == 0 || len < typed || memcmp(name, c->typed, typed) != 0)
		return;
	copy = mem_strndup(name, len);
	if (!text_is_printable(copy)) { /* it could send commands to the terminal */
		free(copy);
		return;
	}
	c->names = mem_grow(c->names, &c->cap, c->n + 1, sizeof(*c->names));
	c->names[c->n++] = copy;
}

static void add_words(struct completion *c, const char *words)
{
	for (size_t n; words != NULL && *words != '\0'; words += n + (words[n] == ' ')) {
		n = strcspn(words, " ");
		completion_add(c, words, n);
	}
}

static int by_name(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static void sort_unique(struct completion *c)
{
	size_t kept = 0;

	if (c->n > 0)
		qsort(c->names, c->n, sizeof(*c->names), by_name);
	for (size_t i = 0; i < c->n; i++) {
		if (kept > 0 && strcmp(c->names[kept - 1], c->names[i]) == 0)
			free(c->names[i]);
		else
			c->names[kept++] = c->names[i];
	}
	c->n = kept;
}

void completion_free(struct completion *c)
{
	for (size_t i = 0; i < c->n; i++)
		free(c->names[i]);
	free(c->names);
	*c = (struct completion){0};
}

/* ---- names for a placeholder ---- */

static void ask_cluster(struct completion *c, struct ctl *ctl, const struct kind *k)
{
	uint64_t timeout_ms = ctl->timeout_ms;
	struct rfs_err err = {0};

	if (ctl->client == NULL && ctl_open(ctl, &err) != 0)
		return;
	ctl->timeout_ms = k->add[1] != NULL ? ANSWER_MS / 2 : ANSWER_MS;
	for (size_t i = 0; i < 2 && k->add[i] != NULL; i++)
		k->add[i](c, ctl);
	ctl->timeout_ms = timeout_ms;
}

/* Whether the beginning of a key is rather that of a path on this host. */
static bool is_local_path(const char *typed)
{
	const size_t n = strcspn(typed + (typed[0] == '/'), "/") + 1;
	char *first = mem_strndup(typed, strnlen(typed, n));
	const bool is_path = typed[0] == '/'
	                             ? typed[n] == '/' && access(first, F_OK) == 0
	                             : strcmp(first, "./") == 0 || strcmp(first, "../") == 0;

	free(first);
	return is_path;
}

static void add_kind(struct completion *c, struct ctl *ctl, const struct ctl_args *line,
                     const struct kind *k)
{
	struct ctl *other;

	c->is_file = k->is_file || (k->add[0] == completion_add_keys && is_local_path(c->typed));
	add_words(c, k->words);
	if (k->add[0] == NULL || c->is_file)
		return;
	if (ctl->shell != NULL && line->cluster == NULL && line->n_endpoints == 0) {
		ctl->args = ctl->shell->base;
		ask_cluster(c, ctl, k);
		return;
	}
	other = ctl_new_second(ctl);
	other->args = *line;
	ask_cluster(c, other, k);
	ctl_free_second(ctl, other);
}

/* Add the names for placeholder `i` of a form such as "DIR|TAR [KEY]". */
static void add_placeholder(struct completion *c, struct ctl *ctl, const struct ctl_args *line,
                            const char *form, size_t i)
{
	char copy[FORM_BYTES], *rest, *placeholder;

	(void)snprintf(copy, sizeof(copy), "%s", form);
	placeholder = strtok_r(copy, " []", &rest);
	for (; i > 0 && placeholder != NULL && strstr(placeholder, "...") == NULL; i--)
		placeholder = strtok_r(NULL, " []", &rest);
	for (size_t k = 0; placeholder != NULL && k < sizeof(kinds) / sizeof(kinds[0]); k++) {
		if (fnmatch(kinds[k].placeholder, placeholder, 0) == 0) {
			add_kind(c, ctl, line, &kinds[k]);
			return;
		}
	}
}

/* The row of forms[] for a command and its subcommand or option (or NULL), or else `usual`. */
static const char *find_form(const struct ctl_command *command, const char *word, const char *usual)
{
	char start[FORM_BYTES];

	(void)snprintf(start, sizeof(start), "%s%s%s", command != NULL ? command->name : "",
	               word != NULL ? " " : "", word != NULL ? word : "");
	for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
		if (fnmatch(forms[i][0], start, 0) == 0 &&
		    (strstr(forms[i][0], "--") != NULL) == (strstr(start, "--") != NULL))
			return forms[i][1];
	return usual;
}

/* ---- the parts of a command line ---- */

static void add_commands(struct completion *c, const struct ctl *ctl)
{
	for (size_t i = 0; ctl_command_at(i) != NULL; i++)
		add_words(c, ctl_command_at(i)->name);
	add_words(c, ctl->shell != NULL ? "help quit exit" : "help");
}

static void add_options(struct completion *c, const struct ctl_command *command)
{
	const struct ctl_option *o;
	char name[FORM_BYTES];

	for (size_t i = 0; (o = ctl_option_at(command, i)) != NULL; i++) {
		(void)snprintf(name, sizeof(name), "%s%s", o->name[1] != '\0' ? "--" : "-",
		               o->name);
		add_words(c, name);
	}
}

/* `option`: such as "--role", or "--role=" and the beginning of the value. */
static void add_values(struct completion *c, struct ctl *ctl, const struct ctl_args *line,
                       const char *option)
{
	char *name = mem_strndup(option, strcspn(option, "="));
	const struct ctl_option *o;

	for (size_t i = 0; (o = ctl_option_at(line->command, i)) != NULL; i++)
		if (o->value != NULL && strcmp(o->name, name + strspn(name, "-")) == 0)
			add_placeholder(c, ctl, line, find_form(line->command, name, o->value), 0);
	free(name);
}

static void add_operands(struct completion *c, struct ctl *ctl, const struct ctl_args *line)
{
	const struct ctl_command *command = line->command;
	char name[CTL_SUBCOMMAND_BYTES], form[FORM_BYTES] = "";
	const char *rest;
	size_t i = 0;

	for (; (rest = ctl_subcommand_at(command, i, name)) != NULL; i++) {
		if (line->n_operands == 0)
			add_words(c, name);
		else if (strcmp(name, line->operands[0]) == 0)
			(void)snprintf(form, sizeof(form), "%.*s", (int)strcspn(rest, "|"), rest);
	}
	if (i == 0)
		add_placeholder(c, ctl, line, find_form(command, NULL, command->operands),
		                line->n_operands);
	else if (line->n_operands > 0)
		add_placeholder(c, ctl, line, find_form(command, line->operands[0], form),
		                line->n_operands - 1);
	else if (strstr(command->operands, "|ROLE") != NULL)
		add_placeholder(c, ctl, line, "ROLE", 0);
}

/* With --help, the parser accepts a line that lacks operands. */
static bool parse_beginning(struct ctl_args *line, char **argv, char *const *words, size_t n)
{
	struct rfs_err err = {0};

	argv[0] = "raftctl";
	argv[1] = "--help";
	memcpy(argv + 2, words, n * sizeof(*words));
	argv[n + 2] = NULL;
	return ctl_args_parse(line, (int)n + 2, argv, &err) == 0;
}

void completion_find(struct completion *c, struct ctl *ctl, char *const *words, size_t n)
{
	const char *word = words[n - 1], *equals = strchr(word, '=');
	char *argv[SHELL_WORDS_MAX + 2];
	struct ctl_args line;

	*c = (struct completion){.typed = word};
	if (!parse_beginning(&line, argv, words, n - 1)) {
		/* Perhaps the word before the last one is an option that needs a value. */
		if (n > 1 && words[n - 2][0] == '-' && parse_beginning(&line, argv, words, n - 2))
			add_values(c, ctl, &line, words[n - 2]);
	} else if (line.program != NULL) {
		c->is_file = true;
	} else if (word[0] == '-' && equals != NULL) {
		c->typed = equals + 1;
		add_values(c, ctl, &line, word);
	} else if (word[0] == '-') {
		add_options(c, line.command);
	} else if (line.command == NULL) {
		add_commands(c, ctl);
	} else if (strcmp(words[0], "help") != 0) {
		add_operands(c, ctl, &line);
	}
	sort_unique(c);
}
