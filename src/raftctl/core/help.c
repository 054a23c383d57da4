/* Print the --help text of raftctl and of each command. */
#include <ctype.h>
#include <stdio.h>
#include "command.h"

#define HELP_COLUMN 24 /* column of the descriptions */

static const char rules_text[] =
        "A word that begins with a dash is an option, unless it is a number or -. To use such\n"
        "a word as a name or a value, write -- before it, or join it to its option with =.\n"
        "\n"
        "A command that needs confirmation asks only if it is typed into a shell. In a script,\n"
        "it changes nothing and fails, unless you add --yes.\n";

static const char lookup_text[] =
        "A KEY, PREFIX or DIR in the cluster may also be a path in a mount, such as\n"
        "/mnt/raft/app or ./db.conf.\n"
        "\n"
        "Without --cluster and --endpoint, raftctl uses the cluster file $RAFTFS_CLUSTER,\n"
        "./cluster.toml, /etc/raftfs/cluster.toml or /var/lib/raftfs/cluster.toml. If there is\n"
        "none, it uses the single node inside a raftfs that runs on this machine.\n";

static const char exits_text[] =
        "Exit codes: 0 done; 1 failed, for example no such key; 2 wrong usage or\n"
        "configuration; 3 no response from a majority of the nodes in time; 4 permission\n"
        "denied.\n";

static void print_options(const struct ctl_command *c)
{
	const struct ctl_option *o;

	for (size_t i = 0; (o = ctl_option_at(c, i)) != NULL; i++) {
		int width;

		if (o->help == NULL) /* the text of another option covers it */
			continue;
		width = printf("  %s%s", option_dashes(o->id), option_name(o->id));
		if (o->type != VALUE_NONE)
			width += printf(" %s", o->placeholder);
		else if (o->placeholder != NULL)
			width += printf("[=%s]", o->placeholder);
		if (option_name(o->id)[1] != '\0' && option_letter(o->id) != '\0')
			width += printf(", -%c", option_letter(o->id));
		(void)printf("%*s%s\n", width < HELP_COLUMN ? HELP_COLUMN - width : 2, "", o->help);
	}
}

static void print_commands(void)
{
	const struct ctl_command *c;

	for (size_t i = 0; (c = ctl_command_at(i)) != NULL; i++) {
		int width;

		if (ctl_title_at(i) != NULL)
			(void)printf("\n%s:\n", ctl_title_at(i));
		width = printf("  %s %s", c->name, c->operands);
		if (width < HELP_COLUMN)
			(void)printf("%*s%s\n", HELP_COLUMN - width, "", c->summary);
		else
			(void)printf("\n%*s%s\n", HELP_COLUMN, "", c->summary);
	}
}

static void help_tool(void)
{
	(void)printf("usage: raftctl [OPTION]... [COMMAND ...]\n\nRead and change the keys of a "
	             "raftfs cluster, and manage its nodes.\n\n  raftctl set color blue\n  raftctl "
	             "get color\n  raftctl status\n\nWithout a command, raftctl reads commands "
	             "line by line. These are the commands:\n");
	print_commands();
	(void)printf("\noptions, before or after the command:\n");
	print_options(NULL);
	(void)printf("  --help                show this text; for one command: raftctl COMMAND "
	             "--help\n  -h                    list only the common commands\n  --version\n\n%s\n%s\n%s",
	             rules_text, lookup_text, exits_text);
}

void ctl_help_briefly(void)
{
	(void)printf("usage: raftctl [OPTION]... COMMAND ...\n\nCommon commands:\n");
	for (const struct ctl_example *e = ctl_examples; e->usage != NULL; e++)
		(void)printf("  %-*s%s\n", HELP_COLUMN - 2, e->usage, e->command->summary);
	(void)printf("\n'raftctl --help' lists all commands and the common options.\n"
	             "'raftctl COMMAND --help' describes one command.\n");
}

void ctl_help(const struct ctl_command *c)
{
	if (c == NULL) {
		help_tool();
		return;
	}
	(void)printf("usage: raftctl [OPTION]... %s%s%s\n\n%c%s.\n", c->name,
	             c->operands[0] != '\0' ? " " : "", c->operands,
	             toupper((unsigned char)c->summary[0]), c->summary + 1);
	if (c->details != NULL)
		(void)printf("\n%s", c->details);
	(void)printf("\noptions:\n");
	print_options(c);
}
