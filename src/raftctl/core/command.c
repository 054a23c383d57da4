/* The options and subcommands that a command takes. */
#include "command.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

const struct ctl_option ctl_common_options[] = {
        {"cluster", "FILE", "the cluster file"},
        {"data-dir", "DIR", "the data directory of a host that init or join sets up"},
        {"endpoint", "HOST:PORT",
         "ask this node instead of those in the cluster file, which is then\n"
         "                        only used for [tls]; may be repeated"},
        {"cert", "FILE",
         "the TLS certificate to use, with --key FILE and --ca FILE\n"
         "                        (default: $RAFTFS_CERT, _KEY, _CA, or the cluster file)"},
        {"key", "FILE", NULL},
        {"ca", "FILE", NULL},
        {"timeout", "SECONDS", "how long to wait for an answer, such as 30 or 500ms (default: 10)"},
        {"json", NULL, "print JSON"},
        {"help", NULL, NULL},
        {"version", NULL, NULL},
        {0},
};

/* For each entry of ctl_common_options, the bit that stands for it in ctl_command.ignores. */
static const unsigned common_bits[sizeof(ctl_common_options) / sizeof(ctl_common_options[0])] = {
        CTL_OPTION_CLUSTER, CTL_OPTION_DATA_DIR, CTL_OPTION_ENDPOINT, CTL_OPTION_TLS,
        CTL_OPTION_TLS,     CTL_OPTION_TLS,      CTL_OPTION_TIMEOUT,  CTL_OPTION_JSON,
};

static bool has_option(const struct ctl_option *o, const char *name)
{
	while (o != NULL && o->name != NULL && strcmp(o->name, name) != 0)
		o++;
	return o != NULL && o->name != NULL;
}

char ctl_option_letter(const struct ctl_option *o)
{
	if (strcmp(o->name, "yes") == 0)
		return 'y';
	if (strcmp(o->name, "dry-run") == 0)
		return 'n';
	if (o->name[1] == '\0')
		return o->name[0];
	return '\0';
}

const struct ctl_option *ctl_option_yes(const struct ctl_command *c)
{
	static const struct ctl_option yes[] = {CTL_OPTION_YES, {0}};

	for (const struct ctl_option *o = c->options; o != NULL && o->name != NULL; o++)
		if (strncmp(o->name, "yes-", strlen("yes-")) == 0)
			return NULL;
	return yes;
}

const struct ctl_option *ctl_option_at(const struct ctl_command *c, size_t i)
{
	const struct ctl_option *own = c != NULL ? c->options : NULL;
	unsigned ignored = c != NULL ? c->ignores : 0;

	for (const struct ctl_option *o = own; o != NULL && o->name != NULL; o++)
		if (i-- == 0)
			return o;
	if (c != NULL && c->operands_max > 0 && !has_option(own, "yes") &&
	    ctl_option_yes(c) != NULL && i-- == 0)
		return ctl_option_yes(c);
	for (size_t k = 0; ctl_common_options[k].name != NULL; k++)
		if ((common_bits[k] & ignored) == 0 &&
		    !has_option(own, ctl_common_options[k].name) && i-- == 0)
			return &ctl_common_options[k];
	return NULL;
}

const char *ctl_subcommand_at(const struct ctl_command *c, size_t i,
                              char name[CTL_SUBCOMMAND_BYTES])
{
	for (const char *at = c->operands; *at != '\0'; at += strspn(at, " |[]")) {
		size_t n = strcspn(at, " |[]");

		if (islower((unsigned char)*at) && i-- == 0) {
			(void)snprintf(name, CTL_SUBCOMMAND_BYTES, "%.*s", (int)n, at);
			return at + n;
		}
		at += n;
	}
	return NULL;
}
