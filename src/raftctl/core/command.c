/* The options that a command takes. */
#include "command.h"

const struct ctl_option ctl_common_options[] = {
        OPTION_PATH(OPT_CLUSTER, "FILE", "the cluster file"),
        OPTION_PATH(OPT_DATA_DIR, "DIR", "the data directory of a host set up by init or join"),
        OPTION_OF(OPERAND_ENDPOINT, OPT_ENDPOINT, "HOST:PORT",
                  "ask this node instead of those in the cluster file, which is then\n"
                  "                        only used for [tls]; may be repeated"),
        OPTION_PATH(
                OPT_CERT, "FILE",
                "the TLS certificate to use, with --key FILE and --ca FILE\n"
                "                        (default: $RAFTFS_CERT, _KEY, _CA, or the cluster file)"),
        OPTION_PATH(OPT_KEY, "FILE", NULL),
        OPTION_PATH(OPT_CA, "FILE", NULL),
        OPTION_TIME(OPT_TIMEOUT, "SECONDS", 1, OPTION_DAY_MS,
                    "how long to wait for a reply, such as 30 or 500ms (default: 10)"),
        OPTION_FLAG(OPT_JSON, "print JSON"),
        OPTION_FLAG(OPT_HELP, NULL),
        OPTION_FLAG(OPT_VERSION, NULL),
        {0},
};

/* For each entry of ctl_common_options, the bit that stands for it in ctl_command.ignores. */
static const unsigned common_bits[sizeof(ctl_common_options) / sizeof(ctl_common_options[0])] = {
        CTL_OPTION_CLUSTER, CTL_OPTION_DATA_DIR, CTL_OPTION_ENDPOINT, CTL_OPTION_TLS,
        CTL_OPTION_TLS,     CTL_OPTION_TLS,      CTL_OPTION_TIMEOUT,  CTL_OPTION_JSON,
};

const struct ctl_option *ctl_option_at(const struct ctl_command *c, size_t i)
{
	const struct ctl_option *own = c != NULL ? c->options : NULL;
	unsigned ignored = c != NULL ? c->ignores : 0;

	for (const struct ctl_option *o = own; o != NULL && o->id != OPTIONS_END; o++)
		if (i-- == 0)
			return o;
	for (size_t k = 0; ctl_common_options[k].id != OPTIONS_END; k++)
		if ((common_bits[k] & ignored) == 0 &&
		    option_find(own, ctl_common_options[k].id) == NULL && i-- == 0)
			return &ctl_common_options[k];
	return NULL;
}
