/* Reads the command line of raftfs, and contains the text of --help. */
#include "options.h"
#include "../src/base/option_value.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HELP_COLUMNS 80

static const char help_head[] =
        "usage: raftfs MOUNTPOINT [--cluster FILE] [--id N] [-o OPTION[,OPTION…]] [-f]\n"
        "\n"
        "Mounts the directory that a raftfs cluster stores. Returns as soon as the mount\n"
        "responds, and then runs in the background until it is unmounted.\n"
        "\n"
        "  --cluster FILE     the cluster file; default: $RAFTFS_CLUSTER, ./cluster.toml,\n"
        "                     /etc/raftfs/cluster.toml. If there is none, raftfs runs a\n"
        "                     single node in its own process.\n"
        "  --id N             also run node N of the cluster in this process. If no majority\n"
        "                     responds in time, raftfs exits with 3, and the node and the\n"
        "                     mount wait for a majority in the background.\n"
        "  -f                 stay in the foreground and log to stderr\n"
        "  --take-over        replace the raftfs that serves MOUNTPOINT; programs keep their\n"
        "                     files and locks. Without --cluster, --id and -o, its\n"
        "                     arguments are used again.\n"
        "  --check            only check the options, the cluster file and the certificate\n"
        "  --log-level LEVEL  error, warn, info (default) or debug\n"
        "  --help, --version\n"
        "\n"
        "Mount options. --take-over cannot change those that need a new mount. read= and\n"
        "cache= need a new mount if they turn the cache lease on or off. The lease is\n"
        "off with read=local or cache=off. notify needs a new mount only with ro.\n";

static const char help_tail[] =
        "\n"
        "In fstab, and for mount -t raftfs, the cluster file is the device:\n"
        "  /etc/raftfs/cluster.toml /mnt/raft raftfs _netdev,nofail,nosuid,nodev,allow_other 0 0\n"
        "\n"
        "exit status: 0 mounted; 2 wrong usage or configuration; 3 no majority responded in\n"
        "time; 4 refused (identity, permission, node in use); 5 not taken over, the old\n"
        "process continues; 6 no running raftfs can hand over; 32 the mount failed\n";

/* Print `text` in lines that begin with `prefix`. */
static void print_wrapped(const char *prefix, const char *text)
{
	const size_t width = HELP_COLUMNS - strlen(prefix);
	const char *blank;

	while (strlen(text) > width && (blank = memrchr(text, ' ', width + 1)) != NULL) {
		(void)printf("%s%.*s\n", prefix, (int)(blank - text), text);
		text = blank + 1;
	}
	(void)printf("%s%s\n", prefix, text);
}

/* The completion parses this layout. */
void options_print_help(void)
{
	SCOPED(buf_free) struct buf words = {0};

	(void)fputs(help_head, stdout);
	for (const struct option_row *row = option_rows; row->words != NULL; row++) {
		const bool is_conditional = row->fixed == FIXED_LEASE || row->fixed == FIXED_NOTIFY;
		const char *if_fixed = is_conditional ? "sometimes" : "yes";

		for (const char *const *word = row->words; *word != NULL; word++)
			buf_printf(&words, "%s%s", words.len > 0 ? ", " : "", *word);
		if (row->help == NULL)
			continue;
		buf_put_u8(&words, 0);
		print_wrapped("  -o ", (const char *)words.data);
		print_wrapped("        ", row->help);
		(void)printf("        (default: %s; new mount: %s)\n", row->default_text,
		             row->fixed == OPTION_MAY_CHANGE ? "no" : if_fixed);
		buf_clear(&words);
	}
	(void)fputs(help_tail, stdout);
}

enum { ARG_CLUSTER = 256, ARG_ID, ARG_LEVEL, ARG_CHECK, ARG_TAKE_OVER, ARG_HELP, ARG_VERSION };

static const struct option long_options[] = {
        {"cluster", required_argument, NULL, ARG_CLUSTER},
        {"id", required_argument, NULL, ARG_ID},
        {"log-level", required_argument, NULL, ARG_LEVEL},
        {"foreground", no_argument, NULL, 'f'},
        {"check", no_argument, NULL, ARG_CHECK},
        {"help", no_argument, NULL, ARG_HELP},
        {"version", no_argument, NULL, ARG_VERSION},
        {"take-over", no_argument, NULL, ARG_TAKE_OVER},
        {NULL, 0, NULL, 0},
};

/* Returns the option that getopt_long() has just read or refused, such as "-x" or "--word". */
static const char *current_option(char *const argv[], char letter[3])
{
	if (optopt > 0 && optopt < ARG_CLUSTER) {
		letter[0] = '-';
		letter[1] = (char)optopt;
		letter[2] = '\0';
		return letter;
	}
	return optind > 0 ? argv[optind - 1] : "";
}

static int parse_option(struct mount_options *o, int which, const char *word, struct rfs_err *err)
{
	o->describes_mount |= which == ARG_CLUSTER || which == ARG_ID || which == 'o';
	switch (which) {
	case ARG_CLUSTER: o->cluster = optarg; return 0;
	case ARG_ID: return options_parse_id(o, "--id ", optarg, err);
	case ARG_LEVEL:
		o->level_given = true;
		if (log_level_parse(optarg, &o->level))
			return 0;
		return rfs_err_set(err, -EINVAL,
		                   "--log-level %s: must be error, warn, info or debug", optarg);
	case ARG_CHECK: o->check = true; return 0;
	case ARG_TAKE_OVER: o->take_over = true; return 0;
	case ARG_HELP: o->help = true; return 0;
	case ARG_VERSION: o->version = true; return 0;
	case 'f': o->foreground = true; return 0;
	case 'o': return options_parse_list(o, optarg, err);
	case ':': return rfs_err_set(err, -EINVAL, "%s needs a value", word);
	default: return rfs_err_set(err, -EINVAL, "%s: unknown option", word);
	}
}

static int parse_mountpoint(struct mount_options *o, int n_words, char *const words[],
                            struct rfs_err *err)
{
	if (o->help || o->version)
		return 0;
	if (n_words == 0)
		return rfs_err_set(err, -EINVAL, "the mountpoint is missing");
	if (n_words > 1)
		return rfs_err_set(err, -EINVAL, "%s: only one mountpoint is allowed", words[1]);
	if (words[0][0] == '\0')
		return rfs_err_set(err, -EINVAL, "the mountpoint is empty");
	o->mountpoint = words[0];
	return 0;
}

void options_init(struct mount_options *o)
{
	*o = (struct mount_options){.timeout_ms = MOUNT_TIMEOUT_MS_DEFAULT,
	                            .cache_bytes = MOUNT_CACHE_BYTES_DEFAULT,
	                            .flags = MOUNT_FLAGS_DEFAULT,
	                            .level = LOG_LEVEL_INFO,
	                            .view = VIEW_WHOLE};
}

static void reset_copy_options(struct mount_options *o)
{
	o->patience_ms = MOUNT_PATIENCE_MS_DEFAULT;
	o->saved_max_mib = MOUNT_SAVED_MIB_DEFAULT;
	free(o->saved);
	o->saved = NULL;
}

void options_ignore_read_mode(struct mount_options *o)
{
	if (o->read == READ_LINEARIZABLE)
		return;
	o->ignored_option = o->read == READ_LOCAL ? "read=local" : "read=available";
	o->read = READ_LINEARIZABLE;
	reset_copy_options(o);
}

bool options_ignore_read_local(const struct mount_options *o)
{
	return o->ignored_option != NULL && strcmp(o->ignored_option, "read=local") == 0;
}

int options_refuse_ignored(const struct mount_options *o, struct rfs_err *err)
{
	if (o->ignores_copy_options)
		return rfs_err_set(err, -EINVAL,
		                   "-o patience=, saved= and saved_max= need -o ro,read=available");
	if (o->ignored_option == NULL)
		return 0;
	return rfs_err_set(
	        err, -EINVAL,
	        "-o %s needs ro, because a program could make changes based on old data. "
	        "To only read, use -o ro,%s. To write, %s",
	        o->ignored_option, o->ignored_option,
	        options_ignore_read_local(o)
	                ? "use -o cache=off instead, which never delays other hosts either"
	                : "omit the option: calls then wait until a majority is back");
}

static void finish_read_mode(struct mount_options *o)
{
	const bool has_copy_options =
	        o->patience_ms != 0 || o->saved != NULL || o->saved_max_mib != 0;

	o->ignores_copy_options = has_copy_options && o->read != READ_AVAILABLE;
	if (o->ignores_copy_options)
		reset_copy_options(o);
	if (o->patience_ms == 0)
		o->patience_ms = MOUNT_PATIENCE_MS_DEFAULT;
	if (o->saved_max_mib == 0)
		o->saved_max_mib = MOUNT_SAVED_MIB_DEFAULT;
	if (!o->ro)
		options_ignore_read_mode(o);
}

/* mount(8) passes "rw" to its helper unless the user wrote "ro", so only raftfs itself refuses it. */
static int finish_at(struct mount_options *o, struct rfs_err *err)
{
	const char *conflict = NULL;

	if (o->notify)
		conflict = "notify cannot be used together: the past does not change";
	else if (o->read == READ_AVAILABLE)
		conflict = "read=available cannot be used together: this host keeps no copy of the "
		           "past; read=local needs no majority";
	else if (o->history == HISTORY_ALL)
		conflict = "history=all cannot be used together: the mount shows only one point";
	else if (o->rw && o->source == NULL)
		conflict = "rw cannot be used together: the past is read-only";
	if (conflict != NULL)
		return rfs_err_set(err, -EINVAL, "-o at= and %s", conflict);
	o->ro = true;
	o->history = HISTORY_OFF;
	o->cache_bytes = 0;
	o->flags |= MS_RDONLY | MS_NOSUID | MS_NODEV;
	return 0;
}

int options_finish(struct mount_options *o, bool is_root, struct rfs_err *err)
{
	if (o->at != NULL && finish_at(o, err) != 0)
		return err->code;
	if (o->allow_other || !is_root || o->acl || o->idmap == IDMAP_ON)
		o->check_permission = true;
	if (o->debug && !o->level_given)
		o->level = LOG_LEVEL_DEBUG;
	*buf_reserve(&o->labels, 1) = '\0';
	if (o->acl && (o->view.has_uid || o->view.has_gid || o->view.has_mode))
		return rfs_err_set(
		        err, -EINVAL,
		        "-o acl and %s cannot be used together: access control lists need "
		        "the owners and modes that the cluster stores",
		        o->view.has_uid   ? "uid="
		        : o->view.has_gid ? "gid="
		                          : "umask=");
	finish_read_mode(o);
	return 0;
}

int options_parse(struct mount_options *o, int argc, char *const argv[], bool is_root,
                  struct rfs_err *err)
{
	char letter[3];
	int which, rc = 0;

	options_init(o);
	opterr = 0;
	optind = 0; /* tests parse more than once */
	while (rc == 0 && (which = getopt_long(argc, argv, ":fo:", long_options, NULL)) != -1)
		rc = getopt_took_option(argv) ? parse_option(o, ':', argv[optind - 2], err)
		                              : parse_option(o, which, current_option(argv, letter), err);
	if (rc == 0)
		rc = parse_mountpoint(o, argc - optind, argv + optind, err);
	return rc == 0 ? options_finish(o, is_root, err) : rc;
}

void options_free(struct mount_options *o)
{
	for (const struct option_row *row = option_rows; row->words != NULL; row++) {
		if (row->type == OPTION_TEXT) {
			char **text = (char **)((char *)o + row->at);

			free(*text);
			*text = NULL;
		}
	}
	buf_free(&o->labels);
	buf_free(&o->list);
	buf_free(&o->mapped_names);
}
